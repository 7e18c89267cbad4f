#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

namespace grapevine {

/// Why something from outside was refused: a datagram, a file, a request, a system call.
///
/// Not for bugs: a broken invariant asserts. Not an exception, because invalid input is common.
/// Uses no heap memory, so that an attacker gains nothing from refused packets. For messages to
/// users see `Refusal`.
struct [[nodiscard]] Error {
    enum class Code : std::uint8_t {
        truncated,        ///< The input ended before the field did.
        malformed,        ///< The field holds a value that the format forbids.
        unsupported,      ///< A version or algorithm that this build does not know.
        unauthenticated,  ///< No key of the ring opens the seal.
        over_limit,       ///< Well formed, but larger than a limit in `limits.hpp`.
        system,           ///< A system call failed; `detail` is errno.
    };

    Code code;
    std::string_view field;    ///< Static text: the field, such as "ping.sequence".
    std::uint32_t detail = 0;  ///< Byte offset into the input, or errno for `system`.

    friend constexpr bool operator==(const Error&, const Error&) = default;
};

/// "truncated", "malformed", ... for logs and tests.
std::string_view to_string(Error::Code code);

/// One line for users: "ping.sequence: truncated at byte 4", "bind: Address already in use".
std::string describe(const Error& error);

template <typename T>
using Result = std::expected<T, Error>;

/// An error message for a user: what is wrong, and how to correct it. For configuration, commands
/// and requests; never used for datagrams, because it allocates memory.
struct [[nodiscard]] Refusal {
    enum class Code : std::uint8_t {
        invalid,          ///< The input breaks a rule; `message` names the rule and the value.
        not_found,        ///< It names something that does not exist here.
        conflict,         ///< It conflicts with the current state (name taken, port in use).
        forbidden,        ///< The caller has no permission.
        over_limit,       ///< A named limit is reached.
        unavailable,      ///< Not possible now: shutting down, disk full, peer not reachable.
        busy,             ///< Too many requests: try again after `retry_seconds`, or ask for less.
        internal,         ///< The operating system or a library failed; not the caller's fault.
        unknown_outcome,  ///< The request may have had its effect, which a retry would repeat.
    };
    Code code = Code::invalid;
    std::string message;  ///< What is wrong: "port 9471 is in use by another process".
    std::string cure;     ///< How to correct it: "choose another with --bind, or stop it".
    std::string field;    ///< The key, flag or JSON path concerned; empty when none is.
    std::uint32_t retry_seconds = 0;  ///< For `busy`: when to try again; otherwise 0.

    friend bool operator==(const Refusal&, const Refusal&) = default;
};

std::string_view to_string(Refusal::Code code);

/// "field: message; cure" on one line.
std::string describe(const Refusal& refusal);

template <typename T>
using Outcome = std::expected<T, Refusal>;

/// For `return refuse(...)` in a function that returns an `Outcome`. The arguments are in the order
/// of the fields of `Refusal`.
[[nodiscard]] std::unexpected<Refusal> refuse(Refusal::Code code, std::string message,
                                              std::string_view cure = {},
                                              std::string_view field = {});

}  // namespace grapevine

/// Takes the value out of a `Result` or `Outcome`, or returns its error from the enclosing
/// function. g++ 12 has std::expected without `and_then`. Do not use it twice in one expression if
/// the first value owns memory, as in `Pair{GV_TRY(text()), GV_TRY(text())}`: g++ 12 does not
/// destroy the first when the second fails.
#define GV_TRY(...) GV_TRY_AS(GV_TRY_NAME(__COUNTER__), (__VA_ARGS__))

/// The same for a `Result<void>`.
#define GV_TRY_VOID(...) GV_TRY_VOID_AS(GV_TRY_NAME(__COUNTER__), (__VA_ARGS__))

// Every use has its own variable name, so that uses can be nested.
#define GV_TRY_NAME(number) GV_TRY_NAME_OF(number)
#define GV_TRY_NAME_OF(number) gv_try_result_##number
#define GV_TRY_AS(name, expression)                      \
    __extension__({                                      \
        auto name = expression;                          \
        if (!name) return std::unexpected(name.error()); \
        *std::move(name);                                \
    })
#define GV_TRY_VOID_AS(name, expression)                 \
    do {                                                 \
        auto name = expression;                          \
        if (!name) return std::unexpected(name.error()); \
    } while (false)
