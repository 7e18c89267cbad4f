#include <algorithm>
#include <boost/json/serialize.hpp>

#include "cli/commands/service.hpp"
#include "cli/daemon_command.hpp"
#include "control/go_duration.hpp"
#include "control/services.hpp"

// Registers here what the Consul agent of this host has.
namespace grapevine::cli {
namespace {

/// The text between `before`, with which it begins, and the first `after`; else empty.
std::string text_between(std::string_view text, std::string_view before, std::string_view after) {
    const std::size_t end = text.find(after, before.size());
    if (!text.starts_with(before) || end == std::string_view::npos) return {};
    return std::string(text.substr(before.size(), end - before.size()));
}

/// A check of Consul as one of ours. Consul's agent leaves the definition empty, but the output of
/// a check that got an answer names its target.
Attempt<json::object> imported_check(const json::value& given) {
    const json::value& definition = value_at(given, "Definition");
    const std::string output = text_at(given, "Output");
    std::string method = text_at(definition, "Method");
    std::string url = text_at(definition, "HTTP");
    std::string address = text_at(definition, "TCP");
    std::string grpc = text_at(definition, "GRPC");
    const std::string type = text_at(given, "Type");
    // An application or a script can write any output.
    const bool is_probe = type == "http" || type == "tcp" || type == "grpc";
    if (is_probe && url.empty() && address.empty() && grpc.empty()) {
        method = text_between(output, "HTTP ", " ");
        url = text_between(output, fmt::format("HTTP {} ", method), ": ");
        address = text_between(output, "TCP connect ", ": ");
        grpc = text_between(output, "gRPC check ", ": ");
    }
    const std::string target = url + address + grpc;
    if (target.empty()) {
        const std::string id = text_at(given, "CheckID");
        if (is_probe) {
            return fail(ExitCode::failed,
                        fmt::format("Consul does not show the target of the check '{}'", id),
                        "import it while the check passes, or with --tcp");
        }
        return fail(ExitCode::failed,
                    fmt::format("the check '{}' of type '{}' cannot be copied", id, type),
                    "import it with --tcp, or let the application register here");
    }
    json::object check;
    check["type"] = url.empty() ? (grpc.empty() ? "tcp" : "grpc") : "http";
    check["target"] = target.starts_with(':') ? "127.0.0.1" + target : target;
    if (truth_at(definition, "GRPCUseTLS")) check["tls"] = true;
    if (!method.empty()) check["method"] = method;
    // Older agents show neither; 0 means our default.
    const std::uint64_t interval_ms =
        control::parse_go_duration_ms(text_at(given, "Interval")).value_or(0);
    const std::uint64_t timeout_ms =
        control::parse_go_duration_ms(text_at(given, "Timeout")).value_or(0);
    check["interval_ms"] = interval_ms;
    check["timeout_ms"] = timeout_ms == 0 ? interval_ms : std::min(timeout_ms, interval_ms);
    return check;
}

/// Those of these fields that `from` has.
json::object fields_of(const json::value& from, std::initializer_list<std::string_view> names) {
    json::object fields;
    for (const std::string_view name : names) {
        if (const json::value& value = value_at(from, name); !value.is_null()) fields[name] = value;
    }
    return fields;
}

/// As it was registered with Consul, as far as that shows. `ours`: of `imported_check`.
json::object check_registration(const json::value& given, const json::value& ours) {
    json::object check = fields_of(given, {"CheckID", "Name", "Notes"});
    const std::string type = text_at(ours, "type");
    if (type == "grpc") {
        check["GRPC"] = text_at(ours, "target");
        check["GRPCUseTLS"] = truth_at(ours, "tls");
    } else {
        check[type == "http" ? "HTTP" : "TCP"] = text_at(ours, "target");
        check["Method"] = text_at(ours, "method");
    }
    const std::int64_t interval_ms = number_at(ours, "interval_ms");
    check["Interval"] = interval_ms > 0 ? fmt::format("{}ms", interval_ms)
                                        : fmt::format("{}ms", control::kCheckIntervalMs);
    const std::string timeout = text_at(given, "Timeout");
    if (control::parse_go_duration_ms(timeout).value_or(0) > 0) check["Timeout"] = timeout;
    return check;
}

struct ImportedChecks {
    json::array ours{};
    json::array registrations{};
    bool needs_tcp = false;  ///< In the place of those that cannot be copied.
};

std::string import_table(const json::value& answer, const Paint& paint) {
    const Show checks = [](const json::value& service, const Paint&) {
        std::string text;
        for (const json::value& check : items_at(service, "checks")) {
            text += fmt::format("{}{} {}", text.empty() ? "" : ", ", text_at(check, "type"),
                                text_at(check, "target"));
        }
        return safe_text(text);
    };
    return table_of(items_at(answer, "services"),
                    {{"ID", "/id"},
                     {"NAME", "/name"},
                     {"PORT", "/port", kRight},
                     {"CHECKS", "", {}, checks, kFlowing}},
                    paint);
}

struct ServiceImport : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption names{this, "names NAME", "Only the services with these names. Default: all."};
    TextOption consul{this, "--consul URL", "The Consul agent of this host.", kRequired};
    Flag has_tcp{this, "--tcp", "Check the port instead of checks that cannot be copied."};
    Flag is_dry_run{this, "--dry-run", "Show what would be registered, and change nothing."};

