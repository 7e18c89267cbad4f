#include <boost/json/serialize.hpp>
#include <filesystem>
#include <fstream>
#include <map>

#include "base/limits.hpp"
#include "base/text.hpp"
#include "cli/daemon_command.hpp"
#include "cli/large_sets.hpp"
#include "cli/state_dump.hpp"
#include "daemon/settings/config_values.hpp"
#include "runtime/clock.hpp"

// The key-value store.
namespace grapevine::cli {

namespace {

constexpr std::size_t kPageEntries = 500;

void warn_if_cut(const Console& console, const json::value& entry) {
    if (!is_cut_set(entry)) return;
    console.err << fmt::format(
        "only {} of the {} elements of '{}' are shown; 'grapevine state get' prints all\n",
        items_at(entry, "elements").size(), number_at(entry, "element_count"),
        safe_text(text_at(entry, "key")));
}

/// The value of an entry, in one line.
std::string entry_text(const json::value& entry) {
    const std::string type = text_at(entry, "type");
    if (type == "counter") return text_at(entry, "count");
    if (type == "set") {
        std::string all;
        for (const json::value& element : items_at(entry, "elements")) {
            all += (all.empty() ? "" : " ") + text_of(element);
        }
        return all;
    }
    const std::string encoded = text_at(entry, "value_base64");
    return encoded.empty() ? text_at(entry, "value") : encoded + " (base64)";
}

std::string state_table(const json::value& answer, const Paint& paint) {
    const Show value = [](const json::value& entry, const Paint&) {
        return shortened(safe_text(entry_text(entry)));
    };
    return table_of(items_at(answer, "entries"),
                    {{"KEY", "/key"},
                     {"TYPE", "/type"},
                     {"VALUE", "", {}, value, kFlowing},
                     {"VERSION", "/version"}},
                    paint);
}

/// A command about one key.
struct StateCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption key{this, "key KEY", "The key.", kRequired, NotEmpty{}};

    [[nodiscard]] std::string path() const { return "/state/" + percent_encoded(*key); }
};

struct StateGet : StateCommand {
    using StateCommand::StateCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const json::value first = GV_TRY(remote.get(path()));
        return print(GV_TRY(with_all_elements(remote, first)),
                     [&](const json::value& entry, auto&) {
                         if (console.is_out_terminal || value_at(entry, "value_base64").is_null())
                             return console.as_output(entry_text(entry)) + "\n";
                         return bytes_at(entry, "value");
                     });
    }
};

std::string versions_table(const json::value& answer, const Paint& paint) {
    const Show time = [](const json::value& at, const Paint&) {
        return format_date(number_at(at, "at_ms"));
    };
    const Show host = [](const json::value& version, const Paint&) {
        const std::string name = text_at(version, "host");
        return safe_text(name.empty() ? text_at(version, "writer") : name);
    };
    const Show value = [](const json::value& version, const Paint& colours) {
        if (truth_at(version, "is_deleted")) return colours(Style::warning, "(deleted)");
        const std::string encoded = text_at(version, "value_base64");
        const std::string text =
            encoded.empty() ? text_at(version, "value") : encoded + " (base64)";
        if (text.empty()) return colours(Style::dim, "(empty)");
        return safe_text(text) +
               (truth_at(version, "is_cut") ? colours(Style::warning, " (cut)") : "");
    };
    const json::array& newest_first = items_at(answer, "versions");
    const Show marked = [&value](const json::value& version, const Paint& colours) {
        const bool has_gap = truth_at(version, "is_after_gap");
        return value(version, colours) +
               (has_gap ? colours(Style::warning, " (values before it may be missing)") : "");
    };
    return table_of(
        json::array(newest_first.rbegin(), newest_first.rend()),
        {{"TIME", "", {}, time}, {"HOST", "", {}, host}, {"VALUE", "", {}, marked, kFlowing}},
        paint);
}

struct StateHistory : StateCommand {
    using StateCommand::StateCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        return print(GV_TRY(remote.get(path() + "/history")), versions_table);
    }
};

struct StatePut : StateCommand {
    using StateCommand::StateCommand;

    TextOption value{this, "value VALUE", "The value; - reads it from standard input.", kRequired};
    DurationOption ttl{this, "--ttl", "The key is deleted after this time: 30s, 5m, 2h."};
    TextOption version{this, "--version VERSION", "Only if the key has this version.", NotEmpty{}};
    Flag must_be_new{this, "--new", "Only if this daemon lacks the key. This is not a lock.",
                     Excludes{"--version"}};
    Flag is_forced{this, "--force",
                   "Below flags/, replace true or false by another kind of value."};

