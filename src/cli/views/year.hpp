#pragma once

#include <cstdint>
#include <string>

#include "cli/command.hpp"
#include "sim/year/year.hpp"

// The result of `grapevine sim year`.
namespace grapevine::cli {

[[nodiscard]] json::object year_json(const sim::year::Verdict& verdict, std::uint64_t seed);
[[nodiscard]] std::string year_page(const sim::year::Verdict& verdict, std::uint64_t seed,
                                    const Paint& paint);

}  // namespace grapevine::cli
