#include "daemon/services/prober.hpp"

#include <fmt/core.h>
#include <map>
#include <utility>

#include "base/text.hpp"
#include "control/limits.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/http/probe.hpp"
#include "runtime/process/program_run.hpp"

namespace grapevine::daemon {
namespace {

using service::Status;

constexpr unsigned kTooManyRequests = 429;

Prober::Result failed(const Refusal& refusal) {
    return {Status::critical, refusal.message};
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

runtime::HttpUrl url_of(const control::ServiceCheck& check, const std::string& host_and_port) {
    if (!check.target.starts_with('/')) {
        return runtime::HttpUrl::parse(check.target).value_or(runtime::HttpUrl());
    }
    auto url = runtime::HttpUrl::parse("http://" + host_and_port).value_or(runtime::HttpUrl());
    url.target = check.target;
    return url;
}

Duration timeout_of(const control::ServiceCheck& check) {
    return std::chrono::milliseconds(check.timeout_ms);
}

/// On the thread of the prober.
void probe(runtime::Loop& loop, const control::ServiceCheck& check, const Endpoint& to,
           const std::string& host_and_port, const Prober::Done& done) {
    if (check.type == "tcp") {
        return runtime::probe_tcp(loop, to, timeout_of(check), [done](const Outcome<void>& open) {
            done(open ? Prober::Result{Status::passing, "connected"} : failed(open.error()));
        });
    }
    runtime::HttpProbe wanted{url_of(check, host_and_port), to};
    wanted.method = check.method;
    for (const auto& [name, value] : check.headers) {
        wanted.headers.push_back({to_lower(name), value});
    }
    wanted.timeout = timeout_of(check);
    wanted.is_insecure = check.is_certificate_ignored;
    wanted.body_bytes_max = kCheckOutputBytesMax;
    runtime::probe_http(
        loop, std::move(wanted),
        [done](const Outcome<runtime::HttpResponse>& answer) { done(result_of(answer)); });
}

/// Where a check connects to, as text with a port.
std::string destination_of(const control::ServiceCheck& check, const Prober::Target& target) {
    const std::string own = join_port(target.address, target.port);
    if (check.type == "http") {
        return check.target.starts_with('/') ? own : url_of(check, own).host_and_port();
    }
    if (check.target.empty()) return own;
    const bool is_port = check.target.find(':') == std::string::npos;
    return is_port ? fmt::format("{}:{}", own.substr(0, own.rfind(':')), check.target)
                   : check.target;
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
    connect(check, destination_of(check, target), at_home);
}

void Prober::connect(const control::ServiceCheck& check, const std::string& host_and_port,
                     Done done) {
    const auto begin = [this, check, host_and_port, done](const Endpoint& to) {
        thread_.post([&loop = thread_.loop(), check, to, host_and_port, done] {
            probe(loop, check, to, host_and_port, done);
        });
    };
    if (const auto endpoint = Endpoint::parse(host_and_port)) return begin(*endpoint);
    resolver_.resolve(host_and_port, home_,
                      lifetime_.guard([begin, done](const Outcome<std::vector<Endpoint>>& found) {
                          if (found) return begin(found->front());
                          done(failed(found.error()));
                      }));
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
