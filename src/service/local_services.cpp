#include "service/local_services.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <tuple>
#include <utility>

#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "base/reader.hpp"
#include "control/check_secrets.hpp"
#include "control/choice/wishes.hpp"

namespace grapevine::service {
namespace {

using storage::Durability;

std::unexpected<Refusal> no_instance(const std::string& id) {
    return refuse(Refusal::Code::not_found,
                  fmt::format("this host has no service with the id '{}'", id),
                  "list them with: grapevine service list --here", "service");
}

std::unexpected<Refusal> defined_by_file(const std::string& id, std::string cure) {
    return refuse(Refusal::Code::conflict, fmt::format("a file defines the service '{}'", id),
                  std::move(cure), "id");
}

bool is_watched(const Registration& registration) {
    return std::ranges::count(registration.spec.checks, control::CheckType::process,
                              &control::ServiceCheck::type) > 0;
}

/// See LocalServices::listener_seen. With its jitter, the interval stays below a second.
control::ServiceCheck listener_check() {
    control::ServiceCheck check{.type = control::CheckType::tcp};
    check.name = "listener";
    check.interval_ms = 900;
    check.rise = 1;
    check.fall = 2;
    return check;
}

}  // namespace

LocalServices::LocalServices(Instant now, ServiceStore store, const StoredServices& stored,
                             std::uint64_t seed)
    : store_(std::move(store)), health_(seed), drains_(stored) {
    for (const auto& [id, instance] : stored.instances) {
        if (instance.registration)
            next_number_ = std::max(next_number_, instance.registration->number + 1);
    }
    std::set<std::uint32_t> numbers;
    for (const auto& [id, instance] : stored.instances) {
        if (!instance.registration) continue;
        Registration registration = *instance.registration;
        // Two migrated rows can have one number.
        if (!numbers.insert(registration.number).second) registration.number = next_number_++;
        add(now, std::move(registration), instance.checks);
        instances_.at(id).is_stopping = instance.is_stopping;
    }
    // To learn the stored statuses is no change.
    while (health_.poll() || outbox_.pop()) {
    }
    // Connections have ended with the last daemon, so only the process can show the end of any
    // program.
    for (const auto& [id, instance] : instances_) {
        if (is_living_program(id))
            outbox_.push(Watch{id, instance.registration.process, /*is_inherited=*/true});
    }
    renew_due();
}

Outcome<LocalServices::Instance*> LocalServices::known(const std::string& id) {
    const auto found = instances_.find(id);
    if (found == instances_.end()) return no_instance(id);
    return &found->second;
}

// -- Registering --

void LocalServices::add(Instant now, Registration registration,
                        const std::vector<Health::Memory>& memories) {
    const std::string id = registration.spec.id;
    Instance& instance = instances_[id];
    instance.registration = std::move(registration);
    const control::ServiceSpec& spec = instance.registration.spec;
    if (names_had_.size() < kServicesMax) names_had_.insert(spec.name);
    drains_.add_instance(instance.registration);
    // `room_for` or `ServiceStore::load` has refused what cannot be encoded.
    instance.published = encode(publication_of(spec, instance.registration.number)).value();
    instance.is_stopping = false;
    instance.report_stored_at.clear();
    instance.awaits_successor_until = kNever;
    const bool had_listener = spec.checks.empty() && !memories.empty();
    health_.add(now, id, had_listener ? std::vector{listener_check()} : spec.checks, memories);
    if (!instance.holders.empty()) health_.connected(now, id);
    outbox_.push(Watch{
        id, is_watched(instance.registration) ? instance.registration.process : std::nullopt});
    ++version_;
}

void LocalServices::remove(const std::string& id) {
    tell(instances_.at(id), control::HoldNews::removed);
    writes_.mark_dirty(drains_.remove_instance(id));
    outbox_.push(Watch{id, std::nullopt});
    writes_.mark_dirty(id);
    health_.remove(id);
    instances_.erase(id);
    writes_.drop_undos(id);
    ++version_;
}

Outcome<std::vector<std::string>> LocalServices::room_for(const Registration& wanted) const {
    const control::ServiceSpec& spec = wanted.spec;
    if (const Registration* const held = find(spec.id);
        held != nullptr && held->is_file && !wanted.is_file)
        return defined_by_file(spec.id, "change it there, or choose another id");
    // The daemon has chosen such an id, so nobody means to replace that program.
    if (const auto held = instances_.find(spec.id); held != instances_.end() && !wanted.is_file) {
        const std::string& name = held->second.registration.spec.name;
        if (name != spec.name && is_living_program(spec.id) &&
            program_ids_of(held->second.registration).shared != spec.id) {
            return refuse(Refusal::Code::conflict,
                          fmt::format("a program of the service '{}' runs as '{}'", name, spec.id),
                          "choose another id, or end that program", "id");
        }
    }
    const auto published = encode(publication_of(spec, 0));
    if (!published) {
        return refuse(Refusal::Code::over_limit,
                      "the service cannot be published: " + describe(published.error()),
                      fmt::format("it may have {} bytes: shorten its tags, metadata and policy",
                                  kServiceBytesMax),
                      "metadata");
    }
    std::size_t bytes = published->size();
    if (bytes > kServiceBytesMax) {
        return refuse(
            Refusal::Code::over_limit, fmt::format("the service has {} bytes", bytes),
            fmt::format("it may have {}: shorten its tags and metadata", kServiceBytesMax),
            "metadata");
    }
    const auto size_of = [](const Instance& instance) {
        // Counted with the shortest number, so that the limit does not depend on the history.
        return instance.published.size() + 1 - varint_size(instance.registration.number);
    };
    std::size_t count = 1;
    for (const auto& [id, instance] : instances_) {
        if (id == spec.id) continue;
        ++count;
        bytes += size_of(instance);
    }
    const auto fits = [&] { return count <= kServicesMax && bytes <= kServicesBytesMax; };
    std::vector<std::string> going;
    if (fits()) return going;
    std::set<std::tuple<Instant, std::int64_t, std::string>> weakest;
    for (const auto& [id, instance] : instances_) {
        if (id == spec.id) continue;
        const Registration& other = instance.registration;
        const auto ended_at = health_.ended_at(id);
        if (ended_at || (wanted.is_file && !other.is_file))
            weakest.emplace(ended_at.value_or(kNever), -std::int64_t{other.number}, id);
    }
    for (const auto& [at, age, id] : weakest) {
        if (fits()) break;
        going.push_back(id);
        --count;
        bytes -= size_of(instances_.at(id));
    }
    if (fits()) return going;
    return refuse(
        Refusal::Code::over_limit,
        count > kServicesMax
            ? fmt::format("this host has {} services already", kServicesMax)
            : fmt::format("the services of this host have more than {} bytes", kServicesBytesMax),
        "remove some that are no longer needed: grapevine service deregister ID", "id");
}

/// The ended instance whose place a program takes under a new id: it had the same port, or one that
/// the system chose and will not choose again.
std::optional<std::string> LocalServices::predecessor_of(const Registration& wanted) const {
    constexpr std::uint64_t kEphemeralPortMin = 32768;
    if (!wanted.is_program() || instances_.contains(wanted.spec.id)) return std::nullopt;
    for (const auto& [id, instance] : instances_) {
        const control::ServiceSpec& spec = instance.registration.spec;
        const bool is_its_port = spec.port == wanted.spec.port ||
                                 std::min(spec.port, wanted.spec.port) >= kEphemeralPortMin;
        if (is_its_port && spec.name == wanted.spec.name && health_.ended_at(id)) return id;
    }
    return std::nullopt;
}

Outcome<LocalServices::StoreNumber> LocalServices::put(Moment moment, Registration wanted) {
    const std::string id = wanted.spec.id;
    const Registration* const held = find(id);
    PendingWrites::Undo undo{id};
    for (const std::string& going : GV_TRY(room_for(wanted))) {
        outbox_.push(Judged{going, std::nullopt, !health_.ended_at(going)});
        undo.displaced.push_back(former_of(going));
        remove(going);
    }
    if (const auto predecessor = predecessor_of(wanted)) {
        undo.displaced.push_back(former_of(*predecessor));
        remove(*predecessor);
    }
    if (held != nullptr) undo.replaced = former_of(id);
    if (held != nullptr && is_living_program(id) && held->process &&
        held->process != wanted.process && instances_.at(id).awaits_successor_until == kNever) {
        std::vector<Process>& earlier = instances_.at(id).earlier;
        std::erase(earlier, *held->process);
        if (earlier.size() == kServiceProcessesMax) earlier.erase(earlier.begin());
        earlier.push_back(*held->process);
    }
    wanted.number = held != nullptr ? held->number : next_number_++;
    const bool is_same = held != nullptr && wanted == *held;
    // Files are read again at each start, and that must not undo what the checks know.
    if (is_same && wanted.is_file) return finish(moment);
    if (!wanted.is_file || !GV_MUTANT(store_keeps_replaced)) writes_.mark_dirty(id);
    const bool can_be_taken_back = wanted.needs_disk();
    const bool has_moved = held != nullptr && (held->spec.port != wanted.spec.port ||
                                               held->spec.address != wanted.spec.address);
    add(moment.now, std::move(wanted), {});
    // Its results are those of the old port. They count until then, so that a move leaves no gap.
    if (has_moved) health_.run_now(moment.now, id);
    const StoreNumber number = finish(moment, Durability::flush);
    if (can_be_taken_back) {
        writes_.set_undo(number, std::move(undo));
    } else {
        writes_.drop_undos(id);
    }
    return number;
}

LocalServices::Former LocalServices::former_of(const std::string& id) const {
    const Instance& instance = instances_.at(id);
    return {instance.registration, health_.memories_of(id), instance.earlier, instance.is_stopping};
}

void LocalServices::bring_back(Instant now, Former former) {
    const std::string id = former.registration.spec.id;
    // Otherwise it would keep the fresh checks of its successor.
    if (std::ranges::any_of(former.checks, &Health::Memory::is_ended)) health_.remove(id);
    add(now, std::move(former.registration), former.checks);
    Instance& instance = instances_.at(id);
    instance.earlier = std::move(former.earlier);
    instance.is_stopping = former.is_stopping && instance.holders.empty();
    writes_.mark_dirty(id);
}

void LocalServices::take_back(Instant now, PendingWrites::Undo undo) {
    if (undo.replaced) {
        bring_back(now, *std::move(undo.replaced));
    } else {
        remove(undo.id);
    }
    for (Former& former : undo.displaced) {
        const auto going = room_for(former.registration);
        if (going && going->empty() && !instances_.contains(former.registration.spec.id))
            bring_back(now, std::move(former));
    }
}

Outcome<LocalServices::StoreNumber> LocalServices::erase(Moment moment, const std::string& id,
                                                         control::ServiceOwner owner) {
    const Instance& instance = *GV_TRY(known(id));
    if (instance.registration.is_file)
        return defined_by_file(id, "remove it there, and reload the daemon");
    const bool is_shared = owner != control::kUnknownOwner &&
                           std::ranges::any_of(instance.holders, [&](const auto& holder) {
                               return holder.second.owner != owner;
                           });
    if (!is_shared) remove(id);
    return finish(moment, Durability::flush);
}

void LocalServices::keep_files(Moment moment, const std::set<std::string>& ids) {
    std::vector<std::string> gone;
    for (const auto& [id, instance] : instances_) {
        if (instance.registration.is_file && !ids.contains(id)) gone.push_back(id);
    }
    for (const std::string& id : gone) remove(id);
    if (GV_MUTANT(store_keeps_replaced)) std::ignore = writes_.begin(Durability::flush);
    finish(moment);
}

Outcome<LocalServices::StoreNumber> LocalServices::maintain(
    Moment moment, const std::string& id, const std::optional<control::Maintenance>& wanted) {
    const std::vector<std::string> meant = drains_.ids_of(id);
    const bool is_drained = drains_.find(id) != nullptr;
    const bool can_restore = !wanted && (is_drained || !drains_.ended_parts_of(id).empty());
    // A maintenance can be extended while its program is stopped.
    const bool can_extend = wanted && wanted->ends_in_ms && is_drained;
    if (!id.empty() && meant.empty() && !can_restore && !can_extend) return no_instance(id);
    if (wanted && find(id) != nullptr && find(id)->spec.is_host_check) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' is a check of the host, and no instance", id),
                      "deregister it if it should not count", "service");
    }
    if (wanted && wanted->reason.size() > kDrainReasonBytesMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("it has {} bytes", wanted->reason.size()),
                      fmt::format("give at most {}", kDrainReasonBytesMax), "reason");
    }
    std::vector<std::string> were_out;
    for (const auto& [each, instance] : instances_) {
        if (!wanted && drain_of(instance)) were_out.push_back(each);
    }
    if (wanted) {
        drains_.drain(moment.wall, id, *wanted);
    } else {
        writes_.mark_dirty(GV_TRY(drains_.restore(id)));
    }
    for (auto& [each, instance] : instances_) {
        if (!id.empty() && std::ranges::count(meant, each) == 0) continue;
        for (auto& [number, holder] : instance.holders) {
            if (!wanted) holder.ask_to_end_at = kNever;
            if (wanted && wanted->drain_ms)
                holder.ask_to_end_at = moment.now + std::chrono::milliseconds(*wanted->drain_ms);
        }
        if (id.empty()) continue;
        // A stop that no connection owns may have been given up.
        if (!wanted && std::exchange(instance.is_stopping, false)) writes_.mark_dirty(each);
    }
    for (const std::string& each : were_out) {
        if (!drain_of(instances_.at(each))) health_.distrust(moment.now, each);
    }
    writes_.mark_dirty(id);
    ++version_;
    return finish(moment, Durability::flush);
}

