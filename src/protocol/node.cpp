#include "protocol/node.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/checksum.hpp"
#include "base/error.hpp"
#include "base/event_batch.hpp"
#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "protocol/detection/ring_sequence.hpp"
#include "protocol/random_times.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {
namespace {

/// Peers that we inform directly when we leave, before rumors spread it.
constexpr std::size_t kFarewellsMax = 8;
/// Members that we keep pinging after a roll call without answers; nothing special in this value.
constexpr std::size_t kPingsWhileAlone = 8;

template <typename T, typename... Types>
concept OneOf = (std::same_as<T, Types> || ...);

constexpr int kEventsRank = 3;

/// The order in which the sections of a packet are handled, whatever the sender's order was: urgent
/// sections first, and those that others depend on.
int rank_of(const wire::Section& section) {
    return std::visit(
        Overloaded{
            []<OneOf<wire::Ping, wire::Ack, wire::PingReq, wire::Nack, wire::BurstRequest,
                     wire::BurstVerdict, wire::Coordinate, wire::Heartbeats>
                   T>(const T&) { return 0; },
            []<OneOf<wire::RumorPush, wire::RumorFeedback> T>(const T&) { return 1; },
            []<OneOf<wire::SyncDigest, wire::SyncEntries, wire::SyncPull, wire::StateDelta,
                     wire::NoticeDigest>
                   T>(const T&) { return 2; },
            []<OneOf<wire::EventFragment, wire::EventFrontier, wire::EventRequest, wire::EventLink,
                     wire::EventPressure, wire::EventFeedback, wire::EventPull>
                   T>(const T&) { return kEventsRank; },
            []<OneOf<wire::Question, wire::AnswerPart, wire::StateHello, wire::AggregateStep> T>(
                const T&) { return 4; },
            []<OneOf<wire::StateRanges, wire::StateWant, wire::StateCells, wire::JobNote,
                     wire::JobRequest, wire::JobPart, wire::JobBacklog, wire::JobStored,
                     wire::JobFailure, wire::JobFailureRequest, wire::JobOverdue>
                   T>(const T&) { return 5; },
        },
        section);
}
constexpr int kRanks = 6;

bool is_of_user_events(const wire::Section& section) {
    return rank_of(section) == kEventsRank && Channels::channel_of(section) != wire::kStateChannel;
}

/// For nodes without a keyed hash.
StateHash plain_hash(const wire::StateSalt& salt, ByteView bytes) {
    const std::uint64_t low = mix64(fnv1a(bytes) ^ salt.random);
    return {mix64(low + fnv1a(bytes, low)), low};
}

SharedMap::View rank_among(const Membership& membership) {
    SharedMap::View view{0, 0};
    membership.for_each([&](const Member& member) {
        const MemberId id = member.record->member;
        if (member.status != wire::Status::alive && id != membership.self()) return;
        ++view.members;
        if (id < membership.self()) ++view.rank;
    });
    return view;
}

Outcome<void> check_key(std::string_view key) {
    if (!is_reserved_key(key)) return {};
    return refuse(
        Refusal::Code::invalid,
        fmt::format("keys that begin with \"{}\" are reserved for the daemon", kReservedPrefix),
        "choose another key", "key");
}

wire::SharedRecord share(wire::MemberRecord record) {
    return std::make_shared<const wire::MemberRecord>(std::move(record));
}

}  // namespace

ProtocolConfig Node::for_state_stream(ProtocolConfig config) {
    config.retention_age = std::min<Duration>(config.retention_age, std::chrono::minutes(1));
    // Some 2,000 small writes. Every member holds them in addition to the map, and a member that
    // lacks older ones gets them by a comparison.
    config.retention_bytes = std::min<std::size_t>(config.retention_bytes, 1U << 20U);
    // Members write rarely, and the comparison of the map finds what they miss.
    config.is_tree_shared = true;
    config.has_frontier_digests = false;
    // Announcements would cost as much as the writes. A ping shows the difference instead.
    config.lazy_links = 0;
    return config;
}

