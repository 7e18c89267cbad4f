#include "protocol/node.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/checksum.hpp"
#include "base/error.hpp"
#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "protocol/detection/ring_sequence.hpp"
#include "protocol/random_times.hpp"
#include "protocol/records/reserved_keys.hpp"
#include "wire/native/extensions.hpp"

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
            []<OneOf<wire::StateRanges, wire::StateWant, wire::StateCells> T>(const T&) {
                return 5;
            },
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
      events_(self.member, epoch, config, zones_.event_peers(), random_.next()),
      own_streams_(self.member),
      channels_(self.member, epoch, config, std::move(subscriber_topics),
                *records_.find(self.member), mix64(~seed),
                [this](const EventKey& event) {
                    if (event.stream.channel == 0) return events_.has_told(event);
                    return channels_.has_told(event);
                }),
      feed_client_(config,
                   [this](const wire::StreamId& stream) {
                       const Events* const bus = find_bus(stream.channel);
                       return bus != nullptr && bus->is_behind(stream);
                   }),
      feed_server_(config, [this](std::uint32_t channel) { return find_bus(channel); }),
      state_(
          self.member, config.sync_interval, config.tombstone_life,
          state_hash ? std::move(state_hash) : SharedMap::Hash(plain_hash),
          [this] { return rank_among(membership_); }, mix64(~seed + 1)),
      state_events_(self.member, epoch, for_state_stream(config), zones_.event_peers(),
                    mix64(~seed + 2), Events::Replay::none, wire::kStateChannel),
      gather_(self.member, random_.next()),
      clocks_(self.member, clock_members(mix64(seed + 2))),
      notices_(std::move(judge)),
      aggregates_(
          self.member, membership_, config.rumor_interval,
          [this](std::string_view key) { return own_number(key); }, mix64(seed + 1)),
      born_as_(self.incarnation),
      epoch_(epoch),
      next_reconnect_(Instant{} + config.reconnect_interval) {
    refresh_entry(self.member);
    place(self);
    seat(Instant{}, *membership_.find(self.member), MemberChange::Kind::joined);
    events_.ask_elsewhere([this](const EventKey& event) { return channels_.has_told(event); });
    if (wire::native::serves_feeds(self)) {
        events_.use_feeds(feed_checks());
        channels_.use_feeds(feed_checks());
    }
    for (Events* events : {&events_, &state_events_})
        events->ask_presence([this](MemberId member) { return is_peer(member); });
    settle_zones(Instant{});
}

std::optional<Instant> Node::last_answer_if_overdue(Instant now) const {
    constexpr Duration kPatienceMin = std::chrono::seconds(3);
    const Duration period = std::max({config_.probe_period, config_.ring_period,
                                      config_.heartbeat_interval, config_.phi_interval});
    const Duration patience = std::max(kPatienceMin, period + 2 * config_.ping_timeout);
    return answered_at_ <= now - patience ? std::optional(answered_at_) : std::nullopt;
}

// -- Inputs --

void Node::receive(Instant now, MemberId from, const wire::Packet& packet) {
    if (from == membership_.self()) return;
    counters_.sections_received += packet.size();
    told_by_ = from;
    note_backlog(now);
    note_contact(now, from);
    membership_.heard_from(now, from);
    paths_.heard(now, from);
    zones_.heard(now, from);
    settle(now);
    if (std::ranges::all_of(packet, is_of_user_events)) {
        for (const wire::Section& section : packet) {
            if (Channels::channel_of(section) != 0) {
                handle(now, from, section);
                continue;
            }
            // No other machine has to see these one by one.
            events_.handle(now, from, section);
            settle_spread(now);
        }
        told_by_ = kNobody;
        return finish_events(now);
    }
    for (int rank = 0; rank < kRanks; ++rank) {
        for (const wire::Section& section : packet) {
            if (rank_of(section) == rank) handle(now, from, section);
        }
    }
    told_by_ = kNobody;
    finish(now);
}

