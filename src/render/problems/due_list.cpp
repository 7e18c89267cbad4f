#include "render/problems/due_list.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "base/limits.hpp"
#include "control/limits.hpp"
#include "control/status.hpp"

namespace grapevine::render {
namespace {

std::string id_of_row(const json::value& row) {
    return string_at(row, "id");
}

/// It has the fields of a problem. Those that an alert lacks are from its `incident`, or null.
json::object row_of_alert(const json::value& alert, const json::value& incident) {
    json::object row{{"severity", "error"}, {"is_due", true}, {"is_critical", true}};
    for (const char* key : {"id", "text", "since_ms", "service", "group"})
        row[key] = value_at(alert, key);
    for (const char* key : {"kind", "reason", "cure", "zone", "condition"})
        row[key] = value_at(incident, key);
    for (const char* key : {"consequences", "absorbed"}) row[key] = items_at(incident, key);
    row["alert"] = value_at(alert, "kind");
    row["incident"] = value_at(alert, "incident");
    row["cause"] = value_at(incident, "text");
    return row;
}

}  // namespace

bool is_critical_alert(const json::value& alert) {
    const std::string kind = string_at(alert, "kind");
    return std::ranges::any_of(control::kCriticalAlertKinds,
                               [&](control::AlertKind each) { return to_string(each) == kind; });
}

DueList::DueList(const json::value& status, const std::map<std::string, json::value>& problems)
    : is_cut_(problems.size() >= kProblemsMax || items_at(status, "alerts").size() >= kAlertsMax) {
    for (const json::value& problem : items_at(status, "problems")) {
        const std::string id = id_of_row(problem);
        unfinished_.insert(id);
        for (const json::value& symptom : items_at(problem, "absorbed")) {
            if (symptom.is_string()) unfinished_.emplace(symptom.get_string());
        }
        if (string_at(problem, "kind") == to_string(control::ProblemKind::isolated))
            is_isolated_ = true;
        if (std::ranges::all_of(items_at(problem, "alerts"), is_critical_alert)) continue;
        (rows_[id] = problems.at(id)).get_object()["is_critical"] = false;
    }
    for (const json::value& alert : items_at(status, "alerts")) {
        const std::string id = id_of_row(alert);
        unfinished_.insert(id);
        if (!truth_at(alert, "is_due")) continue;
        const auto incident = problems.find(string_at(alert, "incident"));
        rows_[id] =
            row_of_alert(alert, incident == problems.end() ? json::value() : incident->second);
    }
}

std::vector<const json::value*> DueList::rows() const {
    std::vector<const json::value*> all;
    all.reserve(rows_.size());
    for (const auto& [id, row] : rows_) all.push_back(&row);
    return all;
}

bool DueList::is_like(const DueList& other) const {
    const auto is_same = [](const auto& one, const auto& two) {
        return one.first == two.first &&
               truth_at(one.second, "is_critical") == truth_at(two.second, "is_critical");
    };
    return unfinished_ == other.unfinished_ && std::ranges::equal(rows_, other.rows_, is_same);
}

json::array DueList::with_unfinished(const json::array& due, const json::array& reported,
                                     Contact contact) const {
    const bool is_in_doubt = contact == Contact::fresh || is_isolated_;
    std::map<std::string, const json::value*> rows;
    for (const json::value& row : due) rows[string_at(row, "id")] = &row;
    for (const json::value& row : reported) {
        const std::string id = string_at(row, "id");
        // As many may stay as the daemon can list.
        if (rows.size() == due.size() + kAlertsMax) break;
        if (is_in_doubt || is_cut_ || unfinished_.contains(id)) rows.emplace(id, &row);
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
    const std::size_t size_max = list.size() + kAlertsMax;
    for (const json::value& row : failed) {
        const std::string id = id_of_row(row);
        const auto* const place = std::ranges::lower_bound(list, id, {}, id_of_row);
        const bool is_listed = place != list.end() && id_of_row(*place) == id;
        if (!is_listed && list.size() < size_max &&
            std::ranges::count(reported, id, id_of_row) == 0)
            list.insert(place, row);
    }
}

std::string shared_form(const json::value& lists) {
    // The text only lets people recognize the end, so it goes first if the room is short.
    for (const char* text : {"text", "id"}) {
        json::object shared;
        for (const auto& list : lists.as_object()) {
            json::array& rows = shared[list.key()].emplace_array();
            for (const json::value& row : list.value().as_array()) {
                rows.push_back(json::object{{"id", value_at(row, "id")},
                                            {"text", value_at(row, text)},
                                            {"is_critical", truth_at(row, "is_critical")}});
            }
        }
        if (std::string value = to_json(std::move(shared)); value.size() <= kStateValueBytesMax)
            return value;
    }
    return {};
}

}  // namespace grapevine::render
