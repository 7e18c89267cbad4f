#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/consul/pattern.hpp"
#include "base/error.hpp"

namespace grapevine::api::consul {

/// A filter expression of Consul, over the JSON of one entry of an answer:
///
///     Service.Meta.version == "1" and ("blue" in Service.Tags or Node.Node matches "^web")
///
/// with ==, !=, [not] in, [not] contains, [not] matches, is [not] empty, and, or, not. A selector
/// that leads through a list, such as Checks.Status, holds if it does for any element.
///
/// Anything else is refused, because a filter that is ignored selects the wrong instances.
class Filter {
public:
    /// `sample` has the fields that selectors may name. Its empty objects take any key. Entries may
    /// omit those that are "", 0 or false there. An empty text keeps everything.
    static Outcome<Filter> parse(std::string_view text, const boost::json::value& sample);

    [[nodiscard]] bool keeps(const boost::json::value& entry) const;

private:
    enum class Kind : std::uint8_t {
        all_of,
        any_of,
        negation,
        equals,
        contains,
        matches,
        is_empty
    };
    class Parser;

    [[nodiscard]] bool holds_below(const boost::json::value& value,
                                   std::span<const std::string> path) const;
    [[nodiscard]] bool holds(const boost::json::value& field) const;

    Kind kind_ = Kind::all_of;
    std::vector<Filter> parts_;
    // Of a comparison.
    bool is_negated_ = false;
    std::vector<std::string> selector_;
    std::string value_;
    boost::json::value when_omitted_;
    Pattern pattern_;
};

}  // namespace grapevine::api::consul
