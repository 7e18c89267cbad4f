#include "cli/commands/service_trial.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>
#include <vector>

#include "cli/limits.hpp"
#include "cli/views/service_view.hpp"
#include "control/choice/wishes.hpp"
#include "control/services_lookup.hpp"
#include "runtime/http/probe.hpp"
#include "runtime/net/resolver.hpp"

namespace grapevine::cli {
namespace {

constexpr Duration kTrialTime = std::chrono::seconds(2);

struct TrialStep {
    std::string target;  ///< A name, or an address with a port.
    std::string host{};  ///< Of the instance. Empty: the target is only looked up.
    Outcome<std::vector<Endpoint>> addresses = refuse(Refusal::Code::busy, "no answer in time", "");
    Outcome<void> connection = refuse(Refusal::Code::busy, "no answer in time", "");
};

void run_trial_steps(std::vector<TrialStep>& steps) {
    if (steps.empty()) return;
    runtime::Loop loop;
    runtime::Resolver resolver;
    std::size_t running = steps.size();
    const auto end_one = [&] {
        if (--running == 0) loop.stop();
    };
    for (TrialStep& step : steps) {
        const auto connect = [&](Outcome<std::vector<Endpoint>> addresses) {
            step.addresses = std::move(addresses);
            if (!step.addresses || step.host.empty()) return end_one();
            runtime::probe_tcp(loop, *step.addresses, kTrialTime, runtime::Handshake::half,
                               [&](Outcome<void> connection) {
                                   step.connection = std::move(connection);
                                   end_one();
                               });
        };
        if (const auto endpoint = Endpoint::parse(step.target)) {
            connect(std::vector{*endpoint});
        } else {
            resolver.resolve(step.host.empty() ? step.target + ":1" : step.target, loop, connect);
        }
    }
    loop.run_for(kTrialTime);
}

// -- The name --

/// Empty if the daemon serves no DNS.
Attempt<std::string> name_to_try(Remote& remote, const std::string& service) {
    const json::value info = GV_TRY(remote.get("/v1/info"));
    if (items_at(info, "dns_domains").empty()) return std::string();
    const json::value all = GV_TRY(remote.get("/v1/overlays"));
    std::string overlay;
    if (items_at(all, "overlays").size() > 1)
        overlay = control::dns_label(GV_TRY(remote.overlay())) + '.';
    return fmt::format("{}.service.{}{}", control::dns_label(service), overlay,
                       safe_text(text_of(items_at(info, "dns_domains").front())));
}

std::string tried_name_lines(const TrialStep& step) {
    if (!step.addresses) {
        return wrapped("  name: ", fmt::format("FAILED: {} does not resolve: {}", step.target,
                                               safe_text(step.addresses.error().message))) +
               wrapped("  cure: ", "if your program uses DNS, run: grapevine dns enable");
    }
    const std::size_t more = step.addresses->size() - 1;
    return wrapped("  name: ", fmt::format("{} resolves to {}{}", step.target,
                                           ip_to_string(step.addresses->front()),
                                           more > 0 ? fmt::format(" and {} more", more) : ""));
}

// -- The ports --

/// First those that this host uses. The address of a dead host may belong to another machine.
std::vector<TrialStep> ports_to_try(const json::value& answer, const json::value& state) {
    std::set<std::pair<std::string, std::string>> with_tcp;
    for (const json::value& each : items_at(state, "instances")) {
        if (truth_at(each, "is_tcp"))
            with_tcp.emplace(text_at(each, "host_id"), text_at(each, "instance"));
    }
    std::vector<TrialStep> steps;
    const auto add = [&](const json::value& row) {
        const std::string wish = text_at(value_at(row, "metadata"), control::kWhenSilentKey);
        if (wish != "keep" && wish != "drop" &&
            with_tcp.contains({text_at(row, "host_id"), text_at(row, "id")}))
            steps.push_back({show_address(row, Paint(false)), safe_text(text_at(row, "host"))});
    };
    for (const json::value& row : items_at(answer, "instances")) add(row);
    for (const json::value& row : items_at(answer, "missing")) {
        const std::string status = text_at(row, "status");
        if ((status == "passing" || status == "warning") && text_at(row, "host_status") == "alive")
            add(row);
    }
    return steps;
}

/// What has happened, and its cure.
std::pair<std::string, std::string> port_failure_of(const TrialStep& step) {
    if (!step.addresses) {
        return {"does not resolve: " + safe_text(step.addresses.error().message),
                "register the instance with an IP address, or with a name that this host knows"};
    }
    const Refusal& failure = step.connection.error();
    if (failure.code == Refusal::Code::not_found) {
        return {"refuses connections",
                "let the program listen at that address, and not only on localhost; 'ss -ltn' on "
                "its host shows that. If it does, open the port in the firewall"};
    }
    return {failure.code == Refusal::Code::busy ? "does not answer"
                                                : "is out of reach: " + safe_text(failure.message),
            "open the port in the firewalls between the two hosts, and check the route"};
}

std::string tried_port_lines(const std::vector<TrialStep>& steps, std::size_t untried) {
    if (steps.empty())
        return wrapped("  ports: ", "not tried: none is known to be TCP and allows probes");
    std::string failures;
    std::set<std::string> cures;
    std::size_t accepted = steps.size();
    for (const TrialStep& step : steps) {
        if (step.connection) continue;
        --accepted;
        const auto [what, cure] = port_failure_of(step);
        failures +=
            wrapped("  port: ", fmt::format("FAILED: {} on {} {}", step.target, step.host, what));
        cures.insert(cure);
    }
    for (const std::string& cure : cures) failures += wrapped("  cure: ", cure);
    return fmt::format("  ports: {} of {} accepted a connection{}\n{}", accepted, steps.size(),
                       untried > 0 ? fmt::format("; {} more not tried", untried) : "", failures);
}

}  // namespace

std::string try_service(Remote& remote, const std::string& name, const json::value& answer,
                        const json::value& state) {
    // The table says why, and the daemon would take our lookup for a caller that gets nothing.
    if (items_at(answer, "instances").empty()) return {};
    std::vector<TrialStep> steps = ports_to_try(answer, state);
    const std::size_t untried = steps.size() - std::min(steps.size(), kPortsTriedMax);
    steps.resize(steps.size() - untried);
    const auto in_dns = name_to_try(remote, name);
    const bool has_name = in_dns && !in_dns->empty();
    if (has_name) steps.insert(steps.begin(), TrialStep{*in_dns});
    run_trial_steps(steps);

    std::string lines = "\nfrom this host:\n";
    if (has_name) {
        lines += tried_name_lines(steps.front());
        steps.erase(steps.begin());
    } else {
        lines += wrapped("  name: ", in_dns ? "DNS is off; to use names, run: grapevine dns enable"
                                            : "not tried: " + safe_text(in_dns.error().message));
    }
    return lines + tried_port_lines(steps, untried);
}

}  // namespace grapevine::cli
