#include <functional>
#include <thread>
#include <vector>

#include "base/nearest.hpp"
#include "cli/commands/service.hpp"
#include "cli/commands/service_trial.hpp"
#include "cli/daemon_command.hpp"
#include "cli/limits.hpp"
#include "cli/views/service_view.hpp"

// The lists of services and instances, with what is wrong with them.
namespace grapevine::cli {

namespace {

/// Null if the daemon refuses: the list is right without it.
json::value status_or_null(Remote& remote, const std::string& path, const Console& console) {
    auto status = remote.get(path);
    if (status) return *std::move(status);
    console.err << fmt::format("warning: crashes and reasons are missing below: {}\n",
                               safe_text(status.error().message));
    return nullptr;
}

struct ServiceList : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    Flag is_here{this, "--here", "The instances of this host."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        if (*is_here) return print(GV_TRY(remote.get("/local-services")), local_services_table);
        return print(
            GV_TRY(remote.get("/services")), [this](const json::value& answer, const Paint& paint) {
                return services_table(answer, status_or_null(remote, "/status", console), paint);
            });
    }
};

bool has_failing_checks(const json::value& row) {
    const std::string status = text_at(row, "status");
    const std::string host = text_at(row, "host_status");
    return (status == "critical" || status == "warning" || status == "starting") &&
           (host == "alive" || host == "suspect");
}

void ask_for_outputs(Remote remote, json::value& row) {
    std::string path = "/local-services/" + percent_encoded(text_at(row, "id"));
    if (!truth_at(row, "is_own")) {
        add_query(path, "host", text_at(row, "host"));
        add_query(path, "host_id", text_at(row, "host_id"));
    }
    const auto local = remote.get(path);
    if (local) {
        add_check_outputs(row, *local);
    } else {
        add_note(row,
                 fmt::format("no output from {}: {}", text_at(row, "host"), local.error().message));
    }
}

std::string policy_lines(const json::value& answer) {
    std::string lines;
    for (const char* key : {"policy", "failover"}) {
        const std::string text = safe_text(text_at(answer, key));
        if (!text.empty()) lines += wrapped(fmt::format("{}: ", key), text);
    }
    return lines;
}

struct ServiceShow : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "The name of a service.", kRequired};
    ListOption tags{this, "--tag TAG", "Only instances with this tag. May be repeated."};
    Flag is_near{this, "--near", "The nearest hosts first."};
    TextOption policy{this, "--policy POLICY", "Choose by this policy; none: as all hosts agree."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        std::string path = service_path(*name);
        for (const std::string& tag : *tags) add_query(path, "tag", tag);
        if (*is_near) add_query(path, "near", "1");
        if (!policy->empty()) add_query(path, "policy", *policy);
        const json::value listed = GV_TRY(remote.get(path));
        std::string trial;
        GV_TRY_VOID(print(listed, [&](const json::value& answer, const Paint& paint) {
            const json::value state =
                status_or_null(remote, "/status" + service_path(*name), console);
            const std::string table = instances_table(explained_rows(answer, state), paint);
            trial = try_service(remote, *name, answer, state);
            return policy_lines(answer) + table;
        }));
        // Scripts read the rows of the table from a pipe.
        console.out.flush();
        (console.is_out_terminal ? console.out : console.err) << trial;
        return {};
    }

private:
    void report_no_instance(const json::value& state) {
        console.err << "no instance is known; see: grapevine service list\n";
        if (number_at(state, "needs") > 0 || text_at(state, "state") == "down") {
            console.err << "the service is expected; for its maintenance or outage, see: grapevine "
                           "status\n";
            return;
        }
        // If the list is refused, that command says why.
        const json::value all = remote.get("/services").value_or(json::value());
        Texts names;
        for (const json::value& each : items_at(all, "services"))
            names.push_back(text_at(each, "name"));
        const std::vector<std::string_view> known(names.begin(), names.end());
        if (const auto nearest = nearest_name(*name, known); nearest && *nearest != *name)
            console.err << fmt::format("did you mean {}?\n", safe_text(*nearest));
    }

    json::array explained_rows(const json::value& answer, const json::value& state) {
        json::array rows = instance_rows(answer, state);
        // The tags of an instance that is listed no more are unknown.
        while (!tags->empty() && !rows.empty() && truth_at(rows.back(), "is_unlisted")) {
            rows.pop_back();
        }
        if (rows.empty()) report_no_instance(state);
        if (std::ranges::any_of(items_at(state, "instances"), [](const json::value& each) {
                return text_at(each, "state") == "lost" && !truth_at(each, "is_tcp");
            })) {
            console.err << "ports behind a silent daemon are tested by TCP; a service that has "
                           "only UDP needs --when-silent keep\n";
        }
        // All at once: the daemon waits two seconds for a silent host. Each thread has its own
        // copy of `remote` and its own row.
        std::vector<std::jthread> askers;
        std::int64_t unasked = 0;
        for (json::value& row : rows) {
            if (!has_failing_checks(row)) continue;
            if (askers.size() < kInstancesAskedMax) {
                askers.emplace_back(ask_for_outputs, remote, std::ref(row));
            } else {
                ++unasked;
            }
        }
        askers.clear();
        if (unasked > 0) {
            console.err << fmt::format(
                "for the whole output of {}: grapevine service results ID --host HOST\n",
                counted(unasked, "more instance"));
        }
        return rows;
    }
};

}  // namespace

void add_service_lists(Commands& family) {
    family.add<ServiceList>("list", "List services, and what is wrong with them.", R"(Examples:
  grapevine service list
  grapevine service list --here                    the instances of this host)");
    family.add<ServiceShow>("show",
                            "Show the instances of a service, which this host uses, and why.",
                            R"(Examples:
  grapevine service show web             also tries its name and ports from here
  grapevine service show web --near --json | jq -r '.instances[0].address')");
}

}  // namespace grapevine::cli
