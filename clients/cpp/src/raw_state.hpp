/// The response to a read of the key-value store with `raw=1`: a line of JSON, then the bytes of
/// its values. Reading throws Error unless the bytes have the sizes that the JSON states.
#pragma once

#include <utility>

#include "wire.hpp"

namespace grapevine::detail {

struct StatePage {
    std::vector<Entry> entries;
    std::string next;  ///< Empty on the last page.
};

inline std::pair<json::value, std::string_view> split_raw_state(std::string_view body) {
    const std::size_t end = body.find('\n');
    if (end == std::string_view::npos) throw Error("the daemon has sent no raw values; upgrade it");
    return {parse(body.substr(0, end)), body.substr(end + 1)};
}

inline std::vector<Entry> read_raw_entries(const std::vector<Json>& heads, std::string_view bytes) {
    constexpr const char* kWrongSize = "the daemon has sent values of a wrong size; check its URL";
    std::vector<Entry> entries;
    for (const Json head : heads) {
        Entry& entry = entries.emplace_back(read_entry(head));
        if (entry.type != "value") continue;
        const auto size = std::size_t(head["value_bytes"].number());
        if (!head["value_bytes"] || size > bytes.size()) throw Error(kWrongSize);
        entry.value = bytes.substr(0, size);
        bytes.remove_prefix(size);
    }
    if (!bytes.empty()) throw Error(kWrongSize);
    return entries;
}

inline Entry read_raw_entry(std::string_view body) {
    const auto [head, bytes] = split_raw_state(body);
    return std::move(read_raw_entries({Json(head)}, bytes).front());
}

inline StatePage read_raw_page(std::string_view body) {
    const auto [head, bytes] = split_raw_state(body);
    return {read_raw_entries(Json(head)["entries"].list(), bytes), Json(head)["next"].text()};
}

}  // namespace grapevine::detail
