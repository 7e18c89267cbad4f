// Comparisons with others, full copies, and what happens over time. See map.hpp.

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/checksum.hpp"
#include "base/mutant.hpp"
#include "base/reader.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/map/map.hpp"
#include "protocol/random_times.hpp"
#include "wire/limits.hpp"
#include "wire/native/state_fields.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {
namespace {

/// The room for sections in a packet, as Packer::kBudget.
constexpr std::size_t kBudget = kPacketBytesMax - kProofBytesMax;
/// Requests that can be unanswered at the same time.
constexpr std::size_t kWindow = 8;
/// Bytes of cells sent at once to a member that lacks them. The next comparison finds the rest.
constexpr std::size_t kPushBytesMax = 64 * 1024;
/// Cells that the asker sends without a request. A member that lacks more requests them itself, so
/// that it does not get the same cells from several members.
constexpr std::size_t kUnaskedCellsMax = 64;
/// The pause before the next comparison if this one found cells that we lack: the requested cells
/// are still being sent.
constexpr Duration kMapCatchUpPause = std::chrono::milliseconds(100);
constexpr Duration kCopyRetry = std::chrono::seconds(5);
/// Bytes of cells that we hold already and that a copy may repeat, for each cell that we lack. This
/// is less than the smallest cell.
constexpr std::uint64_t kCopyRepeatBytes = 16;
/// Cells that are read to find the start of a copy: about a millisecond.
constexpr std::uint64_t kCopyRepeatCells = 4096;
/// Intervals for which a member that is behind may make no progress. It may be unable to take our
/// cells, and still have some that we need.
constexpr int kWaitIntervals = 6;
/// Intervals for which comparisons then leave nothing out, and after which a wait is forgotten.
constexpr int kCompareAllIntervals = 20;
/// How often the floor is checked.
constexpr Duration kUpkeep = std::chrono::seconds(5);
/// Between two steps of a long task: about as long as a step.
constexpr Duration kStepPause = std::chrono::microseconds(250);
/// `synced` changes with every ping. To spare the disk it is written at this interval, and when it
/// passes the newest raise: only an earlier value makes an absence seem longer.
constexpr std::uint64_t kStoreSyncedMs = 3'600'000;
/// So many comparisons bring all that a newcomer can get.
constexpr std::uint64_t kCatchUpExchanges = 20;

std::optional<std::uint64_t> first_id_of(const wire::StateWant& want) {
    for (const wire::StateRange& range : want.ranges) {
        const auto* const ids = std::get_if<wire::StateRange::Ids>(&range.content);
        if (ids != nullptr && !ids->empty()) return ids->front();
    }
    return std::nullopt;
}

}  // namespace

std::uint64_t SharedMap::summary() const {
    const auto& raises = floor_.view().raises;
    if (cells_.count() == 0 && raises.empty()) return 0;
    const wire::StateFingerprint all = fingerprint_of(cells_.tree().total());
    std::uint64_t sum = mix64(all.low ^ mix64(all.high));
    if (!raises.empty()) sum ^= mix64(raises.back().at.value() + mix64(raises.back().by.value()));
    return sum == 0 ? 1 : sum;
}

wire::StateHello SharedMap::reply_hello() const {
    return {false, cells_.count(), salt_, floor_.shown()};
}

wire::StateHello SharedMap::opening_hello() const {
    wire::StateHello hello = reply_hello();
    hello.wants_reply = true;
    hello.floor.raises.clear();  // The asker follows the floor of the other.
    return hello;
}

// -- The asker --

void SharedMap::compare(Moment moment, MemberId peer, std::uint64_t summary) {
    observe(moment);
    if (summary == this->summary()) {
        refused_.erase(peer);
        repairs_.agreed(peer);
        if (!is_reference(peer)) {
            if (summary != 0) return begin_if_due(joined_through_);
            // An empty map costs no messages. If there are cells, one of the next pings shows it.
            if (++complete_exchanges_ < kCatchUpExchanges) return;
        }
        has_synced_ = true;
        const Stamp now = stamp_at(moment.unix_ms);
        floor_.note_synced(now);
        const auto& raises = floor_.view().raises;
        const bool has_passed_raise =
            !raises.empty() && stored_synced_ < raises.back().at && raises.back().at <= now;
        if (summary != 0 && (has_passed_raise || before(now, kStoreSyncedMs) > stored_synced_)) {
            stored_synced_ = now;
            is_meta_changed_ = true;
        }
        return settle();
    }
    begin_if_due(peer);
}

