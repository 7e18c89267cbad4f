#include "render/problems/due_list.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "control/limits.hpp"
#include "control/status.hpp"

namespace grapevine::render {
namespace {

std::string id_of_row(const json::value& row) {
    return string_at(row, "id");
}

}  // namespace

bool is_critical_alert(const json::value& alert) {
    using enum control::AlertKind;
    const std::string kind = string_at(alert, "kind");
    return kind == to_string(service_down) || kind == to_string(service_short) ||
           kind == to_string(partition);
}

json::array with_unfinished(const json::array& due, const json::array& reported, const View& view,
                            Contact contact) {
    bool is_in_doubt = contact == Contact::fresh;
    std::set<std::string> symptoms;
    for (const json::value* row : view.rows(Kind::problems)) {
        if (string_at(*row, "kind") == to_string(control::ProblemKind::isolated))
            is_in_doubt = true;
        symptoms.insert(string_at(*row, "id"));
        for (const json::value& id : items_at(*row, "absorbed")) {
            if (id.is_string()) symptoms.emplace(id.get_string());
        }
    }
    const bool is_cut = view.count(Kind::problems) >= kProblemsMax;
    std::map<std::string, const json::value*> rows;
    for (const json::value& row : due) rows[string_at(row, "id")] = &row;
    for (const json::value& row : reported) {
        const std::string id = string_at(row, "id");
        // As many may stay as the daemon can list.
        if (rows.size() == due.size() + kProblemsMax) break;
        if (is_in_doubt || is_cut || symptoms.contains(id)) rows.emplace(id, &row);
        if (is_in_doubt && value_at(row, "is_critical") == true) rows[id] = &row;
    }
    json::array list;
    for (const auto& [id, row] : rows) {
        list.push_back(*row);
        // People recognize the end of an incident by the text that they were sent.
        const auto* const sent = std::ranges::find(reported, id, id_of_row);
        if (sent != reported.end() &&
            (truth_at(*sent, "is_critical") || !truth_at(*row, "is_critical")))
            list.back().get_object()["text"] = value_at(*sent, "text");
    }
    return list;
}

void add_undelivered(json::array& list, const json::array& failed, const json::array& reported) {
    const std::size_t size_max = list.size() + kProblemsMax;
    for (const json::value& row : failed) {
        const std::string id = id_of_row(row);
        const auto* const place = std::ranges::lower_bound(list, id, {}, id_of_row);
        const bool is_listed = place != list.end() && id_of_row(*place) == id;
        if (!is_listed && list.size() < size_max &&
            std::ranges::count(reported, id, id_of_row) == 0)
            list.insert(place, row);
    }
}

}  // namespace grapevine::render
