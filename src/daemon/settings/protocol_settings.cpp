#include "daemon/settings/protocol_settings.hpp"

#include "control/settings.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "overlay/admin/live_settings.hpp"

namespace grapevine::daemon {
namespace {

using Direction = protocol::MongeringConfig::Direction;

static_assert(control::kDetectorNames == protocol::kDetectorNames);
static_assert(control::kDisseminations == protocol::kDisseminationNames);
static_assert(static_cast<std::size_t>(Direction::push_pull) + 1 ==
              control::kRumorDirections.size());

protocol::Profile profile_of(const control::OverlaySpec& spec) {
    return static_cast<protocol::Profile>(index_of(control::kProfileNames, *spec.profile));
}

}  // namespace

protocol::ProtocolConfig protocol_of(const control::OverlaySpec& spec) {
    const std::size_t detector = index_of(control::kDetectorNames, detector_of(spec));
    protocol::ProtocolConfig config =
        protocol::profile_config(profile_of(spec), static_cast<protocol::DetectorKind>(detector));
    // Roll-outs apply these settings by the same functions.
    for (const control::Setting& setting : control::overlay_settings()) {
        const auto value = control::value_of(setting, spec);
        const auto* const number = value ? std::get_if<std::int64_t>(&*value) : nullptr;
        if (setting.rollout == 0 || number == nullptr) continue;
        overlay::find_live_setting(setting.rollout)
            ->apply(config, static_cast<std::uint64_t>(*number));
    }
    config.heartbeat_subnet_label = spec.heartbeat_subnet_label.value_or("");
    config.zone_label = spec.zone_label.value_or("");
    if (spec.zone_representatives) {
        config.zone_representatives = static_cast<std::uint8_t>(*spec.zone_representatives);
    }
    using std::chrono::milliseconds;
    if (spec.ring_pause_ms) config.ring_pause = milliseconds(*spec.ring_pause_ms);
    if (spec.zone_interval_ms) config.zone_interval = milliseconds(*spec.zone_interval_ms);
    config.summary_path = spec.summary_path.value_or("");
    if (spec.summary_interval_ms) config.summary_interval = milliseconds(*spec.summary_interval_ms);
    config.dissemination = static_cast<protocol::Dissemination>(
        index_of(control::kDisseminations, dissemination_of(spec)));
    if (spec.rumor_direction) {
        config.mongering.direction =
            static_cast<Direction>(index_of(control::kRumorDirections, *spec.rumor_direction));
    }
    config.mongering.has_feedback = spec.rumor_feedback != control::kRumorFeedbacks[1];
    config.mongering.has_counter = spec.rumor_removal != control::kRumorRemovals[1];
    return config;
}

std::string detector_of(const control::OverlaySpec& spec) {
    if (spec.detector) return *spec.detector;
    if (is_gossiperl(spec) || !spec.profile) return "";
    const auto kind = protocol::profile_config(profile_of(spec)).detector;
    return std::string(control::kDetectorNames[static_cast<std::size_t>(kind)]);
}

std::string dissemination_of(const control::OverlaySpec& spec) {
    if (is_gossiperl(spec)) return "";
    return spec.dissemination.value_or(std::string(control::kDisseminations.front()));
}

}  // namespace grapevine::daemon
