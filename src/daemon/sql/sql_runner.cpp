#include "daemon/sql/sql_runner.hpp"

#include <fmt/core.h>
#include <limits>
#include <utility>

#include "daemon/limits.hpp"
#include "daemon/sql/service_rows.hpp"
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
                 std::string(event->topic()), static_cast<std::int64_t>(event->payload().size()),
                 event->published_at.unix_ms});
        }
        if (page.next <= offset) return;
        offset = page.next;
    }
}

}  // namespace

void SqlRunner::run(const std::string& overlay, control::Statement statement,
                    control::Reply<control::TableView> reply) {
    if (const auto entry = overlays_.find_running(overlay); !entry) {
        return reply(std::unexpected(entry.error()));
    }
    if (waiting_ >= kSqlQueueMax) return reply(std::unexpected(too_many_statements()));
    if (const auto started = user_thread_.start(); !started) {
        return reply(std::unexpected(started.error()));
    }
    ++waiting_;
    // Every outcome is answered here, exactly once.
    auto answered =
        lifetime_.guard([this, reply = std::move(reply)](Outcome<control::TableView> table) {
            --waiting_;
            reply(std::move(table));
        });
    const auto wanted = std::make_shared<const control::Statement>(std::move(statement));
    auto on_checked = lifetime_.guard([this, overlay, wanted, answered = std::move(answered)](
                                          const Counters& before, const Counters& after,
                                          const Outcome<sql::Engine::Checked>& checked) {
        count_statement(overlay, before, after);
        if (!checked) return answered(std::unexpected(checked.error()));
        attempt(std::make_shared<const Job>(Job{overlay, wanted, checked->tables, answered}),
                {.is_all = false});
    });
    user_thread_.post(
        [&loop = loop_, wanted, on_checked = std::move(on_checked)](sql::Engine& engine) mutable {
            const Counters before = engine.counters();
            auto checked = engine.check(wanted->sql, sql::Limits());
            loop.post([on_checked = std::move(on_checked), before, after = engine.counters(),
                       checked = std::move(checked)] { on_checked(before, after, checked); });
        });
}

void SqlRunner::attempt(const std::shared_ptr<const Job>& job, sql::KeySelection keys) {
    take_snapshot(job->overlay, job->tables, std::move(keys),
                  [this, job](Outcome<TakenSnapshot> rows) {
                      if (!rows) return job->reply(std::unexpected(rows.error()));
                      run_statement(job, std::move(*rows));
                  });
}

void SqlRunner::run_statement(const std::shared_ptr<const Job>& job, TakenSnapshot rows) {
    auto on_answer = lifetime_.guard(
        [this, job, at = rows.at, is_first = rows.rows->state_keys.keys.empty()](
            const Counters& before, const Counters& after, Outcome<sql::Engine::Answer> answer) {
            count_statement(job->overlay, before, after);
            if (!answer) return job->reply(std::unexpected(answer.error()));
            if (auto& keys = answer->needed_keys)
                return attempt(job, is_first ? *std::move(keys) : sql::KeySelection());
            answer->table.age_ms =
                std::chrono::duration_cast<std::chrono::milliseconds>(loop_.now() - at).count();
            job->reply(std::move(answer->table));
        });
    user_thread_.post([&loop = loop_, wanted = job->statement, rows = std::move(rows),
                       on_answer = std::move(on_answer)](sql::Engine& engine) mutable {
        const Counters before = engine.counters();
        rows.rows->arrange();
        auto answer = engine.run(wanted->sql, wanted->parameters, *rows.rows, sql::Limits());
        rows.rows.reset();
        loop.post([on_answer = std::move(on_answer), before, after = engine.counters(),
                   answer = std::move(answer)]() mutable {
            on_answer(before, after, std::move(answer));
        });
    });
}

void SqlRunner::count_statement(const std::string& overlay, const Counters& before,
                                const Counters& after) {
    HostedOverlay* const entry = overlays_.get(overlay);
    if (entry == nullptr) return;
    entry->sql.answered += after.answered - before.answered;
    entry->sql.refused += after.refused - before.refused;
    entry->sql.aborted += after.aborted - before.aborted;
}

std::shared_ptr<AggregateKeeper> SqlRunner::make_aggregates(
    const std::string& overlay, const std::shared_ptr<control::Log>& log) {
    return std::make_shared<AggregateKeeper>(
        loop_, aggregate_thread_, std::make_unique<SharedDefinitions>(control_, overlay, log),
        lifetime_.guard([this, overlay](sql::TableSet tables, SnapshotDone done) {
            take_snapshot(overlay, tables, {}, std::move(done));
        }));
}

void SqlRunner::take_snapshot(const std::string& overlay, sql::TableSet tables,
                              sql::KeySelection keys, SnapshotDone done) {
    const auto entry = overlays_.find_running(overlay);
    if (!entry) return done(std::unexpected(entry.error()));
    if (const auto view = control_.check_view(overlay); !view) {
        return done(std::unexpected(view.error()));
    }
    control_.on(
        overlay,
        [tables, keys = std::move(keys)](control::Overlay& pump,
                                         control::Reply<sql::Snapshot> reply) {
            static_cast<OverlayPump&>(pump).snapshot(tables, keys, std::move(reply));
        },
        [this, tables, overlay, at = loop_.now(), log = (*entry)->log,
         done = std::move(done)](Outcome<sql::Snapshot> rows) {
            if (!rows) return done(std::unexpected(rows.error()));
            if (tables.has(sql::Table::events)) add_events(*log, *rows);
            add_own_rows(overlay, tables, *rows);
            done(TakenSnapshot{std::make_shared<sql::Snapshot>(std::move(*rows)), at});
        });
}

void SqlRunner::add_own_rows(const std::string& overlay, sql::TableSet tables,
                             sql::Snapshot& rows) const {
    const HostedOverlay* const entry = overlays_.get(overlay);
    if (entry == nullptr) return;
    if (tables.has(sql::Table::metrics)) {
        control::OverlayView view;
        complete_view(view, *entry, sampler_);
        for (auto& [name, value] : view.counters) {
            rows.metrics.push_back({std::move(name), static_cast<std::int64_t>(value)});
        }
    }
    if (entry->services) add_service_rows(loop_.now(), *entry->services, tables, rows);
}

}  // namespace grapevine::daemon
