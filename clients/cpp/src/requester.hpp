#pragma once

#include <mutex>

#include "connection.hpp"

namespace grapevine::detail {

struct Call {
    std::string method, path, body{};
    Duration extra_time{};  ///< How long the daemon may take on purpose.
};

std::string escape(std::string_view text);
std::string variable(const std::string& name, const std::string& otherwise = "");
std::optional<std::string> read_file(const std::string& path);
inline Duration pause_after(int failures) {
    return Duration(failures > 4 ? 500 : 20 << failures);
}

/// Finds the daemon, sends requests to it, and has the rules for repeating them.
class Requester {
public:
    Requester(Options given, std::stop_token life);
    /// Repeats the request until the timeout, while that cannot repeat its effect.
    std::string send(const Call& call, std::optional<Duration> timeout = {});
    std::string once(const Call& call) { return exchange(call, life_, {}); }
    /// With a consumer it reads a stream, which may be silent for three heartbeats.
    std::string exchange(const Call& call, std::stop_token stop,
                         const Connection::Consumer& consume);
    void reset();  ///< The next request looks for the daemon and the token again.
    bool sleep(Duration pause) const;  ///< False if the client is closed.
    void report(const std::string& failure) const;

    const Options options;

private:
    struct Endpoint {
        Address address;
        std::string token;
        std::vector<std::unique_ptr<Connection>> idle{};
    };
    Endpoint find() const;
    std::string absolute(const std::string& path);

    const std::stop_token life_;
    std::mutex mutex_;
    std::string overlay_;
    std::shared_ptr<Endpoint> endpoint_;
};

}  // namespace grapevine::detail
