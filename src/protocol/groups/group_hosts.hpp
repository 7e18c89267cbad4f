#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "protocol/membership/membership.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// What one group knows about the members: which have workers, and which have gone.
class GroupHosts {
public:
    /// What a member has for a group, as its record says.
    struct Presence {
        std::uint32_t workers = 0;
        std::uint32_t slots = 0;
    };
    struct Offer {
        MemberId host;
        std::uint32_t slots = 0;
        std::uint32_t room = 0;
    };
    /// Longer than a restart, a short partition or a pause of a virtual machine.
    static constexpr Duration kSilence = std::chrono::seconds(30);

    /// Members that we do not know count as gone from `unknown_gone_at` on.
    GroupHosts(Instant now, const Membership& membership, Instant unknown_gone_at)
        : membership_(membership), unknown_gone_at_(unknown_gone_at), had_workers_at_(now) {}

    void set_presence(MemberId member, Presence presence);
    void handle(Instant now, MemberId from, const wire::JobNote& note);
    /// A worker of the group runs, here or on another host.
    void note_workers(Instant now);
    /// New work of a member shows that it ran a moment ago, whatever our view says. Without this,
    /// the end of a partition would make us repeat what the other side has done.
    void note_activity(Instant now, MemberId member) { active_at_[member] = now; }
    void expire(Instant now);

    [[nodiscard]] bool is_peer(MemberId member) const { return membership_.is_peer(member); }
    /// Others act for this member: it has been out of reach for kSilence.
    [[nodiscard]] bool is_gone(Instant now, MemberId member) const;
    /// The peers that have slots, by id.
    [[nodiscard]] std::vector<Offer> offers() const;
    /// The peers that may know of a job that has begun, with those that have slots first.
    [[nodiscard]] std::vector<MemberId> witnesses() const;
    /// The peer that takes over when we stop. Returns nobody if no peer can.
    [[nodiscard]] MemberId successor() const;
    [[nodiscard]] const std::map<MemberId, Presence>& presence() const { return presence_; }
    [[nodiscard]] Instant had_workers_at() const { return had_workers_at_; }

private:
    /// A note is newer than the record, which waits for the sender's disk.
    struct LastNote {
        Instant at{};
        std::uint32_t slots = 0;
        std::uint32_t room = 0;
        bool is_leaving = false;
    };

    const Membership& membership_;
    const Instant unknown_gone_at_;
    Instant had_workers_at_;
    bool has_seen_workers_ = false;
    std::map<MemberId, Presence> presence_;
    std::map<MemberId, LastNote> notes_;     ///< Those of the last second.
    std::map<MemberId, Instant> active_at_;  ///< Within kSilence.
};

}  // namespace grapevine::protocol
