#include "daemon/services/prober.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <map>
#include <utility>

#include "base/text.hpp"
#include "control/limits.hpp"
#include "daemon/pump/interfaces.hpp"
#include "runtime/grpc/grpc_probe.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/http/probe.hpp"
#include "runtime/http/redirect.hpp"
#include "runtime/limits.hpp"
#include "runtime/process/program_run.hpp"

namespace grapevine::daemon {
namespace {

using service::Status;

constexpr unsigned kTooManyRequests = 429;
constexpr unsigned kServiceUnavailable = 503;

Prober::Result failed(const Refusal& refusal) {
    const bool is_our_doing =
        refusal.code == Refusal::Code::forbidden || refusal.code == Refusal::Code::invalid;
    return {Status::critical, is_our_doing ? describe(refusal) : refusal.message};
}

Prober::Result probe_failed(const Refusal& refusal) {
    Prober::Result result = failed(refusal);
    result.is_port_closed = refusal.code == Refusal::Code::not_found;
    result.has_timed_out = refusal.code == Refusal::Code::busy;
    result.is_unready = refusal.code == Refusal::Code::unavailable || result.has_timed_out;
    return result;
}

/// `output`: of a success.
std::function<void(Outcome<void>)> judge_with(const Prober::Done& done, const std::string& output) {
    return [done, output](const Outcome<void>& outcome) {
        done(outcome ? Prober::Result{Status::passing, output} : probe_failed(outcome.error()));
    };
}

/// The holder of a token may be on another host, and must not read the servers of this one through
/// a check. It still gets the body with which a server explains an error.
void withhold_content(runtime::HttpResponse& answer) {
    if (answer.status / 100 < 4) answer.body.clear();
}

/// With a `consul_heading`, the output has Consul's form.
Prober::Result result_of(const Outcome<runtime::HttpResponse>& answer,
                         const std::string& consul_heading) {
    if (!answer) return probe_failed(answer.error());
    Prober::Result result;
    result.status = answer->status / 100 == 2            ? Status::passing
                    : answer->status == kTooManyRequests ? Status::warning
                                                         : Status::critical;
    result.is_unready = answer->status == kServiceUnavailable;
    result.http_status = static_cast<std::uint16_t>(answer->status);
    if (!consul_heading.empty()) {
        result.output = fmt::format("{}: {} {} Output: {}", consul_heading, answer->status,
                                    runtime::reason_phrase(answer->status), answer->body);
        return result;
    }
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

/// Where a check of the type tcp or grpc connects to. `own`: the instance's address with its port.
std::string tcp_destination(const std::string& target, const std::string& own) {
    if (target.empty()) return own;
    return target.contains(':') ? target
                                : fmt::format("{}:{}", own.substr(0, own.rfind(':')), target);
}

/// A listener on 0.0.0.0 has all IPv4 addresses of the host, and one on [::] has IPv6 too.
bool is_listening_at(const Endpoint& listener, const Endpoint& server) {
    if (listener.port != server.port) return false;
    return listener.is_unspecified() ? !listener.is_v4() || server.is_v4()
                                     : listener.ip == server.ip;
}

/// A body could be a second request.
bool is_open_to_all(const runtime::HttpProbe& probe) {
    return (probe.method == "GET" || probe.method == "HEAD") && probe.body.empty() &&
           (probe.url.target == "/v1/health" || probe.url.target == "/v1/ready");
}

/// Refuses the listeners in `closed`.
decltype(runtime::HttpProbe::check_server) guard_of(std::vector<Endpoint> closed) {
    if (closed.empty()) return {};
    return [closed = std::move(closed)](const Endpoint& server, const Endpoint&) -> Outcome<void> {
        const auto is_it = [&](const Endpoint& each) { return is_listening_at(each, server); };
        if (std::ranges::none_of(closed, is_it)) return {};
        return refuse(
            Refusal::Code::forbidden,
            fmt::format("{} is the daemon itself, which this check may not ask", to_string(server)),
            "check /v1/ready, or register it in a file or with the scope admin");
    };
}

std::size_t output_limit_of(const control::ServiceCheck& check) {
    const std::uint64_t wanted = check.consul ? check.consul->output_bytes_max : 0;
    return wanted > 0 && wanted < kCheckOutputBytesMax ? static_cast<std::size_t>(wanted)
                                                       : kCheckOutputBytesMax;
}

/// The name that a check asks for in the handshake of TLS; empty: that of `server`. `localhost` and
/// addresses only say where to connect, so there the header Host names the server.
std::string server_name_of(const control::ServiceCheck& check, const runtime::HttpUrl& server) {
    if (check.consul) return check.consul->server_name;
    const bool is_named =
        to_lower(server.host) != "localhost" && !Endpoint::parse(server.host_and_port());
    if (!server.is_https || is_named || check.is_certificate_ignored) return "";
    for (const auto& [name, value] : check.headers) {
        if (to_lower(name) != "host") continue;
        if (const auto url = runtime::HttpUrl::parse("https://" + value)) return url->host;
    }
    return "";
}

/// All but its addresses and its guard.
Outcome<runtime::HttpProbe> http_probe_of(const control::ServiceCheck& check,
                                          const std::string& own) {
    const bool is_path = check.target.starts_with('/');
    runtime::HttpProbe probe{
        .url = GV_TRY(runtime::HttpUrl::parse((is_path ? "http://" + own : "") + check.target)),
        .method = check.method,
        .timeout = timeout_of(check),
        .is_insecure = check.is_certificate_ignored,
        .body_bytes_max = output_limit_of(check)};
    for (const auto& [name, value] : check.headers) probe.headers.push_back({name, value});
    if (check.consul) probe.body = check.consul->body;
    probe.server_name = server_name_of(check, probe.url);
    probe.accepts_url_host = !check.consul;
    return probe;
}

/// "HTTP GET URL", without the password and the query.
std::string consul_heading_of(const runtime::HttpProbe& probe) {
    const runtime::HttpUrl& url = probe.url;
    return fmt::format("HTTP {} {}://{}{}", probe.method, url.is_https ? "https" : "http",
                       url.host_and_port(), url.target.substr(0, url.target.find('?')));
}

std::vector<Endpoint> those_of_this_host(std::vector<Endpoint> addresses) {
    const std::vector<Endpoint> own = interface_addresses();
    std::erase_if(addresses, [&](const Endpoint& each) {
        return !each.is_loopback() && std::ranges::count(own, each.ip, &Endpoint::ip) == 0;
    });
    return addresses;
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

/// One run of an HTTP check, over all of its redirects.
struct Prober::Visit {
    runtime::HttpProbe probe;  ///< The present request.
    Done done;
    Addresses closed{};  ///< The listeners that it must not ask.
    bool is_trusted = false;
    bool may_read_content = false;
    bool follows_redirects = false;
    std::string consul_heading{};  ///< Empty for a native check.
    std::string first_host{};      ///< That of the target, in lower case.
    Addresses first_addresses{};
    Addresses to{};
    Instant deadline{};
    std::size_t redirects = 0;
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
    const Done at_home = [&home = home_, limit = output_limit_of(check),
                          done = lifetime_.guard(std::move(done))](Result result) {
        if (result.output.size() > limit) result.output.resize(limit);
        home.post([done, result = std::move(result)]() mutable { done(std::move(result)); });
    };
    if (check.type == control::CheckType::script) return run_script(check, at_home);
    const std::string own = join_port(target.address, target.port);
    if (check.type == control::CheckType::tcp) return run_tcp(check, own, at_home);
    const bool is_trusted =
        !target.registrant ||
        (listeners_.is_admin && listeners_.is_admin(*target.registrant, target.overlay));
    const Addresses closed = is_trusted ? Addresses() : listeners_.bound;
    if (check.type == control::CheckType::grpc) return run_grpc(check, own, closed, at_home);
    const auto probe = http_probe_of(check, own);
    if (!probe) return at_home(failed(probe.error()));
    Visit visit{.probe = *probe,
                .done = at_home,
                .closed = closed,
                .is_trusted = is_trusted,
                .may_read_content = is_trusted || target.registrant->token.empty(),
                .follows_redirects = check.consul && check.consul->follows_redirects,
                .consul_heading = check.consul ? consul_heading_of(*probe) : "",
                .first_host = to_lower(probe->url.host)};
    look_up(probe->url.host_and_port(), at_home,
            [this, visit = std::move(visit)](const Addresses& to) mutable {
                visit.to = visit.first_addresses = to;
                visit.deadline = home_.now() + visit.probe.timeout;
                ask(std::move(visit));
            });
}

void Prober::look_up(const std::string& host_and_port, const Done& done,
                     std::function<void(const Addresses&)> then) {
    if (const auto endpoint = Endpoint::parse(host_and_port)) return then({*endpoint});
    const auto go_on = [done, then = std::move(then)](const Outcome<Addresses>& found) {
        if (!found) return done(failed(found.error()));
        then(*found);
    };
    resolver_.resolve(host_and_port, home_, lifetime_.guard(go_on));
}

void Prober::run_tcp(const control::ServiceCheck& check, const std::string& own, const Done& done) {
    const std::string destination = tcp_destination(check.target, own);
    const auto judge = judge_with(
        done, check.consul ? fmt::format("TCP connect {}: Success", destination) : "connected");
    // Consul's clients get Consul's behaviour.
    const auto handshake = check.consul ? runtime::Handshake::whole : runtime::Handshake::half;
    look_up(destination, done,
            [this, timeout = timeout_of(check), handshake, judge](const Addresses& to) {
                thread_.post([&loop = thread_.loop(), to, timeout, handshake, judge] {
                    runtime::probe_tcp(loop, to, timeout, handshake, judge);
                });
            });
}

void Prober::run_grpc(const control::ServiceCheck& check, const std::string& own, Addresses closed,
                      const Done& done) {
    const std::size_t slash = std::min(check.target.find('/'), check.target.size());
    const std::string destination = tcp_destination(check.target.substr(0, slash), own);
    const auto server =
        runtime::HttpUrl::parse((check.is_tls ? "https://" : "http://") + destination);
    if (!server) return done(failed(server.error()));
    const runtime::GrpcProbe probe{
        .server = *server,
        .service = check.target.substr(std::min(slash + 1, check.target.size())),
        .timeout = timeout_of(check),
        .is_insecure = check.is_certificate_ignored,
        .server_name = server_name_of(check, *server),
        .check_server = guard_of(std::move(closed)),
        .accepts_url_host = !check.consul};
    const auto judge = judge_with(
        done, check.consul
                  ? fmt::format("gRPC check {}{}: success", destination, check.target.substr(slash))
                  : "serving");
    look_up(destination, done, [this, probe, judge](const Addresses& to) {
        thread_.post([&loop = thread_.loop(), to, probe, judge] {
            runtime::probe_grpc(loop, to, probe, judge);
        });
    });
}

void Prober::ask(Visit visit) {
    visit.probe.timeout =
        std::chrono::ceil<std::chrono::milliseconds>(visit.deadline - home_.now());
    if (visit.probe.timeout <= Duration::zero())
        return visit.done({Status::critical, "its redirects took longer than the timeout"});
    if (!is_open_to_all(visit.probe)) visit.probe.check_server = guard_of(visit.closed);
    const auto follow_it = lifetime_.guard(
        [this](const Visit& made, const runtime::HttpResponse& answer) { follow(made, answer); });
    const auto judge = [&home = home_, visit, follow_it](Outcome<runtime::HttpResponse> answer) {
        if (answer && !visit.may_read_content) withhold_content(*answer);
        if (!answer || !visit.follows_redirects || !runtime::is_redirect(*answer))
            return visit.done(result_of(answer, visit.consul_heading));
        home.post([follow_it, visit, answer = *answer]() mutable { follow_it(visit, answer); });
    };
    thread_.post([&loop = thread_.loop(), to = visit.to, probe = visit.probe, judge] {
        runtime::probe_http(loop, to, probe, judge);
    });
}

void Prober::follow(Visit visit, const runtime::HttpResponse& answer) {
    const Done done = visit.done;
    if (++visit.redirects > kCheckRedirectsMax)
        return done(
            {Status::critical, fmt::format("stopped after {} redirects", kCheckRedirectsMax)});
    auto next = runtime::redirected(std::move(visit.probe), answer);
    if (!next) return done(failed(next.error()));
    visit.probe = *std::move(next);
    if (to_lower(visit.probe.url.host) == visit.first_host) {
        visit.to = visit.first_addresses;
        for (Endpoint& address : visit.to) address.port = visit.probe.url.port;
        return ask(std::move(visit));
    }
    const std::string server = visit.probe.url.host_and_port();
    look_up(server, done, [this, server, visit = std::move(visit)](const Addresses& found) mutable {
        visit.to = visit.is_trusted ? found : those_of_this_host(found);
        if (!visit.to.empty()) return ask(std::move(visit));
        visit.done(failed(
            {Refusal::Code::forbidden,
             fmt::format("it redirects to {}, another host, which this check may not ask", server),
             "register it in a file or with the scope admin", ""}));
    });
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
