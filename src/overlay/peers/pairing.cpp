// Whether data comes from the member that it names: FORMAT.md 4.5. The keys are in pair_keys.hpp.

#include <algorithm>
#include <variant>

#include "overlay/overlay.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::overlay {
namespace {

/// The incarnation at which `sender` says that it has forgotten `member`.
std::optional<Incarnation> removal_in(const wire::Packet& packet, MemberId sender,
                                      MemberId member) {
    for (const wire::Section& section : packet) {
        const auto* const push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (const wire::RumorItem& item : push->items) {
            const auto* const said = std::get_if<wire::Accusation>(&item);
            if (said != nullptr && said->member == member && said->accuser == sender &&
                said->status == wire::Status::dead)
                return said->incarnation;
        }
    }
    return std::nullopt;
}

}  // namespace

/// From the view, or else from an introduction.
const wire::MemberRecord* Overlay::record_of_life(MemberId member, Boot boot) {
    const protocol::Member* const known = node_.membership().find(member);
    if (known != nullptr && known->record->boot == boot) return known->record.get();
    return gates_.introduced(member, boot);
}

/// The key that we share with this life of a member. Null if we hold no record of that life with a
/// boot key, if it is not admitted, or if too many keys were agreed on a moment
/// ago.
PairKey* Overlay::pair_with(Instant now, MemberId member, Boot boot) {
    if (!ledger().lets_in(member)) return nullptr;
    if (PairKey* pair = sealer_.pairs().find(member, boot)) return pair;
    const wire::MemberRecord* const record = record_of_life(member, boot);
    if (record == nullptr) return nullptr;
    const auto theirs = native::boot_key_of(*record);
    PairKey* pair = theirs ? sealer_.pairs().agree(now, member, boot, *theirs) : nullptr;
    if (pair != nullptr) ++counters_.key_agreements;
    return pair;
}

/// Checks the tag at the end of the body that was opened last.
bool Overlay::is_tagged(Instant now, ByteView datagram, const native::DatagramHeader& header) {
    const auto parts = native::split_pair_tag(*sealer_.plaintext());
    PairKey* const pair = parts ? pair_with(now, header.sender, header.boot) : nullptr;
    return pair != nullptr && sealer_.verify_tag(datagram, header, *pair, *parts);
}

Overlay::Speaker Overlay::speaker_of(Instant now, ByteView datagram,
                                     const native::DatagramHeader& header, const Session* session) {
    if (header.kind == native::DatagramKind::paired) return Speaker::itself;
    if (node_.membership().find(header.sender) == nullptr) {
        return ledger().is_enforced() && is_tagged(now, datagram, header) ? Speaker::itself
                                                                          : Speaker::unknown;
    }
    if (is_tagged(now, datagram, header)) return Speaker::itself;
    const bool is_pairing = session != nullptr && now < session->pairing_until;
    return is_pairing ? Speaker::unknown : Speaker::another;
}

/// Whether the sender proves a restart: it sends its signed record of this life, which is newer
/// than the one that we hold.
bool Overlay::begins_life(const native::DatagramHeader& header, ByteView sections) {
    const wire::MemberRecord& held = *node_.membership().find(header.sender)->record;
    const auto decoded = native::decode(sections, *records_);
    if (!decoded || held.boot == header.boot) return false;
    const auto is_later = [&](const wire::RumorItem& item) {
        const auto* record = std::get_if<wire::SharedRecord>(&item);
        return record != nullptr && (*record)->member == header.sender &&
               (*record)->boot == header.boot && held.incarnation < (*record)->incarnation;
    };
    return std::ranges::any_of(decoded->packet, [&](const wire::Section& section) {
        const auto* push = std::get_if<wire::RumorPush>(&section);
        return push != nullptr && std::ranges::any_of(push->items, is_later);
    });
}

/// If we run from an old copy of our disk, members hold the record of another life of ours. They
/// cannot derive the key of the pair, so they send that record unauthenticated (`tell_record`), and
/// we find them all dead. The record has our own signature, so its sender does not matter.
///
/// A member that has forgotten us cannot derive that key either, and refuses our record until we
/// raise our incarnation. Every holder of the overlay's key could cause that as a member, too.
void Overlay::look_for_own_record(Instant now, const Endpoint& from, MemberId sender,
                                  ByteView sections) {
    if (!strangers_.admit(now, from, false)) return;
    const auto decoded = native::decode(sections, *records_);
    if (!decoded) return;
    if (node_.membership().find(sender)->is_present()) {
        if (const auto removal = removal_in(decoded->packet, sender, identity_.member()))
            node(now)->hear_own_removal(now, sender, *removal);
        return;
    }
    if (decoded->packet.size() != 1) return;
    const auto* push = std::get_if<wire::RumorPush>(&decoded->packet.front());
    if (push == nullptr || push->items.size() != 1) return;
    const auto* record = std::get_if<wire::SharedRecord>(&push->items.front());
    if (record == nullptr || (*record)->member != identity_.member()) return;
    look_for_twins(now, decoded->packet);
    node(now)->hear_own_record(now, *record);
}

/// Sends an unauthenticated sender what it needs to authenticate: our record, so that it can derive
/// the key of the pair; or its own record of another life, above which it must raise its
/// incarnation. Signed records may be sent to anybody, and sending them changes nothing here.
void Overlay::tell_record(Instant now, const AddressPair& path,
                          const native::DatagramHeader& header) {
    if (!strangers_.admit(now, path.remote, false)) return;
    const auto& membership = node_.membership();
    const wire::SharedRecord& held = membership.find(header.sender)->record;
    wire::RumorPush push;
    push.number = wire::kToldOnRequest;
    push.items.emplace_back(held->boot == header.boot ? membership.self_record() : held);
    Bytes body = native::encode_data_prefix(std::nullopt);
    const ByteView sections = encode_signed({std::move(push)});
    body.insert(body.end(), sections.begin(), sections.end());
    transmit(path, sealer_.seal(header.key, native::DatagramKind::data,
                                {header.sender, header.boot}, body));
}

/// A member that begins a life elsewhere gets its former record. If the former life goes on, the
/// two then find each other at once (twins/twins.hpp).
void Overlay::tell_former_life(Instant now, const AddressPair& path,
                               const native::DatagramHeader& header) {
    const protocol::Member* known = node_.membership().find(header.sender);
    if (known == nullptr || known->record->boot == header.boot || known->record->leaving) return;
    if (!is_at_home(header.sender, path.remote)) tell_record(now, path, header);
}

}  // namespace grapevine::overlay