// -- Applications --

Outcome<LocalServices::HolderId> LocalServices::hold(Moment moment, const std::string& id,
                                                     control::ServiceOwner owner) {
    Instance& instance = *GV_TRY(known(id));
    // A successor ends the stop that is stored.
    if (!instance.holders.empty() && is_stopping(instance)) writes_.mark_dirty(id);
    Holder added{.owner = owner, .is_stopping = instance.is_stopping};
    // A session calls this again for each report, and its earlier holder passes on its state.
    for (const auto& [number, holder] : instance.holders) {
        if (owner != control::kUnknownOwner && holder.owner == owner) added = holder;
    }
    instance.holders[++last_holder_] = added;
    instance.is_stopping = false;
    if (!is_watched(instance.registration)) instance.awaits_successor_until = kNever;
    health_.connected(moment.now, id);
    ++version_;
    finish(moment);
    return last_holder_;
}

void LocalServices::release(Moment moment, const std::string& id, HolderId holder,
                            Parting parting) {
    const auto found = instances_.find(id);
    if (is_frozen_ || found == instances_.end()) return;
    Instance& instance = found->second;
    const auto released = instance.holders.extract(holder);
    if (!released) return;
    const control::ServiceOwner owner = released.mapped().owner;
    const bool is_owner_gone = std::ranges::none_of(
        instance.holders, [&](const auto& other) { return other.second.owner == owner; });
    if (instance.holders.empty()) {
        instance.reports.clear();
        if (released.mapped().is_stopping) {
            health_.stopped(moment.now, id, control::CheckType::connection);
        } else if (const std::string& why = released.mapped().why_ended; !why.empty()) {
            health_.disconnected(moment.now, id, why);
        } else if (parting == Parting::after_stall) {
            health_.await_connection(moment.now, id);
            outbox_.push(Watch{id, instance.registration.process, /*is_inherited=*/true});
        } else {
            health_.disconnected(moment.now, id);
        }
        writes_.mark_dirty(id);
    } else if (is_owner_gone && instance.reports.contains(owner)) {
        const bool was_newest = instance.reports.rbegin()->first == owner;
        const std::string check = instance.reports.extract(owner).mapped().check;
        if (instance.reports.empty()) {
            health_.withdraw(moment.now, id, check);
        } else if (const auto& last = instance.reports.rbegin()->second; was_newest) {
            health_.reported(moment.now, id, last.check, {last.status, last.output});
        }
    }
    ++version_;
    finish(moment);
}

