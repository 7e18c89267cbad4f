#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/error.hpp"

namespace grapevine::cli {

/// Exit codes of the process. Scripts rely on them: docs/reference/cli.md lists them.
enum class ExitCode : std::uint8_t {
    ok = 0,
    failed = 1,       ///< Refused, or failed.
    usage = 2,        ///< The command line is invalid.
    unreachable = 3,  ///< No daemon answers at that URL.
    not_found = 4,    ///< The named object does not exist.
    timed_out = 5,    ///< It did not happen in time.
    problems = 6,     ///< `grapevine status` has its answer, and something is wrong.
};

/// Why a command failed, for the person who typed it.
struct Failure {
    ExitCode code = ExitCode::failed;
    std::string message;
    std::string cure;  ///< How to correct it; may be empty.
    /// What an operator must sign first, and what to send with the signature; else empty.
    std::string to_sign{};
    std::string draft{};
    std::string problem{};  ///< The kind of the daemon's problem document, if it sent one.
    /// The request was sent, and the daemon has not said whether it had an effect.
    bool is_in_doubt = false;

    /// The daemon is of a release that lacks what was asked for.
    [[nodiscard]] bool is_unknown_route() const {
        return problem.ends_with(":no-such-route") || problem.ends_with(":wrong-method");
    }
};

template <typename T>
using Attempt = std::expected<T, Failure>;

/// "error: what\n  cure: what\n". Safe to print.
std::string describe(const Failure& failure);

/// Not for refused connections, which have codes of their own.
Failure to_failure(const Refusal& refusal);

/// A result of another module as one of a command. `code`: of the failure, instead of the usual
/// one.
template <typename T>
Attempt<T> attempt(Outcome<T> outcome, std::optional<ExitCode> code = {}) {
    if (!outcome) {
        Failure failure = to_failure(outcome.error());
        failure.code = code.value_or(failure.code);
        return std::unexpected(std::move(failure));
    }
    if constexpr (std::is_void_v<T>) {
        return {};
    } else {
        return *std::move(outcome);
    }
}

std::unexpected<Failure> fail(ExitCode code, std::string message, std::string cure = {});

}  // namespace grapevine::cli
