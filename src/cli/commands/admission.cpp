#include <algorithm>
#include <fmt/ranges.h>
#include <set>
#include <thread>

#include "admission/documents.hpp"
#include "cli/daemon_command.hpp"
#include "cli/reader_wait.hpp"
#include "cli/ruling.hpp"
#include "cli/views/admission_view.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"

// Which hosts belong to an overlay, and what they may publish.
namespace grapevine::cli {
namespace {

using namespace std::chrono_literals;
using OrderAction = control::AdmissionOrder::Action;

struct ShowAdmission : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    Flag shows_all{this, "--all", "Also list each host that is gone, if there are many."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        return print(GV_TRY(remote.get("/admission")),
                     [&](const json::value& view, const Paint& paint) {
                         return admission_page(view, paint, *shows_all);
                     });
    }
};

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

    Attempt<void> show(const Ruled& ruled) {
        return print(json::object{{"rulings", ruled.sentences}}, [&](const json::value&,
                                                                     const Paint&) {
            std::string page = *is_dry_run ? "nothing has changed; this would be decided:\n" : "";
            // The rulings for the hosts that stay are last, and one line sums them up.
            const std::size_t folded = *is_dry_run ? 0 : items_at(ruled.withdrawal, "kept").size();
            for (std::size_t at = 0; at + folded < ruled.sentences.size(); ++at)
                page += safe_text(text_of(ruled.sentences[at])) + "\n";
            json::value hosts = ruled.withdrawal;
            if (hosts.is_object()) hosts.as_object().erase("invitations");
            return page + withdrawal_line(hosts);
        });
    }

    Attempt<void> order(const control::AdmissionOrder& wanted) {
        return show(GV_TRY(submit(wanted)));
    }
};

struct Admit : RulingCommand {
    using RulingCommand::RulingCommand;

    ListOption hosts{this, "host HOST", "Names, patterns with *, or ids.", kRequired, NotEmpty{}};
    TextOption role{this, "--role NAME",
                    "Default: the role that a host has or was invited with, or else any.",
                    NotEmpty{}};
    Flag is_forced{this, "--force", "Also if that takes published services out of the lists."};

    TextOption name{this, "--name NAME",
                    "The name that one host, given by its id, is about to take.", NotEmpty{}};

    Attempt<void> run() override {
        if (!name->empty()) GV_TRY_VOID(attempt(daemon::check_member_name(*name), ExitCode::usage));
        return order({OrderAction::admit, *hosts, {*role}, *is_forced, {}, *name});
    }
};

struct Evict : RulingCommand {
    using RulingCommand::RulingCommand;

    ListOption hosts{this, "host HOST", "Names or ids.", kRequired, NotEmpty{}};
    /// Instead of the timeout of the request.
    DurationOption timeout{this,
                           "--timeout",
                           "How long to wait for the members and the readers.",
                           {.preset = "30s", .takes_plain_seconds = true}};

    Attempt<void> run() override {
        const runtime::SteadyClock clock;
        const Instant end = clock.now() + *timeout;
        const Ruled ruled = GV_TRY(submit({OrderAction::evict, *hosts}));
        if (*is_dry_run) return predict(ruled);
        json::object answer{{"rulings", ruled.sentences}, {"withdrawal", ruled.withdrawal}};
        json::array readers;
        auto followed = report(ruled, clock, end, answer);
        if (followed) {
            followed = await_readers_of(
                ruled.evicted, std::max<std::int64_t>((end - clock.now()) / 1ms, 1000), readers);
            if (!followed) followed.error().message.insert(0, "the eviction holds, but ");
        }
        answer["services"] = std::move(readers);
        if (*is_json) GV_TRY_VOID(print(answer));
        return followed;
    }

private:
    Attempt<void> predict(const Ruled& ruled) {
        GV_TRY_VOID(show(ruled));
        if (*is_json) return {};
        json::array staying;
        const json::value view = GV_TRY(remote.get("/admission"));
        for (const json::value& each : items_at(view, "invitations")) {
            if (std::ranges::count(items_at(ruled.withdrawal, "invitations"),
                                   value_at(each, "id")) == 0)
                staying.push_back(each);
        }
        console.out << open_invitations_lines(json::object{{"invitations", staying}});
        return {};
    }