Node::Node(wire::MemberRecord self, Record own, Epoch epoch, ProtocolConfig config,
           std::uint64_t seed, std::vector<std::string> subscriber_topics,
           SharedMap::Hash state_hash, Notices::Judge judge)
    : config_(config),
      random_(seed),
      membership_(share(self), config),
      telling_(config),
      zones_(self.member, config, membership_, ~seed),
      detector_(make_detector(self.member, config, random_.next())),
      coordinates_(self.member, random_.next()),
      paths_(self.member, config, zones_, random_.next()),
      path_watch_(config, zones_, membership_, mix64(seed)),
      records_(self.member, std::move(own), config),
      rumors_(
          config, zones_, [this](const RumorKey& key) { return render(key); }, random_.next()),
      bus_(membership_, zones_.event_peers(), records_, packer_, epoch, config,
           std::move(subscriber_topics), random_.next(), mix64(~seed)),
      state_(
          self.member, config.sync_interval, config.tombstone_life,
          state_hash ? std::move(state_hash) : SharedMap::Hash(plain_hash),
          [this] { return rank_among(membership_); }, mix64(~seed + 1)),
      state_events_(self.member, epoch, for_state_stream(config), zones_.event_peers(),
                    mix64(~seed + 2), Events::Replay::none, wire::kStateChannel),
      gather_(self.member, random_.next()),
      clock_(membership_, zones_, gather_, state_, mix64(seed + 2)),
      notices_(std::move(judge)),
      aggregates_(
          self.member, membership_, config.rumor_interval,
          [this](std::string_view key) { return own_number(key); }, mix64(seed + 1)),
      groups_(membership_, bus_, packer_, config_, records_, state_, clock_, mix64(seed + 3)),
      born_as_(self.incarnation),
      next_reconnect_(Instant{} + config.reconnect_interval) {
    sync_.refresh_entry(self.member);
    place(self);
    seat(Instant{}, *membership_.find(self.member), MemberChange::Kind::joined);
    state_events_.ask_presence([this](MemberId member) { return membership_.is_peer(member); });
    bus_.on_delivery([this](Instant now, const Run& run) { groups_.handle(now, run); });
    settle_zones(Instant{}, {});
}

// -- Inputs --

void Node::receive(Instant now, MemberId from, const wire::Packet& packet) {
    if (from == membership_.self()) return;
    counters_.sections_received += packet.size();
    note_backlog(now);
    note_contact(now, from);
    membership_.heard_from(now, from);
    paths_.heard(now, from);
    zones_.heard(now, from);
    settle(now, {.from = from});
    if (std::ranges::all_of(packet, is_of_user_events)) {
        for (const wire::Section& section : packet) {
            if (Channels::channel_of(section) != 0) {
                handle(now, from, section);
                continue;
            }
            // No other machine has to see these one by one.
            bus_.events().handle(now, from, section);
            settle_spread(now);
        }
        return finish_events(now);
    }
    for (int rank = 0; rank < kRanks; ++rank) {
        for (const wire::Section& section : packet) {
            if (rank_of(section) == rank) handle(now, from, section);
        }
    }
    finish(now);
}

void Node::introduce(Instant now, MemberId peer) {
    if (peer == membership_.self()) return;
    connectivity_.answered(now);
    sync_.tell(peer, membership_.self());
    note_contact(now, peer);
    membership_.heard_from(now, peer);
    settle(now);
    if (!sync_.is_filling(now)) sync_.begin(now, peer);
    state_.introduce(moment(now), peer);
    if (zones_.is_inside(peer)) link(now, peer);
    finish(now);
}

void Node::advance(Instant now) {
    note_lateness(now);
    const auto advance = [&](auto& machine, auto time) {
        machine.advance(time);
        settle(now);
    };
    advance(membership_, now);
    advance(*detector_, now);
    follow_overload(now);
    advance_roll_call(now);
    advance(paths_, now);
    if (now >= path_watch_.deadline()) advance(path_watch_, now);
    advance(zones_, now);
    advance(records_, now);
    advance(rumors_, now);
    follow_own_streams(now);
    if (bus_.announce_ends(now)) settle(now);
    advance(bus_.events(), now);
    advance(bus_.channels(), now);
    if (now >= bus_.feed_client().deadline()) advance(bus_.feed_client(), now);
    if (now >= bus_.feed_server().deadline()) advance(bus_.feed_server(), now);
    advance(clock_.clocks(), now);
    clock_.apply(now);
    advance(state_, moment(now));
    if (is_state_told()) advance(state_events_, now);
    advance(gather_, now);
    advance(aggregates_, now);
    advance(groups_, now);
    if (sync_.advance(now)) {
        for (const MemberId peer : zones_.pick(random_, 1)) sync_.begin(now, peer);
    }
    if (now >= next_reconnect_) {
        next_reconnect_ = now + jittered(random_, config_.reconnect_interval);
        const auto dead = has_left_ ? std::nullopt : pick_lost();
        if (dead) outbox_.push(Reach{*dead});
        // If we are alone because we receive nothing, only our pings show others that we can send.
        std::size_t pings_left = dead ? kPingsWhileAlone : 0;
        for (const MemberId member : connectivity_.unreached()) {
            if (pings_left-- == 0) break;
            ProbeMessage ping = wire::Ping{ring_sequence(kNoRing, 0), {}};
            send_probe(member, ping);
        }
    }
    finish(now);
}

