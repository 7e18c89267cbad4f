#include "cli/commands/invite.hpp"

#include <algorithm>
#include <fmt/ranges.h>

#include "admission/documents.hpp"
#include "admission/limits.hpp"
#include "cli/commands/pages.hpp"
#include "cli/daemon_command.hpp"
#include "cli/ruling.hpp"
#include "crypto/hash.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/invitation.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::cli {
namespace {

class Inviter {
public:
    Inviter(Remote& remote, const Console& console, const InvitationOrder& order)
        : remote_(remote), console_(console), order_(order) {}

    Attempt<json::object> invite() {
        json::object wanted;
        if (!order_.seeds.empty()) wanted["seeds"] = GV_TRY(checked_seeds(order_.seeds));
        const json::value answer = GV_TRY(remote_.send("POST", "/invite", wanted));
        const json::value view = GV_TRY(remote_.get("/admission"));
        if (text_at(view, "mode") != "off") return with_ticket(text_at(answer, "token"), view);
        if (!order_.needs_admission)
            return answer.is_object() ? answer.get_object() : json::object();
        return fail(ExitCode::failed,
                    "without admission, an invitation has no role and does not expire",
                    "leave these flags out, or switch it on: grapevine admission --help");
    }

private:
    /// The secret of the ticket is made here, so that no sponsor has it.
    Attempt<json::object> with_ticket(const std::string& token, const json::value& view) {
        daemon::Invitation invitation = GV_TRY(attempt(daemon::parse_invitation(token)));
        const auto key = GV_TRY(find_operator_key(remote_, order_.key_file, console_));
        if (std::ranges::count(invitation.operators, key.public_key) == 0)
            return fail(ExitCode::failed, "this key is not an operator of the overlay",
                        "give the key of one with --operator-key FILE");
        GV_TRY_VOID(prefer_new_key(invitation.keys));
        admission::Ticket terms = GV_TRY(terms_in(view));
        Texts named;
        for (const std::string& sponsor :
             order_.sponsors.empty() ? Texts{text_at(view, "self")} : order_.sponsors) {
            const json::value member = GV_TRY(remote_.get("/members/" + percent_encoded(sponsor)));
            terms.sponsors.push_back(GV_TRY(key_of_sponsor(view, member)));
            named.push_back(name_of(member));
            if (text_at(member, "status") != "alive")
                console_.err << fmt::format("warning: the sponsor {} is not running\n",
                                            name_of(member));
            for (const json::value& address : items_at(member, "addresses")) {
                if (order_.seeds.empty() &&
                    std::ranges::count(invitation.seeds, text_of(address)) == 0)
                    invitation.seeds.push_back(text_of(address));
            }
        }
        const auto signer = GV_TRY(attempt(daemon::signer_of(key.secret)));
        const auto issue = [&](const admission::Ticket& wanted) {
            return issue_ticket(signer, invitation.overlay, wanted,
                                seed_for(key, invitation.overlay, wanted));
        };
        admission::SecretTicket secret = issue(terms);
        std::int64_t life_ms = order_.life_ms;
        std::int64_t uses = terms.uses;
        for (const json::value& held : items_at(view, "invitations")) {
            if (!may_repeat(held, view)) continue;
            admission::Ticket earlier = terms;
            earlier.expires_ms = number_at(held, "expires_ms");
            earlier.issued_ms = earlier.expires_ms - order_.life_ms;
            admission::SecretTicket same = issue(earlier);
            if (admission::invitation_id(same.ticket.key) != text_at(held, "id")) continue;
            secret = std::move(same);
            life_ms = (earlier.expires_ms - terms.issued_ms) / 1000 * 1000;
            uses = number_at(held, "uses_left");
        }
        invitation.ticket = to_text(secret);
        GV_TRY_VOID(remote_.send("POST", "/admission/invitations",
                                 json::object{{"ticket", to_text(secret.ticket)}}));
        const std::string id = admission::invitation_id(secret.ticket.key);
        const std::string words = fmt::format(
            "for {}, {} will admit {} host{} with the role {}", daemon::format_duration_ms(life_ms),
            fmt::join(named, " and "), uses, uses > 1 ? "s" : "", safe_text(terms.role));
        if (text_at(view, "mode") == "report")
            console_.err << "warning: until admission is enforced, the key in this invitation lets "
                            "every host in\n";
        return json::object{{"token", format_invitation(invitation)},
                            {"id", id},
                            {"terms", words},
                            {"expires_at_ms", secret.ticket.expires_ms}};
    }

    /// A new host seals with the first key. Early in a rotation that is still the old one, with
    /// which the invitation would stay open after the rotation, and admit nobody.
    Attempt<void> prefer_new_key(std::vector<daemon::KeyText>& keys) {
        const auto next_id = static_cast<std::uint8_t>(keys.front().id + 1);
        const auto next = std::ranges::find(keys, next_id, &daemon::KeyText::id);
        if (next == keys.end()) return {};
        const json::value rotation = GV_TRY(remote_.get("/keys"));
        if (number_at(rotation, "epoch") > 0 && !truth_at(rotation, "is_complete"))
            std::iter_swap(keys.begin(), next);
        return {};
    }

