#include "admission/orders.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "admission/limits.hpp"
#include "base/text.hpp"
#include "control/member_filter.hpp"

namespace grapevine::admission {
namespace {

using Action = control::AdmissionOrder::Action;
using Code = Refusal::Code;
using Source = KnownHost::Source;

bool is_named(const std::vector<std::string>& targets, MemberId id, std::string_view name) {
    return std::ranges::any_of(targets, [&](const std::string& target) {
        return target == control::id_text(id) || control::fits_pattern(name, target);
    });
}

bool is_sweep(const control::AdmissionOrder& order) {
    return order.action == Action::withdraw && order.targets == std::vector<std::string>{"*"};
}

std::unexpected<Refusal> no_such_host(const std::string& target) {
    return refuse(Code::not_found, fmt::format("no member fits '{}'", target),
                  "'grapevine admission' lists the hosts; name one that is no member by its id",
                  "targets");
}

/// As DNS would see it.
std::string folded(std::string_view pattern) {
    std::string text = to_lower(pattern);
    std::ranges::replace_if(text, [](char letter) { return letter == '_' || letter == '.'; }, '-');
    return text;
}

class Drafter {
public:
    Drafter(const Ledger& ledger, const Register& entries, const KnownHosts& hosts,
            const control::AdmissionOrder& order)
        : ledger_(ledger), register_(entries), hosts_(hosts), order_(order) {}

    Outcome<void> set_mode(Mode mode) {
        if (mode == Mode::enforce) GV_TRY_VOID(check_nobody_is_refused());
        // A member that lacks one of these passes would put its host out.
        if (mode == Mode::enforce && !ledger_.is_enforced())
            confirm([this](const Ledger::HeldPass& held) {
                const auto host = hosts_.find(crypto::member_id_of(held.pass.claim.key));
                return host != hosts_.end() && host->second.source <= Source::map;
            });
        add({.kind = Ruling::Kind::mode, .mode = mode});
        return {};
    }

    Outcome<void> set_role() {
        GV_TRY_VOID(check_role(order_.role));
        for (const auto& [id, host] : hosts_) {
            const auto granted = ledger_.verdict(id);
            if (granted && granted->role == order_.role.name)
                GV_TRY_VOID(check_keeps_services(host, order_.role));
        }
        add({.kind = Ruling::Kind::role, .role = order_.role});
        for (const auto& [subject, held] : ledger_.rulings()) {
            const control::Role& other = held.ruling.role;
            const auto overlaps = [](const std::string& left, const std::string& right) {
                return control::fits_pattern(folded(left), folded(right)) ||
                       control::fits_pattern(folded(right), folded(left));
            };
            const auto shared =
                std::ranges::find_first_of(other.services, order_.role.services, overlaps);
            if (other.name == order_.role.name || shared == other.services.end()) continue;
            draft_.warnings.push_back(
                fmt::format("the role {} may publish {}, so the two roles share names in DNS",
                            other.name, *shared));
        }
        return {};
    }

    Outcome<void> admit() {
        const std::string& role = order_.role.name;
        if (!role.empty() && ledger_.role_named(role) == nullptr) {
            return refuse(Code::not_found, fmt::format("there is no role '{}'", role),
                          "define it first: grapevine admission role NAME --service PATTERN",
                          "role");
        }
        std::set<MemberId> chosen;
        for (const std::string& target : order_.targets) chosen.merge(GV_TRY(to_admit(target)));
        if (!order_.name.empty() &&
            (chosen.size() > 1 || order_.targets.front() != control::id_text(*chosen.begin()))) {
            return refuse(Code::invalid, "a new name is for one host, which is given by its id",
                          "'grapevine admission' lists the ids", "name");
        }
        for (const MemberId id : chosen) {
            if (!role.empty())
                GV_TRY_VOID(check_keeps_services(hosts_.at(id), *ledger_.role_named(role)));
            const auto granted = ledger_.verdict(id);
            if (granted && order_.name.empty() && granted->name != hosts_.at(id).name) {
                draft_.warnings.push_back(fmt::format("this renames the admitted host {} to {}",
                                                      granted->name, hosts_.at(id).name));
            }
            const std::string& invited = hosts_.at(id).invited_as;
            const std::string_view otherwise = invited.empty() ? control::kAnyRole : invited;
            const std::string kept(granted ? granted->role : otherwise);
            add({.kind = Ruling::Kind::member,
                 .key = hosts_.at(id).key,
                 .name = order_.name.empty() ? hosts_.at(id).name : order_.name,
                 .role = {role.empty() ? kept : role}});
        }
        return {};
    }