Outcome<Version> Node::set_record(Instant now, std::string_view key, std::string_view value) {
    GV_TRY_VOID(check_key(key));
    auto version = records_.set(now, key, value);
    finish(now);
    return version;
}

Outcome<Version> Node::erase_record(Instant now, std::string_view key) {
    GV_TRY_VOID(check_key(key));
    auto version = records_.erase(now, key);
    finish(now);
    return version;
}

Outcome<void> Node::forget(Instant now, MemberId member) {
    const Member* known = membership_.find(member);
    if (known == nullptr) {
        return refuse(Refusal::Code::not_found, "no such member",
                      "list the members with: grapevine members", "member");
    }
    if (!membership_.forget(now, member)) {
        return refuse(Refusal::Code::conflict,
                      "the member is alive or suspect, so it would return at once",
                      "stop its daemon first; it can be forgotten when it is dead "
                      "or has left",
                      "member");
    }
    finish(now);
    return {};
}

void Node::hear_record(Instant now, const wire::SharedRecord& record, bool is_repair) {
    membership_.handle_record(now, kNobody, record);
    settle(now, {.from = kNobody, .is_repair = is_repair});
    finish(now);
}

void Node::expel(Instant now, MemberId member) {
    membership_.dismiss(now, member);
    settle(now);
    membership_.forget(now, member);
    finish(now);
}

void Node::leave(Instant now, wire::Absence absence) {
    state_.send_batch();
    bus_.events().push_gathered();
    settle(now);
    groups_.hand_over(now);
    bus_.leave(now);
    has_left_ = true;
    membership_.leave(now, absence);
    std::vector<MemberId> peers = zones_.pick(random_, kFarewellsMax);
    // The only member of a zone has nobody there who would pass it on.
    if (peers.empty()) peers = membership_.pick(random_, kFarewellsMax);
    for (const MemberId peer : peers) sync_.tell(peer, membership_.self());
    finish(now);
}

Instant Node::deadline() const {
    if (!slow_deadline_) slow_deadline_ = slow_deadline();
    return std::min(*slow_deadline_, fast_deadline());
}

Instant Node::fast_deadline() const {
    return std::min({telling_.deadline(), connectivity_.deadline(), rumors_.deadline(),
                     bus_.deadline(), clock_.clocks().deadline(), groups_.deadline()});
}

Instant Node::slow_deadline() const {
    return std::min({membership_.deadline(), detector_->deadline(), paths_.deadline(),
                     path_watch_.deadline(), zones_.deadline(), records_.deadline(),
                     state_.deadline(), is_state_told() ? state_events_.deadline() : kNever,
                     gather_.deadline(), aggregates_.deadline(), reach_deadline(), sync_.deadline(),
                     next_reconnect_});
}

void Node::check_invariants() const {
    membership_.check_invariants();
    coordinates_.check_invariants();
    paths_.check_invariants();
    zones_.check_invariants();
    records_.check_invariants();
    bus_.events().check_invariants();
    bus_.channels().check_invariants();
    state_events_.check_invariants();
    gather_.check_invariants();
    notices_.check_invariants();
    aggregates_.check_invariants();
    groups_.check_invariants();
    assert(packer_.is_empty());
    assert(!slow_deadline_ || *slow_deadline_ == slow_deadline());
}

Outcome<EventSequence> Node::publish(Instant now, WallTime wall, std::string topic, Bytes payload,
                                     PublishOptions options) {
    wall = date_of_event(wall);
    auto sequence =
        bus_.publish(now, wall, std::move(topic), std::move(payload), std::move(options));
    finish_events(now);
    return sequence;
}

