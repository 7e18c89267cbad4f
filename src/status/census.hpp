#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "service/host_facts.hpp"
#include "service/overlay_time.hpp"
#include "status/tallies.hpp"

namespace grapevine::status {

/// Counts the hosts and instances about which there is nothing to say, so that a view of the status
/// costs work for what is wrong, and none for the rest of the fleet.
///
/// An instance is *calm* if it passes its checks, is in no maintenance, and its host is alive and
/// not drained. A host is calm if it is alive and not ours, all its instances are calm, and it has
/// neither a bulletin nor a retirement. The other hosts are *listed*.
///
/// Nothing calm changes with time or with another host, so it is enough to pass on each host whose
/// facts have changed. It needs about 90 bytes for each calm instance.
class Census {
public:
    Census(MemberId self, std::string zone_label)
        : self_(self), zone_label_(std::move(zone_label)) {}
    Census(const Census&) = delete;
    Census& operator=(const Census&) = delete;

    /// Replaces what was counted of this host and of its instances in `scope`. `facts` has these,
    /// and external ones as they are listed.
    void take(const service::HostFacts& facts, const service::InstanceScope& scope = {});
    void forget(MemberId host);

    [[nodiscard]] const std::set<MemberId>& listed() const { return listed_; }
    [[nodiscard]] Calm calm(const service::OverlayTime& time) const;
    /// Removes the calm instances, except those of the service `kept`.
    [[nodiscard]] static service::HostFacts without_calm(service::HostFacts facts,
                                                         std::string_view kept = {});
    /// Otherwise it must be made again.
    [[nodiscard]] bool is_for(MemberId self, std::string_view zone_label) const {
        return self == self_ && zone_label == zone_label_;
    }

private:
    /// The highest is the one that counts for status::Clerk.
    struct Registration {
        std::uint32_t needs = 0;
        bool is_optional = false;
        Instant at{};
        MemberId host;

        [[nodiscard]] auto key() const { return std::tuple(needs, at, host, is_optional); }
    };
    struct Service {
        std::vector<Registration> registrations;  ///< By key.
        std::uint64_t optional = 0;
    };
    using Services = std::map<std::string, Service>;
    using Zones = std::map<std::string, std::uint64_t>;
    struct CalmInstance {
        std::string id;
        Services::iterator service;
        Registration registration;
    };
    struct Counted {
        std::optional<Zones::iterator> zone;  ///< Of a calm host.
        std::vector<CalmInstance> calm;       ///< By id.
        std::set<std::string> troubled;       ///< The ids of its other instances.
    };

    void uncount(const CalmInstance& instance);
    void unlist(MemberId host, Counted& counted);

    MemberId self_;
    std::string zone_label_;
    std::map<MemberId, Counted> hosts_;
    std::set<MemberId> listed_;
    Services services_;
    Zones zones_;
    std::uint64_t calm_before_self_ = 0;
};

}  // namespace grapevine::status
