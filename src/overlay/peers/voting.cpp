#include <algorithm>

#include "base/mutant.hpp"
#include "overlay/overlay.hpp"
#include "protocol/find.hpp"

// Verifies incoming votes before they reach the node, and signs our outgoing ones. Format of a
// vote: wire/native/FORMAT.md, section 7.1; its weight: protocol/membership/membership.hpp.
namespace grapevine::overlay {
namespace {

/// A sender of false votes is logged this often at most; the counter counts all.
constexpr Duration kLiarReportInterval = std::chrono::minutes(1);

bool is_blank(const wire::Vote& vote) {
    return vote.signature == wire::Signature{};
}

}  // namespace

// -- Votes of others -----------------------------------------------------------------------------

/// Removes unproven data from the packet: votes of unknown members, and sections with a false
/// signature. The sender of these has not verified them, or has forged them.
void Overlay::check_votes(Instant now, MemberId from, wire::Packet& packet) {
    std::size_t false_count = 0;
    std::erase_if(packet, [&](wire::Section& section) {
        Truth truth = Truth::proven;
        if (auto* push = std::get_if<wire::RumorPush>(&section)) {
            truth = check_push(packet, *push);
        } else if (const auto* verdict = std::get_if<wire::BurstVerdict>(&section)) {
            if (!verdict->vote) return false;
            truth = check_vote(packet, verdict->target, verdict->incarnation, *verdict->vote);
        }
        if (truth == Truth::lie) ++false_count;
        return truth != Truth::proven;
    });
    if (false_count == 0) return;
    counters_.dropped_vote += false_count;
    if (now < next_report_) return;
    next_report_ = now + kLiarReportInterval;
    outbox_.push(LiarFound{from});
}

Overlay::Truth Overlay::check_push(const wire::Packet& packet, wire::RumorPush& push) {
    for (wire::RumorItem& item : push.items) {
        auto* accusation = std::get_if<wire::Accusation>(&item);
        if (accusation == nullptr) continue;
        bool is_lie = false;
        std::erase_if(accusation->votes, [&](const wire::Vote& vote) {
            const Truth truth =
                check_vote(packet, accusation->member, accusation->incarnation, vote);
            is_lie |= truth == Truth::lie;
            return truth == Truth::unknown;
        });
        if (is_lie) return Truth::lie;
    }
    return Truth::proven;
}

Overlay::Truth Overlay::check_vote(const wire::Packet& packet, MemberId member,
                                   Incarnation incarnation, const wire::Vote& vote) {
    const wire::MemberRecord* voter = voter_of(packet, vote.voter);
    if (voter == nullptr) return drop_input(counters_.unknown_voters, Truth::unknown);
    const bool is_true = records_->votes().verify(voter->public_key, member, incarnation, vote);
    return is_true ? Truth::proven : Truth::lie;
}

/// The record of a known member, or one in this packet. Valid while neither changes.
const wire::MemberRecord* Overlay::voter_of(const wire::Packet& packet, MemberId voter) const {
    if (const protocol::Member* known = node_.membership().find(voter)) return known->record.get();
    for (const wire::Section& section : packet) {
        const auto* push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (const wire::RumorItem& item : push->items) {
            const auto* record = std::get_if<wire::SharedRecord>(&item);
            if (record == nullptr || (*record)->member != voter) continue;
            if (ledger().lets_in(**record) || GV_MUTANT(count_any_voter)) return record->get();
        }
    }
    return nullptr;
}

// -- Ours ----------------------------------------------------------------------------------------

bool Overlay::has_own_vote(const wire::Section& section) const {
    const auto is_ours = [this](const wire::Vote& vote) {
        return vote.voter == identity_.member() && is_blank(vote);
    };
    if (const auto* verdict = std::get_if<wire::BurstVerdict>(&section)) {
        return verdict->vote && is_ours(*verdict->vote);
    }
    const auto* push = std::get_if<wire::RumorPush>(&section);
    if (push == nullptr) return false;
    return std::ranges::any_of(push->items, [&](const wire::RumorItem& item) {
        const auto* accusation = std::get_if<wire::Accusation>(&item);
        return accusation != nullptr && std::ranges::any_of(accusation->votes, is_ours);
    });
}

void Overlay::sign_own_votes(wire::Section& section) {
    const auto sign = [this](MemberId member, Incarnation incarnation, wire::Vote& vote) {
        if (vote.voter == identity_.member() && is_blank(vote)) {
            vote = own_votes_.sign(identity_, member, incarnation, vote.is_refused);
        }
    };
    if (auto* verdict = std::get_if<wire::BurstVerdict>(&section)) {
        if (verdict->vote) sign(verdict->target, verdict->incarnation, *verdict->vote);
        return;
    }
    auto* push = std::get_if<wire::RumorPush>(&section);
    if (push == nullptr) return;
    for (wire::RumorItem& item : push->items) {
        auto* accusation = std::get_if<wire::Accusation>(&item);
        if (accusation == nullptr) continue;
        for (wire::Vote& vote : accusation->votes) {
            sign(accusation->member, accusation->incarnation, vote);
        }
    }
}

}  // namespace grapevine::overlay