Outcome<void> LocalServices::stop(Moment moment, const std::string& id,
                                  control::ServiceOwner owner) {
    Instance& instance = *GV_TRY(known(id));
    if (!instance.registration.is_program()) {
        return refuse(
            Refusal::Code::conflict,
            fmt::format(
                "the daemon does not watch a process of '{}', so it would not see the stop end",
                id),
            "use 'grapevine service drain', and 'restore' afterwards", "service");
    }
    // What has crashed must not look as if it stopped on purpose.
    if (health_.ended_at(id)) return {};
    const auto running = std::ranges::find_if(instance.holders, [&](const auto& holder) {
        return !holder.second.is_stopping &&
               (owner == control::kUnknownOwner || holder.second.owner == owner);
    });
    if (running != instance.holders.end()) running->second.is_stopping = true;
    instance.is_stopping = instance.holders.empty();
    writes_.mark_dirty(id);
    ++version_;
    finish(moment);
    return {};
}

Outcome<void> LocalServices::explain_end(const std::string& id, control::ServiceOwner owner,
                                         const std::string& reason) {
    bool is_held = false;
    for (auto& [number, holder] : GV_TRY(known(id))->holders) {
        if (holder.owner != owner) continue;
        holder.why_ended = one_line(reason, kNoteTextBytesMax);
        is_held = true;
    }
    if (is_held) return {};
    return refuse(Refusal::Code::not_found, fmt::format("this connection does not hold '{}'", id),
                  "give the number of the event `held`, while its connection is open", "holder");
}

