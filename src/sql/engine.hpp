#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "control/sql.hpp"
#include "sql/guard.hpp"
#include "sql/snapshot.hpp"

namespace grapevine::sql {

/// Evaluates one SELECT over given rows, with SQLite in memory.
///
/// Source: the rules for aggregation functions in R. van Renesse, K. Birman, W. Vogels,
/// "Astrolabe", TOCS 2003, and SQLite's advice for untrusted statements ("Defense against the dark
/// arts"): an authorizer, DEFENSIVE, no trusted schema, low limits, a progress handler, a memory
/// limit. The same statement on the same rows gives the same bytes on every member.
///
/// A statement may join, group, sort, recurse and use windows. It cannot write, read a clock or use
/// random numbers. guard.cpp lists the allowed functions, tables.cpp the tables.
///
/// Each call opens a new database, which takes about 100 microseconds, so that statements cannot
/// influence each other. One thread; SQLite's memory for this thread is at most
/// `Limits::memory_bytes_max`.
class Engine {
public:
    explicit Engine(Guard::Clock clock, Typing typing = Typing::typed)
        : clock_(std::move(clock)), typing_(typing) {}

    struct Checked {
        TableSet tables;
        /// Keys of records that it reads by function and name; nothing: it may read any.
        std::optional<std::vector<std::string>> keys;
        std::size_t parameters = 0;
    };
    /// What the statement needs. Refuses what `run` would refuse before its first row.
    Outcome<Checked> check(std::string_view sql, const Limits& limits);

    struct Answer {
        control::TableView table;  ///< The caller sets its `age_ms`.
        std::optional<std::uint64_t> contributors{};
        std::optional<std::uint64_t> lacking{};
        /// If set, there is no answer yet: run the statement again with these keys of `state`.
        std::optional<KeySelection> needed_keys{};
    };
    /// `snapshot` is arranged, and contains the tables that `check` returned. An answer above a
    /// limit of limits.hpp is truncated and marked. `over_limit` if the statement exceeds a limit
    /// while it runs; then the counter `aborted` rises.
    Outcome<Answer> run(std::string_view sql, const std::vector<control::SqlValue>& parameters,
                        const Snapshot& snapshot, const Limits& limits);

    struct Counters {
        std::uint64_t answered = 0;
        std::uint64_t refused = 0;  ///< Before their first row.
        std::uint64_t aborted = 0;  ///< For their time, instructions, names or memory.
    };
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    Guard::Clock clock_;
    Typing typing_;
    Counters counters_;
};

}  // namespace grapevine::sql
