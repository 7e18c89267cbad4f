#include <fmt/ranges.h>
#include <set>

#include "admission/documents.hpp"
#include "cli/daemon_command.hpp"
#include "cli/reader_wait.hpp"
#include "cli/ruling.hpp"
#include "daemon/settings/invitation.hpp"

// Which hosts belong to an overlay, and what they may publish.
namespace grapevine::cli {
namespace {

using OrderAction = control::AdmissionOrder::Action;

std::string admission_page(const json::value& view, const Paint& paint) {
    std::string page = fmt::format("mode: {}\n", safe_text(text_at(view, "mode")));
    if (const std::string refusal = text_at(view, "refusal"); !refusal.empty()) {
        page += paint(Style::bad, "this host is not admitted: " + safe_text(refusal)) +
                fmt::format("\n{}\n", safe_text(text_at(view, "cure")));
    }
    if (const json::array& roles = items_at(view, "roles"); !roles.empty()) {
        page += "\n" + table_of(roles,
                                {{"ROLE", "/name"},
                                 {"SERVICES", "/services", {}, show_text, kFlowing},
                                 {"KEYS", "/keys", {}, show_text, kFlowing}},
                                paint);
    }
    return page + "\n" +
           table_of(items_at(view, "hosts"),
                    {{"HOST", "/name"},
                     {"ID", "/id"},
                     {"STATUS", "/status"},
                     {"ROLE", "/role"},
                     {"ENFORCE REFUSES IT BECAUSE", "/problem", {}, show_text, kFlowing}},
                    paint);
}

struct RulingCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption key_file{
        this, "--operator-key FILE",
        "File with the key of an operator. Default: the one that `overlay create` made."};
    Flag is_dry_run{this, "--dry-run", "Only say what would be decided."};

    Attempt<Ruled> submit(const control::AdmissionOrder& wanted) {
        const auto key = GV_TRY(find_operator_key(remote, *key_file, console));
        return rule(remote, key, wanted, console, *is_dry_run ? Ruling::only_show : Ruling::submit);
    }

    Attempt<void> show(const json::array& sentences) {
        return print(json::object{{"rulings", sentences}}, [&](const json::value&, const Paint&) {
            std::string page = *is_dry_run ? "nothing has changed; this would be decided:\n" : "";
            for (const json::value& each : sentences) page += safe_text(text_of(each)) + "\n";
            return page;
        });
    }

    Attempt<void> order(const control::AdmissionOrder& wanted) {
        return show(GV_TRY(submit(wanted)).sentences);
    }
};

struct Admit : RulingCommand {
    using RulingCommand::RulingCommand;

    ListOption hosts{this, "host HOST", "Names, patterns with *, or ids.", kRequired, NotEmpty{}};
    TextOption role{this, "--role NAME", "Default: the role that a host has, or else any.",
                    NotEmpty{}};
    Flag is_forced{this, "--force", "Also if that takes published services out of the lists."};

    Attempt<void> run() override {
        return order({OrderAction::admit, *hosts, {*role}, *is_forced});
    }
};

struct Evict : RulingCommand {
    using RulingCommand::RulingCommand;

    ListOption hosts{this, "host HOST", "Names or ids.", kRequired, NotEmpty{}};
    /// Instead of the timeout of the request.
    DurationOption timeout{
        this, "--timeout", "How long to wait for the readers.", {.preset = "30s"}};

    Attempt<void> run() override {
        const Ruled ruled = GV_TRY(submit({OrderAction::evict, *hosts}));
        if (*is_dry_run) return show(ruled.sentences);
        if (!*is_json) GV_TRY_VOID(show(ruled.sentences));
        console.out.flush();
        json::array readers;
        auto followed = warn_of_absent_members();
        if (followed) followed = await_readers_of(ruled.evicted, readers);
        if (!followed) followed.error().message.insert(0, "the eviction holds, but ");
        if (*is_json)
            GV_TRY_VOID(print(json::object{{"rulings", ruled.sentences}, {"services", readers}}));
        return followed;
    }

private:
    Attempt<void> warn_of_absent_members() {
        constexpr std::size_t kShown = 8;
        const json::value view = GV_TRY(remote.get("/admission"));
        Texts names;
        for (const json::value& host : items_at(view, "hosts")) {
            const std::string status = text_at(host, "status");
            if (status == "dead" || status == "left") names.push_back(text_at(host, "name"));
        }
        if (names.empty()) return {};
        if (const std::size_t count = names.size(); count > kShown) {
            names.resize(kShown);
            names.push_back(fmt::format("and {} more", count - kShown));
        }
        console.err << safe_text(fmt::format(
                           "warning: these members cannot be reached, and serve an evicted host "
                           "until they have met one that knows of the eviction: {}",
                           fmt::join(names, ", ")))
                    << '\n';
        return {};
    }

    /// Of all services, because a reader can have a host that has deregistered since.
    Attempt<std::vector<AwaitedList>> lists_to_await(const json::array& evicted) {
        // Unlike the lists, the status also has the services that are read and have no instance.
        const json::value status = GV_TRY(remote.get("/status"));
        std::vector<AwaitedList> lists;
        for (const json::value& host : evicted) {
            std::set<std::string> names;
            for (const json::value& name : items_at(host, "services")) names.insert(text_of(name));
            for (const json::value& each : items_at(status, "services"))
                names.insert(text_at(each, "name"));
            for (const std::string& name : names)
                lists.push_back({connection, name, {.evicted = text_at(host, "id")}});
        }
        return lists;
    }

