// The wipe of all records of keys (notices.hpp), as owners and copies apply it. See
// docs/internals/notices.md.

#include <algorithm>
#include <string>
#include <utility>

#include "base/text.hpp"
#include "protocol/records/records.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {
namespace {

using wire::StateItem;

/// The epoch of the last wipe that the owner has applied, from its item.
std::uint64_t epoch_in(const StateItem& item) {
    return item.is_tombstone ? 0 : parse_number<std::uint64_t>(item.value).value_or(0);
}

std::uint64_t obeyed_by(const Record& record) {
    const StateItem* item = record.find(kWipedKey);
    return item == nullptr ? 0 : epoch_in(*item);
}

}  // namespace

/// True if the copy, or the first item of the delta, has the mark of the last wipe. The mark has a
/// lower version than all that was written after the wipe.
bool Records::is_wiped(const Record& held, const wire::StateDelta& delta) const {
    if (wiped_ == 0 || obeyed_by(held) >= wiped_) return true;
    if (delta.from != Version{} || delta.items.empty()) return false;
    const StateItem& first = delta.items.front();
    return first.key == kWipedKey && epoch_in(first) >= wiped_;
}

void Records::wipe(std::uint64_t epoch, Instant since) {
    if (epoch <= wiped_) return;
    wiped_ = epoch;
    for (auto record = records_.begin(); record != records_.end();) {
        if (record->first == self_ || obeyed_by(record->second) >= wiped_) {
            ++record;
            continue;
        }
        outbox_.push(Changed{record->first, deletions_of(record->second), true});
        record = records_.erase(record);
    }
    if (obeyed_by(own()) < wiped_) wipe_own(since);
}

/// As in `adopt`, all older copies are below the new base, so a reset replaces them, also on
/// members that have not received the wipe yet.
void Records::wipe_own(Instant since) {
    Record& record = own();
    const Version base = record.version.next();
    std::vector<StateItem> kept = {{std::string(kWipedKey), std::to_string(wiped_), false, {}}};
    std::vector<StateItem> changes;
    std::vector<StateItem> gone;
    for (const auto& [key, item] : record.items) {
        if (key == kWipedKey) continue;
        const auto written = written_.find(key);
        const bool is_later = written != written_.end() && written->second >= since;
        if (!item.is_tombstone && (is_reserved_key(key) || is_later)) {
            kept.push_back(item);
        } else {
            gone.push_back({key, {}, true, item.version});
            if (!item.is_tombstone) changes.push_back(gone.back());
        }
    }
    tombstones_.clear();
    rewrite_own(base, kept);
    changes.insert(changes.end(), kept.begin(), kept.end());
    std::ranges::sort(changes, {}, &StateItem::version);
    std::ranges::sort(gone, {}, &StateItem::version);
    // Remove deleted items from the disk too, as collected tombstones.
    gone.insert(gone.end(), kept.begin(), kept.end());
    outbox_.push(Persist{std::move(gone), record.version, record.collected});
    outbox_.push(Changed{self_, std::move(changes), true});
}

}  // namespace grapevine::protocol
