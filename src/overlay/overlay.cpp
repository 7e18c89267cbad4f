#include "overlay/overlay.hpp"

#include <algorithm>
#include <cassert>

#include "base/checksum.hpp"
#include "overlay/peers/handshake.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::overlay {
// -- Construction --

crypto::KeyRing make_ring(const Settings& settings, std::vector<crypto::OverlayKey> keys) {
    auto ring = crypto::KeyRing::make(settings.name, std::move(keys), settings.cipher);
    assert(ring && "the settings have been checked");
    return std::move(*ring);
}

namespace {

crypto::Identity identity_of(const Start& start) {
    return crypto::Identity::from_seed(start.image.has_identity ? start.image.identity_seed
                                                                : start.fresh_identity);
}

/// Above the stored one: members would drop the events of a second start within one second, or
/// after the clock was set back, as duplicates.
Epoch first_epoch(const Start& start) {
    const std::int64_t seconds = start.started.unix_ms / 1000;
    const std::uint32_t next =
        std::max(start.image.incarnation.next().value(), start.image.epoch.next().value());
    if (!std::in_range<std::uint32_t>(seconds)) return Epoch(next);
    return Epoch(std::max(static_cast<std::uint32_t>(seconds), next));
}

protocol::Record own_record(const Start& start) {
    protocol::Record record;
    record.version = start.image.own_version;
    record.collected = start.image.own_collected;
    for (const wire::StateItem& item : start.image.own_items) record.items[item.key] = item;
    return record;
}

Settings with_operator(Settings settings, const Start& start) {
    if (!settings.operators.empty()) return settings;
    if (const auto enforcer = admission::enforcer_in(start.admission)) {
        settings.operators = {*enforcer};
        settings.is_operator_assumed = true;
    }
    return settings;
}

std::vector<Endpoint> cached_addresses(const Start& start) {
    std::vector<Endpoint> addresses;
    for (const storage::CachedPeer& peer : start.image.peers) addresses.push_back(peer.address);
    return addresses;
}

wire::MemberRecord first_record(const Settings& settings, const crypto::Identity& identity,
                                const Start& start) {
    wire::MemberRecord record;
    record.member = identity.member();
    record.public_key = identity.public_key();
    record.incarnation = start.image.incarnation.next();
    record.boot = start.boot;
    record.protocol_min = native::kProtocolMin;
    record.protocol_max = wire::kStoredJobsProtocol;
    record.addresses = settings.addresses;
    record.name = settings.member_name;
    record.labels = settings.labels;
    record.extensions =
        native::encode_boot_key(crypto::BootKey::from_seed(start.boot_key).public_half());
    if (!settings.operators.empty())
        native::append_operators_mark(record.extensions,
                                      admission::mark_of_operators(settings.operators));
    if (settings.common) {
        const auto mark = static_cast<std::uint32_t>(mix64(fnv1a(as_bytes(*settings.common))));
        native::append_settings_mark(record.extensions, mark);
    }
    if (settings.has_feeds) native::append_feeds(record.extensions);
    return record;
}

}  // namespace

Overlay::Overlay(Settings settings, Start start, std::shared_ptr<RecordCache> records)
    : settings_(with_operator(std::move(settings), start)),
      identity_(identity_of(start)),
      node_(first_record(settings_, identity_, start), own_record(start), first_epoch(start),
            settings_.protocol, mix64(start.seed), settings_.subscriber_topics, keyed_state_hash(),
            [this](const wire::Notice& notice) {
                if (is_authorised(settings_, notice)) ++judged_count_;
                return judge(settings_, notice);
            }),
      twins_(*node_.membership().self_record(), mix64(start.seed + 6)),
      seeds_(
          settings_.seeds, cached_addresses(start),
          [this](const Endpoint& endpoint) { return member_at(endpoint) != kNobody; },
          mix64(start.seed + 1),
          [this](const Endpoint& endpoint) {
              return std::ranges::count(settings_.addresses, endpoint) > 0;
          }),
      records_(std::move(records)),
      cookies_(crypto::Secret<32>(start.cookie_secret), kCookieLife),
      boot_(start.boot),
      random_(mix64(start.seed + 2)),
      strangers_(mix64(start.seed + 5)),
      gates_(settings_, identity_, node_, random_, start.admission, mix64(start.seed + 5)),
      admin_(settings_, identity_, node_, gates_, start),
      sealer_(make_ring(settings_, admin_.rotation().ring()), {identity_.member(), boot_},
              start.boot_key),
      votes_(node_.membership(), gates_.ledger(), records_->votes()) {
    node_.set_record_gate(std::bind_front(&Gates::lets_record_in, &gates_));
    twins_.set_original(gates_.is_original());
    if (!settings_.groups.empty()) {
        announcer_.emplace([this](MemberId member) { return node_.membership().is_peer(member); },
                           mix64(start.seed + 3));
    }
    if (start.started.unix_ms > 0) node_.clock().set(Instant{}, start.started.unix_ms * 1000);
    if (!admin_.rollout().values().empty()) node_.configure(Instant{}, admin_.rollout().config());
    node_.restore_state({start.state.salt, std::move(start.state.floor), start.state.horizon},
                        start.state.cells, start.state.damaged_ids);
    cached_peers_ = start.image.peers;
    node_.bus().restore_streams(start.now, start.image.streams, start.image.peers.size());
    node_.restore_jobs(settings_.jobs, std::move(start.jobs),
                       !start.image.peers.empty() || !settings_.seeds.empty());
    if (!start.state.stray_rows.empty())
        persist(storage::erase_stray_rows(settings_.name, start.state));
    if (!start.image.has_identity) {
        persist(storage::save_identity(settings_.name, start.fresh_identity));
    }
    persist_incarnation(node_.membership().self_record()->incarnation);
}

void Overlay::persist_incarnation(Incarnation incarnation) {
    storage::Batch batch = storage::save_incarnation(settings_.name, incarnation);
    // The epoch changes only together with the incarnation.
    batch.writes.push_back(storage::save_epoch(settings_.name, node_.bus().epoch()));
    persist(std::move(batch));
}

// -- Inputs --

void Overlay::resolved(Instant now, const std::string& name,
                       const std::vector<Endpoint>& endpoints) {
    seeds_.resolved(now, name, endpoints);
    finish(now);
}

void Overlay::leave(Instant now, wire::Absence absence) {
    if (announcer_) announcer_->silence();
    // A member that stops soon after it has met others must find them at its next start.
    cache_peers();
    node(now)->leave(now, absence);
}

void Overlay::join(Instant now, const std::vector<std::string>& seeds) {
    seeds_.add(now, seeds);
    settings_.seeds = seeds_.names();
    finish(now);
}

void Overlay::replace_listed_seeds(Instant now, const std::vector<std::string>& seeds) {
    seeds_.replace_listed(now, seeds);
    settings_.seeds = seeds_.names();
    finish(now);
}

Instant Overlay::deadline() const {
    return std::min({node_.deadline(), seeds_.deadline(), next_housekeeping_, admin_.deadline(),
                     twins_.deadline(), gates_.deadline(),
                     announcer_ ? announcer_->deadline() : kNever});
}

}  // namespace grapevine::overlay
