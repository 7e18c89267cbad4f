#pragma once

#include <fmt/core.h>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "cli/run.hpp"
#include "runtime/http/http_server.hpp"

// For tests: commands with their output, and a daemon with answers that the test sets.
namespace grapevine::cli {

struct Asked {
    std::string method;
    std::string target;
    std::string body;
    std::string authorization;
};

/// On a thread of its own; answers by "METHOD /path?query".
class FakeDaemon {
public:
    FakeDaemon() {
        runtime::HttpServerOptions options;
        options.bind = Endpoint::v4(127, 0, 0, 1, 0);
        server_ = std::make_unique<runtime::HttpServer>(
            runtime::HttpServer::listen(loop_, options,
                                        [this](runtime::HttpRequest request,
                                               std::shared_ptr<runtime::Responder> responder) {
                                            answer(std::move(request), *responder);
                                        })
                .value());
        thread_ = std::thread([this] { loop_.run(); });
    }
    ~FakeDaemon() {
        loop_.post([this] { server_.reset(); });
        loop_.post([this] { loop_.stop(); });
        thread_.join();
    }
    FakeDaemon(const FakeDaemon&) = delete;
    FakeDaemon& operator=(const FakeDaemon&) = delete;

    void on(const std::string& what, unsigned status, const std::string& body,
            const std::string& type = "application/json") {
        const std::lock_guard lock(mutex_);
        answers_[what] = {status, {{"content-type", type}}, body};
    }
    [[nodiscard]] std::string url() const {
        return fmt::format("http://127.0.0.1:{}", server_->bound_port());
    }
    [[nodiscard]] std::vector<Asked> asked() {
        const std::lock_guard lock(mutex_);
        return asked_;
    }

private:
    void answer(runtime::HttpRequest request, runtime::Responder& responder) {
        const std::lock_guard lock(mutex_);
        const std::string target =
            request.query.empty() ? request.path : request.path + "?" + request.query;
        asked_.push_back({request.method, target, request.body,
                          std::string(find_header(request.headers, "authorization"))});
        const auto found = answers_.find(request.method + " " + target);
        responder.reply(found == answers_.end() ? runtime::problem(404, "no route " + target)
                                                : found->second);
    }

    runtime::Loop loop_;
    std::unique_ptr<runtime::HttpServer> server_;
    std::thread thread_;
    std::mutex mutex_;
    std::map<std::string, runtime::HttpResponse> answers_;
    std::vector<Asked> asked_;
};

struct Ended {
    int code = 0;
    std::string out;
    std::string err;
};

/// Runs a command. Its folders do not exist, so it never finds a token or a demo of the user.
inline Ended run_command(const std::vector<std::string>& arguments, const std::string& input = {},
                         std::map<std::string, std::string> environment = {}) {
    std::ostringstream out;
    std::ostringstream err;
    std::istringstream in(input);
    environment.emplace("HOME", "/nonexistent");
    environment.emplace("TMPDIR", "/nonexistent");
    Console console{out, err, in, std::move(environment), false, false, false};
    const int code = run(arguments, console);
    return {code, out.str(), err.str()};
}

/// Runs a command against `daemon`.
inline Ended ask(const FakeDaemon& daemon, std::vector<std::string> arguments,
                 const std::string& input = {}) {
    arguments.emplace_back("--token");
    arguments.emplace_back("gv_secret");
    return run_command(arguments, input, {{"GRAPEVINE_URL", daemon.url()}});
}

}  // namespace grapevine::cli
