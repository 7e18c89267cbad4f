#include "render/model.hpp"

#include <fmt/core.h>

#include "base/size.hpp"
#include "render/mutant.hpp"
#include "render/numbers.hpp"

namespace grapevine::render {
namespace {

std::string host_id_of(Kind kind, const json::value& row) {
    return string_at(row, kind == Kind::service ? "host_id" : "id");
}

std::string host_name_of(Kind kind, const json::value& row) {
    return string_at(row, kind == Kind::service ? "host" : "name");
}

bool selects(const Selection& read, const json::value& row) {
    if (row.is_null()) return false;
    if (read.kind == Kind::problems) return true;
    if (read.kind == Kind::keys) return string_at(row, "key").starts_with(read.subject);
    const bool is_service = read.kind == Kind::service;
    if (is_service && read.subject != "*" && string_at(row, "name") != read.subject) return false;
    const bool has_status = read.statuses.empty()
                                ? value_at(row, is_service ? "is_available" : "is_alive") == true
                                : has(read.statuses, string_at(row, "status"));
    if (!has_status) return false;
    for (const std::string& tag : read.tags) {
        if (!table_at(row, "has_tag").contains(tag)) return false;
    }
    const auto label_of = [&](std::string_view key) -> std::optional<std::string_view> {
        const json::string* label = value_at(value_at(row, "labels"), key).if_string();
        if (label == nullptr) return std::nullopt;
        return std::string_view(*label);
    };
    return read.hosts.matches(host_id_of(read.kind, row), host_name_of(read.kind, row), label_of);
}

/// Also adds the members that have a number and that this daemon has forgotten, or never saw.
Outcome<void> add_numbers(Context& context, const Selection& read, json::array& list) {
    std::set<std::string> ids;
    for (const json::value& row : list) ids.insert(host_id_of(read.kind, row));
    Claims claims = GV_TRY(claims_for(context, read.numbers, ids));
    for (auto& [id, claim] : claims) {
        const bool is_known = ids.contains(id) || !context.view.find(read.kind, id).is_null();
        if (read.kind != Kind::members || is_known) continue;
        json::object& member = claim.member.get_object();
        member["status"] = "dead";
        member["is_alive"] = false;
        member["is_self"] = false;
        if (member.contains("name") && selects(read, claim.member)) list.push_back(claim.member);
    }
    for (json::value& row : list) {
        const std::int64_t number = claims[host_id_of(read.kind, row)].number;
        row.get_object()["number"] = number;
    }
    return {};
}

/// What a row keeps its slot by. An external instance is the same whichever host lists it.
std::string identity_of(Kind kind, const json::value& row) {
    if (value_at(row, "is_external") != true) return id_of(kind, row);
    return fmt::format("{}//{}", string_at(row, "name"), string_at(row, "endpoint"));
}

/// By names before ids: a host that is installed again has a new id, and keeps its place. While an
/// external instance moves, two hosts list it, and one of these rows is dropped.
void sort_rows(Kind kind, json::array& list) {
    std::map<std::string, json::value> sorted;
    for (json::value& row : list) {
        const bool is_external = value_at(row, "is_external") == true;
        const std::string place =
            fmt::format("{:019}{}\n{}\n{}", number_at(row, "number"), string_at(row, "name"),
                        is_external ? "" : string_at(row, "host"), identity_of(kind, row));
        sorted[place] = std::move(row);
    }
    list.clear();
    for (auto& [place, row] : sorted) list.push_back(std::move(row));
}

/// Each row keeps its slot, and a new one gets the first that is free. Slots are added in steps of
/// `read.slots` and never removed, because a program must be reloaded for both.
json::array in_slots(const Selection& read, json::array list, json::value& saved) {
    json::array& owners = saved.is_array() ? saved.get_array() : saved.emplace_array();
    const std::size_t needed = std::max({list.size(), owners.size(), read.slots});
    const std::size_t size = (needed + read.slots - 1) / read.slots * read.slots;
    json::object places;
    for (std::size_t index = 0; index < owners.size(); ++index) {
        if (owners[index].is_string()) places[owners[index].get_string()] = index;
    }
    json::array slots(size);
    for (json::value& row : list) {
        const json::value* place = places.if_contains(identity_of(read.kind, row));
        if (place != nullptr) slots[to_size(place->get_uint64())].swap(row);
    }
    std::size_t next = 0;
    for (json::value& row : list) {
        if (row.is_null()) continue;
        while (!slots[next].is_null()) ++next;
        slots[next].swap(row);
    }
    owners.clear();
    for (json::value& slot : slots) {
        const bool is_free = slot.is_null();
        owners.push_back(is_free ? json::value() : json::value(identity_of(read.kind, slot)));
        json::object& row = is_free ? slot.emplace_object() : slot.get_object();
        row["slot"] = owners.size();
        row["is_free"] = is_free;
    }
    return slots;
}

json::array by_service(json::array list) {
    std::map<std::string, json::array> services;
    for (json::value& row : list) {
        json::array& instances = services[string_at(row, "name")];
        instances.push_back(std::move(row));
    }
    json::array groups;
    for (auto& [name, instances] : services)
        groups.push_back(json::object{{"name", name}, {"instances", std::move(instances)}});
    return groups;
}

/// HAProxy, for which slots are made, refuses weights above 256. No instance is scaled down to 0.
void add_small_weights(json::array& list) {
    constexpr std::int64_t kWeightMax = 256;
    std::int64_t largest = kWeightMax;
    for (const json::value& row : list) largest = std::max(largest, number_at(row, "weight"));
    for (json::value& row : list) {
        const std::int64_t scaled = (number_at(row, "weight") * kWeightMax + largest / 2) / largest;
        row.get_object()["weight_256"] = std::max<std::int64_t>(scaled, 1);
    }
}

/// Applies the settings that change the form of a list.
json::array arranged(const Selection& read, json::array list, json::object& slots) {
    if (read.slots > 0 && read.kind == Kind::service) add_small_weights(list);
    if (read.slots > 0) return in_slots(read, std::move(list), slots[read.name]);
    return read.is_grouped ? by_service(std::move(list)) : list;
}

Outcome<View::Rows> candidates_of(const Context& context, const Selection& read,
                                  const std::string& prefix) {
    if (read.choice) return context.view.rows_of(*read.choice);
    if (read.is_due_only) return context.view.due().rows();
    if (read.kind == Kind::members)
        return context.stopped.rows(context.view, read.grace, context.moment.now);
    return context.view.rows(read.kind, prefix);
}

/// Stands for the instances of an empty list, because a proxy refuses a list without servers.
json::value dead_end_of(const Selection& read) {
    View view;
    view.put_instance(json::object{{"id", "none"},
                                   {"name", read.subject},
                                   {"host", "localhost"},
                                   {"host_id", ""},
                                   {"address", "127.0.0.1"},
                                   {"port", 1},
                                   {"weight", 1},
                                   {"status", "passing"},
                                   {"is_available", true},
                                   {"is_own", false}});
    return *view.rows(Kind::service).front();
}

Outcome<json::array> list_of(Context& context, const Selection& read, const Faults& left_out,
                             Losses losses) {
    if (read.kind == Kind::problems) GV_TRY_VOID(Outcome<void>(context.view.problems_known()));
    std::string prefix = read.subject;
    if (read.kind == Kind::service) prefix = prefix == "*" ? std::string() : prefix + '/';
    json::array list;
    std::size_t minimum = read.minimum;
    const View::Rows rows = GV_TRY(candidates_of(context, read, prefix));
    const bool keeps_lost = losses == Losses::hidden && read.kind == Kind::service &&
                            !read.choice && context.view.is_isolated();
    for (const json::value* row : rows) {
        if (keeps_lost) row = &context.view.before_loss(*row);
        if (!selects(read, *row)) continue;
        if (read.kind == Kind::service && left_out.contains(id_of(read.kind, *row))) {
            // If no instance fits, the template is more likely at fault than all of them.
            minimum = std::max<std::size_t>(minimum, 1);
        } else {
            list.push_back(*row);
        }
    }
    if (!read.numbers.empty()) GV_TRY_VOID(add_numbers(context, read, list));
    if (!GV_NAIVE(skip_sorting)) sort_rows(read.kind, list);
    const bool is_short = list.size() < minimum && !GV_NAIVE(render_empty_lists);
    if (is_short && read.when_empty == WhenEmpty::last_entries) {
        return refuse(
            Refusal::Code::conflict, fmt::format("the list '{}' has 0 entries", read.name),
            fmt::format("look at what it selects; if it may be empty, write minimum = 0, and put "
                        "what the file needs then between {{{{^{0}}}}} and {{{{/{0}}}}}",
                        read.name));
    }
    if (is_short || list.size() > read.maximum) {
        const std::string_view bound = is_short ? "minimum" : "maximum";
        return refuse(
            Refusal::Code::conflict,
            fmt::format("the list '{}' has {} entries, and its {} is {}", read.name, list.size(),
                        bound, is_short ? minimum : read.maximum),
            fmt::format("look at what it selects; if this is right, change its {}", bound));
    }
    if (list.empty() && read.when_empty == WhenEmpty::dead_end) list.push_back(dead_end_of(read));
    for (json::value& row : list) {
        if (read.kind == Kind::keys) {
            row.get_object().emplace("name", string_at(row, "key").substr(prefix.size()));
        }
        if (read.records.empty()) continue;
        const json::value& all = context.view.record(host_id_of(read.kind, row));
        json::object& record = row.get_object()["record"].emplace_object();
        for (const std::string& key : read.records) {
            if (!value_at(all, key).is_null()) record[key] = value_at(all, key);
        }
    }
    return list;
}

bool concerns_list(const Change& change, const Selection& read) {
    if (!change.record_key.empty()) {
        return has(read.records, change.record_key) &&
               (read.kind == Kind::service || selects(read, change.after));
    }
    if (read.kind == Kind::problems) return change.kind == Kind::problems;
    if (change.kind == read.kind) {
        if (change.choice != read.choice) return false;
        if (change.before.is_null() && change.after.is_null()) return true;
        // A numbered member that the daemon does not know is listed as dead.
        const bool is_new_or_gone = change.before.is_null() || change.after.is_null();
        return selects(read, change.before) || selects(read, change.after) ||
               (read.kind == Kind::members && !read.numbers.empty() && is_new_or_gone);
    }
    return change.kind == Kind::keys && !read.numbers.empty() &&
           string_at(change.after.is_null() ? change.before : change.after, "key")
               .starts_with(numbers_prefix(read.numbers));
}

}  // namespace

Outcome<json::object> lists_of(Context& context, const Selections& reads, json::object& slots,
                               const Faults& left_out, Losses losses) {
    json::object lists;
    for (const Selection& read : reads)
        lists[read.name] = arranged(read, GV_TRY(list_of(context, read, left_out, losses)), slots);
    return lists;
}

void choose_when_empty(const TemplateSpec& spec, Selection& read) {
    if (read.kind == Kind::keys) return;
    // A choice has the reserve, so it is empty only if no instance works.
    const bool is_proxy =
        read.choice && (spec.format == Format::nginx || spec.format == Format::haproxy);
    // nginx refuses an upstream without servers, which an error page elsewhere does not change.
    const std::string_view needed = spec.format == Format::nginx ? "server" : "";
    if (is_proxy && spec.text.has_inverse(read.name, needed)) return;
    if (is_proxy && spec.text.can_lead_nowhere(read.name)) {
        read.when_empty = WhenEmpty::dead_end;
    } else {
        read.when_empty = WhenEmpty::last_entries;
        read.minimum = 1;
    }
}

json::value model_of(const TemplateSpec& spec, json::object lists, const View& view) {
    lists["self"] = view.self();
    if (spec.environment) lists["env"] = *spec.environment;
    return lists;
}

Outcome<void> check_tags(const TemplateSpec& spec) {
    // The view makes the rows, so that the sample cannot miss a field.
    View view;
    view.put_member(json_or_null(R"({"id": "a", "is_self": true, "addresses": ["192.0.2.1:1"]})"));
    view.put_instance(json_or_null(R"({"is_available": true, "is_own": true, "tags": ["a"]})"));
    view.put_key(json_or_null(R"({"key": "a", "elements": ["a"]})"));
    json::object lists;
    json::object slots;
    for (const Selection& read : spec.reads) {
        json::object row = view.rows(read.kind).front()->get_object();
        row["name"] = read.kind == Kind::service && read.subject != "*" ? read.subject : "";
        if (read.kind == Kind::service) row["has_tag"].emplace_object();
        if (!read.numbers.empty()) row["number"] = 1;
        if (!read.records.empty()) row["record"].emplace_object();
        json::array list;
        list.push_back(std::move(row));
        lists[read.name] = arranged(read, std::move(list), slots);
    }
    json::value sample = model_of(spec, std::move(lists), view);
    if (spec.environment) sample.get_object()["env"].emplace_object();
    return spec.text.check_names(sample);
}

bool selects_instance(const Selections& reads, const json::value& row) {
    return std::ranges::any_of(
        reads, [&](const auto& read) { return read.kind == Kind::service && selects(read, row); });
}

bool concerns(const Change& change, const Selections& reads) {
    return std::ranges::any_of(reads,
                               [&](const auto& read) { return concerns_list(change, read); });
}

}  // namespace grapevine::render
