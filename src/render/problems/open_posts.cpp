#include "render/problems/open_posts.hpp"

#include <algorithm>
#include <cstdint>
#include <fmt/core.h>
#include <map>
#include <set>
#include <utility>

#include "control/limits.hpp"

namespace grapevine::render {
namespace {

/// Between the clocks of two hosts. An alert that has ended needs a minute to be due again.
constexpr std::int64_t kPostClockToleranceMs = 30'000;

/// A hash, so that kAlertsMax ends fit into one value of the map.
std::string mark_of_row(std::string_view list, const json::value& row) {
    return fmt::format("{:016x}", hash_of(fmt::format("{}/{}", list, string_at(row, "id"))));
}

std::string mark_of_post(const json::value& post) {
    return mark_of_row(string_at(post, "list"), value_at(post, "row"));
}

std::set<std::string> marks_in_lists(const json::object& lists) {
    std::set<std::string> marks;
    for (const auto& list : lists) {
        if (!list.value().is_array()) continue;
        for (const json::value& row : list.value().get_array())
            marks.insert(mark_of_row(list.key(), row));
    }
    return marks;
}

void keep_newest_posts(json::array& all) {
    if (all.size() > kAlertsMax) all.erase(all.begin(), all.end() - kAlertsMax);
}

}  // namespace

OpenPosts::OpenPosts(const json::value& saved) {
    if (saved.is_array()) posts_ = saved.get_array();
}

std::string OpenPosts::note_run(WallTime now, const json::array& changes, const json::value& ends) {
    json::array ended;
    for (const json::value& end : items_at(ends, "ends")) {
        if (number_at(end, "at_ms") > now.unix_ms - kEndsLifetime.count()) ended.push_back(end);
    }
    const std::size_t ended_before = ended.size();
    std::set<std::string> changed;
    json::array begun;
    for (const json::value& change : changes) {
        const std::string list = string_at(change, "list");
        const json::value& row = value_at(change, "new");
        const std::string mark = mark_of_row(list, row.is_null() ? value_at(change, "old") : row);
        changed.insert(mark);
        if (row.is_null()) {
            ended.push_back(json::object{{"mark", mark}, {"at_ms", now.unix_ms}});
        } else {
            begun.push_back(json::object{{"list", list}, {"row", row}, {"at_ms", now.unix_ms}});
        }
    }
    const auto is_changed = [&](const json::value& post) {
        return changed.contains(mark_of_post(post));
    };
    posts_.erase(std::ranges::remove_if(posts_, is_changed).begin(), posts_.end());
    posts_.insert(posts_.end(), begun.begin(), begun.end());
    keep_newest_posts(posts_);
    if (ended.size() == ended_before) return {};
    keep_newest_posts(ended);
    return to_json(json::object{{"ends", std::move(ended)}});
}

bool OpenPosts::are_missing_in(const json::value& lists) const {
    if (posts_.empty() || !lists.is_object()) return false;
    const std::set<std::string> listed = marks_in_lists(lists.get_object());
    return std::ranges::any_of(
        posts_, [&](const json::value& post) { return !listed.contains(mark_of_post(post)); });
}

std::vector<std::string> OpenPosts::restore(json::object& lists,
                                            const std::vector<json::value>& ends) {
    std::map<std::string, std::int64_t> ended_ms;
    for (const json::value& of_host : ends) {
        for (const json::value& end : items_at(of_host, "ends")) {
            std::int64_t& last_ms = ended_ms[string_at(end, "mark")];
            last_ms = std::max(last_ms, number_at(end, "at_ms"));
        }
    }
    const std::set<std::string> listed = marks_in_lists(lists);
    const auto row_id = [](const json::value& row) { return string_at(row, "id"); };
    std::vector<std::string> restored;
    for (json::value& post : std::exchange(posts_, json::array())) {
        if (const std::string mark = mark_of_post(post); !listed.contains(mark)) {
            json::value* const list = lists.if_contains(string_at(post, "list"));
            const bool is_ended =
                ended_ms[mark] >= number_at(post, "at_ms") - kPostClockToleranceMs;
            if (is_ended || list == nullptr || !list->is_array()) continue;
            const json::value& row = value_at(post, "row");
            json::array& rows = list->get_array();
            rows.insert(std::ranges::lower_bound(rows, row_id(row), {}, row_id), row);
            restored.push_back(row_id(row));
        }
        posts_.push_back(std::move(post));
    }
    return restored;
}

}  // namespace grapevine::render
