#include "service/publisher.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/mutant.hpp"

namespace grapevine::service {

void Publisher::want(Entries entries, const std::optional<crypto::Digest>& instances,
                     std::uint64_t version) {
    const auto others = std::views::filter(
        [](const auto& entry) { return entry.first.kind != EntryKind::instance; });
    has_news_ = has_news_ || instances != wanted_instances_ ||
                !std::ranges::equal(entries | others, wanted_ | others);
    wanted_instances_ = instances;
    wanted_ = std::move(entries);
    wanted_version_ = version;
    is_due_ = true;
}

void Publisher::see(std::optional<Entries> entries) {
    seen_ = std::move(entries);
    is_due_ = true;
}

void Publisher::repeat() {
    must_repeat_ = has_news_ = is_due_ = true;
}

void Publisher::written(Instant now, const Outcome<void>& outcome) {
    if (!writing_) return;
    if (outcome) {
        published_version_ = *writing_;
        failure_.reset();
    } else {
        failure_ = outcome.error();
        not_before_ = now + kRetryPause;
    }
    writing_.reset();
    is_due_ = true;
}

EntryWrites Publisher::difference(const Entries& seen) const {
    EntryWrites writes;
    for (const auto& [name, content] : seen) {
        if (!wanted_.contains(name)) writes.emplace_back(name, std::nullopt);
    }
    for (const auto& [name, content] : wanted_) {
        const auto held = seen.find(name);
        const bool is_repeated = must_repeat_ && name.kind == EntryKind::statuses;
        if (is_repeated || held == seen.end() || held->second != content)
            writes.emplace_back(name, content);
    }
    return writes;
}

void Publisher::advance(Instant now) {
    if (!is_due_ || writing_) return;
    EntryWrites writes = seen_ ? difference(*seen_) : EntryWrites();
    if (!has_news_ && GV_MUTANT(never_republish)) writes.clear();
    if (writes.empty()) {
        is_due_ = false;
        if (!seen_) return;
        has_news_ = must_repeat_ = false;
        published_version_ = wanted_version_;
        failure_.reset();
        return;
    }
    if (!has_news_ && now < not_before_) return;
    ++counters_.publications;
    if (!has_news_) {
        ++counters_.repairs;
        not_before_ = now + kRepairPause;
    }
    is_due_ = has_news_ = must_repeat_ = false;
    writing_ = wanted_version_;
    write_ = Write{std::move(writes)};
}

}  // namespace grapevine::service
