#pragma once

#include <string_view>
#include <vector>

#include "protocol/membership/membership.hpp"
#include "protocol/records/records.hpp"

namespace grapevine::protocol {

/// Chooses the members that store the jobs of a publisher: the first two from its id on, around the
/// ring of ids, with ephemeral hosts last. A living publisher with a lasting disk is the first
/// itself. Members need not agree, because a further copy does no harm.
class Standbys {
public:
    /// The values of kDiskKey in a member's record. A member with a good disk has no such key.
    static constexpr std::string_view kEphemeral = "ephemeral";
    static constexpr std::string_view kUnfit = "unfit";

    Standbys(const Membership& membership, const Records& records)
        : membership_(membership), records_(records) {}

    /// The next question reads the members again. That sorts them, so call it once a round.
    void invalidate() { is_valid_ = false; }

    /// The two members, of which we may be one; fewer in a small overlay.
    [[nodiscard]] std::vector<MemberId> of(MemberId publisher) const;
    /// The first standby of our own jobs that is not suspect. Returns nobody if there is none.
    [[nodiscard]] MemberId first_alive() const;
    /// Whether this member is a peer that knows the sections about stored jobs.
    [[nodiscard]] bool stores_jobs(MemberId member) const;
    /// Whether all present members do.
    [[nodiscard]] bool all_store_jobs() const;

private:
    /// Calls `visit` with the candidates in their order, until it returns false.
    void walk(MemberId from, const auto& visit) const;
    void read_members() const;

    const Membership& membership_;
    const Records& records_;
    mutable std::vector<MemberId> lasting_;  ///< Sorted, as is the next one.
    mutable std::vector<MemberId> ephemeral_;
    mutable bool all_store_jobs_ = true;
    mutable bool is_valid_ = false;
};

}  // namespace grapevine::protocol
