#include "status/history.hpp"

#include <algorithm>
#include <cstdlib>
#include <fmt/core.h>
#include <ranges>
#include <utility>

#include "base/checksum.hpp"
#include "base/fields.hpp"
#include "base/text.hpp"
#include "control/limits.hpp"
#include "storage/checked.hpp"

namespace grapevine::status {
namespace {

constexpr std::uint8_t kHistoryFormat = 1;
constexpr const char* kRunKey = "run";
constexpr const char* kServedKey = "served";
constexpr std::size_t kShareBytes = kHistoryBytesMax / History::kShares;

/// The instances of a host are lost and its services are down within this time after its death.
constexpr std::int64_t kEffectMs = 60'000;

/// Adds a death as the oldest entry, in the place of the oldest effect that a death can have.
void show_cause(std::vector<control::HistoryEntry>& entries, control::HistoryEntry death) {
    const auto effect = std::ranges::find_if(std::views::reverse(entries), [](const auto& each) {
        return each.event == control::HistoryEvent::lost ||
               each.event == control::HistoryEvent::down;
    });
    // One entry alone is asked for as the last change.
    if (entries.size() == 1 || effect.base() == entries.begin()) return;
    entries.erase(std::prev(effect.base()));
    entries.push_back(std::move(death));
}

}  // namespace

void fields(auto& coder, Of<HistoryRecord> auto& record) {
    auto& entry = record.entry;
    coder.constant("history.format", kHistoryFormat);
    coder.fixed("history.host", record.host);
    coder.varint("history.at", entry.at_ms);
    coder.varint("history.last_at", entry.last_at_ms);
    coder.varint("history.count", entry.count);
    coder.fixed("history.event", entry.event);
    coder.fixed("history.severity", entry.severity);
    coder.require("history.event", entry.event <= control::HistoryEvent::closed &&
                                       entry.severity <= control::Severity::error);
    for (auto* text : {&record.subject, &entry.host, &entry.zone, &entry.service, &entry.name,
                       &entry.text, &entry.reason}) {
        coder.sized("history.text", *text, kNoCountMax);
    }
}

void fields(auto& coder, Of<History::Run> auto& run) {
    coder.constant("history.format", kHistoryFormat);
    coder.fixed("history.complete_since", run.complete_since_ms);
    coder.fixed("history.written", run.written_ms);
    coder.flag("history.is_closed", run.is_closed);
    if (coder.has_rest(run.used_ms != 0)) coder.fixed("history.used", run.used_ms);
}

void fields(auto& coder, Of<History::Served> auto& served) {
    coder.constant("history.format", kHistoryFormat);
    coder.long_list("history.served", served.names, kVanishedServicesMax,
                    [&](auto& name) { coder.sized("history.service", name, kNoCountMax); });
    if (!coder.has_rest(served.alerts.has_value())) return;
    std::vector<StoredAlert> alerts = served.alerts.value_or(std::vector<StoredAlert>());
    coder.long_list("history.alerts", alerts, kAlertsMax, [&](auto& alert) {
        coder.fixed("alert.kind", alert.kind);
        coder.require("alert.kind", is_storable(alert.kind));
        coder.sized("alert.name", alert.name, kNoCountMax);
        coder.fixed("alert.bad_since", alert.bad_since_ms);
        coder.flag("alert.is_firing", alert.is_firing);
    });
    coder.store(served.alerts, std::move(alerts));
}

History::History(const std::string& overlay, const std::vector<storage::Entry>& stored)
    : bucket_(bucket_of(overlay)) {
    for (const storage::Entry& entry : stored) {
        const ByteView value = storage::checked_value(entry).value_or(ByteView());
        if (entry.key == kRunKey) {
            if (const auto run = decode_beginning<Run>(value)) run_ = *run;
            if (run_) used_ms_ = run_->used_ms;
            continue;
        }
        if (entry.key == kServedKey) served_ = decode_beginning<Served>(value).value_or(Served());
        const auto number = parse_number<Number>(entry.key, 16);
        if (!number || *number < next_) continue;
        next_ = never_saved_ = *number + 1;
        if (const auto record = decode_beginning<HistoryRecord>(value)) {
            bytes_ += cost_of(
                rows_.emplace_back(make_row(*number, *record, Bytes(value.begin(), value.end()))));
        } else {
            ++damaged_;
            unsaved_.insert(*number);
        }
    }
    make_room();
}

// -- Changing --

History::Row History::make_row(Number number, const HistoryRecord& record, Bytes value) {
    return {.number = number,
            .at_ms = record.entry.at_ms,
            .last_at_ms = record.entry.last_at_ms,
            .host = record.host,
            .service = fnv1a(as_bytes(record.entry.service)),
            .value = std::move(value)};
}

History::Number History::add(const HistoryRecord& record) {
    const Number number = next_++;
    bytes_ += cost_of(rows_.emplace_back(make_row(number, record, encode_fields(record))));
    unsaved_.insert(number);
    make_room();
    return number;
}

void History::replace(Number number, const HistoryRecord& record) {
    Row& row = *std::ranges::lower_bound(rows_, number, {}, &Row::number);
    bytes_ -= cost_of(row);
    row = make_row(number, record, encode_fields(record));
    bytes_ += cost_of(row);
    unsaved_.insert(number);
    make_room();
}

bool History::set_served(std::vector<std::string> services, std::vector<StoredAlert> alerts) {
    services.resize(std::min(services.size(), kVanishedServicesMax));
    if (services == served_.names && alerts == served_.alerts.value_or(std::vector<StoredAlert>()))
        return false;
    served_ = {std::move(services), std::move(alerts)};
    is_served_unsaved_ = true;
    return true;
}

void History::make_room() {
    while (bytes_ > kHistoryBytesMax) {
        std::map<Source, std::size_t> sizes;
        for (const Row& row : rows_) sizes[row.source()] += cost_of(row);
        std::erase_if(noisy_, [&](const Source& source) {
            std::size_t sum = 0;
            for (const auto& [part, size] : sizes) sum += source.includes(part) ? size : 0;
            return sum <= kShareBytes;
        });
        const std::optional<Source> noisiest = find_noisiest(sizes, kShareBytes);
        if (noisiest) noisy_.insert(*noisiest);
        // Frees room for some hundred entries, because counting all rows is slow.
        const std::size_t wanted_bytes = bytes_ - (kShareBytes / 2);
        std::erase_if(rows_, [&](const Row& row) {
            if (bytes_ <= wanted_bytes || (noisiest && !noisiest->includes(row.source())))
                return false;
            removed_until_ms_ = std::max(removed_until_ms_, row.at_ms);
            release(row);
            return true;
        });
    }
}

void History::expire(std::int64_t now_ms) {
    while (!rows_.empty() && rows_.front().last_at_ms < now_ms - kAgeMax.count()) {
        release(rows_.front());
        rows_.pop_front();
    }
    if (bytes_ < kHistoryBytesMax - kShareBytes) noisy_.clear();
}

void History::release(const Row& row) {
    if (row.number < never_saved_) {
        unsaved_.insert(row.number);
    } else {
        unsaved_.erase(row.number);
    }
    bytes_ -= cost_of(row);
}

// -- The disk --

storage::Batch History::save(std::int64_t now_ms, bool is_closed) {
    const std::int64_t began_ms = run_ ? std::min(run_->complete_since_ms, now_ms) : now_ms;
    run_ = Run{std::max(began_ms, removed_until_ms_), now_ms, is_closed, used_ms_};
    storage::Batch batch;
    for (const Number number : unsaved_) {
        std::string key = fmt::format("{:016x}", number);
        const Row* const row = row_of(number);
        batch.writes.push_back(row != nullptr
                                   ? storage::checked_write(bucket_, std::move(key), row->value)
                                   : storage::Write{bucket_, std::move(key), std::nullopt});
    }
    batch.writes.push_back(storage::checked_write(bucket_, kRunKey, encode_fields(*run_)));
    is_served_saving_ = std::exchange(is_served_unsaved_, false) || is_served_saving_;
    if (is_served_saving_)
        batch.writes.push_back(storage::checked_write(bucket_, kServedKey, encode_fields(served_)));
    saving_.merge(std::exchange(unsaved_, {}));
    never_saved_ = next_;
    return batch;
}

void History::saved(bool is_written) {
    if (!is_written) unsaved_.merge(saving_);
    if (is_written) is_served_saving_ = false;
    saving_.clear();
    // While the disk fails, the erasures of rows that never reached it would grow without an end.
    constexpr std::size_t kUnsavedMax = 2 * kHistoryBytesMax / kRowBytes;
    for (auto number = unsaved_.end(); unsaved_.size() > kUnsavedMax;) {
        if (row_of(*--number) == nullptr) number = unsaved_.erase(number);
    }
}

// -- Reading --

const History::Row* History::row_of(Number number) const {
    const auto found = std::ranges::lower_bound(rows_, number, {}, &Row::number);
    return found != rows_.end() && found->number == number ? &*found : nullptr;
}

std::optional<HistoryRecord> History::find(Number number) const {
    const Row* const row = row_of(number);
    if (row == nullptr) return std::nullopt;
    return decode_beginning<HistoryRecord>(row->value).value();
}

std::set<std::string> History::crowding(std::int64_t now_ms, MemberId host) const {
    std::set<std::string> services;
    for (const Source& source : noisy_) {
        std::size_t count = 0;
        const auto last = std::ranges::find_if(rows_, [&](const Row& row) {
            return row.host == host && source.includes(row.source()) &&
                   std::abs(now_ms - row.at_ms) < kBusyTime.count() && ++count == kBusyEntriesMin;
        });
        if (last == rows_.end()) continue;
        services.insert(source.service ? find(last->number).value().entry.service : "");
    }
    return services;
}

void History::visit(const std::function<void(Number, const HistoryRecord&)>& visit) const {
    for (const Row& row : rows_)
        visit(row.number, decode_beginning<HistoryRecord>(row.value).value());
}

control::HistoryView History::read(std::int64_t now_ms,
                                   const control::HistoryQuestion& question) const {
    const std::int64_t oldest_ms = now_ms - kAgeMax.count();
    control::HistoryView view{
        .now_ms = now_ms,
        .complete_since_ms =
            std::max({oldest_ms, removed_until_ms_, run_ ? run_->complete_since_ms : now_ms})};
    // An entry has the time at which it happened on its host, and can be recorded long after that.
    std::vector<const Row*> rows;
    for (const Row& row : std::views::reverse(rows_)) {
        const bool is_new = row.last_at_ms >= std::max(question.since_ms, oldest_ms);
        if (is_new && row.at_ms <= question.until_ms) rows.push_back(&row);
    }
    std::ranges::stable_sort(rows, std::greater(), &Row::at_ms);
    for (const Row* row : rows) {
        control::HistoryEntry entry = decode_beginning<HistoryRecord>(row->value).value().entry;
        const std::string_view kind = kind_of(entry.event);
        const bool is_named = question.name.empty() || kind == "away" ||
                              entry.host == question.name || entry.service == question.name;
        if (!is_named || (!question.kinds.empty() && std::ranges::count(question.kinds, kind) == 0))
            continue;
        if (view.entries.size() < question.limit) {
            view.entries.push_back(std::move(entry));
            continue;
        }
        view.is_cut = true;
        if (view.entries.empty() || entry.at_ms < view.entries.back().at_ms - kEffectMs) break;
        if (entry.event == control::HistoryEvent::died) show_cause(view.entries, std::move(entry));
    }
    return view;
}

}  // namespace grapevine::status
