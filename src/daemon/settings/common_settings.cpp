#include "daemon/settings/common_settings.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <tuple>

#include "base/reader.hpp"
#include "daemon/settings/config_keys.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "daemon/settings/protocol_settings.hpp"
#include "protocol/notices.hpp"

namespace grapevine::daemon {
namespace {

constexpr std::uint8_t kCommonForm = 1;

const Key* find_common(std::string_view name) {
    const Key* const key = find_key(fmt::format("overlay.{}", name));
    return key != nullptr && key->is_common ? key : nullptr;
}

bool is_decided_by_notice(std::string_view name) {
    const Key* const key = find_common(name);
    return key != nullptr && key->rollout == 0;
}

/// Changes nothing if it refuses.
Outcome<void> set_common(control::OverlaySpec& spec, const Key& key, const std::string& text) {
    if (text.empty()) {
        control::clear_value(key, spec);
        return {};
    }
    control::OverlaySpec alone;
    alone.name = "any";
    control::set_value(key, alone, GV_TRY(parse_key_value(key, {text})));
    if (const auto refusals = check_overlay_spec(alone); !refusals.empty())
        return std::unexpected(refusals.front());
    alone.name = spec.name;
    spec = control::merged(std::move(spec), alone);
    return {};
}

}  // namespace

bool has_common_setting(const SettingPairs& settings) {
    return std::ranges::any_of(settings, is_decided_by_notice, &SettingPairs::value_type::first);
}

CommonSettings common_settings_of(const control::OverlaySpec& spec) {
    CommonSettings settings;
    for (const Key& key : control::overlay_settings()) {
        const auto value = control::value_of(key, spec);
        if (!key.is_common || !value || key.name == "overlay.detector") continue;
        settings.emplace(key.last_name(), value_text(key, *value));
    }
    return settings;
}

Outcome<CommonSettings> changed_common_settings(CommonSettings held, const SettingPairs& changes) {
    for (const auto& [name, text] : changes) {
        if (!is_decided_by_notice(name)) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("'{}' is not one of the settings that all members change at "
                                      "once",
                                      printable(name)),
                          "propose it by itself", "settings");
        }
        control::OverlaySpec spec;
        if (const auto taken = set_common(spec, *find_common(name), text); !taken) {
            return refuse(taken.error().code, fmt::format("{}: {}", name, taken.error().message),
                          taken.error().cure, "settings");
        }
        const Key& key = *find_common(name);
        const auto value = control::value_of(key, spec);
        held[name] = value ? value_text(key, *value) : "";
    }
    return held;
}

control::OverlaySpec with_common_settings(control::OverlaySpec spec,
                                          const CommonSettings& settings) {
    for (const auto& [name, text] : settings) {
        // What is left out shows as the condition settings_differ.
        if (const Key* const key = find_common(name)) std::ignore = set_common(spec, *key, text);
    }
    return spec;
}

std::string describe_common_settings(const control::OverlaySpec& spec) {
    using protocol::DetectorKind;
    const protocol::ProtocolConfig config = protocol_of(spec);
    const protocol::ProtocolConfig usual = protocol::profile_config(protocol::Profile::lan);
    std::vector<std::string> parts;
    const auto add_if = [&](bool counts, std::string_view name, const auto& value) {
        if (counts) parts.push_back(fmt::format("{}={}", name, value));
    };
    const std::int64_t pause_ms = spec.ring_pause_ms.value_or(0);
    add_if(config.detector != DetectorKind::rings, "detector", detector_of(spec));
    add_if(config.detector == DetectorKind::rings && pause_ms > 0, "ring_pause",
           format_duration_ms(pause_ms));
    add_if(config.detector == DetectorKind::heartbeat && !config.heartbeat_subnet_label.empty(),
           "heartbeat_subnet_label", config.heartbeat_subnet_label);
    add_if(!config.zone_label.empty(), "zone_label", config.zone_label);
    add_if(!config.zone_label.empty() && config.zone_representatives != usual.zone_representatives,
           "zone_representatives", unsigned{config.zone_representatives});
    add_if(!config.summary_path.empty(), "summary_path", config.summary_path);
    add_if(config.dissemination == protocol::Dissemination::rumor && !config.mongering.has_feedback,
           "rumor_feedback", "off");
    return fmt::format("{}", fmt::join(parts, " "));
}

Bytes encode_common_settings(const CommonSettings& settings) {
    Bytes bytes;
    Writer writer(bytes);
    writer.integer(kCommonForm);
    for (const auto& [name, text] : settings) {
        writer.sized_text(name);
        writer.sized_text(text);
    }
    return bytes;
}

Result<CommonSettings> decode_common_settings(ByteView bytes) {
    Reader reader(bytes);
    if (GV_TRY(reader.integer<std::uint8_t>("form")) != kCommonForm)
        return reader.refuse<CommonSettings>(Error::Code::unsupported, "form");
    CommonSettings settings;
    while (!reader.at_end()) {
        const std::string name(GV_TRY(reader.sized_text(kNoticeBodyBytesMax, "name")));
        settings[name] = GV_TRY(reader.sized_text(kNoticeBodyBytesMax, "value"));
    }
    return settings;
}

CommonSettings common_settings_in(const wire::Notice& notice) {
    if (!protocol::is_kind(notice, wire::NoticeKind::common) || !notice.name.empty()) return {};
    return decode_common_settings(notice.body).value_or(CommonSettings());
}

}  // namespace grapevine::daemon
