#pragma once

#include <mutex>

#include "connection.hpp"

namespace grapevine::detail {

constexpr std::chrono::seconds kSilenceMax(45);  ///< Then the stream counts as lost.
constexpr int kUnknownOutcome = 504;  ///< The daemon does not know whether it has made the change.

constexpr const char* kRawBytes = "application/octet-stream";

struct Call {
    std::string method, path, body{};
    const char* media_type = "application/json";
};

/// The request that publishes one event.
Call publish_call(std::string_view topic, std::string_view payload, const Strings& after = {});

enum class IfBusy : std::uint8_t { wait, fail };  ///< What follows the status 429.

std::string escape(std::string_view text);
std::string variable(const std::string& name, const std::string& otherwise = "");
/// The default is far more than a token or run.json has.
std::optional<std::string> read_file(const std::string& path, std::size_t bytes_max = 1 << 20);
std::string read_token(const std::string& path);  ///< Throws Unavailable.
inline Duration pause_after(int failures) {
    return Duration(failures > 4 ? 500 : 20 << failures);
}

/// Finds the daemon, sends requests to it, and has the rules for repeating them.
class Requester {
public:
    Requester(Options given, std::stop_token life);
    /// Repeats the request until the deadline, while that cannot repeat its effect.
    std::string send(const Call& call, const Deadline& deadline, IfBusy if_busy = IfBusy::wait);
    /// With a consumer it reads a stream, and the deadline's time bounds only its start.
    /// It throws each status as Refused, also kUnknownOutcome.
    std::string once(const Call& call, const Deadline& deadline,
                     const Connection::Consumer& consume = {});
    void reset();  ///< The next request looks for the daemon and the token again.
    bool sleep(const Deadline& until) const;  ///< False if the client is closed.
    void report(const std::string& failure) const;

    const Options options;

private:
    struct Endpoint {
        Address address;
        std::string token;
        std::optional<uid_t> user{};  ///< Of the daemon, if the token is from its state folder.
        std::vector<std::unique_ptr<Connection>> idle{};
    };
    Endpoint find() const;
    std::string absolute(const std::string& path, const Deadline& deadline);

    const std::stop_token life_;
    std::mutex mutex_;
    std::string overlay_;
    std::shared_ptr<Endpoint> endpoint_;
};

}  // namespace grapevine::detail
