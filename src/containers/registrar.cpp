#include "containers/registrar.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/checksum.hpp"
#include "base/json.hpp"
#include "base/text/encoding.hpp"
#include "containers/labels.hpp"
#include "containers/limits.hpp"
#include "control/reported_conditions.hpp"

namespace grapevine::containers {
namespace {

namespace json = boost::json;

constexpr const char* kStateCheck = "container";
/// The longest that the daemon takes. The state is reported again each hour.
constexpr std::int64_t kStateTtlMs = std::int64_t{24} * 3600 * 1000;

std::optional<State> reported_state(const json::value& own) {
    for (const json::value& view : items_at(own, "checks")) {
        if (string_at(value_at(view, "check"), "name") != kStateCheck) continue;
        // No report can set this status, so a starting container gets none.
        if (string_at(view, "status") == "starting") return State::starting;
        const auto text = std::ranges::find(kStateTexts, string_at(view, "output"));
        if (text != kStateTexts.end() && number_at(view, "age_ms") < kStateTtlMs / 24)
            return static_cast<State>(text - kStateTexts.begin());
    }
    return std::nullopt;
}

std::string container_of(const control::ServiceSpec& spec) {
    const auto found =
        std::ranges::find(spec.metadata, kContainerKey, &control::Labels::value_type::first);
    return found == spec.metadata.end() ? "" : found->second;
}

json::object body_of(const control::ServiceSpec& spec, json::array checks) {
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

Registrar::Registrar(std::string engine, std::optional<Duration> linger)
    : engine_(std::move(engine)), linger_(linger) {}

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
    if (is_list_outdated_) return Task{Step::list};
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
        if (held != held_.end() && held->second.container != container_of(instance.spec)) {
            // Otherwise the new container would inherit the results of the checks.
            offer(Step::remove, id, {});
        } else if (held == held_.end() || held->second.spec != instance.spec) {
            offer(Step::put, id, instance);
        } else if (held->second.has_foreign_drain) {
            offer(Step::restore, id, instance);
        } else if (held->second.state != instance.state) {
            offer(Step::report, id, instance);
        } else if (!held->second.is_renewed) {
            offer(Step::renew, id, instance);
        }
    }
    const bool is_change = next && (next->step == Step::remove || next->step == Step::put);
    if (is_change && now > *listed_at_ + kListAgeMax) return Task{Step::list};
    if (!next && now >= round_at_) return Task{Step::list};
    if (!next && now >= conditions_due_at()) return Task{Step::conditions};
    return next;
}

Instant Registrar::conditions_due_at() const {
    // An earlier report would end the crashes that the last run has reported.
    return wanted_.is_complete || wanted_.engine_problem ? conditions_at_ : kNever;
}

json::array Registrar::ttl_checks() const {
    const auto check = [](const char* name, Duration ttl) {
        return json::object{
            {"type", "ttl"}, {"name", name}, {"ttl_ms", ttl / std::chrono::milliseconds(1)}};
    };
    json::array checks;
    checks.push_back(check(kStateCheck, std::chrono::milliseconds(kStateTtlMs)));
    json::object lease =
        check(control::kContainerLease, linger_.value_or(std::chrono::milliseconds(kStateTtlMs)));
    if (linger_) lease["remove_after_ms"] = *linger_ / std::chrono::milliseconds(1);
    checks.push_back(std::move(lease));
    return checks;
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
        case Step::restore:
            return {"DELETE", task.id, "/maintenance"};
        case Step::report:
            return report(kStateCheck, state == State::working ? "passing" : "critical",
                          text_of(state));
        case Step::renew:
            return report(control::kContainerLease, "passing", "'grapevine containers' is running");
        case Step::put:
            return {"PUT", task.id, "", body_of(task.instance.spec, ttl_checks())};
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
    return listed_at_ ? std::min(round_at_, conditions_due_at()) : round_at_;
}

void Registrar::note_drain(const std::string& id, const json::value& own) {
    Held& held = held_.at(id);
    const bool is_drained = value_at(own, "maintenance").is_string();
    const WallTime at{number_at(own, "maintenance_at_ms")};
    if (is_drained && drains_.contains(id) && drains_.at(id).at == at) return;
    held.has_foreign_drain = false;
    drains_.erase(id);
    if (!is_drained) return;
    if (drains_.size() == kContainerDrainsMax)
        drains_.erase(
            std::ranges::min_element(drains_, {}, [](const auto& one) { return one.second.at; }));
    drains_[id] = {held.container, at};
}

void Registrar::take_list(Instant now, const json::value& list) {
    const bool is_round = now >= round_at_;
    std::map<std::string, Held> before = std::exchange(held_, {});
    const auto forget_refusal = [this](const std::string& id) {
        refused_.erase(id);
        postponed_.erase(id);
    };
    for (const json::value& own : items_at(list, "services")) {
        const json::value& service = value_at(own, "service");
        const std::string id = string_at(service, "id");
        Held& held = held_[id];
        if (string_at(value_at(service, "metadata"), kEngineKey) != engine_) continue;
        held = std::move(before[id]);
        held.is_ours = true;
        held.state = reported_state(own);
        if (is_round) held.is_renewed = false;
        held.container = string_at(value_at(service, "metadata"), kContainerKey);
        // A daemon that could not write, or has got a backup, returns with an earlier registration.
        if (held.spec && (std::cmp_not_equal(held.spec->port, number_at(service, "port")) ||
                          held.spec->address != string_at(service, "address")))
            held.spec.reset();
        const bool had_foreign_drain = held.has_foreign_drain;
        note_drain(id, own);
        if (had_foreign_drain && !held.has_foreign_drain) forget_refusal(id);
    }
    for (const auto& [id, held] : before) {
        if (!held_.contains(id)) forget_refusal(id);
    }
    listed_at_ = now;
    is_list_outdated_ = false;
    if (!is_round) return;
    round_at_ = now + std::min(linger_.value_or(control::kContainerSilenceMax) / 3, kRoundMax);
    postponed_.clear();
    if (std::exchange(daemon_problem_, {}).empty()) return;
    outbox_.push(Line{"the daemon answers again"});
    conditions_at_ = {};
}

void Registrar::succeeded(const Task& task, const json::value& answer) {
    refused_.erase(task.id);
    if (task.step == Step::remove) {
        held_.erase(task.id);
        return outbox_.push(Line{fmt::format("'{}' is deregistered", task.id)});
    }
    Held& held = held_[task.id];
    if (task.step == Step::renew) {
        held.is_renewed = true;
    } else if (task.step == Step::restore) {
        held.has_foreign_drain = false;
        drains_.erase(task.id);
        outbox_.push(
            Line{fmt::format("'{}' is a new container, and inherits no drain of its id", task.id)});
    } else if (task.step == Step::report) {
        held.state = task.instance.state;
        outbox_.push(Line{fmt::format("'{}': {}", task.id, text_of(task.instance.state))});
    } else {
        held.is_ours = true;
        held.spec = task.instance.spec;
        held.container = container_of(*held.spec);
        note_drain(task.id, answer);
        if (const auto drain = drains_.find(task.id); drain != drains_.end()) {
            // The times decide if the earlier container was gone before this program started.
            const auto& [container, at] = drain->second;
            held.has_foreign_drain =
                container != held.container || (at != WallTime() && at < task.instance.created_at);
        }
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
        succeeded(task, *answer);
    } else if (task.step != Step::put && answer.error().code == Refusal::Code::not_found) {
        // Somebody has removed or replaced it.
        held_.erase(task.id);
        listed_at_.reset();
        round_at_ = now;
    } else {
        refused_[task.id] = {.message = "the daemon refuses it: " + answer.error().message,
                             .cure = answer.error().cure};
        postponed_.insert(task.id);
        // With a full disk these two are refused, but in effect. The list tells.
        is_list_outdated_ = task.step == Step::remove || task.step == Step::restore;
        if (is_list_outdated_) return;
    }
    // Renewals are most of the requests, and change nothing.
    if (!answer || task.step != Step::renew) update_conditions();
}

}  // namespace grapevine::containers
