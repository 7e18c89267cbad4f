#pragma once

#include <algorithm>
#include <grapevine/values.hpp>
#include <memory>
#include <openssl/ssl.h>

namespace grapevine::detail {

using Clock = std::chrono::steady_clock;

/// Ten years stand for any longer time, which could overflow.
inline Clock::time_point after(std::chrono::duration<double> time) {
    const std::chrono::duration<double> longest = std::chrono::years(10);
    return Clock::now() + std::chrono::ceil<Duration>(std::clamp(time, -longest, longest));
}

/// When a caller stops waiting.
struct Deadline {
    Clock::time_point at;
    std::stop_token stop{};

    bool is_over() const { return stop.stop_requested() || Clock::now() >= at; }
    Duration left() const {
        return std::max(Duration(0), std::chrono::ceil<Duration>(at - Clock::now()));
    }
    Deadline at_most(std::chrono::duration<double> time) const {
        return {std::min(at, after(time)), stop};
    }
    void sleep() const;
};

struct Address {
    explicit Address(const std::string& url);  ///< Throws std::invalid_argument.
    std::string socket, host, port, authority = "localhost", prefix;
    bool is_tls = false;
};

struct Response {
    int status = 0;
    Duration retry_after{};
    bool can_reuse = false;
    std::string body;
};

/// HTTP over TCP, a Unix socket or TLS, for one thread at a time. Failures are Unavailable.
/// No child process keeps the socket: it is closed on exec, and in the child of a fork.
class Connection {
public:
    /// Gets the body of a success as it grows, and erases what it has used.
    using Consumer = std::function<void(std::string&)>;

    ~Connection() { close(); }
    /// With a user, it refuses a port of this host on which another user listens.
    void open(const Address& to, const std::string& ca, std::optional<uid_t> user);
    Response exchange(const std::string& request, const Consumer& consume);
    bool is_usable() const;  ///< False if it is past its deadline, or the daemon has closed it.

    Clock::time_point deadline;
    std::stop_token stop;

private:
    int connect(int family, const void* address, unsigned size);
    void close();
    void wait(short events);
    void send(std::string_view bytes);
    std::size_t receive(char* into, std::size_t size);
    std::size_t run_tls(const std::function<int()>& operation);

    /// Twice the largest value of a key, so that one read takes such a response with its head.
    static constexpr int kChunkBytes = 128 << 10;

    int socket_ = -1;
    std::vector<char> chunk_ = std::vector<char>(kChunkBytes);  ///< The buffer of each read.
    std::unique_ptr<SSL, decltype(&SSL_free)> tls_{nullptr, SSL_free};
};

}  // namespace grapevine::detail
