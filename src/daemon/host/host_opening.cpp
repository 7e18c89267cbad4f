// How the pump of an overlay is made, on its worker. See host.hpp.

#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/wide.hpp"
#include "daemon/gossiperl/saved_sessions.hpp"
#include "daemon/host/host.hpp"
#include "daemon/pump/pump.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"
#include "storage/overlay_image.hpp"

namespace grapevine::daemon {

namespace {

/// What the disk has of an overlay. Damaged entries are reported and left out.
Outcome<Host::Stored> read_stored(StoreGate& store, const std::string& name) {
    const auto report = [&name](std::uint32_t count, std::string_view what) {
        if (count > 0) {
            runtime::log::error("store", "overlay '{}': {} damaged {} were left out", name, count,
                                what);
        }
    };
    Host::Stored stored;
    const auto epoch = GV_TRY(store.list(storage::epoch_bucket_of(name)));
    stored.image = storage::load_overlay(GV_TRY(store.list(storage::bucket_of(name))), epoch);
    report(stored.image.damaged_entries, "entries");
    stored.state = storage::load_state(GV_TRY(store.list(storage::state_bucket_of(name))));
    report(stored.state.damaged_entries, "cells of the shared map (other members have them)");
    LoadedSessions loaded = load_sessions(GV_TRY(store.list(sessions_bucket_of(name))));
    report(loaded.damaged_entries, "sessions of clients");
    stored.sessions = std::move(loaded.sessions);
    return stored;
}

void warn_without_operators(const control::OverlaySpec& spec) {
    if (is_gossiperl(spec) || (spec.operators && !spec.operators->empty())) return;
    runtime::log::warn("overlay",
                       "'{}' names no operators: everybody who has its key, or access to one of "
                       "its hosts, can change the keys of all (see 'grapevine operator new')",
                       spec.name);
}

}  // namespace

client::EventLog::Limits retention_of(const control::OverlaySpec& spec) {
    return {clamped_size(*spec.retention_bytes), std::chrono::milliseconds(*spec.retention_age_ms)};
}

void Host::open(const std::string& name, Shown reply) {
    Entry& entry = entries_.at(name);
    entry.spec = completed(entry.spec, config_.name);
    entry.state = State::starting;
    const Shown opened = [this, name,
                          reply = std::move(reply)](Outcome<control::OverlayView> view) {
        Entry& target = entries_.at(name);
        if (!view && target.pump == nullptr) note_failure(target, view.error());
        reply(std::move(view));
    };
    if (entry.log == nullptr) {
        entry.log = std::make_shared<client::EventLog>(
            retention_of(entry.spec), fmt::format("{:016x}", runtime::os_random_seed()));
        entry.log->on_want([this, self = self_, name] {
            if (*self != nullptr) tell_interest(name);
        });
    }
    if (entry.desk == nullptr) entry.desk = make_desk(name);
    if (entry.worker == nullptr) entry.worker = &workers_.next();
    keep_aggregates(name);
    keep_services(name);
    if (is_gossiperl(entry.spec)) entry.log->limit(loop_.now(), retention_of(entry.spec));
    if (const auto started = disk_.start(); !started) {
        return opened(std::unexpected(started.error()));
    }
    disk_.post([this, self = self_, &loop = loop_, &store = store_, name, opened] {
        loop.post([this, self, name, opened, stored = read_stored(store, name)]() mutable {
            if (*self == nullptr) return;
            if (!stored) return opened(std::unexpected(stored.error()));
            if (is_gossiperl(entries_.at(name).spec)) {
                open_gossiperl(name, *std::move(stored), opened);
            } else {
                locate(entries_.at(name),
                       [this, name, opened, kept = std::make_shared<Stored>(*std::move(stored))](
                           const Outcome<Location>& location) {
                           if (!location) return opened(std::unexpected(location.error()));
                           open_native(name, std::move(*kept), *location, opened);
                       });
            }
        });
    });
}

void Host::open_native(const std::string& name, Stored stored, const Location& location,
                       Shown reply) {
    Entry& entry = entries_.at(name);
    if (!entry.spec.keys) {
        auto key = definitions_.own_key(name);
        if (!key) return reply(std::unexpected(key.error()));
        entry.spec.keys = {std::move(*key)};
    }
    overlay::Settings settings = settings_of(entry.spec);
    settings.addresses = location.addresses;
    settings.subnets = location.subnets;
    const auto groups = parse_groups(*entry.spec.multicast, location.bind);
    if (!groups) return reply(std::unexpected(groups.error()));
    settings.groups = *groups;
    std::optional<OldClients> clients;
    if (entry.spec.client_key) {
        clients =
            OldClients{*entry.spec.client_key, client_port_of(entry.spec),
                       entry.spec.is_local_delivery.value_or(false), std::move(stored.sessions)};
    }
    launch(
        name,
        [&resolver = resolver_, worker = entry.worker, bind = location.bind,
         settings = std::move(settings),
         start = start_of(std::move(stored.image), std::move(stored.state)),
         clients](OverlayPump::Sinks sinks) mutable -> Outcome<std::unique_ptr<OverlayPump>> {
            return Pump::open(*worker, resolver, bind, std::move(settings), std::move(start),
                              std::move(sinks), std::move(clients));
        },
        std::move(reply));
}

void Host::take_news(const std::string& name) {
    const auto found = entries_.find(name);
    if (found == entries_.end()) return;
    const Entry& entry = found->second;
    // Copies, because a woken reader may remove the overlay.
    const auto log = entry.log;
    const auto company = entry.company;
    const auto aggregates = entry.aggregates;
    const auto services = entry.services;
    News::Taken taken = entry.news->take();
    for (control::LogItem& item : taken.items) {
        company->note(item);
        if (services && services->note(item)) continue;
        if (aggregates) aggregates->note(item);
        log->append(loop_.now(), std::move(item));
    }
    if (taken.lost == 0) return;
    log->lose(taken.lost);
    if (aggregates) aggregates->refresh();
    if (services) services->read_again();
    on(
        name, [](const control::Overlay& overlay) { return overlay.members(); },
        [company](const Outcome<std::vector<control::MemberView>>& members) {
            if (members) company->note({0, {}, control::LogItem::Members{"", *members}});
        });
}

void Host::launch(const std::string& name, MakePump make, Shown reply) {
    Entry& entry = entries_.at(name);
    OverlayPump::Sinks sinks;
    // Does not capture `this`: the pump can outlive the host.
    const auto persist = [&store = store_, way_back = way_back_, worker = entry.worker](
                             const auto& batch, control::Reply<void> done) {
        store.write(batch, [way_back, worker, done = std::move(done)](Outcome<void> written) {
            way_back->post(*worker, [done, written = std::move(written)] { done(written); });
        });
    };
    sinks.persist = persist;
    sinks.persist_map = persist;
    entry.company->expect(static_cast<std::size_t>(entry.spec.wait_for.value_or(1)));
    sinks.news = [this, self = self_, &loop = loop_, news = entry.news,
                  name](std::vector<control::LogItem> items) {
        if (!news->put(std::move(items))) return;
        loop.post([this, self, name] {
            if (*self != nullptr) take_news(name);
        });
    };
    sinks.retain = [&loop = loop_, log = entry.log](client::EventLog::Limits limits) {
        loop.post([&loop, log, limits] { log->limit(loop.now(), limits); });
    };
    if (influx_) {
        sinks.statistics = [influx = influx_,
                            name](std::vector<control::gossiperl::Series> series) {
            influx->write(name, std::move(series), runtime::wall_now());
        };
    }
    entry.conditions.clear();
    sinks.conditions = [this, self = self_, &loop = loop_,
                        name](std::vector<control::Condition> present) {
        loop.post([this, self, name, present = std::move(present)] {
            if (*self != nullptr && entries_.contains(name)) entries_.at(name).conditions = present;
        });
    };
    sinks.query = query_sink(name);
    using Opened = Outcome<std::unique_ptr<OverlayPump>>;
    const auto opening = std::make_shared<Opened>(std::unique_ptr<OverlayPump>());

    const auto opened = [this, self = self_, name, opening, worker = entry.worker,
                         reply = std::move(reply)] {
        if (*self == nullptr) return worker->post_yielding([opening] { (*opening)->reset(); });
        Entry& target = entries_.at(name);
        if (!*opening) return reply(std::unexpected(opening->error()));
        assert(target.pump == nullptr && "an overlay that was opened twice");
        target.pump = std::move(**opening);
        target.bound = to_string(target.pump->bound());
        target.state = State::running;
        runtime::log::info("overlay", "'{}' is up on {}", name, target.bound);
        warn_without_operators(target.spec);
        target.obstacle.reset();
        relocate(name);  // The network may have changed while it was opened.
        tell_interest(name);
        if (target.aggregates) target.aggregates->refresh();
        sample(name);
        // It runs, even if requests to it are refused because the daemon is ending.
        show_overlay(name, [this, name, reply](Outcome<control::OverlayView> view) {
            const Entry& shown = entries_.at(name);
            if (view && shown.services) shown.services->start(*view);
            reply(view ? std::move(view) : stub_view(shown));
        });
    };
    entry.worker->post_yielding([opening, make = std::move(make), sinks = std::move(sinks),
                                 &loop = loop_, worker = entry.worker, opened]() mutable {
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

}  // namespace grapevine::daemon
