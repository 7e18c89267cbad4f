#include "render/listed_hosts.hpp"

#include <algorithm>
#include <fmt/core.h>

namespace grapevine::render {
namespace {

/// For its answer, the daemon visits all instances.
constexpr Duration kEvictionsPause = std::chrono::seconds(2);
/// The eviction of a host that the daemon has forgotten causes no news.
constexpr Duration kEvictionsInterval = std::chrono::minutes(1);

std::string key_of_list(const TemplateSpec& spec, const Selection& read) {
    return fmt::format("{} {} {}", read.name, spec.target.block, spec.target.path);
}

}  // namespace

ListedHosts::ListedHosts(Context& context, const GroupSpec& group, const json::value& saved)
    : context_(context),
      name_(fmt::format("hosts.{}", group.name)),
      listed_(table_at(saved, name_)) {}

Selections ListedHosts::reads_of(const TemplateSpec& spec) const {
    Selections reads = spec.reads;
    for (Selection& read : reads) {
        for (const auto& host : table_at(listed_, key_of_list(spec, read))) {
            if (evicted_.contains(host.key())) read.minimum = 0;
        }
    }
    return reads;
}

void ListedHosts::plan(const TemplateSpec& spec, const json::object& lists) {
    if (value_at(context_.view.self(), "admitted_as").is_null()) return;
    for (const Selection& read : spec.reads) {
        json::object& hosts = planned_[key_of_list(spec, read)].emplace_object();
        const auto add = [&](const json::value& row) {
            const std::string id = string_at(row, read.kind == Kind::members ? "id" : "host_id");
            if (!id.empty() && value_at(row, "is_external") != true) hosts[id] = true;
        };
        for (const json::value& row : lists.at(read.name).get_array()) {
            add(row);
            std::ranges::for_each(items_at(row, "instances"), add);
        }
    }
}

Outcome<void> ListedHosts::commit() {
    if (listed_.get_object() == planned_) return {};
    GV_TRY_VOID(context_.system.save(name_, planned_));
    listed_ = planned_;
    return {};
}

bool ListedHosts::is_question_due() const {
    const auto may_be_evicted = [&](const auto& host) {
        return context_.view.find(Kind::members, host.key()).is_null() &&
               !evicted_.contains(host.key());
    };
    const auto has_such_host = [&](const auto& list) {
        return std::ranges::any_of(table_at(listed_, list.key()), may_be_evicted);
    };
    return !asking_ && std::ranges::any_of(listed_.get_object(), has_such_host) &&
           context_.moment.has_come(answered_at_ +
                                    (has_news_ ? kEvictionsPause : kEvictionsInterval));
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
