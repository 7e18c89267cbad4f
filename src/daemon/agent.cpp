#include "daemon/agent.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <cassert>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fmt/core.h>
#include <functional>
#include <malloc.h>
#include <optional>
#include <sys/resource.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include "admission/documents.hpp"
#include "api/api.hpp"
#include "api/auth/token_book.hpp"
#include "base/size.hpp"
#include "crypto/hash.hpp"
#include "daemon/awaited_addresses.hpp"
#include "daemon/consul_listener.hpp"
#include "daemon/dns_switch.hpp"
#include "daemon/gossiperl/name_suffix.hpp"
#include "daemon/gossiperl/old_rest.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/host/host.hpp"
#include "daemon/http_adapter.hpp"
#include "daemon/migration.hpp"
#include "daemon/named_files.hpp"
#include "daemon/page_assets.hpp"
#include "daemon/run_file.hpp"
#include "daemon/token_store.hpp"
#include "daemon/xds_listener.hpp"
#include "runtime/files/files.hpp"
#include "runtime/files/tls_files.hpp"
#include "runtime/http/http_server.hpp"
#include "runtime/log.hpp"
#include "runtime/memory.hpp"
#include "runtime/net/host_names.hpp"
#include "runtime/process/process.hpp"
#include "runtime/process/service_manager.hpp"
#include "runtime/process/socket_store.hpp"
#include "runtime/time_leap.hpp"
#include "runtime/turn_meter.hpp"

namespace grapevine::daemon {
namespace {

/// Two arenas: one per busy thread. The default of eight per core wastes megabytes.
constexpr int kMallocArenasMax = 2;
constexpr Duration kTimeLookInterval = std::chrono::seconds(1);
constexpr Duration kStopMax =
    OverlayPump::kHandOverMax + OverlayPump::kStoreJobsMax + std::chrono::seconds(3);
/// After this time the process ends even if its threads still wait, for instance for a dead mount.
constexpr unsigned kEndMaxSeconds = 15;
constexpr Duration kReadyRetry = std::chrono::milliseconds(100);
/// After this time the first handshakes have ended too, and their memory can be released.
constexpr Duration kSettledAfter = std::chrono::seconds(10);

/// Open files that the connections of the API leave to the rest of the daemon: two sockets for each
/// of 256 overlays, the store, and programs that it starts.
constexpr std::size_t kOpenFilesReserved = 640;
/// Health checks and metrics are answered when everything else is refused.
constexpr std::array<std::string_view, 3> kReservedPaths = {"/v1/health", "/v1/ready", "/metrics"};

/// How many connections of the API fit the limit of open files, which it raises as far as it may:
/// the usual 1,024 are for programs that use select(2).
std::size_t connections_within_limits(std::size_t wanted) {
    rlimit limit{1024, 1024};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    const rlimit raised{limit.rlim_max, limit.rlim_max};
    if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) limit = raised;
    const std::size_t files = to_size(limit.rlim_cur);
    const std::size_t possible = files - std::min(files / 2, kOpenFilesReserved);
    if (possible >= wanted) return wanted;
    runtime::log::info("http", "{} connections are possible, not {}: the limit is {} open files",
                       possible, wanted, files);
    return possible;
}

int fail(const Refusal& refusal) {
    std::fprintf(stderr, "error: %s\n",
                 refusal.field.empty() ? refusal.message.c_str()
                                       : (refusal.field + ": " + refusal.message).c_str());
    if (!refusal.cure.empty()) std::fprintf(stderr, "  cure: %s\n", refusal.cure.c_str());
    return 1;
}

/// A full disk, or a write that was cut short, must not take the host out of its overlays.
Refusal lost_content(const std::string& file, const Config& next) {
    return {
        .message = fmt::format("{} {}, so the configuration stays as it is", file,
                               next.config_file.empty() ? "is gone" : "has no settings any more"),
        .cure =
            "restore the file, or write only the line [overlay] into it to leave all its "
            "overlays"};
}

/// From there the daemon sees the processes of all containers, and cannot tell them from its own.
bool is_in_first_pid_namespace() {
    constexpr ino_t kFirstInode = 0xEFFFFFFC;  // PROC_PID_INIT_INO of Linux.
    struct stat status{};
    return ::stat("/proc/self/ns/pid", &status) == 0 && status.st_ino == kFirstInode;
}

/// What a reload has read from the files that the configuration names.
struct Secrets {
    std::string metrics_token;
    std::string client_token;
    std::optional<SettingsJson> old_settings{};
};

void configure_log(const LogConfig& config) {
    const auto level = runtime::log::parse_level(config.level);
    const auto format = runtime::log::parse_format(config.format);
    assert(level && format && "the configuration has been checked");
    runtime::log::configure(*level, *format);
}

[[noreturn]] void end_now(int exit_code) {
    runtime::log::flush();
    ::_exit(exit_code);
}

void end_at_the_latest() {
    ::signal(SIGALRM, [](int) { ::_exit(1); });
    ::alarm(kEndMaxSeconds);
}

/// Decides for how long the start waits for an obstacle, and reports what it waits for.
class StartPatience {
public:
    static constexpr Duration kPause = std::chrono::milliseconds(250);

