#include <algorithm>
#include <fmt/core.h>
#include <map>
#include <ranges>

#include "api/asking.hpp"
#include "api/json/encode.hpp"
#include "api/routes.hpp"
#include "api/text.hpp"
#include "base/nearest.hpp"
#include "base/size.hpp"

// Services of an overlay: what runs where, and whether it works.
namespace grapevine::api {

using control::ServiceInstance;

std::shared_ptr<control::Services> services_of(Service& service, const Call& call) {
    auto found = service.control().services(call.path_value("overlay"));
    if (found) return *std::move(found);
    call.refuse(found.error());
    return nullptr;
}

void add_fields(AnswerFields& to, const ServiceInstance& instance) {
    to.name("ServiceInstance", "One instance of a service, as this daemon knows it.");
    to.add("id", instance.id, {"Unique on its host."});
    to.add("name", instance.name);
    to.add("address", instance.address);
    to.add("port", instance.port);
    to.add("tags", instance.tags);
    to.add("metadata", instance.metadata);
    to.add("weight", instance.weight);
    to.add("status", instance.status,
           {.about = "What its host reported last.", .one_of = control::kServiceStatuses});
    to.add("status_age_ms", instance.status_age_ms);
    to.add("is_available", instance.is_available, {"Requests may go there."});
    to.add_optional("reason", instance.reason, {"Why it is not available."});
    to.add_optional("is_unwatched", instance.is_unwatched,
                    {"Its daemon has just ended, and its host has not: nobody checks it now."});
    to.add("host", instance.host, {"The name of the member on whose host it is."});
    to.add("host_id", instance.host_id);
    to.add("host_status", instance.host_status,
           {.one_of = {"alive", "suspect", "dead", "left", "unknown"}});
    to.add("labels", instance.labels, {"Of the host."});
    to.add("is_own", instance.is_own, {"It is on the host of this daemon."});
    to.add_optional("rtt_us", instance.rtt_us, {"The round trip to its host, with near=1."});
}

void add_fields(AnswerFields& to, const control::ServiceSummary& summary) {
    to.name("ServiceSummary");
    to.add("name", summary.name);
    to.add("index", summary.index, {"Rises with each change of an instance of this name."});
    to.add("instances", summary.instances);
    to.add("available", summary.available);
    to.add("tags", summary.tags);
}

void add_fields(AnswerFields& to, const std::vector<control::ServiceSummary>& services) {
    to.name("ServiceList");
    to.add("services", services);
}

void add_fields(AnswerFields& to, const control::ServiceView& view,
                const std::vector<ServiceInstance>& missing) {
    to.name("Service");
    to.add("name", view.name);
    to.add("index", view.index,
           {"Rises with each change of this name. Never 0: give it as `after` to wait."});
    to.add("instances", view.instances);
    to.add("missing", missing,
           {"Instances that match, but are not available, each with a reason."});
}

namespace {

// -- Reading --

constexpr std::uint64_t kWaitDefaultMs = 60'000;
constexpr std::uint64_t kWaitMaxMs = 600'000;

/// Which instances are wanted: every given filter must hold.
struct InstanceFilter {
    std::vector<std::string> statuses;  ///< None: those that are available.
    std::vector<std::string> tags;
    control::Labels labels;
    std::size_t limit = 0;
    bool is_near = false;

    /// Whatever its status is.
    [[nodiscard]] bool matches(const ServiceInstance& instance) const {
        const auto has_tag = [&](const std::string& tag) {
            return std::ranges::find(instance.tags, tag) != instance.tags.end();
        };
        const auto has_label = [&](const auto& label) {
            return std::ranges::find(instance.labels, label) != instance.labels.end();
        };
        return std::ranges::all_of(tags, has_tag) && std::ranges::all_of(labels, has_label);
    }
    [[nodiscard]] bool is_listed(const ServiceInstance& instance) const {
        if (statuses.empty()) return instance.is_available;
        return std::ranges::find(statuses, instance.status) != statuses.end();
    }
};

Outcome<InstanceFilter> read_filter(const Call& call) {
    InstanceFilter filter;
    filter.statuses = call.query_values("status");
    for (const std::string& status : filter.statuses) {
        if (std::ranges::find(control::kServiceStatuses, status) !=
            std::ranges::end(control::kServiceStatuses)) {
            continue;
        }
        return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid status", status),
                      nearest_cure(status, control::kServiceStatuses), "status");
    }
    filter.tags = call.query_values("tag");
    for (const std::string& label : call.query_values("label")) {
        const std::size_t equals = label.find('=');
        if (equals == std::string::npos || equals == 0) {
            return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not key=value", label),
                          "write it as label=rack=r1", "label");
        }
        filter.labels.emplace_back(label.substr(0, equals), label.substr(equals + 1));
    }
    filter.limit = to_size(GV_TRY(call.query_number("limit")).value_or(SIZE_MAX));
    const auto near = call.query_value("near");
    filter.is_near = near && *near != "0" && *near != "false";
    return filter;
}