    [[nodiscard]] bool writes() const override { return !*is_dry_run; }
    Attempt<void> run() override {
        const json::object services = GV_TRY(ask_consul("/v1/agent/services"));
        const json::object checks = GV_TRY(ask_consul("/v1/agent/checks"));
        for (const std::string& name : *names) {
            const auto is_it = [&](const auto& entry) {
                return text_at(entry.value(), "Service") == name;
            };
            if (std::ranges::any_of(services, is_it)) continue;
            return fail(ExitCode::not_found,
                        fmt::format("this Consul agent shows no service '{}'", name),
                        kWhereServicesAre);
        }
        if (services.empty())
            return fail(ExitCode::not_found, "this Consul agent shows no services",
                        kWhereServicesAre);
        json::array imported;
        for (const auto& entry : services) {
            if (!names->empty() &&
                std::ranges::count(*names, text_at(entry.value(), "Service")) == 0)
                continue;
            auto body = import_one(entry.value(), checks);
            if (body) {
                imported.push_back(*std::move(body));
                continue;
            }
            Failure& failure = body.error();
            if (failure.code == ExitCode::unreachable) return std::unexpected(failure);
            failure.message = fmt::format("'{}' is not imported: {}", std::string_view(entry.key()),
                                          failure.message);
            console.err << describe(failure);
            exit_code = 1;
        }
        warn_of_losses(checks, imported);
        return print(json::object{{"services", std::move(imported)}}, import_table);
    }

private:
    static constexpr const char* kWhereServicesAre =
        "run this on the host of the service; if Consul has ACLs, set CONSUL_HTTP_TOKEN";

    void warn_of_losses(const json::object& checks, const json::array& imported) const {
        bool lacks_interval = false;
        for (const auto& entry : checks) {
            const std::string service = text_at(entry.value(), "ServiceID");
            const auto is_it = [&](const json::value& each) {
                return text_at(each, "id") == service;
            };
            if (service.empty() && entry.key() != "_node_maintenance") {
                console.err << fmt::format(
                    "warning: the check '{}' of the node is not copied; put its definition into "
                    "services.d\n",
                    safe_text(std::string(entry.key())));
            }
            lacks_interval |=
                std::ranges::any_of(imported, is_it) && text_at(entry.value(), "Interval").empty();
        }
        if (!lacks_interval) return;
        console.err << fmt::format(
            "warning: this Consul does not show the intervals and timeouts of checks; the copies "
            "run every {} s\n",
            control::kCheckIntervalMs / 1000);
    }

