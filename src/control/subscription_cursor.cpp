#include "control/subscription_cursor.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace grapevine::control {
namespace {

std::vector<std::string_view> cursor_entries(std::string_view text) {
    std::vector<std::string_view> entries;
    while (!text.empty()) {
        entries.push_back(text.substr(0, text.find(',')));
        text.remove_prefix(std::min(text.size(), entries.back().size() + 1));
    }
    return entries;
}

}  // namespace

void SubscriptionCursor::replace(std::string_view whole) {
    const bool is_position = !whole.empty() && !whole.contains(':');
    const std::string text = (is_position ? "at:" : "") + std::string(whole);
    merge(text);
    const std::vector<std::string_view> entries = cursor_entries(text);
    const std::set<std::string_view> kept(entries.begin(), entries.end());
    std::erase_if(by_stream_, [&](const auto& named) {
        if (kept.contains(*named.second)) return false;
        streams_.erase(named.second);
        return true;
    });
}

void SubscriptionCursor::merge(std::string_view entries) {
    for (const std::string_view entry : cursor_entries(entries)) {
        if (entry.starts_with("at:")) {
            position_ = entry;
            continue;
        }
        const auto [place, is_new] =
            by_stream_.try_emplace(std::string(entry.substr(0, entry.find(':'))));
        if (!is_new && *place->second == entry) continue;
        if (!is_new) streams_.erase(place->second);
        place->second = streams_.emplace(streams_.begin(), entry);
    }
}

std::string SubscriptionCursor::text(std::size_t streams_max) const {
    std::string all = position_;
    for (const std::string& entry : streams_) {
        if (streams_max-- == 0) break;
        all += ',';
        all += entry;
    }
    return all;
}

}  // namespace grapevine::control
