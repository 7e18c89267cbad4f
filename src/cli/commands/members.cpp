#include <algorithm>
#include <boost/json/serialize.hpp>
#include <iterator>
#include <map>
#include <tuple>

#include "cli/daemon_command.hpp"
#include "control/member_filter.hpp"
#include "runtime/clock.hpp"

namespace grapevine::cli {

namespace {

std::string member_name(const json::value& member, const Paint& paint) {
    const std::string name = safe_text(text_at(member, "name"));
    return truth_at(member, "is_self") ? paint(Style::strong, name + " (here)") : name;
}

/// With "~" before an estimate.
std::string member_round_trip(const json::value& member, const Paint& /*paint*/) {
    if (value_at(member, "rtt_us").is_null()) return {};
    return (truth_at(member, "is_rtt_measured") ? "" : "~") +
           format_round_trip(number_at(member, "rtt_us"));
}

std::string member_path(const json::value& path, const Paint& paint) {
    const std::string text = safe_text(text_of(path));
    if (text == "unknown") return {};
    return text == "both" ? text : paint(Style::warning, text);
}

std::vector<JsonColumn> all_member_columns() {
    return {{"NAME", "", {}, member_name},
            {"STATUS", "/status", {}, show_status},
            {"FOR", "/status_age_ms", kRight, show_age},
            {"ADDRESS", "/addresses"},
            {"LIFE", "/incarnation", kRight},
            {"RTT", "", kRight, member_round_trip},
            {"PATH", "/path", {}, member_path},
            {"LABELS", "/labels"},
            {"ID", "/id"}};
}

/// The same without the columns that few readers need, so that it fits a line.
std::vector<JsonColumn> usual_member_columns() {
    return {{"NAME", "", {}, member_name},
            {"STATUS", "/status", {}, show_status},
            {"FOR", "/status_age_ms", kRight, show_age},
            {"ADDRESS", "/addresses", {}, show_text, kFlowing},
            {"RTT", "", kRight, member_round_trip},
            {"PATH", "/path", {}, member_path},
            {"LABELS", "/labels", {}, show_text, kFlowing}};
}

struct Members : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption statuses{this, "--status STATUS", "Only members with this status. May be repeated.",
                        Choices{"alive", "suspect", "dead", "left"}};
    ListOption labels{this, "--label KEY=VALUE",
                      "Only members with this label; also KEY!=VALUE, and * for any text. May be "
                      "repeated; all must match."};
    TextOption sort{this, "--sort ORDER",
                    "name, or rtt: nearest first, those of unknown distance last.", Preset{"name"},
                    Choices{"name", "rtt"}};
    Flag is_watch{this, "-w,--watch", "Show changes until Ctrl-C.", Excludes{"--sort"}};
    Flag is_wide{this, "--wide", "Also the incarnation and the id; one line for each member."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        if (*is_watch) return watch();
        const json::value answer = GV_TRY(remote.get(path()));
        GV_TRY_VOID(print(answer, [this](const json::value& all, const Paint&) {
            return table(items_at(all, "members"));
        }));
        explain_if_alone(items_at(answer, "members"));
        return {};
    }

private:
    struct Seen {
        json::value member;
        Instant at{};
    };

    [[nodiscard]] std::string table(const json::array& members) const {
        return table_of(members, *is_wide ? all_member_columns() : usual_member_columns(),
                        console.out_paint());
    }

    [[nodiscard]] std::string path() const {
        std::string path = "/members";
        for (const std::string& status : *statuses) add_query(path, "status", status);
        for (const std::string& label : *labels) add_query(path, "label", label);
        if (*sort != "name") add_query(path, "sort", *sort);
        return path;
    }

    /// A new user whose join has failed looks here first.
    void explain_if_alone(const json::array& members) {
        if (*is_json || members.size() != 1 || !truth_at(members.front(), "is_self")) return;
        const auto overlay = remote.get("");  // The list is right even if this fails.
        if (!overlay || number_at(*overlay, "members_alive") > 1) return;
        for (const json::value& report : items_at(*overlay, "seed_reports")) {
            const std::string cure = safe_text(text_at(report, "cure"));
            console.err << fmt::format("warning: the seed {}\n  cure: {}\n",
                                       safe_text(text_at(report, "text")),
                                       cure.empty() ? "see 'grapevine status'" : cure);
        }
    }