Outcome<void> LocalServices::report(Moment moment, const std::string& id,
                                    const control::HealthReport& report) {
    Instance& instance = *GV_TRY(known(id));
    const auto& checks = instance.registration.spec.checks;
    const auto check = std::ranges::find_if(checks, [&](const control::ServiceCheck& each) {
        return each.type == control::CheckType::ttl &&
               (report.check.empty() || each.name == report.check);
    });
    if (check == checks.end()) {
        return refuse(Refusal::Code::not_found, "the service has no such check of type ttl",
                      R"(register it with the check {"type": "ttl", "ttl_ms": 30000})", "check");
    }
    if (report.owner != control::kUnknownOwner) {
        instance.reports[report.owner] = report;
        if (instance.reports.rbegin()->first != report.owner) return {};
    }
    health_.reported(moment.now, id, check->name, {report.status, report.output});
    // Not each report is written. After a crash at least half of the TTL is left, and an
    // application that reports less often than that has each of its reports stored.
    const auto [stored_at, is_first] = instance.report_stored_at.try_emplace(check->name);
    if (is_first ||
        moment.now >= stored_at->second + std::chrono::milliseconds(check->ttl_ms / 2)) {
        stored_at->second = moment.now;
        writes_.mark_dirty(id);
    }
    finish(moment);
    return {};
}

