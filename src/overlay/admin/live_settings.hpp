#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string_view>

#include "protocol/membership/config.hpp"

// The settings that can be changed for a whole overlay while it runs (rollout.hpp).
namespace grapevine::overlay {

/// One setting that a running member can apply, and that may differ between members for a while.
/// This excludes settings that must be equal on all members from the start (the kind of detector
/// and of dissemination, labels, zones, keys) and settings that concern one daemon only.
struct LiveSetting {
    std::uint8_t id = 0;    ///< On the wire (FORMAT.md, 7.2). Never reused.
    std::string_view name;  ///< As in the configuration file, without its table.
    /// Its values: milliseconds, bytes, counts; for `profile`, the index of the profile. The same
    /// bounds as in the configuration file.
    std::uint64_t min = 0;
    std::uint64_t max = 0;
    void (*apply)(protocol::ProtocolConfig& config, std::uint64_t value) = nullptr;
};

/// By id, ascending.
std::span<const LiveSetting> live_settings();
/// Null if there is none of this name or id.
const LiveSetting* find_live_setting(std::string_view name);
const LiveSetting* find_live_setting(std::uint8_t id);

/// Values by id. For a missing setting, each member uses its own configuration.
using LiveValues = std::map<std::uint8_t, std::uint64_t>;

/// Whether all of them are known here and within their bounds.
bool is_understood(const LiveValues& values);

/// `config` with these values applied; they must be known and within their bounds. A profile sets
/// all of its times but keeps the detector. Other values override those of the profile.
protocol::ProtocolConfig with_values(protocol::ProtocolConfig config, const LiveValues& values);

}  // namespace grapevine::overlay
