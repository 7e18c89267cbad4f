#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "control/allowed.hpp"

namespace grapevine::api {

/// What a token may write. Reading is not limited. The `permit_` functions refuse with `forbidden`,
/// and name what the token may do.
struct WriteLimits {
    control::Allowed services{};  ///< Patterns of names.
    control::Allowed keys{};      ///< Prefixes of keys of the shared map.
    control::Allowed topics{};    ///< Patterns of topics, and of names of queries.
    /// Prefixes of the keys of this host's record and summary values.
    control::Allowed record_keys{};

    [[nodiscard]] bool is_limited() const { return services || keys || topics || record_keys; }

    /// The limits of a new token whose creator has named these services, keys and topics. If any
    /// kind is named, the others allow nothing. "*" stands for all keys, and the prefixes also
    /// apply to the record. Refuses invalid prefixes and patterns, an empty or overlong list, and
    /// an entry beside the one for all.
    [[nodiscard]] Outcome<WriteLimits> completed() const;

    /// If a key is permitted, so are all keys that begin with it.
    [[nodiscard]] Outcome<void> permit_key(std::string_view key) const;
    [[nodiscard]] Outcome<void> permit_record_key(std::string_view key) const;
    /// Conditions speak for the whole host, so they need the right to its whole record.
    [[nodiscard]] Outcome<void> permit_conditions() const;
    [[nodiscard]] Outcome<void> permit_topic(std::string_view topic) const;
    /// To take the jobs of all topics of a valid pattern.
    [[nodiscard]] Outcome<void> permit_pattern(std::string_view pattern) const;
    /// To ask or to serve it.
    [[nodiscard]] Outcome<void> permit_query(std::string_view name) const;
    /// An answer names its query only by the id that those who serve it have got.
    [[nodiscard]] Outcome<void> permit_answer() const;

    friend bool operator==(const WriteLimits&, const WriteLimits&) = default;
};

}  // namespace grapevine::api
