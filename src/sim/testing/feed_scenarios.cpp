#include "sim/testing/feed_scenarios.hpp"

#include <fmt/core.h>

#include "base/event_batch.hpp"
#include "sim/testing.hpp"

namespace grapevine::sim {
namespace feed_scenarios {
namespace {

using namespace std::chrono_literals;

const protocol::Events::Counters& counters_of(const World& world, HostIndex host) {
    return world.overlay(host).node().events().counters();
}

/// Names a host that has not delivered `count` events, or else the violations.
std::string finding_of(const World& world, std::uint64_t count) {
    for (HostIndex host = 0; host < world.size(); ++host) {
        const std::uint64_t delivered = counters_of(world, host).delivered;
        if (delivered != count) return fmt::format("m{} has {} of {}", host, delivered, count);
    }
    return violations_of(world);
}

}  // namespace
}  // namespace feed_scenarios

WorldConfig feed_world(Layout layout, std::uint64_t seed) {
    WorldConfig config = world_config(layout == Layout::star ? 5 : 9, protocol::Profile::lan, seed);
    if (layout == Layout::star) return config;
    config.has_feeds = [](HostIndex host) { return host % 3 != 2; };
    config.protocol.tree_root_degree = 2;
    config.protocol.tree_degree = 3;
    if (layout == Layout::channels) config.subscriber_topics = {kBusyTopic};
    if (layout == Layout::zones) {
        config.protocol.zone_label = "dc";
        config.protocol.zone_representatives = 2;
        config.labels = [](HostIndex host) {
            return std::vector<wire::Label>{{"dc", host < 4 ? "a" : "b"}};
        };
    }
    return config;
}

Bytes numbered_batch(std::size_t count, std::size_t bytes, std::uint64_t first) {
    Bytes batch;
    for (std::uint64_t number = first; number < first + count; ++number) {
        Bytes payload;
        Writer(payload).integer(number);
        payload.resize(bytes);
        append_batch_entry(batch, {kBusyTopic, payload});
    }
    return batch;
}

std::uint64_t publish_busily(World& world, HostIndex host, Duration duration) {
    using namespace std::chrono_literals;
    constexpr std::size_t kBatchEvents = 22;
    std::uint64_t count = 0;
    for (const Moment end = world.now() + duration; world.now() < end; count += kBatchEvents) {
        world.publish_batch(host, numbered_batch(kBatchEvents, 1800, count));
        world.run_for(10ms);
    }
    return count;
}

std::string relayed_feeds(std::uint64_t seed) {
    using namespace feed_scenarios;
    // Requests show a relay that keeps its runs only if nothing else causes them. Two things would:
    // datagrams of a batch in random order can exceed the events that a stream puts together at
    // once, and a tree that forms under a batch can cut off a branch for a while.
    WorldConfig config = feed_world(Layout::tree, seed);
    config.network.delay_mean = Duration::zero();
    World world(std::move(config));
    if (!start_and_converge(world)) return world.why_not_converged();
    std::uint64_t count = 0;
    for (; count < 5; ++count) {
        world.run_for(1s);
        world.publish_batch(0, numbered_batch(1, 8, count));
    }
    world.run_for(1s);
    count += publish_busily(world, 0, 300ms);
    const auto requested = [&world] {
        std::uint64_t sum = 0;
        for (HostIndex host = 0; host < world.size(); ++host)
            sum += counters_of(world, host).requested;
        return sum;
    };
    const std::uint64_t before = requested();
    const std::uint64_t later = publish_busily(world, 0, 300ms);
    count += later;
    world.run_for(3s);
    if (requested() > before)
        return fmt::format("{} fragments of {} events are requested", requested() - before, later);
    return finding_of(world, count);
}

std::string stalled_feeds(std::uint64_t seed) {
    using namespace feed_scenarios;
    World world(feed_world(Layout::star, seed));
    if (!start_and_converge(world)) return world.why_not_converged();
    world.run_for(5s);
    std::uint64_t count = publish_busily(world, 0, 200ms);
    if (world.overlay(0).node().feed_server().feed_count() != 4) return "a member has no feed";
    world.connections().stall(0, 1h);
    count += publish_busily(world, 0, 200ms);
    world.run_for(5s);
    return finding_of(world, count);
}

}  // namespace grapevine::sim
