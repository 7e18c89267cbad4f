#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/gossiperl.hpp"

namespace grapevine::control {

using Labels = std::vector<std::pair<std::string, std::string>>;

/// The settings of an overlay, from the configuration file or the API. An absent one stays
/// unchanged in a change, and has its default in a creation. overlay_settings.cpp describes each
/// field.
struct OverlaySpec {
    std::string name;
    std::optional<std::string> protocol;
    std::optional<std::string> bind;
    std::optional<std::string> client_key;
    std::optional<std::int64_t> client_port;
    std::optional<std::vector<std::string>> advertise;
    std::optional<std::vector<std::string>> seeds;
    std::optional<std::vector<std::string>> keys;
    std::optional<std::vector<std::string>> operators;
    std::optional<std::string> admission;
    std::optional<std::string> ticket;
    std::optional<std::string> multicast;
    std::optional<std::string> profile;
    std::optional<std::string> cipher;
    std::optional<std::string> member_name;
    std::optional<Labels> labels;
    std::optional<std::int64_t> retention_age_ms;
    std::optional<std::int64_t> retention_bytes;
    std::optional<bool> is_local_delivery;

    std::optional<std::string> detector;
    std::optional<std::int64_t> ring_pause_ms;
    std::optional<std::int64_t> heartbeat_interval_ms;
    std::optional<std::int64_t> heartbeat_fail_ms;
    std::optional<std::string> heartbeat_subnet_label;
    std::optional<std::int64_t> phi_interval_ms;
    std::optional<std::int64_t> phi_threshold;
    std::optional<std::int64_t> phi_pause_ms;
    std::optional<std::int64_t> phi_monitors;
    std::optional<std::string> zone_label;
    std::optional<std::int64_t> zone_representatives;
    std::optional<std::int64_t> zone_interval_ms;
    std::optional<std::string> service_policy;
    std::optional<std::string> summary_path;
    std::optional<std::int64_t> summary_interval_ms;

    std::optional<std::string> dissemination;
    std::optional<std::string> rumor_direction;
    std::optional<std::string> rumor_feedback;
    std::optional<std::string> rumor_removal;
    std::optional<std::int64_t> rumor_k;
    std::optional<std::int64_t> rumor_fanout;
    std::optional<std::int64_t> rumor_interval_ms;
    std::optional<std::vector<std::string>> subscriber_topics;

    std::optional<std::vector<std::string>> samples;
    std::optional<std::int64_t> sample_interval_ms;
    std::optional<std::int64_t> wait_for;
    std::optional<std::int64_t> sample_change_percent;
    std::optional<std::int64_t> sample_refresh_ms;
    std::optional<std::int64_t> sample_timeout_ms;

    /// Only for overlays with the protocol gossiperl.
    std::optional<gossiperl::Settings> gossiperl;
};

}  // namespace grapevine::control
