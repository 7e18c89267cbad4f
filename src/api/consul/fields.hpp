#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/consul/failure.hpp"
#include "control/overlay_spec.hpp"

namespace grapevine::api::consul {
namespace json = boost::json;

/// Null, empty, 0 or false, or an object of such values.
[[nodiscard]] bool is_absent(const json::value& value);

/// Reads an object field by field, as Go does. It keeps the first failure for `end`, and gives
/// empty values for fields that are absent or wrong. The object must outlive it.
class Fields {
public:
    /// `value` may be null.
    Fields(const json::value* value, std::string_view name);

    /// Null if it is absent.
    const json::value* take(std::string_view name);
    std::string text(std::string_view name) { return text_of(take(name), name); }
    bool truth(std::string_view name);
    std::uint64_t number(std::string_view name, std::uint64_t otherwise);
    /// A port or a weight; 0 if it is absent.
    std::uint16_t short_number(std::string_view name);
    /// A text, or a number of nanoseconds.
    std::uint64_t duration_ms(std::string_view name);
    std::vector<std::string> texts(std::string_view name);
    /// The objects of fields that have one, or a list of them.
    std::vector<const json::value*> objects(std::initializer_list<std::string_view> names);
    /// Texts by key. Lists of texts are joined, as HTTP does it with headers.
    control::Labels labels(std::string_view name);

    /// These are answered with 501 unless they are absent.
    void forbid(std::initializer_list<std::string_view> names, std::string_view why);
    /// The fields that Consul's free edition takes with one value only.
    void take_tenancy();
    /// The first failure, or else one for a field that was not taken.
    [[nodiscard]] Attempt<void> end() const;

private:
    std::string text_of(const json::value* value, std::string_view name);
    std::uint64_t number_of(const json::value& value, std::string_view name);
    bool expect(bool holds, std::string_view name, std::string_view form);
    void note(const Failure& failure);

    std::map<std::string, const json::key_value_pair*> unread_;
    std::vector<std::string_view> known_;
    std::optional<Failure> failure_;
};

}  // namespace grapevine::api::consul
