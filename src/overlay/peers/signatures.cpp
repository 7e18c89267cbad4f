#include "overlay/peers/signatures.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "protocol/find.hpp"
#include "wire/native/codec.hpp"

namespace grapevine::overlay {
namespace {

/// A sender of false votes is logged this often at most; the counter counts all.
constexpr Duration kLiarReportInterval = std::chrono::minutes(1);

bool is_blank(const wire::Vote& vote) {
    return vote.signature == wire::Signature{};
}

}  // namespace

VoteChecker::Removed VoteChecker::check(Instant now, wire::Packet& packet) {
    Removed removed;
    std::erase_if(packet, [&](wire::Section& section) {
        Truth truth = Truth::proven;
        if (auto* push = std::get_if<wire::RumorPush>(&section)) {
            truth = check_push(packet, *push, removed);
        } else if (const auto* verdict = std::get_if<wire::BurstVerdict>(&section)) {
            if (!verdict->vote) return false;
            truth =
                check_vote(packet, verdict->target, verdict->incarnation, *verdict->vote, removed);
        }
        if (truth == Truth::lie) ++removed.false_sections;
        return truth != Truth::proven;
    });
    removed.is_report_due = removed.false_sections > 0 && now >= next_report_;
    if (removed.is_report_due) next_report_ = now + kLiarReportInterval;
    return removed;
}

VoteChecker::Truth VoteChecker::check_push(const wire::Packet& packet, wire::RumorPush& push,
                                           Removed& removed) {
    for (wire::RumorItem& item : push.items) {
        auto* accusation = std::get_if<wire::Accusation>(&item);
        if (accusation == nullptr) continue;
        bool is_lie = false;
        std::erase_if(accusation->votes, [&](const wire::Vote& vote) {
            const Truth truth =
                check_vote(packet, accusation->member, accusation->incarnation, vote, removed);
            is_lie |= truth == Truth::lie;
            return truth == Truth::unknown;
        });
        if (is_lie) return Truth::lie;
    }
    return Truth::proven;
}

VoteChecker::Truth VoteChecker::check_vote(const wire::Packet& packet, MemberId member,
                                           Incarnation incarnation, const wire::Vote& vote,
                                           Removed& removed) {
    const wire::MemberRecord* voter = voter_of(packet, vote.voter);
    if (voter == nullptr) return drop_input(removed.unknown_votes, Truth::unknown);
    const bool is_true = cache_.verify(voter->public_key, member, incarnation, vote);
    return is_true ? Truth::proven : Truth::lie;
}

/// The record of a known member, or one in this packet. Valid while neither changes.
const wire::MemberRecord* VoteChecker::voter_of(const wire::Packet& packet, MemberId voter) const {
    if (const protocol::Member* known = membership_.find(voter)) return known->record.get();
    for (const wire::Section& section : packet) {
        const auto* push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (const wire::RumorItem& item : push->items) {
            const auto* record = std::get_if<wire::SharedRecord>(&item);
            if (record == nullptr || (*record)->member != voter) continue;
            if (ledger_.lets_in(**record) || GV_MUTANT(count_any_voter)) return record->get();
        }
    }
    return nullptr;
}

Bytes& PacketSigner::encode(const wire::Packet& packet) {
    const MemberId self = identity_.member();
    const auto is_own = [self](const wire::RumorItem& item) {
        const auto* record = std::get_if<wire::SharedRecord>(&item);
        return record != nullptr && (*record)->member == self;
    };
    const auto has_own = [&](const wire::Section& section) {
        const auto* push = std::get_if<wire::RumorPush>(&section);
        return has_own_vote(section) ||
               (push != nullptr && std::ranges::any_of(push->items, is_own));
    };
    sections_.clear();
    if (std::ranges::none_of(packet, has_own)) {
        wire::native::append(sections_, packet);
        return sections_;
    }
    wire::Packet signed_packet = packet;
    for (wire::Section& section : signed_packet) {
        sign_own_votes(section);
        auto* push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (wire::RumorItem& item : push->items) {
            if (is_own(item)) item = signed_self(std::get<wire::SharedRecord>(item));
        }
    }
    wire::native::append(sections_, signed_packet);
    return sections_;
}

bool PacketSigner::has_own_vote(const wire::Section& section) const {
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

void PacketSigner::sign_own_votes(wire::Section& section) {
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

wire::SharedRecord PacketSigner::signed_self(const wire::SharedRecord& record) {
    if (record == unsigned_self_) return signed_self_;
    wire::MemberRecord copy = *record;
    copy.signature = identity_.sign(wire::native::encode_record_signed_part(copy));
    unsigned_self_ = record;
    signed_self_ = std::make_shared<const wire::MemberRecord>(std::move(copy));
    return signed_self_;
}

}  // namespace grapevine::overlay
