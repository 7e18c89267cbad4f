#include <csignal>
#include <filesystem>
#include <fstream>
#include <unistd.h>

#include "base/overloaded.hpp"
#include "base/text.hpp"
#include "cli/commands/service.hpp"
#include "cli/daemon_command.hpp"
#include "containers/labels.hpp"
#include "containers/limits.hpp"
#include "containers/registrar.hpp"
#include "control/reported_conditions.hpp"
#include "runtime/clock.hpp"
#include "runtime/http/http_exchange.hpp"
#include "runtime/log.hpp"
#include "runtime/process/process.hpp"
#include "runtime/process/process_watch.hpp"
#include "runtime/threads.hpp"

namespace grapevine::cli {
namespace {

using containers::EngineKind;
using containers::Inventory;
using containers::Registrar;

constexpr const char* kEngineCure =
    "start Docker or podman.socket, or name the right socket with --engine";

/// Podman's own API takes any version in its paths, but needs one.
constexpr const char* kPodmanApi = "/v4.0.0/libpod";

EngineKind engine_kind_of(const runtime::HttpResponse& answer) {
    for (const auto& [name, value] : answer.headers) {
        if (to_lower(name) != "libpod-api-version") continue;
        const int major = parse_number<int>(value.substr(0, value.find('.'))).value_or(0);
        return major < 5 ? EngineKind::podman_4 : EngineKind::podman;
    }
    return EngineKind::docker;
}

runtime::HttpExchange engine_exchange(const std::string& socket, const std::string& path) {
    return {.url = {.host = "localhost", .port = 80, .target = path},
            .method = "GET",
            .options = {.socket = socket,
                        .body_bytes_max = containers::kEngineAnswerBytesMax,
                        .cure_when_absent = kEngineCure}};
}

Outcome<json::value> engine_answer(const Outcome<runtime::HttpResponse>& answer) {
    if (!answer) {
        const std::string& cure = answer.error().cure;
        return refuse(Refusal::Code::unavailable, answer.error().message,
                      cure.empty() ? kEngineCure : cure);
    }
    json::value body = json_or_null(answer->body);
    if (answer->status == 200 && !body.is_null()) return body;
    const std::string message = string_at(body, "message");
    // Podman answers 500 for a container that it is removing.
    const bool is_gone = answer->status == 404 || message.contains("no such container");
    return refuse(is_gone ? Refusal::Code::not_found : Refusal::Code::unavailable,
                  fmt::format("the engine answered {}: {}", answer->status,
                              message.empty() ? "not the JSON of Docker's API" : message),
                  "look into its log, and check that --engine names its socket");
}

/// The number may be in use again, or be one of another pid namespace. Engines name the cgroup of a
/// container after its id.
bool is_in_container(std::int64_t pid, const std::string& id) {
    std::ifstream groups(fmt::format("/proc/{}/cgroup", pid));
    for (std::string line; std::getline(groups, line);) {
        if (line.contains(id)) return true;
    }
    return false;
}

Outcome<json::value> ask_daemon(Remote& remote, const Registrar::Request& request) {
    const std::string path =
        (request.instance.empty() ? "" : "/services/" + percent_encoded(request.instance)) +
        request.path;
    const bool is_registration = request.method == "PUT" && request.path.empty();
    auto answer = request.body.is_null()
                      ? remote.send_bytes(request.method, path)
                      : remote.send(request.method, is_registration ? path + "?repeated=1" : path,
                                    request.body);
    if (answer) return *std::move(answer);
    const Failure& failure = answer.error();
    Refusal::Code code = Refusal::Code::invalid;
    if (failure.code == ExitCode::not_found) code = Refusal::Code::not_found;
    if (failure.code == ExitCode::unreachable || failure.code == ExitCode::timed_out)
        code = Refusal::Code::unavailable;
    return refuse(code, failure.message, failure.cure);
}

/// Without an id, that of the list.
std::string container_path(const std::string& id) {
    return id.empty() ? "/containers/json?all=1" : "/containers/" + percent_encoded(id) + "/json";
}

std::string explanation_path(const Inventory::Explain& wanted, EngineKind kind) {
    if (wanted.question == containers::Ending::Question::stopped_by_user)
        return kPodmanApi + container_path(wanted.id);
    const std::int64_t since =
        wanted.finished_at.unix_ms / 1000 - containers::Ending::kRecovery / std::chrono::seconds(1);
    std::string path = fmt::format("/events?since={}", std::max<std::int64_t>(since, 1));
    add_query(path, "filters", fmt::format(R"({{"container":["{}"]}})", wanted.id));
    // With `until`, Podman ends before it has read its log.
    if (kind != EngineKind::docker) return path + "&stream=false";
    const std::int64_t now_ms = runtime::wall_now().unix_ms;
    return fmt::format("{}&until={}.{:03}", path, now_ms / 1000, now_ms % 1000);
}

Outcome<json::value> ask_engine(const std::string& socket, const std::string& id) {
    runtime::HttpClient client(engine_exchange(socket, "").options);
    return engine_answer(client.request("GET", "http://localhost" + container_path(id)));
}

/// Connects the machines of `containers` to an engine, to processes and to the daemon. A request to
/// the daemon has a thread; everything else runs on the loop.
class ContainerDriver {
public:
    ContainerDriver(Remote& remote, const std::string& socket, std::optional<Duration> linger)
        : remote_(remote),
          socket_(socket),
          inventory_(socket, linger.value_or(control::kContainerSilenceMax)),
          registrar_(socket, linger) {}

