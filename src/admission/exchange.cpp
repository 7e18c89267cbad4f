#include "admission/exchange.hpp"

#include <algorithm>
#include <iterator>

#include "admission/limits.hpp"
#include "base/overloaded.hpp"

namespace grapevine::admission {
namespace {

/// With the two neighbours, all members get a ruling in a few hops, also if some are dead.
constexpr std::size_t kFanout = 3;
/// A host has no papers when members have said so this often. Silence does not count, until it has
/// lasted for a minute.
constexpr int kWantDenials = 8;
constexpr int kWantTries = 240;

}  // namespace

void Exchange::receive(Instant now, MemberId from, const Messages& messages) {
    const Overloaded handle{
        [&](const Ruling& ruling) {
            if (ledger_.take(ruling) != Ledger::Taken::stranger) return;
            refused_ = ruling;
            refused_at_ = now;
            comparison_.slow_down(now);
        },
        [&](const Pass& pass) { ledger_.take(pass); },
        [&](const Want& want) {
            for (const MemberId host : want.hosts) {
                if (const auto granted = ledger_.verdict(host)) send_role(from, granted->role);
                for (Message& paper : ledger_.papers_of(host))
                    sends_[from].push_back(std::move(paper));
            }
            sends_[from].emplace_back(Refused{Reason::unknown});
        },
        [&](const Refused& /*it has no further papers*/) { is_answered_ = true; },
        [](const auto& /*of comparisons, or of other sections*/) {},
    };
    for (const Message& message : messages) {
        std::visit(handle, message);
        repair(now, from, message);
    }
}

std::optional<PublicKey> Exchange::refused_author(Instant now) const {
    const bool is_open = refused_ && now - refused_at_ < std::chrono::minutes(1) &&
                         ledger_.judge(*refused_) == Ledger::Taken::stranger;
    return is_open ? std::optional(refused_->author) : std::nullopt;
}

// -- Rulings --

void Exchange::introduce(MemberId peer) {
    if (ledger_.is_in_use()) sends_[peer].emplace_back(comparison_.sums_of({}));
}

void Exchange::repair(Instant now, MemberId to, const Message& message) {
    Messages answer;
    const std::vector<std::uint64_t> slots = comparison_.take(now, message, answer);
    for (Message& each : answer) sends_[to].push_back(std::move(each));
    const auto& rulings = ledger_.rulings();
    for (const std::uint64_t slot : slots) {
        for (auto each = rulings.lower_bound({slot, Ruling::Kind::mode});
             each != rulings.end() && each->first.first == slot; ++each)
            send_ruling(to, each->second.ruling);
    }
}

void Exchange::send_ruling(MemberId to, const Ruling& ruling) {
    if (ruling.kind == Ruling::Kind::member) send_role(to, ruling.role.name);
    if (ruling.kind >= Ruling::Kind::evicted) send_confirmations(to, ruling);
    sends_[to].emplace_back(ruling);
}

/// The other side of a partition can reach `Ruling::after` with rulings of its own. It would then
/// put out the hosts that stay, until their rulings arrive.
void Exchange::send_confirmations(MemberId to, const Ruling& voiding) {
    if (ledger_.grant_count() < voiding.after) return;
    for (const auto& [subject, held] : ledger_.rulings()) {
        if (subject.second != Ruling::Kind::member || !held.ruling.ticket) continue;
        const auto against = ledger_.rulings_against(MemberId(subject.first));
        if (std::ranges::any_of(against, [&](const Ruling* each) { return *each == voiding; }))
            send_ruling(to, held.ruling);
    }
}

/// Before the hosts that have it, because an unknown role permits nothing.
void Exchange::send_role(MemberId to, std::string_view name) {
    const Ruling* const role = ledger_.find_role(name);
    if (role == nullptr) return;
    const auto is_same = [&](const Message& sent) {
        return std::holds_alternative<Ruling>(sent) && std::get<Ruling>(sent) == *role;
    };
    if (std::ranges::none_of(sends_[to], is_same)) sends_[to].emplace_back(*role);
}

void Exchange::follow(const Ledger::Changes& changes, std::vector<MemberId> neighbours) {
    for (const MemberId host : changes.hosts) {
        const auto found = wanted_.find(host);
        if (found != wanted_.end() && release(host, found->second)) wanted_.erase(found);
    }
    if (changes.rulings.empty()) return;
    std::ranges::copy(pick_(kFanout), std::back_inserter(neighbours));
    for (const MemberId to : std::set(neighbours.begin(), neighbours.end())) {
        for (const Ruling& ruling : changes.rulings) send_ruling(to, ruling);
    }
}

// -- Passes --

void Exchange::want(Instant now, MemberId host, MemberId from, Waiting waiting) {
    if (ledger_.is_evicted(host) || wanted_.size() == kWantedHostsMax) return;
    if (wanted_.empty()) next_want_ = now + kPause;
    const auto [found, is_new] = wanted_.try_emplace(host);
    if (waiting.record) found->second.waiting = std::move(waiting);
    if (!is_new) return;
    for (const MemberId to : from == kNobody ? pick_(1) : std::vector{from}) ask(to, host);
}

void Exchange::ask(MemberId to, MemberId host) {
    Messages& messages = sends_[to];
    const Want* const last = messages.empty() ? nullptr : std::get_if<Want>(&messages.back());
    if (last == nullptr || last->hosts.size() == kHostsPerWantMax) messages.emplace_back(Want());
    std::get<Want>(messages.back()).hosts.push_back(host);
}

bool Exchange::release(MemberId host, Wanted& wanted) {
    if (wanted.waiting.record && ledger_.lets_in(*wanted.waiting.record))
        released_.push_back(std::exchange(wanted.waiting, {}));
    return ledger_.is_evicted(host) || (!wanted.waiting.record && ledger_.role_of(host) != nullptr);
}

void Exchange::advance(Instant now) {
    if (now < deadline()) return;
    next_want_ = now + kPause;
    const std::vector<MemberId> asked = pick_(1);
    // Without `enforce`, members may run without admission, and never answer.
    const bool is_denied = std::exchange(is_answered_, false) || !ledger_.is_enforced();
    for (auto next = wanted_.begin(); next != wanted_.end();) {
        const auto each = next++;
        if (release(each->first, each->second) || ++each->second.tries > kWantTries ||
            (is_denied && ++each->second.denials > kWantDenials)) {
            wanted_.erase(each);
        } else if (!asked.empty()) {
            ask(asked.front(), each->first);
        }
    }
}

}  // namespace grapevine::admission
