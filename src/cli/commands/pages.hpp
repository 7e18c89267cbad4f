#pragma once

#include <string>

#include "cli/command.hpp"
#include "cli/json.hpp"

// Texts made of answers, for several commands and for tests.
namespace grapevine::cli {

/// Of GET /v1/overlays.
std::string overlays_table(const json::value& answer, const Paint& paint);

/// The rows of a SELECT or an aggregate: a table, or CSV (RFC 4180).
std::string rows_table(const json::value& answer, const Paint& paint);
std::string rows_csv(const json::value& answer);
/// "3 rows, of 2 ms ago; its oldest value was 4.2 s old"
std::string rows_remark(const json::value& answer);
/// A line that says which limit cut the rows; empty if they are complete.
std::string rows_cut(const json::value& answer);

/// Which member reaches which, as a matrix and in words.
std::string reachability_page(const json::value& answer, const Paint& paint);

/// Seeds as people paste them, as the API takes them.
Attempt<json::array> checked_seeds(Texts pasted);

}  // namespace grapevine::cli