    Attempt<void> run() override {
        json::object body;
        const std::string bytes = GV_TRY(read_argument(*value, kStateValueBytesMax, console));
        if (utf8_prefix_bytes(bytes) == bytes.size()) {
            body["value"] = bytes;
        } else {
            body["value_base64"] = to_base64(as_bytes(bytes));
        }
        if (ttl.is_given()) body["ttl_ms"] = ttl.ms();
        std::string target = path();
        if (*must_be_new || !version->empty()) add_query(target, "version", *version);
        if (!*is_forced && key->starts_with("flags/") && !parse_boolean(bytes) && has_boolean()) {
            return fail(ExitCode::failed,
                        fmt::format("'{}' is a switch, and '{}' is no boolean; nothing was written",
                                    safe_text(*key), shortened(safe_text(bytes))),
                        "put true or false; if it is no switch any more, add --force");
        }
        return print(GV_TRY(remote.send("PUT", target, body)));
    }

private:
    /// False also if the daemon cannot tell, which must not prevent the write. This reads the
    /// history, because a starting daemon delays the read of a key that it lacks.
    bool has_boolean() {
        const auto history = remote.get(path() + "/history");
        if (!history) return false;
        const json::array& newest_first = items_at(*history, "versions");
        if (newest_first.empty()) return false;
        // 0 and 1 can be the values of a number.
        const std::string last = text_at(newest_first.front(), "value");
        return parse_boolean(last) && !parse_number<int>(trim(last, kBlanksAndLineEnds));
    }
};

struct StateDelete : StateCommand {
    using StateCommand::StateCommand;

    TextOption version{this, "--version VERSION", "Only if the key has this version.", NotEmpty{}};

    Attempt<void> run() override {
        std::string target = path();
        if (!version->empty()) add_query(target, "version", *version);
        return remote.remove(target);
    }
};

/// Changes a counter or a set, and prints its new value.
struct StateChange : StateCommand {
    using StateCommand::StateCommand;

    Attempt<void> send(const json::object& change) {
        const json::value changed = GV_TRY(remote.send("PUT", path(), change));
        warn_if_cut(console, changed);
        return print(changed, [](const json::value& entry, auto&) {
            return safe_text(entry_text(entry)) + "\n";
        });
    }
};

struct StateCount : StateChange {
    using StateChange::StateChange;

    Option<std::int64_t> change{this, "change NUMBER", "What to add; may be negative.", Preset{1}};
    TextOption id{this, "--request-id ID",
                  "Count once, however often the command is repeated within an hour.", NotEmpty{}};

    Attempt<void> run() override {
        json::object body{{*change < 0 ? "subtract" : "add", std::abs(*change)}};
        if (!id->empty()) body["request_id"] = *id;
        return send(body);
    }
};

struct StateElements : StateChange {
    StateElements(const Place& place, std::string field)
        : StateChange(place), field_(std::move(field)) {}

    ListOption elements{this, "elements ELEMENT", "The elements.", kRequired};

    Attempt<void> run() override {
        return send({{field_, json::array(elements->begin(), elements->end())}});
    }

private:
    std::string field_;  ///< Of the request.
};

/// A command about all keys with a prefix.
struct StatePrefixCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption prefix{this, "prefix PREFIX", "Only keys that begin with this."};

    /// Calls `each` with every entry, page by page.
    template <typename Each>
    Attempt<void> for_each_entry(Each each) {
        std::string path = fmt::format("/state?limit={}", kPageEntries);
        add_query(path, "prefix", *prefix);
        for (std::string next = path;;) {
            const json::value page = GV_TRY(remote.get(next));
            for (const json::value& entry : items_at(page, "entries")) {
                Attempt<void> taken = each(entry);
                // A large set can be deleted between its pages.
                if (!taken && taken.error().code != ExitCode::not_found) return taken;
            }
            if (value_at(page, "next").is_null()) return {};
            next = path;
            add_query(next, "after", text_at(page, "next"));
        }
    }
};

struct StateList : StatePrefixCommand {
    using StatePrefixCommand::StatePrefixCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        json::array all;
        const auto add = [&](const json::value& entry) -> Attempt<void> {
            // The table shows only the start of each value.
            all.push_back(*is_json ? GV_TRY(with_all_elements(remote, entry)) : entry);
            return {};
        };
        GV_TRY_VOID(for_each_entry(add));
        return print(json::object{{"entries", std::move(all)}}, state_table);
    }
};