    Outcome<void> evict(std::int64_t now_ms) {
        if (!ledger_.is_enforced()) {
            return refuse(Code::conflict,
                          "admission is not enforced, so the host could return with a new identity",
                          "run 'grapevine admit' for the other hosts, 'grapevine admission "
                          "enforce --without HOST', and then this command again");
        }
        std::set<PublicKey> tickets;
        std::vector<std::string> repeated;
        for (const std::string& target : order_.targets) {
            const MemberId id = GV_TRY(to_evict(target));
            if (!evicted_.insert(id).second) continue;
            if (ledger_.is_evicted(id) && target != control::id_text(id))
                repeated.push_back(target);
            const auto granted = ledger_.verdict(id);
            const std::string name(granted ? granted->name : hosts_.at(id).name);
            add({.kind = Ruling::Kind::evicted,
                 .key = hosts_.at(id).key,
                 .name = name,
                 .at_ms = std::max<std::int64_t>(now_ms, 0)});
            const std::set<std::string>& services = hosts_.at(id).services;
            draft_.evicted.push_back({id, {services.begin(), services.end()}, name});
            // The host has the secret of its invitation.
            if (const auto ticket = ledger_.ticket_of(id)) tickets.insert(*ticket);
            if (const auto ticket = hosts_.at(id).ticket) tickets.insert(*ticket);
        }
        if (!repeated.empty()) {
            draft_.warnings.push_back(
                fmt::format("{} was evicted before; if you mean a newer host of that name, run the "
                            "command on a member that lists it",
                            control::some_of(repeated)));
        }
        warn_of_remains();
        warn_of_unlisted();
        void_tickets(tickets);
        return {};
    }

    Outcome<void> withdraw() {
        if (is_sweep(order_)) return withdraw_all();
        std::set<PublicKey> tickets;
        for (const std::string& target : order_.targets)
            tickets.insert(GV_TRY(to_withdraw(target)));
        void_tickets(tickets);
        return {};
    }

    void adopt() {
        const auto is_foreign = [&](const PublicKey& key) {
            return to_base64url(key) != order_.signer;
        };
        confirm([&](const Ledger::HeldPass& held) {
            return is_foreign(held.pass.claim.ticket.author);
        });
        for (const auto& [subject, held] : ledger_.rulings()) {
            if (is_foreign(held.ruling.author)) add(held.ruling);
        }
    }

    Outcome<Draft> finish() {
        if (grant_count_ > kGrantsMax) {
            return refuse(
                Code::over_limit,
                fmt::format("this needs more than {} rulings about members and roles", kGrantsMax),
                "move the hosts to a new overlay");
        }
        for (Ruling& ruling : draft_.rulings) {
            if (ruling.kind == Ruling::Kind::member || ruling.kind == Ruling::Kind::role) continue;
            const Ruling* const held = ledger_.find_like(ruling);
            // What acts already must not pause.
            const bool acts = held != nullptr && held->mode == ruling.mode &&
                              held->after <= ledger_.grant_count();
            ruling.after = acts ? held->after : grant_count_;
        }
        return std::move(draft_);
    }

private:
    void add(Ruling ruling) {
        const Ruling* const held = ledger_.find_like(ruling);
        ruling.epoch = held != nullptr ? held->epoch + 1 : 1;
        if (ruling.kind == Ruling::Kind::member)
            ruling.ticket = ledger_.ticket_of(crypto::member_id_of(ruling.key));
        if (held == nullptr &&
            (ruling.kind == Ruling::Kind::member || ruling.kind == Ruling::Kind::role))
            ++grant_count_;
        draft_.rulings.push_back(std::move(ruling));
    }

