#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>
#include <map>
#include <ranges>
#include <set>

#include "api/asking.hpp"
#include "api/host_walk.hpp"
#include "api/json/encode.hpp"
#include "api/reading.hpp"
#include "api/routes.hpp"
#include "api/row_texts.hpp"
#include "api/streams/list_read.hpp"
#include "api/text.hpp"
#include "base/nearest.hpp"
#include "base/size.hpp"
#include "control/choice/choice.hpp"
#include "control/service_readers.hpp"

// Services of an overlay: what runs where, and whether it works.
namespace grapevine::api {

using control::ServiceInstance;
using control::ServiceRow;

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
           {.about = "What its host reported last; critical if the host is gone.",
            .one_of = control::kServiceStatuses});
    to.add("status_age_ms", instance.status_age_ms);
    to.add("is_available", instance.is_available, {"Requests may go there."});
    to.add_optional("reason", instance.reason, {"Why it is not available."});
    to.add_optional("is_unwatched", instance.is_unwatched,
                    {"Its daemon is away, so only its readers check it now."});
    to.add("host", instance.host, {"The name of the member on whose host it is."});
    to.add("host_id", instance.host_id);
    to.add("host_status", control::host_status_text(instance.host_status),
           {.one_of = {"alive", "suspect", "dead", "left", "unknown"}});
    to.add("labels", instance.labels, {"Of the host."});
    to.add("is_own", instance.is_own, {"It is on the host of this daemon."});
    to.add_optional("policy", instance.policy);
    to.add_optional("is_external", instance.is_external,
                    {"Its host is one of those that check it."});
    to.add_if(false, "choice", std::string(), {"In a lookup: why this host uses or avoids it."});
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

