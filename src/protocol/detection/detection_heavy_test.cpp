// Detector, view and rumors together, in a network of this file's own: how fast a crash is known,
// what a stall or a lossy network does. The whole node over the wire is the simulator's business;
// here the three machines are on trial alone, without the anti-entropy that would help them.

#include <algorithm>
#include <functional>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <queue>

#include "protocol/detection/swim.hpp"
#include "protocol/membership/membership.hpp"
#include "protocol/rumor/rumors.hpp"
#include "protocol/testing.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol::detection_heavy_test {
namespace {

using namespace std::chrono_literals;
using testing::record_of;

/// Bytes of a datagram around a packet: IPv4 20, UDP 8, seal 44.
constexpr std::size_t kOverheadBytes = 72;

struct Message {
    std::vector<wire::RumorItem> told;
    std::optional<ProbeMessage> probe;
    std::optional<wire::RumorPush> push;
    std::optional<wire::RumorFeedback> feedback;

    [[nodiscard]] std::size_t bytes() const {
        std::size_t sum = kOverheadBytes;
        for (const wire::RumorItem& item : told) sum += wire::encoded_size(item);
        if (probe) {
            sum += std::visit([](const auto& p) { return wire::encoded_size(wire::Section(p)); },
                              *probe);
        }
        if (push) sum += wire::encoded_size(wire::Section(*push));
        if (feedback) sum += wire::encoded_size(wire::Section(*feedback));
        return sum;
    }
};

struct Actor {
    Membership membership;
    Swim swim;
    Rumors rumors;
    Instant stopped_until{};
    bool has_crashed = false;
    std::size_t bytes_sent = 0;
    std::vector<std::pair<Instant, MemberChange>> changes;

    Actor(MemberId self, const ProtocolConfig& config, std::uint64_t seed)
        : membership(record_of(self, 1), config),
          swim(self, config, seed),
          rumors(
              config, membership,
              [this](const RumorKey& key) { return membership.item_for(key.subject); }, seed + 1) {}
};

class Group {
public:
    Group(std::size_t count, const ProtocolConfig& config, std::uint64_t seed)
        : config_(config), random_(seed) {
        for (std::size_t at = 0; at < count; ++at) {
            actors_.push_back(std::make_unique<Actor>(MemberId(at + 1), config, random_.next()));
        }
        for (auto& actor : actors_) {
            for (const auto& other : actors_) {
                if (other == actor) continue;
                actor->membership.handle_record(now_, kNobody, other->membership.self_record());
                actor->swim.add(other->membership.self());
            }
            testing::drain(actor->membership);
        }
        for (std::size_t at = 0; at < count; ++at) wake(at, now_);
    }

    Actor& at(std::size_t index) { return *actors_[index]; }
    [[nodiscard]] Instant now() const { return now_; }
    void set_loss(double loss) { loss_ = loss; }
    void crash(std::size_t index) { at(index).has_crashed = true; }
    /// What arrives meanwhile waits in the member's socket; its timers fire late.
    void stop(std::size_t index, Duration duration) { at(index).stopped_until = now_ + duration; }

    /// The member has received a message from outside.
    void poke(std::size_t index) { settle(index); }

    void run_for(Duration duration) {
        const Instant end = now_ + duration;
        while (!events_.empty() && events_.top().at <= end) {
            const Event event = events_.top();
            events_.pop();
            now_ = event.at;
            Actor& actor = at(event.actor);
            if (actor.has_crashed) continue;
            if (actor.stopped_until > now_) {
                events_.push(
                    {actor.stopped_until, event.order, event.actor, event.from, event.message});
                continue;
            }
            deliver(actor, event);
            settle(event.actor);
        }
        now_ = end;
    }

    bool run_until(const std::function<bool()>& predicate, Duration limit) {
        const Instant end = now_ + limit;
        while (now_ < end) {
            if (predicate()) return true;
            run_for(5ms);
        }
        return predicate();
    }

    /// How many believe `subject` to be in `status`.
    std::size_t believers(std::size_t subject, wire::Status status) {
        const MemberId id = at(subject).membership.self();
        return static_cast<std::size_t>(std::ranges::count_if(actors_, [&](const auto& actor) {
            return !actor->has_crashed && actor->membership.self() != id &&
                   actor->membership.find(id)->status == status;
        }));
    }

    std::size_t deaths_declared() {
        std::size_t sum = 0;
        for (const auto& actor : actors_) sum += actor->membership.counters().deaths;
        return sum;
    }

private:
    struct Event {
        Instant at;
        std::uint64_t order;
        std::size_t actor;
        MemberId from;
        std::shared_ptr<const Message> message;  ///< None: a timer.
        bool operator<(const Event& other) const {
            return std::tie(at, order) > std::tie(other.at, other.order);
        }
    };