void reply_view(const Call& call, const InstanceFilter& filter, control::ServiceView view) {
    std::vector<ServiceInstance> missing;
    std::erase_if(view.instances, [&](ServiceInstance& instance) {
        if (!filter.matches(instance)) return true;
        if (filter.is_listed(instance)) return false;
        if (!instance.is_available) missing.push_back(std::move(instance));
        return true;
    });
    if (view.instances.size() > filter.limit) view.instances.resize(filter.limit);
    call.reply(encode(view, missing));
}

/// Adds the distance to each host, and sorts by it.
void sort_by_distance(control::ServiceView& view, const std::vector<control::MemberView>& members) {
    std::map<std::string, const control::MemberView*> by_id;
    for (const control::MemberView& member : members) by_id[control::id_text(member.id)] = &member;
    for (ServiceInstance& instance : view.instances) {
        const auto found = by_id.find(instance.host_id);
        if (found == by_id.end()) continue;
        instance.rtt_us = found->second->is_self ? 0 : found->second->rtt_us;
    }
    std::ranges::stable_sort(view.instances, {}, [](const ServiceInstance& instance) {
        return instance.rtt_us.value_or(INT64_MAX);
    });
}

void answer_view(Service& service, const CallPointer& call, const InstanceFilter& filter,
                 control::ServiceView view) {
    if (!filter.is_near) return reply_view(*call, filter, std::move(view));
    ask(service, call, control::kListMembers,
        [filter, view = std::move(view)](const Call& asked,
                                         const std::vector<control::MemberView>& members) {
            control::ServiceView sorted = view;
            sort_by_distance(sorted, members);
            reply_view(asked, filter, std::move(sorted));
        });
}

/// A request that is answered when there is something new, or when its time is over.
class WaitingRead final : public Stream {
public:
    struct Wanted {
        std::optional<std::uint64_t> after;  ///< An index.
        std::optional<std::uint64_t> count;  ///< Of available instances.
    };

    WaitingRead(Service& service, CallPointer call, std::shared_ptr<control::Services> services,
                InstanceFilter filter, Wanted wanted)
        : Stream(call->path_value("overlay"), call->caller.token_id()),
          service_(service),
          call_(std::move(call)),
          services_(std::move(services)),
          filter_(std::move(filter)),
          wanted_(wanted) {}

    [[nodiscard]] const std::string& name() const { return call_->path_value("service"); }

    /// Whether nothing has to be awaited.
    [[nodiscard]] bool is_satisfied(const control::ServiceView& view) const {
        if (wanted_.after && *wanted_.after == view.index) return false;
        if (!wanted_.count) return true;
        const auto count = std::ranges::count_if(view.instances, [&](const auto& instance) {
            return filter_.matches(instance) && filter_.is_listed(instance);
        });
        return static_cast<std::uint64_t>(count) >= *wanted_.count;
    }

    void start() {
        handle_ = services_->on_change(name(), [weak = weak_from_this()] {
            if (const auto self = weak.lock()) static_cast<WaitingRead&>(*self).pump();
        });
    }
    void answer() {
        if (std::exchange(is_closed_, true)) return;
        handle_.reset();
        answer_view(service_, call_, filter_, services_->find(name()));
    }

    /// Its time is over.
    void advance() override { answer(); }
    void end(std::string_view /*reason*/) override {
        if (std::exchange(is_closed_, true)) return;
        handle_.reset();
        call_->refuse(
            Refusal{Refusal::Code::unavailable, "the daemon ended this request", "ask again", ""});
    }

private:
    void pump() override {
        if (!is_closed_ && is_satisfied(services_->find(name()))) answer();
    }

    Service& service_;
    CallPointer call_;
    std::shared_ptr<control::Services> services_;
    InstanceFilter filter_;
    Wanted wanted_;
    std::shared_ptr<void> handle_;
};

void handle_show_service(Service& service, const CallPointer& call) {
    auto filter = read_filter(*call);
    if (!filter) return call->refuse(filter.error());
    const auto after = call->query_number("after");
    const auto count = call->query_number("want");
    const auto wait = call->query_number("wait_ms");
    for (const auto* number : {&after, &count, &wait}) {
        if (!*number) return call->refuse(number->error());
    }
    auto services = services_of(service, *call);
    if (!services) return;
    const auto read = std::make_shared<WaitingRead>(service, call, services, *std::move(filter),
                                                    WaitingRead::Wanted{*after, *count});
    const bool is_patient = *after || *count;
    const std::uint64_t patience = wait->value_or(is_patient ? kWaitDefaultMs : 0);
    if (patience == 0 || read->is_satisfied(services->find(read->name()))) return read->answer();
    if (const auto room = service.check_room_for_stream(); !room) return call->refuse(room.error());
    service.add_stream(call->now, read);
    read->heartbeat_at = call->now + std::chrono::milliseconds(patience);
    read->start();
}

