#include "daemon/settings/rollout_settings.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>

#include "base/error.hpp"
#include "base/nearest.hpp"
#include "base/size.hpp"
#include "daemon/settings/config_keys.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {
namespace {

using overlay::LiveSetting;

const Key& key_of(const LiveSetting& setting) {
    const Key* key = find_key("overlay." + std::string(setting.name));
    assert(key != nullptr && "live settings are keys of the configuration");
    return *key;
}

std::unexpected<Refusal> no_live_setting(const std::string& name) {
    std::vector<std::string_view> names;
    for (const LiveSetting& setting : overlay::live_settings()) names.push_back(setting.name);
    for (const Key& key : control::overlay_settings()) {
        if (key.is_common && key.rollout == 0) names.push_back(key.last_name());
    }
    if (find_key("overlay." + name) != nullptr) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' cannot be changed in a running overlay", printable(name)),
                      "set it in the configuration of every daemon", "settings");
    }
    return refuse(Refusal::Code::invalid, fmt::format("'{}' is not a setting", printable(name)),
                  nearest_cure(name, names), "settings");
}

Outcome<std::uint64_t> number_of(const Key& key, const std::string& text) {
    const auto value = parse_key_value(key, {text});
    if (!value) {
        return refuse(value.error().code,
                      fmt::format("{}: {}", key.last_name(), value.error().message),
                      value.error().cure, "settings");
    }
    if (const auto* number = std::get_if<std::int64_t>(&*value)) {
        return static_cast<std::uint64_t>(*number);
    }
    return index_of(key.choices, std::get<std::string>(*value));
}

Outcome<void> set_pace(overlay::RolloutOrder& order, const control::ProposeRollout& wanted) {
    using std::chrono::milliseconds;
    const std::uint64_t share = wanted.canary_permille.value_or(order.canary_share);
    if (share < overlay::kCanaryShareMin || share > overlay::kCanaryShareMax) {
        return refuse(Refusal::Code::over_limit, "the share of canaries is out of range",
                      "write 1 to 1000 of 1000 members (0.1% to 100%)", "canary_permille");
    }
    order.canary_share = static_cast<std::uint16_t>(share);
    if (!wanted.health_interval_ms) return {};
    constexpr std::uint64_t kMin = overlay::kHealthIntervalMin / milliseconds(1);
    constexpr std::uint64_t kMax = overlay::kHealthIntervalMax / milliseconds(1);
    if (*wanted.health_interval_ms < kMin || *wanted.health_interval_ms > kMax) {
        return refuse(Refusal::Code::over_limit, "the health interval is out of range",
                      fmt::format("write {} to {} milliseconds", kMin, kMax), "health_interval_ms");
    }
    order.health_interval = milliseconds(*wanted.health_interval_ms);
    return {};
}

}  // namespace

Outcome<overlay::RolloutOrder> rollout_order(const control::ProposeRollout& wanted) {
    overlay::RolloutOrder order;
    GV_TRY_VOID(set_pace(order, wanted));
    order.allows_traffic = wanted.is_traffic_allowed;
    for (const auto& [name, text] : wanted.settings) {
        const LiveSetting* setting = overlay::find_live_setting(name);
        if (setting == nullptr) return no_live_setting(name);
        auto& change = order.changes[setting->id];
        if (!text.empty()) change = GV_TRY(number_of(key_of(*setting), text));
    }
    if (order.changes.empty()) {
        return refuse(Refusal::Code::invalid, "there is no setting to change",
                      "name a setting, such as retention_age=10m", "settings");
    }
    return order;
}

std::string live_setting_name(std::uint8_t id) {
    const LiveSetting* setting = overlay::find_live_setting(id);
    return setting != nullptr ? std::string(setting->name) : fmt::format("setting {}", id);
}

std::string live_value_text(std::uint8_t id, std::uint64_t value) {
    const LiveSetting* setting = overlay::find_live_setting(id);
    if (setting == nullptr || value > setting->max) return fmt::format("{}", value);
    const Key& key = key_of(*setting);
    return key.type == KeyType::choice ? std::string(key.choices[to_size(value)])
                                       : number_text(key, static_cast<std::int64_t>(value));
}

std::vector<control::RolloutView::Setting> rollout_settings(const overlay::RolloutPlan& plan) {
    overlay::LiveValues all = plan.base;
    all.insert(plan.next.begin(), plan.next.end());
    std::vector<control::RolloutView::Setting> settings;
    for (const auto& [id, either] : all) {
        const auto text_in = [wanted = id](const overlay::LiveValues& values) {
            const auto found = values.find(wanted);
            return found == values.end() ? std::string() : live_value_text(wanted, found->second);
        };
        settings.push_back({live_setting_name(id), text_in(plan.base), text_in(plan.next)});
    }
    return settings;
}

}  // namespace grapevine::daemon
