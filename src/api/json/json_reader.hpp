#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// The object that a client sent, read key by key. Each refusal names the place in the document.
class JsonReader {
public:
    /// Refuses what `decode.hpp` lists. `known` are the keys that the object may have.
    static Outcome<JsonReader> parse(std::string_view text,
                                     std::span<const std::string_view> known);

    [[nodiscard]] bool has(std::string_view key) const { return find(key) != nullptr; }

    // Each gives nothing when the key is absent, and refuses a value of another type.
    [[nodiscard]] Outcome<std::optional<std::string>> text(std::string_view key) const;
    [[nodiscard]] Outcome<std::optional<bool>> truth(std::string_view key) const;
    [[nodiscard]] Outcome<std::optional<std::uint64_t>> whole(std::string_view key,
                                                              std::uint64_t maximum,
                                                              std::uint64_t minimum = 0) const;
    [[nodiscard]] Outcome<std::optional<double>> number(std::string_view key, double minimum,
                                                        double maximum) const;
    /// Strings, at most `count_max`; more is over_limit.
    [[nodiscard]] Outcome<std::optional<std::vector<std::string>>> texts(
        std::string_view key, std::size_t count_max) const;
    /// Strings, numbers, truth values (1 or 0) and nulls, at most `count_max`.
    [[nodiscard]] Outcome<std::optional<std::vector<control::SqlValue>>> values(
        std::string_view key, std::size_t count_max) const;
    /// Whole numbers up to `maximum`, at most `count_max`.
    [[nodiscard]] Outcome<std::optional<std::vector<std::uint64_t>>> wholes(
        std::string_view key, std::size_t count_max, std::uint64_t maximum) const;
    /// An object of strings, at most `count_max`; sorted by key.
    [[nodiscard]] Outcome<std::optional<control::Labels>> labels(std::string_view key,
                                                                 std::size_t count_max) const;
    /// Objects with these keys, at most `count_max`. Refusals in them name their own keys only.
    [[nodiscard]] Outcome<std::vector<JsonReader>> objects(
        std::string_view key, std::size_t count_max, std::span<const std::string_view> known) const;
    /// The text under `key`, or what the base64 under `key`_base64 stands for. Refuses both
    /// together, and more than `bytes_max`.
    [[nodiscard]] Outcome<std::optional<Bytes>> bytes(std::string_view key,
                                                      std::size_t bytes_max) const;

private:
    explicit JsonReader(boost::json::object object) : object_(std::move(object)) {}
    static Outcome<void> check_keys(const boost::json::object& object,
                                    std::span<const std::string_view> known);
    [[nodiscard]] const boost::json::value* find(std::string_view key) const {
        return object_.if_contains(key);
    }
    [[nodiscard]] Outcome<std::optional<std::string_view>> view(std::string_view key) const;
    template <typename Entry, typename Read>
    Outcome<std::optional<std::vector<Entry>>> list(std::string_view key, std::size_t count_max,
                                                    std::string_view expected, Read read) const;

    boost::json::object object_;
};

/// The refusal of a missing key.
[[nodiscard]] std::unexpected<Refusal> missing(std::string_view key, std::string_view example);

}  // namespace grapevine::api
