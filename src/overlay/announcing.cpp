#include <algorithm>
#include <utility>

#include "overlay/overlay.hpp"
#include "protocol/find.hpp"
#include "wire/native/announcement.hpp"

// Sends and receives announcements on the local network (FORMAT.md, section 9).
// discovery::Announcer decides when to announce and whom to contact; this file verifies the
// announcements.
namespace grapevine::overlay {
namespace {

/// The addresses at which the sender may be reached. The first is the source address of the
/// datagram, with the port that the sender listens on: it is on the network that we share, and the
/// others may not be.
std::vector<Endpoint> candidates_of(const wire::MemberRecord& record, const Endpoint& from,
                                    const std::vector<Endpoint>& own) {
    std::vector<Endpoint> candidates;
    const auto add = [&](const Endpoint& endpoint) {
        const bool is_own = contains(own, endpoint);
        const bool is_known = contains(candidates, endpoint);
        if (!is_own && !is_known) candidates.push_back(endpoint);
    };
    const auto same_family = std::ranges::find(record.addresses, from.is_v4(), &Endpoint::is_v4);
    Endpoint heard = from;
    heard.port =
        same_family != record.addresses.end() ? same_family->port : record.addresses.front().port;
    add(heard);
    for (Endpoint address : record.addresses) {
        // The sender cannot know our number for the link, so use the link on which we received it.
        if (needs_scope(address)) address.scope = from.scope;
        if (needs_scope(address) && address.scope == 0) continue;
        add(address);
    }
    return candidates;
}

}  // namespace

void Overlay::announce(Instant now) {
    const auto& self = node_.membership().self_record();
    if (self->leaving || ledger().is_evicted(self->member)) return;
    const auto told_at =
        std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch());
    const Bytes signed_part =
        native::encode_announcement_signed_part(static_cast<std::uint64_t>(told_at.count()),
                                                native::encode_record(*signer_.signed_self(self)));
    const Bytes body = native::encode_announcement(signed_part, identity_.sign(signed_part));
    ++counters_.announcements_sent;
    outbox_.push(Announce{sealer_.seal_announcement(body, random_.next())});
}

void Overlay::announcement(Instant now, const Endpoint& from, ByteView datagram) {
    if (!announcer_) return;
    const auto speaker = believed(now, datagram);
    if (!speaker) return;
    const wire::MemberRecord& record = **speaker;
    ++counters_.announcements_heard;
    announcer_->heard(now, record.member, candidates_of(record, from, settings_.addresses));
    finish(now);
}

/// The record in a new and valid announcement of another member. Otherwise nothing, and counted.
std::optional<wire::SharedRecord> Overlay::believed(Instant now, ByteView datagram) {
    const auto head = native::decode_announcement_head(datagram);
    if (!head || !announcements_.take(now))
        return drop_input(counters_.announcements_dropped, std::nullopt);
    if (!sealer_.open_announcement(datagram, *head))
        return drop_input(counters_.announcements_foreign, std::nullopt);
    const auto body = native::decode_announcement(*sealer_.plaintext());
    const auto record = body ? records_->intern(body->record)
                             : Result<wire::SharedRecord>(std::unexpected(body.error()));
    if (!record) return drop_input(counters_.announcements_dropped, std::nullopt);
    const wire::MemberRecord& told = **record;
    if (told.member == identity_.member()) return std::nullopt;  // Our own announcement.
    const protocol::Member* known = node_.membership().find(told.member);
    const bool is_outlived = known != nullptr && told.incarnation < known->record->incarnation;
    // Checked before the signature, which costs more than all the rest, so replays are cheap to
    // drop.
    if (is_outlived || told.leaving || !seen_.is_new(told.member, told.boot, body->told_at_ms) ||
        !crypto::verify(told.public_key, body->signed_part, body->signature))
        return drop_input(counters_.announcements_dropped, std::nullopt);
    seen_.remember(told.member, told.boot, body->told_at_ms);
    return *record;
}

void Overlay::drain_announcer(Instant now) {
    if (!announcer_) return;
    while (auto action = announcer_->poll()) {
        if (std::holds_alternative<discovery::Announcer::Announce>(*action)) {
            announce(now);
            continue;
        }
        for (const Endpoint& endpoint :
             std::get<discovery::Announcer::Contact>(*action).endpoints) {
            say_hello(now, endpoint, kNobody);
        }
    }
}

}  // namespace grapevine::overlay
