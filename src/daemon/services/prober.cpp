#include "daemon/services/prober.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <map>
#include <utility>

#include "control/limits.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/http/probe.hpp"
#include "runtime/process/program_run.hpp"

namespace grapevine::daemon {
namespace {

using service::Status;

constexpr unsigned kTooManyRequests = 429;

Prober::Result failed(const Refusal& refusal) {
    const bool is_our_doing =
        refusal.code == Refusal::Code::forbidden || refusal.code == Refusal::Code::invalid;
    return {Status::critical, is_our_doing ? describe(refusal) : refusal.message,
            refusal.message.starts_with("nothing listens on")};
}

Prober::Result result_of(const Outcome<runtime::HttpResponse>& answer) {
    if (!answer) return failed(answer.error());
    Prober::Result result;
    result.status = answer->status / 100 == 2            ? Status::passing
                    : answer->status == kTooManyRequests ? Status::warning
                                                         : Status::critical;
    result.output =
        fmt::format("HTTP {} {}", answer->status, runtime::reason_phrase(answer->status));
    if (answer->status / 100 == 3) result.output += " (redirects are not followed)";
    if (!answer->body.empty()) result.output += ": " + answer->body;
    return result;
}

/// As monitoring plugins do: 0 is good, 1 a warning, all else bad.
Prober::Result result_of(const Outcome<runtime::ProgramResult>& ended) {
    if (!ended) return failed(ended.error());
    Prober::Result result;
    const int code = ended->status.code.value_or(-1);
    result.status = code == 0 ? Status::passing : code == 1 ? Status::warning : Status::critical;
    result.output = ended->output;
    if (result.output.empty()) {
        result.output = code >= 0
                            ? fmt::format("exit code {}", code)
                            : fmt::format("signal {}", ended->status.signal_number.value_or(0));
    }
    return result;
}

Duration timeout_of(const control::ServiceCheck& check) {
    return std::chrono::milliseconds(check.timeout_ms);
}

/// Where a check of the type tcp connects to. `own`: the instance's address with its port.
std::string tcp_destination(const control::ServiceCheck& check, const std::string& own) {
    if (check.target.empty()) return own;
    const bool is_port = check.target.find(':') == std::string::npos;
    return is_port ? fmt::format("{}:{}", own.substr(0, own.rfind(':')), check.target)
                   : check.target;
}

/// A listener on 0.0.0.0 has all IPv4 addresses of the host, and one on [::] has IPv6 too.
bool is_listening_at(const Endpoint& listener, const Endpoint& server) {
    if (listener.port != server.port) return false;
    return listener.is_unspecified() ? !listener.is_v4() || server.is_v4()
                                     : listener.ip == server.ip;
}

bool is_open_to_all(const runtime::HttpProbe& probe) {
    return (probe.method == "GET" || probe.method == "HEAD") &&
           (probe.url.target == "/v1/health" || probe.url.target == "/v1/ready");
}

/// All but its addresses. `closed`: the listeners that it must not ask.
Outcome<runtime::HttpProbe> http_probe_of(const control::ServiceCheck& check,
                                          const std::string& own, std::vector<Endpoint> closed) {
    const bool is_path = check.target.starts_with('/');
    runtime::HttpProbe probe{
        .url = GV_TRY(runtime::HttpUrl::parse((is_path ? "http://" + own : "") + check.target)),
        .method = check.method,
        .timeout = timeout_of(check),
        .is_insecure = check.is_certificate_ignored,
        .body_bytes_max = kCheckOutputBytesMax};
    for (const auto& [name, value] : check.headers) probe.headers.push_back({name, value});
    if (closed.empty() || is_open_to_all(probe)) return probe;
    probe.check_server = [closed = std::move(closed)](const Endpoint& server,
                                                      const Endpoint&) -> Outcome<void> {
        const auto is_it = [&](const Endpoint& each) { return is_listening_at(each, server); };
        if (std::ranges::none_of(closed, is_it)) return {};
        return refuse(
            Refusal::Code::forbidden,
            fmt::format("{} is the daemon itself, which this check may not ask", to_string(server)),
            "check /v1/ready, or register it in a file or with the scope admin");
    };
    return probe;
}

}  // namespace

std::string join_port(const std::string& address, std::uint64_t port) {
    const bool is_v6 = address.find(':') != std::string::npos;
    return is_v6 ? fmt::format("[{}]:{}", address, port) : fmt::format("{}:{}", address, port);
}

/// The scripts that run.
struct Prober::Programs {
    std::map<std::uint64_t, std::shared_ptr<void>> running;
    std::uint64_t next = 1;
};

Prober::Prober(runtime::Loop& home, runtime::Resolver& resolver)
    : home_(home),
      resolver_(resolver),
      programs_(std::make_shared<Programs>()),
      thread_(home.clock()) {}

Prober::~Prober() {
    lifetime_.end();
    thread_.end();
    programs_->running.clear();  // Needs the loop of the thread.
}

void Prober::run(const control::ServiceCheck& check, const Target& target, Done done) {
    const Done at_home = [&home = home_, done = lifetime_.guard(std::move(done))](Result result) {
        home.post([done, result = std::move(result)]() mutable { done(std::move(result)); });
    };
    if (check.type == "script") return run_script(check, at_home);
    connect(check, target, at_home);
}

void Prober::connect(const control::ServiceCheck& check, const Target& target, Done done) {
    using Addresses = std::vector<Endpoint>;
    const std::string own = join_port(target.address, target.port);
    std::string destination;
    std::function<void(runtime::Loop&, const Addresses&)> probe;
    if (check.type == "tcp") {
        destination = tcp_destination(check, own);
        probe = [timeout = timeout_of(check), done](runtime::Loop& loop, const Addresses& to) {
            runtime::probe_tcp(loop, to, timeout, [done](const Outcome<void>& open) {
                done(open ? Result{Status::passing, "connected"} : failed(open.error()));
            });
        };
    } else {
        const bool is_trusted =
            !target.registrant ||
            (listeners_.is_admin && listeners_.is_admin(*target.registrant, target.overlay));
        auto wanted = http_probe_of(check, own, is_trusted ? Addresses() : listeners_.bound);
        if (!wanted) return done(failed(wanted.error()));
        destination = wanted->url.host_and_port();
        probe = [wanted = *std::move(wanted), done](runtime::Loop& loop, const Addresses& to) {
            runtime::probe_http(loop, to, wanted,
                                [done](const auto& answer) { done(result_of(answer)); });
        };
    }
    const auto begin = [this, probe, done](const Outcome<Addresses>& found) {
        if (!found) return done(failed(found.error()));
        thread_.post([&loop = thread_.loop(), probe, to = *found] { probe(loop, to); });
    };
    if (const auto endpoint = Endpoint::parse(destination)) return begin(Addresses{*endpoint});
    resolver_.resolve(destination, home_, lifetime_.guard(begin));
}

void Prober::run_script(const control::ServiceCheck& check, Done done) {
    thread_.post([&loop = thread_.loop(), programs = programs_, check, done] {
        const std::uint64_t number = programs->next++;
        programs->running[number] =
            runtime::run_program(loop, check.command, timeout_of(check), kCheckOutputBytesMax,
                                 [programs = programs.get(), number,
                                  done](const Outcome<runtime::ProgramResult>& ended) {
                                     done(result_of(ended));
                                     programs->running.erase(number);
                                 });
    });
}

}  // namespace grapevine::daemon