    std::size_t index_of(MemberId member) { return member.value() - 1; }

    void wake(std::size_t index, Instant when) {
        events_.push({std::max(when, now_), ++order_, index, kNobody, nullptr});
    }

    void send(std::size_t from, MemberId to, Message message) {
        Actor& sender = at(from);
        sender.bytes_sent += message.bytes();
        if (random_.chance(loss_)) return;
        const Duration delay = 400us + Duration(static_cast<Duration::rep>(random_.below(200'000)));
        events_.push({now_ + delay, ++order_, index_of(to), sender.membership.self(),
                      std::make_shared<const Message>(std::move(message))});
    }

    void deliver(Actor& actor, const Event& event) {
        if (!event.message) {
            actor.swim.advance(now_);
            actor.membership.advance(now_);
            actor.rumors.advance(now_);
            return;
        }
        const Message& message = *event.message;
        actor.membership.heard_from(now_, event.from);
        for (const auto& item : message.told) hear(actor, event.from, item);
        if (message.probe) actor.swim.handle(now_, event.from, *message.probe);
        if (message.feedback) actor.rumors.handle_feedback(event.from, *message.feedback);
        if (message.push) {
            std::uint64_t known = 0;
            for (std::size_t item = 0; item < message.push->items.size(); ++item) {
                if (!hear(actor, event.from, message.push->items[item])) known |= 1ULL << item;
            }
            settle_membership(index_of(actor.membership.self()));
            actor.rumors.handle_push(event.from, *message.push, known);
        }
    }

    bool hear(Actor& actor, MemberId from, const wire::RumorItem& item) {
        if (const auto* record = std::get_if<wire::SharedRecord>(&item)) {
            return actor.membership.handle_record(now_, from, *record);
        }
        return actor.membership.handle_accusation(now_, from, std::get<wire::Accusation>(item));
    }

    void settle_membership(std::size_t index) {
        Actor& actor = at(index);
        while (auto action = actor.membership.poll()) {
            if (const auto* change = std::get_if<Membership::Change>(&*action)) {
                actor.changes.emplace_back(now_, change->change);
                const MemberId member = change->change.member.record->member;
                const bool gone = change->change.member.status == wire::Status::dead ||
                                  change->change.member.status == wire::Status::left;
                if (gone)
                    actor.swim.remove(member);
                else
                    actor.swim.add(member);
            } else if (const auto* spread = std::get_if<Membership::Spread>(&*action)) {
                actor.rumors.add(now_, {RumorKey::Kind::member, spread->member});
            } else if (const auto* tell = std::get_if<Membership::Tell>(&*action)) {
                const auto item = actor.membership.item_for(tell->member);
                if (item) send(index, tell->to, {{*item}, {}, {}, {}});
            } else if (const auto* confirm = std::get_if<Membership::Confirm>(&*action)) {
                actor.swim.confirm(now_, confirm->member);
            } else if (std::holds_alternative<Membership::SelfRefuted>(*action)) {
                actor.swim.self_refuted(now_);
            }
        }
    }

    void settle(std::size_t index) {
        Actor& actor = at(index);
        settle_membership(index);
        while (auto action = actor.swim.poll()) {
            if (const auto* probe = std::get_if<Detector::SendProbe>(&*action)) {
                send(index, probe->to, {{}, probe->message, {}, {}});
            } else if (const auto* missed = std::get_if<Detector::Missed>(&*action)) {
                actor.membership.missed(now_, missed->member);
            } else if (const auto* confirmed = std::get_if<Detector::Confirmed>(&*action)) {
                actor.membership.confirmed(now_, confirmed->member, confirmed->is_alive);
            }
            settle_membership(index);
        }
        while (auto action = actor.rumors.poll()) {
            Message message;
            MemberId to;
            if (const auto* answer = std::get_if<Rumors::Answer>(&*action)) {
                to = answer->to;
                message.feedback = answer->feedback;
            } else {
                to = std::get<Rumors::Gossip>(*action).to;
            }
            message.push = actor.rumors.fill(to, 1100);
            if (message.push || message.feedback) send(index, to, std::move(message));
        }
        const Instant due =
            std::min({actor.swim.deadline(), actor.membership.deadline(), actor.rumors.deadline()});
        Instant& known = wake_at_[index];
        if (due != kNever && (due < known || known <= now_)) {
            known = due;
            wake(index, due);
        }
    }

    ProtocolConfig config_;
    Random random_;
    std::vector<std::unique_ptr<Actor>> actors_;
    std::priority_queue<Event> events_;
    std::map<std::size_t, Instant> wake_at_;
    Instant now_{};
    std::uint64_t order_ = 0;
    double loss_ = 0;
};

Duration quantile(std::vector<Duration> values, double q) {
    std::ranges::sort(values);
    return values[static_cast<std::size_t>(q * static_cast<double>(values.size() - 1))];
}

double milliseconds(Duration duration) {
    return static_cast<double>(duration.count()) / 1e6;
}

TEST(Detection, fast_a_crash_among_128_is_known_to_everybody_in_time_and_to_nobody_before) {
    const ProtocolConfig config = profile_config(Profile::fast, DetectorKind::swim);
    std::vector<Duration> everybody;
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        Group group(128, config, seed);
        group.run_for(1s + 7ms * static_cast<int>(seed));
        const Instant start = group.now();
        group.crash(5);
        const auto known_to = [&](std::size_t count) {
            return [&group, count] { return group.believers(5, wire::Status::dead) >= count; };
        };
        ASSERT_FALSE(group.run_until(known_to(1), config.probe_period)) << "seed " << seed;
        ASSERT_TRUE(group.run_until(known_to(127), 3s)) << "seed " << seed;
        everybody.push_back(group.now() - start);
    }
    const Duration median = quantile(everybody, 0.5);
    const Duration tail = quantile(everybody, 0.99);
    RecordProperty("median_ms", std::to_string(milliseconds(median)));
    RecordProperty("p99_ms", std::to_string(milliseconds(tail)));
    EXPECT_GE(median, 300ms) << "too fast to be true";
    EXPECT_LE(median, 800ms);
    EXPECT_LE(tail, 1500ms);
}

TEST(Detection, fast_an_idle_member_sends_what_its_pings_and_acks_cost) {
    Group group(128, profile_config(Profile::fast, DetectorKind::swim), 3);
    group.run_for(1s);
    std::size_t before = 0;
    for (std::size_t at = 0; at < 128; ++at) before += group.at(at).bytes_sent;
    group.run_for(10s);
    std::size_t sum = 0;
    for (std::size_t at = 0; at < 128; ++at) sum += group.at(at).bytes_sent;
    const double per_member = static_cast<double>(sum - before) / 128 / 10;
    RecordProperty("bytes_per_second", std::to_string(per_member));
    EXPECT_GE(per_member, 1000);
    EXPECT_LE(per_member, 2500);
}

TEST(Detection, messages_per_member_and_period_do_not_grow_with_the_group) {
    ProtocolConfig config = profile_config(Profile::lan, DetectorKind::swim);
    for (const std::size_t count : {16U, 128U, 512U}) {
        Group group(count, config, 5);
        group.run_for(2s);
        std::uint64_t before = 0;
        std::uint64_t after = 0;
        for (std::size_t at = 0; at < count; ++at) before += group.at(at).swim.counters().probes;
        group.run_for(20s);
        for (std::size_t at = 0; at < count; ++at) after += group.at(at).swim.counters().probes;
        const double per_period =
            static_cast<double>(after - before) / static_cast<double>(count) / 20;
        EXPECT_NEAR(per_period, 1.0, 0.05) << count;
    }
}

TEST(Detection, fast_a_member_that_is_stopped_for_150_ms_is_not_declared_dead) {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        for (const std::size_t count : {3U, 8U, 64U}) {
            Group group(count, profile_config(Profile::fast, DetectorKind::swim), seed);
            group.run_for(1s);
            for (int stall = 0; stall < 20; ++stall) {
                group.stop(static_cast<std::size_t>(stall) % count, 150ms);
                group.run_for(700ms + 13ms * stall);
            }
            EXPECT_EQ(group.deaths_declared(), 0U) << count << " members, seed " << seed;
        }
    }
}

TEST(Detection, lan_a_member_that_is_stopped_for_500_ms_is_not_even_suspected) {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        Group group(16, profile_config(Profile::lan, DetectorKind::swim), seed);
        group.run_for(3s);
        for (int stall = 0; stall < 20; ++stall) {
            group.stop(static_cast<std::size_t>(stall) % 16, 500ms);
            group.run_for(3s + 130ms * stall);
        }
        EXPECT_EQ(group.deaths_declared(), 0U);
        for (std::size_t at = 0; at < 16; ++at) {
            EXPECT_EQ(group.at(at).membership.counters().suspicions, 0U) << "seed " << seed;
        }
    }
}

TEST(Detection, a_member_that_slept_for_a_minute_accuses_nobody_and_is_taken_back) {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        Group group(16, profile_config(Profile::fast, DetectorKind::swim), seed);
        group.run_for(1s);
        group.stop(3, 60s);
        group.run_for(59s);
        EXPECT_EQ(group.believers(3, wire::Status::dead), 15U);
        const auto others_before = [&] {
            std::size_t sum = 0;
            for (std::size_t at = 0; at < 16; ++at) {
                if (at != 3) sum += group.believers(at, wire::Status::alive);
            }
            return sum;
        };
        EXPECT_TRUE(
            group.run_until([&] { return group.believers(3, wire::Status::alive) == 15; }, 3s))
            << "seed " << seed;
        EXPECT_EQ(group.at(3).membership.counters().deaths, 0U);
        EXPECT_EQ(others_before(), 15U * 15U);
    }
}