    /// A repeatable ticket follows from the operator's secret and its terms, so no file holds it.
    [[nodiscard]] crypto::Digest seed_for(const daemon::OperatorKey& key,
                                          const std::string& overlay,
                                          const admission::Ticket& terms) const {
        if (order_.is_repeatable) {
            return crypto::hmac_sha256(as_bytes(key.secret),
                                       as_bytes(fmt::format("{} {}", overlay, to_text(terms))));
        }
        crypto::Digest seed{};
        runtime::os_random(seed);
        return seed;
    }

    /// An invitation that is about to expire would not be worth pasting.
    [[nodiscard]] bool may_repeat(const json::value& held, const json::value& view) const {
        return order_.is_repeatable && value_at(held, "is_open") == true &&
               number_at(held, "expires_ms") - number_at(view, "now_ms") > order_.life_ms / 4;
    }

    [[nodiscard]] Attempt<admission::Ticket> terms_in(const json::value& view) const {
        admission::Ticket terms;
        if (!order_.role.empty()) terms.role = order_.role;
        if (!order_.names.empty()) terms.names = order_.names;
        terms.issued_ms = number_at(view, "now_ms");
        terms.expires_ms = terms.issued_ms + order_.life_ms;
        terms.uses = static_cast<std::uint32_t>(std::max<std::uint64_t>(order_.uses, 1));
        terms.mode_epoch = static_cast<std::uint64_t>(number_at(view, "epoch"));
        const auto is_its_role = [&](const json::value& each) {
            return text_at(each, "name") == terms.role;
        };
        if (terms.role != control::kAnyRole &&
            std::ranges::none_of(items_at(view, "roles"), is_its_role)) {
            return fail(ExitCode::not_found,
                        fmt::format("there is no role '{}'", safe_text(terms.role)),
                        "define it first: grapevine admission role NAME --service PATTERN");
        }
        std::string example = terms.names;
        std::ranges::replace(example, '*', 'a');
        GV_TRY_VOID(attempt(daemon::check_member_name(example), ExitCode::usage));
        if (order_.sponsors.size() <= kSponsorsMax) return terms;
        return fail(ExitCode::usage,
                    fmt::format("an invitation has at most {} sponsors", kSponsorsMax),
                    "give fewer: one that answers is enough");
    }

    static Attempt<admission::PublicKey> key_of_sponsor(const json::value& view,
                                                        const json::value& member) {
        for (const json::value& host : items_at(view, "hosts")) {
            if (text_at(host, "id") == text_at(member, "id") && !text_at(host, "role").empty())
                return attempt(daemon::parse_operator(text_at(host, "public_key")));
        }
        return fail(ExitCode::failed,
                    fmt::format("{} is not admitted, so it cannot let others in", name_of(member)),
                    "run 'grapevine admit' for it, or name another host with --sponsor");
    }

    Remote& remote_;
    const Console& console_;
    const InvitationOrder& order_;
};

struct Invite : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption seeds{this, "--seed HOST:PORT",
                     "Addresses to put into the invitation instead of ours. May be repeated."};
    TextOption role{this, "--role NAME", "With admission: the role of the new host. Default: any.",
                    NotEmpty{}};
    TextOption names{this, "--name PATTERN",
                     "With admission: the name that it must have; * stands for any text.",
                     NotEmpty{}};
    DurationOption expires{
        this, "--expires", "With admission: how long it is valid.", {.preset = "1h", .min = "1s"}};
    NumberOption uses{this, "--uses N", "With admission: how many hosts it lets in. Default: 1.",
                      Range{1, 1e9}};
    ListOption sponsors{this, "--sponsor HOST",
                        "With admission: a member that checks it, up to 3. Default: this host.",
                        NotEmpty{}};
    OperatorFile key_file{this};

    Attempt<void> run() override {
        const bool has_terms = !role->empty() || !names->empty() || expires.is_given() ||
                               *uses > 0 || !sponsors->empty();
        const json::value answer = GV_TRY(make_invitation(
            remote, console,
            {*seeds, *role, *names, expires.ms(), *uses, *sponsors, *key_file, has_terms}));
        if (!*is_json && !text_at(answer, "terms").empty()) {
            console.err << fmt::format("{}\nits id: {}\n", text_at(answer, "terms"),
                                       text_at(answer, "id"));
        }
        if (!*is_json && console.is_out_terminal) {
            console.err << "on the other host: grapevine join INVITATION\n"
                           "the invitation contains the overlay's key: treat it like a password\n";
        }
        return print(answer, [](const json::value& invitation, const Paint&) {
            return text_at(invitation, "token") + "\n";
        });
    }
};

}  // namespace

Attempt<json::object> make_invitation(Remote& remote, const Console& console,
                                      const InvitationOrder& order) {
    return Inviter(remote, console, order).invite();
}

void add_invite(Commands& commands) {
    commands.add<Invite>("invite", "Print an invitation with which another host can join.",
                         R"(Examples:
  grapevine invite                                 for `grapevine join` on the other host
  grapevine invite --seed gateway.example:9471     an address that the other host can reach
  grapevine invite --role web --uses 500 --expires 30d --sponsor seed-1 --sponsor seed-2

The invitation contains the overlay's key: treat it like a password. With `grapevine admission` it
expires, and needs the key of an operator.)");
}

}  // namespace grapevine::cli