void SharedMap::introduce(Moment moment, MemberId peer) {
    if (joined_through_ == kNobody && floor_.view().synced == Stamp()) joined_through_ = peer;
    if (catch_up_until_ != kNever) return;
    observe(moment);
    catch_up_until_ = moment.now + std::chrono::milliseconds(kSettleMs);
    begin_if_due(peer);
}

void SharedMap::begin_if_due(MemberId peer) {
    const bool is_free = !exchange_ && copying_from_ == kNobody && !sweep_at_;
    if (is_free && moment_.now >= next_exchange_) begin(peer);
}

void SharedMap::begin(MemberId peer) {
    ++counters_.exchanges;
    backlog_.forget_cells();
    const Duration batch_wait =
        has_caught_up() ? ServiceBatch::kPausesMax * batch_pause() : Duration();
    const std::uint64_t settle_ms =
        kSettleMs + static_cast<std::uint64_t>(batch_wait / std::chrono::milliseconds(1));
    // Above zero even if the clock of the host shows 1970, because a range must not be empty.
    std::uint64_t end_ms =
        is_catching_up() ? dating_ms() + 1 : std::max(dating_ms(), settle_ms + 1) - settle_ms;
    // Cells of a clock that is a little ahead must not wait until ours has reached them.
    const std::uint64_t last_ms = milliseconds_of(clock_.last());
    if (last_ms > dating_ms() + kSettleMs && !is_ahead()) end_ms = last_ms + 1;
    const wire::StatePosition upper = {stamp_at(end_ms), 0};
    const auto scope =
        moment_.now < compare_all_until_ ? RangeExchange::Scope::all : RangeExchange::Scope::needs;
    exchange_.emplace(
        Exchange{peer, RangeExchange(++next_number_, wire::kStateBegin, upper, scope)});
    outbox_.push(Send{peer, opening_hello()});
    step();
}

/// Sends the next requests, or ends the comparison.
void SharedMap::step() {
    const MemberId peer = exchange_->peer;
    for (wire::StateWant& want : exchange_->ranges.take_needs(kBudget)) {
        if (!exchange_->first_need) {
            exchange_->first_need = first_id_of(want);
            if (exchange_->first_need) repairs_.asked(peer, *exchange_->first_need);
        }
        outbox_.push(Send{peer, std::move(want)});
    }
    backlog_.set_found(exchange_->ranges.need_count());
    std::vector<CellMap::Handle> lacking;
    for (const RangeTree::Item& item : exchange_->ranges.take_haves()) {
        if (exchange_->unasked == kUnaskedCellsMax) break;
        ++exchange_->unasked;
        lacking.push_back(item.handle);
    }
    push(peer, lacking);
    if (exchange_->is_heard && may_copy()) {
        const RangeExchange& ranges = exchange_->ranges;
        if (want_newest(peer, ranges.lacking_count())) return finish_exchange(false);
        if (ranges.is_mostly_different(cells_.tree())) {
            want_copy(peer, wire::kStateBegin, kStateFoundMax);
            return finish_exchange(false);
        }
    }
    if (exchange_->ranges.is_answered()) {
        for (wire::StateRanges& section : exchange_->ranges.next(cells_.tree(), kBudget, kWindow)) {
            outbox_.push(Send{peer, std::move(section)});
        }
    }
    if (exchange_->ranges.is_done()) return finish_exchange(true);
    exchange_->quiet_at = moment_.now + slowdown_ * kPatience;
}

bool SharedMap::note_progress(bool is_complete) {
    const Exchange& ended = *exchange_;
    if ((ended.first_need && repairs_.awaited()) || ended.attempts > kAttempts) {
        repairs_.attempted(moment_.now);
    } else if (is_complete && !ended.first_need) {
        repairs_.agreed(ended.peer);
    }
    if (ended.attempts > kAttempts && ended.peer == joined_through_) joined_through_ = kNobody;
    if (!is_complete || !ended.is_heard || repairs_.is_retrying()) return false;
    return !ended.first_need || (fetching_ == 0 && ++complete_exchanges_ >= kCatchUpExchanges);
}

