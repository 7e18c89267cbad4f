#include "sim/testing/feed_scenarios.hpp"

#include <fmt/core.h>

#include "base/event_batch.hpp"
#include "sim/testing.hpp"

namespace grapevine::sim {
namespace feed_scenarios {
namespace {

using namespace std::chrono_literals;

const protocol::Events::Counters& counters_of(const World& world, HostIndex host) {
    return world.overlay(host).node().bus().events().counters();
}

auto far_from(HostIndex host, Duration distance) {
    return [=](HostIndex from, HostIndex to) {
        return from == host || to == host ? distance : Duration();
    };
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

std::uint64_t publish_busily(World& world, HostIndex host, Duration duration, std::size_t times) {
    using namespace std::chrono_literals;
    const std::size_t batch_events = 22 * times;
    std::uint64_t count = 0;
    for (const Moment end = world.now() + duration; world.now() < end; count += batch_events) {
        world.publish_batch(host, numbered_batch(batch_events, 1800, count));
        world.run_for(10ms);
    }
    return count;
}

std::string relayed_feeds(std::uint64_t seed) {
    using namespace feed_scenarios;
    // Requests show a relay that keeps its runs only if nothing else causes them. Two things could:
    // datagrams of a batch in random order, and a tree that forms under a batch and cuts off a
    // branch for a while.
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
    if (world.overlay(0).node().bus().feed_server().feed_count() != 4)
        return "a member has no feed";
    world.connections().stall(0, 1h);
    count += publish_busily(world, 0, 200ms);
    world.run_for(5s);
    if (world.overlay(1).node().bus().feed_client().feed_count() > 0) return "a silent feed stays";
    return finding_of(world, count);
}

std::string slow_feeds(std::uint64_t seed) {
    using namespace feed_scenarios;
    constexpr HostIndex kHealthy = 1;
    constexpr HostIndex kFar = 2;
    World world(world_config(3, protocol::Profile::lan, seed));
    world.network().set_distances(far_from(kFar, 20ms));
    if (!start_and_converge(world)) return world.why_not_converged();
    world.run_for(5s);
    // Datagrams must fetch the backlog of the feed, while further events arrive with holes.
    if (seed % 2 == 0) world.network().set_inbound_loss(kFar, 0.01);
    Connections::Faults& faults = world.connections().faults();
    faults.only_host = kFar;
    if (seed % 3 == 0) faults.write_bytes_max = 1400;
    if (seed % 3 == 1) faults.bytes_per_second = 30'000;
    if (seed % 3 == 2) faults.bytes_per_second = 1'500'000;

    // 2.8 MB a second, for long enough that the first backoff ends and the second does not.
    constexpr Duration kStep = 10ms;
    constexpr std::uint64_t kStepEvents = 7;
    constexpr std::uint64_t kSteps = 1400;
    const Duration interval = world.config().protocol.frontier_interval;
    std::uint64_t count = 0;
    for (std::uint64_t step = 1; step <= kSteps; ++step) {
        for (; count < step * kStepEvents && world.publish_at(0) <= world.clock(0);
             count += kStepEvents)
            world.publish_batch(0, numbered_batch(kStepEvents, 4000, count));
        world.run_for(kStep);
        for (const HostIndex host : {kHealthy, kFar}) {
            const auto steps = step - counters_of(world, host).delivered / kStepEvents;
            if (static_cast<std::int64_t>(steps) * kStep > (host == kFar ? 3 : 2) * interval)
                return fmt::format("m{} is {} of {} batches behind", host, steps, step);
        }
    }
    world.run_for(1s);
    if (const auto yields = counters_of(world, kFar).feed_yields; yields != 2)
        return fmt::format("{} feeds have yielded, and not 2", yields);
    if (counters_of(world, kHealthy).feed_yields > 0) return "the healthy feed has yielded";
    if (counters_of(world, 0).pressure_heard > 0) return "the rate of a feed was reported";
    return finding_of(world, count);
}

std::string restart_before_a_backlog(std::uint64_t seed) {
    using namespace feed_scenarios;
    constexpr HostIndex kFar = 2;
    WorldConfig config = world_config(3, protocol::Profile::lan, seed);
    config.has_feeds = [](HostIndex) { return false; };
    config.network.link_capacity = 40;  // A thousand datagrams a second to the far host.
    World world(std::move(config));
    world.network().set_distances(far_from(kFar, 40ms));
    if (!start_and_converge(world)) return world.why_not_converged();
    world.run_for(5s);
    std::uint64_t count = 0;
    const auto publish = [&](std::size_t events, std::size_t bytes) {
        for (const std::uint64_t end = count + events; count < end; count += 20) {
            world.publish_batch(0, numbered_batch(20, bytes, count));
            world.run_for(2ms);
        }
    };
    std::uint64_t next = 0;
    std::string finding;
    world.on_deliver([&](HostIndex host, const protocol::Event& event) {
        if (host != kFar || !finding.empty()) return;
        const std::uint64_t number = *Reader(*event.payload).integer<std::uint64_t>("number");
        if (number != next++) finding = fmt::format("m2 gets {} in place of {}", number, next - 1);
    });
    world.on_act([&](HostIndex host, const overlay::Overlay::Action& action) {
        if (host == kFar && std::holds_alternative<overlay::Overlay::EventMark>(action))
            finding = "m2 gets a notice";
    });
    publish(6000, 900);
    const std::uint64_t old_count = count;
    const auto hand_over = [](overlay::Overlay& overlay, Instant now) {
        overlay.node(now)->bus(now)->hand_over(now);
        return overlay.node().bus().is_handed_over();
    };
    world.run_until([&] { return world.command(0, "hand_over", hand_over); }, 2s, 20ms);
    world.leave(0);
    world.kill(0, Crash::process);
    world.start(0);
    world.run_for(500ms);
    publish(kCausalWaitingMax + 20, 8);
    world.run_for(world.config().protocol.causal_patience);
    if (finding.empty() && next >= old_count) return "the old events came too soon for this test";
    world.run_until([&] { return next == count || !finding.empty(); }, 60s);
    if (!finding.empty()) return finding;
    return next == count ? violations_of(world) : fmt::format("m2 has {} of {}", next, count);
}

}  // namespace grapevine::sim
