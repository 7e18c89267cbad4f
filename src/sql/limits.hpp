#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Columns of an answer, and terms of any list in a statement.
/// At the limit: refused.
inline constexpr int kSqlColumnsMax = 64;
/// Nested operators and functions.
/// At the limit: refused.
inline constexpr int kSqlExpressionDepthMax = 50;
/// SELECTs joined by UNION and the like.
/// At the limit: refused.
inline constexpr int kSqlCompoundMax = 4;
/// Arguments of a function.
/// At the limit: refused.
inline constexpr int kSqlFunctionArgumentsMax = 16;
/// Bytes of a pattern of LIKE, which costs its length times that of the text.
/// At the limit: refused.
inline constexpr int kSqlPatternBytesMax = 64;
/// Instructions of the program that SQLite makes of a statement.
/// At the limit: refused; aborted.
inline constexpr int kSqlProgramMax = 25'000;
/// Names and SELECTs that SQLite may resolve while it prepares a statement. If each name of a
/// statement uses the previous name twice, the work doubles with each name.
/// At the limit: refused; aborted.
inline constexpr std::size_t kSqlPrepareStepsMax = 20'000;
/// Bytes of a text in a statement: twice the largest value of the shared map.
/// At the limit: refused.
inline constexpr std::size_t kSqlValueBytesMax = 128 * 1024;
/// Bytes of a text in an aggregate, which all members compute again and again.
/// At the limit: refused.
inline constexpr std::size_t kAggregateValueBytesMax = 16 * 1024;
/// Bytes that SQLite may allocate for one statement, in addition to the rows that it reads.
/// At the limit: aborted.
inline constexpr std::size_t kSqlMemoryBytesMax = 8 * 1024 * 1024;
/// Rows of an answer. A larger answer is truncated, and reports this.
/// At the limit: cut, and reported.
inline constexpr std::size_t kSqlRowsMax = 10'000;
/// Bytes of the texts in one row of an answer.
/// At the limit: cut, and reported.
inline constexpr std::size_t kSqlRowBytesMax = 8 * 1024;
/// Bytes of one text in an answer.
/// At the limit: cut, and reported.
inline constexpr std::size_t kSqlAnswerValueBytesMax = 1024;
/// Bytes of one answer.
/// At the limit: cut, and reported.
inline constexpr std::size_t kSqlAnswerBytesMax = 1024 * 1024;
/// Bytes of the name of an aggregate.
/// At the limit: refused; of other members' aggregates the first ones in alphabetical order are
/// computed.
inline constexpr std::size_t kAggregateNameBytesMax = 64;
/// Rows and bytes of one aggregate: it is sent again whenever it changes.
/// At the limit: cut, and reported.
inline constexpr std::size_t kAggregateRowsMax = 1000;
/// Bytes of the value of an aggregate.
/// At the limit: cut, and reported.
inline constexpr std::size_t kAggregateBytesMax = 64 * 1024;
/// Keys of `state` that are fetched one by one for a statement.
/// At the limit: the whole table is copied.
inline constexpr std::size_t kSqlNamedKeysMax = 1024;

}  // namespace grapevine
