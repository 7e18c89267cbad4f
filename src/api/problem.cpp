#include "api/problem.hpp"

#include <array>
#include <cassert>

#include "api/json/answer_fields.hpp"

namespace grapevine::api {
namespace {

using Kind = ProblemKind;

constexpr std::array kKinds = {
    ProblemInfo{Kind::invalid, 400, "invalid", "The request breaks a rule"},
    ProblemInfo{Kind::unauthenticated, 401, "unauthenticated", "A valid token is needed"},
    ProblemInfo{Kind::forbidden, 403, "forbidden", "The caller may not do this"},
    ProblemInfo{Kind::cross_origin, 403, "cross-origin", "The request comes from another site"},
    ProblemInfo{Kind::not_found, 404, "not-found", "There is no such thing here"},
    ProblemInfo{Kind::no_such_route, 404, "no-such-route", "There is no such route"},
    ProblemInfo{Kind::wrong_method, 405, "wrong-method", "The route does not take this method"},
    ProblemInfo{Kind::not_acceptable, 406, "not-acceptable", "No accepted media type is available"},
    ProblemInfo{Kind::conflict, 409, "conflict", "The request does not fit the present state"},
    ProblemInfo{Kind::precondition_failed, 412, "precondition-failed",
                "The condition of the request is not met"},
    ProblemInfo{Kind::too_large, 413, "too-large", "The content is too large"},
    ProblemInfo{Kind::unsupported_media_type, 415, "unsupported-media-type",
                "The content has a type that is not taken here"},
    ProblemInfo{Kind::over_limit, 422, "over-limit", "A limit is reached"},
    ProblemInfo{Kind::upgrade_required, 426, "upgrade-required", "This route is a WebSocket"},
    ProblemInfo{Kind::busy, 429, "busy", "Too much at once"},
    ProblemInfo{Kind::internal, 500, "internal", "The daemon or its host failed"},
    ProblemInfo{Kind::unavailable, 503, "unavailable", "Not now"},
    ProblemInfo{Kind::unconfirmed, 503, "unconfirmed",
                "The change may have happened, and can be repeated"},
    ProblemInfo{Kind::unknown_outcome, 504, "unknown-outcome", "The change may have happened"},
};

ProblemKind kind_of(const Refusal& refusal) {
    switch (refusal.code) {
        case Refusal::Code::invalid:
            return Kind::invalid;
        case Refusal::Code::not_found:
            return Kind::not_found;
        case Refusal::Code::conflict: {
            const bool is_header = refusal.field == "if-match" || refusal.field == "if-none-match";
            return is_header ? Kind::precondition_failed : Kind::conflict;
        }
        case Refusal::Code::forbidden:
            return Kind::forbidden;
        case Refusal::Code::over_limit: {
            const bool is_content = refusal.field == "payload" || refusal.field == "value" ||
                                    refusal.field == "body" || refusal.field == "payload_base64";
            return is_content ? Kind::too_large : Kind::over_limit;
        }
        case Refusal::Code::unavailable:
            return Kind::unavailable;
        case Refusal::Code::busy:
            return Kind::busy;
        case Refusal::Code::unknown_outcome:
            return Kind::unknown_outcome;
        case Refusal::Code::internal:
            return Kind::internal;
    }
    return Kind::internal;
}

/// The value of one of `Problem::members`, or nothing.
std::optional<std::string> member_of(const Problem& problem, std::string_view name) {
    for (const auto& [key, value] : problem.members) {
        if (key == name) return value;
    }
    return std::nullopt;
}

}  // namespace

std::span<const ProblemInfo> problem_kinds() {
    return kKinds;
}

const ProblemInfo& info(ProblemKind kind) {
    const ProblemInfo& entry = kKinds.at(static_cast<std::size_t>(kind));
    assert(entry.kind == kind);
    return entry;
}

void add_fields(AnswerFields& to, const Problem& problem) {
    const ProblemInfo& kind = info(problem.kind);
    to.name("Problem", "An error as in RFC 9457, with further fields.");
    to.add("type", "urn:grapevine:problem:" + std::string(kind.code),
           {"urn:grapevine:problem:CODE"});
    to.add("title", kind.title);
    to.add("status", kind.status);
    to.add("detail", problem.detail, {"What is wrong."});
    to.add_optional("cure", problem.cure, {"How to correct it."});
    to.add_optional("field", problem.field, {"The JSON path, query key or header."});
    to.add_optional("draft", member_of(problem, "draft"), {"To send with the signatures."});
    to.add_optional("to_sign", member_of(problem, "to_sign"),
                    {"Base64url of the bytes that the operator must sign first."});
}

Problem to_problem(const Refusal& refusal) {
    Problem problem;
    problem.kind = kind_of(refusal);
    problem.detail =
        refusal.field.empty() ? refusal.message : refusal.field + ": " + refusal.message;
    problem.cure = refusal.cure;
    problem.field = refusal.field;
    // One second: what is unavailable is so for a start, a stop or a full queue.
    if (problem.kind == Kind::unavailable) problem.headers.emplace_back("retry-after", "1");
    if (problem.kind == Kind::busy) {
        problem.headers.emplace_back("retry-after", std::to_string(refusal.retry_seconds));
    }
    return problem;
}

Problem doubt_problem(const Refusal& why, Repetition repetition) {
    Problem problem{.kind = Kind::unknown_outcome,
                    .detail = "the change may have happened: " + why.message};
    if (repetition == Repetition::harmful) {
        problem.cure = "read the key before you repeat the request; " + why.cure;
        return problem;
    }
    problem.kind = Kind::unconfirmed;
    problem.cure = "repeat the request; " + why.cure;
    problem.headers.emplace_back("retry-after", "1");
    return problem;
}

Response to_response(const Problem& problem) {
    Response response;
    response.status = info(problem.kind).status;
    response.headers = problem.headers;
    response.headers.emplace_back("content-type", "application/problem+json");
    response.headers.emplace_back("cache-control", "no-store");
    response.body = encode(problem) + "\n";
    return response;
}

std::string to_json(const Problem& problem) {
    return encode(problem);
}

}  // namespace grapevine::api
