#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "control/overlay.hpp"

namespace grapevine::api {

/// Reads all keys below a prefix, or some keys, with all elements of their sets. It asks one
/// question at a time, so the map can change meanwhile: the caller must read such keys again.
///
/// Bounds: `kFollowedKeysMax` and `kFollowedBytesMax`, and one page more.
class KeyReading {
public:
    struct OneKey {
        std::string key;
        std::string elements_after;
    };
    using Question = std::variant<control::ListState, OneKey>;

    [[nodiscard]] static KeyReading of_prefix(std::string prefix);
    [[nodiscard]] static KeyReading of_keys(std::set<std::string> keys);
    /// Call it on the thread of the overlay. A missing key gives an empty page.
    static void ask(control::OverlayMap& map, const Question& question,
                    control::Reply<control::StatePage> reply);

    /// Nothing if the reading is complete, or over a limit.
    [[nodiscard]] std::optional<Question> question() const;
    void take(control::StatePage answer);

    [[nodiscard]] bool is_over_limit() const;
    /// Each entry as JSON, by its key.
    [[nodiscard]] const std::map<std::string, std::string>& found() const { return found_; }
    [[nodiscard]] const std::set<std::string>& missing() const { return missing_; }

private:
    void take_key(control::StatePage answer);
    void keep(const control::StateEntryView& entry);

    std::optional<control::ListState> next_page_;
    std::set<std::string> unread_;
    std::vector<std::string> elements_;  ///< Of the first unread key, as far as they are read.
    std::size_t element_bytes_ = 0;
    std::map<std::string, std::string> found_;
    std::size_t found_bytes_ = 0;
    std::set<std::string> missing_;
};

}  // namespace grapevine::api