struct StateDump : StatePrefixCommand {
    using StatePrefixCommand::StatePrefixCommand;

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        // A large set takes several lines, each of which is complete in itself.
        const auto print_page = [this](const json::value& page) {
            console.out << json_line(json::serialize(page));
        };
        return for_each_entry(
            [&](const json::value& entry) { return for_each_page(remote, entry, print_page); });
    }
};

struct StateWatch : StatePrefixCommand {
    using StatePrefixCommand::StatePrefixCommand;

    Flag with_present{this, "--present",
                      "Begin with the present values, and catch up after a restart of the daemon."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        if (*with_present) return follow_keys();
        GV_TRY_VOID(remote.follow({
            .path =
                [this](const std::string& cursor) {
                    std::string path = "/events?events=0";
                    add_query(path, "state", *prefix);
                    add_query(path, cursor.empty() ? "from" : "cursor",
                              cursor.empty() ? "now" : cursor);
                    return path;
                },
            .take =
                [this](const ServerEvent& event) {
                    show(event);
                    return true;
                },
        }));
        return {};
    }

private:
    Attempt<void> follow_keys() {
        const auto put = [this](const std::string& session) -> Attempt<void> {
            const std::string path = fmt::format("/sessions/{}/keys/all", percent_encoded(session));
            GV_TRY_VOID(remote.send("PUT", path, json::object{{"prefix", *prefix}}));
            return {};
        };
        Attempt<void> result;
        const auto take = [&](const ServerEvent& event) {
            const json::value item = json_or_null(event.data);
            if (event.kind == "keys") take_keys(item);
            if (event.kind == "stale") result = take_problem(value_at(item, "problem"));
            return result.has_value();
        };
        GV_TRY_VOID(
            remote.follow({.path = [](const std::string&) { return std::string("/sessions"); },
                           .take = take,
                           .put_parts = put}));
        return result;
    }

    Attempt<void> take_problem(const json::value& problem) {
        if (!has_begun_ && number_at(problem, "status") != 503)
            return fail(ExitCode::failed, text_at(problem, "detail"), text_at(problem, "cure"));
        console.err << fmt::format("the keys are stale: {}; {}\n",
                                   safe_text(text_at(problem, "detail")),
                                   safe_text(text_at(problem, "cure")))
                    << std::flush;
        return {};
    }

    /// Prints what differs from the lines so far.
    void take_keys(const json::value& item) {
        has_begun_ = true;
        std::map<std::string, json::value> news;  // Null: deleted.
        if (truth_at(item, "is_whole")) {
            for (const auto& [key, entry] : shown_) news[key] = nullptr;
        }
        for (const json::value& key : items_at(item, "removed")) news[text_of(key)] = nullptr;
        for (const json::value& entry : items_at(item, "changed"))
            news[text_at(entry, "key")] = entry;
        for (const auto& [key, entry] : news) {
            const bool is_new = std::exchange(shown_[key], entry) != entry;
            if (entry.is_null()) shown_.erase(key);
            if (!is_new) continue;
            ServerEvent event;
            event.kind = "state";
            event.data = json::serialize(json::object{{"type", "state"},
                                                      {"seen_at_ms", runtime::wall_now().unix_ms},
                                                      {"key", key},
                                                      {"entry", entry}});
            show(event);
        }
    }

    void show(const ServerEvent& event) {
        console.out << (*is_json ? json_line(event.data) : line_of_change(event));
        warn_if_cut(console, value_at(json_or_null(event.data), "entry"));
    }

    [[nodiscard]] std::string line_of_change(const ServerEvent& event) const {
        const Paint paint = console.out_paint();
        if (event.kind == "state_reload" || event.kind == "missed") {
            return paint(Style::bad, "some changes are missing here: list the keys again") + "\n";
        }
        if (event.kind != "state") return {};
        const json::value item = json_or_null(event.data);
        const json::value& entry = value_at(item, "entry");
        return fmt::format(
            "{}  {}  {}\n", paint(Style::dim, format_wall_time(number_at(item, "seen_at_ms"))),
            paint(Style::strong, safe_text(text_at(item, "key"))),
            entry.is_null() ? paint(Style::warning, "deleted") : safe_text(entry_text(entry)));
    }

    std::map<std::string, json::value> shown_;  ///< The daemon limits it.
    bool has_begun_ = false;
};