    /// Gives rulings to the hosts that depend on such passes, but not to those that are gone: a
    /// ruling lasts for ever.
    control::Withdrawal confirm(const std::function<bool(const Ledger::HeldPass&)>& is_meant) {
        control::Withdrawal outcome;
        for (const auto& [id, held] : ledger_.passes()) {
            if (evicted_.contains(id) || !is_meant(held) || !ledger_.verdict(id) ||
                ledger_.find(Ruling::Kind::member, id) != nullptr)
                continue;
            if (const auto host = hosts_.find(id); host != hosts_.end() && host->second.is_gone()) {
                ++outcome.dropped;
                continue;
            }
            const Claim& claim = held.pass.claim;
            outcome.kept.push_back(claim.name);
            add({.kind = Ruling::Kind::member,
                 .key = claim.key,
                 .name = claim.name,
                 .role = {claim.ticket.role}});
        }
        std::ranges::sort(outcome.kept);
        return outcome;
    }

    void warn_of_remains() {
        std::set<std::string> lost;
        std::vector<std::string> deaf;
        for (const MemberId id : evicted_)
            lost.insert(hosts_.at(id).services.begin(), hosts_.at(id).services.end());
        for (const auto& [id, host] : hosts_) {
            if (evicted_.contains(id) || host.status != control::MemberStatus::alive) continue;
            for (const std::string& service : host.services) lost.erase(service);
            if (host.obstacle == Reason::other_operators) deaf.push_back(host.name);
        }
        if (!deaf.empty()) {
            draft_.warnings.push_back(fmt::format(
                "{} names other operators; unless this one is among them, it ignores the eviction",
                control::some_of(deaf)));
        }
        if (lost.empty()) return;
        draft_.warnings.push_back("no other host runs " +
                                  control::some_of({lost.begin(), lost.end()}));
    }

    /// A pass without its time predates the register, which then lacks invitations too.
    void warn_of_unlisted() {
        const bool is_swept = std::ranges::any_of(ledger_.rulings(), [](const auto& each) {
            const Ruling& ruling = each.second.ruling;
            return ruling.kind == Ruling::Kind::voided && mode_epoch_in(ruling.key);
        });
        const bool is_older = std::ranges::any_of(hosts_, [this](const auto& each) {
            return each.second.since_ms == 0 && ledger_.verdict(each.first);
        });
        if (is_swept || !is_older) return;
        draft_.warnings.emplace_back(
            "invitations from before the register are not listed, and may be open; to end them: "
            "grapevine "
            "admission withdraw --all");
    }

    void void_tickets(const std::set<PublicKey>& tickets) {
        for (const PublicKey& key : tickets) add({.kind = Ruling::Kind::voided, .key = key});
        draft_.withdrawal = confirm([&](const Ledger::HeldPass& held) {
            return tickets.contains(held.pass.claim.ticket.key) || evicted_.contains(held.sponsor);
        });
        for (const PublicKey& key : tickets)
            draft_.withdrawal.invitations.push_back(invitation_id(key));
    }

    /// Tickets name the epoch of the mode, so a new epoch tells the earlier ones from later ones.
    Outcome<void> withdraw_all() {
        if (!ledger_.is_enforced()) {
            return refuse(Code::conflict, "admission is not enforced, so no host needs a pass",
                          "run 'grapevine admission enforce' first");
        }
        add({.kind = Ruling::Kind::mode, .mode = Mode::enforce});
        add({.kind = Ruling::Kind::voided, .key = all_tickets_before(draft_.rulings.back().epoch)});
        draft_.withdrawal = confirm([](const auto&) { return true; });
        return {};
    }

