#pragma once

#include <cstdint>

#include "admission/ledger.hpp"
#include "crypto/identity.hpp"
#include "overlay/peers/vote_cache.hpp"
#include "protocol/membership/membership.hpp"
#include "wire/messages.hpp"

namespace grapevine::overlay {

/// Verifies the votes in a packet before they reach the node. Format of a vote: FORMAT.md, section
/// 7.1; its weight: protocol/membership/membership.hpp.
class VoteChecker {
public:
    struct Removed {
        std::uint64_t false_sections = 0;  ///< Sections with a vote whose signature is false.
        std::uint64_t unknown_votes = 0;   ///< Votes of members whose key we do not hold.
        bool is_report_due = false;        ///< Report the sender. True once a minute at most.
    };

    VoteChecker(const protocol::Membership& membership, const admission::Ledger& ledger,
                VoteCache& cache)
        : membership_(membership), ledger_(ledger), cache_(cache) {}

    /// Removes what is not proven. The sender has not verified it, or has forged it.
    Removed check(Instant now, wire::Packet& packet);

private:
    enum class Truth : std::uint8_t { proven, unknown, lie };

    Truth check_push(const wire::Packet& packet, wire::RumorPush& push, Removed& removed);
    Truth check_vote(const wire::Packet& packet, MemberId member, Incarnation incarnation,
                     const wire::Vote& vote, Removed& removed);
    [[nodiscard]] const wire::MemberRecord* voter_of(const wire::Packet& packet,
                                                     MemberId voter) const;

    const protocol::Membership& membership_;
    const admission::Ledger& ledger_;
    VoteCache& cache_;
    Instant next_report_{};
};

/// Signs our own record and votes, which the node leaves blank, and remembers the signatures.
class PacketSigner {
public:
    explicit PacketSigner(const crypto::Identity& identity) : identity_(identity) {}

    /// The sections of the packet, signed. The buffer is reused by the next call.
    Bytes& encode(const wire::Packet& packet);
    wire::SharedRecord signed_self(const wire::SharedRecord& record);

private:
    [[nodiscard]] bool has_own_vote(const wire::Section& section) const;
    void sign_own_votes(wire::Section& section);

    const crypto::Identity& identity_;
    wire::SharedRecord unsigned_self_;
    wire::SharedRecord signed_self_;
    OwnVotes own_votes_;
    Bytes sections_;
};

}  // namespace grapevine::overlay