    StartPatience(const Config& config, runtime::ServiceManager& manager)
        : end_(clock_.now() + std::chrono::seconds(config.start_patience_seconds)),
          manager_(manager) {}

    bool waits_for(const Refusal& obstacle) {
        if (!is_passing(obstacle) || clock_.now() >= end_) return false;
        if (std::exchange(reported_, obstacle.message) == obstacle.message) return true;
        runtime::log::warn("agent", "waiting up to {} s: {}",
                           std::chrono::ceil<std::chrono::seconds>(end_ - clock_.now()).count(),
                           describe(obstacle));
        manager_.status("waiting: " + obstacle.message);
        return true;
    }

    void end() {
        if (!reported_.empty()) manager_.status("");
    }

private:
    runtime::SteadyClock clock_;
    Instant end_;
    runtime::ServiceManager& manager_;
    std::string reported_;
};

/// The parts of a running daemon, in the order in which they start; they end in reverse order.
class Agent {
public:
    Agent(const Config& config, runtime::Store store, runtime::ServiceManager& manager,
          runtime::SocketStore& sockets, StartPatience& patience)
        : config_(config),
          store_(std::move(store)),
          workers_(config.workers, loop_.clock()),
          host_(loop_, workers_, store_, resolver_, config),
          manager_(manager),
          patience_(patience),
          dns_(loop_, host_, store_, sockets, config_.dns) {}

