#include "status/key_history.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <functional>
#include <tuple>

#include "base/checksum.hpp"
#include "base/fields.hpp"
#include "base/text/encoding.hpp"
#include "control/limits.hpp"
#include "storage/checked.hpp"

namespace grapevine::status {
namespace {

/// What a row, and each of its versions, costs in SQLite or in memory apart from its texts.
constexpr std::size_t kKeyRowBytes = 192;
constexpr std::size_t kKeyVersionOverheadBytes = 96;

std::size_t cost_of_row(const std::string& key, const KeyHistory::Row& row) {
    std::size_t cost = kKeyRowBytes + (2 * key.size());
    for (const control::KeyVersion& version : row.versions)
        cost += kKeyVersionOverheadBytes + version.value.size() + version.host.size();
    return cost;
}

/// Text is cut between two characters, so that it stays text. Returns whether it was longer.
bool cut_value(std::string& value, std::size_t bytes_max) {
    constexpr std::size_t kCharacterBytesMax = 4;
    if (value.size() <= bytes_max) return false;
    const std::size_t text_bytes = utf8_prefix_bytes(std::string_view(value).substr(0, bytes_max));
    value = value.substr(0, text_bytes + kCharacterBytesMax > bytes_max ? text_bytes : bytes_max);
    return true;
}

/// There are at least two.
void drop_oldest(std::vector<control::KeyVersion>& versions) {
    versions.pop_back();
    versions.back().is_after_gap = true;
}

}  // namespace

void fields(auto& coder, Of<KeyHistory::Row> auto& row) {
    coder.constant("key_history.format", KeyHistory::kFormat);
    coder.list("key_history.versions", row.versions, kKeyVersionsMax, [&](auto& version) {
        coder.fixed("version.at", version.at_ms);
        coder.flag("version.is_deleted", version.is_deleted);
        coder.fixed("version.type", version.type);
        coder.require("version.type", version.type <= control::StateType::set);
        coder.sized("version.value", version.value, kKeyVersionBytesMax);
        coder.flag("version.is_cut", version.is_cut);
        coder.fixed("version.hash", version.hash);
        coder.fixed("version.writer", version.writer);
        coder.sized("version.host", version.host, kNoCountMax);
    });
    if (!coder.has_rest(std::ranges::any_of(row.versions, &control::KeyVersion::is_after_gap)))
        return;
    for (auto& version : row.versions) coder.flag("version.is_after_gap", version.is_after_gap);
}

KeyHistory::KeyHistory(std::string overlay, std::vector<std::string> prefixes,
                       const std::vector<storage::Entry>& stored)
    : overlay_(std::move(overlay)), prefixes_(std::move(prefixes)) {
    for (const storage::Entry& entry : stored) {
        auto row = decode_beginning<Row>(storage::checked_value(entry).value_or(ByteView()));
        const bool is_kept = row && covers(entry.key);
        replace(entry.key, is_kept ? *std::move(row) : Row());
        if (is_kept) unsaved_.erase(entry.key);
    }
}

bool KeyHistory::covers(std::string_view key) const {
    return !key.starts_with(".grapevine/") &&
           std::ranges::any_of(prefixes_,
                               [key](const auto& each) { return key.starts_with(each); });
}

bool KeyHistory::has_room() const {
    return bytes_ + (2 * kKeyVersionBytesMax) <= kKeyHistoryBytesMax;
}

void KeyHistory::replace(const std::string& key, Row row) {
    if (const auto old = rows_.extract(key)) {
        bytes_ -= cost_of_row(key, old.mapped());
        drop_order_.erase(place_of(key, old.mapped()));
    }
    unsaved_.insert(key);
    if (row.versions.empty()) return;
    bytes_ += cost_of_row(key, row);
    drop_order_.insert(place_of(key, row));
    rows_.emplace(key, std::move(row));
}

control::KeyVersion KeyHistory::deletion(std::int64_t now_ms, std::optional<Tombstone> tombstone) {
    // Only the tombstone of a deletion says who has removed the value, and when.
    if (!tombstone || tombstone->has_expired) return {.at_ms = now_ms, .is_deleted = true};
    return {.at_ms = tombstone->at_ms, .is_deleted = true, .writer = tombstone->writer};
}

void KeyHistory::observe(const std::string& key, control::KeyVersion present) {
    for (const auto& [prefix, before_ms] : wiped_before_ms_) {
        if (key.starts_with(prefix) && present.at_ms < before_ms) return;
    }
    present.hash = fnv1a(as_bytes(present.value));
    present.is_cut = cut_value(present.value, kKeyVersionBytesMax) || present.is_cut;
    std::vector<control::KeyVersion> versions = versions_of(key);
    const auto content = [](const control::KeyVersion& version) {
        return std::tuple(version.is_deleted, version.type, version.hash);
    };
    if (versions.empty() ? present.is_deleted : content(versions.front()) == content(present))
        return;
    if (versions.size() == kKeyVersionsMax) drop_oldest(versions);
    versions.insert(versions.begin(), std::move(present));
    replace(key, {std::move(versions)});
    while (bytes_ > kKeyHistoryBytesMax) make_room_for(key);
}

KeyHistory::Place KeyHistory::place_of(const std::string& key, const Row& row) {
    const Loss loss = row.versions.front().is_deleted ? Loss::deleted_key
                      : row.versions.size() > 1       ? Loss::old_version
                                                      : Loss::whole_key;
    return {loss, row.versions.front().at_ms, key};
}

void KeyHistory::make_room_for(const std::string& key) {
    // One row is far smaller than the limit, so there is another one.
    auto first = drop_order_.begin();
    if (first->key == key) ++first;
    const Place victim = *first;
    std::vector<control::KeyVersion> versions;
    if (victim.loss == Loss::old_version) {
        versions = versions_of(victim.key);
        drop_oldest(versions);
    }
    replace(victim.key, {std::move(versions)});
}

void KeyHistory::wipe(const std::string& prefix, std::int64_t before_ms) {
    if (std::exchange(wiped_before_ms_[prefix], before_ms) == before_ms) return;
    for (auto key = key_after(""); key; key = key_after(*key)) {
        if (!key->starts_with(prefix)) continue;
        auto versions = versions_of(*key);
        const auto is_old = [&](const auto& version) { return version.at_ms < before_ms; };
        if (std::erase_if(versions, is_old) > 0) replace(*key, {std::move(versions)});
    }
}

storage::Batch KeyHistory::take_writes() {
    storage::Batch batch;
    for (const std::string& key : std::exchange(unsaved_, {})) {
        const auto row = rows_.find(key);
        batch.writes.push_back(
            row == rows_.end()
                ? storage::Write{bucket_of(overlay_), key, std::nullopt}
                : storage::checked_write(bucket_of(overlay_), key, encode_fields(row->second)));
    }
    return batch;
}

std::vector<control::KeyVersion> KeyHistory::versions_of(const std::string& key) const {
    const auto row = rows_.find(key);
    return row == rows_.end() ? std::vector<control::KeyVersion>() : row->second.versions;
}

std::optional<std::string> KeyHistory::key_after(const std::string& key) const {
    const auto row = rows_.upper_bound(key);
    return row == rows_.end() ? std::nullopt : std::optional(row->first);
}

std::vector<KeyHistory::Change> KeyHistory::changes(
    const control::HistoryQuestion& question) const {
    std::vector<Change> found;
    for (const auto& [key, row] : rows_) {
        for (const control::KeyVersion& version : row.versions) {
            const bool is_named =
                question.name.empty() || question.name == key || question.name == version.host;
            if (is_named && version.at_ms >= question.since_ms &&
                version.at_ms <= question.until_ms)
                found.push_back({&key, &version});
        }
    }
    std::ranges::stable_sort(found, std::greater(),
                             [](const Change& change) { return change.version->at_ms; });
    found.resize(std::min(found.size(), question.limit));
    return found;
}

control::HistoryEntry history_entry_of(const std::string& key, const control::KeyVersion& version) {
    constexpr std::size_t kShownBytesMax = 60;
    std::string value = version.value;
    if (cut_value(value, kShownBytesMax)) value += "...";
    std::ranges::replace_if(value, [](unsigned char letter) { return letter < ' '; }, ' ');
    const std::string what = version.is_deleted ? "was deleted"
                             : utf8_prefix_bytes(value) < value.size()
                                 ? "was set to bytes that are no text"
                                 : fmt::format("was set to '{}'", value);
    return {.at_ms = version.at_ms,
            .event = version.is_deleted ? control::HistoryEvent::deleted
                                        : control::HistoryEvent::written,
            .host = version.host,
            .name = key,
            .text = fmt::format("{} {}{}{}", key, what, version.host.empty() ? "" : " on ",
                                version.host),
            .last_at_ms = version.at_ms};
}

}  // namespace grapevine::status
