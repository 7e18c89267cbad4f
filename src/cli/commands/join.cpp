#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <thread>

#include "base/text.hpp"
#include "cli/commands/dns.hpp"
#include "cli/commands/pages.hpp"
#include "cli/daemon_command.hpp"
#include "cli/pasted_invitation.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"

// Joining and leaving an overlay.
namespace grapevine::cli {

Attempt<json::array> checked_seeds(Texts pasted) {
    for (std::string& text : pasted) text = std::string(trim(text, " \t\r\n\"',"));
    json::array checked;
    for (const std::string& seed : daemon::seeds_in(pasted)) {
        GV_TRY_VOID(attempt(daemon::check_seed(seed), ExitCode::usage));
        checked.emplace_back(seed);
    }
    return checked;
}

namespace {

Attempt<void> check_admission(Remote& remote, const std::string& overlay) {
    // An overlay with gossiperl's protocol refuses the question, and admits every host.
    const auto view = remote.get("/v1/overlays/" + percent_encoded(overlay) + "/admission");
    if (!view || text_at(*view, "refusal").empty()) return {};
    return fail(ExitCode::failed,
                fmt::format("not joined: this host ({}) is not admitted, because {}",
                            text_at(*view, "self"), text_at(*view, "refusal")),
                text_at(*view, "cure"));
}

/// No seed answers such a host.
bool is_evicted(Remote& remote, const std::string& overlay) {
    const json::value view = remote.get("/v1/overlays/" + percent_encoded(overlay) + "/admission")
                                 .value_or(json::value());
    return std::ranges::any_of(items_at(view, "hosts"), [&](const json::value& host) {
        return text_at(host, "id") == text_at(view, "self") && text_at(host, "status") == "evicted";
    });
}

/// This host announces only IPv6, and all seeds are addresses of IPv4.
bool has_other_family(const json::value& overlay, const json::array& seeds) {
    const auto is_v4 = [](const json::value& text) {
        const auto address = Endpoint::parse(text_of(text));
        return address && address->is_v4();
    };
    return std::ranges::all_of(seeds, is_v4) &&
           std::ranges::none_of(items_at(overlay, "advertise"), is_v4);
}

/// A command has created this overlay here, and the daemon knows of no other host in it.
bool is_unshared(const json::value& overlay) {
    return text_at(overlay, "origin") == "api" && items_at(overlay, "seeds").empty() &&
           number_at(overlay, "members_alive") == 1 && number_at(overlay, "members_suspect") == 0 &&
           number_at(overlay, "members_dead") == 0 && number_at(overlay, "members_left") == 0;
}

struct Join : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption targets{this, "target INVITATION|SEED",
                       "What `grapevine invite` has printed (- reads it from standard input), or "
                       "HOST[:PORT] of members.",
                       kRequired};
    DurationOption timeout{this,
                           "--timeout",
                           "How long to wait for the answer of a seed; 0s does not wait.",
                           {.preset = "5s", .min = "0s", .max = "1h", .takes_plain_seconds = true}};
    Flag has_dns{this, "--dns", "Let the programs of this host find services by name."};

    Attempt<void> run() override {
        GV_TRY_VOID(join());
        return *has_dns ? enable_dns_too(remote, console) : Attempt<void>();
    }

private:
    Attempt<void> join() {
        if (*targets == Texts{"-"}) return accept_pasted();
        const auto is_token = [](const std::string& text) {
            // An invitation of another version, or a token of the API; not a host such as gvm.
            const bool has_prefix =
                text.starts_with("gv") && text.find_first_of("0123456789_") == 2;
            return daemon::looks_like_invitation(text) || (has_prefix && !text.contains(':'));
        };
        if (std::ranges::count_if(*targets, daemon::looks_like_invitation) > 1) {
            return fail(ExitCode::usage, "there is more than one invitation",
                        "give one, or seeds as HOST:PORT");
        }
        // The shell splits an invitation that was wrapped.
        if (std::ranges::any_of(*targets, is_token))
            return accept(without_paste_marks(fmt::format("{}", fmt::join(*targets, " "))));
        const json::array seeds = GV_TRY(checked_seeds(*targets));
        const json::value answer =
            GV_TRY(remote.send("POST", "/join", json::object{{"seeds", seeds}}));
        GV_TRY_VOID(await_answer(GV_TRY(remote.overlay()), seeds));
        return print(answer);
    }

    Attempt<void> accept_pasted() {
        const PastedInvitation pasted =
            find_invitation(GV_TRY(read_text("-", daemon::kInvitationBytesMax, console)));
        if (pasted.has_another) {
            return fail(ExitCode::usage, "there is more than one invitation",
                        "paste only the one that you mean");
        }
        GV_TRY_VOID(accept(pasted.token));
        // Only the command line may change the resolver of this host.
        if (pasted.has_dns_flag && !*has_dns) {
            console.err << "warning: --dns on standard input has no effect; to find services by "
                           "name, run: grapevine dns enable\n";
        }
        return {};
    }

    /// A removal deletes the host's identity, so a host that has other members is not offered it.
    void offer_removal(const std::string& token, Failure& conflict) {
        const auto invitation = daemon::parse_invitation(token);
        if (!invitation) return;
        const auto own = remote.get("/v1/overlays/" + percent_encoded(invitation->overlay));
        if (!own || !is_unshared(*own)) return;
        conflict.cure = fmt::format(
            "if you ran 'init' or 'overlay create' on this host by mistake, run 'grapevine overlay "
            "remove {}', which deletes that overlay's data and registrations, and join again; "
            "otherwise {}",
            invitation->overlay, conflict.cure);
    }

