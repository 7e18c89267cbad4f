#pragma once

#include <array>
#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

// What Docker's API says about containers, as Docker and Podman serve it.
namespace grapevine::containers {

using TextMap = std::map<std::string, std::string>;
inline constexpr std::size_t kShortIdBytes = 12;  ///< As `docker ps` shows it.

/// A port that a container exposes or publishes.
struct Port {
    std::uint16_t number = 0;  ///< Inside the container.
    bool is_udp = false;
    std::uint16_t host_port = 0;  ///< 0: it is not published.
    std::string host_address{};   ///< Empty: all addresses of the host.
    friend bool operator==(const Port&, const Port&) = default;
};

enum class State : std::uint8_t { ended, starting, working, unhealthy, paused };
/// For people, and for the output of a check.
inline constexpr std::array<std::string_view, 5> kStateTexts = {
    "its container has ended", "the health check of its container has not passed yet",
    "its container is running", "its container is unhealthy", "its container is paused"};
[[nodiscard]] inline std::string_view text_of(State state) {
    return kStateTexts.at(static_cast<std::size_t>(state));
}

struct Container {
    std::string id{};
    std::string name{};
    State state = State::ended;  ///< `starting`: its health check has no verdict yet.
    std::int64_t pid = 0;        ///< In the pid namespace of the engine.
    std::string run{};           ///< Differs after each start.
    std::int64_t exit_code = 0;
    bool is_out_of_memory = false;
    TextMap labels{};
    TextMap variables{};  ///< Only those that begin with SERVICE_.
    bool is_on_host_network = false;
    std::vector<Port> ports{};  ///< Ascending, TCP first.
    TextMap addresses{};        ///< By the name of the network.
    friend bool operator==(const Container&, const Container&) = default;
};

/// Of the answer to `GET /containers/ID/json`. Fields that are missing count as empty. Of several
/// publications of a port it keeps the one that other hosts are most likely to reach.
[[nodiscard]] Container read_container(const boost::json::value& inspected);

/// The running and the paused ones in the answer to `GET /containers/json?all=1`.
[[nodiscard]] std::vector<std::string> running_ids(const boost::json::value& listed);

[[nodiscard]] bool is_loopback(const std::string& address);

}  // namespace grapevine::containers