    /// A whole id, or the beginning of one in the register.
    [[nodiscard]] Outcome<PublicKey> to_withdraw(const std::string& target) const {
        constexpr std::size_t kDigitsMin = 8;
        std::vector<PublicKey> found;
        for (const Register::Invitation& each : register_.invitations()) {
            if (target.size() >= kDigitsMin && invitation_id(each.ticket->key).starts_with(target))
                found.push_back(each.ticket->key);
        }
        if (found.size() == 1) return found.front();
        return parse_invitation_id(target);
    }

    [[nodiscard]] Outcome<std::set<MemberId>> to_admit(const std::string& target) const {
        std::set<MemberId> found;
        for (const auto& [id, host] : hosts_) {
            const bool is_exact = target == control::id_text(id);
            if (is_exact && ledger_.is_evicted(id))
                return refuse(Code::conflict, "an eviction is final",
                              std::string(explain(Reason::evicted).cure), "targets");
            // Anybody with the overlay's key can knock with any name.
            if (host.source == Source::knocking && host.name == target)
                return refuse(Code::conflict,
                              fmt::format("a host that is not admitted ({}) calls itself '{}'",
                                          control::id_text(id), target),
                              "give the id of the host that you mean, as 'grapevine admission' "
                              "shows it on that host",
                              "targets");
            const bool has_own_name =
                host.source != Source::knocking && ledger_.lets_in(id) && !host.is_gone();
            if (is_exact || (has_own_name && control::fits_pattern(host.name, target)))
                found.insert(id);
        }
        if (found.empty()) return no_such_host(target);
        return found;
    }

    [[nodiscard]] Outcome<MemberId> to_evict(const std::string& target) const {
        std::vector<MemberId> found;
        for (const auto& [id, host] : hosts_) {
            const auto granted = ledger_.verdict(id);
            if (target == control::id_text(id) || target == (granted ? granted->name : host.name))
                found.push_back(id);
        }
        // Hosts that are out already must not make the name of a member ambiguous.
        const auto is_out = [&](MemberId id) { return !ledger_.lets_in(id); };
        if (!std::ranges::all_of(found, is_out)) std::erase_if(found, is_out);
        if (found.empty()) return no_such_host(target);
        // The command is repeated until the readers have confirmed the last eviction of that name.
        if (std::ranges::all_of(found, [&](MemberId id) { return ledger_.is_evicted(id); })) {
            found = {std::ranges::max(found, {}, [&](MemberId id) {
                return ledger_.rulings().at({id.value(), Ruling::Kind::evicted}).ruling.at_ms;
            })};
        }
        if (found.size() > 1) {
            std::vector<std::string> ids;
            ids.reserve(found.size());
            for (const MemberId id : found)
                ids.push_back(fmt::format("{} ({})", control::id_text(id),
                                          hosts_.at(id).is_present() ? "running" : "away"));
            return refuse(Code::conflict,
                          fmt::format("{} hosts have the name '{}': {}", found.size(), target,
                                      control::some_of(ids)),
                          "give the id; 'grapevine admission' shows since when each is admitted",
                          "targets");
        }
        if (found.front() != ledger_.setup().self) return found.front();
        return refuse(Code::conflict, "a daemon cannot evict its own host",
                      "run the command on another member", "targets");
    }

    /// A typo in a role would otherwise empty the lists of a running service.
    [[nodiscard]] Outcome<void> check_keeps_services(const KnownHost& host,
                                                     const control::Role& role) const {
        if (order_.is_forced || !ledger_.is_enforced()) return {};
        for (const std::string& service : host.services) {
            if (role.permits_service(service) || host.forbidden.contains(service)) continue;
            return refuse(
                Code::conflict,
                fmt::format("this would take '{}' on {} out of all lists", service, host.name),
                "let the role publish it, or add --force", "role");
        }
        return {};
    }