    /// Says what is done and what is left. Fails if members may still serve the evicted hosts.
    Attempt<void> report(const Ruled& ruled, const runtime::SteadyClock& clock, Instant end,
                         json::object& answer) {
        const json::value holders = GV_TRY(await_holders(clock, end));
        const json::value view = GV_TRY(remote.get("/admission"));
        const bool is_alone =
            number_at(holders, "count") == 1 &&
            !(items_at(holders, "unreached").empty() && items_at(holders, "pending").empty());
        answer["holders"] = holders;
        json::array& open = answer["open_invitations"].emplace_array();
        for (const json::value& each : items_at(view, "invitations")) {
            if (value_at(each, "is_open") == true) open.push_back(each);
        }
        const bool is_held = !is_alone && items_at(holders, "pending").empty();
        if (!*is_json) {
            console.out << evicted_line(ruled, is_alone) << holders_line(holders)
                        << withdrawal_line(ruled.withdrawal) << open_invitations_lines(view);
            if (is_held) console.out << next_command_line(view);
            console.out.flush();
        }
        if (is_held) return {};
        return fail(
            ExitCode::timed_out,
            is_alone
                ? "no other member has confirmed the eviction, so they may still serve the host"
                : "not every living member has confirmed the eviction",
            is_alone ? "run the same command on a member that reaches the others"
                     : "run the command again; if that does not help, run it on such a member");
    }

    static std::string evicted_line(const Ruled& ruled, bool is_alone) {
        Texts names;
        for (const json::value& host : ruled.evicted)
            names.push_back(safe_text(fmt::format("{} ({})", name_of(host), text_at(host, "id"))));
        const std::string all = control::some_of(names);
        if (is_alone) return fmt::format("only this daemon holds the eviction of {}\n", all);
        return fmt::format("{} {} evicted\n", all, names.size() > 1 ? "are" : "is");
    }

    Attempt<json::value> await_holders(const runtime::SteadyClock& clock, Instant end) {
        for (;; std::this_thread::sleep_for(100ms)) {
            auto holders = remote.get("/admission/holders");
            if (!holders || items_at(*holders, "pending").empty() || clock.now() >= end)
                return holders;
        }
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
    Attempt<void> await_readers_of(const json::array& evicted, std::int64_t wait_ms,
                                   json::array& answers) {
        std::vector<AwaitedList> lists = GV_TRY(lists_to_await(evicted));
        await_all_readers(lists, console, wait_ms, Progress::hidden);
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
                                control::some_of({behind.begin(), behind.end()})),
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

    ListOption invitations{this, "invitation INVITATION|ID",
                           "An invitation, or an id that `grapevine admission` lists."};
    Flag is_all{this, "--all", "Every invitation so far, also those that no member knows."};

    Attempt<void> run() override {
        if (*is_all == !invitations->empty() || std::ranges::count(*invitations, "*") > 0)
            return fail(ExitCode::usage, "this needs either invitations or --all",
                        "'grapevine admission' lists their ids");
        Texts ids;
        for (const std::string& each : *invitations) ids.push_back(GV_TRY(id_of(each)));
        return order({OrderAction::withdraw, *is_all ? Texts{"*"} : ids});
    }

private:
    static Attempt<std::string> id_of(const std::string& text) {
        if (!daemon::looks_like_invitation(text)) return text;
        const auto parsed = GV_TRY(attempt(daemon::parse_invitation(text), ExitCode::usage));
        const auto secret = admission::parse_ticket(parsed.ticket);
        if (secret) return admission::invitation_id(secret->ticket.key);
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
This needs `grapevine admission enforce`, and cannot be undone. The command waits until the living
members hold the ruling, and the readers of services have dropped the host. If one cannot confirm
that, it is named, and the exit code is 5.)");
    Commands family = commands.add<ShowAdmission>(
        "admission", "Show or decide which hosts belong to the overlay.", R"(Examples:
  grapevine admission                              who can return, and the open invitations)");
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
        "withdraw", "End invitations. Their hosts stay, unless they are gone.", R"(Examples:
  grapevine admission withdraw "$ID"
  grapevine admission withdraw --all               also those that are not listed

A host is gone if it does not run, and is ephemeral or was retired.)");
}

}  // namespace grapevine::cli