TEST(Detection, half_of_64_members_crash_at_once_and_the_rest_agrees_within_five_seconds) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        Group group(64, profile_config(Profile::fast, DetectorKind::swim), seed);
        group.run_for(1s);
        for (std::size_t at = 32; at < 64; ++at) group.crash(at);
        const auto all_agree = [&] {
            for (std::size_t at = 32; at < 64; ++at) {
                if (group.believers(at, wire::Status::dead) != 32) return false;
            }
            return true;
        };
        EXPECT_TRUE(group.run_until(all_agree, 5s)) << "seed " << seed;
        for (std::size_t at = 0; at < 32; ++at) {
            EXPECT_EQ(group.believers(at, wire::Status::alive), 31U);
            group.at(at).membership.check_invariants();
            group.at(at).swim.check_invariants();
            group.at(at).rumors.check_invariants();
        }
    }
}

std::size_t deaths_under_loss(std::uint8_t rumor_counter, bool last_chance) {
    ProtocolConfig config = profile_config(Profile::fast, DetectorKind::swim);
    config.rumor_counter = rumor_counter;
    config.last_chance_probe = last_chance;
    Group group(64, config, 1);
    group.set_loss(0.10);
    group.run_for(config.probe_period * 1000);
    return group.deaths_declared();
}

