#pragma once

#include <cstddef>
#include <expected>
#include <fmt/core.h>
#include <string>
#include <string_view>
#include <utility>

#include "base/error.hpp"

namespace grapevine {

/// "the topic has 300 bytes; at most 255 are possible"
inline std::unexpected<Refusal> refuse_size(std::string_view what, std::size_t bytes,
                                            std::size_t bytes_max, std::string field) {
    return refuse(Refusal::Code::over_limit, fmt::format("{} has {} bytes", what, bytes),
                  fmt::format("at most {} are possible", bytes_max), std::move(field));
}

}  // namespace grapevine
