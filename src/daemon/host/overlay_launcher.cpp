#include "daemon/host/overlay_launcher.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "daemon/gossiperl/gossiperl_pump.hpp"
#include "daemon/gossiperl/name_suffix.hpp"
#include "daemon/gossiperl/saved_sessions.hpp"
#include "daemon/host/lockout.hpp"
#include "daemon/pump/pump.hpp"
#include "daemon/services/saved_services.hpp"
#include "daemon/settings/overlay_change.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "overlay/twins/conditions.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"
#include "service/expectations.hpp"

namespace grapevine::daemon {
namespace {

/// What the disk has of an overlay. Damaged entries are reported and left out.
Outcome<OverlayLauncher::Stored> read_stored(StoreGate& store, JobFile* jobs,
                                             const std::string& name,
                                             const std::vector<std::string>& history_prefixes) {
    const auto report = [&name](std::uint32_t count, std::string_view what) {
        if (count > 0) {
            runtime::log::error("store", "overlay '{}': {} damaged {} were left out", name, count,
                                what);
        }
    };
    OverlayLauncher::Stored stored;
    const auto epoch = GV_TRY(store.list(storage::epoch_bucket_of(name)));
    const auto streams = GV_TRY(store.list(storage::streams_bucket_of(name)));
    stored.image =
        storage::load_overlay(GV_TRY(store.list(storage::bucket_of(name))), epoch, streams);
    report(stored.image.damaged_entries, "entries");
    const auto horizon = GV_TRY(store.list(storage::horizon_bucket_of(name)));
    stored.state = storage::load_state(GV_TRY(store.list(storage::state_bucket_of(name))), horizon);
    report(stored.state.damaged_entries, "cells of the key-value store");
    stored.admission = GV_TRY(store.list(admission::bucket_of(name)));
    LoadedSessions loaded = load_sessions(GV_TRY(store.list(sessions_bucket_of(name))));
    report(loaded.damaged_entries, "sessions of clients");
    stored.sessions = std::move(loaded.sessions);
    stored.passed = std::move(loaded.passed);
    stored.key_history = status::KeyHistory(
        name, history_prefixes, GV_TRY(store.list(status::KeyHistory::bucket_of(name))));
    stored.name_suffix = GV_TRY(read_name_suffix(store));
    // The rest of the overlay works without its jobs. The first commit reports a failure.
    if (jobs != nullptr) stored.jobs = jobs->load().value_or(protocol::JobImage());
    report(static_cast<std::uint32_t>(stored.jobs.damaged_keys.size()), "rows of jobs");
    return stored;
}

/// Erases the definition first: without it the rest is never read.
Outcome<void> erase_stored(StoreGate& store, JobFile* jobs, const std::string& name) {
    GV_TRY_VOID(Definitions(store).erase(name));
    if (jobs != nullptr) GV_TRY_VOID(jobs->remove());
    GV_TRY_VOID(store.erase(storage::bucket_of(name)));
    GV_TRY_VOID(store.erase(storage::epoch_bucket_of(name)));
    GV_TRY_VOID(store.erase(storage::streams_bucket_of(name)));
    GV_TRY_VOID(store.erase(storage::state_bucket_of(name)));
    GV_TRY_VOID(store.erase(storage::horizon_bucket_of(name)));
    GV_TRY_VOID(store.erase(admission::bucket_of(name)));
    GV_TRY_VOID(erase_services(store, name));
    GV_TRY_VOID(store.erase(status::History::bucket_of(name)));
    GV_TRY_VOID(store.erase(status::KeyHistory::bucket_of(name)));
    return store.erase(sessions_bucket_of(name));
}

/// Adds the common settings that were decided, and the daemon's own key if it needs one.
Outcome<OverlayLayers> with_stored_state(OverlayLayers layers, StoreGate& store,
                                         const storage::OverlayImage& image) {
    layers.decided.clear();
    for (const wire::Notice& notice : image.notices)
        layers.decided.merge(common_settings_in(notice));
    const control::OverlaySpec spec = layers.spec();
    if (spec.keys || has_rotated_ring(image)) return layers;
    GV_TRY_VOID(check_keeps_key(store, spec));
    layers.own_keys = {GV_TRY(Definitions(store).own_key(spec.name))};
    return layers;
}

/// It becomes valid when the host has left. Nothing is written for a host that is refused.
void write_own_retirement(OverlayPump& pump, std::int64_t now_ms) {
    const control::OverlayView view = pump.view();
    const service::EntryName name{view.id, service::EntryKind::retirement};
    const auto written = pump.write_services({{name, encode(service::Retirement{now_ms})}});
    if (!written) {
        runtime::log::warn("overlay", "'{}': the others cannot retire this host: {}", view.name,
                           written.error().message);
    }
}

constexpr Duration kVisitMax = std::chrono::milliseconds(1);

/// Whether the thread of an overlay may write these news to the readers itself. Its probes wait
/// meanwhile, so that should take less than kVisitMax.
bool is_short_work(const std::vector<control::LogItem>& items, const client::EventLog& log) {
    constexpr std::size_t kCostMax = std::size_t{128} * 1024;
    constexpr std::size_t kWriteCost = 4096;  // A system call takes as long as so many bytes.
    constexpr std::size_t kEventCost = 256;
    std::size_t cost = kWriteCost;
    for (const control::LogItem& item : items) {
        if (!std::holds_alternative<control::LogItem::Event>(item.what)) return false;
        // A reader may want JSON for each event of a run.
        cost += client::cost_of(item) + (client::count_of(item) - 1) * kEventCost;
    }
    if (cost > kCostMax) return false;
    std::size_t reader_count = 1;
    for (const control::LogItem& item : items) {
        std::get<control::LogItem::Event>(item.what).entries.for_each([&](const BatchEntry& entry) {
            reader_count = std::max(reader_count, log.reader_count(entry.topic));
        });
    }
    return cost <= kCostMax / reader_count;
}

void warn_without_operators(const control::OverlaySpec& spec) {
    if (is_gossiperl(spec) || (spec.operators && !spec.operators->empty())) return;
    runtime::log::warn("overlay",
                       "'{}' names no operators: everybody who has its key, or access to one of "
                       "its hosts, can change the keys of all (see 'grapevine operator new')",
                       spec.name);
}

}  // namespace

OverlayLauncher::~OverlayLauncher() {
    lifetime_.end();
    for (const auto& [name, entry] : overlays_) close(name, Farewell::no, [] {});
    way_back_->close();
}

// -- Opening --

void OverlayLauncher::reopen(const std::string& name, Shown reply) {
    const auto open_again = lifetime_.guard([this, name, reply] { open(name, reply); });
    close(name, Farewell::no, [this, name, open_again] {
        // Opening reads the disk, and would fail while that stalls. Until it answers, lookups go on
        // as on any host that is cut off.
        if (const auto& services = overlays_.at(name).services)
            services->take_paths({.unanswered_for = Duration::max()});
        host_.store.write(storage::Batch(), [way_back = way_back_, &loop = host_.loop,
                                             open_again](const Outcome<void>& /*either way*/) {
            way_back->post(loop, open_again);
        });
    });
}

void OverlayLauncher::open(const std::string& name, Shown reply) {
    HostedOverlay& entry = overlays_.at(name);
    if (entry.is_retired) {
        const auto returned = Definitions(host_.store).set_retired(name, false);
        if (!returned) return reply(std::unexpected(returned.error()));
        entry.is_retired = false;
    }
    entry.state = OverlayState::starting;
    const Shown opened = [this, name,
                          reply = std::move(reply)](Outcome<control::OverlayView> view) {
        HostedOverlay& target = overlays_.at(name);
        if (!view && target.pump == nullptr) note_failure(target, view.error());
        reply(std::move(view));
    };
    if (const auto prepared = prepare(name); !prepared)
        return opened(std::unexpected(prepared.error()));
    if (is_gossiperl(entry.spec)) entry.log->limit(host_.loop.now(), retention_of(entry.spec));
    if (const auto started = disk_.start(); !started) {
        return opened(std::unexpected(started.error()));
    }
    const auto on_read = lifetime_.guard([this, name, opened](Outcome<Stored> stored) {
        if (!stored) return opened(std::unexpected(stored.error()));
        if (is_gossiperl(overlays_.at(name).spec))
            return open_gossiperl(name, *std::move(stored), opened);
        locate(overlays_.at(name),
               [this, name, opened, kept = std::make_shared<Stored>(*std::move(stored))](
                   const Outcome<Location>& location) {
                   if (!location) return opened(std::unexpected(location.error()));
                   open_native(name, std::move(*kept), *location, opened);
               });
    });
    disk_.post([&loop = host_.loop, &store = host_.store, name, on_read, jobs = job_file_of(name),
                prefixes = host_.config.history_prefixes] {
        loop.post([on_read, stored = read_stored(store, jobs.get(), name, prefixes)]() mutable {
            on_read(std::move(stored));
        });
    });
}

std::shared_ptr<JobFile> OverlayLauncher::job_file_of(const std::string& name) {
    HostedOverlay& entry = overlays_.at(name);
    if (entry.jobs == nullptr && !is_gossiperl(entry.spec)) {
        entry.jobs = std::make_shared<JobFile>(std::filesystem::path(host_.config.state_folder) /
                                               "jobs" / name);
    }
    return entry.jobs;
}

Outcome<void> OverlayLauncher::prepare(const std::string& name) {
    HostedOverlay& entry = overlays_.at(name);
    if (entry.log == nullptr) {
        entry.log = std::make_shared<client::EventLog>(
            retention_of(entry.spec), fmt::format("{:016x}", runtime::os_random_seed()),
            runtime::boot_now);
        entry.log->on_want(lifetime_.guard([this, name] { tell_interest(name); }));
    }
    if (entry.desk == nullptr) entry.desk = host_.queries.make_desk(name);
    // Each of these can become an end of a bridge.
    if (is_gossiperl(entry.spec) || entry.spec.client_key) entry.worker = &host_.workers.first();
    if (entry.worker == nullptr) entry.worker = &host_.workers.next();
    if (is_gossiperl(entry.spec)) return {};
    if (entry.aggregates == nullptr) entry.aggregates = host_.sql.make_aggregates(name, entry.log);
    if (entry.services == nullptr) {
        entry.services = GV_TRY(open_keeper(
            {host_.loop, host_.control, host_.store, host_.prober, host_.config}, name, entry.log));
        set_service_files(name);
    }
    return {};
}

Outcome<void> OverlayLauncher::give_way(HostedOverlay& entry, Stored& stored) {
    if (!entry.displaced_by) return {};
    const std::string twin = *std::exchange(entry.displaced_by, std::nullopt);
    if (host_.config.on_clone == "stop") {
        return refuse(Refusal::Code::conflict,
                      fmt::format("the daemon at {} has the same identity, because one state "
                                  "folder is a copy of the other",
                                  twin),
                      "stop that daemon, or set on_clone = \"new-identity\" here", "on_clone");
    }
    // The overlay makes and stores one, as at its first start. Its record keys stay.
    stored.image.has_identity = false;
    entry.new_identity = {overlay::new_identity_condition(entry.spec.name, twin),
                          host_.loop.now() + overlay::kTwinConditionLife};
    return {};
}

void OverlayLauncher::locate(const HostedOverlay& entry, control::Reply<Location> reply) {
    host_.network.locate(entry.spec, Endpoint::parse(entry.bound).value_or(Endpoint{}),
                         std::move(reply));
}

void OverlayLauncher::open_native(const std::string& name, Stored stored, const Location& location,
                                  Shown reply) {
    HostedOverlay& entry = overlays_.at(name);
    entry.has_cached_peers = !stored.image.peers.empty();
    auto layers = with_stored_state(entry.layers, host_.store, stored.image);
    if (!layers) return reply(std::unexpected(layers.error()));
    entry.define(*std::move(layers));
    if (const auto given = give_way(entry, stored); !given)
        return reply(std::unexpected(given.error()));
    overlay::Settings settings = settings_of(entry.spec);
    settings.addresses = location.addresses;
    settings.subnets = location.subnets;
    settings.has_feeds = host_.config.has_feeds;
    using Ack = protocol::JobSettings::Ack;
    settings.jobs = {.ack = host_.config.job_ack == "memory" ? Ack::memory : Ack::disk,
                     .backlog_bytes = static_cast<std::uint64_t>(host_.config.backlog_bytes),
                     .is_ephemeral = host_.config.is_ephemeral};
    const auto groups = parse_groups(*entry.spec.multicast, location.bind);
    if (!groups) return reply(std::unexpected(groups.error()));
    settings.groups = *groups;
    if (const auto named = check_has_operator(entry.spec); !named)
        return reply(std::unexpected(named.error()));
    overlay::Start start = start_of(std::move(stored.image), std::move(stored.state));
    start.admission = std::move(stored.admission);
    start.jobs = std::move(stored.jobs);
    std::optional<OldClients> clients;
    if (entry.spec.client_key) {
        clients = OldClients{*entry.spec.client_key,
                             client_port_of(entry.spec),
                             entry.spec.is_local_delivery.value_or(false),
                             std::move(stored.sessions),
                             std::move(stored.passed),
                             bridges_};
    }
    launch(
        name,
        [&resolver = host_.resolver, worker = entry.worker, bind = location.bind,
         settings = std::move(settings), start = std::move(start), clients,
         key_history = std::move(stored.key_history)](
            OverlayPump::Sinks sinks) mutable -> Outcome<std::unique_ptr<OverlayPump>> {
            return Pump::open(*worker, resolver, bind, std::move(settings), std::move(start),
                              std::move(sinks), std::move(clients), std::move(key_history));
        },
        std::move(reply));
}

void OverlayLauncher::open_gossiperl(const std::string& name, Stored stored, Shown reply) {
    const HostedOverlay& entry = overlays_.at(name);
    control::gossiperl::Settings settings = *entry.spec.gossiperl;
    if (entry.origin == OverlayOrigin::file && !settings.member_name) {
        settings.member_name = *entry.spec.member_name + stored.name_suffix;
    }
    launch(
        name,
        [worker = entry.worker, name, settings, bridges = bridges_,
         sessions = std::move(stored.sessions)](OverlayPump::Sinks sinks) {
            return GossiperlPump::open(*worker, name, settings, sessions, std::move(sinks),
                                       bridges);
        },
        std::move(reply));
}

void OverlayLauncher::launch(const std::string& name, MakePump make, Shown reply) {
    HostedOverlay& entry = overlays_.at(name);
    *entry.company = {};  // A new pump knows no members.
    entry.company->expect(static_cast<std::size_t>(entry.spec.wait_for.value_or(1)));
    entry.conditions.clear();
    entry.clock_correction_ms = 0;
    using Opened = Outcome<std::unique_ptr<OverlayPump>>;
    const auto opening = std::make_shared<Opened>(std::unique_ptr<OverlayPump>());
    const auto adopt = lifetime_.guard([this, name, opening, reply = std::move(reply)] {
        if (!*opening) return reply(std::unexpected(opening->error()));
        on_launched(name, std::move(**opening), reply);
    });
    const auto opened = [adopt, opening, worker = entry.worker] {
        adopt();
        // If the launcher has ended meanwhile, the pump must still end on its own thread.
        if (*opening && **opening) worker->post_yielding([opening] { (*opening)->reset(); });
    };
    entry.worker->post_yielding([opening, make = std::move(make), sinks = make_sinks(name),
                                 &loop = host_.loop, worker = entry.worker, opened]() mutable {
        *opening = make(std::move(sinks));
        if (!*opening) return loop.post(opened);
        (**opening)->start([opening, opened, worker, &loop](Outcome<void> written) {
            if (written) return loop.post(opened);
            // It is calling us, so it ends a little later.
            worker->post_yielding([opening, opened, &loop, refusal = written.error()] {
                *opening = std::unexpected(refusal);
                loop.post(opened);
            });
        });
    });
}

// The pump calls these on its thread and can outlive the launcher, so they use `this` only behind
// a guard.
OverlayPump::Sinks OverlayLauncher::make_sinks(const std::string& name) {
    const HostedOverlay& entry = overlays_.at(name);
    OverlayPump::Sinks sinks;
    const auto persist = [&store = host_.store, way_back = way_back_, worker = entry.worker](
                             const auto& batch, control::Reply<void> done) {
        store.write(batch, [way_back, worker, done = std::move(done)](Outcome<void> written) {
            way_back->post(*worker, [done, written = std::move(written)] { done(written); });
        });
    };
    sinks.persist = persist;
    sinks.persist_map = persist;
    const auto on_worker = [way_back = way_back_, worker = entry.worker](auto done) {
        return [way_back, worker, done = std::move(done)](auto outcome) {
            way_back->post(*worker, [done, outcome = std::move(outcome)]() mutable {
                done(std::move(outcome));
            });
        };
    };
    sinks.commit_jobs = [jobs = entry.jobs, on_worker](protocol::CommitJobs commit, auto done) {
        jobs->commit(std::move(commit), on_worker(std::move(done)));
    };
    sinks.read_jobs = [jobs = entry.jobs, on_worker](protocol::KeyRange keys, auto done) {
        jobs->read(std::move(keys), on_worker(std::move(done)));
    };
    const auto on_news = lifetime_.guard([this, name] { take_news(name); });
    const auto on_events =
        lifetime_.guard([this, name](std::vector<control::LogItem>& items, bool& is_taken) {
            const HostedOverlay* const target = overlays_.get(name);
            is_taken = target != nullptr && is_short_work(items, *target->log);
            if (is_taken) take_items(*target, items, true, host_.loop.now() + kVisitMax);
        });
    sinks.news = [&loop = host_.loop, news = entry.news, on_news,
                  on_events](std::vector<control::LogItem>& items) {
        bool is_taken = false;
        // `news` is asked within the visit, when its reader cannot be half way through.
        (void)loop.try_visit([&] {
            if (news->is_empty()) on_events(items, is_taken);
        });
        if (!is_taken && news->put(std::move(items))) loop.post(on_news);
    };
    sinks.retain = [&loop = host_.loop, log = entry.log](client::EventLog::Limits limits) {
        loop.post([&loop, log, limits] { log->limit(loop.now(), limits); });
    };
    if (influx_) {
        sinks.statistics = [influx = influx_,
                            name](std::vector<control::gossiperl::Series> series) {
            influx->write(name, std::move(series), runtime::wall_now());
        };
    }
    const auto on_conditions = lifetime_.guard(
        [this, name](const std::vector<control::Condition>& present, std::int64_t correction_ms) {
            HostedOverlay* const target = overlays_.get(name);
            if (target == nullptr) return;
            target->conditions = present;
            target->clock_correction_ms = correction_ms;
        });
    sinks.conditions = [&loop = host_.loop, on_conditions](std::vector<control::Condition> present,
                                                           std::int64_t correction_ms) {
        loop.post([=, present = std::move(present)] { on_conditions(present, correction_ms); });
    };
    const auto on_paths = lifetime_.guard([this, name](const service::PathReport& report) {
        const HostedOverlay* const target = overlays_.get(name);
        if (target != nullptr && target->services) target->services->take_paths(report);
    });
    sinks.paths = [&loop = host_.loop, on_paths](service::PathReport report) {
        loop.post([on_paths, report = std::move(report)] { on_paths(report); });
    };
    const auto on_displaced = lifetime_.guard([this, name](const std::string& twin) {
        HostedOverlay* const target = overlays_.get(name);
        if (target == nullptr) return;
        runtime::log::warn("overlay", "'{}': the daemon at {} has the same identity, and keeps it",
                           name, twin);
        target->displaced_by = twin;
        on_moved_(name);
    });
    sinks.displaced = [&loop = host_.loop, on_displaced](std::string twin) {
        loop.post([on_displaced, twin = std::move(twin)] { on_displaced(twin); });
    };
    const auto on_decided = lifetime_.guard([this, name](const CommonSettings& decided) {
        HostedOverlay* const target = overlays_.get(name);
        if (target == nullptr) return;
        OverlayLayers next = target->layers;
        next.decided = decided;
        if (!overlay_change(target->spec, next.spec()).is_any)
            return target->define(std::move(next));
        runtime::log::info("overlay", "'{}' is opened again, with new common settings", name);
        on_moved_(name);
    });
    sinks.decided = [&loop = host_.loop, on_decided](CommonSettings decided) {
        loop.post([on_decided, decided = std::move(decided)] { on_decided(decided); });
    };
    sinks.query = host_.queries.make_sink(name);
    return sinks;
}

void OverlayLauncher::on_launched(const std::string& name, std::unique_ptr<OverlayPump> pump,
                                  const Shown& reply) {
    HostedOverlay& entry = overlays_.at(name);
    assert(entry.pump == nullptr && "an overlay that was opened twice");
    entry.pump = std::move(pump);
    entry.bound = to_string(entry.pump->bound());
    entry.state = OverlayState::running;
    runtime::log::info("overlay", "'{}' is up on {}", name, entry.bound);
    warn_without_operators(entry.spec);
    entry.obstacle.reset();
    relocate(name);  // The network may have changed while it was opened.
    tell_interest(name);
    if (entry.aggregates) entry.aggregates->refresh();
    sample(name);
    // It runs, even if requests to it are refused because the daemon is ending.
    host_.control.show_overlay(name, [this, name, reply](Outcome<control::OverlayView> view) {
        const HostedOverlay& shown = overlays_.at(name);
        if (view && shown.services) {
            shown.services->start(view->id, !view->seeds.empty() || shown.has_cached_peers ||
                                                host_.config.seeds_commands.contains(name));
        }
        tell_services(shown);
        reply(view ? std::move(view) : stub_view(shown, host_.sampler, host_.config.name));
    });
}

void OverlayLauncher::stop_services(const HostedOverlay& entry) const {
    const auto running = overlays_.find_running(entry.spec.name);
    // A daemon that ends has announced its restart, and answers nothing anyway.
    if (entry.services && !running && !overlays_.is_stopping())
        entry.services->stop(running.error());
    tell_services(entry);
}

void OverlayLauncher::tell_services(const HostedOverlay& entry) const {
    if (!entry.services) return;
    // Checked with the rest of the definition.
    const auto policy = control::Policy::parse(entry.spec.service_policy.value_or(""), "");
    entry.services->tick({.host_name = entry.spec.member_name.value_or(host_.config.name),
                          .zone_label = entry.spec.zone_label.value_or(""),
                          .policy = policy.value_or(control::Policy()),
                          .clock_correction_ms = entry.clock_correction_ms,
                          .conditions = host_.conditions.list(),
                          .reserve_time = std::chrono::seconds(host_.config.reserve_time_seconds),
                          .is_ephemeral = host_.config.is_ephemeral,
                          .has_slow_probe = host_.config.has_slow_probe});
}

void OverlayLauncher::note_failure(HostedOverlay& entry, const Refusal& refusal) const {
    // Each attempt reads all that is stored of the overlay.
    constexpr Duration kPauseFirst = std::chrono::milliseconds(250);
    constexpr Duration kPauseMax = std::chrono::seconds(4);
    entry.state = OverlayState::failed;
    entry.retry_pause =
        entry.obstacle ? std::clamp(entry.retry_pause * 2, kPauseFirst, kPauseMax) : kPauseFirst;
    entry.retry_at = host_.loop.now() + entry.retry_pause;
    entry.obstacle = refusal;
    // An overlay that has run keeps answering lookups while only the disk delays its return.
    if (!entry.bound.empty() && host_.store.is_failing()) return tell_services(entry);
    stop_services(entry);
}

// -- Running --

void OverlayLauncher::take_items(const HostedOverlay& entry, std::vector<control::LogItem>& items,
                                 bool is_whole, Instant until) const {
    // Copies, because a woken reader may remove the overlay.
    const auto log = entry.log;
    const auto company = entry.company;
    const auto aggregates = entry.aggregates;
    const auto services = entry.services;
    std::erase_if(items, [&](const auto& item) { return log->is_repeated(item); });
    if (services) services->take_news(items, is_whole);
    const bool was_complete = company->is_complete();
    for (const control::LogItem& item : items) {
        company->note(item);
        if (aggregates) aggregates->note(item);
    }
    const auto is_time_over = [&] {
        if (until == kNever || host_.loop.now() < until) return false;
        host_.loop.post([log] { log->wake_readers(); });
        return true;
    };
    log->append(host_.loop.now(), items, std::ref(is_time_over));
    if (aggregates && !was_complete && company->is_complete()) aggregates->refresh();
}

void OverlayLauncher::take_news(const std::string& name) {
    if (!overlays_.contains(name)) return;
    const HostedOverlay& entry = overlays_.at(name);
    const auto log = entry.log;
    const auto company = entry.company;
    const auto aggregates = entry.aggregates;
    News::Taken taken = entry.news->take();
    take_items(entry, taken.items, taken.lost == 0);
    if (taken.lost == 0) return;
    log->lose(taken.lost);
    host_.control.on(
        name, [](const control::Overlay& overlay) { return overlay.members(); },
        [company, aggregates](const Outcome<std::vector<control::MemberView>>& members) {
            if (members) company->note({0, {}, control::LogItem::Members{.members = *members}});
            if (aggregates) aggregates->refresh();
        });
}

void OverlayLauncher::set_bridges() {
    host_.workers.first().post_yielding(
        [bridges = bridges_, pairs = host_.config.replaced_overlays] {
            bridges->set_pairs(pairs);
        });
}

void OverlayLauncher::tell_interest(const std::string& name) {
    const HostedOverlay* const entry = overlays_.get(name);
    if (entry == nullptr || entry->pump == nullptr) return;
    entry->post([patterns = entry->log->wanted()](OverlayPump& pump) mutable {
        pump.set_interest(std::move(patterns));
    });
}

void OverlayLauncher::relocate(const std::string& name) {
    const auto running = overlays_.find_running(name);
    if (!running || is_gossiperl((*running)->spec)) return;
    const std::uint64_t ticket = (*running)->locating = next_ticket_++;
    locate(**running, [this, name, ticket](const Outcome<Location>& location) {
        const auto found = overlays_.find_running(name);
        if (!found || (*found)->locating != ticket) return;
        HostedOverlay& entry = **found;
        entry.obstacle = location ? std::nullopt : std::optional(location.error());
        // Until there is a new address, the last one is the best that others can try.
        if (!location || location->is_offline) return;
        if (location->bind.ip != Endpoint::parse(entry.bound)->ip) return on_moved_(name);
        entry.post(
            [now = *location](OverlayPump& pump) { pump.relocate(now.addresses, now.subnets); });
    });
}

void OverlayLauncher::sample(const std::string& name) {
    const HostedOverlay& entry = overlays_.at(name);
    std::vector<Sample> samples;
    if (entry.spec.samples && entry.state == OverlayState::running) {
        // Checked with the rest of the definition.
        samples = parse_samples(*entry.spec.samples).value_or(std::vector<Sample>());
    }
    host_.sampler.set(name, std::move(samples), SampleRules::of(entry.spec));
}

void OverlayLauncher::set_service_files(const std::string& name) {
    const HostedOverlay& entry = overlays_.at(name);
    if (!entry.services) return;
    std::vector<control::ServiceSpec> specs;
    for (const ServiceFile& file : host_.service_files.files) {
        if (file.is_for(name)) specs.insert(specs.end(), file.specs.begin(), file.specs.end());
    }
    using enum service::Registry::Files;
    entry.services->set_files(specs, host_.service_files.problems.empty() ? all : partial);
}

// -- Closing --

void OverlayLauncher::close(const std::string& name, Farewell farewell,
                            std::function<void()> done) {
    HostedOverlay& entry = overlays_.at(name);
    const bool is_announced = farewell != Farewell::no && farewell != Farewell::silent;
    if (is_announced && entry.services && entry.pump) entry.services->announce_leave();
    if (farewell == Farewell::for_good) {
        entry.post([now_ms = runtime::wall_now().unix_ms + entry.clock_correction_ms](
                       OverlayPump& pump) { write_own_retirement(pump, now_ms); });
    }
    auto pump = std::exchange(entry.pump, nullptr);
    entry.state = OverlayState::left;
    entry.obstacle.reset();
    host_.sampler.set(name, {}, {});
    // Without a farewell it is opened again at once.
    if (is_announced) stop_services(entry);
    const auto closed = [&loop = host_.loop, done = lifetime_.guard(std::move(done))] {
        loop.post(done);
    };
    if (pump == nullptr) return closed();
    entry.worker->post_yielding([pump = std::move(pump), farewell, worker = entry.worker, closed] {
        const auto finish = [pump, worker, closed] {
            // The pump ends on its own thread, and not while it is calling us. Only then is its
            // port free, and all its writes are queued for the disk.
            worker->post_yielding([last = pump, closed]() mutable {
                last.reset();
                closed();
            });
        };
        const auto end_stream = [pump, finish] {
            pump->store_jobs([pump, finish] {
                pump->close_stream();
                finish();
            });
        };
        const auto store_jobs = [pump, finish] { pump->store_jobs(finish); };
        switch (farewell) {
            case Farewell::no:
                return end_stream();
            case Farewell::silent:
                return pump->hand_over(end_stream);
            case Farewell::brief:
                return pump->leave(wire::Absence::brief, store_jobs);
            case Farewell::yes:
            case Farewell::for_good:
                return pump->leave(wire::Absence::lasting, store_jobs);
        }
    });
}

void OverlayLauncher::remove(const std::string& name, const control::Reply<void>& reply) {
    if (const auto started = disk_.start(); !started) return reply(started);
    const auto on_erased = lifetime_.guard([this, name, reply](const Outcome<void>& erased) {
        overlays_.erase(name);
        reply(erased);
    });
    close(name, Farewell::yes, [this, name, on_erased] {
        disk_.post(
            [&loop = host_.loop, &store = host_.store, name, on_erased, jobs = job_file_of(name)] {
                loop.post([on_erased, erased = erase_stored(store, jobs.get(), name)] {
                    on_erased(erased);
                });
            });
    });
}

}  // namespace grapevine::daemon
