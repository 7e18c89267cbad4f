#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "admission/comparison.hpp"
#include "admission/ledger.hpp"

namespace grapevine::admission {

/// Who can return and who can still join: every valid pass, every invitation that has not expired,
/// and an `Enrolment` for each admitted host. All members hold all of it, so an operator can evict
/// on any member a host that this member has never met.
///
/// The passes themselves are in the ledger. An entry ends only when its host is evicted or its
/// invitation is withdrawn. Limits: kPassesMax, kInvitationsMax.
class Register {
public:
    /// An invitation that is not withdrawn, and that has hosts or has not expired.
    struct Invitation {
        const Ticket* ticket = nullptr;  ///< Valid until the next change.
        std::vector<MemberId> hosts{};
        /// None if all sponsors are evicted.
        std::uint64_t uses_left = 0;

        [[nodiscard]] bool is_open(std::int64_t now_ms) const {
            return uses_left > 0 && now_ms < ticket->expires_ms;
        }
    };

    /// `ledger` outlives it. Damaged rows are left out, and other members supply them again.
    Register(Ledger& ledger, const std::vector<storage::Entry>& stored);
    Register(const Register&) = delete;
    Register& operator=(const Register&) = delete;

    /// A section of a member. Returns the answer, which may be empty.
    [[nodiscard]] Messages receive(Instant now, std::int64_t now_ms, const Messages& messages);
    Ledger::Taken take(const Ticket& ticket, std::int64_t now_ms);
    /// The earliest known time counts. Ignored for a host that is not admitted.
    void enrol(MemberId host, std::int64_t since_ms);
    void set_dispensable(MemberId host, bool is_dispensable);
    /// Call it with all changes of the ledger.
    void follow(const Ledger::Changes& changes);
    void forget_expired(std::int64_t now_ms);
    [[nodiscard]] bool has_writes() const { return !batch_.writes.empty(); }
    [[nodiscard]] storage::Batch take_writes() { return std::exchange(batch_, {}); }

    [[nodiscard]] Enrolment enrolment_of(MemberId host) const;
    /// What another member needs to have this slot: the id of a host, or that of a ticket's key.
    [[nodiscard]] Messages entry_of(MemberId slot) const;
    /// It visits all passes.
    [[nodiscard]] std::vector<Invitation> invitations() const;
    /// Those that `take` has accepted, and that may not have expired.
    [[nodiscard]] const std::map<MemberId, Ticket>& tickets() const { return tickets_; }
    [[nodiscard]] std::uint64_t fingerprint() const { return marks_.sum(); }
    void check_invariants() const;

private:
    /// A pass costs its receiver three signatures, and two of them fill a datagram.
    static constexpr double kRepairsPerSecond = 100;

    void take(Enrolment offered);
    void store(const Enrolment& enrolment);
    /// Null also if other members would refuse it, because its author is no operator any more.
    [[nodiscard]] const Pass* shared_pass(MemberId host) const;
    [[nodiscard]] const Ticket* shared_ticket(MemberId slot) const;
    [[nodiscard]] std::uint64_t mark_of(MemberId slot) const;
    void refresh(MemberId slot);
    void refresh_all();

    Ledger& ledger_;
    std::map<MemberId, Enrolment> enrolments_;
    std::map<MemberId, Ticket> tickets_;
    Marks marks_;
    Comparison comparison_{marks_, kRepairsPerSecond};
    storage::Batch batch_;
};

}  // namespace grapevine::admission
