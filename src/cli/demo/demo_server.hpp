#pragma once

#include <optional>
#include <string>

#include "cli/demo/demo_cluster.hpp"

namespace grapevine::cli {

/// Answers every HTTP request on this port of loopback with `text`, until a signal ends it.
Attempt<void> serve_demo_page(std::uint16_t port, const std::string& text);

/// One instance of the service "web": `grapevine service run` with `grapevine demo server` as its
/// program. The cluster must outlive it.
class DemoServer {
public:
    DemoServer(const DemoCluster& cluster, std::size_t host, std::string id)
        : cluster_(cluster), host_(host), id_(std::move(id)) {}
    DemoServer(const DemoServer&) = delete;
    DemoServer& operator=(const DemoServer&) = delete;
    ~DemoServer() { kill(); }

    /// It gets the same port each time.
    Attempt<void> start(const std::string& version);
    /// Asks the web server. Fails if it has ended.
    Attempt<bool> is_serving();
    [[nodiscard]] bool has_ended();

    /// Sends a signal to the web server itself, once `is_serving` was true.
    void signal(int number);
    /// As a service manager does it: SIGTERM to `service run`, which drains the instance first.
    void stop();
    /// Ends all its processes without a drain, and waits for that.
    void kill();

    [[nodiscard]] const std::string& id() const { return id_; }
    [[nodiscard]] std::size_t host() const { return host_; }
    [[nodiscard]] std::uint16_t port() const { return port_; }

private:
    Attempt<void> reserve_port();

    const DemoCluster& cluster_;
    std::size_t host_;
    std::string id_;
    runtime::FileDescriptor reservation_;
    std::uint16_t port_ = 0;
    std::optional<runtime::ChildProcess> runner_;
    pid_t server_pid_ = 0;  ///< 0: unknown, or killed.
};

}  // namespace grapevine::cli
