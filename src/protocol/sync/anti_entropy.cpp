#include "protocol/sync/anti_entropy.hpp"

#include <algorithm>
#include <utility>

#include "protocol/random_times.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {
namespace {

/// Packets of entries in the answer to one digest. The rest waits for the next exchange.
constexpr std::size_t kEntryPacketsMax = 8;
/// If an exchange had to fetch more than this, another one follows at once.
constexpr std::size_t kCatchUpThreshold = 32;
constexpr Duration kRecordsCatchUpPause = std::chrono::milliseconds(50);
/// A view with more empty buckets than this, in which a peer has members, lacks much.
constexpr int kLackingBucketsMax = 16;
/// 64 members fill 41 of the 64 buckets, with a standard deviation of 2.5.
constexpr std::size_t kBucketsOfFewMax = 46;
/// Items of one pull. With 27 bytes at most each, they fit one packet.
constexpr std::size_t kPullItemsMax = 40;

}  // namespace

void AntiEntropy::begin(Instant now, MemberId peer) {
    next_sync_ = now + jittered(random_, slowdown_ * config_.sync_interval);
    ++counters_.syncs_begun;
    packer_.add(peer, wire::SyncDigest{reconciler_.buckets()});
    packer_.add(peer, notices_.digest(false));
}

void AntiEntropy::handle_digest(Instant now, MemberId from, const wire::SyncDigest& digest) {
    std::vector<std::uint8_t> buckets = reconciler_.differing(digest.buckets);
    // Requests can be lost, and an observer drops our answers while we lack its record. Only in a
    // large group does it wait longer for a newcomer (overload.hpp).
    if (buckets.size() <= kBucketsOfFewMax) record_requests_ = {};
    // Our entries would make the peer send the records that are on their way.
    if (record_requests_.are_many(now)) return;
    // A member that starts meets many at once, and each would send it the same records.
    const auto is_lacking = [&](std::uint8_t bucket) { return reconciler_.buckets()[bucket] == 0; };
    if (std::ranges::count_if(buckets, is_lacking) > kLackingBucketsMax) {
        if (now < filling_until_) return;
        filling_until_ = now + slowdown_ * config_.sync_interval / 2;
    }
    // In random order, so that a later exchange covers the buckets that this one leaves out.
    random_.shuffle(std::span(buckets));
    std::size_t bytes = 0;
    for (const std::uint8_t bucket : buckets) {
        for (wire::SyncEntries& part : reconciler_.entries_of(bucket, Packer::kBudget)) {
            bytes += wire::encoded_size(wire::Section(part));
            if (bytes > kEntryPacketsMax * Packer::kBudget) return;
            counters_.sync_entries += part.entries.size();
            packer_.add(from, std::move(part));
        }
    }
}

void AntiEntropy::handle_entries(Instant now, MemberId from, const wire::SyncEntries& theirs) {
    wire::SyncPull pull;
    std::size_t fetched = 0;
    const auto send_pull = [&] {
        if (!pull.items.empty()) packer_.add(from, std::move(pull));
        pull = {};
    };
    std::vector<Records::Want> lacks;
    const auto offer = [&](const Member& member, Version held, Version collected) {
        lacks.push_back({member.record->member, held, collected});
    };

    for (const wire::SyncEntry& entry : theirs.entries) {
        const Member* mine = membership_.find(entry.member);
        const wire::SyncEntry* held = reconciler_.find(entry.member);
        wire::SyncPull::Item item{entry.member, false, {}, {}};
        const auto floor = membership_.forgotten_at(entry.member);
        if (floor && entry.incarnation <= *floor) {
            // If the member is of another zone than the peer, that cannot find its end itself.
            if (!config_.zone_label.empty())
                packer_.add_news(from, membership_.end_of_forgotten(entry.member));
            continue;
        }
        if (mine == nullptr || mine->record->incarnation < entry.incarnation) {
            if (!record_requests_.admit(now, entry.member, slowdown_ * config_.sync_interval))
                continue;
            item.wants_record = true;
        } else if (held == nullptr || mine->record->incarnation > entry.incarnation) {
            repair(from,
                   entry.member);  // Newer here; or dead or left here, which the peer lacks.
        }
        if (held != nullptr) {
            item.state_from = held->version;
            item.state_collected = held->collected;
            if (held->version > entry.version) offer(*mine, entry.version, entry.collected);
        }
        const bool wants_state = item.state_from < entry.version;
        if (!item.wants_record && !wants_state) continue;
        if (!wants_state) item.state_from = entry.version;
        pull.items.push_back(item);
        ++fetched;
        if (pull.items.size() == kPullItemsMax) send_pull();
    }
    send_pull();

    // The peer does not know the members of the range that it did not list.
    for (const MemberId id : reconciler_.ids_in(theirs.bucket)) {
        if (id <= theirs.after || id > theirs.up_to) continue;
        const bool is_listed = std::ranges::any_of(
            theirs.entries, [id](const wire::SyncEntry& entry) { return entry.member == id; });
        if (is_listed) continue;
        repair(from, id);
        if (const Member* mine = membership_.find(id)) offer(*mine, Version{}, Version{});
    }
    for (wire::StateDelta& delta :
         records_.pack(lacks, kEntryPacketsMax * Packer::kBudget, random_.next())) {
        packer_.add(from, std::move(delta));
    }
    if (fetched > kCatchUpThreshold) catch_up_ = now + slowdown_ * kRecordsCatchUpPause;
}

