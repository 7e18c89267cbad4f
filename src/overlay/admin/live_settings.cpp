#include "overlay/admin/live_settings.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <concepts>
#include <vector>

#include "base/wide.hpp"
#include "control/settings.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {
namespace {

using protocol::MongeringConfig;
using protocol::ProtocolConfig;

/// The times of that profile; settings outside profiles stay.
void use_profile(ProtocolConfig& config, std::uint64_t value) {
    ProtocolConfig next =
        protocol::profile_config(static_cast<protocol::Profile>(value), config.detector);
    next.local_health_max = config.local_health_max;
    next.ring_count = config.ring_count;
    next.ring_pause = config.ring_pause;
    next.rumor_counter = config.rumor_counter;
    next.heartbeat_fail = config.heartbeat_fail;
    next.heartbeat_subnet_label = config.heartbeat_subnet_label;
    next.phi_threshold = config.phi_threshold;
    next.zone_label = config.zone_label;
    next.zone_representatives = config.zone_representatives;
    next.zone_interval = config.zone_interval;
    next.summary_path = config.summary_path;
    next.summary_interval = config.summary_interval;
    next.dissemination = config.dissemination;
    next.mongering = config.mongering;
    next.retention_age = config.retention_age;
    next.retention_bytes = config.retention_bytes;
    next.certificate_life = config.certificate_life;
    next.tombstone_life = config.tombstone_life;
    config = next;
}

template <typename Field>
void assign(Field& field, std::uint64_t value) {
    if constexpr (std::same_as<Field, Duration>) {
        field = std::chrono::milliseconds(value);
    } else if constexpr (std::is_same_v<Field, std::size_t>) {
        field = clamped_size(value);
    } else {
        field = static_cast<Field>(value);
    }
}
template <auto Field>
void set(ProtocolConfig& config, std::uint64_t value) {
    assign(config.*Field, value);
}
template <auto Field>
void set_mongering(ProtocolConfig& config, std::uint64_t value) {
    assign(config.mongering.*Field, value);
}

/// How a running member applies a setting, by the number of its row.
struct Way {
    std::uint8_t rollout;
    void (*apply)(ProtocolConfig& config, std::uint64_t value);
};
constexpr std::array kWays = {
    Way{1, use_profile},
    Way{2, set<&ProtocolConfig::heartbeat_interval>},
    Way{3, set<&ProtocolConfig::heartbeat_fail>},
    Way{4, set<&ProtocolConfig::phi_interval>},
    Way{5, set<&ProtocolConfig::phi_threshold>},
    Way{6, set<&ProtocolConfig::phi_pause>},
    Way{7, set<&ProtocolConfig::phi_monitors>},
    Way{8, set_mongering<&MongeringConfig::k>},
    Way{9, set_mongering<&MongeringConfig::fanout>},
    Way{10, set_mongering<&MongeringConfig::interval>},
    Way{11, set<&ProtocolConfig::retention_age>},
    Way{12, set<&ProtocolConfig::retention_bytes>},
};

}  // namespace

std::span<const LiveSetting> live_settings() {
    static const std::vector<LiveSetting> all = [] {
        std::vector<LiveSetting> settings;
        for (const control::Setting& row : control::overlay_settings()) {
            if (row.rollout == 0) continue;
            const auto way = std::ranges::find(kWays, row.rollout, &Way::rollout);
            assert(way != kWays.end() && "what can be rolled out can be taken over");
            const auto max =
                row.choices.empty() ? static_cast<std::uint64_t>(row.max) : row.choices.size() - 1;
            settings.push_back({row.rollout, row.last_name(), static_cast<std::uint64_t>(row.min),
                                max, way->apply});
        }
        std::ranges::sort(settings, {}, &LiveSetting::id);
        return settings;
    }();
    return all;
}

const LiveSetting* find_live_setting(std::string_view name) {
    return find_by(live_settings(), &LiveSetting::name, name);
}

const LiveSetting* find_live_setting(std::uint8_t id) {
    return find_by(live_settings(), &LiveSetting::id, id);
}

bool is_understood(const LiveValues& values) {
    return std::ranges::all_of(values, [](const auto& item) {
        const LiveSetting* setting = find_live_setting(item.first);
        return setting != nullptr && item.second >= setting->min && item.second <= setting->max;
    });
}

ProtocolConfig with_values(ProtocolConfig config, const LiveValues& values) {
    assert(is_understood(values));
    for (const auto& [id, value] : values) find_live_setting(id)->apply(config, value);
    return config;
}

}  // namespace grapevine::overlay
