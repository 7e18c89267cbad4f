#include <algorithm>
#include <cstdlib>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <string>
#include <vector>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/net/udp_batches.hpp"
#include "runtime/net/udp_socket.hpp"
#include "runtime/testing.hpp"

namespace grapevine::runtime::udp_bulk_test {
namespace {

struct Station {
    Station(Loop& loop, std::string_view bind, bool is_for_bulk = true)
        : socket(UdpSocket::open(
                     loop, {.bind = Endpoint::parse(bind).value(), .is_for_bulk = is_for_bulk},
                     {[this](std::span<const Received> batch) { keep(batch); }, {}})
                     .value()) {}

    void keep(std::span<const Received> batch) {
        largest_batch = std::max(largest_batch, batch.size());
        for (const Received& one : batch) got.emplace_back(one.bytes.begin(), one.bytes.end());
        last = batch.back();
    }

    /// Queues numbered bulk datagrams, which `other` then expects.
    void queue(Station& other, std::size_t count, std::size_t size = 1000) {
        Endpoint to = target.value_or(other.socket.bound());
        to.port = other.socket.bound().port;
        for (std::size_t index = 0; index < count; ++index) {
            const std::string number = std::to_string(other.expected.size());
            Bytes bytes(number.begin(), number.end());
            bytes.resize(size);
            if (size <= kDatagramBytesMax) other.expected.push_back(bytes);
            socket.queue({.to = to, .bytes = bytes, .from = source, .is_bulk = true});
        }
    }

    bool deliver(Loop& loop, const Station& other) {
        socket.flush();
        run_until(loop, [&] { return other.got.size() >= other.expected.size(); });
        return other.got == other.expected;
    }

    /// Afterwards both sides use runs.
    void warm_up(Loop& loop, Station& other) {
        for (int round = 0; round < 2; ++round) {
            queue(other, 20);
            ASSERT_TRUE(deliver(loop, other));
        }
    }

    UdpSocket socket;
    Endpoint source;
    std::optional<Endpoint> target;
    std::vector<Bytes> expected;
    std::vector<Bytes> got;
    Received last;
    std::size_t largest_batch = 0;
};

TEST(UdpBulk, others_overtake_bulk_only_on_a_socket_for_bulk) {
    for (const bool is_for_bulk : {true, false}) {
        Loop loop;
        Station alice(loop, "127.0.0.1:0", is_for_bulk);
        Station bob(loop, "127.0.0.1:0");
        alice.queue(bob, 20);
        alice.socket.queue({bob.socket.bound(), {1}});
        EXPECT_EQ(alice.socket.waiting(), 21U);
        bob.expected.insert(is_for_bulk ? bob.expected.begin() : bob.expected.end(), Bytes{1});
        EXPECT_TRUE(alice.deliver(loop, bob));
    }
}

TEST(UdpBulk, runs_keep_the_sizes_and_receivers_of_their_datagrams) {
    for (const char* bind : {"127.0.0.1:0", "[::1]:0"}) {
        Loop loop;
        Station alice(loop, bind);
        Station bob(loop, bind);
        Station plain(loop, bind, false);
        alice.warm_up(loop, bob);
        for (const unsigned size : {1200U, 1201U, 900U, 0U, 1U, 1000U}) alice.queue(bob, 3, size);
        alice.queue(plain, 70);
        alice.queue(bob, 70, kDatagramBytesMax);
        EXPECT_TRUE(alice.deliver(loop, bob));
        EXPECT_TRUE(alice.deliver(loop, plain));
        EXPECT_EQ(bob.socket.counters().received_oversize, 3U);
        EXPECT_EQ(alice.socket.counters().sent, bob.got.size() + plain.got.size() + 3);
    }
}

TEST(UdpBulk, runs_for_several_wakes_arrive_in_portions_with_their_addresses) {
    for (const char* bind : {"0.0.0.0:0", "[::]:0"}) {
        Loop loop;
        Station alice(loop, bind);
        Station bob(loop, bind);
        alice.source = Endpoint::v4(127, 0, 0, 2, alice.socket.bound().port);
        alice.target = Endpoint::v4(127, 0, 0, 3, 0);
        alice.warm_up(loop, bob);
        alice.queue(bob, 3000, 30);
        EXPECT_TRUE(alice.deliver(loop, bob));
        EXPECT_EQ(bob.largest_batch, kBulkBatch) << "only GSO with GRO fills a portion";
        EXPECT_EQ(bob.last.from, alice.source);
        EXPECT_EQ(bob.last.to, alice.target);
    }
}

TEST(UdpBulk, runs_to_a_closed_port_do_not_swallow_those_to_others) {
    Loop loop;
    Station alice(loop, "127.0.0.1:0");
    Station bob(loop, "127.0.0.1:0");
    const Endpoint nobody = Station(loop, "127.0.0.1:0").socket.bound();
    alice.warm_up(loop, bob);
    for (int index = 0; index < 50; ++index) {
        alice.socket.queue({.to = nobody, .bytes = Bytes(1000), .is_bulk = true});
        if (index % 5 == 0) alice.queue(bob, 5);
    }
    EXPECT_TRUE(alice.deliver(loop, bob));
    EXPECT_TRUE(run_until(loop, [&] { return alice.socket.counters().unreachable > 0; }));
}

/// Runs in a network namespace of its own, and on one core, where loopback keeps the order.
class UdpBulkLineAsRoot : public ::testing::Test {
protected:
    void SetUp() override {
        is_inside_ = ::setns(home_.value(), CLONE_NEWNET) == 0 && ::unshare(CLONE_NEWNET) == 0;
        if (!is_inside_) GTEST_SKIP() << "cannot make a network namespace here";
        ASSERT_EQ(::sched_getaffinity(0, sizeof cores_, &cores_), 0);
        cpu_set_t one{};
        CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
        ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
        if (!shell("ip link set lo up && ip link add near up type veth peer name far && "
                   "tc qdisc add dev far root tbf rate 1mbit burst 3k limit 3k"))
            GTEST_SKIP() << "needs ip, tc, veth and tbf";
    }

