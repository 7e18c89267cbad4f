#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "sql/snapshot.hpp"

namespace grapevine::sql {

/// The hidden column of `members` with the member's id: `select *` does not show it.
inline constexpr std::string_view kMemberColumn = "_member";

/// A statement as it is passed to SQLite.
struct Rewritten {
    std::string text;
    /// The keys of records that it reads by name; nothing: it may read any.
    std::optional<std::vector<std::string>> keys = std::vector<std::string>();
};

/// `label('dc')` becomes `label(_member,'dc')`; the same for `record` and `record_number`. A
/// function of SQLite does not know its row, so the member must be an argument. Calls with two
/// arguments, texts, quoted names and comments are unchanged. A function has no type either, so
/// `typed` casts the results of `label` and `record` to text.
///
/// Refused: unfinished texts and comments, and missing closing brackets.
Outcome<Rewritten> rewrite(std::string_view sql, Typing typing);

/// Removes what `rewrite` has inserted, because SQLite names a column after its expression.
std::string as_written(std::string name);

}  // namespace grapevine::sql