void LocalServices::tell(const Instance& instance, control::HoldNews news) {
    for (const auto& [holder, unused] : instance.holders) outbox_.push(Tell{holder, news});
}

// -- Evidence and time --

void LocalServices::ran(Moment moment, const Health::Run& run,
                        std::optional<Health::Result> result) {
    if (is_frozen_) return health_.not_ran(run);
    if (result) {
        health_.ran(moment.now, run, *std::move(result));
    } else {
        health_.not_ran(run);
    }
    finish(moment);
}

void LocalServices::process_ended(Moment moment, const std::string& id, std::string output) {
    if (is_frozen_ || !instances_.contains(id)) return;
    Instance& instance = instances_.at(id);
    if (!is_watched(instance.registration)) {
        health_.holder_ended(moment.now, id);
    } else if (instance.earlier.empty()) {
        for (const auto& [number, holder] : instance.holders) {
            if (!holder.why_ended.empty()) output = holder.why_ended;
        }
        if (is_stopping(instance)) {
            health_.stopped(moment.now, id, control::CheckType::process);
        } else {
            health_.process_ended(moment.now, id, std::move(output));
        }
    } else {
        // If that one has ended too, this is called again.
        instance.registration.process = instance.earlier.back();
        instance.earlier.pop_back();
        outbox_.push(Watch{id, instance.registration.process});
    }
    instance.is_stopping = false;
    ++version_;
    writes_.mark_dirty(id);
    finish(moment);
}

void LocalServices::process_missing(Moment moment, const std::string& id, Port port) {
    const auto found = instances_.find(id);
    if (found == instances_.end()) return;
    Instance& instance = found->second;
    instance.awaits_successor_until = kNever;
    if (port == Port::closed)
        return process_ended(moment, id, "its process has ended while the daemon was away");
    instance.awaits_successor_until =
        moment.now + (is_watched(instance.registration) ? kSuccessorTime : Health::kReconnectMax);
    renew_due();
    ++version_;
}

void LocalServices::listener_seen(Moment moment, const std::string& id) {
    const Registration* const registration = find(id);
    if (is_frozen_ || registration == nullptr || registration->spec.consul ||
        !health_.statuses_of(id).empty())
        return;
    const control::ServiceCheck check = listener_check();
    health_.add(moment.now, id, {check}, {{.name = check.name, .status = Status::passing}});
    writes_.mark_dirty(id);
    finish(moment);
}

void LocalServices::run_checks(Moment moment, const std::string& id) {
    health_.run_now(moment.now, id);
    advance(moment);
}

void LocalServices::stored(Moment moment, StoreNumber number, bool is_written) {
    auto undo = writes_.complete(moment.now, number, is_written);
    if (!undo) return;
    take_back(moment.now, *std::move(undo));
    finish(moment);
}

void LocalServices::freeze(Moment moment) {
    for (const auto& [id, instance] : instances_) {
        if (!instance.report_stored_at.empty()) writes_.mark_dirty(id);
    }
    finish(moment, writes_.has_dirty() ? Durability::flush : Durability::lazy);
    is_frozen_ = true;
}

