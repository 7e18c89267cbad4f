#include "api/consul/pattern.hpp"

#include <cstdint>
#include <fmt/core.h>
#include <re2/re2.h>

#include "api/consul/limits.hpp"

namespace grapevine::api::consul {
namespace {

/// For the program and its cache of states. RE2 gives two thirds to the program, at 8 bytes a step,
/// and needs twice the final steps while it compiles.
constexpr std::int64_t kPatternMemoryBytes = 32 * kConsulPatternStepsMax;

}  // namespace

Outcome<Pattern> Pattern::parse(std::string_view text) {
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_max_mem(kPatternMemoryBytes);
    Pattern pattern;
    pattern.program_ = std::make_shared<const RE2>(std::string(text), options);
    const RE2& program = *pattern.program_;
    if (program.ok() && pattern.size() <= kConsulPatternStepsMax) return pattern;
    if (program.ok() || program.error_code() == RE2::ErrorPatternTooLarge) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("the regular expression has more than {} steps", kConsulPatternStepsMax),
            "write a shorter one, or + instead of a count behind a class such as \\pL", "filter");
    }
    return refuse(Refusal::Code::invalid,
                  fmt::format("the regular expression is invalid: {}", program.error()),
                  "use the syntax of RE2, and write \\ before a sign that stands for itself",
                  "filter");
}

bool Pattern::matches(std::string_view text) const {
    // In Debian 13, the view that RE2 takes cannot be made from a std::string_view.
    return RE2::PartialMatch({text.data(), text.size()}, *program_);
}

std::size_t Pattern::size() const {
    return static_cast<std::size_t>(program_->ProgramSize());
}

}  // namespace grapevine::api::consul
