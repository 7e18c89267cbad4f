#pragma once

#include <vector>

#include "protocol/groups/group_hosts.hpp"
#include "protocol/groups/group_streams.hpp"
#include "protocol/groups/workers.hpp"

namespace grapevine::protocol {

/// Decides which host may move the jobs of a stream. The *owner* is the publisher, or the host to
/// which a clean stop has handed the stream. While the owner is gone, the *heir* acts for it: the
/// host with slots and the lowest id.
class Ownership {
public:
    Ownership(const GroupContext& context, const GroupHosts& hosts, const Workers& workers)
        : context_(context), hosts_(hosts), workers_(workers) {}

    void begin_leaving() { is_leaving_ = true; }
    [[nodiscard]] bool is_leaving() const { return is_leaving_; }
    [[nodiscard]] bool takes_jobs(Instant now) const {
        return now >= context_.start.settled_at && !is_leaving_;
    }
    /// The offers of all hosts, with our own.
    [[nodiscard]] std::vector<GroupHosts::Offer> offers(Instant now) const;
    /// Returns nobody if the owner is gone and no host has slots.
    [[nodiscard]] MemberId acting_owner(Instant now, const GroupStream& stream) const;
    /// Other members may have finished the jobs that our disk still lists, so we move none.
    [[nodiscard]] bool is_outdated(Instant now, const GroupStream& stream) const {
        return stream.is_restored && now < context_.start.informed_at;
    }
    [[nodiscard]] bool may_begin(Instant now, const GroupStream& stream) const;
    /// The peer that must have our state of the stream before we stop.
    [[nodiscard]] MemberId successor(Instant now, const GroupStream& stream) const;

private:
    const GroupContext& context_;
    const GroupHosts& hosts_;
    const Workers& workers_;
    bool is_leaving_ = false;
};

}  // namespace grapevine::protocol