void LocalServices::advance(Moment moment) {
    if (is_frozen_) return;
    std::vector<std::string> unclaimed;
    for (const auto& [id, instance] : instances_) {
        if (moment.now >= instance.awaits_successor_until) unclaimed.push_back(id);
    }
    for (const std::string& id : unclaimed) process_missing(moment, id, Port::closed);
    health_.advance(moment.now);
    for (auto& [id, instance] : instances_) {
        for (auto& [number, holder] : instance.holders) {
            if (moment.now < holder.ask_to_end_at) continue;
            holder.ask_to_end_at = kNever;
            outbox_.push(Tell{number, control::HoldNews::drain});
        }
    }
    finish(moment, moment.now >= writes_.retry_at() ? Durability::flush : Durability::lazy);
}

Instant LocalServices::deadline() const {
    return is_frozen_ ? kNever : std::min(due_, writes_.retry_at());
}

void LocalServices::renew_due() {
    due_ = health_.deadline();
    for (const auto& [id, instance] : instances_) {
        due_ = std::min(due_, instance.awaits_successor_until);
        for (const auto& [number, holder] : instance.holders)
            due_ = std::min(due_, holder.ask_to_end_at);
    }
}

LocalServices::StoreNumber LocalServices::finish(Moment moment, Durability durability) {
    if (health_.take_damped_change()) ++version_;
    while (auto action = health_.poll()) {
        std::visit(
            Overloaded{
                [&](Health::Run& run) { outbox_.push(std::move(run)); },
                [&](const Health::Changed& changed) {
                    if (!instances_.contains(changed.service)) return;
                    if (!changed.is_only_check)
                        outbox_.push(Judged{changed.service, health_.status_of(changed.service)});
                    if (!find(changed.service)->is_file || !GV_MUTANT(store_keeps_replaced))
                        writes_.mark_dirty(changed.service);
                    ++version_;
                },
                [&](const Health::Forgotten& gone) {
                    if (!instances_.contains(gone.service)) return;
                    const Registration& registration = *find(gone.service);
                    const bool has_expired = !health_.ended_at(gone.service);
                    // Nobody would register it again when its program returns.
                    if (has_expired && registration.is_file) return;
                    Judged judged{gone.service, std::nullopt};
                    if (has_expired && !registration.spec.is_host_check &&
                        !drain_of(instances_.at(gone.service)))
                        judged.expired_from = registration.spec.name;
                    outbox_.push(std::move(judged));
                    remove(gone.service);
                },
            },
            *action);
    }
    renew_due();
    const PendingWrites::Write* const write = writes_.begin(durability);
    if (write == nullptr) return 0;
    storage::Batch batch{{}, durability};
    for (const std::string& id : write->ids) {
        if (id.empty()) {
            store_.save(drains_.of_host(), batch);
            continue;
        }
        StoredInstance instance;
        if (const Drain* const drain = drains_.find(id)) instance.drain = *drain;
        if (const Registration* const registration = find(id)) {
            instance.registration = *registration;
            instance.checks = health_.memories_of(id);
            // Only the end of a process is seen after a restart of the daemon.
            instance.is_stopping = is_watched(*registration) && is_stopping(instances_.at(id));
        }
        store_.save(moment, id, instance, batch);
    }
    outbox_.push(Store{write->number, std::move(batch)});
    return write->number;
}

// -- Reading --

const Registration* LocalServices::find(const std::string& id) const {
    const auto found = instances_.find(id);
    return found == instances_.end() ? nullptr : &found->second.registration;
}

bool LocalServices::is_restoring() const {
    return std::ranges::any_of(instances_,
                               [&](const auto& each) { return health_.is_distrusted(each.first); });
}

bool LocalServices::is_living_program(const std::string& id) const {
    const Registration* const registration = find(id);
    return registration != nullptr && registration->is_program() && !health_.ended_at(id);
}

std::string LocalServices::id_for_program(const control::ServiceSpec& spec) const {
    std::string id = spec.id.empty() ? spec.name : spec.id;
    if (spec.port == 0) return id;
    std::string second = fmt::format("{}-{}", id, spec.port);
    // Another service may have that id, and must not be replaced.
    while (find(second) != nullptr && find(second)->spec.name != spec.name)
        second += fmt::format("-{}", spec.port);
    const Registration* const before = find(second);
    if (before != nullptr && before->is_program() && before->spec.port == spec.port) return second;
    const std::uint64_t taken =
        is_living_program(id) ? instances_.at(id).registration.spec.port : 0;
    return taken != 0 && taken != spec.port ? second : id;
}

bool LocalServices::is_stopping(const Instance& instance) {
    if (instance.holders.empty()) return instance.is_stopping;
    return std::ranges::all_of(instance.holders,
                               [](const auto& holder) { return holder.second.is_stopping; });
}