Outcome<std::vector<Node::Published>> Node::publish_batch(Instant now, WallTime wall,
                                                          ByteView batch) {
    struct Slice {
        BatchEntry first;
        ByteView entries;
        std::uint32_t count = 0;
        std::uint32_t channel = 0;
    };
    std::vector<Slice> parts;
    for (ByteView rest = batch; !rest.empty();) {
        const ByteView begin = rest;
        const BatchEntry entry = pop_entry(rest);
        const bool is_plain_case = !parts.empty() && entry.topic == parts.back().first.topic &&
                                   entry.payload.size() <= kEventPayloadBytesMax;
        if (!is_plain_case) GV_TRY_VOID(Events::check_publish(entry.topic, entry.payload));
        const std::uint32_t channel =
            is_plain_case ? parts.back().channel : bus_.channels().channel_of(entry.topic);
        if (parts.empty() || parts.back().channel != channel ||
            !fits_run(parts.back().first, parts.back().count, parts.back().entries.size(), entry))
            parts.push_back({entry, begin.first(0), 0, channel});
        Slice& part = parts.back();
        part.entries = {part.entries.data(), rest.data()};
        ++part.count;
    }
    wall = date_of_event(wall);
    std::vector<Published> published;
    for (const Slice& part : parts) {
        if (const auto first =
                bus_.publish_run(now, wall, part.channel, part.entries, part.count)) {
            if (published.empty() || published.back().channel != part.channel)
                published.push_back({first->value(), 0, part.channel});
            published.back().count += part.count;
        }
        settle(now);
    }
    finish_events(now);
    return published;
}

// Members drop events that are dated before a wipe, even if the clock of that wipe was ahead.
WallTime Node::date_of_event(WallTime wall) const {
    return std::max({WallTime{wall.unix_ms + clock_.clocks().correction_ms()},
                     wall_of(notices_.wiped_before(kEventsPart)), groups_.earliest_date()});
}

// -- One section at a time --

void Node::handle(Instant now, MemberId from, const wire::Section& section) {
    Origin origin{.from = from};
    const std::uint32_t channel = Channels::channel_of(section);
    if (channel == wire::kStateChannel) {
        state_events_.handle(now, from, section);
        return settle(now, origin);
    }
    if (channel != 0) {
        bus_.channels().handle(now, from, section);
        return settle(now, origin);
    }
    std::visit(
        Overloaded{
            [&]<OneOf<wire::Ping, wire::Heartbeats> T>(const T& probe) {
                // The detector that gossips heartbeats asks no questions.
                if constexpr (std::is_same_v<T, wire::Heartbeats>) connectivity_.answered(now);
                detector_->handle(now, from, probe);
                settle(now, origin);
                compare(now, from, probe.summary);
            },
            [&]<OneOf<wire::Ack, wire::Nack> T>(const T& answer) {
                connectivity_.answered(now);
                handle_answer(now, from, answer);
            },
            [&](const wire::PingReq& request) { detector_->handle(now, from, request); },
            [&](const wire::BurstRequest& request) {
                // We would not answer about a member that is gone, and the asker would take our
                // silence for a fault of its own. Its rumor is easily lost if most are dead.
                const Member* target = membership_.find(request.target);
                if (target != nullptr && !target->is_present()) sync_.tell(from, request.target);
                detector_->handle(now, from, request);
            },
            [&](const wire::BurstVerdict& verdict) {
                connectivity_.answered(now);
                // Ignore a verdict of death about another incarnation than the one we know.
                const Member* target = membership_.find(verdict.target);
                if (target == nullptr) return;
                if (!verdict.is_alive && target->incarnation != verdict.incarnation) return;
                detector_->handle(now, from, verdict);
            },
            [&](const wire::RumorPush& push) {
                origin.is_repair = push.number == wire::kToldOnRequest;
                handle_push(now, origin, push);
            },
            [&](const wire::RumorFeedback& feedback) { rumors_.handle_feedback(from, feedback); },
            [&](const wire::SyncDigest& digest) { sync_.handle_digest(now, from, digest); },
            [&](const wire::SyncEntries& entries) { sync_.handle_entries(now, from, entries); },
            [&](const wire::SyncPull& pull) { sync_.handle_pull(from, pull); },
            [&](const wire::StateDelta& delta) {
                origin.is_repair = true;
                handle_delta(now, from, delta);
            },
            [&](const wire::Coordinate& place) {
                if (membership_.find(from) != nullptr) coordinates_.heard(now, from, place);
            },
            [&]<OneOf<wire::Question, wire::AnswerPart> T>(const T& part) {
                gather_.handle(now, from, part);
            },
            [&]<OneOf<wire::StateHello, wire::StateRanges, wire::StateWant, wire::StateCells> T>(
                const T& part) { state_.handle(moment(now), from, part); },
            [&](const wire::NoticeDigest& digest) { sync_.handle_notices(from, digest); },
            [&]<OneOf<wire::JobNote, wire::JobRequest, wire::JobPart, wire::JobBacklog,
                      wire::JobStored, wire::JobFailure, wire::JobFailureRequest, wire::JobOverdue>
                    T>(const T& message) { groups_.handle(now, from, message); },
            [&](const wire::AggregateStep& step) { aggregates_.handle(now, from, step); },
            [&]<OneOf<wire::EventFragment, wire::EventFrontier, wire::EventRequest, wire::EventLink,
                      wire::EventPressure, wire::EventFeedback, wire::EventPull>
                    T>(const T&) { bus_.events().handle(now, from, section); },
        },
        section);
    settle(now, origin);
}