    Attempt<void> watch() {
        filter_ = GV_TRY(
            attempt(control::MemberFilter::parse_labels(*labels, "label"), ExitCode::failed));
        if (console.is_out_terminal && !*is_json) console.out << "\x1b[2J";
        Attempt<void> taken;
        GV_TRY_VOID(remote.follow({
            .path = [](const auto&) { return "/events?events=0&members=1&from=now"; },
            .take =
                [&](const ServerEvent& event) {
                    if (event.kind == "missed") {
                        console.err << "some changes are missing; listing all members again\n";
                        taken = fetch();
                    }
                    take(event);
                    return taken.has_value();
                },
            // All later changes arrive over the stream, so a table that is fetched now is complete.
            .on_open = [this] { return fetch(); },
        }));
        return taken;
    }

    Attempt<void> fetch() {
        const json::value answer = GV_TRY(remote.get(path()));
        seen_.clear();
        for (const json::value& member : items_at(answer, "members")) {
            put(member);
            if (!*is_json) continue;
            console.out << json_line(
                json::serialize(json::object{{"kind", "present"}, {"member", member}}));
        }
        if (!*is_json) draw();
        console.out << std::flush;
        return {};
    }

    /// One member changed, or several at once.
    void take(const ServerEvent& event) {
        if (event.kind != "member" && event.kind != "members") return;
        const json::value item = json_or_null(event.data);
        const json::array changed = event.kind == "member" ? json::array{value_at(item, "member")}
                                                           : items_at(item, "members");
        json::array wanted;
        std::ranges::copy_if(changed, std::back_inserter(wanted),
                             [this](const json::value& member) { return passes(member); });
        if (*is_json) {
            if (!wanted.empty()) console.out << json_line(event.data);
            return;
        }
        const std::string kind = text_at(item, "kind");
        for (const json::value& member : changed) seen_.erase(text_at(member, "id"));
        if (kind != "forgotten") std::ranges::for_each(wanted, [this](auto& each) { put(each); });
        if (console.is_out_terminal) {
            draw();
        } else if (!wanted.empty()) {
            const bool is_path = kind == "path" && changed.size() == 1;
            console.out << fmt::format(
                "{}  {}  {}{}\n", format_wall_time(number_at(item, "seen_at_ms")), safe_text(kind),
                names_of(wanted),
                is_path ? "  " + safe_text(text_at(changed.front(), "path")) : std::string());
        }
    }

    void draw() {
        json::array members;
        for (const auto& [id, seen] : seen_) {
            json::value member = seen.member;
            const auto waited =
                std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - seen.at);
            if (json::object* object = member.if_object()) {
                (*object)["status_age_ms"] = number_at(member, "status_age_ms") + waited.count();
            }
            members.push_back(std::move(member));
        }
        std::ranges::sort(members, {}, [](const json::value& member) {
            return std::tuple(text_at(member, "name"), text_at(member, "id"));
        });
        // To the first line, then erase what is below: without flicker, and the scrollback stays.
        if (console.is_out_terminal) console.out << "\x1b[H\x1b[J";
        console.out << table(members);
    }

    void put(const json::value& member) { seen_[text_at(member, "id")] = {member, clock_.now()}; }

    [[nodiscard]] bool passes(const json::value& member) const {
        control::Labels own;
        if (const json::object* const object = value_at(member, "labels").if_object()) {
            for (const auto& [key, value] : *object) own.emplace_back(key, text_of(value));
        }
        const bool has_status =
            statuses->empty() || std::ranges::count(*statuses, text_at(member, "status")) > 0;
        return has_status && filter_.matches(own);
    }

    control::MemberFilter filter_;
    runtime::SteadyClock clock_;
    std::map<std::string, Seen> seen_;  ///< By id.
};

}  // namespace

void add_members(Commands& commands) {
    commands.add<Members>("members", "List the members of the overlay.", R"(Examples:
  grapevine members
  grapevine members --watch
  grapevine members --status dead --status suspect
  grapevine members --label rack=r1 --json
  grapevine members --wide                         with ids
  grapevine members --sort rtt                     nearest first)");
}

}  // namespace grapevine::cli