std::optional<Drain> LocalServices::drain_of(const Instance& instance) const {
    if (instance.registration.spec.is_host_check) return std::nullopt;
    if (const Drain* const drain = drains_.of_instance(instance.registration.spec.id))
        return *drain;
    if (drains_.of_host()) return drains_.of_host();
    if (is_stopping(instance)) return Drain{std::string(control::kStoppingReason)};
    return std::nullopt;
}

Status LocalServices::status_of(const std::string& id, const Instance& instance) const {
    if (drain_of(instance)) return Status::maintenance;
    // A restored instance stays out until its checks have seen the program that runs now.
    if (health_.is_distrusted(id)) return Status::maintenance;
    const std::string* const check =
        instance.registration.spec.is_host_check ? nullptr : worst_host_check();
    return worse_of(health_.status_of(id), check ? health_.status_of(*check) : Status::passing);
}

const std::string* LocalServices::worst_host_check() const {
    const std::string* worst = nullptr;
    Status status = Status::passing;
    for (auto each = instances_.lower_bound(std::string(control::kHostCheckPrefix));
         each != instances_.end() && each->first.starts_with(control::kHostCheckPrefix); ++each) {
        if (!each->second.registration.spec.is_host_check) continue;
        const Status worse = worse_of(status, health_.status_of(each->first));
        if (std::exchange(status, worse) != worse) worst = &each->first;
    }
    return worst;
}

bool LocalServices::may_work(const std::string& id) const {
    if (worst_host_check() == nullptr)
        return health_.passes_now(id) || health_.has_only_timed_out(id);
    return health_.passes_now(id) && std::ranges::all_of(instances_, [&](const auto& each) {
               return !each.second.registration.spec.is_host_check ||
                      health_.passes_now(each.first);
           });
}

Outcome<control::OwnService> LocalServices::view_of(Instant now, const std::string& id) const {
    const auto found = instances_.find(id);
    if (found == instances_.end()) return no_instance(id);
    const Instance& instance = found->second;
    control::OwnService view;
    view.spec = instance.registration.spec;
    view.status = status_of(id, instance);
    view.origin = instance.registration.is_file ? "file" : "api";
    view.registrant = instance.registration.by;
    view.checks = health_.checks_of(now, id);
    if (const auto drain = drain_of(instance)) {
        view.maintenance = drain->reason;
        view.maintenance_at_ms = drain->at.unix_ms;
        view.is_drained_with_host = drains_.of_host() && drains_.of_instance(id) == nullptr;
    } else if (view.status != health_.status_of(id) && !health_.is_distrusted(id)) {
        view.reason = fmt::format("the check '{}' of its host is {}",
                                  find(*worst_host_check())->spec.checks.front().name,
                                  to_string(view.status));
    }
    return view;
}

std::vector<control::OwnService> LocalServices::list(Instant now) const {
    std::vector<control::OwnService> views;
    views.reserve(instances_.size());
    for (const auto& [id, instance] : instances_) views.push_back(view_of(now, id).value());
    return views;
}

InstanceContents LocalServices::contents() const {
    InstanceContents contents;
    contents.reserve(instances_.size());
    for (const auto& [id, instance] : instances_) {
        if (!instance.registration.spec.is_host_check)
            contents.emplace_back(id, instance.published);
    }
    return contents;
}

std::vector<std::string> LocalServices::ids_in_doubt() const {
    const std::set<std::string_view> not_passing = health_.not_passing();
    const bool is_host_failing = worst_host_check() != nullptr;
    std::vector<std::string> ids;
    for (const auto& [id, instance] : instances_) {
        if (is_host_failing || instance.registration.spec.is_host_check ||
            not_passing.contains(id) || instance.awaits_successor_until != kNever ||
            drain_of(instance))
            ids.push_back(id);
    }
    return ids;
}