/// We are accused with an incarnation that we never had. Either this is a lie, or this disk was
/// restored from an old copy and others hold a later record of ours. Only that record makes us
/// raise our incarnation by more than a few.
void AntiEntropy::ask_for_own(MemberId from) {
    if (from == kNobody) return;
    const wire::SyncEntry own = entry_of(*membership_.find(membership_.self()));
    packer_.add(from, wire::SyncPull{{{own.member, true, own.version, own.collected}}});
}

void AntiEntropy::handle_pull(MemberId from, const wire::SyncPull& pull) {
    std::vector<Records::Want> wants;
    for (const wire::SyncPull::Item& item : pull.items) {
        const Member* member = membership_.find(item.member);
        if (member == nullptr) continue;
        if (item.wants_record) {
            ++counters_.records_pushed;
            packer_.add_repair(from, member->record);
            if (member->status == wire::Status::suspect) repair(from, item.member);
        }
        wants.push_back({item.member, item.state_from, item.state_collected});
    }
    for (wire::StateDelta& delta :
         records_.pack(wants, kEntryPacketsMax * Packer::kBudget, random_.next())) {
        packer_.add(from, std::move(delta));
    }
}

void AntiEntropy::handle_notices(MemberId from, const wire::NoticeDigest& digest) {
    Notices::Difference difference = notices_.compare(digest);
    for (wire::SharedNotice& notice : difference.lacking) {
        packer_.add_repair(from, std::move(notice));
    }
    if (difference.is_behind && !digest.is_reply) {
        packer_.add(from, notices_.digest(true));
    }
}

wire::SyncEntry AntiEntropy::entry_of(const Member& member) const {
    const Record* record = records_.find(member.record->member);
    wire::SyncEntry entry{member.record->member, member.record->incarnation, {}, {}};
    if (record != nullptr) {
        entry.collected = record->collected;
        entry.version = record->version;
    }
    return entry;
}

void AntiEntropy::refresh_entry(MemberId id) {
    // Compare only live members, so that a digest does not grow with dead ones. A peer that
    // believes that a dead member is alive sends its record, and learns that it is dead.
    const Member* member = membership_.find(id);
    if (member != nullptr && member->is_present()) {
        reconciler_.set(entry_of(*member));
    } else {
        reconciler_.erase(id);
    }
}

void AntiEntropy::repair(MemberId to, MemberId member) {
    if (auto item = connectivity_.item_for(to, member)) {
        ++counters_.records_pushed;
        packer_.add_repair(to, std::move(*item));
    }
}

void AntiEntropy::tell(MemberId to, MemberId member) {
    if (to == membership_.self()) return;
    if (auto item = connectivity_.item_for(to, member)) {
        ++counters_.records_pushed;
        packer_.add_news(to, std::move(*item));
    }
}

bool AntiEntropy::advance(Instant now) {
    record_requests_.expire(now);
    if (now < catch_up_) return false;
    catch_up_ = kNever;
    return true;
}

}  // namespace grapevine::protocol
