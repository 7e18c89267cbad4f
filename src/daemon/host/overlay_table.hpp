#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/error.hpp"
#include "daemon/host/hosted_overlay.hpp"

namespace grapevine::daemon {

/// The overlays of this daemon by name, and the reasons why a request cannot have one. Holds at
/// most kOverlaysMax. Lives on the thread of the API.
class OverlayTable {
public:
    /// For requests. Refuses all once the daemon is stopping.
    [[nodiscard]] Outcome<HostedOverlay*> find(const std::string& overlay);
    [[nodiscard]] Outcome<HostedOverlay*> find_running(const std::string& overlay);
    /// Refuses gossiperl overlays.
    [[nodiscard]] Outcome<HostedOverlay*> find_native(const std::string& overlay);
    /// Refuses overlays of the configuration file. `verb`: what was to be done with it.
    [[nodiscard]] Outcome<HostedOverlay*> find_changeable(const std::string& overlay,
                                                          std::string_view verb);

    /// In any state, also while the daemon is stopping. Null if there is no such overlay.
    [[nodiscard]] HostedOverlay* get(const std::string& overlay);
    /// For an overlay that exists.
    [[nodiscard]] HostedOverlay& at(const std::string& overlay) { return entries_.at(overlay); }
    [[nodiscard]] bool contains(const std::string& overlay) const {
        return entries_.contains(overlay);
    }
    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    [[nodiscard]] auto begin() { return entries_.begin(); }
    [[nodiscard]] auto end() { return entries_.end(); }
    [[nodiscard]] auto begin() const { return entries_.begin(); }
    [[nodiscard]] auto end() const { return entries_.end(); }

    /// For a name that is not in the table.
    HostedOverlay& add(const std::string& overlay) { return entries_[overlay]; }
    void erase(const std::string& overlay) { entries_.erase(overlay); }

    void stop() { is_stopping_ = true; }
    [[nodiscard]] bool is_stopping() const { return is_stopping_; }

private:
    std::map<std::string, HostedOverlay> entries_;
    bool is_stopping_ = false;
};

}  // namespace grapevine::daemon
