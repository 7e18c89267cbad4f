// Questions about all members at once: SQL and aggregates. See host.hpp.

#include <algorithm>
#include <fmt/core.h>
#include <limits>
#include <utility>

#include "daemon/host/host.hpp"
#include "daemon/limits.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "daemon/sql/shared_definitions.hpp"

namespace grapevine::daemon {
namespace {

Refusal too_many_statements() {
    return {Refusal::Code::busy, fmt::format("{} statements are waiting already", kSqlQueueMax),
            "ask again when they are answered, or make an aggregate of what is asked often", "sql",
            1};
}

/// The newest events of the log that fit the limit.
void add_events(const control::Log& log, sql::Snapshot& rows) {
    const control::Log::Filter filter{{">"}, false, false};
    constexpr std::size_t kPageItems = 1000;
    const std::uint64_t oldest = log.oldest();
    std::uint64_t offset = oldest;
    // Offsets count all items; of these, events are some.
    if (log.next() - oldest > kSqlEventsMax) {
        offset = log.next() - kSqlEventsMax;
        rows.cut = fmt::format("only events among the newest {} items of the log", kSqlEventsMax);
    }
    while (offset < log.next()) {
        const control::Log::Page page =
            log.read(offset, filter, kPageItems, std::numeric_limits<std::size_t>::max());
        for (const auto& item : page.items) {
            const auto* const event = std::get_if<control::LogItem::Event>(&item->what);
            if (event == nullptr) continue;
            rows.events.push_back(
                {event->publisher, event->epoch, static_cast<std::int64_t>(event->sequence),
                 event->topic,
                 static_cast<std::int64_t>(event->payload ? event->payload->size() : 0),
                 event->published_at.unix_ms});
        }
        if (page.next <= offset) return;
        offset = page.next;
    }
}

}  // namespace

void Host::take_snapshot(const std::string& overlay, sql::TableSet tables, SnapshotDone done) {
    const auto entry = find_running(overlay);
    if (!entry) return done(std::unexpected(entry.error()));
    on(
        overlay,
        [tables](control::Overlay& pump, control::Reply<sql::Snapshot> reply) {
            static_cast<OverlayPump&>(pump).snapshot(tables, std::move(reply));
        },
        [this, tables, overlay, at = loop_.now(), log = (*entry)->log,
         done = std::move(done)](Outcome<sql::Snapshot> rows) {
            if (!rows) return done(std::unexpected(rows.error()));
            if (tables.has(sql::Table::events)) add_events(*log, *rows);
            if (tables.has(sql::Table::metrics)) add_own_metrics(overlay, *rows);
            const auto found = entries_.find(overlay);
            const bool has_services = found != entries_.end() && found->second.services;
            if (has_services) found->second.services->add_rows(tables, *rows);
            done(TakenSnapshot{std::make_shared<sql::Snapshot>(std::move(*rows)), at});
        });
}

/// The counters of an overlay that we keep and not its pump.
void Host::add_own_metrics(const std::string& overlay, sql::Snapshot& rows) const {
    const auto found = entries_.find(overlay);
    if (found == entries_.end()) return;
    control::OverlayView view;
    complete_view(view, found->second);
    for (auto& [name, value] : view.counters) {
        rows.metrics.push_back({std::move(name), static_cast<std::int64_t>(value)});
    }
}

void Host::run_sql(const std::string& overlay, control::Statement statement,
                   control::Reply<control::TableView> reply) {
    if (const auto entry = find_running(overlay); !entry) {
        return reply(std::unexpected(entry.error()));
    }
    if (sql_waiting_ >= kSqlQueueMax) return reply(std::unexpected(too_many_statements()));
    if (const auto started = sql_thread_.start(); !started) {
        return reply(std::unexpected(started.error()));
    }
    ++sql_waiting_;
    // Every outcome is answered here, exactly once.
    auto answered = [this, self = self_,
                     reply = std::move(reply)](Outcome<control::TableView> table) {
        if (*self == nullptr) return;
        --sql_waiting_;
        reply(std::move(table));
    };
    sql_thread_.post([this, self = self_, &loop = loop_, overlay,
                      wanted = std::make_shared<const control::Statement>(std::move(statement)),
                      answered = std::move(answered)](sql::Engine& engine) mutable {
        const auto before = engine.counters();
        auto checked = engine.check(wanted->sql, sql::Limits());
        loop.post([this, self, before, after = engine.counters(), checked = std::move(checked),
                   overlay, wanted, answered = std::move(answered)]() mutable {
            if (*self == nullptr) return;
            count_statement(overlay, before, after);
            if (!checked) return answered(std::unexpected(checked.error()));
            take_snapshot(overlay, checked->tables,
                          [this, overlay, wanted, answered](Outcome<TakenSnapshot> rows) {
                              if (!rows) return answered(std::unexpected(rows.error()));
                              run_statement(overlay, wanted, std::move(*rows), answered);
                          });
        });
    });
}

void Host::run_statement(const std::string& overlay,
                         std::shared_ptr<const control::Statement> wanted, TakenSnapshot rows,
                         control::Reply<control::TableView> reply) {
    sql_thread_.post([this, self = self_, &loop = loop_, overlay, wanted = std::move(wanted),
                      rows = std::move(rows),
                      reply = std::move(reply)](sql::Engine& engine) mutable {
        const auto before = engine.counters();
        rows.rows->arrange();
        auto answer = engine.run(wanted->sql, wanted->parameters, *rows.rows, sql::Limits());
        rows.rows.reset();
        loop.post([this, self, before, after = engine.counters(), at = rows.at,
                   answer = std::move(answer), overlay, reply = std::move(reply)]() mutable {
            if (*self == nullptr) return;
            count_statement(overlay, before, after);
            if (!answer) return reply(std::unexpected(answer.error()));
            answer->table.age_ms =
                std::chrono::duration_cast<std::chrono::milliseconds>(loop_.now() - at).count();
            reply(std::move(answer->table));
        });
    });
}

// -- The sampler --

void Host::sample(const std::string& name) {
    const Entry& entry = entries_.at(name);
    std::vector<Sample> samples;
    if (entry.spec.samples && entry.state == State::running) {
        // Checked with the rest of the definition.
        samples = parse_samples(*entry.spec.samples).value_or(std::vector<Sample>());
    }
    sampler_.set(name, std::move(samples), SampleRules::of(entry.spec));
}

// -- Aggregates --

void Host::keep_aggregates(const std::string& name) {
    Entry& entry = entries_.at(name);
    if (entry.aggregates || is_gossiperl(entry.spec)) return;
    entry.aggregates = std::make_shared<AggregateKeeper>(
        loop_, aggregating_, std::make_unique<SharedDefinitions>(*this, name, entry.log),
        [this, self = self_, name](sql::TableSet tables, SnapshotDone done) {
            if (*self != nullptr) take_snapshot(name, tables, std::move(done));
        });
}

void Host::keep_services(const std::string& name) {
    Entry& entry = entries_.at(name);
    if (entry.services || is_gossiperl(entry.spec)) return;
    entry.services =
        std::make_shared<ServiceKeeper>(loop_, *this, store_, prober_, name, entry.log);
    set_service_files(name);
}

void Host::set_service_files(const std::string& name) {
    const Entry& entry = entries_.at(name);
    if (!entry.services) return;
    std::vector<control::ServiceSpec> specs;
    for (const ServiceFile& file : config_.services) {
        const bool is_meant =
            file.overlays.empty() || std::ranges::find(file.overlays, name) != file.overlays.end();
        if (is_meant) specs.push_back(file.spec);
    }
    entry.services->set_files(specs);
}

Outcome<std::shared_ptr<control::Services>> Host::services(const std::string& overlay) {
    return GV_TRY(find_native(overlay))->services;
}

Outcome<std::shared_ptr<control::Aggregates>> Host::aggregates(const std::string& overlay) {
    return GV_TRY(find_native(overlay))->aggregates;
}

// -- Counting --

void Host::count_statement(const std::string& overlay, const sql::Engine::Counters& before,
                           const sql::Engine::Counters& after) {
    const auto found = entries_.find(overlay);
    if (found == entries_.end()) return;
    sql::Engine::Counters& counters = found->second.sql;
    counters.answered += after.answered - before.answered;
    counters.refused += after.refused - before.refused;
    counters.aborted += after.aborted - before.aborted;
}

}  // namespace grapevine::daemon