void SharedMap::finish_exchange(bool is_complete) {
    if (note_progress(is_complete)) {
        if (!is_reference(exchange_->peer)) return begin(joined_through_);
        has_caught_up_ = true;
    }
    const bool has_needs = exchange_->ranges.need_count() > 0;
    const std::uint64_t left_out = exchange_->ranges.left_out_count();
    if (left_out > 0 && !has_needs && copying_from_ == kNobody) note_left_out(left_out);
    if (is_complete && left_out == 0 && !has_needs && exchange_->ranges.have_count() == 0 &&
        exchange_->is_heard && is_reference(exchange_->peer)) {
        floor_.note_synced(stamp_at(moment_.unix_ms));
        has_synced_ = true;
    }
    exchange_.reset();
    if (is_catching_up()) return;
    const Duration pause = jittered(random_, interval_);
    next_exchange_ =
        moment_.now + (has_needs ? std::min<Duration>(slowdown_ * kMapCatchUpPause, pause) : pause);
}

void SharedMap::note_left_out(std::uint64_t count) {
    const Instant now = moment_.now;
    const bool is_new = !wait_ || now - wait_->last_at >= kCompareAllIntervals * interval_;
    if (is_new || count < wait_->left_out_min) wait_ = Wait{now, now, count};
    wait_->last_at = now;
    if (now - wait_->progress_at >= kWaitIntervals * interval_)
        compare_all_until_ = now + kCompareAllIntervals * interval_;
}

// -- Both sides --

bool SharedMap::agree(MemberId from, const wire::StateHello& theirs) {
    const Stamp gap = floor_.horizon().gap;
    const FloorView floor = floor_.view();
    floor_.follow(stamp_at(dating_ms()), theirs.floor);
    if (GV_MUTANT(reset_after_absence) && floor_.horizon().gap > gap) {
        while (const auto item = cells_.tree().from(wire::kStateBegin).next())
            remove(cells_.at(item->handle).id);
    }
    is_meta_changed_ = is_meta_changed_ || floor_.view() != floor;
    collect();
    const bool is_theirs_set = theirs.salt != wire::StateSalt{};
    if (is_theirs_set && theirs.salt != salt_) {
        const bool is_ours_set = salt_ != wire::StateSalt{} && cells_.count() > 0;
        if (is_ours_set && salt_ < theirs.salt) return false;
        adopt_salt(theirs.salt);
    }
    const std::size_t ours = cells_.count();
    // In an overloaded group, what we lack is probably on its way.
    if (theirs.cells > ours && may_copy() && (slowdown_ == 1 || !has_caught_up()))
        want_newest(from, theirs.cells - ours);
    return true;
}

void SharedMap::handle(Moment moment, MemberId from, const wire::StateHello& theirs) {
    observe(moment);
    const wire::StateSalt salt = salt_;
    const std::size_t before = cells_.count();
    const bool is_agreed = agree(from, theirs);
    note_agreed(from, is_agreed);
    if (theirs.wants_reply) {
        outbox_.push(Send{from, reply_hello()});
        return settle();
    }
    if (!exchange_ || exchange_->peer != from) return settle();
    if (!is_agreed || copying_from_ != kNobody) {
        finish_exchange(false);
    } else if (salt_ != salt || cells_.count() < before) {
        // Our map has changed, so start again: earlier requests described the old one.
        exchange_.reset();
        begin(from);
    } else {
        exchange_->is_heard = true;
    }
    settle();
}

void SharedMap::handle(Moment moment, MemberId from, const wire::StateRanges& ranges) {
    observe(moment);
    if (!agreed_.contains(from)) return drop_input(counters_.dropped_strange);
    if (!ranges.is_reply) {
        for (wire::StateRanges& reply : answer(cells_.tree(), ranges, kBudget)) {
            outbox_.push(Send{from, std::move(reply)});
        }
        return;
    }
    if (!exchange_ || exchange_->peer != from) return;
    exchange_->is_heard = true;
    exchange_->attempts = 0;
    exchange_->ranges.handle(cells_.tree(), ranges);
    step();
    settle();
}

void SharedMap::handle(Moment moment, MemberId from, const wire::StateWant& want) {
    observe(moment);
    if (!agreed_.contains(from)) return drop_input(counters_.dropped_strange);
    push(from, wanted(cells_.tree(), want));
}

void SharedMap::push(MemberId to, const std::vector<CellMap::Handle>& handles) {
    wire::StateCells cells;
    std::size_t bytes = wire::kSectionFrameBytesMax;
    std::size_t total = 0;
    std::size_t large = 0;
    const auto send = [&] {
        if (!cells.cells.empty() || !cells.large.empty()) {
            outbox_.push(Send{to, std::exchange(cells, {})});
        }
        bytes = wire::kSectionFrameBytesMax;
    };
    for (const CellMap::Handle handle : handles) {
        const ByteView cell = cells_.bytes_at(handle);
        const bool is_large = cell.size() > kStateInlineBytesMax;
        if (is_large && large == kStateFetchesMax) continue;
        const std::size_t size = is_large ? wire::kStatePositionBytes : cell.size() + 2;
        if (total + size > kPushBytesMax) break;
        if (bytes + size > kBudget) send();
        bytes += size;
        total += size;
        ++counters_.sent;
        if (is_large) {
            ++large;
            cells.large.push_back(cells_.position_at(handle));
        } else {
            cells.cells.emplace_back(cell.begin(), cell.end());
        }
    }
    send();
}