    /// Of a host that has been given an invitation before, whose seeds may be gone by now.
    bool is_member_with_company(const std::string& token) {
        const auto invitation = daemon::parse_invitation(token);
        if (!invitation) return false;
        const auto overlay = remote.get("/v1/overlays/" + percent_encoded(invitation->overlay));
        return overlay && number_at(*overlay, "members_alive") > 1 &&
               check_admission(remote, invitation->overlay);
    }

    Attempt<void> accept(const std::string& token) {
        const bool was_member = is_member_with_company(token);
        auto sent = remote.send("POST", "/v1/join", json::object{{"token", token}});
        // That is the name of the field in the API.
        if (constexpr std::string_view kField = "token: ";
            !sent && sent.error().message.starts_with(kField))
            sent.error().message.erase(0, kField.size());
        if (!sent && sent.error().problem.ends_with(":conflict"))
            offer_removal(token, sent.error());
        const json::value joined = GV_TRY(std::move(sent));
        if (const auto invitation = daemon::parse_invitation(token)) {
            const json::array seeds(invitation->seeds.begin(), invitation->seeds.end());
            const Attempt<void> answered = await_answer(invitation->overlay, seeds);
            if (!answered && !(was_member && is_member_with_company(token))) return answered;
            if (!answered)
                console.err
                    << "warning: this host is a member, but no seed of this invitation answers\n";
        }
        return print(joined, [](const json::value& overlay, const Paint&) {
            return fmt::format(
                "in overlay {} as {}, bound to {}\n", safe_text(text_at(overlay, "name")),
                safe_text(text_at(overlay, "member_name")), safe_text(text_at(overlay, "bind")));
        });
    }

    /// Until one of `seeds` has answered and the daemon knows another member.
    Attempt<void> await_answer(const std::string& name, const json::array& seeds) {
        if (timeout.ms() == 0) return {};
        const runtime::SteadyClock clock;
        const Instant end = clock.now() + *timeout;
        for (;;) {
            const json::value overlay = GV_TRY(remote.get("/v1/overlays/" + percent_encoded(name)));
            const bool has_company = number_at(overlay, "members_alive") > 1;
            Texts texts;
            Texts cures;
            bool has_answer = false;
            for (const json::value& report : items_at(overlay, "seed_reports")) {
                if (std::ranges::count(seeds, value_at(report, "seed")) == 0) continue;
                const std::string result = text_at(report, "result");
                has_answer = has_answer || result == "answered";
                if (has_company &&
                    (result == "answered" || (result == "self" && seeds.size() == 1)))
                    return {};
                texts.push_back(text_at(report, "text"));
                const std::string cure = text_at(report, "cure");
                if (!cure.empty() && std::ranges::count(cures, cure) == 0) cures.push_back(cure);
            }
            // An invitation can be without seeds, and the configuration can name others.
            if (texts.empty()) return {};
            if (clock.now() >= end) {
                if (has_answer || is_evicted(remote, name))
                    GV_TRY_VOID(check_admission(remote, name));
                if (has_other_family(overlay, seeds)) {
                    cures = {
                        fmt::format("this host has only IPv6, so run 'grapevine overlay change {} "
                                    "--bind [::]:9471' on a seed, and invite it again",
                                    name)};
                }
                cures.emplace_back("the daemon keeps the seeds and continues to try them");
                return fail(ExitCode::failed, fmt::format("not joined: {}", fmt::join(texts, "; ")),
                            fmt::format("{}", fmt::join(cures, "; ")));
            }
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
        }
    }
};

struct Leave : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    Attempt<void> run() override {
        GV_TRY_VOID(remote.send_bytes("POST", "/leave"));
        const std::string name = safe_text(GV_TRY(remote.overlay()));
        console.err << fmt::format("left {0}; to return: grapevine rejoin --overlay {0}\n", name);
        return {};
    }
};

struct Rejoin : OverlayCommand {
    /// The daemon reads the shared map from the disk before it answers.
    explicit Rejoin(const Place& place) : OverlayCommand(place, {.timeout_seconds = 60}) {}

    Attempt<void> run() override {
        GV_TRY_VOID(remote.send_bytes("POST", "/rejoin"));
        return check_admission(remote, GV_TRY(remote.overlay()));
    }
};

}  // namespace

void add_join(Commands& commands) {
    commands.add<Join>("join", "Accept an invitation, or contact seeds.", R"(Examples:
  grapevine join gv2.ABCD... --dns                 from `grapevine init` or `grapevine invite`
  grapevine join web-1:9471 web-2:9471 --overlay demo
  ssh web-1 grapevine invite | grapevine join -    keeps it out of the shell's history
  grapevine join - --dns < mail.txt                the invitation may be wrapped and quoted

If no seed answers, the command fails and says why. The daemon continues to try them.)");
    commands.add<Leave>("leave", "Leave an overlay, and keep its definition.", R"(Examples:
  grapevine leave --overlay demo

The host returns with `grapevine rejoin`, and when its daemon starts again. To stay out, use
`grapevine retire --self`.)");
    commands.add<Rejoin>("rejoin", "Return to an overlay that this host has left.", R"(Examples:
  grapevine rejoin --overlay demo

The host keeps its identity, record and services. If it has not left, nothing changes.)");
}

}  // namespace grapevine::cli
