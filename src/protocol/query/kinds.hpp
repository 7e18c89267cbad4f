#pragma once

#include <cstdint>

namespace grapevine::protocol {

/// The kinds of questions between members (wire::Question::kind). A number is never used again for
/// another kind. A member does not answer a kind that it does not know, so new kinds need no new
/// version of the format.
enum class QuestionKind : std::uint8_t {
    reachability = 1,  ///< "Whom do you reach, and how?"
    state_cell = 16,   ///< "Send me that cell of the shared map" (map/map.hpp).
    trace = 2,         ///< "How did you learn of this event?" (traces/traces.hpp)
    query = 3,         ///< "What do your applications answer?" (query/query.hpp)
    /// "Have you other rows of the zones that we share?", "Give me these" (aggregate/zone_bodies).
    zone_offer = 4,
    zone_rows = 5,
};

}  // namespace grapevine::protocol
