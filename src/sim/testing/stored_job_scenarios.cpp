#include "sim/testing/stored_job_scenarios.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <fmt/core.h>

#include "protocol/groups/limits.hpp"
#include "sim/dice.hpp"
#include "sim/testing.hpp"
#include "sim/testing/group_world.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

constexpr const char* kNoConvergence = "the hosts do not converge";

/// Memory holds about 1,200 small jobs.
WorldConfig with_little_memory(std::size_t hosts, std::uint64_t seed) {
    WorldConfig config = world_config(hosts, protocol::Profile::lan, seed);
    config.protocol.retention_bytes = std::size_t{64} * 1024;
    return config;
}

bool start_with_group(GroupWorld& groups) {
    if (!start_and_converge(groups.world)) return false;
    groups.declare(0);
    groups.world.run_for(2s);
    return true;
}

void publish_jobs(GroupWorld& groups, HostIndex host, int count, std::size_t bytes = 40) {
    for (int job = 0; job < count; ++job) {
        groups.publish(host, bytes);
        groups.world.run_for(1ms + 1us * bytes / 2);
    }
}

}  // namespace

std::string power_cut_on_bad_disks(std::uint64_t seed) {
    GroupWorld groups(with_little_memory(1 + seed % 3, seed));
    World& world = groups.world;
    if (!start_with_group(groups)) return kNoConvergence;
    for (int cut = 0; cut < 3; ++cut) {
        publish_jobs(groups, 0, 40, 5000);
        for (HostIndex host = 0; host < world.size(); ++host)
            world.disk_faults(host) = {.delay_max = 2s, .is_full = world.random().chance(0.5)};
        // Memory fills when one commit ends, while later jobs wait for the next.
        for (int burst = 0; burst < 5; ++burst) {
            world.run_for(between(world.random(), 0s, 1s));
            publish_jobs(groups, 0, 20, 5000);
        }
        world.run_for(between(world.random(), 0s, 4s));
        groups.cut_power(world.random().chance(0.5) ? Crash::torn : Crash::power);
        for (HostIndex host = 0; host < world.size(); ++host) world.disk_faults(host) = {};
        if (!start_and_converge(world)) return kNoConvergence;
    }
    groups.hire(static_cast<HostIndex>(world.size() - 1), {.slots = 8, .job_time = 5ms});
    return groups.finish();
}

std::string pods_vanish(std::uint64_t seed) {
    WorldConfig config = with_little_memory(3, seed);
    config.adjust = [](HostIndex host, overlay::Settings& settings) {
        settings.jobs.is_ephemeral = host > 0;
    };
    config.network.loss = seed % 2 == 0 ? 0 : 0.05;
    GroupWorld groups(config);
    World& world = groups.world;
    if (!start_with_group(groups)) return kNoConvergence;
    for (int round = 0; round < 6; ++round) {
        const auto pod = static_cast<HostIndex>(1 + round % 2);
        if (round == 2) groups.crash(0, Crash::power);
        world.disk_faults(0).is_full = round == 4;
        publish_jobs(groups, pod, 30);
        // The last round ends before the responses, and the others show that these come.
        if (round < 5 && !groups.await_responses(pod, 5s)) return "a pod waits for too long";
        groups.crash(pod, Crash::disk_lost);
        world.disk_faults(0).is_full = false;
        if (!start_and_converge(world)) return kNoConvergence;
        world.run_for(15s);
    }
    groups.crash(1, Crash::disk_lost);
    groups.crash(2, Crash::disk_lost);
    groups.hire(0, {.slots = 8});
    return groups.finish();
}

std::string all_stop_in_turn(std::uint64_t seed) {
    GroupWorld groups(with_little_memory(5, seed));
    World& world = groups.world;
    if (!start_with_group(groups)) return kNoConvergence;
    for (HostIndex host = 1; host < world.size(); ++host) groups.hire(host, {.job_time = 200ms});
    publish_jobs(groups, 0, 300);
    for (HostIndex host = 0; host < world.size(); ++host) {
        world.run_for(between(world.random(), 0s, 2s));
        groups.stop(host);
    }
    for (HostIndex host = 0; host < world.size(); ++host) {
        world.run_for(between(world.random(), 0s, 5s));
        world.start(host);
    }
    return groups.finish();
}

