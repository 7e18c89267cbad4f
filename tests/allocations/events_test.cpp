// A small event allocates no memory inside the machines, once their retention is full. This is a
// program of its own, because it counts every allocation of its process.

#include <cstdint>
#include <gtest/gtest.h>
#include <utility>
#include <variant>
#include <vector>

#include "allocation_count.hpp"
#include "overlay/overlay.hpp"
#include "overlay/testing.hpp"

namespace grapevine::overlay::allocations_test {
namespace {

using namespace std::chrono_literals;
using overlay::testing::address_of;

constexpr int kMembers = 8;
constexpr std::size_t kPayloadBytes = 64;
constexpr std::size_t kRetainedEvents = 40;
/// Enough to fill the retention and all lists that have a limit.
constexpr int kWarmUpEvents = 2000;
constexpr int kCountedEvents = 200;

/// What a number of events has caused.
struct Totals {
    std::uint64_t allocations = 0;  ///< Inside the overlays.
    std::uint64_t of_others = 0;    ///< Those of members other than the publisher.
    std::uint64_t deliveries = 0;
    std::uint64_t forwarded = 0;  ///< Datagrams that members other than the publisher sent.
};

/// Members that have joined. Time then stands still, so that only events cause work.
class Group {
public:
    /// A publisher sends its events to `root_degree` members.
    explicit Group(std::uint16_t root_degree) {
        wire_.adjust = [root_degree](protocol::ProtocolConfig& config) {
            config.tree_root_degree = root_degree;
            config.tree_degree = 4;
            config.event_gather = Duration::zero();
            config.retention_bytes =
                kRetainedEvents * (kPayloadBytes + protocol::kEventOverheadBytes);
        };
        wire_.add(0, {});
        for (int host = 1; host < kMembers; ++host) wire_.add(host, {to_string(address_of(0))});
        wire_.run_for(10s);
    }

    /// The first `publishers` members publish in turn.
    Totals publish(int events, int publishers, const std::string& topic = "topic") {
        totals_ = {};
        for (int event = 0; event < events; ++event) {
            const int publisher = event % publishers;
            Bytes payload(kPayloadBytes, static_cast<std::uint8_t>(event));
            input(publisher, [&](Overlay& overlay) {
                const Instant now = wire_.now();
                EXPECT_TRUE(overlay.node(now)->publish(now, {}, topic, std::move(payload)));
            });
            const std::size_t published = sent_.size();
            const std::uint64_t of_publishers = totals_.allocations;
            for (std::size_t at = 0; at < sent_.size(); ++at) {
                const testing::Datagram datagram = std::move(sent_[at]);
                input(datagram.to.ip.back(), [&](Overlay& overlay) {
                    overlay.receive(wire_.now(), datagram.from, datagram.bytes);
                });
            }
            totals_.of_others += totals_.allocations - of_publishers;
            totals_.forwarded += sent_.size() - published;
            sent_.clear();
        }
        return totals_;
    }

private:
    /// One turn of a driver.
    void input(int host, auto give) {
        Overlay& overlay = wire_.at(host);
        std::uint64_t before = allocation_count();
        give(overlay);
        while (auto action = overlay.poll()) {
            if (std::holds_alternative<Overlay::EventDelivered>(*action)) ++totals_.deliveries;
            auto* transmit = std::get_if<Overlay::Transmit>(&*action);
            if (transmit == nullptr) continue;
            totals_.allocations += allocation_count() - before;
            sent_.push_back({address_of(host), transmit->to, transmit->bytes});
            before = allocation_count();
            overlay.give_back(std::move(transmit->bytes));
        }
        EXPECT_NE(overlay.deadline(), kNever);
        totals_.allocations += allocation_count() - before;
    }

    testing::Wire wire_;
    std::vector<testing::Datagram> sent_;
    Totals totals_;
};

/// Returns the totals of the events that were counted.
Totals expect_no_allocation(std::uint16_t root_degree, int publishers) {
    Group group(root_degree);
    EXPECT_GT(group.publish(kWarmUpEvents, publishers).allocations, 0U) << "nothing is counted";
    const Totals totals = group.publish(kCountedEvents, publishers);
    EXPECT_EQ(totals.deliveries, std::uint64_t{kCountedEvents} * kMembers);
    EXPECT_EQ(totals.allocations, 0U);
    return totals;
}

TEST(Events, that_all_members_publish_allocate_nothing) {
    expect_no_allocation(kMembers, kMembers);
}

// Its datagrams get no answer, so it keeps them in case of a challenge.
TEST(Events, of_a_single_publisher_allocate_nothing) {
    expect_no_allocation(kMembers, 1);
}

TEST(Events, with_a_long_topic_allocate_nothing_at_their_receivers) {
    const std::string topic(40, 't');
    Group group(kMembers);
    group.publish(kWarmUpEvents, 1, topic);
    EXPECT_EQ(group.publish(kCountedEvents, 1, topic).of_others, 0U);
}

TEST(Events, that_members_forward_allocate_nothing) {
    EXPECT_GE(expect_no_allocation(2, kMembers).forwarded, std::uint64_t{kCountedEvents});
}

}  // namespace
}  // namespace grapevine::overlay::allocations_test
