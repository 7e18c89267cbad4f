#include "render/listed_hosts.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

namespace grapevine::render {
namespace {

/// For its answer, the daemon visits all instances.
constexpr Duration kEvictionsPause = std::chrono::seconds(2);
/// The eviction of a host that the daemon has forgotten causes no news.
constexpr Duration kEvictionsInterval = std::chrono::minutes(1);
/// Unlike the key of a list, it has no space.
constexpr std::string_view kBelowMinimum = "below_minimum";

std::string key_of_list(const TemplateSpec& spec, const Selection& read) {
    return fmt::format("{} {} {}", read.name, spec.target.block, spec.target.path);
}

json::object hosts_in(Kind kind, const json::array& entries) {
    json::object hosts;
    const auto add = [&](const json::value& row) {
        const std::string id = string_at(row, kind == Kind::members ? "id" : "host_id");
        if (!id.empty() && value_at(row, "is_external") != true) hosts[id] = true;
    };
    for (const json::value& row : entries) {
        add(row);
        std::ranges::for_each(items_at(row, "instances"), add);
    }
    return hosts;
}

}  // namespace

ListedHosts::ListedHosts(Context& context, const GroupSpec& group, const json::value& saved)
    : context_(context),
      group_(group),
      name_(fmt::format("hosts.{}", group.name)),
      saved_(table_at(saved, name_)),
      entries_(context.system, group, saved),
      written_{.hosts = saved_} {}

bool ListedHosts::is_in_use() const {
    return !saved_.get_object().empty() || !value_at(context_.view.self(), "admitted_as").is_null();
}

bool ListedHosts::names_evicted_host(std::string_view list) const {
    return std::ranges::any_of(table_at(written_.hosts, list),
                               [&](const auto& host) { return evicted_.contains(host.key()); });
}

bool ListedHosts::names_evicted_host() const {
    return std::ranges::any_of(written_.hosts.get_object(),
                               [&](const auto& list) { return names_evicted_host(list.key()); });
}

bool ListedHosts::names(std::string_view host) const {
    return std::ranges::any_of(written_.hosts.get_object(), [&](const auto& list) {
        return table_at(written_.hosts, list.key()).contains(host);
    });
}

bool ListedHosts::is_below_minimum(const std::string& list) const {
    return std::ranges::count(items_at(written_.hosts, kBelowMinimum), json::value(list)) > 0;
}

bool ListedHosts::is_urgent(const Change& change) const {
    if (items_at(written_.hosts, kBelowMinimum).empty()) return false;
    for (const TemplateSpec& spec : group_.templates) {
        for (const Selection& read : spec.reads) {
            if (is_below_minimum(key_of_list(spec, read)) && concerns(change, {read})) return true;
        }
    }
    return false;
}

std::size_t ListedHosts::lowest_minimum(const TemplateSpec& spec, const Selection& read) const {
    const std::string list = key_of_list(spec, read);
    // After a restart its old entries are unknown, and a stolen host is worse than their loss.
    const bool must_yield =
        read.kind != Kind::keys && entries_.of(spec, read).is_null() && names_evicted_host();
    if (must_yield || names_evicted_host(list)) return 0;
    if (!is_below_minimum(list)) return read.minimum;
    return std::min(read.minimum, table_at(written_.hosts, list).size());
}

/// A list that is too long, or whose instances cannot be written, is a fault of another kind.
bool ListedHosts::is_just_empty(Selection read, const Faults& left_out) const {
    json::object slots;
    read.minimum = 0;
    return lists_of(context_, {read}, slots, left_out, Losses::hidden).has_value();
}

Outcome<json::object> ListedHosts::plan(const TemplateSpec& spec, json::object& slots,
                                        const Faults& left_out) {
    json::object lists;
    for (Selection read : spec.reads) {
        const std::string key = key_of_list(spec, read);
        auto made = lists_of(context_, {read}, slots, left_out, Losses::hidden);
        const auto is_out_of_bounds = [&] {
            return !made && made.error().code == Refusal::Code::conflict;
        };
        if (is_out_of_bounds() && lowest_minimum(spec, read) < read.minimum) {
            read.minimum = lowest_minimum(spec, read);
            auto& below =
                planned_.hosts.get_object().emplace(kBelowMinimum, json::array()).first->value();
            below.get_array().emplace_back(key);
            made = lists_of(context_, {read}, slots, left_out, Losses::hidden);
        }
        if (const json::value& last = entries_.of(spec, read);
            is_out_of_bounds() && last.is_array()) {
            const bool is_default =
                read.when_empty == WhenEmpty::last_entries && is_just_empty(read, left_out);
            if (!is_default && !names_evicted_host() && !written_.follows_eviction &&
                items_at(written_.hosts, kBelowMinimum).empty())
                return made;
            planned_.follows_eviction |= !is_default;
            planned_.kept = made.error();
            if (is_default) planned_.kept->message += ", so it keeps its last ones";
            planned_.kept_lists.push_back(read);
            made = json::object{{read.name, last}};
        }
        if (is_out_of_bounds() && read.when_empty == WhenEmpty::last_entries)
            made.error().message += " and no earlier ones, so the file is not written";
        if (!made) return made;
        const json::value& entries = lists[read.name] = std::move(made->at(read.name));
        planned_.hosts.get_object()[key] = hosts_in(read.kind, entries.get_array());
        if (is_in_use() || read.when_empty == WhenEmpty::last_entries)
            entries_.plan(spec, read, entries);
    }
    return lists;
}

std::optional<Refusal> ListedHosts::commit() {
    written_ = std::exchange(planned_, {});
    entries_.commit();
    return written_.kept;
}

Outcome<void> ListedHosts::save() {
    GV_TRY_VOID(entries_.save());
    if (!is_in_use() || saved_ == written_.hosts) return {};
    GV_TRY_VOID(context_.system.save(name_, written_.hosts));
    saved_ = written_.hosts;
    return {};
}

bool ListedHosts::is_question_due() const {
    const auto may_be_evicted = [&](const auto& host) {
        return context_.view.find(Kind::members, host.key()).is_null() &&
               !evicted_.contains(host.key());
    };
    const auto has_such_host = [&](const auto& list) {
        return std::ranges::any_of(table_at(written_.hosts, list.key()), may_be_evicted);
    };
    const Duration pause = has_news_ ? kEvictionsPause : kEvictionsInterval;
    return !asking_ && is_in_use() &&
           std::ranges::any_of(written_.hosts.get_object(), has_such_host) &&
           context_.moment.has_come(answered_at_ + (failures_ > 0 ? back_off(failures_) : pause));
}

bool ListedHosts::ask() {
    if (is_question_due()) {
        has_news_ = false;
        asking_ = context_.system.ask({"GET", "/admission"});
    }
    const auto result = asking_ ? asking_->result() : std::nullopt;
    if (!result) return asking_ != nullptr;
    asking_.reset();
    answered_at_ = context_.moment.now;
    failures_ = *result ? 0 : failures_ + 1;
    if (!*result) {
        context_.system.inform(
            fmt::format("the evictions cannot be read: {}", result->error().message));
        return false;
    }
    const json::value answer = json_or_null(**result);
    for (const json::value& host : items_at(answer, "hosts")) {
        if (value_at(host, "status") == "evicted") evicted_.insert(string_at(host, "id"));
    }
    return true;
}

}  // namespace grapevine::render
