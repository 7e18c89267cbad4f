#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "api/http.hpp"
#include "base/error.hpp"

namespace grapevine::api {

/// The cause of an error, for programs. Each kind has one status and one type URI.
enum class ProblemKind : std::uint8_t {
    invalid,
    unauthenticated,
    forbidden,
    cross_origin,
    not_found,
    no_such_route,
    wrong_method,
    not_acceptable,
    conflict,
    precondition_failed,
    too_large,
    unsupported_media_type,
    over_limit,
    upgrade_required,
    busy,
    internal,
    unavailable,
    unconfirmed,
    unknown_outcome,
};

struct ProblemInfo {
    ProblemKind kind;
    int status;
    std::string_view code;   ///< Last part of the type URI.
    std::string_view title;  ///< The same for every problem of the kind.
};

/// All kinds, in the order of the enumeration.
std::span<const ProblemInfo> problem_kinds();
const ProblemInfo& info(ProblemKind kind);

/// One error, for people and for programs.
struct Problem {
    ProblemKind kind = ProblemKind::invalid;
    std::string detail{};  ///< What is wrong; begins with the field, if there is one.
    std::string cure{};    ///< How to correct it.
    std::string field{};   ///< The JSON path, query key or header; or empty.
    Headers headers{};     ///< Those that the kind needs: allow, www-authenticate, retry-after.
    Headers members{};     ///< Further fields of the document: draft and to_sign.
};

/// A payload, value or body over its limit is too_large; everything else over a limit is
/// over_limit. A conflict with the field if-match or if-none-match is precondition_failed.
Problem to_problem(const Refusal& refusal);

/// Whether a request has the same effect when it is sent twice.
enum class Repetition : std::uint8_t { harmless, harmful };
/// For a change that may have happened. `why`: the reason why it is not on the disk.
Problem doubt_problem(const Refusal& why, Repetition repetition);

class AnswerFields;
void add_fields(AnswerFields& to, const Problem& problem);

/// The document of RFC 9457, as application/problem+json.
Response to_response(const Problem& problem);
/// The same document as one line of JSON, for WebSockets.
std::string to_json(const Problem& problem);

template <typename T>
using Checked = std::expected<T, Problem>;

}  // namespace grapevine::api
