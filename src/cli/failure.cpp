#include "cli/failure.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "cli/views/text.hpp"

namespace grapevine::cli {

namespace {

/// An invitation in the wrong place is quoted like any wrong argument, and logs would keep its key.
std::string without_invitations(std::string text) {
    constexpr std::string_view kAlphabet =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    constexpr std::size_t kHarmlessMax = 24;  // Also a host name, such as gv1.example.
    for (std::size_t at = 0;
         (at = std::min(text.find("gv1.", at), text.find("gv2.", at))) != std::string::npos;) {
        at = text.find('.', at) + 1;
        const std::size_t length =
            std::min(text.find_first_not_of(kAlphabet, at), text.size()) - at;
        if (length > kHarmlessMax) text.replace(at, length, "(an invitation)");
    }
    return text;
}

}  // namespace

std::string describe(const Failure& failure) {
    std::string text = fmt::format("error: {}\n", safe_text(failure.message));
    if (!failure.cure.empty()) text += fmt::format("  cure: {}\n", safe_text(failure.cure));
    return without_invitations(std::move(text));
}

Failure to_failure(const Refusal& refusal) {
    Failure failure;
    failure.code =
        refusal.code == Refusal::Code::not_found ? ExitCode::not_found : ExitCode::failed;
    failure.message = refusal.message;
    failure.cure = refusal.cure;
    return failure;
}

std::unexpected<Failure> fail(ExitCode code, std::string message, std::string cure) {
    return std::unexpected(Failure{code, std::move(message), std::move(cure)});
}

}  // namespace grapevine::cli