void SharedMap::handle(Moment moment, MemberId from, const wire::StateCells& cells) {
    observe(moment);
    sender_ = from;
    // Take cells also from a member with which we no longer compare: they can still be new.
    for (const Bytes& bytes : cells.cells) {
        if (const auto id = repairs_.awaited(); id && hash_(salt_, bytes).low == *id)
            repairs_.arrived();
        (void)take(bytes, Source::told);
    }
    backlog_.note_reply(cells);
    if (fetching_ == 0) backlog_.forget_sizes();
    for (const wire::StatePosition& place : cells.large) {
        if (fetching_ == kStateFetchesMax) break;
        ++fetching_;
        ++counters_.fetched;
        outbox_.push(Fetch{from, encode_fields(place)});
        if (fetching_ == kStateFetchesMax) more_large_at_ = from;
    }
    settle();
}

Bytes SharedMap::answer_fetch(ByteView question) const {
    const auto place = decode_fields<wire::StatePosition>(question, "fetch");
    if (!place) return {};
    const auto item = cells_.tree().find(*place);
    if (!item) return {};
    const ByteView cell = cells_.bytes_at(item->handle);
    return {cell.begin(), cell.end()};
}

void SharedMap::fetched(Moment moment, std::optional<ByteView> answer) {
    observe(moment);
    assert(fetching_ > 0);
    --fetching_;
    const MemberId peer = more_large_at_;
    if (fetching_ == 0) more_large_at_ = kNobody;
    // Empty: the cell has changed there since. The next comparison finds the new one.
    if (!answer || answer->empty()) return;
    repairs_.arrived();
    const std::uint64_t taken = counters_.taken;
    (void)take(*answer, Source::told);
    if (counters_.taken == taken || !agreed_.contains(peer)) return settle();
    backlog_.note_fetched(answer->size());
    copy_backlog_if_cheaper(peer);
    // A comparison brings only a few large cells. One for each ping would take minutes.
    if (fetching_ == 0) {
        next_exchange_ = moment_.now;
        begin_if_due(peer);
    }
    settle();
}

/// Notes if we can compare cells with `member`. If the list is full, removes the oldest entry.
void SharedMap::note_agreed(MemberId member, bool is_agreed) {
    if (!is_agreed) {
        agreed_.erase(member);
        return;
    }
    agreed_[member] = moment_.now;
    if (agreed_.size() <= kStateAgreedMax) return;
    agreed_.erase(std::ranges::min_element(agreed_, {}, &decltype(agreed_)::value_type::second));
}

void SharedMap::adopt_salt(const wire::StateSalt& salt) {
    if (salt == salt_) return;
    salt_ = salt;
    agreed_.clear();
    is_meta_changed_ = true;
    cells_.rehash([this](ByteView bytes) { return hash_(salt_, bytes); });
}

void SharedMap::peer_left(MemberId peer) {
    if (exchange_ && exchange_->peer == peer) finish_exchange(false);
    if (peer == joined_through_) joined_through_ = kNobody;
    agreed_.erase(peer);
    refused_.erase(peer);
    floor_.note_departure();
}

// -- Full copies --

/// While no copy can begin, comparisons continue, even if they cost more.
bool SharedMap::may_copy() const {
    return copying_from_ == kNobody && !sweep_at_ && moment_.now >= copy_allowed_at_;
}

/// The earliest position after which we hold at most `bytes_max`.
wire::StatePosition SharedMap::start_of_newest(std::uint64_t bytes_max) const {
    if (cells_.bytes() <= bytes_max) return wire::kStateBegin;
    const RangeTree& tree = cells_.tree();
    const std::uint64_t first = tree.count() - std::min(tree.count(), kCopyRepeatCells);
    auto cursor = tree.from_index(first);
    std::vector<RangeTree::Item> items;
    while (const auto item = cursor.next()) items.push_back(*item);
    std::uint64_t bytes = 0;
    while (items.size() > 1) {
        bytes += cells_.bytes_at(items.back().handle).size();
        if (bytes > bytes_max) break;
        items.pop_back();
    }
    return {items.back().stamp, items.back().hash.low + 1};
}

