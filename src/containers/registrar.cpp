#include "containers/registrar.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/json.hpp"
#include "base/text/encoding.hpp"
#include "containers/labels.hpp"
#include "control/reported_conditions.hpp"

namespace grapevine::containers {
namespace {

namespace json = boost::json;

constexpr const char* kStateCheck = "container";
constexpr const char* kLeaseCheck = "grapevine containers";  ///< People see it when it expires.
/// The longest that the daemon takes. The state is reported again after half of it.
constexpr std::int64_t kStateTtlMs = std::int64_t{24} * 3600 * 1000;

std::optional<State> reported_state(const json::value& own) {
    for (const json::value& view : items_at(own, "checks")) {
        if (string_at(value_at(view, "check"), "name") != kStateCheck) continue;
        // No report can set this status, so a starting container gets none.
        if (string_at(view, "status") == "starting") return State::starting;
        const auto text = std::ranges::find(kStateTexts, string_at(view, "output"));
        if (text != kStateTexts.end() && number_at(view, "age_ms") < kStateTtlMs / 2)
            return static_cast<State>(text - kStateTexts.begin());
    }
    return std::nullopt;
}

json::object body_of(const control::ServiceSpec& spec, Duration linger) {
    const std::int64_t linger_ms = linger / std::chrono::milliseconds(1);
    json::array checks;
    checks.push_back(json::object{{"type", "ttl"}, {"name", kStateCheck}, {"ttl_ms", kStateTtlMs}});
    checks.push_back(json::object{{"type", "ttl"},
                                  {"name", kLeaseCheck},
                                  {"ttl_ms", linger_ms},
                                  {"remove_after_ms", linger_ms}});
    for (const control::ServiceCheck& check : spec.checks) {
        json::object made{{"type", to_string(check.type)},
                          {"insecure", check.is_certificate_ignored}};
        if (!check.target.empty()) made["target"] = check.target;
        if (check.interval_ms != 0) made["interval_ms"] = check.interval_ms;
        if (check.timeout_ms != 0) made["timeout_ms"] = check.timeout_ms;
        checks.push_back(std::move(made));
    }
    json::object body{{"name", spec.name}, {"port", spec.port}, {"weight", spec.weight}};
    if (!spec.address.empty()) body["address"] = spec.address;
    if (spec.needs != 0) body["needs"] = spec.needs;
    json::array tags;
    for (const std::string& tag : spec.tags) tags.emplace_back(tag);
    json::object metadata;
    for (const auto& [key, value] : spec.metadata) metadata[key] = value;
    body["tags"] = std::move(tags);
    body["metadata"] = std::move(metadata);
    body["checks"] = std::move(checks);
    return body;
}

/// Labels can be long, and have any characters.
std::string reportable(std::string text) {
    text.resize(std::min(text.size(), control::kConditionTextBytesMax));
    text.resize(utf8_prefix_bytes(text));
    std::ranges::replace_if(text, [](unsigned char byte) { return byte < 0x20; }, ' ');
    return text;
}

}  // namespace

void Registrar::want(Wanted wanted) {
    wanted_ = std::move(wanted);
    update_conditions();
}

void Registrar::update_conditions() {
    std::erase_if(refused_, [&](const auto& entry) {
        return !wanted_.instances.contains(entry.first) && !held_.contains(entry.first);
    });
    decltype(conditions_) found;
    const auto add = [&](const std::string& container, const Refusal& why) {
        const std::string label = why.field.empty() ? "" : fmt::format(", label {}", why.field);
        found[{control::ConditionKind::container_failing, container}] = {
            .message = fmt::format("container '{}'{}: {}", container, label, why.message),
            .cure = why.cure};
    };
    for (const auto& [container, why] : wanted_.problems) add(container, why);
    for (const auto& [id, why] : refused_) add(id.substr(0, id.find(':')), why);
    for (const auto& [id, instance] : wanted_.instances) {
        if (!held_.contains(id) || held_.at(id).is_ours) continue;
        add(instance.container,
            {.message = fmt::format("another program has registered the id '{}'", id),
             .cure = "rename the container, or deregister that instance"});
    }
    if (const auto& why = wanted_.engine_problem) {
        found[{control::ConditionKind::container_engine_failing, engine_}] = {
            .message = fmt::format("cannot follow the container engine: {}", why->message),
            .cure = why->cure};
    }
    if (found == conditions_) return;
    for (const auto& [key, why] : found) {
        if (conditions_.contains(key) && conditions_.at(key) == why) continue;
        outbox_.push(Line{fmt::format("{}: {}", rule_of(key.first).name, describe(why)), true});
    }
    for (const auto& [key, why] : conditions_) {
        if (!found.contains(key))
            outbox_.push(
                Line{fmt::format("{} ({}) has ended", rule_of(key.first).name, key.second)});
    }
    conditions_ = std::move(found);
    conditions_at_ = {};
}

std::optional<Registrar::Task> Registrar::next_task(Instant now) const {
    if (!listed_at_) return now >= round_at_ ? std::optional(Task{Step::list}) : std::nullopt;
    std::optional<Task> next;
    const auto offer = [&](Step step, const std::string& id, const Wanted::Instance& instance) {
        if (!postponed_.contains(id) && (!next || step < next->step))
            next = Task{step, id, instance};
    };
    for (const auto& [id, held] : held_) {
        // What another run has registered can belong to a container that is not inspected yet.
        if (held.is_ours && !wanted_.instances.contains(id) && (held.spec || wanted_.is_complete))
            offer(Step::remove, id, {});
    }
    for (const auto& [id, instance] : wanted_.instances) {
        const auto held = held_.find(id);
        if (held != held_.end() && !held->second.is_ours) continue;
        // Nothing may make an outdated registration available, or keep it so.
        if (held == held_.end() || held->second.spec != instance.spec) {
            offer(Step::put, id, instance);
        } else if (held->second.state != instance.state) {
            offer(Step::report, id, instance);
        } else if (!held->second.is_renewed) {
            offer(Step::renew, id, instance);
        }
    }
    const bool is_change = next && (next->step == Step::remove || next->step == Step::put);
    if (is_change && now > *listed_at_ + kListAgeMax) return Task{Step::list};
    if (!next && now >= round_at_) return Task{Step::list};
    if (!next && now >= conditions_at_) return Task{Step::conditions};
    return next;
}

Registrar::Request Registrar::request_for(const Task& task) const {
    const auto report = [&](const char* check, const char* status, std::string_view output) {
        return Request{"POST", task.id, "/report",
                       json::object{{"check", check}, {"status", status}, {"output", output}}};
    };
    const State state = task.instance.state;
    switch (task.step) {
        case Step::remove:
            return {"DELETE", task.id};
        case Step::report:
            return report(kStateCheck, state == State::working ? "passing" : "critical",
                          text_of(state));
        case Step::renew:
            return report(kLeaseCheck, "passing", "'grapevine containers' is running");
        case Step::put:
            return {"PUT", task.id, "", body_of(task.instance.spec, linger_)};
        case Step::list:
            return {"GET", "", "/local-services"};
        case Step::conditions:
            break;
    }
    json::array list;
    for (const auto& [key, why] : conditions_) {
        if (list.size() == control::kReportedConditionsMax) break;
        list.push_back(json::object{{"name", rule_of(key.first).name},
                                    {"subject", reportable(key.second)},
                                    {"text", reportable(why.message)},
                                    {"cure", reportable(why.cure)}});
    }
    return {"PUT", "", "/conditions",
            json::object{{"reporter", "containers-" + engine_}, {"conditions", std::move(list)}}};
}

void Registrar::advance(Instant now) {
    if (running_) return;
    running_ = next_task(now);
    if (!running_) return;
    if (running_->step == Step::conditions)
        conditions_at_ = conditions_.empty() ? kNever : now + control::kReportLifetime / 3;
    outbox_.push(request_for(*running_));
}

Instant Registrar::deadline() const {
    if (running_) return kNever;
    return listed_at_ ? std::min(round_at_, conditions_at_) : round_at_;
}

void Registrar::take_list(Instant now, const json::value& list) {
    const bool is_round = now >= round_at_;
    std::map<std::string, Held> before = std::exchange(held_, {});
    for (const json::value& own : items_at(list, "services")) {
        const json::value& service = value_at(own, "service");
        const std::string id = string_at(service, "id");
        Held& held = held_[id];
        if (string_at(value_at(service, "metadata"), kEngineKey) != engine_) continue;
        held = std::move(before[id]);
        held.is_ours = true;
        held.state = reported_state(own);
        if (is_round) held.is_renewed = false;
    }
    listed_at_ = now;
    if (!is_round) return;
    round_at_ = now + std::min(linger_ / 3, kRoundMax);
    postponed_.clear();
    if (std::exchange(daemon_problem_, {}).empty()) return;
    outbox_.push(Line{"the daemon answers again"});
    conditions_at_ = {};
}

void Registrar::succeeded(const Task& task) {
    refused_.erase(task.id);
    if (task.step == Step::remove) {
        held_.erase(task.id);
        return outbox_.push(Line{fmt::format("'{}' is deregistered", task.id)});
    }
    Held& held = held_[task.id];
    if (task.step == Step::renew) {
        held.is_renewed = true;
    } else if (task.step == Step::report) {
        held.state = task.instance.state;
        outbox_.push(Line{fmt::format("'{}': {}", task.id, text_of(task.instance.state))});
    } else {
        held.is_ours = true;
        held.spec = task.instance.spec;
        held.is_renewed = false;
        outbox_.push(Line{fmt::format("'{}' is registered as '{}'", task.id, held.spec->name)});
    }
}

void Registrar::answered(Instant now, const Outcome<json::value>& answer) {
    const Task task = *std::exchange(running_, std::nullopt);
    const auto warn_once = [&](std::string& last, std::string_view what) {
        const std::string text = answer ? "" : describe(answer.error());
        if (std::exchange(last, text) != text && !answer)
            outbox_.push(Line{fmt::format("{}: {}", what, text), true});
    };
    if (!answer && (task.step == Step::list || answer.error().code == Refusal::Code::unavailable)) {
        warn_once(daemon_problem_, "waiting for the daemon");
        listed_at_.reset();
        round_at_ = now + kRetryPause;
    } else if (task.step == Step::conditions) {
        warn_once(conditions_problem_, "the daemon does not take the conditions");
    } else if (task.step == Step::list) {
        take_list(now, *answer);
    } else if (answer) {
        succeeded(task);
    } else if (task.step != Step::put && answer.error().code == Refusal::Code::not_found) {
        // Somebody has removed or replaced it.
        held_.erase(task.id);
        listed_at_.reset();
        round_at_ = now;
    } else {
        refused_[task.id] = {.message = "the daemon refuses it: " + answer.error().message,
                             .cure = answer.error().cure};
        postponed_.insert(task.id);
    }
    // Renewals are most of the requests, and change nothing.
    if (!answer || task.step != Step::renew) update_conditions();
}

}  // namespace grapevine::containers
