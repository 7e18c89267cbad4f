#pragma once

#include <array>
#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"

// What Docker's API says about containers, as Docker and Podman serve it.
namespace grapevine::containers {

using TextMap = std::map<std::string, std::string>;
inline constexpr std::size_t kShortIdBytes = 12;  ///< As `docker ps` shows it.

inline constexpr const char* kOverlayVariable = "GRAPEVINE_OVERLAY";

inline constexpr int kSigint = 2;
inline constexpr int kSigkill = 9;
inline constexpr int kSigterm = 15;
/// The default of both engines, which a command may use whatever the container says.
inline constexpr Duration kStopTimeoutMin = std::chrono::seconds(10);

/// Podman has no event for the beginning of a stop. From version 5 it remembers that there was one.
enum class EngineKind : std::uint8_t { docker, podman_4, podman };

/// A port that a container exposes or publishes.
struct Port {
    std::uint16_t number = 0;  ///< Inside the container.
    bool is_udp = false;
    std::uint16_t host_port = 0;  ///< 0: it is not published.
    std::string host_address{};   ///< Empty: all addresses of the host.
    bool is_borrowed = false;     ///< Only the container whose network it shares declares it.
    friend bool operator==(const Port&, const Port&) = default;
};

enum class State : std::uint8_t { ended, starting, working, unhealthy, paused, stopping };
/// For people, and for the output of a check.
inline constexpr std::array<std::string_view, 6> kStateTexts = {
    "its container has ended",  "the health check of its container has not passed yet",
    "its container is running", "its container is unhealthy",
    "its container is paused",  "its container is being stopped"};
[[nodiscard]] inline std::string_view text_of(State state) {
    return kStateTexts.at(static_cast<std::size_t>(state));
}

enum class Network : std::uint8_t {
    own,
    host,
    none,
    lost,  ///< It shares that of a container which has ended or restarted since.
};

struct Container {
    std::string id{};
    std::string name{};
    State state = State::ended;  ///< `starting`: its health check has no verdict yet.
    std::int64_t pid = 0;        ///< In the pid namespace of the engine.
    std::string run{};           ///< Differs after each start.
    WallTime created_at{};       ///< Zero if it is unknown, like the next two.
    WallTime started_at{};
    WallTime finished_at{};
    int stop_signal = kSigterm;
    Duration stop_timeout = kStopTimeoutMin;
    std::int64_t exit_code = 0;
    bool is_out_of_memory = false;
    bool removes_itself = false;  ///< `--rm`.
    TextMap labels{};
    TextMap variables{};  ///< Only those that begin with SERVICE_, and `kOverlayVariable`.
    Network network = Network::own;
    std::string network_owner{};  ///< The id or name of the container whose network it shares.
    bool publishes = false;       ///< It has published ports of its own while it runs.
    std::vector<Port> ports{};    ///< Ascending, TCP first.
    TextMap addresses{};          ///< By the name of the network.
    friend bool operator==(const Container&, const Container&) = default;
};

/// Of the answer to `GET /containers/ID/json`. Fields that are missing count as empty. Of several
/// publications of a port it keeps the one that other hosts are most likely to reach.
[[nodiscard]] Container read_container(const boost::json::value& inspected);

/// With the ports and addresses of its `network_owner`.
[[nodiscard]] Container in_network_of(const Container& owner, Container container);

/// Of the answer to `GET /containers/json?all=1`, the newest first. Paused ones count as running.
struct Listing {
    std::vector<std::string> running{};
    std::vector<std::string> stopping{};
    std::vector<std::string> ended{};
};
[[nodiscard]] Listing read_listing(const boost::json::value& listed);

struct Event {
    enum class Kind : std::uint8_t { other, start, kill, die, stop, restart };
    std::string container{};  ///< Its id. Empty: the event changes no container.
    Kind kind = Kind::other;
    int signal = 0;  ///< Podman does not name it.
    std::int64_t exit_code = 0;
    WallTime at{};
    TextMap attributes{};  ///< Only of `die`: the labels of the container, its "name", and more.
};
/// Of a line of `GET /events`.
[[nodiscard]] Event read_event(std::string_view line);

[[nodiscard]] bool is_loopback(const std::string& address);

}  // namespace grapevine::containers
