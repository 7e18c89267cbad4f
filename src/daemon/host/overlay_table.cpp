#include "daemon/host/overlay_table.hpp"

#include <fmt/core.h>

#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {
namespace {

Refusal no_overlay(const std::string& name) {
    return {Refusal::Code::not_found, fmt::format("there is no overlay '{}' here", name),
            "list them with: grapevine overlay list", "overlay"};
}

}  // namespace

Outcome<HostedOverlay*> OverlayTable::find(const std::string& overlay) {
    if (is_stopping_) {
        return refuse(Refusal::Code::unavailable, "the daemon is shutting down",
                      "ask again when it has been started");
    }
    const auto found = entries_.find(overlay);
    if (found == entries_.end()) return std::unexpected(no_overlay(overlay));
    return &found->second;
}

Outcome<HostedOverlay*> OverlayTable::find_running(const std::string& overlay) {
    HostedOverlay* const entry = GV_TRY(find(overlay));
    if (entry->state == OverlayState::running) return entry;
    if (entry->state == OverlayState::failed) {
        return refuse(Refusal::Code::unavailable,
                      fmt::format("the overlay '{}' could not be started: {}", overlay,
                                  entry->obstacle->message),
                      cure_of_start(*entry->obstacle), "overlay");
    }
    if (entry->is_retired) {
        return refuse(
            Refusal::Code::unavailable,
            fmt::format("this host has retired from the overlay '{}'", overlay),
            fmt::format(
                "to return, run: grapevine rejoin --overlay {} && grapevine service restore",
                overlay),
            "overlay");
    }
    const bool has_left = entry->state == OverlayState::left;
    return refuse(Refusal::Code::unavailable,
                  has_left ? fmt::format("this daemon has left the overlay '{}'", overlay)
                           : fmt::format("the overlay '{}' is still starting", overlay),
                  has_left ? fmt::format("to return, run: grapevine rejoin --overlay {}", overlay)
                           : "ask again in a moment",
                  "overlay");
}

Outcome<HostedOverlay*> OverlayTable::find_native(const std::string& overlay) {
    HostedOverlay* const entry = GV_TRY(find(overlay));
    if (!is_gossiperl(entry->spec)) return entry;
    return refuse(Refusal::Code::conflict, fmt::format("'{}' is a gossiperl overlay", overlay),
                  "only native overlays have this; its settings are changed in the configuration "
                  "file, or over the old REST API",
                  "overlay");
}

Outcome<HostedOverlay*> OverlayTable::find_changeable(const std::string& overlay,
                                                      std::string_view verb) {
    HostedOverlay* const entry = GV_TRY(find(overlay));
    if (entry->origin != OverlayOrigin::file) return entry;
    return refuse(
        Refusal::Code::conflict,
        fmt::format("overlay '{}' is defined in the configuration file", overlay),
        fmt::format("{} it there and reload with SIGHUP (systemctl reload grapevine)", verb),
        "overlay");
}

HostedOverlay* OverlayTable::get(const std::string& overlay) {
    const auto found = entries_.find(overlay);
    return found == entries_.end() ? nullptr : &found->second;
}

}  // namespace grapevine::daemon
