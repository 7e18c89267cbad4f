#include "containers/inventory.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>
#include <utility>

#include "base/json.hpp"
#include "base/text.hpp"
#include "containers/labels.hpp"
#include "containers/limits.hpp"

namespace grapevine::containers {

void Inventory::Entry::note_exit(Instant now, std::int64_t code) {
    // 130 and 143 stand for SIGINT and SIGTERM.
    if (is_stopped || code == 0 || code == 130 || code == 143) return crash.reset();
    crash = Crash{code, crash ? crash->first_at : now, now,
                  crash && crash->code == code && crash->is_out_of_memory};
}

std::optional<Refusal> Inventory::Entry::judge_crash(Instant now, const Container& read) {
    const bool is_running = read.state != State::ended;
    if (std::exchange(was_running, is_running) && !is_running && read.exit_code != 0)
        note_exit(now, read.exit_code);
    if (!crash) return std::nullopt;
    if (is_running && read.run != container.run) crash->calm_since = now;
    crash->is_out_of_memory |= read.is_out_of_memory;
    const Instant ends_at = crash->calm_since + (is_running ? kRecovery : kCrashMemory);
    const Instant shown_at = crash->first_at + kPatience;
    if (name.empty() || now >= ends_at) crash.reset();
    if (!crash) return std::nullopt;
    inspect_at = std::min(inspect_at, now < shown_at ? shown_at : ends_at);
    if (now < shown_at) return std::nullopt;
    return Refusal{.message = fmt::format("it has crashed with exit code {}{}", crash->code,
                                          crash->is_out_of_memory ? ", out of memory" : ""),
                   .cure = "read its log; this ends when it has run for a minute, or is removed"};
}

Inventory::Entry* Inventory::entry_of(const std::string& id) {
    if (id.empty()) return nullptr;
    if (entries_.size() < kContainersMax || entries_.contains(id)) return &entries_[id];
    has_changed_ |= !std::exchange(is_full_, true);
    return nullptr;
}

void Inventory::note_problem(Instant now, Refusal why) {
    if (!problem_) drop_unwatched_at_ = now + linger_;
    has_changed_ |= problem_ != why;
    problem_ = std::move(why);
}

void Inventory::subscribed(Instant now) {
    is_subscribed_ = is_first_list_ = true;
    list_at_ = now;
}

void Inventory::lost(Instant now, Refusal why) {
    is_subscribed_ = false;
    subscribe_at_ = now + kRetryPause;
    note_problem(now, std::move(why));
}

void Inventory::event(Instant now, std::string_view line) {
    const boost::json::value event = json_or_null(line);
    const std::string action = string_at(event, "Action");
    const boost::json::value& actor = value_at(event, "Actor");
    // Each run of a health check makes three events of this kind.
    if (string_at(event, "Type") != "container" || action.starts_with("exec")) return;
    if (Entry* const entry = entry_of(string_at(actor, "ID"))) {
        if (action == "stop" || action == "start") entry->is_stopped = action == "stop";
        // After a quick restart, no inspection has the exit code.
        const std::string code = string_at(value_at(actor, "Attributes"), "exitCode");
        if (action == "die" || action == "stop")
            entry->note_exit(now, parse_number<std::uint16_t>(code).value_or(0));
        entry->inspect_at = std::min(entry->inspect_at, now);
        entry->again_at = now + kSecondLook;
    }
}

void Inventory::listed(Instant now, const Outcome<boost::json::value>& answer) {
    is_listing_ = false;
    if (!answer || !answer->is_array()) {
        list_at_ = std::min(list_at_, now + kRetryPause);
        return note_problem(now, answer ? Refusal{.message = "its answer is no list of containers",
                                                  .cure = "name the socket of Docker or Podman"}
                                        : answer.error());
    }
    // Engines answer before they have subscribed; a second list covers the time in between.
    const Duration pause = std::exchange(is_first_list_, false) ? kRetryPause : kListInterval;
    list_at_ = std::min(list_at_, now + pause);
    has_listed_ = has_changed_ = true;
    is_full_ = false;
    if (is_subscribed_) {
        problem_.reset();
        drop_unwatched_at_ = kNever;
    }
    const std::vector<std::string> running = running_ids(*answer);
    for (const std::string& id : running) entry_of(id);
    const std::set<std::string> ids(running.begin(), running.end());
    for (auto& [id, entry] : entries_) {
        // The labels of a container never change.
        const bool is_unlabelled =
            !entry.instances && entry.instances.error().code == Refusal::Code::not_found;
        if (!is_unlabelled || !ids.contains(id)) entry.inspect_at = std::min(entry.inspect_at, now);
    }
}

void Inventory::inspected(Instant now, const std::string& id,
                          const Outcome<boost::json::value>& answer) {
    Entry& entry = entries_.at(id);
    --inspections_;
    entry.is_inspecting = false;
    entry.is_new = false;
    std::optional<Refusal> failure;
    const Instant failing_since = std::min(now, std::exchange(entry.failing_since, kNever));
    if (answer) {
        Container read = read_container(*answer);
        if (const auto specs = instances_of(read, engine_);
            specs || specs.error().code != Refusal::Code::not_found)
            entry.name = read.name;
        failure = entry.judge_crash(now, read);
        // A renamed container keeps its ids, and so its drain. One that takes its name gets others.
        for (const auto& [other, held] : entries_) {
            if (other != id && held.container.name == read.name && held.has_instances())
                read.name = id.substr(0, kShortIdBytes);
        }
        if (read.run == entry.container.run) read.name = entry.container.name;
        if (read.state == State::ended || read.run != entry.ended_run) entry.ended_run.clear();
        if (!entry.ended_run.empty()) read = {};
        update(id, entry, std::move(read));
    } else if (answer.error().code == Refusal::Code::not_found) {
        entry.ended_run.clear();
        entry.crash.reset();
        update(id, entry, {});
    } else {
        entry.failing_since = failing_since;
        failure = entry.failure;
        if (now >= failing_since + kPatience) {
            failure = {
                .message = "the engine does not describe it: " + answer.error().message,
                .cure = "try 'docker inspect' or 'podman inspect', and read the engine's log"};
        }
        entry.inspect_at = std::min(entry.inspect_at, now + kRetryPause);
    }
    has_changed_ |= entry.failure != failure;
    entry.failure = std::move(failure);
}

void Inventory::process_ended(Instant now, const std::string& id) {
    Entry& entry = entries_.at(id);
    entry.ended_run = entry.container.run;
    entry.inspect_at = std::min(entry.inspect_at, now);
    update(id, entry, {});
}

void Inventory::update(const std::string& id, Entry& entry, Container container) {
    if (container == entry.container) return;
    const std::string watched_run = entry.has_instances() ? entry.container.run : "";
    entry.container = std::move(container);
    entry.instances = std::vector<control::ServiceSpec>();
    if (entry.container.state != State::ended)
        entry.instances = instances_of(entry.container, engine_);
    has_changed_ = true;
    if (watched_run == (entry.has_instances() ? entry.container.run : "")) return;
    entry.is_watched = false;
    outbox_.push(Watch{id, entry.has_instances() ? entry.container.pid : 0});
}

void Inventory::advance(Instant now) {
    if (now >= subscribe_at_) {
        subscribe_at_ = kNever;
        outbox_.push(Subscribe{});
    }
    if (is_subscribed_ && !is_listing_ && now >= list_at_) {
        list_at_ = kNever;
        is_listing_ = true;
        outbox_.push(List{});
    }
    if (now >= drop_unwatched_at_) {
        drop_unwatched_at_ = kNever;
        for (auto& [id, entry] : entries_) {
            if (!entry.is_watched) update(id, entry, {});
        }
    }
    for (auto& [id, entry] : entries_) {
        if (now >= entry.again_at)
            entry.inspect_at = std::min(entry.inspect_at, std::exchange(entry.again_at, kNever));
    }
    // The oldest first, so that containers which fail slowly do not keep the others waiting.
    const auto due_at = [](const auto& one) { return one.second.due_at(); };
    for (; is_subscribed_ && inspections_ < kInspectionsMax; ++inspections_) {
        const auto oldest = std::ranges::min_element(entries_, {}, due_at);
        if (oldest == entries_.end() || now < due_at(*oldest)) break;
        oldest->second.inspect_at = kNever;
        oldest->second.is_inspecting = true;
        outbox_.push(Inspect{oldest->first});
    }
    std::erase_if(entries_, [](const auto& each) {
        const Entry& entry = each.second;
        return entry.container.state == State::ended && !entry.is_inspecting &&
               entry.inspect_at == kNever && entry.again_at == kNever && entry.ended_run.empty();
    });
    if (is_complete_ || !has_listed_) return;
    is_complete_ =
        std::ranges::none_of(entries_, [](const auto& one) { return one.second.is_new; });
    has_changed_ |= is_complete_;
}

Instant Inventory::deadline() const {
    Instant earliest = std::min(subscribe_at_, drop_unwatched_at_);
    if (!is_subscribed_) return earliest;
    if (!is_listing_) earliest = std::min(earliest, list_at_);
    for (const auto& [id, entry] : entries_) {
        earliest = std::min(earliest, entry.again_at);
        if (inspections_ < kInspectionsMax) earliest = std::min(earliest, entry.due_at());
    }
    return earliest;
}

std::optional<Wanted> Inventory::take_wanted() {
    if (!std::exchange(has_changed_, false)) return std::nullopt;
    Wanted wanted{.engine_problem = problem_, .is_complete = is_complete_};
    if (is_full_ && !problem_) {
        wanted.engine_problem = {
            .message = fmt::format("it has more than {} running containers", kContainersMax),
            .cure = "stop some: further ones are not listed"};
    }
    for (const auto& [id, entry] : entries_) {
        const std::string& name = entry.name.empty() ? id : entry.name;
        if (entry.failure && !problem_) wanted.problems.emplace(name, *entry.failure);
        if (entry.instances) {
            for (const control::ServiceSpec& spec : *entry.instances)
                wanted.instances[spec.id] = {name, entry.container.state, spec};
        } else if (entry.instances.error().code != Refusal::Code::not_found) {
            wanted.problems.emplace(name, entry.instances.error());
        }
    }
    return wanted;
}

}  // namespace grapevine::containers
