#include "daemon/pump/map/key_recorder.hpp"

#include <chrono>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "protocol/notices.hpp"

namespace grapevine::daemon {
namespace {

using ScanProgress = control::LongTasks::Progress;

/// What one step of a comparison reads, to stay below a millisecond.
constexpr std::size_t kScanStepKeys = 16;
constexpr std::size_t kScanStepBytes = std::size_t{32} * 1024;

/// A comparison fails only when its overlay ends, and the next start repeats it.
void ignore_end_of_scan(const Outcome<void>& /*either way*/) {}

}  // namespace

KeyRecorder::~KeyRecorder() {
    save();
}

void KeyRecorder::start(status::KeyHistory history) {
    history_ = std::move(history);
    started_ms_ = now_ms();
    observe_all();
}

std::int64_t KeyRecorder::now_ms() const {
    return static_cast<std::int64_t>(
        std::as_const(pump_.overlay).node().moment(pump_.loop.now()).unix_ms);
}

control::KeyVersion KeyRecorder::present_version(const std::string& key) const {
    const auto& node = std::as_const(pump_.overlay).node();
    const protocol::Moment moment = node.moment(pump_.loop.now());
    auto entry = node.state().find(moment, key);
    if (!entry) {
        const auto cell = node.state().cells().find({key, protocol::CellKind::value, {}});
        const auto* const value =
            cell ? std::get_if<protocol::ValueContent>(&cell->content) : nullptr;
        std::optional<status::KeyHistory::Tombstone> tombstone;
        if (value != nullptr && value->is_deleted)
            tombstone = {protocol::wall_of(cell->stamp).unix_ms, value->writer,
                         value->expires_ms != 0};
        return status::KeyHistory::deletion(static_cast<std::int64_t>(moment.unix_ms), tombstone);
    }
    control::KeyVersion version{.at_ms = protocol::wall_of(entry->version).unix_ms,
                                .value = std::move(entry->value),
                                .writer = entry->writer};
    if (entry->kind == protocol::CellKind::counter) {
        version.type = control::StateType::counter;
        version.value = std::to_string(entry->count);
    } else if (entry->kind == protocol::CellKind::element) {
        version.type = control::StateType::set;
        version.value = fmt::format("{}", fmt::join(entry->elements, " "));
        version.is_cut = entry->element_count > entry->elements.size();
    }
    return version;
}

control::KeyVersion KeyRecorder::with_host(control::KeyVersion version) const {
    const auto* const member =
        std::as_const(pump_.overlay).node().membership().find(version.writer);
    if (version.host.empty() && member != nullptr) version.host = member->record->name;
    return version;
}

void KeyRecorder::observe(const std::string& key) {
    if (!history_.covers(key)) return;
    control::KeyVersion version = with_host(present_version(key));
    version.is_after_gap = status::KeyHistory::may_follow_gap(version.at_ms, started_ms_, now_ms());
    history_.observe(key, std::move(version));
}

void KeyRecorder::observe_all() {
    follow_wipes();  // First, because a wiped key must not be recorded as deleted.
    // The recorded keys by themselves, because the map does not list those that were deleted.
    pump_.long_tasks.run(
        [this, after = std::string()]() mutable -> Outcome<ScanProgress> {
            for (std::size_t count = 0; count < kScanStepKeys; ++count) {
                auto key = history_.key_after(after);
                if (!key) return ScanProgress::done;
                after = *std::move(key);
                observe(after);
            }
            return ScanProgress::more;
        },
        ignore_end_of_scan);
    for (const std::string& prefix : history_.prefixes()) observe_new_keys(prefix);
}

// Only while there is room, because a key that has never changed must displace none that has.
void KeyRecorder::observe_new_keys(const std::string& prefix) {
    pump_.long_tasks.run(
        [this, prefix, after = std::string()]() mutable -> Outcome<ScanProgress> {
            const auto& node = std::as_const(pump_.overlay).node();
            auto page = node.state().list(node.moment(pump_.loop.now()), prefix, after,
                                          kScanStepKeys, kScanStepBytes);
            for (const protocol::StateEntry& entry : page.entries) {
                if (!history_.has_room()) return ScanProgress::done;
                observe(entry.key);
            }
            after = std::move(page.next);
            return after.empty() ? ScanProgress::done : ScanProgress::more;
        },
        ignore_end_of_scan);
}

// From the notices and not from the map's reports, because a wipe may find no key in the map.
void KeyRecorder::follow_wipes() {
    for (const protocol::WipeOrder& order : std::as_const(pump_.overlay).node().notices().wipes()) {
        if (!order.part.starts_with(protocol::kStatePart)) continue;
        const std::size_t prefix_at =
            std::min(order.part.size(), protocol::kStatePrefixPart.size());
        history_.wipe(order.part.substr(prefix_at), protocol::wall_of(order.before).unix_ms);
    }
}

void KeyRecorder::tick() {
    const Instant now = pump_.loop.now();
    if (now < tick_at_) return;
    tick_at_ = now + std::chrono::seconds(1);
    save();
}

void KeyRecorder::save() {
    follow_wipes();
    if (pump_.writes.failure()) return;  // The changes wait until the disk works again.
    if (const storage::Batch batch = history_.take_writes(); !batch.writes.empty())
        pump_.writes.write(batch);
}

Outcome<control::KeyHistoryView> KeyRecorder::history_of(const std::string& key) {
    if (!history_.covers(key)) {
        return refuse(Refusal::Code::not_found,
                      history_.prefixes().empty()
                          ? std::string("this daemon records no keys")
                          : fmt::format("this daemon records only the keys below '{}'",
                                        fmt::join(history_.prefixes(), "', '")),
                      "check the name of the key; or add its beginning to history_prefixes, and "
                      "restart the daemon",
                      "key");
    }
    follow_wipes();
    observe(key);  // It may have expired, or have found no room before.
    control::KeyHistoryView view{key, history_.versions_of(key)};
    if (view.versions.empty()) {
        return refuse(Refusal::Code::not_found, "this daemon has no history of this key",
                      "check its name with 'grapevine state list', or ask another host", "key");
    }
    for (control::KeyVersion& version : view.versions) version = with_host(std::move(version));
    return view;
}

std::vector<control::HistoryEntry> KeyRecorder::changes(const control::HistoryQuestion& question) {
    follow_wipes();
    std::vector<control::HistoryEntry> entries;
    for (const auto& [key, version] : history_.changes(question))
        entries.push_back(status::history_entry_of(*key, with_host(*version)));
    return entries;
}

}  // namespace grapevine::daemon