struct StateLoad : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption file{this, "file FILE", "The output of `grapevine state dump`; - is standard input.",
                    Preset{"-"}};

    Attempt<void> run() override {
        std::ifstream opened;
        if (*file != "-") opened.open(*file);
        std::istream& in = *file == "-" ? console.in : opened;
        std::error_code unknown;
        const bool is_folder = *file != "-" && std::filesystem::is_directory(*file, unknown);
        if (!in || is_folder) {
            return fail(ExitCode::usage,
                        fmt::format("'{}' {}", *file, is_folder ? "is a folder" : "cannot be read"),
                        "give a file that grapevine state dump has written");
        }
        const Dump dump = GV_TRY(read_dump(in, runtime::wall_now()));
        for (const Dump::Part& part : dump.parts) GV_TRY_VOID(send(part, Pass::check));
        // First, because they need more rights than the rest.
        GV_TRY_VOID(define_aggregates(dump));
        for (const Dump::Part& part : dump.parts) GV_TRY_VOID(send(part, Pass::write));
        console.err << summary_of(dump) << "\n";
        return {};
    }

private:
    enum class Pass : std::uint8_t { check, write };

    Attempt<void> send(const Dump::Part& part, Pass pass) {
        const std::string body =
            fmt::format(R"({{"dry_run":{},"entries":[{}],"consul_flags":{{{}}}}})",
                        pass == Pass::check, part.entries, part.flags);
        const auto sent = remote.send_bytes("POST", "/state", body, "application/json");
        if (sent) return {};
        const std::string progress =
            pass == Pass::check
                ? "nothing was written"
                : fmt::format(
                      "the {} lines before them are loaded, and it is safe to load the file again",
                      part.first_line - 1);
        return fail(sent.error().code,
                    fmt::format("lines {} to {}: {}; {}", part.first_line, part.last_line,
                                sent.error().message, progress),
                    sent.error().cure);
    }

    Attempt<void> define_aggregates(const Dump& dump) {
        std::size_t defined = 0;
        for (const auto& [name, definition] : dump.aggregates) {
            const auto sent = remote.send_bytes("PUT", "/aggregates/" + percent_encoded(name),
                                                definition, "application/json");
            if (!sent) {
                return fail(
                    sent.error().code,
                    fmt::format("aggregate '{}': {}; {} aggregates and nothing else were written",
                                name, sent.error().message, defined),
                    sent.error().cure);
            }
            ++defined;
        }
        return {};
    }
};

}  // namespace

void add_state(Commands& commands) {
    Commands family =
        commands.add_family("state", "The key-value store of the overlay; also called kv.");
    family.add_alias("kv");
    family.add<StateGet>("get", "Print the value of a key.", R"(Examples:
  grapevine state get color
  grapevine state get color --json | jq -r .version)");
    family
        .add<StatePut>("put", "Set the value of a key.", R"(Examples:
  grapevine state put color green
  grapevine state put banner "Back at noon" --ttl 2h
  grapevine state put color red --version 018bcfe568000001)")
        .add_alias("set");
    family.add<StateHistory>("history", "Show the last values of a key, oldest first.", R"(Examples:
  grapevine state history flags/checkout

It has the last ten values that this daemon has seen, if the key is below `history_prefixes`, by
default flags/. To undo a change, put the earlier value.
--json has values with line feeds as they were. A value that is marked as cut is not whole.)");
    family
        .add<StateDelete>("delete", "Delete a key on all members.", R"(Examples:
  grapevine state delete color)")
        .add_alias("del");
    family.add<StateCount>("count", "Add to a counter.", R"(Examples:
  grapevine state count hits 2
  grapevine state count hits -1)");
    family.add<StateElements>("set-add", "Add to a set.", R"(Examples:
  grapevine state set-add hosts web-1 web-2)",
                              "elements_add");
    family.add<StateElements>("set-remove", "Remove from a set.", R"(Examples:
  grapevine state set-remove hosts web-1)",
                              "elements_remove");
    family.add<StateList>("list", "List keys by a prefix.", R"(Examples:
  grapevine state list
  grapevine state list app/ --json)");
    family.add<StateWatch>("watch", "Print changes when they arrive.", R"(Examples:
  grapevine state watch app/
  grapevine state watch flags/ --present)");
    family.add<StateLoad>("load", "Write the entries of a dump.", R"(Examples:
  grapevine state load backup.json

It checks all lines first. Values keep their end, counters are set to the dumped number, and
elements are added to sets. Other keys stay.)");
    family.add<StateDump>("dump", "Print all entries as JSON, one a line.", R"(Examples:
  grapevine state dump > backup.json
  grapevine state dump app/)");
}

}  // namespace grapevine::cli