    /// Adds the daemon's answers to `answers`.
    Attempt<void> await_readers_of(const json::array& evicted, json::array& answers) {
        std::vector<AwaitedList> lists = GV_TRY(lists_to_await(evicted));
        await_all_readers(lists, console, timeout.ms(),
                          *is_json ? Progress::hidden : Progress::shown);
        std::set<std::string> behind;
        for (const AwaitedList& one : lists) {
            const json::value answer = GV_TRY(one.answer);
            if (answer.is_null()) continue;
            answers.emplace_back(answer).as_object()["evicted"] = one.purpose.evicted;
            for (std::string& reader : unconfirmed_readers(answer))
                behind.insert(std::move(reader));
        }
        if (behind.empty()) return {};
        return fail(ExitCode::timed_out,
                    fmt::format("these readers have not confirmed it, and may still use what is "
                                "evicted: {}",
                                fmt::join(behind, "; ")),
                    "start or repair them, and run this command again; if such a host is off, run "
                    "'grapevine retire HOST'");
    }
};

struct AdmissionSwitch : RulingCommand {
    AdmissionSwitch(const Place& place, OrderAction wanted)
        : RulingCommand(place), action(wanted) {}

    OrderAction action;

    Attempt<void> run() override { return order({action}); }
};

struct AdmissionEnforce : RulingCommand {
    using RulingCommand::RulingCommand;

    ListOption without{this, "--without HOST",
                       "Go on although this host, or a service of it, is refused. May be repeated.",
                       NotEmpty{}};

    Attempt<void> run() override { return order({OrderAction::enforce, *without}); }
};

struct AdmissionRole : RulingCommand {
    using RulingCommand::RulingCommand;

    TextOption name{this, "name NAME", "The role.", kRequired, NotEmpty{}};
    ListOption services{
        this, "--service NAME",
        "Its hosts may publish this service; * stands for any text. May be repeated.", NotEmpty{}};
    ListOption keys{this, "--key-prefix PREFIX",
                    "They may change only such keys. May be repeated. Default: all.", NotEmpty{}};
    Flag is_forced{this, "--force", "Also if that takes published services out of the lists."};

    Attempt<void> run() override {
        return order({OrderAction::role, {}, {*name, *services, *keys}, *is_forced});
    }
};

struct AdmissionWithdraw : RulingCommand {
    using RulingCommand::RulingCommand;

    TextOption invitation{this, "invitation TOKEN|ID",
                          "The token, or the id that `invite` printed.", kRequired};

    Attempt<void> run() override {
        if (!daemon::looks_like_invitation(*invitation))
            return order({OrderAction::withdraw, {*invitation}});
        const auto parsed = GV_TRY(attempt(daemon::parse_invitation(*invitation), ExitCode::usage));
        const auto secret = admission::parse_ticket(parsed.ticket);
        if (secret)
            return order({OrderAction::withdraw, {admission::invitation_id(secret->ticket.key)}});
        return fail(ExitCode::usage,
                    "this invitation has only the overlay's key, and admits nobody",
                    "it is useless while admission is enforced, and after: grapevine keys rotate");
    }
};

}  // namespace

void add_admission(Commands& commands) {
    commands.add<Admit>("admit", "Admit hosts, or give them another role.", R"(Examples:
  grapevine admit '*' --dry-run                    shows names and ids
  grapevine admit 'web-*' --role web)");
    commands.add<Evict>("evict", "Put a lost or stolen host out for good.", R"(Examples:
  grapevine evict web-7

The host leaves all lists and reads nothing more. Its invitation is withdrawn.
This needs `grapevine admission enforce`, and cannot be undone. The command waits until the readers
of services have dropped it. If one cannot confirm that, it is named, and the exit code is 5.)");
    Commands family = commands.add<ShowCommand>(
        "admission", "Show or decide which hosts belong to the overlay.", R"(Examples:
  grapevine admission)",
        "/admission", admission_page);
    family.add<AdmissionSwitch>("report", "Refuse nothing, and report what would be refused.",
                                R"(Examples:
  grapevine admission report)",
                                OrderAction::report);
    family.add<AdmissionEnforce>("enforce", "Refuse hosts and services that are not admitted.",
                                 R"(Examples:
  grapevine admission enforce
  grapevine admission enforce --without old-laptop)");
    family.add<AdmissionSwitch>("off", "Let every holder of the overlay's key in again.",
                                R"(Examples:
  grapevine admission off)",
                                OrderAction::off);
    family.add<AdmissionRole>("role", "Define or replace a role.", R"(Examples:
  grapevine admission role web --service web --service 'web-*'
  grapevine admission role laptop                  it publishes no service)");
    family.add<AdmissionWithdraw>(
        "withdraw", "End an invitation. The hosts that have used it stay.", R"(Examples:
  grapevine admission withdraw "$ID")");
}

}  // namespace grapevine::cli
