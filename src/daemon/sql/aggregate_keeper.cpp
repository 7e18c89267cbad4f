#include "daemon/sql/aggregate_keeper.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "base/error.hpp"
#include "daemon/limits.hpp"
#include "runtime/log.hpp"
#include "sql/short_form.hpp"

namespace grapevine::daemon {
namespace {

using control::AggregateSpec;
using control::AggregateView;

std::unexpected<Refusal> no_aggregate(const std::string& name) {
    return refuse(Refusal::Code::not_found, fmt::format("there is no aggregate \"{}\"", name),
                  "list them with: grapevine aggregate list", "name");
}

/// Whether readers see no difference but the age.
bool is_same(const AggregateView& a, const AggregateView& b) {
    return a.state == b.state && a.error == b.error && a.value.columns == b.value.columns &&
           a.value.rows == b.value.rows && a.value.cut == b.value.cut &&
           a.contributors == b.contributors && a.lacking == b.lacking;
}

}  // namespace

/// A computation on the other thread, and its result.
struct AggregateKeeper::Job {
    AggregateSpec spec;
    std::uint64_t generation = 0;
};
struct AggregateKeeper::Result {
    std::string name;
    std::uint64_t generation = 0;
    Outcome<sql::Engine::Answer> answer;
};

AggregateKeeper::AggregateKeeper(runtime::Loop& loop, SqlThread& thread,
                                 std::unique_ptr<DefinitionSource> source, TakeSnapshot take)
    : loop_(loop),
      thread_(thread),
      source_(std::move(source)),
      take_(std::move(take)),
      timer_(loop, [this] { begin_round(); }),
      untold_timer_(loop, [this] { on_untold(); }) {
    source_->on_change([this] { on_definitions(); });
    on_definitions();
}

// -- Definitions --

void AggregateKeeper::set(AggregateSpec spec, SetDone done) {
    if (auto checked = sql::check_aggregate(spec); !checked) {
        return done(std::unexpected(checked.error()));
    }
    if (!entries_.contains(spec.name) && entries_.size() >= kAggregatesMax) {
        return done(refuse(Refusal::Code::over_limit,
                           fmt::format("an overlay has at most {} aggregates", kAggregatesMax),
                           "remove one that is no longer needed: grapevine aggregate delete",
                           "name"));
    }
    if (api::encode(spec).size() > kAggregateDefinitionBytesMax) {
        return done(refuse(Refusal::Code::over_limit, "the definition is too long as JSON",
                           fmt::format("write at most {} bytes", kAggregateDefinitionBytesMax),
                           "sql"));
    }
    if (spec.sql.empty()) return put(spec, std::move(done));
    // A statement that cannot be prepared here cannot be prepared by any member.
    check_statement(spec.sql, [this, spec, done = std::move(done)](const auto& checked) {
        if (!checked) return done(std::unexpected(checked.error()));
        put(spec, done);
    });
}

void AggregateKeeper::check_statement(const std::string& sql, CheckDone done) {
    if (const auto started = thread_.start(); !started) {
        return done(std::unexpected(started.error()));
    }
    thread_.post(
        [&loop = loop_, sql, done = lifetime_.guard(std::move(done))](sql::Engine& engine) mutable {
            auto checked = engine.check(sql, sql::Limits::of_aggregate());
            if (checked && checked->parameters > 0) {
                checked = refuse(Refusal::Code::invalid, "an aggregate has no values for ?",
                                 "write the values into the statement", "sql");
            }
            loop.post([done = std::move(done), checked = std::move(checked)] { done(checked); });
        });
}

void AggregateKeeper::put(const AggregateSpec& spec, SetDone done) {
    source_->put(spec.name, api::encode(spec),
                 lifetime_.guard([this, name = spec.name, done](const Outcome<void>& outcome) {
                     if (!outcome) return done(std::unexpected(outcome.error()));
                     // The source reports the change too, but perhaps later.
                     on_definitions();
                     auto view = find(name);
                     if (!view) return done(no_aggregate(name));
                     done(*std::move(view));
                 }));
}

void AggregateKeeper::erase(const std::string& name, DefinitionSource::Done done) {
    if (!entries_.contains(name)) return done(no_aggregate(name));
    source_->erase(name, lifetime_.guard([this, done = std::move(done)](Outcome<void> outcome) {
        if (outcome) on_definitions();
        done(std::move(outcome));
    }));
}

void AggregateKeeper::on_definitions() {
    const auto texts = source_->list();
    std::size_t taken = 0;
    const std::size_t removed = std::erase_if(
        entries_, [&texts](const auto& entry) { return !texts.contains(entry.first); });
    for (const auto& [name, text] : texts) {
        // The first ones in the alphabet are the same on all members.
        if (++taken > kAggregatesMax) {
            entries_.erase(name);
            continue;
        }
        define(name, text);
    }
    if (texts.size() > kAggregatesMax && !std::exchange(has_warned_, true)) {
        runtime::log::warn("aggregates", "{} are defined; only the first {} are computed",
                           texts.size(), kAggregatesMax);
    }
    if (removed > 0) tell();
    arm();
}

void AggregateKeeper::define(const std::string& name, const std::string& text) {
    Entry& entry = entries_[name];
    if (entry.generation != 0 && entry.text == text) return;
    const std::uint64_t revision = entry.view.revision;
    entry = Entry();
    entry.text = text;
    entry.generation = ++generation_;
    entry.view.spec.name = name;
    entry.view.state = "waiting";
    // Followers of an earlier definition must see a new revision.
    entry.view.revision = revision + 1;
    Outcome<AggregateSpec> spec =
        refuse(Refusal::Code::over_limit, "the definition is too long", "define it again", "sql");
    if (text.size() <= kAggregateDefinitionBytesMax) spec = api::decode_aggregate(text, name);
    if (!spec) return fail(entry, spec.error());
    if (auto checked = sql::check_aggregate(*spec); !checked) return fail(entry, checked.error());
    entry.view.spec = *std::move(spec);
    if (!entry.view.spec.sql.empty()) return learn_tables(name);
    entry.tables = sql::tables_of(entry.view.spec);
    entry.keys.emplace();
    if (!entry.view.spec.key.empty()) entry.keys->push_back(entry.view.spec.key);
    entry.is_due = true;
}

void AggregateKeeper::learn_tables(const std::string& name) {
    const Entry& entry = entries_.at(name);
    check_statement(entry.view.spec.sql,
                    [this, name, generation = entry.generation](const auto& checked) {
                        const auto found = entries_.find(name);
                        if (found == entries_.end() || found->second.generation != generation)
                            return;
                        Entry& known = found->second;
                        if (!checked) {
                            fail(known, checked.error());
                            return tell();
                        }
                        known.tables = checked->tables;
                        known.keys = checked->keys;
                        known.is_due = true;
                        arm();
                    });
}

void AggregateKeeper::fail(Entry& entry, const Refusal& refusal) {
    ++counters_.failed;
    ++entry.view.revision;
    entry.view.state = "failed";
    entry.view.error = describe(refusal);
}

// -- Reading --

AggregateView AggregateKeeper::present(const Entry& entry) const {
    AggregateView view = entry.view;
    if (view.state != "waiting") {
        view.value.age_ms =
            std::chrono::duration_cast<std::chrono::milliseconds>(loop_.now() - entry.computed_at)
                .count();
    }
    return view;
}

std::vector<AggregateView> AggregateKeeper::list() const {
    std::vector<AggregateView> views;
    for (const auto& [name, entry] : entries_) views.push_back(present(entry));
    return views;
}

std::optional<AggregateView> AggregateKeeper::find(const std::string& name) const {
    const auto found = entries_.find(name);
    if (found == entries_.end()) return std::nullopt;
    return present(found->second);
}

std::shared_ptr<void> AggregateKeeper::on_change(std::function<void()> wake) {
    auto handle = std::make_shared<std::function<void()>>(std::move(wake));
    wakes_.emplace_back(handle);
    return handle;
}

void AggregateKeeper::tell() {
    std::erase_if(wakes_, [](const auto& wake) { return wake.expired(); });
    // The callbacks may change `wakes_`.
    const auto wakes = wakes_;
    for (const auto& weak : wakes) {
        if (const auto wake = weak.lock()) (*wake)();
    }
}

// -- What has changed --

bool AggregateKeeper::reads_any(const Entry& entry, const control::LogItem::Record& record) {
    if (!entry.tables || !entry.tables->has(sql::Table::records)) return false;
    return !entry.keys || std::ranges::any_of(record.changes, [&](const auto& change) {
        return std::ranges::find(*entry.keys, change.first) != entry.keys->end();
    });
}

void AggregateKeeper::note(const control::LogItem& item) {
    using control::LogItem;
    if (entries_.empty()) return;
    if (const auto* const record = std::get_if<LogItem::Record>(&item.what)) {
        for (auto& [name, entry] : entries_) {
            if (reads_any(entry, *record)) entry.is_due = true;
        }
        return arm();
    }
    if (std::holds_alternative<LogItem::Event>(item.what)) return note(sql::Table::events);
    if (std::holds_alternative<LogItem::State>(item.what) ||
        std::holds_alternative<LogItem::StateReload>(item.what)) {
        return note(sql::Table::state);
    }
    if (std::holds_alternative<LogItem::Member>(item.what) ||
        std::holds_alternative<LogItem::Members>(item.what)) {
        note(sql::Table::members);
        note(sql::Table::labels);
    }
}

void AggregateKeeper::note(sql::Table table) {
    for (auto& [name, entry] : entries_) {
        if (entry.tables && entry.tables->has(table)) entry.is_due = true;
    }
    arm();
}

void AggregateKeeper::refresh() {
    for (auto& [name, entry] : entries_) entry.is_due = entry.tables.has_value();
    arm();
}

/// Tables whose changes nobody reports here: they are read again after a pause.
bool AggregateKeeper::reads_untold(sql::TableSet tables) {
    return tables.has(sql::Table::metrics) || tables.has(sql::Table::zones) ||
           tables.has(sql::Table::services) || tables.has(sql::Table::checks) ||
           tables.has(sql::Table::history);
}

void AggregateKeeper::on_untold() {
    note(sql::Table::metrics);
    note(sql::Table::zones);
    note(sql::Table::services);
    note(sql::Table::checks);
    note(sql::Table::history);
}

// -- Rounds --

void AggregateKeeper::arm() {
    bool is_any_due = false;
    bool is_any_untold = false;
    for (const auto& [name, entry] : entries_) {
        is_any_due = is_any_due || entry.is_due;
        is_any_untold = is_any_untold || (entry.tables && reads_untold(*entry.tables));
    }
    if (is_any_due && !is_computing_ && !timer_.is_armed()) timer_.arm(round_at_);
    if (is_any_untold && !untold_timer_.is_armed()) {
        untold_timer_.arm(loop_.now() + kUntoldPause);
    }
}

void AggregateKeeper::begin_round() {
    sql::TableSet tables;
    std::vector<Job> jobs;
    for (auto& [name, entry] : entries_) {
        if (!entry.is_due || !entry.tables) continue;
        entry.is_due = false;
        tables.add(*entry.tables);
        jobs.push_back({entry.view.spec, entry.generation});
    }
    if (jobs.empty()) return;
    is_computing_ = true;
    round_began_ = loop_.now();
    ++counters_.rounds;
    take_(tables,
          lifetime_.guard([this, jobs = std::move(jobs)](Outcome<TakenSnapshot> rows) mutable {
              if (rows) return compute(std::move(jobs), std::move(*rows));
              // The overlay does not run or lacks members; `refresh` is called when that ends.
              is_computing_ = false;
          }));
}

void AggregateKeeper::compute(std::vector<Job> jobs, TakenSnapshot rows) {
    if (const auto started = thread_.start(); !started) {
        std::vector<Result> refused;
        for (const Job& job : jobs) {
            refused.push_back({job.spec.name, job.generation, std::unexpected(started.error())});
        }
        return end_round(std::move(refused), rows.at);
    }
    const auto finish = lifetime_.guard(
        [this, at = rows.at](std::vector<Result> results) { end_round(std::move(results), at); });
    thread_.post([&loop = loop_, finish, jobs = std::move(jobs),
                  rows = std::move(rows)](sql::Engine& engine) mutable {
        rows.rows->arrange();
        std::vector<Result> results;
        for (const Job& job : jobs) {
            results.push_back(
                {job.spec.name, job.generation,
                 job.spec.sql.empty()
                     ? Outcome<sql::Engine::Answer>(sql::compute(job.spec, *rows.rows))
                     : engine.run(job.spec.sql, {}, *rows.rows, sql::Limits::of_aggregate())});
        }
        loop.post([finish, results = std::move(results)]() mutable { finish(std::move(results)); });
    });
}

void AggregateKeeper::end_round(std::vector<Result> results, Instant at) {
    const Instant now = loop_.now();
    is_computing_ = false;
    round_at_ = std::max(round_began_ + kPause, now + (now - round_began_));
    const std::uint64_t before = counters_.changed;
    for (Result& result : results) {
        const auto found = entries_.find(result.name);
        if (found == entries_.end() || found->second.generation != result.generation) continue;
        take(found->second, std::move(result), at);
    }
    arm();
    if (counters_.changed != before) tell();
}

void AggregateKeeper::take(Entry& entry, Result result, Instant at) {
    AggregateView next = entry.view;
    next.error.clear();
    if (result.answer) {
        ++counters_.computed;
        next.state = "ready";
        next.value = std::move(result.answer->table);
        next.contributors = result.answer->contributors;
        next.lacking = result.answer->lacking;
    } else {
        ++counters_.failed;
        next.state = "failed";
        next.error = describe(result.answer.error());
    }
    entry.computed_at = at;
    if (!is_same(entry.view, next)) {
        ++next.revision;
        ++counters_.changed;
    }
    entry.view = std::move(next);
}

}  // namespace grapevine::daemon
