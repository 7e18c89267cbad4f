#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"

namespace grapevine::api {

/// The keys and topics that a token may write to. An empty list allows all. Reading is not limited.
/// The `permit_` functions refuse with `forbidden`, and name what the token may do.
struct WriteLimits {
    std::vector<std::string> keys{};    ///< Prefixes of keys of the shared map.
    std::vector<std::string> topics{};  ///< Patterns of topics, and of names of queries.

    [[nodiscard]] bool is_empty() const { return keys.empty() && topics.empty(); }
    /// Refuses invalid prefixes and patterns, and more than `kTokenKeysMax` or `kTokenTopicsMax`.
    [[nodiscard]] Outcome<void> check() const;

    /// If a key is permitted, so are all keys that begin with it.
    [[nodiscard]] Outcome<void> permit_key(std::string_view key) const;
    [[nodiscard]] Outcome<void> permit_topic(std::string_view topic) const;
    /// To ask or to serve it.
    [[nodiscard]] Outcome<void> permit_query(std::string_view name) const;

    friend bool operator==(const WriteLimits&, const WriteLimits&) = default;
};

}  // namespace grapevine::api