    /// Returns the exit code, or why the API could not be opened.
    Outcome<int> run() {
        // A script and its supervisor may both send SIGTERM. Ending at once would repeat jobs.
        loop_.on_signal({SIGTERM, SIGINT}, [this](int number) {
            if (number == SIGINT || !std::exchange(has_sigterm_, true)) stop(0);
        });
        // The service manager sends this before SIGTERM if the whole machine shuts down.
        loop_.on_signal({SIGPWR}, [this](int) {
            runtime::log::info("agent", "the machine shuts down");
            ending_ = service::Ending::machine;
        });
        loop_.on_signal({SIGHUP}, [this](int) {
            runtime::log::info("audit", "reloadConfiguration requested by SIGHUP");
            reload();
        });
        if (::getpid() == 1) loop_.on_signal({SIGCHLD}, [](int) { runtime::reap_orphans(); });
        host_.reload_from([this] { return read_config_again(); });
        GV_TRY_VOID(open_api());
        host_.on_removed([this] { api_->end_orphaned_streams(); });
        protect_listeners();
        show_life();
        watch_time();
        host_.start([this](const std::vector<Refusal>& refusals) { on_started(refusals); });
        loop_.run(meter_);
        // The loop no longer handles signals: from here on Ctrl-C ends the process at once.
        ::signal(SIGTERM, SIG_IGN);
        ::signal(SIGINT, [](int) { ::_exit(1); });
        withdraw_run_file(config_.state_folder);
        return exit_code_;
    }

private:
    Outcome<void> open_api() {
        GV_TRY_VOID(check_rings(config_));
        tokens_ = GV_TRY(open_token_book(store_, config_.http.token_file));
        token_in_file_ = read_token_file(config_.http.token_file).value_or("");
        metrics_token_ = GV_TRY(read_metrics_token(config_.http.metrics_token_file));
        tokens_->set_client_token(GV_TRY(read_client_token(config_.http)));
        api::Options options;
        options.defer = [this](std::function<void()> step) {
            loop_.post_yielding(std::move(step));
        };
        options.audit = [](std::string_view line) { runtime::log::info("audit", "{}", line); };
        options.describe_ruling = [](std::string_view text) {
            const auto ruling = admission::parse_ruling(text);
            return ruling ? sentence_of(*ruling) : std::string();
        };
        options.is_metrics_token = [this](std::string_view token) {
            // The time that a comparison of hashes takes says nothing about the secret.
            const auto& hash = tokens_->environment().hash;
            return !metrics_token_.empty() && hash(token) == hash(metrics_token_);
        };
        if (config_.http.is_open_on_loopback) {
            options.anonymous = api::Options::Anonymous::loopback;
        }
        if (config_.http.needs_metrics_token) {
            options.loopback_metrics = api::Options::LoopbackMetrics::token_needed;
        }
        options.host_names = runtime::loopback_names(config_.sources.host_name);
        options.allowed_hosts = config_.http.host_names;
        options.origins = config_.http.origins;
        options.daemon_user = ::geteuid();
        options.is_running = [](std::int32_t pid) { return ::kill(pid, 0) == 0 || errno != ESRCH; };
        if (config_.http.has_admins_only_in_container)
            options.socket_admins = api::Options::SocketAdmins::container;
        if (!config_.http.socket_group.empty()) {
            for (const std::string& scope : config_.http.socket_scopes) {
                options.socket_scopes.push_back(scope == "read" ? api::Scope::read
                                                                : api::Scope::publish);
            }
        }
        options.dns = [this] {
            const DnsListener* const dns = dns_.listener();
            return dns ? api::Options::Dns{to_string(dns->bound()), dns->domains()}
                       : api::Options::Dns();
        };
        options.switch_dns = std::bind_front(&Agent::switch_dns, this);
        options.xds = [this] { return xds_ ? to_string(xds_->bound()) : std::string(); };
        api_ = std::make_unique<api::Api>(host_, *tokens_, options);
        adapter_ = std::make_unique<HttpAdapter>(loop_, *api_, page_assets());
        if (config_.gossiperl.is_rest_on) {
            old_rest_ = GV_TRY(
                OldRest::open(loop_, host_, config_.gossiperl, config_.http.connections_max));
            adapter_->serve_also(old_rest_->api());
            if (old_rest_->influx()) {
                host_.write_statistics_to(
                    std::make_shared<InfluxWriter>(*old_rest_->influx(), config_.name));
            }
        }

        // Both HTTP servers and xDS share the limit of open files, in proportion.
        const std::size_t http = config_.http.connections_max;
        const std::size_t xds = config_.xds.bind.empty() ? 0 : config_.xds.connections_max;
        const std::size_t wanted = (config_.consul.bind.empty() ? http : 2 * http) + xds;
        const std::uint64_t possible = connections_within_limits(wanted);
        const auto share_of = [&](std::size_t part) { return to_size(possible * part / wanted); };
        GV_TRY_VOID(open_server(share_of(http)));
        return open_listeners(share_of(http), share_of(xds));
    }

    Outcome<void> switch_dns(api::Options::Switch wanted) {
        GV_TRY_VOID(wanted == api::Options::Switch::on ? dns_.switch_on() : dns_.switch_off());
        return keep_writing_run_file();
    }

    Outcome<void> open_listeners(std::size_t connections, std::size_t xds_connections) {
        if (!config_.consul.bind.empty()) {
            consul_ = GV_TRY(ConsulListener::open(loop_, host_, *tokens_, config_, connections));
        }
        GV_TRY_VOID(dns_.start());
        if (!config_.xds.bind.empty()) {
            xds_ = GV_TRY(XdsListener::open(loop_, host_, config_, xds_connections));
        }
        host_.watch_also([this, awaited = AwaitedAddresses(config_)](
                             std::vector<control::Condition>& found) mutable {
            awaited.add_conditions(found);
            dns_.add_conditions(found);
            if (xds_) xds_->add_conditions(found);
        });
        host_.count_also([this](Host::Counters& counters) {
            const Duration longest = meter_.read(loop_.now()).longest;
            counters.emplace_back("api_turn_longest_us", longest / std::chrono::microseconds(1));
            if (consul_) consul_->add_counters(counters);
            if (dns_.listener()) dns_.listener()->add_counters(counters);
            if (xds_) xds_->add_counters(counters);
        });
        return {};
    }