PublishedStatuses LocalServices::statuses() const {
    PublishedStatuses statuses;
    for (const auto& [id, instance] : instances_) {
        if (!instance.registration.spec.is_host_check)
            statuses.add(instance.registration.number, Status::passing);
    }
    for (const std::string& id : ids_in_doubt()) {
        const Instance& instance = instances_.at(id);
        const Registration& registration = instance.registration;
        if (registration.spec.is_host_check) continue;
        const Status status = status_of(id, instance);
        statuses.add(registration.number, status);
        // A standby must not fail open.
        if ((status == Status::critical || status == Status::flapping) &&
            health_.seems_to_run(id) && !lacks_role(id)) {
            statuses.failing.push_back(registration.number);
            if (!registration.spec.is_external && may_work(id))
                statuses.unconfirmed.push_back(registration.number);
        }
        // Any program may have opened that port, so readers prefer the other instances.
        if (is_available(status) && instance.awaits_successor_until != kNever)
            statuses.unconfirmed.push_back(registration.number);
        const bool is_only_damped = status == Status::flapping && health_.passes_now(id);
        if (!registration.spec.consul && !is_only_damped) continue;
        std::vector<Status> checks = health_.statuses_of(id);
        if (is_only_damped || std::ranges::count(checks, Status::passing) < std::ssize(checks))
            statuses.checks.emplace_back(registration.number, std::move(checks));
    }
    std::ranges::sort(statuses.checks);
    std::ranges::sort(statuses.failing);
    std::ranges::sort(statuses.unconfirmed);
    return statuses;
}

std::vector<std::pair<std::string, InstanceNote>> LocalServices::troubles(Instant now) const {
    std::vector<std::pair<std::string, InstanceNote>> found;
    for (const std::string& id : ids_in_doubt()) {
        const Instance& instance = instances_.at(id);
        InstanceNote note{.number = instance.registration.number,
                          .status = status_of(id, instance)};
        const std::optional<Instant> ended_at = health_.ended_at(id);
        if (const control::ServiceSpec& spec = instance.registration.spec; spec.is_host_check) {
            note.check = control::listing_of(spec.checks.front());
            note.check->status = {};
        } else if (drains_.of_instance(id) != nullptr || health_.is_distrusted(id)) {
            note.kind = NoteKind::drained;
        } else if (health_.status_of(id) == Status::warning && note.status == Status::warning) {
            note.kind = NoteKind::warning;
        } else if (is_available(note.status) || note.status == Status::maintenance) {
            continue;
        } else if (health_.has_stopped(id)) {
            note.kind = NoteKind::stopped;
        } else if (is_standby(id)) {
            note.kind = NoteKind::standby;
        } else if (note.status == Status::flapping &&
                   !(ended_at && now >= *ended_at + Health::kFlapHoldMin)) {
            // A program that crashes again and again flaps, also while it is down.
            note.kind = NoteKind::flapping;
        } else if (ended_at) {
            note.kind = NoteKind::crashed;
        } else if (note.status == Status::starting || health_.is_opening(id)) {
            note.kind = NoteKind::starting;
        }
        found.emplace_back(id, std::move(note));
    }
    return found;
}

bool LocalServices::lacks_role(const std::string& id) const {
    const control::ServiceSpec& spec = find(id)->spec;
    const auto check = std::ranges::find(spec.checks, control::role_check_of(spec.metadata),
                                         &control::ServiceCheck::name);
    if (check == spec.checks.end()) return false;
    return !is_available(
        health_.statuses_of(id).at(static_cast<std::size_t>(check - spec.checks.begin())));
}

bool LocalServices::is_standby(const std::string& id) const {
    return lacks_role(id) &&
           health_.fails_only(id, control::role_check_of(find(id)->spec.metadata));
}

std::string LocalServices::reason_of(Instant now, const std::string& id) const {
    if (const Drain* const drain = drains_.of_instance(id)) return drain->reason;
    const control::OwnService own = control::without_secrets(view_of(now, id).value());
    if (own.status == Status::warning) {
        const auto check =
            std::ranges::find(own.checks, Status::warning, &control::CheckView::status);
        return check != own.checks.end() ? check->output : "";
    }
    // An end explains the failures of all other checks.
    using Wanted = std::optional<control::CheckType>;
    for (const Wanted type :
         {Wanted(control::CheckType::connection), Wanted(control::CheckType::process), Wanted()}) {
        for (const control::CheckView& view : own.checks) {
            if (view.status != Status::critical || (type && view.check.type != type)) continue;
            if (!view.output.empty()) return view.output;
            return fmt::format("its check '{}' is critical", view.check.name);
        }
    }
    if (own.spec.is_host_check) return "";
    if (own.status == Status::critical && !own.reason.empty())
        return fmt::format("{}: {}", own.reason, reason_of(now, *worst_host_check()));
    // It flaps, and works at the moment.
    const control::CheckChange* last = nullptr;
    for (const control::CheckView& view : own.checks) {
        const auto failure =
            std::ranges::find(view.history, Status::critical, &control::CheckChange::status);
        if (failure != view.history.end() && (last == nullptr || failure->age_ms < last->age_ms))
            last = &*failure;
    }
    return last != nullptr ? last->output : "";
}

}  // namespace grapevine::service
