#include "render/view.hpp"

#include <fmt/core.h>

#include "base/endpoint.hpp"

namespace grapevine::render {
namespace {

constexpr const char* kAvoided = "avoided";

json::object copy_of(const json::value& from, std::initializer_list<std::string_view> keys) {
    json::object row;
    for (const std::string_view key : keys) row[key] = value_at(from, key);
    return row;
}

json::object sorted_by_key(const json::object& table) {
    std::map<std::string, json::value> entries;
    for (const auto& entry : table) entries[entry.key()] = entry.value();
    json::object sorted;
    for (auto& [key, value] : entries) sorted[key] = std::move(value);
    return sorted;
}

json::object instance_row(const json::value& instance) {
    json::object row = copy_of(instance, {"id", "name", "address", "port", "weight", "status",
                                          "is_available", "host", "host_id"});
    const std::string address = string_at(instance, "address");
    const std::int64_t port = number_at(instance, "port");
    row["endpoint"] = address.contains(':') ? fmt::format("[{}]:{}", address, port)
                                            : fmt::format("{}:{}", address, port);
    row["last_status"] = value_at(instance, "status");
    row["is_self"] = value_at(instance, "is_own");
    json::object has_tag;
    for (const json::value& tag : items_at(instance, "tags")) {
        if (tag.is_string()) has_tag[tag.get_string()] = true;
    }
    has_tag = sorted_by_key(has_tag);
    json::array& tags = row["tags"].emplace_array();
    for (const auto& tag : has_tag) tags.emplace_back(tag.key());
    row["has_tag"] = std::move(has_tag);
    row["metadata"] = sorted_by_key(table_at(instance, "metadata"));
    row["labels"] = sorted_by_key(table_at(instance, "labels"));
    row["is_external"] = value_at(instance, "is_external") == true;
    return row;
}

}  // namespace

bool Change::is_shift() const {
    if (was_choice_empty && value_at(after, "is_available") == true) return true;
    const auto is_from = [](const json::value& avoided, const json::value& used) {
        return value_at(avoided, "status") == kAvoided && value_at(used, "is_available") == true;
    };
    return is_from(before, after) || is_from(after, before);
}

std::string id_of(Kind kind, const json::value& row) {
    if (kind != Kind::service) return string_at(row, kind == Kind::keys ? "key" : "id");
    return fmt::format("{}/{}/{}", string_at(row, "name"), string_at(row, "host_id"),
                       string_at(row, "id"));
}

json::value compared_part(Kind kind, const json::value& row) {
    if (kind == Kind::service && value_at(row, "is_external") == false) {
        json::object rest = row.get_object();
        rest.stable_erase("is_external");
        return rest;
    }
    // Saved rows can lack this field.
    if (kind == Kind::members && row.is_object() && value_at(row, "admitted_as").is_null()) {
        json::object rest = row.get_object();
        rest.stable_erase("admitted_as");
        return rest;
    }
    if (kind != Kind::problems || row.is_null()) return row;
    return copy_of(row, {"id", "severity", "text"});
}

void View::put_member(const json::value& member) {
    json::object row = copy_of(member, {"id", "name", "status", "is_self"});
    row["admitted_as"] = value_at(member, "role");
    if (row["status"] == "suspect") row["status"] = "alive";
    const bool lives = row["status"] == "alive";
    row["is_alive"] = lives;
    json::array addresses;
    for (const json::value& address : items_at(member, "addresses")) {
        if (!address.is_string()) continue;
        const auto endpoint = Endpoint::parse(address.get_string());
        if (endpoint) addresses.emplace_back(ip_to_string(*endpoint));
    }
    row["address"] = addresses.empty() ? json::value() : addresses.front();
    row["addresses"] = std::move(addresses);
    row["labels"] = sorted_by_key(table_at(member, "labels"));
    const std::string id = string_at(member, "id");
    if (row["is_self"] == true) self_id_ = id;
    restarting_.erase(id);
    if (value_at(member, "may_be_restarting") == true) restarting_.insert(id);
    const bool was_alive = is_alive(id);
    set(Kind::members, id, std::move(row));
    if (lives == was_alive) return;
    for (const json::value* instance : rows(Kind::service)) {
        if (value_at(*instance, "host_id") == value_at(member, "id")) set_instance(*instance);
    }
}

void View::put_instance(const json::value& instance) {
    json::value row = instance_row(instance);
    const std::string id = id_of(Kind::service, row);
    const json::value& before = find(Kind::service, id);
    if (value_at(instance, "host_status") != "dead" || value_at(row, "is_available") == true) {
        lost_.erase(id);
    } else if (value_at(before, "is_available") == true) {
        lost_[id] = before;
    }
    set_instance(std::move(row));
}

bool View::is_isolated() const {
    std::size_t dead = 0;
    for (const auto& [id, member] : table(Kind::members)) {
        if (id != self_id_ && value_at(member, "is_alive") == true) return false;
        if (value_at(member, "status") == "dead") ++dead;
    }
    return dead >= 2;
}

const json::value& View::before_loss(const json::value& row) const {
    const auto found = lost_.find(id_of(Kind::service, row));
    return found == lost_.end() ? row : found->second;
}

/// The last report of a host that is gone says nothing about the present.
json::value View::with_status(json::value row) const {
    const bool is_gone =
        value_at(row, "is_available") != true && !is_alive(string_at(row, "host_id"));
    row.get_object()["status"] = is_gone ? "gone" : string_at(row, "last_status");
    return row;
}

void View::set_instance(json::value row) {
    const std::string id = id_of(Kind::service, row);
    set(Kind::service, id, with_status(std::move(row)));
}

void View::put_choice(const Choice& choice, const json::value& answer) {
    Table after;
    for (const std::string_view list : {"instances", "missing"}) {
        for (const json::value& instance : items_at(answer, list)) {
            json::value row = with_status(instance_row(instance));
            if (list == "missing" && value_at(row, "is_available") == true) {
                row.get_object()["is_available"] = false;
                row.get_object()["status"] = kAvoided;
            }
            const std::string id = id_of(Kind::service, row);
            after[id] = std::move(row);
        }
    }
    const auto [known, is_first] = choices_.try_emplace(choice);
    Outcome<Table> before = std::exchange(known->second, std::move(after));
    if (is_first) return;
    if (!before) return changes_.push_back({Kind::service, {}, {}, {}, choice});
    const bool was_empty = std::ranges::none_of(
        *before, [](const auto& each) { return value_at(each.second, "is_available") == true; });
    for (const auto& [id, row] : *known->second) {
        const json::value& old = (*before)[id];
        if (old != row) changes_.push_back({Kind::service, old, row, {}, choice, was_empty});
        before->erase(id);
    }
    for (const auto& [id, row] : *before) changes_.push_back({Kind::service, row, {}, {}, choice});
}

void View::lose_choice(const Choice& choice, Refusal why) {
    Outcome<Table>& known = choices_[choice];
    if (known) changes_.push_back({Kind::service, {}, {}, {}, choice});
    known = std::unexpected(std::move(why));
}

Outcome<View::Rows> View::rows_of(const Choice& choice) const {
    if (!choices_.contains(choice))
        return refuse(Refusal::Code::busy, "the chosen instances are not read yet", "");
    const Outcome<Table>& known = choices_.at(choice);
    if (!known) return std::unexpected(known.error());
    Rows found;
    for (const auto& [id, row] : *known) found.push_back(&row);
    return found;
}

void View::put_key(const json::value& entry) {
    json::object row = copy_of(entry, {"key", "value", "value_base64", "elements"});
    if (value_at(entry, "type") == "counter") row["value"] = value_at(entry, "count");
    set(Kind::keys, string_at(entry, "key"), std::move(row));
}

void View::put_record(const std::string& member_id, const json::array& entries) {
    json::value& record = records_.get_object()[member_id];
    if (record.is_null()) record.emplace_object();
    for (const json::value& entry : entries) {
        const std::string key = string_at(entry, "key");
        const json::value& value = value_at(entry, "value");
        if (value_at(record, key) == value) continue;
        if (value.is_null()) {
            record.get_object().erase(key);
        } else {
            record.get_object()[key] = value;
        }
        changes_.push_back({Kind::members, {}, find(Kind::members, member_id), key});
    }
}

void View::put_problems(const json::value& status) {
    Table ended = table(Kind::problems);
    for (const json::value& problem : items_at(status, "problems")) {
        json::object row = copy_of(problem, {"id", "kind", "severity", "text", "reason", "cure",
                                             "since_ms", "service", "zone", "condition"});
        json::array& consequences = row["consequences"].emplace_array();
        for (const json::value& consequence : items_at(problem, "consequences")) {
            consequences.push_back(value_at(consequence, "text"));
        }
        row["absorbed"] = items_at(problem, "absorbed");
        row["is_due"] = value_at(problem, "is_due") == true;
        row["is_critical"] = std::ranges::any_of(items_at(problem, "alerts"), is_critical_alert);
        const std::string id = string_at(problem, "id");
        ended.erase(id);
        set(Kind::problems, id, std::move(row));
    }
    for (const auto& [id, row] : ended) set(Kind::problems, id, {});
    DueList due(status, table(Kind::problems));
    if (!due.is_like(due_)) changes_.push_back({Kind::problems, {}, {}, {}});
    due_ = std::move(due);
    problems_known_ = {};
}

void View::lose_problems(Refusal why) {
    if (problems_known_) changes_.push_back({Kind::problems, {}, {}, {}});
    problems_known_ = std::unexpected(std::move(why));
}

void View::apply(const Item& item) {
    const json::value& data = item.data;
    if (item.kind == "member" && value_at(data, "kind") == "forgotten") {
        const std::string id = string_at(value_at(data, "member"), "id");
        set(Kind::members, id, {});
        records_.get_object().erase(id);
        restarting_.erase(id);
    } else if (item.kind == "member") {
        put_member(value_at(data, "member"));
    } else if (item.kind == "members") {
        for (const json::value& member : items_at(data, "members")) put_member(member);
    } else if (item.kind == "service" && value_at(data, "kind") == "removed") {
        set(Kind::service, id_of(Kind::service, value_at(data, "instance")), {});
    } else if (item.kind == "service") {
        put_instance(value_at(data, "instance"));
    } else if (item.kind == "state" && value_at(data, "entry").is_null()) {
        set(Kind::keys, string_at(data, "key"), {});
    } else if (item.kind == "state") {
        put_key(value_at(data, "entry"));
    } else if (item.kind == "record") {
        put_record(string_at(data, "member"), items_at(data, "changes"));
    }
}

void View::set(Kind kind, const std::string& id, json::value row) {
    const json::value& before = find(kind, id);
    if (before == row) return;
    if (kind != Kind::problems || compared_part(kind, before) != compared_part(kind, row)) {
        changes_.push_back({kind, before, row, {}});
    }
    Table& changed = tables_[std::to_underlying(kind)];
    if (row.is_null()) {
        changed.erase(id);
    } else {
        changed[id] = std::move(row);
    }
}

const json::value& View::find(Kind kind, const std::string& id) const {
    static const json::value kNull;
    const auto found = table(kind).find(id);
    return found == table(kind).end() ? kNull : found->second;
}

View::Rows View::rows(Kind kind, const std::string& prefix) const {
    Rows found;
    for (auto row = table(kind).lower_bound(prefix);
         row != table(kind).end() && row->first.starts_with(prefix); ++row) {
        found.push_back(&row->second);
    }
    return found;
}

bool View::is_alive(const std::string& member_id) const {
    return value_at(find(Kind::members, member_id), "is_alive") == true;
}

}  // namespace grapevine::render