    /// Those that speak HTTP. The others have no answer for a check.
    void protect_listeners() {
        std::vector<Endpoint> bound = server_->all_bound();
        if (consul_) bound.push_back(consul_->bound());
        if (old_rest_) bound.push_back(old_rest_->bound());
        host_.protect({std::move(bound), std::bind_front(&Agent::is_admin, this)});
    }

    /// As the API would judge a request of `who` now.
    [[nodiscard]] bool is_admin(const control::Applicant& who, const std::string& overlay) const {
        if (who.token.empty())
            return config_.http.is_open_on_loopback || who.user == 0U || who.user == ::geteuid();
        return std::ranges::any_of(tokens_->entries(), [&](const api::TokenEntry& token) {
            return token.id == who.token && token.has_scope(api::Scope::admin) &&
                   token.reaches(overlay);
        });
    }

    Outcome<void> open_server(std::size_t connections) {
        runtime::HttpServerOptions server;
        for (const std::string& address : config_.http.bind) {
            server.further_binds.push_back(Endpoint::parse(address).value_or(Endpoint{}));
        }
        server.bind = server.further_binds.front();
        server.further_binds.erase(server.further_binds.begin());
        server.connections_max = connections;
        // One user leaves a fifth of them to others, however few there are.
        server.connections_per_user_max = std::min(
            kHttpConnectionsPerUserMax, server.connections_max - server.connections_max / 5);
        server.reserved_paths.assign(kReservedPaths.begin(), kReservedPaths.end());
        if (!config_.http.tls_certificate.empty()) {
            server.tls = runtime::HttpTls{config_.http.tls_certificate, config_.http.tls_key};
        }
        server_.emplace(GV_TRY(runtime::HttpServer::listen(
            loop_, server,
            [this](runtime::HttpRequest request, std::shared_ptr<runtime::Responder> responder) {
                adapter_->handle(std::move(request), std::move(responder));
            })));
        return open_socket();
    }

    Outcome<void> open_socket() {
        const HttpConfig& http = config_.http;
        if (http.socket.empty()) return {};
        if (http.has_admins_only_in_container && is_in_first_pid_namespace()) {
            return refuse(Refusal::Code::invalid,
                          "is \"container\", but this daemon runs among the processes of the host",
                          "run its container without hostPID or --pid=host, or remove the setting",
                          "http.socket_admins");
        }
        const auto opened = server_->listen_locally({http.socket, http.socket_group});
        has_socket_ = opened.has_value();
        if (opened || http.is_socket_required) return opened;
        runtime::log::warn("http", "no Unix socket: {}", describe(opened.error()));
        return {};
    }

    Outcome<void> write_run_file() const {
        boost::json::object overlays;
        for (const auto& [name, bound] : host_.bound()) overlays[name] = bound;
        boost::json::object run;
        run["pid"] = ::getpid();
        run["http"] = to_string(server_->bound());
        const std::vector<Endpoint> bound = server_->all_bound();
        if (bound.size() > 1) {
            boost::json::array& others = run["http_others"].emplace_array();
            for (std::size_t at = 1; at < bound.size(); ++at) {
                others.emplace_back(to_string(bound[at]));
            }
        }
        if (has_socket_) run["socket"] = config_.http.socket;
        run["tls"] = !config_.http.tls_certificate.empty();
        if (old_rest_) run["gossiperl_rest"] = to_string(old_rest_->bound());
        if (consul_) run["consul"] = to_string(consul_->bound());
        if (const DnsListener* const dns = dns_.listener()) {
            run["dns"] = to_string(dns->bound());
            run["dns_domains"] = boost::json::value_from(dns->domains());
        }
        if (xds_) run["xds"] = to_string(xds_->bound());
        run["overlays"] = std::move(overlays);
        return publish_run_file(config_.state_folder, boost::json::serialize(run) + "\n");
    }

