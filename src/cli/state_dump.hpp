#pragma once

#include <cstdint>
#include <istream>
#include <map>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "cli/failure.hpp"

namespace grapevine::cli {

/// The output of `grapevine state dump`, as the requests that load it.
struct Dump {
    struct Part {
        std::uint64_t first_line = 0;
        std::uint64_t last_line = 0;
        std::string entries;  ///< JSON objects with commas between them.
        std::string flags{};  ///< The members of the object `consul_flags`, likewise.
    };
    std::vector<Part> parts;
    std::map<std::string, std::string> aggregates;  ///< Definitions by name.
    std::uint64_t values = 0;
    std::uint64_t counters = 0;
    std::uint64_t sets = 0;
    std::uint64_t ended = 0;     ///< Values that are left out because their end has passed.
    std::uint64_t services = 0;  ///< Left out, because their hosts publish them.
};

/// Reads all of `in` into memory. Fails at the first line that is not a complete entry, and if the
/// entries exceed the limits of the key-value store. The daemon checks the contents of the fields.
Attempt<Dump> read_dump(std::istream& in, WallTime now);

/// "3 values written, 1 counter set"
std::string summary_of(const Dump& dump);

}  // namespace grapevine::cli