// What kills the living is a refutation that does not reach everybody. Rumors that stop too early
// (k = 2) show what the probe is worth without them.
TEST(Detection, the_last_chance_saves_the_living_where_rumors_do_not_reach_everybody) {
    EXPECT_EQ(deaths_under_loss(2, true), 0U);
    EXPECT_GE(deaths_under_loss(2, false), 5U);
    EXPECT_EQ(
        deaths_under_loss(profile_config(Profile::fast, DetectorKind::swim).rumor_counter, true),
        0U);
}

double residue_of(std::uint8_t counter) {
    const int runs = 100;
    double ignorant = 0;
    for (int run = 0; run < runs; ++run) {
        ProtocolConfig config = profile_config(Profile::fast, DetectorKind::swim);
        config.rumor_counter = counter;
        // No probes: rumors alone.
        config.probe_period = 1h;
        Group group(128, config, static_cast<std::uint64_t>(run + 1));
        Membership& publisher = group.at(7).membership;
        publisher.change_self(group.now(), *publisher.self_record());
        group.poke(7);
        group.run_for(10s);
        for (std::size_t at = 0; at < 128; ++at) {
            EXPECT_EQ(group.at(at).rumors.hot_count(), 0U);
            const Member* held = group.at(at).membership.find(publisher.self());
            if (held->incarnation != Incarnation(2)) ignorant += 1;
        }
    }
    return ignorant / runs / 127;
}

// Not synchronous rounds, so not the paper's numbers: measured here, and the reason for k = 4.
TEST(Detection, rumors_alone_miss_one_member_in_a_thousand) {
    const double usual =
        residue_of(profile_config(Profile::fast, DetectorKind::swim).rumor_counter);
    const double short_of_one = residue_of(3);
    EXPECT_LE(usual, 0.0015);
    EXPECT_GE(short_of_one, 0.003);
    EXPECT_LE(short_of_one, 0.015);
}

TEST(Detection, rumors_die_out_when_everybody_knows) {
    Group group(32, profile_config(Profile::fast, DetectorKind::swim), 9);
    group.run_for(1s);
    group.crash(0);
    group.run_for(5s);
    for (std::size_t at = 1; at < 32; ++at) EXPECT_EQ(group.at(at).rumors.hot_count(), 0U) << at;
}

}  // namespace
}  // namespace grapevine::protocol::detection_heavy_test