std::string late_return(std::uint64_t seed) {
    GroupWorld groups(with_little_memory(3, seed));
    World& world = groups.world;
    if (!start_with_group(groups)) return kNoConvergence;
    publish_jobs(groups, 0, 100);
    world.run_for(2s);
    groups.crash(0, Crash::power);
    const bool is_backup = seed % 2 == 0;
    if (is_backup) {
        world.snapshot(0);
        world.start(0);
    }
    const std::size_t worker = groups.hire(1, {.slots = 4});
    if (std::string finding = groups.finish(); !finding.empty()) return finding;
    groups.close(worker);
    // New hosts would otherwise get the retained events, and then ask for their state.
    world.run_for(6min);
    for (const HostIndex host : {1U, 2U}) {
        groups.stop(host, Crash::disk_lost);
        world.start(host);
        world.run_for(20s);
    }
    if (is_backup) {
        groups.stop(0);
        if (!world.restore(0)) return "the backup is not restored";
    }
    groups.hire(0, {});
    world.start(0);
    return groups.finish();
}

std::string backlog_beyond_memory(std::uint64_t seed) {
    WorldConfig config = with_little_memory(4, seed);
    config.is_checked = false;
    config.network.loss = seed % 2 == 0 ? 0 : 0.02;
    GroupWorld groups(config);
    World& world = groups.world;
    if (!start_with_group(groups)) return kNoConvergence;
    constexpr int kJobs = 6000;
    std::size_t peak = 0;
    const auto watch_memory = [&] {
        for (const HostIndex host : world.members())
            peak = std::max(peak, groups.group(host).streams().totals().bytes);
        return groups.count_unfinished() == 0;
    };
    for (int part = 0; part < 20; ++part) {
        publish_jobs(groups, 0, kJobs / 20 - 1);
        publish_jobs(groups, 0, 1, 20'000);
        watch_memory();
    }
    world.run_for(2s);
    for (HostIndex host = 0; host < world.size(); ++host) groups.stop(host);
    if (!start_and_converge(world)) return kNoConvergence;
    world.run_for(10s);
    for (HostIndex host = 0; host < world.size(); ++host) {
        const std::uint64_t waiting = groups.group(host).status(world.clock(host)).waiting;
        if (waiting != kJobs) return fmt::format("host {} counts {} jobs", host, waiting);
    }
    if (seed % 4 >= 2) groups.crash(0, Crash::disk_lost);
    for (const HostIndex host : {2U, 3U}) groups.hire(host, {.slots = 16, .job_time = 5ms});
    world.run_until(watch_memory, 120s, 100ms);
    if (peak > 2 * kJobCacheRetentions * config.protocol.retention_bytes)
        return fmt::format("a host had {} bytes of jobs in memory", peak);
    return groups.finish();
}

std::string deletions_while_away(std::uint64_t seed) {
    enum class Deletion : std::uint8_t { retirement, events, map };
    const auto deletion = static_cast<Deletion>(seed % 3);
    const crypto::Identity signer = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{1});
    WorldConfig config = with_little_memory(3, seed);
    config.operators = {signer.public_key()};
    GroupWorld groups(config);
    World& world = groups.world;
    if (!start_with_group(groups)) return kNoConvergence;
    publish_jobs(groups, 0, 100, 5000);
    world.run_for(2s);
    groups.crash(0, Crash::power);
    world.run_for(2s);
    if (deletion == Deletion::retirement) {
        groups.retire(1);
    } else if (!world.wipe(1, deletion == Deletion::events ? "events" : "state", signer)) {
        return "the wipe is refused";
    }
    if (deletion != Deletion::map) groups.note_deletion();
    world.run_for(2s);
    groups.stop(2);
    world.start(2);
    world.run_for(3s);
    world.start(0);
    world.run_for(40s);
    const bool has_group = !world.overlay(1).node().groups().all().empty();
    if (has_group == (deletion == Deletion::retirement))
        return has_group ? "the retired group has returned" : "the group is gone";
    groups.hire(1, {.slots = 4});
    world.run_for(2s);
    publish_jobs(groups, 0, 10);
    return groups.finish();
}

}  // namespace grapevine::sim
