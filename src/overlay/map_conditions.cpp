#include "overlay/map_conditions.hpp"

#include <fmt/core.h>

namespace grapevine::overlay {
namespace {

/// "'a', 'b' and 7 more".
std::string names_of(const protocol::ReportedCells& cells) {
    constexpr std::size_t kNamesMax = 4;
    std::string text;
    std::string_view last;
    std::size_t names = 0;
    std::size_t rest = cells.count();
    for (const std::string& id : cells.ids()) {
        const std::string_view key = protocol::key_in(id);
        if (!protocol::is_state_key(key)) continue;
        if (key != last) {
            if (names++ == kNamesMax) break;
            text += fmt::format("{}'{}'", text.empty() ? "" : ", ", key);
        }
        last = key;
        --rest;
    }
    if (text.empty()) return fmt::format("{} whose names are unknown", rest);
    return rest == 0 ? text : fmt::format("{} and {} more", text, rest);
}

}  // namespace

std::vector<control::Condition> map_conditions(const std::string& overlay,
                                               const protocol::SharedMap& map) {
    std::vector<control::Condition> found;
    if (map.returned().count() > 0) {
        found.push_back({control::ConditionKind::keys_returned,
                         {overlay},
                         "a host that was away has brought keys that may have been deleted: " +
                             names_of(map.returned()),
                         "delete each key, or write it again to keep it; the log of this host "
                         "names all of them"});
    }
    if (map.damaged().count() > 0) {
        found.push_back({control::ConditionKind::keys_damaged,
                         {overlay},
                         "keys are damaged on this disk, and no other host has sent them: " +
                             names_of(map.damaged()),
                         "check the disk; then start a host that has these keys, load a dump, or "
                         "write or delete each key"});
    }
    return found;
}

}  // namespace grapevine::overlay