void handle_list_services(Service& service, const CallPointer& call) {
    const auto services = services_of(service, *call);
    if (services) call->reply(encode(services->list()));
}

// -- Prometheus --

/// Letters, digits and '_', as labels of Prometheus must be.
std::string label_name(std::string_view prefix, std::string_view key) {
    std::string name = fmt::format("__meta_grapevine_{}_{}", prefix, key);
    for (char& letter : name) {
        const bool is_legal = (letter >= 'a' && letter <= 'z') ||
                              (letter >= 'A' && letter <= 'Z') ||
                              (letter >= '0' && letter <= '9') || letter == '_';
        if (!is_legal) letter = '_';
    }
    return name;
}

struct ScrapeTarget {
    std::vector<std::string> targets;
    control::Labels labels;
};
void add_fields(AnswerFields& to, const ScrapeTarget& target) {
    to.name("ScrapeTarget");
    to.add("targets", target.targets);
    to.add("labels", target.labels);
}

ScrapeTarget scrape_target(const std::string& overlay, const ServiceInstance& instance) {
    ScrapeTarget target{{control::address_of(instance)},
                        {{"__meta_grapevine_overlay", overlay},
                         {"__meta_grapevine_service", instance.name},
                         {"__meta_grapevine_service_id", instance.id},
                         {"__meta_grapevine_status", instance.status},
                         {"__meta_grapevine_available", instance.is_available ? "true" : "false"},
                         {"__meta_grapevine_host", instance.host},
                         {"__meta_grapevine_host_status", instance.host_status}}};
    // With commas around each, so that a regular expression finds one tag: .*,blue,.*
    std::string tags = ",";
    for (const std::string& tag : instance.tags) tags += tag + ',';
    target.labels.emplace_back("__meta_grapevine_tags", tags);
    for (const auto& [key, value] : instance.metadata) {
        target.labels.emplace_back(label_name("metadata", key), value);
    }
    for (const auto& [key, value] : instance.labels) {
        target.labels.emplace_back(label_name("label", key), value);
    }
    return target;
}

/// Includes unhealthy instances, because their metrics show the cause. Excludes those whose host is
/// known to be gone.
void handle_prometheus(Service& service, const CallPointer& call) {
    const auto services = services_of(service, *call);
    if (!services) return;
    const std::vector<std::string> names = call->query_values("service");
    std::string text = "[";
    for (const control::ServiceSummary& summary : services->list()) {
        const bool is_wanted =
            names.empty() || std::ranges::find(names, summary.name) != names.end();
        if (!is_wanted) continue;
        for (const ServiceInstance& instance : services->find(summary.name).instances) {
            if (instance.port == 0 || instance.host_status == "left") continue;
            if (text.size() > 1) text += ',';
            text += encode(scrape_target(call->path_value("overlay"), instance));
        }
    }
    call->reply(text + "]");
}

boost::json::object scrape_targets_schema(Schemas& schemas) {
    return schemas.add("ScrapeTargets", list_schema(schema_of_answer<ScrapeTarget>(schemas)));
}

}  // namespace

Routes service_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/services", "listServices", handle_list_services)
            .about("List services", "By name, with the number of their instances.")
            .answers<std::vector<control::ServiceSummary>>(),
        Route("GET /v1/overlays/{overlay}/services/{service}", "getService", handle_show_service)
            .about("Find the instances of a service",
                   "Those that are available now: they pass their checks, and their hosts are "
                   "here. `missing` has the others, with reasons. With `after` or `want` it waits.")
            .keys("status", "Instances with this status instead of the available ones.")
            .keys("tag", "Only instances with this tag. All must match.")
            .keys("label", "Only instances on hosts with this label, as key=value. All must match.")
            .flag("near", "1: nearest hosts first, by the measured round trip.")
            .number("limit", 1, kMembersMax, "The maximum length of `instances`.")
            .number("after", 0, std::numeric_limits<std::int64_t>::max(),
                    "Wait until the index is another one.")
            .number("want", 1, kMembersMax, "Wait for this number of instances.")
            .number("wait_ms", 0, kWaitMaxMs,
                    "How long to wait; then it answers with what there is. Default: 60000.")
            .answers<control::ServiceView, std::vector<ServiceInstance>>(),
        Route("GET /v1/overlays/{overlay}/prometheus-sd", "listScrapeTargets", handle_prometheus)
            .about("Targets for Prometheus",
                   "In the format of its HTTP service discovery (http_sd_configs).")
            .keys("service", "Only this service. May be repeated.")
            .answers_as("application/json", scrape_targets_schema),
    };
}

}  // namespace grapevine::api
