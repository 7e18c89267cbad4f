// Hosts with and without a bridge. The machines of the old protocol exchange their real datagrams;
// a list of events stands for the native overlay. Copies arrive in a random order, some twice.
#include "overlay/gossiperl/bridge.hpp"

#include <deque>
#include <functional>
#include <gtest/gtest.h>
#include <set>
#include <utility>

#include "base/overloaded.hpp"
#include "base/random.hpp"
#include "support/seeds.hpp"
#include "wire/gossiperl/codec.hpp"

namespace grapevine::overlay::bridge_test {
namespace {

using namespace std::chrono_literals;
using namespace wire::gossiperl;
using grapevine::testing::for_each_seed;
using OldNode = gossiperl::Node;
using Source = EventOrigin::Source;

constexpr std::uint16_t kOldPort = 6666;
constexpr std::uint16_t kListenerPort = 5001;
constexpr WallTime kWall{1'700'000'000'000};
constexpr const char* kKey = "key";

enum class Port : std::uint8_t { old, native };
/// `unbridged` has both overlays without a bridge; `only_old` is like an original daemon.
enum class Kind : std::uint8_t { bridged, unbridged, only_old };

struct Host {
    Host(Kind host_kind, const GossiperlOverlay::Settings& settings, MemberId self)
        : kind(host_kind),
          address(settings.node.bind),
          old(settings, {{}, {}, self.value()}, Instant{}),
          port({kKey, {.own_name = "daemon", .own_port = 10'471}}, self, {}, Instant{}) {}

    Kind kind;
    Endpoint address;
    GossiperlOverlay old;
    ClientPort port;
    std::uint64_t sequence = 0;
};

class Hosts {
public:
    Hosts(const std::vector<Kind>& kinds, std::string type, std::uint64_t seed,
          bool is_local_delivery = false)
        : type_(std::move(type)), random_(seed) {
        for (const Kind kind : kinds) add(kind, is_local_delivery);
        for (std::size_t index = 0; index < hosts_.size(); ++index) {
            // Host 1 has moved all its listeners, so only its bridge asks for messages.
            if (index != 1) listen(index, Port::old);
            if (hosts_[index].kind != Kind::only_old) listen(index, Port::native);
        }
        for (; now_ < Instant{} + 16s; now_ += 2s) {
            for (std::size_t index = 0; index < hosts_.size(); ++index) {
                hosts_[index].old.advance(now_, kWall);
                drain(index);
            }
            settle();
        }
    }

    /// Who hears a message of a client, once for each copy: "0 old, 1 native".
    std::string hearers(std::size_t index, Port port) {
        heard_.clear();
        say(index, port, 5002, make_application(std::to_string(++messages_), type_, {1, 2}));
        return hearers();
    }
    std::string hearers_of_api(std::size_t index) {
        heard_.clear();
        publish(index, {Source::api, std::nullopt}, {1, 2});
        return hearers();
    }
    [[nodiscard]] std::size_t events() const { return events_; }

private:
    void add(Kind kind, bool is_local_delivery) {
        const auto number = static_cast<std::uint8_t>(hosts_.size() + 1);
        GossiperlOverlay::Settings old{kKey, {}};
        old.node.member_name = std::to_string(number);
        old.node.bind = Endpoint::v4(10, 0, 0, number, kOldPort);
        old.node.seeds = {Endpoint::v4(10, 0, 0, 1, kOldPort)};
        old.node.is_local_delivery = is_local_delivery;
        hosts_.emplace_back(kind, old, MemberId{number});
    }

    void listen(std::size_t index, Port port) {
        say(index, port, kListenerPort, {"d", Digest{"listener", kListenerPort, 0, "d", "s"}});
        say(index, port, kListenerPort, {"s", DigestSubscribe{"listener", 0, "s", {type_}, "s"}});
    }

    void say(std::size_t index, Port port, std::uint16_t from_port, const Letter& letter) {
        Host& host = hosts_[index];
        const Endpoint from = Endpoint::v4(127, 0, 0, 1, from_port);
        if (port == Port::old) {
            host.old.receive(now_, kWall, OldNode::Via::overlay, from, library_.seal(letter));
        } else {
            host.port.receive(now_, kWall, from, library_.seal(letter));
        }
        if (host.kind == Kind::bridged) host.old.set_bridge(host.port.sessions().event_types());
        drain(index);
    }

    void publish(std::size_t index, const EventOrigin& origin, const Bytes& payload) {
        ++events_;
        const protocol::Event event{{MemberId{index + 1}, Epoch{1}},
                                    EventSequence{++hosts_[index].sequence},
                                    kWall,
                                    topic_of_type(type_),
                                    std::make_shared<const Bytes>(payload)};
        pass(index, event, origin);
        for (std::size_t other = 0; other < hosts_.size(); ++other) {
            if (other == index || hosts_[other].kind == Kind::only_old) continue;
            under_way_.emplace_back([this, other, event] { pass(other, event, {}); });
        }
    }

    void pass(std::size_t index, const protocol::Event& event, const EventOrigin& origin) {
        Host& host = hosts_[index];
        pass_event(now_, event, origin, host.port,
                   host.kind == Kind::bridged ? &host.old : nullptr);
        drain(index);
    }

    void drain(std::size_t index) {
        Host& host = hosts_[index];
        std::vector<std::pair<Source, Bytes>> published;
        const auto drain_port = [&] {
            while (auto action = host.port.poll()) {
                if (const auto* sent = std::get_if<ClientPort::Transmit>(&*action)) {
                    hear(index, "native", sent->bytes);
                } else if (const auto* message = std::get_if<ClientPort::Publish>(&*action)) {
                    published.emplace_back(Source::native_client, message->payload);
                }
            }
        };
        drain_port();
        while (auto action = host.old.poll()) {
            std::visit(Overloaded{
                           [&](const GossiperlOverlay::Transmit& sent) { transmit(index, sent); },
                           [&](const OldNode::MessageSeen& seen) {
                               if (host.kind != Kind::bridged || seen.from.empty()) return;
                               host.port.deliver(now_, seen.letter);
                               drain_port();
                           },
                           [&](const OldNode::HandedOver& handed) {
                               published.emplace_back(
                                   Source::old_client,
                                   *std::get<Application>(handed.letter.message).payload);
                           },
                           [](const auto&) {},
                       },
                       std::as_const(*action));
        }
        for (const auto& [source, payload] : published) publish(index, {source, type_}, payload);
    }

    void transmit(std::size_t index, const GossiperlOverlay::Transmit& sent) {
        if (sent.to.is_loopback()) return hear(index, "old", sent.bytes);
        const auto carry = [&](std::size_t from, std::size_t to) {
            under_way_.emplace_back([this, from, to, bytes = sent.bytes] {
                hosts_[to].old.receive(now_, kWall, OldNode::Via::overlay, hosts_[from].address,
                                       bytes);
                drain(to);
            });
        };
        const std::size_t to = sent.to.ip.back() - 1U;
        carry(index, to);
        if (random_.below(4) == 0) carry(index, to);
        // An original passes messages on to other subscribers, by way of a third one also back.
        const bool is_message =
            std::holds_alternative<Application>(library_.open(sent.bytes).value().message);
        if (!is_message || hosts_[to].kind != Kind::only_old) return;
        for (std::size_t other = 0; other < hosts_.size(); ++other) carry(to, other);
    }

    void hear(std::size_t index, const std::string& port, const Bytes& datagram) {
        const Letter letter = library_.open(datagram).value();
        const auto* message = std::get_if<Application>(&letter.message);
        if (message == nullptr) return;
        EXPECT_EQ(message->type, type_);
        EXPECT_EQ(*message->payload, (Bytes{1, 2}));
        heard_.insert(std::to_string(index) + " " + port);
    }

    void settle() {
        for (int steps = 0; !under_way_.empty(); ++steps) {
            ASSERT_LT(steps, 1000) << "something circulates";
            std::swap(under_way_[random_.below(under_way_.size())], under_way_.back());
            const std::function<void()> arrive = std::move(under_way_.back());
            under_way_.pop_back();
            arrive();
        }
    }

    std::string hearers() {
        settle();
        std::string text;
        for (const std::string& hearer : heard_) text += (text.empty() ? "" : ", ") + hearer;
        return text;
    }

    std::string type_;
    Random random_;
    Instant now_{};
    OldEnvelopes library_{kKey, {}};
    std::deque<Host> hosts_;
    std::vector<std::function<void()>> under_way_;
    std::multiset<std::string> heard_;
    std::size_t messages_ = 0;
    std::size_t events_ = 0;
};

const std::vector<Kind> kMixed = {Kind::bridged, Kind::bridged, Kind::unbridged, Kind::only_old};

TEST(Bridge, a_client_of_a_bridged_host_reaches_both_ports_of_all_others_by_one_event) {
    for_each_seed(10, [](std::uint64_t seed) {
        Hosts hosts(kMixed, seed % 2 == 0 ? "order" : std::string(200, 'x'), seed);
        for (const Port port : {Port::old, Port::native}) {
            EXPECT_EQ(hosts.hearers(0, port), "1 native, 2 native, 2 old, 3 old");
            EXPECT_EQ(hosts.hearers(1, port), "0 native, 0 old, 2 native, 2 old, 3 old");
        }
        EXPECT_EQ(hosts.events(), 4U);
    });
}

TEST(Bridge, both_ports_of_a_bridged_host_hear_hosts_without_a_bridge) {
    for_each_seed(10, [](std::uint64_t seed) {
        Hosts hosts(kMixed, "order", seed);
        EXPECT_EQ(hosts.hearers(3, Port::old), "0 native, 0 old, 1 native, 2 old");
        EXPECT_EQ(hosts.hearers(2, Port::old), "0 native, 0 old, 1 native, 3 old");
        EXPECT_EQ(hosts.events(), 0U);
        EXPECT_EQ(hosts.hearers(2, Port::native), "0 native, 0 old, 1 native");
    });
}

TEST(Bridge, an_event_of_the_api_reaches_all_clients) {
    for_each_seed(10, [](std::uint64_t seed) {
        Hosts hosts(kMixed, "order", seed);
        EXPECT_EQ(hosts.hearers_of_api(0), "0 native, 0 old, 1 native, 2 native, 2 old, 3 old");
    });
}

TEST(Bridge, local_delivery_crosses_it_once) {
    Hosts hosts({Kind::bridged}, "order", 1, true);
    EXPECT_EQ(hosts.hearers(0, Port::old), "0 native, 0 old");
    // The native overlay has none, so its own clients do not hear each other.
    EXPECT_EQ(hosts.hearers(0, Port::native), "0 old");
}

}  // namespace
}  // namespace grapevine::overlay::bridge_test
