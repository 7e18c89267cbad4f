#include "cli/demo/demo_server.hpp"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <fmt/core.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "base/text.hpp"
#include "runtime/http/http_server.hpp"

namespace grapevine::cli {
namespace {

/// The web server is a child of `service run`, so the demo learns its process from this header.
constexpr const char* kProcessHeader = "x-process-id";

}  // namespace

Attempt<void> serve_demo_page(std::uint16_t port, const std::string& text) {
    runtime::Loop loop;
    const runtime::HttpResponse page{
        200,
        {{"content-type", "text/plain"}, {kProcessHeader, std::to_string(::getpid())}},
        text + "\n"};
    const auto server = GV_TRY(attempt(runtime::HttpServer::listen(
        loop, {.bind = Endpoint::v4(127, 0, 0, 1, port)},
        [&page](const auto&, const auto& responder) { responder->reply(page); })));
    loop.run();
    return {};
}

/// `service run` needs the port before its program starts. A socket that is bound and does not
/// listen keeps the kernel from giving the port to others, and lets the web server bind it too.
Attempt<void> DemoServer::reserve_port() {
    reservation_ = runtime::FileDescriptor(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof address;
    const int on = 1;
    if (!reservation_.is_open() || ::bind(reservation_.value(), generic, size) != 0 ||
        ::setsockopt(reservation_.value(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        ::getsockname(reservation_.value(), generic, &size) != 0) {
        return fail(ExitCode::failed,
                    fmt::format("cannot get a port for {}: {}", id_, std::strerror(errno)),
                    "check that this host has the address 127.0.0.1");
    }
    port_ = ntohs(address.sin_port);
    return {};
}

Attempt<void> DemoServer::start(const std::string& version) {
    if (port_ == 0) GV_TRY_VOID(reserve_port());
    kill();
    const std::string port = fmt::format("--port={}", port_);
    runner_ = GV_TRY(cluster_.spawn(
        host_, {"service", "run", "web", "--id=" + id_, port, "--tag=" + version, "--http=/", "--",
                cluster_.program().string(), "demo", "server", port, "--text=" + version}));
    return {};
}

Attempt<bool> DemoServer::is_serving() {
    if (has_ended()) {
        return fail(ExitCode::failed, fmt::format("{} ended unexpectedly", id_),
                    "the end of its log: " + cluster_.log_tail(host_));
    }
    const auto page =
        runtime::HttpClient().request("GET", fmt::format("http://127.0.0.1:{}/", port_));
    if (!page) return false;
    server_pid_ =
        parse_number<pid_t>(runtime::find_header(page->headers, kProcessHeader)).value_or(0);
    return server_pid_ > 0;
}

bool DemoServer::has_ended() {
    return !runner_ || runner_->wait_for(Duration::zero()).has_value();
}

void DemoServer::signal(int number) {
    if (server_pid_ > 0 && !has_ended()) ::kill(server_pid_, number);
    if (number == SIGKILL) server_pid_ = 0;
}

void DemoServer::stop() {
    if (runner_) runner_->signal(SIGTERM);
}

void DemoServer::kill() {
    if (!runner_) return;
    signal(SIGKILL);
    // It passes this signal on, also to a web server that has not answered yet, and reaps it.
    runner_->signal(SIGHUP);
    runner_->wait_for(std::chrono::seconds(5));
    runner_.reset();
}

}  // namespace grapevine::cli
