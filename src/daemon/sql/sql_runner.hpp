#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "base/lifetime.hpp"
#include "control/control.hpp"
#include "daemon/host/overlay_table.hpp"
#include "daemon/sql/aggregate_keeper.hpp"
#include "daemon/sql/sampler.hpp"
#include "daemon/sql/sql_thread.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// Runs SQL over what the overlays of this daemon know: it checks a statement, takes a snapshot of
/// the tables that the statement names, and runs it on a thread of its own. Lives on the thread of
/// the API.
///
/// A statement first runs without the keys of `state`, which shows the keys that it looks for. It
/// then runs with these. Only one that scans the table, or needs yet other keys, gets all of them.
///
/// Bounds: kSqlQueueMax statements of users wait; further ones are refused.
class SqlRunner {
public:
    SqlRunner(runtime::Loop& loop, control::Control& control, OverlayTable& overlays,
              const Sampler& sampler)
        : loop_(loop), control_(control), overlays_(overlays), sampler_(sampler) {}

    /// Calls `reply` once, unless this object ends before.
    void run(const std::string& overlay, control::Statement statement,
             control::Reply<control::TableView> reply);
    /// For `HostedOverlay::aggregates`.
    [[nodiscard]] std::shared_ptr<AggregateKeeper> make_aggregates(
        const std::string& overlay, const std::shared_ptr<control::Log>& log);
    /// Statements of users that are not answered.
    [[nodiscard]] std::size_t waiting() const { return waiting_; }

private:
    using SnapshotDone = AggregateKeeper::SnapshotDone;
    using Counters = sql::Engine::Counters;
    /// A checked statement of a user.
    struct Job {
        std::string overlay;
        std::shared_ptr<const control::Statement> statement;
        sql::TableSet tables;
        std::function<void(Outcome<control::TableView>)> reply;
    };

    void take_snapshot(const std::string& overlay, sql::TableSet tables, sql::KeySelection keys,
                       SnapshotDone done);
    /// The rows that the pump does not have.
    void add_own_rows(const std::string& overlay, sql::TableSet tables, sql::Snapshot& rows) const;
    /// Takes a snapshot with these keys of `state`, and runs the statement.
    void attempt(const std::shared_ptr<const Job>& job, sql::KeySelection keys);
    void run_statement(const std::shared_ptr<const Job>& job, TakenSnapshot rows);
    void count_statement(const std::string& overlay, const Counters& before, const Counters& after);

    runtime::Loop& loop_;
    control::Control& control_;
    OverlayTable& overlays_;
    const Sampler& sampler_;
    std::size_t waiting_ = 0;
    /// Aggregates have their own thread, so that they do not wait for a user's heavy statement.
    SqlThread user_thread_{loop_.clock()};
    SqlThread aggregate_thread_{loop_.clock()};
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