void Node::introduce(Instant now, MemberId peer) {
    if (peer == membership_.self()) return;
    note_answer(now);
    tell(peer, membership_.self());
    note_contact(now, peer);
    membership_.heard_from(now, peer);
    settle(now);
    if (now >= filling_until_) begin_sync(now, peer);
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
    announce_ends(now);
    advance(events_, now);
    advance(channels_, now);
    if (now >= feed_client_.deadline()) advance(feed_client_, now);
    if (now >= feed_server_.deadline()) advance(feed_server_, now);
    advance(clocks_, now);
    use_clocks(now);
    advance(state_, moment(now));
    if (is_state_told()) advance(state_events_, now);
    advance(gather_, now);
    advance(aggregates_, now);
    record_requests_.expire(now);
    if (now >= catch_up_) {
        catch_up_ = kNever;
        for (const MemberId peer : zones_.pick(random_, 1)) begin_sync(now, peer);
    }
    if (now >= next_reconnect_) {
        next_reconnect_ = now + jittered(random_, config_.reconnect_interval);
        const auto dead = has_left_ ? std::nullopt : pick_lost();
        if (dead) outbox_.push(Reach{*dead});
        // If we are alone because we receive nothing, only our pings show others that we can send.
        std::size_t pings_left = dead ? kPingsWhileAlone : 0;
        for (const MemberId member : unreached_) {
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
    is_repair_ = is_repair;
    membership_.handle_record(now, kNobody, record);
    settle(now);
    is_repair_ = false;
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
    events_.push_gathered();
    settle(now);
    close_stream(now);
    has_left_ = true;
    membership_.leave(now, absence);
    std::vector<MemberId> peers = zones_.pick(random_, kFarewellsMax);
    // The only member of a zone has nobody there who would pass it on.
    if (peers.empty()) peers = membership_.pick(random_, kFarewellsMax);
    for (const MemberId peer : peers) tell(peer, membership_.self());
    finish(now);
}

Instant Node::deadline() const {
    if (!slow_deadline_) slow_deadline_ = slow_deadline();
    return std::min({*slow_deadline_, telling_.deadline(), roll_call_.deadline(),
                     rumors_.deadline(), events_.deadline(), channels_.deadline(),
                     feed_client_.deadline(), feed_server_.deadline()});
}

Instant Node::slow_deadline() const {
    return std::min({membership_.deadline(), detector_->deadline(), paths_.deadline(),
                     path_watch_.deadline(), zones_.deadline(), records_.deadline(),
                     state_.deadline(), is_state_told() ? state_events_.deadline() : kNever,
                     gather_.deadline(), clocks_.deadline(), aggregates_.deadline(),
                     reach_deadline(), catch_up_, next_reconnect_});
}

void Node::check_invariants() const {
    membership_.check_invariants();
    coordinates_.check_invariants();
    paths_.check_invariants();
    zones_.check_invariants();
    records_.check_invariants();
    events_.check_invariants();
    channels_.check_invariants();
    state_events_.check_invariants();
    gather_.check_invariants();
    notices_.check_invariants();
    aggregates_.check_invariants();
    assert(waiting_.empty());
    assert(!slow_deadline_ || *slow_deadline_ == slow_deadline());
}

// -- One section at a time --

void Node::handle(Instant now, MemberId from, const wire::Section& section) {
    const std::uint32_t channel = Channels::channel_of(section);
    if (channel == wire::kStateChannel) {
        state_events_.handle(now, from, section);
        return settle(now);
    }
    if (channel != 0) {
        channels_.handle(now, from, section);
        return settle(now);
    }
    std::visit(
        Overloaded{
            [&]<OneOf<wire::Ping, wire::Heartbeats> T>(const T& probe) {
                // The detector that gossips heartbeats asks no questions.
                if constexpr (std::is_same_v<T, wire::Heartbeats>) note_answer(now);
                detector_->handle(now, from, probe);
                settle(now);
                compare(now, from, probe.summary);
            },
            [&]<OneOf<wire::Ack, wire::Nack> T>(const T& answer) {
                note_answer(now);
                handle_answer(now, from, answer);
            },
            [&](const wire::PingReq& request) { detector_->handle(now, from, request); },
            [&](const wire::BurstRequest& request) {
                // We would not answer about a member that is gone, and the asker would take our
                // silence for a fault of its own. Its rumor is easily lost if most are dead.
                const Member* target = membership_.find(request.target);
                if (target != nullptr && !target->is_present()) tell(from, request.target);
                detector_->handle(now, from, request);
            },
            [&](const wire::BurstVerdict& verdict) {
                note_answer(now);
                // Ignore a verdict of death about another incarnation than the one we know.
                const Member* target = membership_.find(verdict.target);
                if (target == nullptr) return;
                if (!verdict.is_alive && target->incarnation != verdict.incarnation) return;
                detector_->handle(now, from, verdict);
            },
            [&](const wire::RumorPush& push) { handle_push(now, from, push); },
            [&](const wire::RumorFeedback& feedback) { rumors_.handle_feedback(from, feedback); },
            [&](const wire::SyncDigest& digest) { handle_digest(now, from, digest); },
            [&](const wire::SyncEntries& entries) { handle_entries(now, from, entries); },
            [&](const wire::SyncPull& pull) { handle_pull(from, pull); },
            [&](const wire::StateDelta& delta) {
                is_repair_ = true;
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
            [&](const wire::NoticeDigest& digest) { handle_notices(from, digest); },
            [&](const wire::AggregateStep& step) { aggregates_.handle(now, from, step); },
            [&]<OneOf<wire::EventFragment, wire::EventFrontier, wire::EventRequest, wire::EventLink,
                      wire::EventPressure, wire::EventFeedback, wire::EventPull>
                    T>(const T&) { events_.handle(now, from, section); },
        },
        section);
    settle(now);
    is_repair_ = false;
}

void Node::compare(Instant now, MemberId from, const wire::Summary& summary) {
    if (summary.view != view_fingerprint() && now >= next_sync_) begin_sync(now, from);
    if (summary.events != events_.summary()) events_.peer_differs(now, from);
    // Perhaps the last writes were lost: sooner and cheaper than a comparison of the whole map.
    if (summary.state != state_.summary()) state_events_.offer_newest(now, from);
    state_.compare(moment(now), from, summary.state);
}

void Node::handle_push(Instant now, MemberId from, const wire::RumorPush& push) {
    std::uint64_t known = 0;
    is_repair_ = push.number == wire::kToldOnRequest;
    for (std::size_t index = 0; index < push.items.size(); ++index) {
        const bool is_news = std::visit(
            Overloaded{
                [&](const wire::SharedRecord& record) {
                    if (record_gate_ && !record_gate_(now, from, record, is_repair_)) return false;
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
        settle(now);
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
        post(from, wire::SyncPull{{{delta.member, false, version,
                                    held != nullptr ? held->collected : Version{}}}});
    }
    return is_news;
}

}  // namespace grapevine::protocol
