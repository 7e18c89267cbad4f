#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/overloaded.hpp"
#include "protocol/events/events.hpp"
#include "protocol/machine.hpp"
#include "protocol/neighbours.hpp"
#include "protocol/network_testing.hpp"
#include "wire/size.hpp"

// Networks of `Events` machines.
namespace grapevine::protocol::test {

/// All members except `self`.
class FixedPeers final : public Peers {
public:
    void set(std::vector<MemberId> members) { members_ = std::move(members); }
    std::size_t peer_count() const override { return members_.size(); }
    std::vector<MemberId> pick(Random& random, std::size_t count,
                               MemberId except = kNobody) const override {
        std::vector<MemberId> chosen = members_;
        std::erase(chosen, except);
        random.shuffle(std::span(chosen));
        if (chosen.size() > count) chosen.resize(count);
        return chosen;
    }
    std::vector<MemberId> neighbours(std::size_t count) const override {
        return ring_neighbours(self, members_, count);
    }
    MemberId self{};

private:
    std::vector<MemberId> members_;
};

struct EventNode {
    struct Told {
        std::vector<SharedRun> events;
        std::vector<Events::Gap> gaps;
        /// The next sequence of each stream, to check that all events come once and in order.
        std::map<wire::StreamId, std::uint64_t> next;
        std::uint64_t disorder = 0;
        std::set<EventKey> flagged;  ///< Delivered before their dependencies.
        /// Time from publishing to delivery, for each delivered event.
        std::vector<Duration> took;
    };
    MemberId id;
    FixedPeers peers;
    std::unique_ptr<Events> events;
    Told told;
    bool is_up = true;

    Events& machine() { return *events; }
};

class EventNetwork final : public testing::Network<EventNode, wire::Section> {
public:
    using Node = EventNode;
    using Told = EventNode::Told;

    ProtocolConfig config;
    /// Whether this section is lost, in addition to `faults.loss`.
    std::function<bool(MemberId to, const wire::Section&)> is_lost =
        [](MemberId, const wire::Section&) { return false; };
    std::uint64_t bytes_sent = 0;
    std::uint64_t fragment_bytes_delivered = 0;  ///< Payload that arrived, including duplicates.
    std::uint64_t fragments_delivered = 0;
    std::uint64_t others_delivered = 0;  ///< Sections other than fragments.

    EventNetwork(std::size_t count, std::uint64_t seed, ProtocolConfig protocol = {})
        : Network(seed), config(std::move(protocol)) {
        for (std::size_t index = 0; index < count; ++index) add();
    }

    /// Adds a node that starts now. All others know it at once.
    Node& add(Events::Replay replay = Events::Replay::retained) {
        Node& node = *members_.emplace_back(std::make_unique<Node>());
        node.id = MemberId{members_.size()};
        node.peers.self = node.id;
        node.events =
            std::make_unique<Events>(node.id, Epoch{1}, config, node.peers, random.next(), replay);
        introduce(node);
        return node;
    }

    void crash(MemberId id) {
        at(id).is_up = false;
        refresh_peers();
        for (auto& other : members_) {
            if (!other->is_up) continue;
            other->events->peer_left(now(), id);
            settle(*other);
        }
    }

    /// Starts `id` again with an empty memory and the next epoch.
    void restart(MemberId id, Epoch epoch) {
        Node& node = at(id);
        node.is_up = true;
        node.told = {};
        node.events = std::make_unique<Events>(id, epoch, config, node.peers, random.next());
        introduce(node);
    }

    EventSequence publish(std::uint64_t id, std::string topic, Bytes payload,
                          PublishOptions options = {}) {
        Node& node = at(id);
        const auto sequence =
            node.events->publish(now(), WallTime{now().time_since_epoch().count()},
                                 std::move(topic), std::move(payload), std::move(options));
        assert(sequence.has_value());
        settle(node);
        return *sequence;
    }

    /// Anti-entropy as in a ping: two members compare their summaries.
    void compare(std::uint64_t a, std::uint64_t b) {
        if (at(a).events->summary() == at(b).events->summary()) return;
        at(a).events->peer_differs(now(), MemberId{b});
        settle(at(a));
    }

private:
    void refresh_peers() {
        for (auto& node : members_) {
            std::vector<MemberId> members;
            for (const auto& other : members_) {
                if (other->is_up && other->id != node->id) members.push_back(other->id);
            }
            node->peers.set(std::move(members));
        }
    }

    void introduce(Node& node) {
        refresh_peers();
        for (auto& other : members_) {
            if (other->id == node.id || !other->is_up) continue;
            other->events->peer_joined(now(), node.id);
            settle(*other);
            node.events->peer_joined(now(), other->id);
            settle(node);
        }
    }

    void deliver(Node& to, MemberId from, const wire::Section& section) override {
        if (const auto* fragment = std::get_if<wire::EventFragment>(&section)) {
            fragment_bytes_delivered += fragment->payload.size;
            ++fragments_delivered;
        } else {
            ++others_delivered;
        }
        to.events->handle(now(), from, section);
    }

    void settle(Node& node) override {
        drain(*node.events, Overloaded{
                                [&](const Events::Send& sent) {
                                    bytes_sent += wire::encoded_size(sent.section);
                                    if (!is_lost(sent.to, sent.section))
                                        send(node.id, sent.to, sent.section);
                                },
                                [&](const Events::Deliver& told) {
                                    const Run& event = *told.run;
                                    tell(node.told, event.stream, event.sequence.value(),
                                         event.entries.count);
                                    node.told.events.push_back(told.run);
                                    if (told.is_causal_unknown) {
                                        node.told.flagged.insert({event.stream, event.sequence});
                                    }
                                    const Instant published{Duration(event.published_at.unix_ms)};
                                    node.told.took.push_back(now() - published);
                                },
                                [&](const Events::Gap& gap) {
                                    tell(node.told, gap.stream, gap.first.value(),
                                         gap.last.value() - gap.first.value() + 1);
                                    node.told.gaps.push_back(gap);
                                },
                                [](const auto&) { assert(false && "it has no feeds"); },
                            });
        node.events->check_invariants();
    }

    static void tell(Told& told, wire::StreamId stream, std::uint64_t first, std::uint64_t count) {
        const auto [next, is_new] = told.next.try_emplace(stream, first);
        if (!is_new && next->second != first) ++told.disorder;
        next->second = first + count;
    }
};

}  // namespace grapevine::protocol::test