    void on_started(const std::vector<Refusal>& refusals) {
        if (is_stopping_) return;  // It was asked to end while it started.
        dns_.on_started();
        // One overlay that cannot start must not take the others down: it is a condition, and the
        // host tries it again. If none can start, the user who started us gets the reason.
        if (!refusals.empty() && host_.bound().empty()) {
            const auto passing = std::ranges::find_if(refusals, is_passing);
            const bool may_pass = passing != refusals.end();
            // The boot of the machine must not wait for us.
            if (may_pass && manager_.is_listening() && !config_.join_token) return on_ready();
            if (may_pass && patience_.waits_for(*passing)) {
                if (!start_timer_)
                    start_timer_.emplace(loop_, [this, refusals] { on_started(refusals); });
                return start_timer_->arm(loop_.now() + StartPatience::kPause);
            }
            for (const Refusal& refusal : refusals) fail(refusal);
            return stop(1);
        }
        if (!config_.join_token || host_.has_retired_from(*config_.join_token)) return on_ready();
        host_.join(*config_.join_token, [this](const Outcome<control::OverlayView>& joined) {
            if (joined) return on_ready();
            fail(joined.error());
            stop(1);
        });
    }

    /// The daemon serves without the file too, so a full disk is only waited for.
    Outcome<void> keep_writing_run_file() {
        auto written = write_run_file();
        if (written || (!run_file_timer_ && !is_passing(written.error()))) return written;
        if (!run_file_timer_) {
            runtime::log::error("agent", "{}", describe(written.error()));
            run_file_timer_.emplace(loop_, [this] { (void)keep_writing_run_file(); });
        }
        run_file_timer_->arm(loop_.now() + StartPatience::kPause);
        return {};
    }

    void on_ready() {
        if (is_stopping_) return;
        if (auto written = keep_writing_run_file(); !written) {
            fail(written.error());
            return stop(1);
        }
        patience_.end();
        if (host_.info().overlays == 0 && !old_rest_) {
            runtime::log::warn("agent",
                               "no overlay is defined: create one with 'grapevine init NAME', or "
                               "join one with 'grapevine join INVITATION'");
        }
        runtime::log::info("agent", "grapevine {} is ready on {}://{}", GRAPEVINE_VERSION,
                           config_.http.tls_certificate.empty() ? "http" : "https",
                           to_string(server_->bound()));
        report_ready();
        settled_timer_.emplace(loop_, [] { runtime::release_startup_memory(); });
        settled_timer_->arm(loop_.now() + kSettledAfter);
    }

    void reload() {
        manager_.reloading();
        // Problems are logged, and are conditions. A reload that is refused as one too many is done
        // by those that wait.
        host_.reload([](const Outcome<control::ReloadView>&) {});
        report_ready();
    }

    Outcome<void> check_rings(const Config& config) {
        for (const auto& [overlay, refusal] : config.refused_without_ring) {
            if (!GV_TRY(Definitions(store_).has_keys(overlay))) return std::unexpected(refusal);
        }
        return {};
    }

    [[nodiscard]] bool is_token_file_gone() const {
        std::error_code unknown;
        return !std::filesystem::exists(config_.http.token_file, unknown);
    }

    /// The daemon writes this file, and never takes a token from it. Whoever has put another secret
    /// there must learn that the old one is still valid.
    [[nodiscard]] Outcome<void> check_token_file() const {
        if (is_token_file_gone()) return {};
        const std::string token = read_token_file(config_.http.token_file).value_or("");
        if (token == token_in_file_ || tokens_->recognise(token) != nullptr) return {};
        return refuse(
            Refusal::Code::invalid,
            fmt::format("{} holds no token of this daemon, and the old token is still valid",
                        config_.http.token_file),
            "to replace that token, remove the file and restart the daemon", "http.token_file");
    }

    [[nodiscard]] bool keeps_tls_files(const HttpConfig& next) const {
        return !next.tls_certificate.empty() &&
               next.tls_certificate == config_.http.tls_certificate &&
               next.tls_key == config_.http.tls_key;
    }

    /// Changes nothing.
    [[nodiscard]] Outcome<Secrets> read_secrets(const HttpConfig& next) const {
        Secrets secrets;
        secrets.metrics_token = GV_TRY(read_metrics_token(next.metrics_token_file));
        secrets.client_token = GV_TRY(read_client_token(next));
        GV_TRY_VOID(check_token_file());
        if (!next.tls_certificate.empty())
            GV_TRY_VOID(runtime::check_tls_files(next.tls_certificate, next.tls_key));
        if (old_rest_) secrets.old_settings = GV_TRY(old_rest_->read_again());
        return secrets;
    }