    /// Until SIGTERM or SIGINT. The instances stay. `overlay` is empty if the daemon has yet to
    /// say.
    void run(const std::string& overlay) {
        inventory_.set_overlay(loop_.now(), overlay);
        runtime::ignore_broken_pipes();
        loop_.on_signal({SIGTERM, SIGINT}, [this](int) { loop_.stop(); });
        runtime::log::info("containers", "following {}", safe_text(socket_));
        step();
        loop_.run();
        stop_.request_stop();
    }

private:
    void step() {
        inventory_.set_wall(loop_.now(), runtime::wall_now());
        inventory_.advance(loop_.now());
        while (const auto action = inventory_.poll()) {
            std::visit(Overloaded{[this](const Inventory::Subscribe&) { subscribe(); },
                                  [this](const Inventory::List&) { fetch(""); },
                                  [this](const Inventory::Inspect& wanted) { fetch(wanted.id); },
                                  [this](const Inventory::ListStops&) { list_stops(); },
                                  [this](const Inventory::Explain& wanted) { explain(wanted); },
                                  [this](const Inventory::Watch& wanted) { watch(wanted); }},
                       *action);
        }
        if (auto wanted = inventory_.take_wanted()) registrar_.want(*std::move(wanted));
        registrar_.advance(loop_.now());
        while (auto action = registrar_.poll()) {
            if (const auto* const line = std::get_if<Registrar::Line>(&*action)) {
                using runtime::log::Level;
                runtime::log::write(line->is_warning ? Level::warn : Level::info, "containers",
                                    safe_text(line->text));
            } else {
                send(std::get<Registrar::Request>(*std::move(action)));
            }
        }
        timer_.arm(std::min(inventory_.deadline(), registrar_.deadline()));
    }

    void fetch(const std::string& id) {
        const auto take = [this, id](const Outcome<runtime::HttpResponse>& answer) {
            if (answer && answer->status == 200) inventory_.set_kind(engine_kind_of(*answer));
            if (id.empty()) inventory_.listed(loop_.now(), engine_answer(answer));
            if (!id.empty()) inventory_.inspected(loop_.now(), id, engine_answer(answer));
            step();
        };
        runtime::start_exchange(loop_, engine_exchange(socket_, container_path(id)), take);
    }

    void list_stops() {
        // Its filter `status` does not know "stopping".
        const std::string path = kPodmanApi + container_path("");
        const auto take = [this](const Outcome<runtime::HttpResponse>& answer) {
            inventory_.stops_listed(loop_.now(), engine_answer(answer));
            step();
        };
        runtime::start_exchange(loop_, engine_exchange(socket_, path), take);
    }

    void explain(const Inventory::Explain& wanted) {
        const auto take = [this, id = wanted.id](const Outcome<runtime::HttpResponse>& answer) {
            const bool is_answered = answer && answer->status == 200;
            if (!is_answered) {
                runtime::log::info("containers", "only its exit code tells how {:.12} ended: {}",
                                   safe_text(id), safe_text(engine_answer(answer).error().message));
            }
            inventory_.explained(loop_.now(), id, is_answered ? answer->body : "");
            step();
        };
        runtime::HttpExchange exchange =
            engine_exchange(socket_, explanation_path(wanted, inventory_.kind()));
        exchange.options.timeout = Inventory::kPatience;  // Inspections wait meanwhile.
        runtime::start_exchange(loop_, std::move(exchange), take);
    }

