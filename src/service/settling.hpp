#pragma once

#include <chrono>

#include "base/time.hpp"

namespace grapevine::service {

/// Decides when the catalogue of a daemon that has just started can be shown to clients.
///
/// After a restart the instances are read from the disk, but their hosts are not known yet. A new
/// member has nothing at all. Both would answer with empty lists, and load balancers would obey.
struct Settling {
    /// A daemon that finds no other member answers with what it has after this time. Less than the
    /// 10 s after which common clients give up a request.
    static constexpr Duration kWaitMax = std::chrono::seconds(5);

    Instant started_at = kNever;
    bool has_seeds = false;          ///< Or peers that it remembers.
    bool is_read = false;            ///< The stored entries and the members.
    bool had_instances = false;      ///< In the stored entries.
    bool has_unknown_hosts = false;  ///< Of instances.
    bool has_steady_view = false;    ///< With other members, of which none came or went lately.
    bool is_synced = false;          ///< Our map was found equal to that of another member.
    bool has_old_members = false;    ///< Of before a restart of the overlay, which may be gone.
    bool lacks_entries = false;      ///< Of a member. Two newcomers have equal maps too.

    [[nodiscard]] Instant deadline() const { return is_read ? started_at + kWaitMax : kNever; }
    [[nodiscard]] bool is_over(Instant now) const {
        if (!is_read) return false;
        const bool is_whole = is_synced && (had_instances || !lacks_entries);
        if ((has_steady_view && is_whole) || now >= deadline()) return true;
        return !has_old_members && !has_unknown_hosts && (had_instances || !has_seeds);
    }
};

}  // namespace grapevine::service