    void use_secrets(const Secrets& secrets, const HttpConfig& next, control::ReloadView& view) {
        metrics_token_ = secrets.metrics_token;
        if (tokens_->set_client_token(secrets.client_token)) {
            runtime::log::info("audit", "the old secret of http.client_token is no longer valid");
            api_->end_uses_of_token(api::TokenBook::kClientTokenId);
            if (consul_) consul_->check_tokens();
        }
        // These fail only if a file has changed since it was read.
        const auto note = [&view](const Outcome<void>& outcome) {
            if (outcome) return;
            runtime::log::error("config", "{}", describe(outcome.error()));
            view.problems.push_back(outcome.error());
        };
        if (keeps_tls_files(next)) note(server_->reload_tls());
        if (secrets.old_settings) note(old_rest_->apply(*secrets.old_settings));

        const auto needs_restart = [&keys = view.keys_needing_restart](const char* key) {
            if (std::ranges::count(keys, key) == 0) keys.emplace_back(key);
        };
        if (is_token_file_gone()) needs_restart("http.token_file");
        if (secrets.old_settings && old_rest_->needs_restart_for(*secrets.old_settings))
            needs_restart("gossiperl.settings");
    }

    /// Applies what concerns the log and the HTTP servers.
    Host::NextConfig read_config_again() {
        auto next = load_config(config_.sources);
        if (next && !next->has_file_content && !filled_file_.empty())
            next = std::unexpected(std::vector{lost_content(filled_file_, *next)});
        if (const auto checked = next ? check_rings(*next) : Outcome<void>(); !checked)
            next = std::unexpected(std::vector{checked.error()});
        const auto secrets = next ? read_secrets(next->http) : Outcome<Secrets>();
        if (!secrets) next = std::unexpected(std::vector{secrets.error()});
        if (!next) {
            for (const Refusal& refusal : next.error()) {
                runtime::log::error("config", "not reloaded: {}", describe(refusal));
            }
            return {.view = {.problems = next.error()}};
        }
        if (next->has_file_content) filled_file_ = next->config_file;
        control::ReloadView view{.keys_needing_restart = keys_needing_restart(config_, *next)};
        use_secrets(*secrets, next->http, view);
        for (const std::string& key : view.keys_needing_restart) {
            runtime::log::warn("config", "{} has changed and takes effect at the next start", key);
        }
        configure_log(next->log);
        runtime::log::info("agent", "configuration read again");
        return {*std::move(next), std::move(view)};
    }

    void report_ready() {
        if (host_.has_company() && manager_.ready()) return;
        if (!ready_timer_) ready_timer_.emplace(loop_, [this] { report_ready(); });
        ready_timer_->arm(loop_.now() + kReadyRetry);
    }

    /// Reports to the service manager, as often as it expects, that this loop and all workers
    /// are running.
    void show_life() {
        const auto interval = manager_.watchdog_interval();
        if (!interval) return;
        if (!watchdog_timer_) watchdog_timer_.emplace(loop_, [this] { show_life(); });
        workers_.when_all_respond(loop_, [this, interval] {
            manager_.watchdog();
            watchdog_timer_->arm(loop_.now() + *interval);
        });
    }

    void watch_time() {
        if (!time_timer_) time_timer_.emplace(loop_, [this] { watch_time(); });
        if (time_leap_.look() && !is_stopping_) {
            runtime::log::warn(
                "agent",
                "the system clock jumped forward: this machine may have been resumed "
                "from a snapshot, so all overlays restart with new random numbers");
            host_.renew();
        }
        time_timer_->arm(loop_.now() + kTimeLookInterval);
    }

    void stop(int exit_code) {
        exit_code_ = std::max(exit_code_, exit_code);
        // A second request to stop does not wait until the overlays are left.
        if (std::exchange(is_stopping_, true)) return end_now(exit_code_);
        end_at_the_latest();
        manager_.stopping();
        runtime::log::info("agent", "leaving all overlays");
        if (server_) server_->stop_accepting();
        if (old_rest_) old_rest_->stop_accepting();
        // Must precede closing the connections that applications hold: their end is now no sign of
        // a failure.
        host_.announce_restart(ending_);
        if (consul_) consul_->stop();
        dns_.stop();
        xds_.reset();
        stop_timer_.emplace(loop_, [this] { loop_.stop(); });
        stop_timer_->arm(loop_.now() + kStopMax);
        // Without other members, this is the subscribers' last chance to get an accepted event.
        host_.flush_logs([this] { leave_overlays(); });
    }