    void subscribe() {
        std::string path = "/events";
        add_query(path, "filters", R"({"type":["container","network"]})");
        runtime::HttpExchange exchange = engine_exchange(socket_, path);
        exchange.on_body = [this, is_open = false](std::string& text) mutable {
            if (!std::exchange(is_open, true)) inventory_.subscribed(loop_.now());
            std::size_t start = 0;
            for (std::size_t end = 0; (end = text.find('\n', start)) != text.npos; start = end + 1)
                inventory_.event(loop_.now(), std::string_view(text).substr(start, end - start));
            text.erase(0, start);
            step();
            return true;
        };
        const auto on_end = [this](const Outcome<runtime::HttpResponse>& ended) {
            const Refusal closed{.message = "it has ended its events", .cure = kEngineCure};
            const bool was_open = ended && ended->status == 200;
            inventory_.lost(loop_.now(), was_open ? closed : engine_answer(ended).error());
            step();
        };
        runtime::start_exchange(loop_, std::move(exchange), on_end);
    }

    void watch(const Inventory::Watch& wanted) {
        watches_.erase(wanted.id);
        if (wanted.pid <= 0) return;
        // In this order: `open` refuses a process with another start than that of the identity.
        const runtime::ProcessIdentity process = runtime::identify_process(wanted.pid);
        Outcome<runtime::ProcessWatch> opened = refuse(
            Refusal::Code::not_found, fmt::format("no process {} is in its cgroup", wanted.pid),
            "unless it has just ended, run this program in the pid namespace of the engine");
        if (is_in_container(wanted.pid, wanted.id)) {
            opened = runtime::ProcessWatch::open(loop_, process, [this, id = wanted.id] {
                inventory_.process_ended(loop_.now(), id);
                step();
            });
        }
        if (opened) {
            watches_.emplace(wanted.id, *std::move(opened));
            inventory_.watching(wanted.id);
        } else if (!std::exchange(has_warned_, true)) {
            runtime::log::warn("containers",
                               "only the engine reports the end of container {:.12}: {}",
                               safe_text(wanted.id), describe(opened.error()));
        }
    }

    void send(Registrar::Request request) {
        const auto answer_with = [this](Outcome<json::value> answer) {
            // An answer means that it is known, so this asks nothing.
            const std::string overlay = answer ? remote_.overlay().value_or("") : "";
            loop_.post([this, overlay, answer = std::move(answer)] {
                if (!overlay.empty()) inventory_.set_overlay(loop_.now(), overlay);
                if (auto wanted = inventory_.take_wanted()) registrar_.want(*std::move(wanted));
                registrar_.answered(loop_.now(), answer);
                step();
            });
        };
        auto thread = runtime::start_thread(
            [this, answer_with, request = std::move(request), stop = stop_.get_token()] {
                runtime::interrupt_requests_at(stop);
                answer_with(ask_daemon(remote_, request));
            });
        if (!thread) return answer_with(std::unexpected(thread.error()));
        request_ = *std::move(thread);
    }

    Remote& remote_;
    std::string socket_;
    Inventory inventory_;
    Registrar registrar_;
    runtime::Loop loop_;
    runtime::Timer timer_{loop_, [this] { step(); }};
    std::map<std::string, runtime::ProcessWatch> watches_;  ///< By the id of the container.
    bool has_warned_ = false;
    std::stop_source stop_;
    std::jthread request_;  ///< The last, so that it is joined first.
};

struct ContainersCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption engine{this, "--engine SOCKET",
                      "The Unix socket of Docker or Podman; else $DOCKER_HOST, $CONTAINER_HOST, or "
                      "the first of the usual ones that exists.",
                      NotEmpty{}};
    DurationOption linger{
        this,
        "--linger",
        "How long containers stay listed when this program has ended; else a day.",
        {.min = "1s", .max = "1h"}};
    Flag is_dry{this, "--dry-run", "Show what would be listed, and why not; needs no daemon."};

