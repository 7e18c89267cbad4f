#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.hpp"
#include "control/control.hpp"
#include "daemon/limits.hpp"
#include "daemon/sql/definition_source.hpp"
#include "daemon/sql/sql_thread.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// The rows of an overlay at one moment, not yet arranged.
struct TakenSnapshot {
    std::shared_ptr<sql::Snapshot> rows;
    Instant at;
};

/// Keeps the named aggregates of one overlay up to date on this member.
///
/// Every member computes every aggregate by itself, from the records that are replicated to it
/// anyway: the result is exact, and only the definition is sent. (Protocols that aggregate in the
/// network, such as push-sum and Astrolabe, need no copies of all records, but more rounds, and
/// their results have errors.)
///
/// When data that an aggregate reads changes, the aggregate is due. After at most `kPause` a round
/// begins: it takes one snapshot for all due aggregates on the overlay's thread, computes them on
/// another thread, and notifies followers of new values. After each round comes a pause of the same
/// length, so that computing uses at most half of a thread. Changes of metrics and zones are not
/// reported: statements that read them are due every `kUntoldPause`.
///
/// A definition that cannot be read or computed has the state failed, with the reason. It is tried
/// again when the definition or its data changes.
///
/// Lives on the thread of the API. At most kAggregatesMax definitions are computed.
class AggregateKeeper final : public control::Aggregates {
public:
    /// Between the beginnings of two rounds: a fifth of the second in which a change must be seen.
    static constexpr Duration kPause = std::chrono::milliseconds(200);
    static constexpr Duration kUntoldPause = std::chrono::seconds(5);

    /// Calls back once, later and on this thread, with the rows of these tables or a refusal.
    using SnapshotDone = std::function<void(Outcome<TakenSnapshot>)>;
    using TakeSnapshot = std::function<void(sql::TableSet, SnapshotDone)>;

    /// `thread` outlives the keeper.
    AggregateKeeper(runtime::Loop& loop, SqlThread& thread,
                    std::unique_ptr<DefinitionSource> source, TakeSnapshot take);

    /// Checks the definition, sends it to all members, and answers with its view. Refused: what
    /// `sql::check_aggregate` or the engine refuses, and more than kAggregatesMax.
    using SetDone = std::function<void(Outcome<control::AggregateView>)>;
    void set(control::AggregateSpec spec, SetDone done) override;
    void erase(const std::string& name, DefinitionSource::Done done) override;

    [[nodiscard]] std::vector<control::AggregateView> list() const override;
    [[nodiscard]] std::optional<control::AggregateView> find(
        const std::string& name) const override;
    [[nodiscard]] std::shared_ptr<void> on_change(std::function<void()> wake) override;

    /// Reports a log entry of the overlay.
    void note(const control::LogItem& item);
    /// Reports a change in this table.
    void note(sql::Table table);
    /// The overlay has (re)started: computes all aggregates again.
    void refresh();

    struct Counters {
        std::uint64_t rounds = 0;
        std::uint64_t computed = 0;
        std::uint64_t failed = 0;
        std::uint64_t changed = 0;  ///< Values that followers were notified of.
    };
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::size_t size() const { return entries_.size(); }

private:
    struct Entry {
        std::string text;  ///< Of the definition.
        control::AggregateView view;
        /// The tables that it reads; nothing: not known yet, or it cannot be computed.
        std::optional<sql::TableSet> tables;
        std::optional<std::vector<std::string>> keys;  ///< Of records; nothing: any.
        Instant computed_at{};
        bool is_due = false;
        /// Distinguishes results of this definition from those of an earlier one.
        std::uint64_t generation = 0;
    };
    struct Job;
    struct Result;

    void put(const control::AggregateSpec& spec, SetDone done);
    void on_definitions();
    void on_untold();
    [[nodiscard]] static bool reads_untold(sql::TableSet tables);
    void define(const std::string& name, const std::string& text);
    using CheckDone = std::function<void(const Outcome<sql::Engine::Checked>&)>;
    /// Finds out on the other thread what a statement reads.
    void check_statement(const std::string& sql, CheckDone done);
    void learn_tables(const std::string& name);
    void fail(Entry& entry, const Refusal& refusal);
    void arm();
    void begin_round();
    void compute(std::vector<Job> jobs, TakenSnapshot rows);
    void end_round(std::vector<Result> results, Instant at);
    void take(Entry& entry, Result result, Instant at);
    void tell();
    [[nodiscard]] control::AggregateView present(const Entry& entry) const;
    [[nodiscard]] static bool reads_any(const Entry& entry, const control::LogItem::Record& record);

    runtime::Loop& loop_;
    SqlThread& thread_;
    std::unique_ptr<DefinitionSource> source_;
    TakeSnapshot take_;
    std::map<std::string, Entry> entries_;
    std::vector<std::weak_ptr<std::function<void()>>> wakes_;
    std::uint64_t generation_ = 0;
    runtime::Timer timer_;
    runtime::Timer untold_timer_;
    Instant round_at_{};  ///< The next begins no sooner.
    Instant round_began_{};
    bool is_computing_ = false;
    bool has_warned_ = false;
    Counters counters_;
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
