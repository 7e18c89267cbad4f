#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "control/services.hpp"
#include "sim/world.hpp"

// The services of a fleet, and the programs that provide them.
namespace grapevine::sim::year {

/// web has an HTTP check and fails open, api holds a connection as a library does, and the one db
/// is watched as a process. cache needs two instances, and queue has a primary and standbys. These
/// two draw their checks and settings from the seed.
enum class Service : std::uint8_t { web, api, db, cache, queue };
inline constexpr std::array kServices = {Service::web, Service::api, Service::db, Service::cache,
                                         Service::queue};
[[nodiscard]] std::string name_of(Service service);
[[nodiscard]] std::uint64_t port_of(Service service);
/// Host 0 runs all services. Of the others, a third runs web and a third api. Two more hosts run
/// cache, and two queue.
[[nodiscard]] bool runs_on(Service service, HostIndex host);

/// How the programs of a service register.
class Plan {
public:
    Plan(Service service, Random& random);

    [[nodiscard]] control::ServiceSpec spec_on(HostIndex host) const;
    [[nodiscard]] bool has_check(control::CheckType type) const;
    /// Another program on its port would fail its HTTP check.
    [[nodiscard]] bool has_telling_check() const;
    /// Its policy puts the instance of this host before the others.
    [[nodiscard]] bool prefers(HostIndex host) const;
    [[nodiscard]] std::uint64_t needs() const { return spec_.needs; }

private:
    Service service_;
    control::ServiceSpec spec_;
};

/// It works or not, whatever its daemon does.
struct Program {
    enum class State : std::uint8_t {
        stopped,
        working,
        hanging,
        misjudged,  ///< It serves requests, and fails its health check.
        sick,       ///< It answers its requests and its health check with errors.
        busy,       ///< It serves requests, too slowly for its health check.
    };
    /// What has become of the registration of the running process.
    enum class Registration : std::uint8_t {
        asked,
        accepted,
        refused,  ///< The disk was full, and the daemon has gone back to a process that has ended.
    };

    Service service = Service::web;
    State state = State::stopped;
    std::int64_t pid = 0;
    Registration registration = Registration::asked;
    bool is_drained = false;
    bool is_drain_confirmed = false;
    std::vector<std::string> warned_of{};  ///< The hosts that its confirmed drain has not reached.
    bool must_register = false;            ///< As soon as its daemon answers.
    /// It is stopped, and a program of some other service listens on its port.
    bool has_stranger = false;
    bool is_blocked = false;  ///< A firewall drops what other hosts send to its port.
    Moment excused_until{};   ///< The end of the time that its check needs for its last fault.
    std::shared_ptr<void> connection{};

    [[nodiscard]] bool serves() const {
        return state == State::working || state == State::misjudged || state == State::busy;
    }
};

}  // namespace grapevine::sim::year