    void TearDown() override {
        if (!is_inside_) return;
        EXPECT_EQ(::setns(home_.value(), CLONE_NEWNET), 0);
        EXPECT_EQ(::sched_setaffinity(0, sizeof cores_, &cores_), 0);
    }

    static bool shell(const char* command) { return std::system(command) == 0; }

private:
    FileDescriptor home_{::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)};
    cpu_set_t cores_{};
    bool is_inside_ = false;
};

TEST_F(UdpBulkLineAsRoot, a_path_that_needs_fragments_gets_all_datagrams) {
    ASSERT_TRUE(shell("ip link set lo mtu 900"));
    Loop loop;
    Station alice(loop, "127.0.0.1:0");
    Station bob(loop, "127.0.0.1:0");
    alice.warm_up(loop, bob);
    alice.queue(bob, 70);
    EXPECT_TRUE(alice.deliver(loop, bob));
    EXPECT_EQ(alice.socket.counters().send_failed, 0U);
}

TEST_F(UdpBulkLineAsRoot, a_probe_waits_behind_few_datagrams_on_a_thin_line) {
    ASSERT_TRUE(shell("tc qdisc add dev lo root tbf rate 10mbit burst 3k limit 1500k"));
    Loop loop;
    Station alice(loop, "127.0.0.1:0");
    Station bob(loop, "127.0.0.1:0");
    alice.queue(bob, 2000);
    ASSERT_TRUE(run_until(loop, [&] { return bob.got.size() >= 100; }));
    const std::ptrdiff_t before = std::ssize(bob.got);
    alice.socket.queue({bob.socket.bound(), {1}});
    alice.socket.flush();
    const auto probe = [&] { return std::ranges::find(bob.got, Bytes{1}); };
    ASSERT_TRUE(run_until(loop, [&] { return probe() != bob.got.end(); }));
    EXPECT_LT(probe() - bob.got.begin() - before, 200);
}

TEST_F(UdpBulkLineAsRoot, a_short_queue_of_the_interface_loses_and_reorders_nothing) {
    ASSERT_TRUE(shell("tc qdisc add dev lo root tbf rate 2mbit burst 3k limit 6k"));
    Loop loop;
    Station alice(loop, "127.0.0.1:0");
    Station bob(loop, "127.0.0.1:0");
    alice.queue(bob, 30);
    EXPECT_TRUE(alice.deliver(loop, bob));
}

TEST_F(UdpBulkLineAsRoot, a_dead_neighbour_does_not_stop_bulk_for_others) {
    // The kernel keeps its datagrams for longer than the test waits.
    ASSERT_TRUE(
        shell("ip link set far up && ip address add 10.77.0.1/24 dev near && "
              "ip ntable change name arp_cache dev near retrans 100000"));
    Loop loop;
    Station alice(loop, "0.0.0.0:0");
    Station bob(loop, "127.0.0.1:0");
    for (int index = 0; index < 200; ++index)
        alice.socket.queue(
            {.to = Endpoint::v4(10, 77, 0, 2, 9), .bytes = Bytes(1000), .is_bulk = true});
    alice.queue(bob, 100);
    EXPECT_TRUE(alice.deliver(loop, bob));
    EXPECT_EQ(alice.socket.counters().sent, 300U);
}

TEST_F(UdpBulkLineAsRoot, a_full_bulk_queue_drops_the_newest_and_still_takes_probes) {
    ASSERT_TRUE(shell("tc qdisc add dev lo root tbf rate 8kbit burst 3k limit 1500k"));
    for (const std::size_t size : {kDatagramBytesMax, std::size_t{4096}}) {
        Loop loop;
        Station alice(loop, "127.0.0.1:0");
        UdpSocket& socket = alice.socket;
        while (socket.counters().send_overflow == 0)
            socket.queue({.to = socket.bound(), .bytes = Bytes(size), .is_bulk = true});
        EXPECT_EQ(socket.waiting(), std::min(kSendQueueDatagramsMax, kSendQueueBytesMax / size));
        const std::uint64_t sent = socket.counters().sent;
        socket.queue({socket.bound(), {1}});
        socket.flush();
        EXPECT_EQ(socket.counters().sent, sent + 1);
    }
}

}  // namespace
}  // namespace grapevine::runtime::udp_bulk_test