    Attempt<json::object> ask_consul(std::string_view path) const {
        std::string url = consul->contains("://") ? *consul : "http://" + *consul;
        if (url.ends_with('/')) url.pop_back();
        url += path;
        runtime::HttpClientOptions options;
        options.ca_file = GV_TRY(console.path(console.variable("CONSUL_CACERT")));
        options.cure_when_absent = "name the address of a running Consul agent with --consul";
        runtime::HttpHeaders headers;
        const std::string token = console.variable("CONSUL_HTTP_TOKEN");
        if (!token.empty()) headers.push_back({"x-consul-token", token});
        const auto answer =
            GV_TRY(attempt(runtime::HttpClient(options).request("GET", url, headers)));
        json::value document = json_or_null(answer.body);
        if (answer.status == 200 && document.is_object()) return std::move(document.get_object());
        return fail(
            ExitCode::failed,
            fmt::format("{} answers {}: {}", url, answer.status, shortened(safe_text(answer.body))),
            answer.status == 403 ? "set CONSUL_HTTP_TOKEN to a token that may read services"
                                 : options.cure_when_absent);
    }

    /// Never fewer checks than in Consul: the instance would be listed while it fails.
    Attempt<ImportedChecks> checks_of(const std::string& id, const json::object& all) const {
        ImportedChecks checks;
        for (const auto& entry : all) {
            if (entry.key() == "_node_maintenance" || entry.key() == "_service_maintenance:" + id) {
                return fail(ExitCode::failed, "it is in maintenance",
                            "import it when that has ended");
            }
            if (text_at(entry.value(), "ServiceID") != id) continue;
            auto check = imported_check(entry.value());
            if (!check && !*has_tcp) return std::unexpected(check.error());
            checks.needs_tcp |= !check;
            if (!check) continue;
            checks.registrations.push_back(check_registration(entry.value(), *check));
            checks.ours.push_back(*std::move(check));
        }
        if (checks.needs_tcp) checks.ours.push_back(json::object{{"type", "tcp"}});
        return checks;
    }

    Attempt<json::object> import_one(const json::value& service, const json::object& checks) {
        if (!text_at(service, "Kind").empty()) {
            return fail(ExitCode::failed, "it is a part of Consul's service mesh",
                        "name the services to import");
        }
        const std::string id = text_at(service, "ID");
        const ImportedChecks copied = GV_TRY(checks_of(id, checks));
        json::object body;
        body["checks"] = copied.ours;
        body["id"] = id;
        body["name"] = text_at(service, "Service");
        body["address"] = text_at(service, "Address");
        body["port"] = number_at(service, "Port");
        body["tags"] = items_at(service, "Tags");
        body["weight"] =
            std::max<std::int64_t>(number_at(value_at(service, "Weights"), "Passing"), 1);
        if (const json::value& meta = value_at(service, "Meta"); meta.is_object())
            body["metadata"] = meta;
        json::object registration =
            fields_of(service, {"ID", "Address", "Port", "Tags", "Meta", "Weights",
                                "EnableTagOverride", "TaggedAddresses", "Locality"});
        registration["Name"] = text_at(service, "Service");
        registration["Checks"] = copied.registrations;
        GV_TRY_VOID(remote.send("POST", "/service-imports",
                                json::object{{"registration", json::serialize(registration)},
                                             {"tcp", copied.needs_tcp},
                                             {"dry_run", *is_dry_run}}));
        return body;
    }
};

}  // namespace

void add_service_import(Commands& family) {
    family.add<ServiceImport>("import", "Copy the services of this host from Consul.", R"(Examples:
  grapevine service import --consul http://127.0.0.1:8500 --dry-run
  grapevine service import web db --consul http://127.0.0.1:8500

It reads CONSUL_HTTP_TOKEN and CONSUL_CACERT, and changes nothing in Consul. The exit code is 1 if
a service was left out.)");
}

}  // namespace grapevine::cli
