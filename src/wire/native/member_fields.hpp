#pragma once

#include <algorithm>
#include <array>

#include "base/fields.hpp"
#include "base/limits.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"
#include "wire/native/codec.hpp"
#include "wire/rules.hpp"

// The fields of what members say about themselves and others: FORMAT.md, 6.1 to 6.9, 6.18 to 6.21,
// 6.28 and 7. See base/fields.hpp.
namespace grapevine::wire {

// -- Parts of several messages --

void stream_fields(auto& coder, Of<StreamId> auto& stream, std::string_view field,
                   std::string_view publisher_field) {
    coder.fixed(field, stream.publisher);
    coder.require(publisher_field, stream.publisher != kNobody);
    coder.fixed(field, stream.epoch);
    coder.varint(field, stream.channel);
}

void vote_fields(auto& coder, Of<Vote> auto& vote, MemberId accused, std::string_view field) {
    coder.fixed(field, vote.voter);
    coder.require(field, vote.voter != kNobody && vote.voter != accused);
    coder.flag(field, vote.is_refused);
    coder.fixed(field, vote.signature);
}

// -- Records --

void address_fields(auto& coder, Of<Endpoint> auto& address) {
    constexpr std::string_view kField = "record.address";
    constexpr std::uint8_t kV4 = 4;
    constexpr std::uint8_t kV6 = 6;
    /// With a scope: link-local, meaningful on the sender's own link.
    constexpr std::uint8_t kV6Scoped = 7;
    std::uint8_t family = address.is_v4() ? kV4 : address.scope == 0 ? kV6 : kV6Scoped;
    coder.fixed(kField, family);
    if (family == kV4) {
        std::array<std::uint8_t, 4> ip{};
        std::ranges::copy(address.ip.end() - ip.size(), address.ip.end(), ip.begin());
        coder.fixed(kField, ip);
        coder.store(address, Endpoint::v4(ip[0], ip[1], ip[2], ip[3], 0));
        coder.require(kField, address.scope == 0);
    } else {
        coder.require(kField, family == kV6 || family == kV6Scoped, Error::Code::unsupported);
        coder.fixed(kField, address.ip);
        coder.require(kField, !address.is_v4());
        if (family == kV6Scoped) {
            coder.fixed(kField, address.scope);
            coder.require(kField, address.scope != 0);
        }
    }
    coder.fixed(kField, address.port);
    coder.require(kField, address.port != 0 && !address.is_unspecified());
}

/// The fields that the signature of a record covers.
void signed_fields(auto& coder, Of<MemberRecord> auto& record) {
    coder.constant("record.tag", native::kRecordTag);
    coder.fixed("record.member", record.member);
    coder.require("record.member", record.member != kNobody);
    coder.fixed("record.public_key", record.public_key);
    coder.fixed("record.incarnation", record.incarnation);
    coder.fixed("record.boot", record.boot);
    coder.flag("record.flags", record.leaving);
    coder.fixed("record.protocol", record.protocol_min);
    coder.fixed("record.protocol", record.protocol_max);
    coder.require("record.protocol",
                  record.protocol_min >= 1 && record.protocol_min <= record.protocol_max);
    coder.list("record.addresses", record.addresses, kMemberAddressesMax,
               [&](auto& address) { address_fields(coder, address); });
    coder.require("record.addresses", !record.addresses.empty());
    coder.sized("record.name", record.name, kMemberNameBytesMax, is_plain);
    std::size_t labels_bytes = 0;
    std::string_view previous;
    coder.list("record.labels", record.labels, kLabelsMax, [&](auto& label) {
        coder.sized("record.label.key", label.key, kLabelKeyBytesMax, is_plain_name);
        coder.sized("record.label.value", label.value, kLabelValueBytesMax, is_plain);
        coder.require("record.labels", previous < label.key);
        labels_bytes += label.key.size() + label.value.size();
        previous = label.key;
    });
    coder.require("record.labels", labels_bytes <= kLabelsBytesMax, Error::Code::over_limit);
    coder.sized("record.extensions", record.extensions, kRecordExtensionBytesMax);
}

void fields(auto& coder, Of<MemberRecord> auto& record) {
    signed_fields(coder, record);
    coder.fixed("record.signature", record.signature);
}

// -- Notices --

/// The fields that the signature of a notice covers, after its tag and the overlay.
void signed_fields(auto& coder, Of<Notice> auto& notice) {
    coder.fixed("notice.kind", notice.kind);
    coder.require("notice.kind", notice.kind != 0);
    coder.sized("notice.name", notice.name, kNoticeNameBytesMax, is_plain);
    coder.varint("notice.epoch", notice.epoch);
    coder.require("notice.epoch", notice.epoch != 0);
    coder.fixed("notice.author", notice.author);
    coder.sized("notice.body", notice.body, kNoticeBodyBytesMax);
}

void fields(auto& coder, Of<Notice> auto& notice) {
    signed_fields(coder, notice);
    coder.fixed("notice.signature", notice.signature);
}

void fields(auto& coder, Of<NoticeDigest> auto& digest) {
    coder.flag("notice_digest.flags", digest.is_reply);
    std::optional<std::uint64_t> previous;
    coder.rest_list("notice_digest.items", digest.items, kNoticesMax, [&](auto& item) {
        coder.fixed("notice_digest.slot", item.slot);
        coder.require("notice_digest.slot", previous < item.slot);
        coder.varint("notice_digest.epoch", item.epoch);
        coder.require("notice_digest.epoch", item.epoch != 0);
        coder.fixed("notice_digest.mark", item.mark);
        previous = item.slot;
    });
}

// -- Probes --

void fields(auto& coder, Of<Ping> auto& ping) {
    coder.fixed("ping.sequence", ping.sequence);
    coder.fixed("ping.view", ping.summary.view);
    coder.fixed("ping.events", ping.summary.events);
    coder.fixed("ping.state", ping.summary.state);
}

void fields(auto& coder, Of<Ack> auto& ack) {
    coder.fixed("ack.sequence", ack.sequence);
    coder.fixed("ack.shift_ms", ack.shift_ms);
}

void fields(auto& coder, Of<PingReq> auto& request) {
    coder.fixed("ping_req.sequence", request.sequence);
    coder.fixed("ping_req.target", request.target);
    coder.require("ping_req.target", request.target != kNobody);
}

void fields(auto& coder, Of<Nack> auto& nack) {
    coder.fixed("nack.sequence", nack.sequence);
}

void fields(auto& coder, Of<BurstRequest> auto& request) {
    coder.fixed("burst_request.sequence", request.sequence);
    coder.fixed("burst_request.target", request.target);
    coder.require("burst_request.target", request.target != kNobody);
    coder.fixed("burst_request.incarnation", request.incarnation);
}

void fields(auto& coder, Of<BurstVerdict> auto& verdict) {
    coder.fixed("burst_verdict.sequence", verdict.sequence);
    coder.fixed("burst_verdict.target", verdict.target);
    coder.require("burst_verdict.target", verdict.target != kNobody);
    coder.fixed("burst_verdict.incarnation", verdict.incarnation);
    coder.flag("burst_verdict.flags", verdict.is_alive);
    if (!verdict.is_alive) coder.store(verdict.vote, Vote{});
    coder.require("burst_verdict.vote", verdict.vote.has_value() != verdict.is_alive);
    if (verdict.vote) {
        vote_fields(coder, *verdict.vote, verdict.target, "burst_verdict.vote");
    }
}

void fields(auto& coder, Of<Coordinate> auto& coordinate) {
    for (auto& value : coordinate.position) coder.fixed("coordinate.position", value);
    coder.fixed("coordinate.height", coordinate.height);
    coder.fixed("coordinate.adjustment", coordinate.adjustment);
    coder.fixed("coordinate.error", coordinate.error);
}

void fields(auto& coder, Of<Heartbeats> auto& heartbeats) {
    coder.fixed("heartbeats.view", heartbeats.summary.view);
    coder.fixed("heartbeats.events", heartbeats.summary.events);
    coder.fixed("heartbeats.state", heartbeats.summary.state);
    coder.rest_list("heartbeats.items", heartbeats.items, kHeartbeatsPerPacketMax, [&](auto& item) {
        coder.fixed("heartbeats.member", item.member);
        coder.require("heartbeats.member", item.member != kNobody);
        coder.fixed("heartbeats.counter", item.counter);
    });
    coder.require("heartbeats.items", !heartbeats.items.empty());
}

// -- Anti-entropy of the view --

void fields(auto& coder, Of<SyncDigest> auto& digest) {
    static_assert(kSyncBuckets == 64, "the map of buckets is one u64");
    std::uint64_t present = 0;
    for (std::size_t index = 0; index < kSyncBuckets; ++index) {
        present |= std::uint64_t{digest.buckets[index] != 0} << index;
    }
    coder.fixed("sync_digest.present", present);
    for (std::size_t index = 0; index < kSyncBuckets; ++index) {
        if ((present >> index & 1) == 0) continue;
        coder.fixed("sync_digest.bucket", digest.buckets[index]);
        coder.require("sync_digest.bucket", digest.buckets[index] != 0);
    }
}

void fields(auto& coder, Of<SyncEntry> auto& entry) {
    coder.fixed("sync_entry.member", entry.member);
    coder.varint("sync_entry.incarnation", entry.incarnation);
    coder.varint("sync_entry.collected", entry.collected);
    coder.varint("sync_entry.version", entry.version);
}

void fields(auto& coder, Of<SyncEntries> auto& entries) {
    coder.fixed("sync_entries.bucket", entries.bucket);
    coder.require("sync_entries.bucket", entries.bucket < kSyncBuckets);
    coder.fixed("sync_entries.after", entries.after);
    coder.fixed("sync_entries.up_to", entries.up_to);
    coder.require("sync_entries.up_to", entries.after <= entries.up_to);
    MemberId previous = entries.after;
    coder.rest_list("sync_entries.entries", entries.entries, kNoCountMax, [&](auto& entry) {
        fields(coder, entry);
        coder.require("sync_entry.member",
                      previous < entry.member && entry.member <= entries.up_to);
        previous = entry.member;
    });
}

void fields(auto& coder, Of<SyncPull::Item> auto& item) {
    coder.fixed("sync_pull.member", item.member);
    coder.require("sync_pull.member", item.member != kNobody);
    coder.flag("sync_pull.flags", item.wants_record);
    coder.varint("sync_pull.state_from", item.state_from);
    coder.varint("sync_pull.state_collected", item.state_collected);
}

void fields(auto& coder, Of<SyncPull> auto& pull) {
    coder.rest_list("sync_pull.items", pull.items, kNoCountMax,
                    [&](auto& item) { fields(coder, item); });
    coder.require("sync_pull.items", !pull.items.empty());
}

}  // namespace grapevine::wire
