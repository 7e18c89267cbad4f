#pragma once

#include <fmt/core.h>
#include <string>
#include <utility>

#include "daemon/host/host.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {

/// The overlay of clients that cannot name one: that of the configuration, or else the only one.
/// That one stays chosen when further overlays are created.
class ServedOverlay {
public:
    /// `table`: of the configuration, whose key `overlay` has the value `configured`.
    ServedOverlay(Host& host, std::string table, std::string configured)
        : host_(host),
          table_(std::move(table)),
          name_(std::move(configured)),
          is_configured_(!name_.empty()) {}

    Outcome<std::string> name() {
        if (is_configured_ || host_.log(name_) != nullptr) return name_;
        const auto running = host_.bound();
        if (running.empty()) {
            return refuse(Refusal::Code::unavailable, "no overlay is running",
                          "wait until the daemon has started, or join an overlay");
        }
        // Also those that start or have failed: the first one that runs may be the wrong one.
        if (running.size() == 1 && host_.info().overlays == 1)
            return name_ = running.begin()->first;
        const Refusal several{Refusal::Code::unavailable, "this daemon has several overlays",
                              fmt::format("name one in {}.overlay, and restart the daemon", table_),
                              ""};
        if (!std::exchange(is_logged_, true)) runtime::log::error(table_, "{}", describe(several));
        return std::unexpected(several);
    }

private:
    Host& host_;
    std::string table_;
    std::string name_;
    bool is_configured_;
    bool is_logged_ = false;
};

}  // namespace grapevine::daemon
