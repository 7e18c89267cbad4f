#include "containers/inventory.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>
#include <utility>

#include "containers/labels.hpp"
#include "containers/limits.hpp"

namespace grapevine::containers {

Inventory::Entry* Inventory::entry_of(const std::string& id) {
    if (id.empty()) return nullptr;
    if (entries_.size() < kContainersMax || entries_.contains(id)) return &entries_[id];
    has_changed_ |= !std::exchange(is_full_, true);
    return nullptr;
}

Inventory::Entry* Inventory::network_owner_of(const Container& container) {
    const std::string& owner = container.network_owner;
    if (owner.empty()) return nullptr;
    if (entries_.contains(owner)) return &entries_.at(owner);
    for (auto& [id, entry] : entries_) {
        if (entry.container.name == owner) return &entry;
    }
    return nullptr;
}

Container Inventory::resolved(const Container& container) {
    if (container.network_owner.empty()) return container;
    const Entry* owner = network_owner_of(container);
    // The owner can share the network of a third one. The count ends a circle.
    for (std::size_t left = entries_.size();
         left > 0 && owner != nullptr && !owner->container.network_owner.empty(); --left)
        owner = network_owner_of(owner->container);
    return in_network_of(owner != nullptr ? owner->container : Container(), container);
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
    for (auto& [id, entry] : entries_) entry.ending.events_lost();
    note_problem(now, std::move(why));
}

void Inventory::event(Instant now, std::string_view line) {
    const Event event = read_event(line);
    Entry* const entry = entry_of(event.container);
    if (entry == nullptr) return;
    // A program that fails at its start can be gone before the engine has described it.
    if (entry->name.empty() && event.attributes.contains("name"))
        identify(*entry, {.name = event.attributes.at("name"), .labels = event.attributes});
    entry->ending.event(now, event, kind_);
    entry->inspect_at = std::min(entry->inspect_at, now);
    entry->again_at = now + kSecondLook;
    // The server may have closed its port already, so this does not wait for the inspection.
    if (entry->has_instances() && entry->ending.is_signalled(now)) {
        entry->container.state = State::stopping;
        derive_instances(now, event.container);
    }
}

void Inventory::stops_listed(Instant now, const Outcome<boost::json::value>& answer) {
    list_stops_at_ =
        now + std::clamp(20 * (now - stops_asked_at_), kStopPollInterval, kStopPollIntervalMax);
    if (!answer) return;  // The ordinary list reports an engine that fails.
    const Listing listing = read_listing(*answer);
    for (auto& [id, entry] : entries_) {
        if (entry.name.empty()) continue;
        const bool was_signalled = entry.ending.is_signalled(now);
        if (std::ranges::count(listing.stopping, id) > 0) {
            entry.ending.listed_as_stopping(now);
        } else if (was_signalled && std::ranges::count(listing.running, id) > 0) {
            entry.ending.listed_as_running();
        }
        if (entry.ending.is_signalled(now) != was_signalled)
            entry.inspect_at = std::min(entry.inspect_at, now);
    }
}

Instant Inventory::stops_due_at() const {
    const bool is_needed =
        is_subscribed_ && kind_ != EngineKind::docker &&
        std::ranges::any_of(entries_, [](const auto& one) {
            return !one.second.name.empty() && one.second.container.state != State::ended;
        });
    return is_needed ? list_stops_at_ : kNever;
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
    const bool is_first = std::exchange(is_first_list_, false);
    list_at_ = std::min(list_at_, now + (is_first ? kRetryPause : kListInterval));
    has_listed_ = has_changed_ = true;
    is_full_ = false;
    if (is_subscribed_) {
        problem_.reset();
        drop_unwatched_at_ = kNever;
    }
    Listing listing = read_listing(*answer);
    std::set<std::string> ids(listing.running.begin(), listing.running.end());
    ids.insert(listing.stopping.begin(), listing.stopping.end());
    for (const std::string& id : ids) entry_of(id);
    for (auto& [id, entry] : entries_) {
        // The labels of a container never change.
        const bool is_unlabelled =
            !entry.instances && entry.instances.error().code == Refusal::Code::not_found;
        if (!is_unlabelled || !ids.contains(id)) entry.inspect_at = std::min(entry.inspect_at, now);
        if (Entry* const owner = network_owner_of(entry.container))
            owner->inspect_at = std::min(owner->inspect_at, now);
    }
    if (!is_first) return;
    // They may have crashed while nobody listened. The running ones are inspected first.
    listing.ended.resize(
        std::min({listing.ended.size(), kEndedContainersMax, kContainersMax - entries_.size()}));
    for (const std::string& id : listing.ended) {
        if (Entry* const entry = entry_of(id))
            entry->inspect_at = std::min(entry->inspect_at, now + Duration(1));
    }
}

void Inventory::inspected(Instant now, const std::string& id,
                          const Outcome<boost::json::value>& answer) {
    Entry& entry = entries_.at(id);
    const Instant failing_since = std::min(now, std::exchange(entry.failing_since, kNever));
    if (answer) return take_description(now, id, read_container(*answer));
    if (answer.error().code == Refusal::Code::not_found) return take_absence(now, id);
    entry.failing_since = failing_since;
    entry.inspect_at = std::min(entry.inspect_at, now + kRetryPause);
    if (now < failing_since + kPatience) return end_inspection(now, entry, entry.failure);
    end_inspection(
        now, entry,
        Refusal{.message = "the engine does not describe it: " + answer.error().message,
                .cure = "try 'docker inspect' or 'podman inspect', and read the engine's log"});
}

void Inventory::identify(Entry& entry, const Container& container) {
    const auto specs = instances_of(resolved(container), engine_, overlay_);
    if (!specs && specs.error().code == Refusal::Code::not_found) return;
    entry.name = container.name;
    if (specs) {
        entry.service = specs->front().name;
    } else if (const auto label = container.labels.find("grapevine.name");
               label != container.labels.end()) {
        entry.service = label->second;
    } else if (entry.service.empty()) {
        entry.service = container.name;
    }
}

void Inventory::take_absence(Instant now, const std::string& id) {
    Entry& entry = entries_.at(id);
    entry.ended_run.clear();
    entry.gone_at = std::min(entry.gone_at, now);
    update(now, id, {});
    if (now < entry.gone_at + kPatience && !entry.name.empty()) {
        // The events that explain its end may still be on their way.
        entry.inspect_at = std::min(entry.inspect_at, entry.gone_at + kPatience);
    } else if (const auto problem = std::exchange(entry.ending, {}).problem_after_removal(kind_);
               problem && entry.removes_itself && !entry.name.empty()) {
        std::erase_if(removed_crashes_,
                      [&](const auto& old) { return old.service == entry.service; });
        if (removed_crashes_.size() == kRemovedCrashesMax)
            removed_crashes_.erase(removed_crashes_.begin());
        removed_crashes_.push_back({entry.name, entry.service, *problem, entry.gone_at});
        has_changed_ = true;
    }
    end_inspection(now, entry, std::nullopt);
}

Instant Inventory::end_of(const RemovedCrash& crash) const {
    Instant end = crash.gone_at + Ending::kCrashMemory;
    for (const auto& [id, entry] : entries_) {
        // A quick replacement can be listed before the removal is noticed.
        const bool is_new =
            entry.has_instances() && entry.listed_since + kPatience >= crash.gone_at;
        if (is_new && (entry.service == crash.service || entry.name == crash.container))
            end = std::min(end, entry.listed_since + Ending::kRecovery);
    }
    return end;
}

void Inventory::take_description(Instant now, const std::string& id, Container read) {
    Entry& entry = entries_.at(id);
    identify(entry, read);
    entry.removes_itself = read.removes_itself;
    if (entry.name.empty()) entry.ending = {};
    const auto question =
        entry.name.empty() ? std::nullopt : entry.ending.inspected(now, epoch_, read, kind_);
    const WallTime finished_at = read.finished_at;
    if (entry.ending.is_signalled(now)) read.state = State::stopping;
    // A renamed container keeps its ids, and so its drain. One that takes its name gets others.
    for (const auto& [other, held] : entries_) {
        if (other != id && held.container.name == read.name && held.has_instances())
            read.name = id.substr(0, kShortIdBytes);
    }
    if (read.run == entry.container.run) read.name = entry.container.name;
    if (read.state == State::ended || read.run != entry.ended_run) entry.ended_run.clear();
    if (!entry.ended_run.empty()) read = {};
    update(now, id, std::move(read));
    if (question) return outbox_.push(Explain{id, *question, finished_at});
    end_inspection(now, entry, entry.ending.problem(now));
}

void Inventory::explained(Instant now, const std::string& id, std::string_view answer) {
    Entry& entry = entries_.at(id);
    if (const auto next = entry.ending.explained(epoch_, answer, kind_))
        return outbox_.push(Explain{id, *next, entry.container.finished_at});
    end_inspection(now, entry, entry.ending.problem(now));
}

void Inventory::end_inspection(Instant now, Entry& entry, std::optional<Refusal> failure) {
    --inspections_;
    entry.is_inspecting = entry.is_new = false;
    entry.inspect_at = std::min(entry.inspect_at, entry.ending.next_change(now));
    has_changed_ |= entry.failure != failure;
    entry.failure = std::move(failure);
}

void Inventory::process_ended(Instant now, const std::string& id) {
    Entry& entry = entries_.at(id);
    entry.ended_run = entry.container.run;
    entry.inspect_at = std::min(entry.inspect_at, now);
    update(now, id, {});
}

void Inventory::update(Instant now, const std::string& id, Container container) {
    if (container == entries_.at(id).container) return;
    entries_.at(id).container = std::move(container);
    for (const auto& [each, entry] : entries_) {
        if (each == id || !entry.container.network_owner.empty()) derive_instances(now, each);
    }
}

void Inventory::set_overlay(Instant now, const std::string& overlay) {
    if (std::exchange(overlay_, overlay) == overlay) return;
    for (const auto& [id, entry] : entries_) derive_instances(now, id);
}

void Inventory::derive_instances(Instant now, const std::string& id) {
    Entry& entry = entries_.at(id);
    const Container& container = entry.container;
    const bool may_be_brief =
        entry.has_instances() || (entry.instances && !container.network_owner.empty());
    entry.instances = std::vector<control::ServiceSpec>();
    if (container.state != State::ended && container.state != State::stopping)
        entry.instances = instances_of(resolved(container), engine_, overlay_);
    if (!entry.instances && may_be_brief) entry.quiet_until = now + kPatience;
    has_changed_ = true;
    const std::string run = entry.has_instances() ? container.run : "";
    if (std::exchange(entry.watched_run, run) == run) return;
    entry.listed_since = now;
    entry.is_watched = false;
    outbox_.push(Watch{id, entry.has_instances() ? container.pid : 0});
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
    if (now >= stops_due_at()) {
        list_stops_at_ = kNever;
        stops_asked_at_ = now;
        outbox_.push(ListStops{});
    }
    if (now >= drop_unwatched_at_) {
        drop_unwatched_at_ = kNever;
        for (auto& [id, entry] : entries_) {
            // One without labels may own the network of one that is watched.
            if (!entry.is_watched && !entry.name.empty()) update(now, id, {});
        }
    }
    for (auto& [id, entry] : entries_) {
        if (now >= entry.quiet_until) {
            entry.quiet_until = kNever;
            has_changed_ = true;
        }
        if (now >= entry.again_at)
            entry.inspect_at = std::min(entry.inspect_at, std::exchange(entry.again_at, kNever));
    }
    has_changed_ |=
        std::erase_if(removed_crashes_, [&](const auto& one) { return now >= end_of(one); }) > 0;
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
    Instant earliest = std::min({subscribe_at_, drop_unwatched_at_, stops_due_at()});
    for (const RemovedCrash& crash : removed_crashes_) earliest = std::min(earliest, end_of(crash));
    if (!is_subscribed_) return earliest;
    if (!is_listing_) earliest = std::min(earliest, list_at_);
    for (const auto& [id, entry] : entries_) {
        earliest = std::min({earliest, entry.again_at, entry.quiet_until});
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
                wanted.instances[spec.id] = {name, entry.container.state, spec,
                                             entry.container.created_at};
        } else if (entry.instances.error().code != Refusal::Code::not_found &&
                   entry.quiet_until == kNever) {
            wanted.problems.emplace(name, entry.instances.error());
        }
    }
    for (const RemovedCrash& crash : removed_crashes_)
        wanted.problems.emplace(crash.container, crash.problem);
    return wanted;
}

}  // namespace grapevine::containers
