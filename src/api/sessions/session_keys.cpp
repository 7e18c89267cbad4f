#include "api/sessions/session_keys.hpp"

#include <fmt/core.h>
#include <utility>
#include <vector>

#include "api/json/encode.hpp"
#include "api/problem.hpp"
#include "api/sessions/limits.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::api {
namespace {

/// No service has this name. A host `knows` that only if it has had all data of its overlay.
constexpr const char* kAbsentService = "/keys";

struct KeysItem {
    std::string_view subscription;
    bool is_whole = false;
    std::vector<std::string> removed{};
};
void add_fields(AnswerFields& to, const KeysItem& item) {
    to.name("KeysItem", "Followed keys have changed. Sets have all their elements.");
    to.add_constant("type", "keys");
    to.add("subscription", item.subscription);
    to.add("is_whole", item.is_whole, {"There are no other keys than `changed`."});
    to.add("removed", item.removed);
    to.add_to_schema<std::vector<control::StateEntryView>>("changed");
}

struct StaleItem {
    std::string_view subscription;
    Problem problem;
};
void add_fields(AnswerFields& to, const StaleItem& item) {
    to.name("StaleItem", "Followed keys are not kept current until the next item `keys`.");
    to.add_constant("type", "stale");
    to.add("subscription", item.subscription);
    to.add("problem", item.problem);
}

std::string encode_keys(const KeysItem& item, const KeyReading& reading) {
    std::string text = encode_entry(item);
    text.back() = ',';
    text += R"("changed":[)";
    for (const auto& [key, entry] : reading.found()) {
        if (text.back() != '[') text += ',';
        text += entry;
    }
    return text += "]}";
}

Refusal too_much_to_follow(const std::string& prefix) {
    return {Refusal::Code::over_limit,
            fmt::format("'{}' has more than {} keys or {} MiB, which is too much to follow", prefix,
                        kFollowedKeysMax, kFollowedBytesMax >> 20U),
            "follow a longer prefix, or delete keys", "prefix"};
}

}  // namespace

boost::json::object keys_item_schema(Schemas& schemas) {
    return schema_of_answer<KeysItem>(schemas);
}

boost::json::object stale_item_schema(Schemas& schemas) {
    return schema_of_answer<StaleItem>(schemas);
}

SessionKeys::SessionKeys(control::Control& control, std::shared_ptr<control::Services> services,
                         Session& session, std::string part, std::string prefix)
    : control_(control),
      services_(std::move(services)),
      log_(session.log()),
      overlay_(session.overlay()),
      part_(std::move(part)),
      follower_(log_->follow({.filter = {.topics = {}, .state_prefixes = {std::move(prefix)}},
                              .wake = session.log_waker()})),
      wake_(session.waker()),
      change_handle_(services_->on_change(kAbsentService, wake_)) {
    log_->begin_idle(*follower_);
}

void SessionKeys::read(std::string& items, std::size_t /*bytes_max*/) {
    // An answer can come from within `ask`.
    while (items.empty() && !is_asking_) {
        if (const auto complete = check_complete(); !complete) failure_ = complete.error();
        if (failure_) {
            // The next heartbeat tries again at the latest.
            items = stale_item(*failure_);
            failure_.reset();
            reading_.reset();
            copy_ = Copy::outdated;
            return;
        }
        if (!reading_) begin_reading();
        if (!reading_) return;
        if (auto question = reading_->question()) {
            ask(*std::move(question));
        } else {
            items = item_of(*reading_);
            reading_.reset();
        }
    }
}

Outcome<void> SessionKeys::check_complete() const {
    const control::ServiceLookup& lookup = services_->lookup();
    if (const auto obstacle = lookup.obstacle()) return std::unexpected(*obstacle);
    if (!lookup.is_settled()) {
        return refuse(Refusal::Code::unavailable, "the overlay is starting", "wait a few seconds",
                      "overlay");
    }
    if (!lookup.knows(kAbsentService)) return std::unexpected(control::partial_view());
    return control_.check_view(overlay_);
}

std::optional<std::set<std::string>> SessionKeys::changed_keys() {
    std::set<std::string> keys;
    log_->catch_up(*follower_);
    std::uint64_t at = follower_->offset;
    log_->begin_idle(*follower_);
    while (at < log_->next()) {
        const auto page = log_->read(at, follower_->filter, kPageItemsMax, kPageBytesMax);
        if (page.missed > 0) return std::nullopt;
        for (const auto& item : page.items) {
            const auto* const state = std::get_if<control::LogItem::State>(&item->what);
            if (state == nullptr) return std::nullopt;  // The map was copied or wiped.
            keys.insert(state->key);
        }
        // Each key takes a question, so a list is quicker then.
        if (keys.size() > kPageItemsMax) return std::nullopt;
        at = page.next;
    }
    return keys;
}

void SessionKeys::begin_reading() {
    if (copy_ == Copy::over_limit && !may_count_again_) return;
    auto keys = changed_keys();
    if (copy_ != Copy::outdated && keys && keys->empty()) return;
    if (copy_ == Copy::current && keys) {
        reading_ = KeyReading::of_keys(*std::move(keys));
        return;
    }
    if (copy_ == Copy::over_limit) may_count_again_ = false;
    copy_ = Copy::outdated;
    sizes_.clear();
    bytes_ = 0;
    reading_ = KeyReading::of_prefix(prefix());
}

void SessionKeys::ask(KeyReading::Question question) {
    is_asking_ = true;
    control_.on(
        overlay_,
        [question = std::move(question)](control::OverlayMap& map,
                                         control::Reply<control::StatePage> reply) {
            KeyReading::ask(map, question, std::move(reply));
        },
        [weak = weak_from_this()](Outcome<control::StatePage> answer) {
            const auto self = weak.lock();
            if (!self) return;
            self->is_asking_ = false;
            if (answer) {
                self->reading_->take(*std::move(answer));
            } else {
                self->failure_ = answer.error();
            }
            self->wake_();
        });
}

std::string SessionKeys::item_of(const KeyReading& reading) {
    KeysItem item{part_, copy_ == Copy::outdated};
    for (const std::string& key : reading.missing()) {
        const auto known = sizes_.extract(key);
        if (!known) continue;
        bytes_ -= known.mapped();
        item.removed.push_back(key);
    }
    for (const auto& [key, entry] : reading.found()) {
        bytes_ -= std::exchange(sizes_[key], entry.size());
        bytes_ += entry.size();
    }
    if (reading.is_over_limit() || sizes_.size() > kFollowedKeysMax || bytes_ > kFollowedBytesMax) {
        copy_ = Copy::over_limit;
        too_large_handle_ = log_->declare_too_large(prefix());
        sizes_.clear();
        return stale_item(too_much_to_follow(prefix()));
    }
    copy_ = Copy::current;
    too_large_handle_.reset();
    sent_reason_.clear();
    if (!item.is_whole && item.removed.empty() && reading.found().empty()) return {};
    return session_item(encode_keys(item, reading));
}

std::string SessionKeys::stale_item(const Refusal& reason) {
    if (std::exchange(sent_reason_, reason.message) == reason.message) return {};
    return session_item(encode(StaleItem{part_, to_problem(reason)}));
}

}  // namespace grapevine::api