    [[nodiscard]] bool writes() const override { return !*is_dry; }
    Attempt<void> run() override {
        if (*is_json) return fail(ExitCode::usage, "it prints no JSON", "leave out --json");
        // The path marks our instances, so each way to write it must give the same. If it cannot be
        // read, the first connection reports that.
        std::error_code error;
        std::filesystem::path socket = GV_TRY(find_engine());
        if (auto real = std::filesystem::weakly_canonical(socket, error); !error) socket = real;
        if (*is_dry) return show(socket);
        connection.retry_seconds = 0;  // It tries again by itself.
        // A daemon that is away may come; a wrong URL or several overlays stay.
        const auto found = remote.overlay();
        if (!found && found.error().code == ExitCode::usage) return std::unexpected(found.error());
        ContainerDriver(remote, socket, linger.is_given() ? std::optional(*linger) : std::nullopt)
            .run(found.value_or(""));
        runtime::log::flush();
        return {};
    }

private:
    [[nodiscard]] Attempt<std::string> find_engine() const {
        for (std::string named :
             {*engine, console.variable("DOCKER_HOST"), console.variable("CONTAINER_HOST")}) {
            if (named.starts_with("unix://")) named.erase(0, named.find('/') + 2);
            if (named.empty()) continue;
            if (!named.contains("://")) return console.path(named);
            return fail(ExitCode::usage,
                        fmt::format("the engine is named by {}://, not by a Unix socket",
                                    named.substr(0, named.find(':'))),
                        "run this on the engine's host, with --engine /run/docker.sock");
        }
        const std::string own = ::geteuid() == 0 ? "" : console.variable("XDG_RUNTIME_DIR");
        for (const std::string& folder : {own, std::string("/run")}) {
            for (const char* name : {"/docker.sock", "/podman/podman.sock"}) {
                if (!folder.empty() && ::access((folder + name).c_str(), F_OK) == 0)
                    return folder + name;
            }
        }
        return fail(ExitCode::unreachable, "neither Docker nor Podman has a socket in /run",
                    "start Docker or podman.socket, or name the socket with --engine");
    }

    Attempt<void> show(const std::string& socket) const {
        const json::value listed = GV_TRY(attempt(ask_engine(socket, ""), ExitCode::unreachable));
        const std::string overlay = connection.overlay.empty()
                                        ? console.variable(containers::kOverlayVariable)
                                        : connection.overlay;
        std::int64_t bad = 0;
        const containers::Listing listing = containers::read_listing(listed);
        for (const std::string& id : listing.running) {
            const auto inspected = ask_engine(socket, id);
            containers::Container container{.name = id};
            if (inspected) container = containers::read_container(*inspected);
            containers::Container owner = container;
            for (std::size_t left = listing.running.size();
                 left > 0 && !owner.network_owner.empty(); --left)
                owner = containers::read_container(
                    ask_engine(socket, owner.network_owner).value_or(nullptr));
            if (!container.network_owner.empty())
                container = containers::in_network_of(owner, std::move(container));
            const auto specs = inspected ? containers::instances_of(container, socket, overlay)
                                         : std::unexpected(inspected.error());
            std::string text = specs ? "" : "  not listed: " + describe(specs.error()) + "\n";
            if (!specs && specs.error().code != Refusal::Code::not_found) ++bad;
            for (const auto& spec : specs.value_or(std::vector<control::ServiceSpec>())) {
                text += fmt::format("  '{}' as '{}' at {}, port {}; {}\n", spec.id, spec.name,
                                    spec.address.empty() ? "this host" : spec.address, spec.port,
                                    containers::text_of(container.state));
                for (const std::string& tag : spec.tags) text += fmt::format("    tag {}\n", tag);
            }
            console.out << safe_lines(container.name + "\n" + text) << '\n';
        }
        if (bad == 0) return {};
        return fail(ExitCode::failed, fmt::format("{} cannot be listed", counted(bad, "container")),
                    "follow the cures above, and create the containers again");
    }
};

}  // namespace

void add_containers(Commands& commands) {
    commands.add<ContainersCommand>(
        "containers", "List the containers of Docker or Podman as services.", R"(Examples:
  grapevine containers --dry-run
  grapevine containers --engine /run/podman/podman.sock
  docker run -d -p 80 --label grapevine.name=web --label grapevine.check=/ nginx

It runs until SIGTERM. A container is listed if it has the label grapevine.name, or Registrator's
SERVICE_NAME. Further labels begin with 'grapevine.' too: port, tags, check, check.interval,
check.timeout, weight, needs, meta.KEY, network, overlay, ignore. Labels of Traefik become tags.)");
}

}  // namespace grapevine::cli