    [[nodiscard]] Outcome<void> check_nobody_is_refused() {
        constexpr std::size_t kShown = 5;
        std::vector<std::string> refused;
        std::size_t count = 0;
        for (const auto& [id, host] : hosts_) {
            if (host.source > Source::map || ledger_.is_evicted(id)) continue;
            if (id != ledger_.setup().self && is_named(order_.targets, id, host.name)) {
                const bool stays = !host.obstacle || host.obstacle == Reason::other_operators;
                draft_.warnings.push_back(
                    stays ? fmt::format("{} is admitted, and stays until you evict it", host.name)
                          : fmt::format("enforcing refuses {} ({})", host.name, host.problem()));
                continue;
            }
            if (host.problem().empty()) continue;
            if (count++ < kShown)
                refused.push_back(fmt::format("{} ({})", host.name, host.problem()));
        }
        if (count == 0) return {};
        return refuse(
            Code::conflict,
            fmt::format("enforcing would refuse {}{}", fmt::join(refused, ", "),
                        count > kShown ? fmt::format(" and {} more", count - kShown) : ""),
            "correct what 'grapevine admission' lists, or name other hosts than this one with "
            "--without");
    }

    const Ledger& ledger_;
    const Register& register_;
    const KnownHosts& hosts_;
    const control::AdmissionOrder& order_;
    std::uint32_t grant_count_ = ledger_.grant_count();
    std::set<MemberId> evicted_;
    Draft draft_;
};

Outcome<void> run_order(Drafter& drafter, Action action, std::int64_t now_ms) {
    switch (action) {
        case Action::off:
            return drafter.set_mode(Mode::off);
        case Action::report:
            return drafter.set_mode(Mode::report);
        case Action::enforce:
            return drafter.set_mode(Mode::enforce);
        case Action::admit:
            return drafter.admit();
        case Action::evict:
            return drafter.evict(now_ms);
        case Action::role:
            return drafter.set_role();
        case Action::withdraw:
            return drafter.withdraw();
        case Action::adopt:
            drafter.adopt();
    }
    return {};
}

}  // namespace

std::string KnownHost::problem() const {
    if (obstacle) return std::string(explain(*obstacle).text);
    return forbidden.empty()
               ? ""
               : fmt::format("its role may not publish {}", fmt::join(forbidden, ", "));
}

Outcome<Draft> draft_rulings(const Ledger& ledger, const Register& entries, const KnownHosts& hosts,
                             const control::AdmissionOrder& order, std::int64_t now_ms) {
    const auto is_signer = [&](const PublicKey& key) { return to_base64url(key) == order.signer; };
    if (std::ranges::none_of(ledger.setup().operators, is_signer)) {
        return refuse(Code::forbidden, "this key is not an operator of the overlay",
                      "use the key of one, or add its public key to 'operators' on all hosts",
                      "operator");
    }
    Drafter drafter(ledger, entries, hosts, order);
    GV_TRY_VOID(run_order(drafter, order.action, now_ms));
    return drafter.finish();
}

bool follows_from(const control::AdmissionOrder& order, const Ruling& ruling) {
    const Action action = order.action;
    if (action == Action::adopt) return true;
    const bool is_target = is_named(order.targets, crypto::member_id_of(ruling.key), ruling.name);
    switch (ruling.kind) {
        case Ruling::Kind::mode:
            if (is_sweep(order)) return ruling.mode == Mode::enforce;
            return action == std::array{Action::off, Action::report, Action::enforce}.at(
                                 std::to_underlying(ruling.mode));
        case Ruling::Kind::role:
            return action == Action::role && ruling.role == order.role;
        case Ruling::Kind::member:
            if (action == Action::admit)
                return is_target && (order.name.empty() || order.name == ruling.name) &&
                       (order.role.name.empty() || order.role.name == ruling.role.name);
            return action == Action::enforce || action == Action::evict ||
                   action == Action::withdraw;
        case Ruling::Kind::evicted:
            return action == Action::evict && is_target;
        case Ruling::Kind::voided:
            break;
    }
    if (mode_epoch_in(ruling.key)) return is_sweep(order);
    return action == Action::evict || action == Action::withdraw;
}

}  // namespace grapevine::admission
