#include "cli/commands/service.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "base/text/shorten.hpp"
#include "cli/daemon_command.hpp"
#include "cli/reader_wait.hpp"
#include "cli/views/service_view.hpp"
#include "control/choice/wishes.hpp"
#include "control/limits.hpp"
#include "daemon/settings/config_values.hpp"
#include "runtime/clock.hpp"

// What runs where, and whether it works.
namespace grapevine::cli {

// -- What registering commands have in common --

ServiceOptions::ServiceOptions(Command* command)
    : id(command, "--id ID", "Unique on this host. Default: the name."),
      address(command, "--address ADDRESS", "Where it listens. Default: the host's address."),
      port(command, "-p,--port PORT", "Where it listens.", Range{0, 65'535}),
      tags(command, "--tag TAG", "A tag. May be repeated."),
      metadata(command, "--meta KEY=VALUE", "More about it. May be repeated."),
      weight(command, "--weight N", "Its share of requests.", Preset{1}, Range{1, 65'535}),
      needs(command, "--needs N", "With fewer available instances the service has a problem.",
            Range{0, 10'000}),
      policy(command, "--policy POLICY",
             "Which instances readers use: all, near, local, or an order such as "
             "tag:primary,tag:standby."),
      is_external(command, "--external",
                  "It runs at --address; this host is one of those that check it."),
      fails_open(command, "--fail-open", "If the checks of all instances fail, use it anyway."),
      when_silent(command, "--when-silent WHAT",
                  "What readers do while its daemon is silent. Default: ask its port.",
                  Choices{"ask", "prefer", "keep", "drop"}),
      is_optional(command, "--optional", "The loss of the service is only a warning."),
      role_check(command, "--role-check NAME",
                 "This check, such as http, passes only on the primary. Where it fails, the "
                 "instance is a standby."),
      http(command, "--http PATH", "Check: GET this path answers with 2xx. May be repeated."),
      has_tcp(command, "--tcp", "Check: the port accepts connections."),
      has_grpc(command, "--grpc", "Check: the health service of gRPC says that it is serving."),
      grpc_service(command, "--grpc-service NAME", "The same check, of this gRPC service."),
      has_grpc_tls(command, "--grpc-tls", "The same check, with TLS."),
      ttl(command, "--ttl", "Check: 'service report' is called this often, as 30s."),
      interval(command, "--interval", "Between two runs of a check.", {.preset = "2s"}),
      timeout(command, "--check-timeout", "Of one run.", {.preset = "1s"}),
      rise(command, "--rise N", "Good results until it passes.", Preset{2}, Range{1, 100}),
      fall(command, "--fall N", "Bad results until it is critical.", Preset{3}, Range{1, 100}) {}

Attempt<json::object> ServiceOptions::body(const std::string& name) const {
    json::object body{{"name", name}, {"port", *port}, {"weight", *weight}};
    if (!address->empty()) body["address"] = *address;
    if (*needs > 0) body["needs"] = *needs;
    if (!policy->empty()) body["policy"] = *policy;
    if (*is_external) body["external"] = true;
    if (!tags->empty()) body["tags"] = json::array(tags->begin(), tags->end());
    json::object entries = GV_TRY(object_of(*metadata, "write it as --meta path=/api"));
    if (*fails_open) entries[control::kFailOpenKey] = "true";
    if (!when_silent->empty()) entries[control::kWhenSilentKey] = *when_silent;
    if (*is_optional) entries[control::kOptionalKey] = "true";
    if (!role_check->empty()) entries[control::kRoleCheckKey] = *role_check;
    if (!entries.empty()) body["metadata"] = std::move(entries);
    const std::int64_t interval_ms = interval.ms();
    const std::int64_t timeout_ms = timeout.ms();
    const json::object rules{{"interval_ms", interval_ms},
                             {"timeout_ms", std::min(timeout_ms, interval_ms)},
                             {"rise", *rise},
                             {"fall", *fall}};
    json::array checks;
    for (const std::string& path : *http) {
        json::object check = rules;
        check["type"] = "http";
        check["target"] = path;
        checks.push_back(std::move(check));
    }
    if (*has_tcp) {
        json::object check = rules;
        check["type"] = "tcp";
        checks.push_back(std::move(check));
    }
    if (*has_grpc || *has_grpc_tls || !grpc_service->empty()) {
        json::object check = rules;
        check["type"] = "grpc";
        if (!grpc_service->empty()) check["target"] = "/" + *grpc_service;
        if (*has_grpc_tls) check["tls"] = true;
        checks.push_back(std::move(check));
    }
    if (ttl.is_given()) {
        checks.push_back(json::object{{"type", "ttl"}, {"ttl_ms", ttl.ms()}});
    }
    body["checks"] = std::move(checks);
    return body;
}

Texts ServiceOptions::arguments() const {
    Texts words;
    const auto add = [&](const char* option, const std::string& value, const char* usual = "") {
        if (value != usual) words.push_back(fmt::format("{}={}", option, value));
    };
    add("--id", *id);
    add("--address", *address);
    add("--port", std::to_string(*port), "0");
    for (const std::string& tag : *tags) add("--tag", tag);
    for (const std::string& entry : *metadata) add("--meta", entry);
    add("--weight", std::to_string(*weight), "1");
    add("--needs", std::to_string(*needs), "0");
    add("--policy", *policy);
    if (*is_external) words.emplace_back("--external");
    if (*fails_open) words.emplace_back("--fail-open");
    add("--when-silent", *when_silent);
    if (*is_optional) words.emplace_back("--optional");
    add("--role-check", *role_check);
    for (const std::string& path : *http) add("--http", path.empty() ? "/" : path);
    if (*has_tcp) words.emplace_back("--tcp");
    if (*has_grpc) words.emplace_back("--grpc");
    add("--grpc-service", *grpc_service);
    if (*has_grpc_tls) words.emplace_back("--grpc-tls");
    add("--ttl", ttl.text(), "0s");
    add("--interval", interval.text(), "2s");
    add("--check-timeout", timeout.text(), "1s");
    add("--rise", std::to_string(*rise), "2");
    add("--fall", std::to_string(*fall), "3");
    return words;
}

Attempt<void> prefer_socket(Remote& remote) {
    const Attempt<bool> used = remote.use_socket();
    if (!used) return std::unexpected(used.error());
    return {};
}

Attempt<void> check_awake(Connection connection, const Console& console) {
    connection.timeout_seconds = std::min(connection.timeout_seconds, kAwakeSeconds);
    connection.retry_seconds = 0;
    const auto answer = Remote(connection, console).get("/v1/health");
    if (answer || answer.error().code != ExitCode::timed_out) return {};
    return std::unexpected(answer.error());
}

Attempt<json::value> register_program(Remote& remote, const std::string& id, json::object body) {
    body["id"] = id;
    return remote.send("POST", "/services", body);
}

std::string service_path(const std::string& id) {
    return "/services/" + percent_encoded(id);
}

namespace {

struct ServiceRegister : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "Of the service: the same for all instances.", kRequired};
    ServiceOptions options{this};
    NumberOption pid{this, "--pid PID", "Check: this process runs. Needs the daemon's Unix socket.",
                     Range{1, INT32_MAX}};
    Flag is_kept{this, "--keep",
                 "With --pid: run as long as it, and register whenever the daemon lacks it."};
    TextOption unit{this, "--unit UNIT", "With --keep, in this unit: follow its main process."};
    IfAwake if_awake{this};

    Attempt<void> run() override {
        const std::string& id = options.id->empty() ? *name : *options.id;
        json::object body = GV_TRY(options.body(*name));
        if (*is_kept && *pid == 0 && unit->empty()) {
            return fail(ExitCode::usage, "--keep needs a process",
                        "name it with --pid PID or --unit UNIT");
        }
        if (*if_awake && !*is_kept) GV_TRY_VOID(check_awake(connection, console));
        if (*pid == 0 && !*is_kept)
            return print(GV_TRY(remote.send("PUT", service_path(id), body)), local_service_page);
        body["checks"].as_array().push_back(
            json::object{{"type", "process"}, {"target", std::to_string(*pid)}});
        body["id"] = id;
        if (*is_kept)
            return keep_registered(connection, console, std::move(body),
                                   static_cast<std::int64_t>(*pid), *unit);
        // Without the socket, the daemon's refusal says what is needed.
        GV_TRY_VOID(prefer_socket(remote));
        return print(GV_TRY(register_program(remote, id, std::move(body))), local_service_page);
    }
};

/// A command about an instance of this host.
struct ServiceIdCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption id{this, "id ID", "The id of an instance on this host.", kRequired};
};

struct ServiceDeregister : ServiceIdCommand {
    using ServiceIdCommand::ServiceIdCommand;

    IfAwake if_awake{this};
    OrUnit unit{this};

    Attempt<void> run() override {
        if (*if_awake) GV_TRY_VOID(check_awake(connection, console));
        const std::string meant = GV_TRY(id_in_unit(remote, console, *id, *unit));
        GV_TRY_VOID(remote.remove(service_path(meant)));
        if (meant != *id) return {};
        // Each request removes one of the programs that answer to the id. With a port it means one.
        if (parse_number<std::uint16_t>(id->substr(id->rfind('-') + 1))) return {};
        for (std::size_t count = 1; count < kServicesMax; ++count) {
            auto removed = remote.remove(service_path(*id));
            if (!removed && removed.error().code == ExitCode::not_found) break;
            if (!removed) return removed;
        }
        return {};
    }
};

struct ServiceCheckNow : ServiceIdCommand {
    using ServiceIdCommand::ServiceIdCommand;
    Attempt<void> run() override {
        const json::value service = GV_TRY(remote.send_bytes("POST", service_path(*id) + "/check"));
        const std::string status = text_at(service, "status");
        if (status != "passing" && status != "warning") exit_code = 1;
        return print(service, local_service_page);
    }
};

struct ServiceResults : ServiceIdCommand {
    using ServiceIdCommand::ServiceIdCommand;

    TextOption host{this, "--host MEMBER", "The host of the instance. Default: this one."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        std::string path = "/local-services/" + percent_encoded(*id);
        if (!host->empty()) add_query(path, "host", *host);
        const json::value answer = GV_TRY(remote.get(path));
        GV_TRY_VOID(print(answer, local_service_page));
        const auto is_cut = [](const json::value& check) {
            const json::array& history = items_at(check, "history");
            return !history.empty() && text_at(history.back(), "output") == kCutMark;
        };
        // Only the JSON shows the history.
        if (*is_json && !host->empty() && std::ranges::any_of(items_at(answer, "checks"), is_cut)) {
            console.err << fmt::format(
                "warning: the history of the checks is cut; for all of it, run this command on {} "
                "without --host\n",
                safe_text(*host));
        }
        return {};
    }
};

struct ServiceReportStatus : ServiceIdCommand {
    using ServiceIdCommand::ServiceIdCommand;

    TextOption status{this, "--status STATUS", "How it is.", Preset{"passing"},
                      Choices{"passing", "warning", "critical"}};
    TextOption output{this, "--output TEXT", "An explanation for people."};

    Attempt<void> run() override {
        return print(GV_TRY(remote.send("POST", service_path(*id) + "/report",
                                        json::object{{"status", *status}, {"output", *output}})));
    }
};

struct ServiceWait : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "The name of a service.", kRequired};
    NumberOption count{this, "-n,--count N", "How many instances.", Preset{1}, Range{1, 20'000}};
    DurationOption timeout{
        this, "--timeout", "How long to wait.", {.preset = "1m", .takes_plain_seconds = true}};
    Flag has_readers{this, "--readers", "Also until its readers have these instances."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const std::int64_t wait_ms = timeout.ms();
        const runtime::SteadyClock clock;
        const Instant end = clock.now() + std::chrono::milliseconds(wait_ms);
        connection.timeout_seconds += static_cast<double>(wait_ms) / 1000;
        const json::value answer =
            GV_TRY(remote.get(fmt::format("{}?want={}&wait_ms={}", service_path(*name), *count,
                                          std::min<std::int64_t>(wait_ms, 600'000))));
        const std::size_t found = items_at(answer, "instances").size();
        if (found >= *count && *has_readers) {
            GV_TRY_VOID(
                check_confirmed(await_readers(connection, console, *name, {},
                                              (end - clock.now()) / std::chrono::milliseconds(1)),
                                console));
        }
        if (found >= *count) {
            return print(answer, [](const json::value& service, const Paint& paint) {
                return instances_table(instance_rows(service, nullptr), paint);
            });
        }
        return fail(ExitCode::timed_out,
                    fmt::format("{} of {} instances of '{}' are available", found, *count, *name),
                    fmt::format("'grapevine service show {}' says why others are not", *name));
    }
};

struct ServiceWatch : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "The name of a service. Default: all."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        GV_TRY_VOID(remote.follow({
            .path =
                [this](const std::string& cursor) {
                    std::string path = "/events?events=0";
                    add_query(path, "service", name->empty() ? "*" : *name);
                    add_query(path, cursor.empty() ? "from" : "cursor",
                              cursor.empty() ? "now" : cursor);
                    return path;
                },
            .take =
                [this](const ServerEvent& event) {
                    console.out << (*is_json ? json_line(event.data) : line_of(event));
                    return true;
                },
        }));
        return {};
    }

private:
    [[nodiscard]] std::string line_of(const ServerEvent& event) const {
        const Paint paint = console.out_paint();
        if (event.kind == "missed") return paint(Style::bad, "some changes are missing here\n");
        if (event.kind != "service") return {};
        const json::value item = json_or_null(event.data);
        const json::value& instance = value_at(item, "instance");
        const bool is_gone = text_at(item, "kind") == "removed";
        const std::string reason = safe_text(text_at(instance, "reason"));
        return fmt::format(
            "{}  {}  {} on {}  {}{}{}\n", format_wall_time(number_at(item, "seen_at_ms")),
            safe_text(text_at(instance, "name")), safe_text(text_at(instance, "id")),
            safe_text(text_at(instance, "host")), show_address(instance, paint),
            is_gone ? "  " + paint(Style::bad, "removed")
                    : "  " + show_instance_status(value_at(instance, "status"), paint),
            reason.empty() || is_gone ? "" : ": " + reason);
    }
};

}  // namespace

void add_service(Commands& commands) {
    Commands family = commands.add_family("service",
                                          "Services: what runs where, and whether it "
                                          "works.");
    family.add<ServiceRegister>("register", "Register an instance on this host.", R"(Examples:
  grapevine service register web --port 8080 --http /health
  grapevine service register web --id web-2 --port 8081 --tcp --tag blue
  grapevine service register db --port 5432 --tcp --needs 2
  grapevine service register job --ttl 1m          the job calls: grapevine service report job)");
    add_service_run(family);
    add_service_unit(family);
    add_service_import(family);
    family.add<ServiceDeregister>("deregister", "Remove an instance of this host.", R"(Examples:
  grapevine service deregister web-2)");
    add_service_lists(family);
    family.add<ServiceWatch>("watch", "Print changes when they arrive.", R"(Examples:
  grapevine service watch web)");
    family.add<ServiceWait>("wait", "Wait until instances are available.", R"(Examples:
  grapevine service wait db && ./start
  grapevine service wait web --count 3 --timeout 5m
  grapevine service wait web --count 2 --readers   between two hosts of a deploy)");
    family.add<ServiceCheckNow>("check", "Run the checks of an instance now.", R"(Examples:
  grapevine service check web

The exit code is 1 if it is not available.)");
    family.add<ServiceResults>("results", "Show the last results of an instance's checks.",
                               R"(Examples:
  grapevine service results web
  grapevine service results web --host beta        of another host)");
    family.add<ServiceReportStatus>("report", "Report how an instance is.", R"(Examples:
  grapevine service report job
  grapevine service report job --status critical --output "no disk")");
    add_service_drain(family);
}

}  // namespace grapevine::cli
