#pragma once

#include <cstdint>
#include <string_view>

namespace grapevine::admission {

/// Why a host is not admitted. These numbers are sent.
enum class Reason : std::uint8_t {
    unknown,
    no_sponsor,
    unfit,
    other_operators,
    renamed,
    voided,
    evicted,
    forged,
    wrong_name,
    name_taken,
    early,
    expired,
    used_up,
    sponsor_full,
    register_full,
};

struct Explanation {
    std::string_view text;
    std::string_view cure;
};
[[nodiscard]] Explanation explain(Reason reason);

}  // namespace grapevine::admission