void Node::compare(Instant now, MemberId from, const wire::Summary& summary) {
    sync_.compare(now, from, summary.view);
    if (summary.events != bus_.events().summary()) bus_.events().peer_differs(now, from);
    // Perhaps the last writes were lost: sooner and cheaper than a comparison of the whole map.
    if (summary.state != state_.summary()) state_events_.offer_newest(now, from);
    state_.compare(moment(now), from, summary.state);
}

void Node::handle_push(Instant now, Origin origin, const wire::RumorPush& push) {
    const MemberId from = origin.from;
    std::uint64_t known = 0;
    for (std::size_t index = 0; index < push.items.size(); ++index) {
        const bool is_news = std::visit(
            Overloaded{
                [&](const wire::SharedRecord& record) {
                    if (record_gate_ && !record_gate_(now, from, record, origin.is_repair))
                        return false;
                    const bool is_new = membership_.handle_record(now, from, record);
                    follow_own_record(*record);
                    return is_new;
                },
                [&](const wire::Accusation& accusation) {
                    if (!is_competent(accusation)) {
                        ++counters_.accusations_ignored;
                        pass_on(from, accusation);
                        // Its own zone can hold it dead on the votes of a third one, which a new
                        // member there took over. Then nobody else will judge it, so we ask it.
                        if (accusation.status == wire::Status::dead &&
                            zones_.is_same_zone(from, accusation.member)) {
                            zones_.inquire(now, accusation.member);
                            if (zones_.is_unanswered(accusation.member))
                                membership_.declared(now, accusation.member, accusation.incarnation,
                                                     accusation.votes);
                        }
                        return false;
                    }
                    return membership_.handle_accusation(now, from, accusation);
                },
                [&](const wire::StateDelta& delta) { return handle_delta(now, from, delta); },
                [&](const wire::SharedNotice& notice) { return notices_.receive(now, notice); },
            },
            push.items[index]);
        if (!is_news) known |= std::uint64_t{1} << index;
        settle(now, origin);
    }
    if (push.number == wire::kToldDirectly || push.number == wire::kToldOnRequest) return;
    rumors_.handle_push(from, push, known);
}

bool Node::handle_delta(Instant now, MemberId from, const wire::StateDelta& delta) {
    // Keys of an unknown member are dropped. Anti-entropy sends them again after its record.
    const Member* owner = membership_.find(delta.member);
    if (owner == nullptr || !owner->is_present()) return false;
    const bool is_news = records_.handle_delta(now, delta);
    // Earlier keys are missing. Fetch them now; otherwise the newest key waits for the next
    // anti-entropy exchange.
    const Record* held = records_.find(delta.member);
    const Version version = held != nullptr ? held->version : Version{};
    if (!is_news && version < delta.from) {
        packer_.add(from, wire::SyncPull{{{delta.member, false, version,
                                           held != nullptr ? held->collected : Version{}}}});
    }
    return is_news;
}

}  // namespace grapevine::protocol