namespace {

struct ServiceAnswer {
    std::string name;
    std::uint64_t index = 0;
    std::string policy{};
    std::string failover{};
    std::vector<ServiceInstance> instances{};
    std::vector<ServiceInstance> missing{};
};
void add_fields(AnswerFields& to, const ServiceAnswer& view) {
    to.name("Service");
    to.add("name", view.name);
    to.add("index", view.index,
           {"Rises with each change of this name. Never 0: give it as `after` to wait."});
    to.add_optional("policy", view.policy,
                    {"By which this host has chosen, unless that is `all`."});
    to.add_optional("failover", view.failover,
                    {"Why it has chosen beyond what the policy prefers."});
    to.add("instances", view.instances);
    to.add("missing", view.missing,
           {"Instances that match, but are not available, each with a reason; and those that this "
            "host avoids, each with `choice`."});
}

// -- Reading --

constexpr std::uint64_t kWaitDefaultMs = 60'000;
constexpr std::uint64_t kWaitMaxMs = 600'000;

/// Which instances are wanted: every given filter must hold.
struct InstanceFilter {
    std::vector<control::ServiceStatus> statuses;  ///< None: those that are available.
    std::vector<std::string> tags;
    control::Labels labels;
    std::size_t limit = 0;
    bool is_near = false;
    /// The list is the same on all hosts: this host does not choose.
    bool is_agreed = false;
    std::optional<control::Policy> policy;  ///< In the place of that of the service.
    control::Choice::FailOpen fail_open = control::Choice::FailOpen::as_registered;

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
    for (const std::string& status : call.query_values("status")) {
        if (const auto parsed = control::parse_service_status(status)) {
            filter.statuses.push_back(*parsed);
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
    if (const auto open = call.query_value("fail_open"); open && *open != "0" && *open != "false")
        filter.fail_open = control::Choice::FailOpen::always;
    const auto policy = call.query_value("policy");
    const bool is_agreed_by_name = policy == "none";
    filter.is_agreed =
        is_agreed_by_name || (!policy && (!filter.statuses.empty() || call.query_value("want")));
    if (filter.is_agreed || !policy) return filter;
    if (!filter.statuses.empty()) {
        return refuse(Refusal::Code::invalid, "a policy chooses among the available instances only",
                      "leave out either status or policy", "policy");
    }
    filter.policy = GV_TRY(control::Policy::parse(*policy, "policy"));
    return filter;
}

/// An instance in an answer.
struct Listed {
    const ServiceRow* row = nullptr;
    std::string choice{};
    std::optional<std::int64_t> rtt_us{};
};
struct Lookup {
    ServiceAnswer head;
    std::vector<Listed> instances{};
    std::vector<Listed> missing{};
};

/// Without an outlook it is the list that all hosts agree on.
Lookup look_up(const InstanceFilter& filter, const control::ServiceList& list,
               const control::Outlook* outlook) {
    Lookup found{{list.name(), list.index()}};
    std::vector<const ServiceRow*> rows;
    for (const auto& row : list.rows()) {
        if (filter.matches(row->instance)) rows.push_back(row.get());
    }
    if (outlook == nullptr) {
        for (const ServiceRow* row : rows) {
            if (filter.is_listed(row->instance)) {
                found.instances.push_back({row});
            } else if (!row->instance.is_available) {
                found.missing.push_back({row});
            }
        }
        return found;
    }
    const control::Policy& policy = filter.policy ? *filter.policy : outlook->policy;
    const control::Choice choice(*outlook, policy, rows, filter.fail_open);
    if (policy != control::Policy()) found.head.policy = to_string(policy);
    found.head.failover = choice.failover();
    for (std::size_t row = 0; row < rows.size(); ++row)
        (is_used(choice.pick(row)) ? found.instances : found.missing)
            .push_back({choice.shown(row), choice.reason(row)});
    return found;
}

/// The JSON of an instance without its age and without the closing brace.
std::string ageless_json(const ServiceInstance& instance) {
    // The quotes within a text are escaped, and metadata has only texts, so this is the field.
    constexpr std::string_view kAge = R"(,"status_age_ms":0)";
    std::string json = encode_entry(instance);
    json.erase(json.find(kAge), kAge.size());
    json.pop_back();
    return json;
}

/// As `encode(ServiceAnswer)`, but only the instances that have changed are encoded again.
std::string answer_json(Lookup found, std::size_t limit, Instant now) {
    if (found.instances.size() > limit) found.instances.resize(limit);
    std::string json = encode(found.head);
    json.erase(json.rfind(R"("instances":[])"));
    const auto append = [&](std::string_view head, const std::vector<Listed>& all) {
        constexpr std::size_t kAgeBytes = 40;
        json += head;
        for (const Listed& listed : all) {
            const ServiceRow& row = *listed.row;
            const std::string& text =
                row.text(ServiceRow::Form::native, [&] { return ageless_json(row.instance); });
            if (&listed == &all.front())
                json.reserve(json.size() + all.size() * (text.size() + kAgeBytes));
            if (&listed != &all.front()) json += ',';
            ((json += text) += R"(,"status_age_ms":)") += fmt::format_int(row.age_ms(now)).c_str();
            if (listed.rtt_us) json += fmt::format(R"(,"rtt_us":{})", *listed.rtt_us);
            if (!listed.choice.empty())
                (json += R"(,"choice":)") +=
                    boost::json::serialize(boost::json::string(to_utf8(listed.choice)));
            json += '}';
        }
    };
    append(R"("instances":[)", found.instances);
    append(R"(],"missing":[)", found.missing);
    json += "]}\n";
    return json;
}

/// With the distance to each host, and sorted by it.
Lookup nearest_first(Lookup found, const std::vector<control::MemberView>& members) {
    std::map<std::string, std::optional<std::int64_t>> rtt_us;
    for (const control::MemberView& member : members)
        rtt_us[control::id_text(member.id)] = member.is_self ? 0 : member.rtt_us;
    for (std::vector<Listed>* all : {&found.instances, &found.missing}) {
        for (Listed& listed : *all) listed.rtt_us = rtt_us[listed.row->instance.host_id];
        std::ranges::stable_sort(
            *all, {}, [](const Listed& listed) { return listed.rtt_us.value_or(INT64_MAX); });
    }
    return found;
}

void answer_view(Service& service, const CallPointer& call, const InstanceFilter& filter,
                 const control::ServiceView& view,
                 const std::shared_ptr<const control::Outlook>& outlook) {
    if (filter.is_near) {
        return ask(service, call, control::kListMembers,
                   [filter, view, outlook](const Call& asked,
                                           const std::vector<control::MemberView>& all) {
                       asked.reply(answer_json(
                           nearest_first(look_up(filter, *view.list, outlook.get()), all),
                           filter.limit, view.now));
                   });
    }
    std::string question = outlook ? "chosen " : "";
    for (const auto& [key, value] : call->query) {
        if (key != "after" && key != "want" && key != "wait_ms")
            question += fmt::format("{} {} {}", key, value.size(), value);
    }
    call->reply_shared(view.list->answer(view.now, question, [&] {
        return answer_json(look_up(filter, *view.list, outlook.get()), filter.limit, view.now);
    }));
}

void with_texts(Service& service, const CallPointer& call, const control::ServiceView& view,
                std::function<void()> then) {
    std::vector<const ServiceRow*> rows;
    for (const auto& row : view.list->rows()) rows.push_back(row.get());
    make_row_texts(
        service.long_tasks(), std::move(rows), ServiceRow::Form::native,
        [](const ServiceRow& row) { return ageless_json(row.instance); },
        [call, view, then = std::move(then)](const Outcome<void>& made) {
            made ? then() : call->refuse(made.error());
        });
}

void handle_show_service(Service& service, const CallPointer& call) {
    const auto filter = read_filter(*call);
    if (!filter) return call->refuse(filter.error());
    const auto after = call->query_number("after");
    const auto count = call->query_number("want");
    const auto wait = call->query_number("wait_ms");
    for (const auto* number : {&after, &count, &wait}) {
        if (!*number) return call->refuse(number->error());
    }
    const std::string& name = call->path_value("service");
    const auto is_satisfied = [name, filter = *filter, after = *after,
                               count = *count](control::Services& services) {
        const auto outlook = filter.is_agreed ? nullptr : services.outlook(name);
        if (after == services.lookup().index_of(name)) return false;
        return !count ||
               look_up(filter, *services.find(name).list, outlook.get()).instances.size() >= *count;
    };
    const std::chrono::milliseconds timeout(wait->value_or(*after || *count ? kWaitDefaultMs : 0));
    const bool is_waiting = after->has_value();
    const auto who = reader_of(*call);
    const auto note_reader = [who, name, is_waiting](control::Services& services,
                                                     std::uint64_t index, Duration waits) {
        const auto kind = is_waiting ? control::ReaderKind::query : control::ReaderKind::poller;
        if (who) services.readers().note({kind, *who, name, index, waits});
    };
    const auto note_caller = [who, is_renderer = renderer_of(call->request).has_value(), name,
                              filter = *filter,
                              is_waiting](control::Services& services, Duration waits) {
        if ((!who && !is_renderer) || !filter.statuses.empty()) return;
        services.readers().note_caller(
            name, {filter.tags, filter.is_agreed || filter.policy.has_value()},
            is_waiting || is_renderer ? control::Asking::standing : control::Asking::once, waits);
    };
    const auto services = services_of(service, *call);
    if (!services) return;
    if (*after == services->lookup().index_of(name)) {
        note_reader(*services, **after, timeout);
        note_caller(*services, timeout);
    }
    const auto answer = [&service, call, note_reader, note_caller, timeout,
                         filter = *filter](control::Services& settled) {
        const std::string& asked = call->path_value("service");
        const auto outlook = filter.is_agreed ? nullptr : settled.outlook(asked);
        const control::ServiceView view = settled.find(asked);
        if (settled.lookup().is_partial() &&
            look_up(filter, *view.list, outlook.get()).instances.empty())
            return call->refuse(control::partial_view());
        note_caller(settled, {});
        if (!lacks_many_texts(*view.list, ServiceRow::Form::native)) {
            note_reader(settled, view.list->index(), {});
            return answer_view(service, call, filter, view, outlook);
        }
        // A drain must wait for a list that is still being made.
        note_reader(settled, 0, timeout);
        with_texts(service, call, view, [&service, call, note_reader, filter, view, outlook] {
            const auto present = services_of(service, *call);
            if (!present) return;
            note_reader(*present, view.list->index(), {});
            answer_view(service, call, filter, view, outlook);
        });
    };
    read_lists(service, call, answer,
               {.name = name, .is_satisfied = is_satisfied, .timeout = timeout});
}

void handle_list_services(Service& service, const CallPointer& call) {
    read_lists(service, call, [&service, call](const control::Services& services) {
        std::vector<control::ServiceSummary> all = services.list();
        const std::size_t count = all.size();
        service.reply_list(call, R"({"services":[)", "]}",
                           LongList::each_of(count, [all = std::move(all)](std::size_t at) {
                               return encode_entry(all[at]);
                           }));
    });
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
                         {"__meta_grapevine_status", std::string(to_string(instance.status))},
                         {"__meta_grapevine_available", instance.is_available ? "true" : "false"},
                         {"__meta_grapevine_host", instance.host},
                         {"__meta_grapevine_host_status",
                          std::string(control::host_status_text(instance.host_status))}}};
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

/// Includes unhealthy instances, because their metrics show the cause, and those of dead hosts, so
/// that they are reported as down. Excludes hosts that have left or are forgotten.
bool is_scraped(const ServiceInstance& instance) {
    const bool is_gone =
        instance.host_status.value_or(control::MemberStatus::left) == control::MemberStatus::left;
    return instance.port != 0 && !instance.address.empty() && (!is_gone || instance.is_unwatched);
}

std::string targets_of(const std::string& overlay, const control::ServiceRows& rows) {
    std::string text;
    for (const auto& row : rows) {
        if (!is_scraped(row->instance)) continue;
        if (!text.empty()) text += ',';
        text += encode_entry(scrape_target(overlay, row->instance));
    }
    return text;
}

LongList::Fill targets_of_services(const std::string& overlay, const control::Services& services,
                                   const std::vector<std::string>& names) {
    control::ServiceRows rows;
    for (const std::string& name : std::set(names.begin(), names.end()))
        std::ranges::copy(services.find(name).list->rows(), std::back_inserter(rows));
    const std::size_t count = rows.size();
    return LongList::each_of(count, [overlay, rows = std::move(rows)](std::size_t at) {
        return targets_of(overlay, {rows[at]});
    });
}

/// Host by host, because the list of each service would stay in memory.
LongList::Fill targets_of_all(const std::string& overlay,
                              const std::shared_ptr<control::Services>& services) {
    return
        [overlay, services, walk = HostWalk(services), by_host = std::map<MemberId, std::string>()](
            LongList& list) mutable -> Outcome<LongList::Progress> {
            const auto visit = [&](MemberId host) {
                const control::ServiceRows rows = services->lookup().find_on(host);
                by_host[host] = targets_of(overlay, rows);
                return rows.size();
            };
            if (GV_TRY(walk.step(visit)) == LongList::Progress::more)
                return LongList::Progress::more;
            for (auto& [host, text] : by_host) list.add(std::move(text));
            return LongList::Progress::done;
        };
}

void handle_prometheus(Service& service, const CallPointer& call) {
    read_lists(service, call, [&service, call](const control::Services&) {
        const auto services = services_of(service, *call);
        if (!services) return;
        const std::string& overlay = call->path_value("overlay");
        const std::vector<std::string> names = call->query_values("service");
        service.reply_list(call, "[", "]",
                           names.empty() ? targets_of_all(overlay, services)
                                         : targets_of_services(overlay, *services, names));
    });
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
                   "Those that this host should use now: they pass their checks, their hosts "
                   "answer, and the policy prefers them. `missing` has the others, with reasons. "
                   "With `after` or `want` it waits.")
            .key("policy",
                 "In the place of the service's: all, near, local, or an order such as "
                 "zone:fra. none: all that are available, the same on every host, which "
                 "is the default with `status` or `want`.")
            .keys("status", "Instances with this status instead of the available ones.")
            .keys("tag", "Only instances with this tag. All must match.")
            .keys("label", "Only instances on hosts with this label, as key=value. All must match.")
            .flag("near", "1: nearest hosts first, by the measured round trip.")
            .flag("fail_open", "1: if none is left, choose those that only their checks exclude.")
            .number("limit", 1, kMembersMax, "The maximum length of `instances`.")
            .number("after", 0, std::numeric_limits<std::int64_t>::max(),
                    "Wait until the index is another one.")
            .number("want", 1, kMembersMax, "Wait for this number of instances.")
            .number("wait_ms", 0, kWaitMaxMs,
                    "How long to wait; then it answers with what there is. Default: 60000.")
            .answers<ServiceAnswer>(),
        Route("GET /v1/overlays/{overlay}/prometheus-sd", "listScrapeTargets", handle_prometheus)
            .about("Targets for Prometheus",
                   "In the format of its HTTP service discovery (http_sd_configs).")
            .for_scrapers()
            .keys("service", "Only this service. May be repeated.")
            .answers_as("application/json", scrape_targets_schema),
    };
}

}  // namespace grapevine::api