/// Asks for a copy if we lack many cells. They were probably written after most of ours. If not,
/// the copy costs little, and comparisons find them.
bool SharedMap::want_newest(MemberId from, std::uint64_t lacking) {
    if (lacking <= kCopyCellsMin) return false;
    want_copy(from, start_of_newest(lacking * kCopyRepeatBytes), lacking);
    return true;
}

/// Asks for a copy if we lack many bytes, and if it repeats at most as many that we hold.
void SharedMap::copy_backlog_if_cheaper(MemberId from) {
    if (backlog_.bytes() <= kCopyBytesMin || is_reloading()) return;
    const wire::StatePosition start = backlog_.oldest();
    // `want_newest` guesses its start. A copy that began too late is no reason to delay this one.
    if (!may_copy() && start >= copy_start_) return;
    if (start < start_of_newest(backlog_.bytes())) return;
    want_copy(from, start, backlog_.count());
    if (exchange_) finish_exchange(false);
}

void SharedMap::want_copy(MemberId from, const wire::StatePosition& start, std::uint64_t lacking) {
    ++counters_.copies;
    copying_from_ = from;
    copy_start_ = start;
    copy_goal_ = counters_.taken + lacking / 2;
    backlog_.forget_cells();
    outbox_.push(WantCopy{from});
}

SharedMap::CopyPage SharedMap::copy_page(const wire::StatePosition& start,
                                         std::size_t bytes_max) const {
    CopyPage page;
    Writer writer(page.body);
    auto cursor = cells_.tree().from(start);
    while (const auto item = cursor.next()) {
        if (page.body.size() >= bytes_max) {
            page.next = item->position();
            break;
        }
        writer.sized_bytes(cells_.bytes_at(item->handle));
    }
    return page;
}

bool SharedMap::take_copy(Moment moment, ByteView body) {
    observe(moment);
    Reader reader(body);
    return take_all(reader, Source::copy);
}

void SharedMap::copy_ended(Moment moment, bool is_whole) {
    observe(moment);
    copying_from_ = kNobody;
    const bool was_useful = is_whole && counters_.taken >= copy_goal_;
    copy_allowed_at_ = was_useful ? moment_.now : moment_.now + kCopyRetry;
    next_exchange_ = moment_.now;
    outbox_.push(Reloaded{});
    settle();
}

// -- Time --

void SharedMap::continue_soon() {
    next_step_ = std::min(next_step_, moment_.now + kStepPause);
}

void SharedMap::advance(Moment moment) {
    observe(moment);
    if (exchange_ && moment.now >= exchange_->quiet_at) {
        if (++exchange_->attempts > kAttempts) {
            finish_exchange(false);
        } else {
            if (!exchange_->is_heard) outbox_.push(Send{exchange_->peer, opening_hello()});
            exchange_->ranges.ask_again();
            step();
        }
    }
    if (moment.now >= next_step_) {
        next_step_ = kNever;
        if (sweep_at_) sweep_wiped();
        redate_some();
        collect();
    }
    expire();
    returned_.advance(moment.now);
    // Until now their rows have brought the report back at each start.
    for (const std::string& id : damaged_.advance(moment.now))
        unwritten_.push_back({id, std::nullopt});
    if (moment.now >= upkeep_at_) {
        upkeep_at_ = moment.now + kUpkeep;
        if (is_sweep_due_) begin_sweep();
        collect();
        const View view = view_();
        // Not the hybrid clock, which can be far ahead: the date of a raise cannot be repaired.
        const Stamp now = stamp_at(moment.unix_ms);
        if (cells_.count() > 0 && floor_.is_due(now, view.rank)) {
            floor_.raise(now, self_, view.members);
            ++counters_.raises;
            is_meta_changed_ = true;
            collect();
        }
    }
    settle();
}

Instant SharedMap::deadline() const {
    Instant due =
        std::min({next_step_, batch_.deadline(), returned_.deadline(), damaged_.deadline()});
    if (exchange_) due = std::min(due, exchange_->quiet_at);
    if (cells_.count() == 0) return due;
    return std::min({due, upkeep_at_, expiry_deadline()});
}

void SharedMap::check_invariants() const {
    cells_.check_invariants();
    assert(untold_.empty() && unwritten_.empty() && changed_.empty());
    assert((cells_.count() == 0) == (floor_.view().birth == wire::kUnborn));
}

}  // namespace grapevine::protocol