    void leave_overlays() {
        if (api_) api_->close_streams();
        host_.stop(ending_, [this] {
            // The last answers may not be written yet. A client that keeps its connection open
            // after its answer must not delay the restart.
            stop_timer_->arm(loop_.now() + runtime::HttpServer::kStopGrace);
            if (server_) server_->when_closed([this] { loop_.stop(); });
        });
    }

    const Config config_;  ///< As it was at the start.
    /// The configuration file, once it has had a key or a table.
    std::string filled_file_ = config_.has_file_content ? config_.config_file : "";
    runtime::Loop loop_;
    runtime::TurnMeter meter_;
    StoreGate store_;
    runtime::Resolver resolver_;
    Workers workers_;
    Host host_;
    runtime::ServiceManager& manager_;
    StartPatience& patience_;
    std::unique_ptr<api::TokenBook> tokens_;
    std::string token_in_file_;  ///< The content of `http.token_file` at the start.
    std::string metrics_token_;
    std::unique_ptr<api::Api> api_;
    std::unique_ptr<OldRest> old_rest_;
    std::unique_ptr<HttpAdapter> adapter_;
    std::optional<runtime::HttpServer> server_;
    service::Ending ending_ = service::Ending::daemon;
    std::optional<runtime::Timer> start_timer_;
    std::optional<runtime::Timer> run_file_timer_;
    std::unique_ptr<ConsulListener> consul_;
    DnsSwitch dns_;
    std::unique_ptr<XdsListener> xds_;
    std::optional<runtime::Timer> ready_timer_;
    std::optional<runtime::Timer> stop_timer_;
    std::optional<runtime::Timer> watchdog_timer_;
    std::optional<runtime::Timer> settled_timer_;
    runtime::TimeLeap time_leap_;
    std::optional<runtime::Timer> time_timer_;
    bool has_socket_ = false;
    bool is_stopping_ = false;
    bool has_sigterm_ = false;
    int exit_code_ = 0;
};

/// For the time in which no loop handles signals.
void handle_early_signals() {
    // The kernel ignores a signal to process 1 of a container that has no handler.
    ::signal(SIGTERM, [](int) { ::_exit(0); });
    ::signal(SIGPWR, SIG_IGN);
    ::signal(SIGHUP, SIG_IGN);
}

Outcome<runtime::Store> open_store(const std::filesystem::path& folder) {
    std::error_code unknown;  // `open` reports it.
    const bool is_new = !std::filesystem::exists(folder / "state.db", unknown);
    runtime::Store store = GV_TRY(runtime::Store::open(folder.string()));
    GV_TRY_VOID(migrate(store));
    if (is_new) GV_TRY_VOID(make_name_suffix(store));
    return store;
}

}  // namespace

int run_agent(const Config& config) {
    handle_early_signals();
    runtime::ignore_broken_pipes();
    runtime::forbid_core_files();
    ::mallopt(M_ARENA_MAX, kMallocArenasMax);
    // By default the memory of each batch or large event would go back to the kernel, and the next
    // one would pay for its pages again.
    ::mallopt(M_MMAP_THRESHOLD, 2 * kEventPayloadBytesMax);
    ::mallopt(M_TRIM_THRESHOLD, 4 * kEventPayloadBytesMax);
    configure_log(config.log);
    for (const std::string& warning : config.warnings) runtime::log::warn("config", "{}", warning);
    if (const std::vector<Refusal> refusals = check_named_files(config); !refusals.empty()) {
        for (const Refusal& refusal : refusals) fail(refusal);
        return 1;
    }
    auto manager = runtime::ServiceManager::from_environment();
    runtime::SocketStore sockets(manager);
    StartPatience patience(config, manager);
    for (;;) {
        auto store = open_store(config.state_folder);
        const Outcome<int> ended =
            store ? Agent(config, std::move(*store), manager, sockets, patience).run()
                  : std::unexpected(store.error());
        if (ended) return *ended;
        // Questions should fail at once while we wait, and a kept socket may be the obstacle.
        sockets.keep_only({});
        handle_early_signals();
        if (!patience.waits_for(ended.error())) return fail(ended.error());
        std::this_thread::sleep_for(StartPatience::kPause);
    }
}

}  // namespace grapevine::daemon
