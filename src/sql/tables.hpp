#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/evaluation.hpp"
#include "sql/snapshot.hpp"

struct sqlite3;

namespace grapevine::sql {

/// By its name in small letters.
[[nodiscard]] std::optional<Table> find_table(std::string_view name);
/// "members, labels, ..."
[[nodiscard]] std::string table_names();
/// "members(id, name, ...); labels(...)": for the cure of a refusal.
[[nodiscard]] std::string column_names();

/// Registers virtual tables over the rows of `evaluation`, which outlives the connection. Rows are
/// not copied, so they do not count as memory of the statement.
///
/// Each table has indexes for its ids, names and keys; other conditions scan the table. The
/// estimates for the planner do not depend on the number of rows, so that a statement has the same
/// plan on all members.
///
/// Returns the status of SQLite.
int register_tables(sqlite3* database, Evaluation& evaluation, Typing typing);

}  // namespace grapevine::sql
