#include "sim/testing/group_world.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "sim/job_store.hpp"
#include "sim/testing.hpp"

namespace grapevine::sim {
namespace {

using Departure = protocol::Group::Departure;

Bytes payload_of_job(GroupWorld::JobNumber job, std::size_t bytes) {
    Bytes payload;
    Writer(payload).integer(job);
    Random random(job);
    while (payload.size() < bytes) payload.push_back(static_cast<std::uint8_t>(random.next()));
    return payload;
}

/// Gives the groups of a host one input.
template <typename Call>
auto with_groups(World& world, HostIndex host, Call call) {
    return world.command(host, "groups", [&](overlay::Overlay& overlay, Instant now) {
        return call(*overlay.node(now)->groups(now).operator->(), now);
    });
}

}  // namespace

GroupWorld::GroupWorld(WorldConfig config) : world(std::move(config)) {
    world.on_act([this](HostIndex host, const overlay::Overlay::Action& action) {
        if (const auto* const job = std::get_if<protocol::Assignment>(&action)) begin(host, *job);
    });
    world.on_deliver([this](HostIndex host, const protocol::Event& event) {
        if (event.topic != "order.new") return;
        const auto job = only_at_.find(JobLedger::number_in(*event.payload));
        if (job != only_at_.end() && job->second != host) only_at_.erase(job);
    });
}

// -- Workers --

std::size_t GroupWorld::hire(HostIndex host, Program program) {
    fates_[program.group];
    workers_.push_back({host, std::move(program)});
    serve(workers_.size() - 1);
    return workers_.size() - 1;
}

void GroupWorld::serve(std::size_t number) {
    Worker& worker = workers_[number];
    if (worker.has_ended) return;
    if (worker.id == protocol::WorkerId() && world.is_member(worker.host) &&
        !stopping_.contains(worker.host)) {
        worker.id = protocol::WorkerId(++last_id_);
        connect(worker);
    }
    report(worker);
    world.at(world.now() + std::chrono::seconds(2), [this, number] { serve(number); });
}

void GroupWorld::connect(Worker& worker) {
    std::vector<protocol::EventKey> claimed = worker.done;
    for (const protocol::FailedJob& job : worker.failed) claimed.push_back(job.id);
    for (const auto& [id, job] : worker.running) claimed.push_back(id);
    const auto put = with_groups(world, worker.host, [&](protocol::Groups& groups, Instant now) {
        return groups.put_worker(
            now, worker.id, {worker.program.group, kPattern},
            {worker.is_closing ? 0 : worker.program.slots, worker.program.timeout}, claimed);
    });
    if (!put) finding_ = describe(put.error());
}

void GroupWorld::report(Worker& worker) {
    if (worker.id == protocol::WorkerId()) return;
    const auto done = std::exchange(worker.done, {});
    const auto failed = std::exchange(worker.failed, {});
    with_groups(world, worker.host, [&](protocol::Groups& groups, Instant now) {
        return groups.answer(now, worker.id, done, failed);
    });
    if (!worker.is_closing || !worker.running.empty()) return;
    worker.has_ended = true;
    remove(worker, Departure::closed);
}

void GroupWorld::remove(Worker& worker, Departure departure) {
    const protocol::WorkerId id = std::exchange(worker.id, {});
    if (id == protocol::WorkerId()) return;
    with_groups(world, worker.host, [&](protocol::Groups& groups, Instant now) {
        groups.remove_worker(now, id, departure);
        return true;
    });
}

void GroupWorld::close(std::size_t worker) {
    workers_[worker].is_closing = true;
    if (workers_[worker].id != protocol::WorkerId()) connect(workers_[worker]);
    report(workers_[worker]);
}

void GroupWorld::kill(std::size_t worker) {
    Worker& killed = workers_[worker];
    killed.has_ended = true;
    for (const auto& [id, job] : killed.running) allow_start(fates_[killed.program.group][job]);
    remove(killed, Departure::lost);
}

void GroupWorld::begin(HostIndex host, const protocol::Assignment& assignment) {
    const auto worker = std::ranges::find(workers_, assignment.worker, &Worker::id);
    const Program& program = worker->program;
    const ByteView payload = assignment.job.event.front().payload;
    const JobNumber job = JobLedger::number_in(payload);
    Fate& fate = fates_[program.group][job];
    if (!std::ranges::equal(payload, payload_of_job(job, payload.size())))
        finding_ = fmt::format("job {} has another payload", job);
    if (job < deleted_before_) finding_ = fmt::format("the deleted job {} begins", job);
    if (!fate.may_begin && fate.excuses > 0) {
        --fate.excuses;
    } else if (!fate.may_begin && finding_.empty()) {
        finding_ = fmt::format("{}: job {} of {} begins on host {}, after host {} at {}",
                               seconds(world.now().time_since_epoch()), job, program.group, host,
                               fate.last_host, seconds(fate.begun_at.time_since_epoch()));
    }
    if (!program.timeout && worker->running.size() >= program.slots)
        finding_ = "a worker has more jobs than slots";
    const bool hangs = program.hangs && program.hangs(job, assignment.attempt);
    const bool fails = program.fails && program.fails(job, assignment.attempt);
    fate = {fate.begun + 1, fate.done,    assignment.attempt,       host,
            world.now(),    fate.done_at, hangs && program.timeout, fate.excuses,
            fate.was_split, assignment.id};
    worker->running[assignment.id] = job;
    if (hangs) return;
    const auto number = static_cast<std::size_t>(worker - workers_.begin());
    const Duration time =
        fails ? program.failure_time.value_or(program.job_time) : program.job_time;
    world.at(world.now() + time, [this, number, id = assignment.id, job, fails] {
        Worker& busy = workers_[number];
        if (busy.has_ended) return;
        if (busy.program.kills && busy.program.kills(job)) {
            kill(number);
            hire(busy.host, busy.program);
            return;
        }
        busy.running.erase(id);
        if (fails) {
            busy.failed.push_back({id, fmt::format("job {} is broken", job)});
        } else {
            busy.done.push_back(id);
        }
        Fate& ended = fates_[busy.program.group][job];
        if (fails) allow_start(ended);
        if (!fails && ended.done++ == 0) ended.done_at = world.now();
        report(busy);
    });
}

/// A job that runs on both sides of a partition can fail on both.
void GroupWorld::allow_start(Fate& fate) {
    if (std::exchange(fate.may_begin, true) && fate.was_split) ++fate.excuses;
}

// -- Publishers and faults --

void GroupWorld::declare(HostIndex host, const std::string& group) {
    fates_[group];
    const auto declared = with_groups(world, host, [&](protocol::Groups& groups, Instant now) {
        return groups.declare(now, {group, kPattern}, {});
    });
    if (!declared) finding_ = describe(declared.error());
}

void GroupWorld::retire(HostIndex host) {
    const auto retired = with_groups(world, host, [&](protocol::Groups& groups, Instant now) {
        return groups.retire(now, groups.all().begin()->first);
    });
    if (!retired) finding_ = describe(retired.error());
}

void GroupWorld::note_deletion() {
    for (; deleted_before_ < published_at_.size(); ++deleted_before_) lost_.insert(deleted_before_);
}

void GroupWorld::erase(HostIndex host, JobNumber job) {
    lost_.insert(job);
    with_groups(world, host, [&](protocol::Groups& groups, Instant now) {
        groups.at(groups.all().begin()->first).dispatcher().finish(now, fate(job).id);
        return true;
    });
}

bool GroupWorld::retry(HostIndex host, JobNumber job) {
    return with_groups(world, host, [&](protocol::Groups& groups, Instant now) {
        return groups.at(groups.all().begin()->first).dispatcher().retry_now(now, fate(job).id);
    });
}

GroupWorld::JobNumber GroupWorld::publish(HostIndex host, std::size_t bytes) {
    const JobNumber job = published_at_.size();
    published_at_.push_back(world.now());
    const auto room =
        world.overlay(host).node().groups().check_room(world.clock(host), "order.new");
    last_refusal_ = room ? std::nullopt : std::optional(room.error());
    if (!room) {
        lost_.insert(job);
        return job;
    }
    only_at_[job] = host;
    const auto sequence = world.publish(host, "order.new", payload_of_job(job, bytes));
    if (!sequence || !world.publish(host, "other", {1})) finding_ = "a publisher was refused";
    const wire::StreamId stream{world.member_of(host), world.overlay(host).node().bus().epoch()};
    if (sequence) ledger_.published(host, job, {stream, *sequence});
    return job;
}

bool GroupWorld::await_responses(HostIndex host, Duration limit) {
    const auto has_responses = [&] {
        ledger_.collect();
        return !ledger_.is_waiting(host);
    };
    return world.run_until(has_responses, limit, std::chrono::milliseconds(1));
}

void GroupWorld::flood(HostIndex host) {
    constexpr std::size_t kBytes = 12'000;
    for (std::size_t sent = 0; sent < 2 * world.config().protocol.retention_bytes; sent += kBytes) {
        if (!world.publish(host, "other", Bytes(kBytes))) finding_ = "a publisher was refused";
        world.run_for(std::chrono::milliseconds(10));
    }
}

void GroupWorld::stop(HostIndex host, Crash end) {
    stopping_.insert(host);
    for (Worker& worker : workers_) {
        if (worker.host == host) remove(worker, Departure::dismissed);
    }
    const auto is_handed_over = [&] {
        return world.command(host, "hand over", [](overlay::Overlay& overlay, Instant now) {
            overlay.node(now)->bus(now)->hand_over(now);
            overlay.node(now)->groups(now)->hand_over(now);
            return overlay.node().bus().is_handed_over() &&
                   overlay.node().groups().is_handed_over(now);
        });
    };
    world.run_until(is_handed_over, std::chrono::seconds(2), std::chrono::milliseconds(20));
    world.leave(host);
    world.run_for(std::chrono::milliseconds(300));
    with_groups(world, host, [](protocol::Groups& groups, Instant now) {
        groups.close(now);
        return true;
    });
    world.run_until([&] { return world.overlay(host).node().groups().is_stored(); },
                    std::chrono::seconds(1), std::chrono::milliseconds(20));
    ledger_.abandon(host);
    world.kill(host, end);
    stopping_.erase(host);
}

void GroupWorld::crash(HostIndex host, Crash crash) {
    const std::vector<JobNumber> unanswered = ledger_.abandon(host);
    // The only disk of a job is that of its publisher, until a standby has it too.
    if (crash == Crash::disk_lost && !world.overlay(host).settings().jobs.is_ephemeral) {
        for (const auto& [job, publisher] : only_at_) {
            if (publisher == host) lost_.insert(job);
        }
    }
    world.kill(host, crash);
    for (std::size_t number = 0; number < workers_.size(); ++number) {
        if (workers_[number].host != host) continue;
        workers_[number].id = {};
        if (crash != Crash::process) kill(number);
    }
    for (auto& [group, jobs] : fates_) {
        for (auto& [job, fate] : jobs) {
            if (fate.last_host == host && is_recent(fate)) allow_start(fate);
        }
    }
    for (const JobNumber job : unanswered) {
        if (only_at_.contains(job)) lost_.insert(job);
    }
    audit();
}

void GroupWorld::cut_power(Crash crash) {
    for (const HostIndex host : world.members()) {
        for (const JobNumber job : ledger_.abandon(host)) lost_.insert(job);
    }
    for (const HostIndex host : world.members()) this->crash(host, crash);
}

bool GroupWorld::is_done(const JobLedger::Entry& entry) const {
    const auto* const jobs = find_value(fates_, entry.first);
    const Fate* const fate = jobs != nullptr ? find_value(*jobs, entry.second) : nullptr;
    return fate != nullptr && fate->done > 0;
}

void GroupWorld::audit() {
    const std::set<JobLedger::Entry> stored = ledger_.stored();
    for (const JobLedger::Entry& entry : ledger_.accepted()) {
        if (is_done(entry) || stored.contains(entry) || lost_.contains(entry.second)) continue;
        finding_ = fmt::format("{}: the accepted job {} of {} is on no disk",
                               seconds(world.now().time_since_epoch()), entry.second, entry.first);
    }
}

void GroupWorld::excuse_partition() {
    for (auto& [group, jobs] : fates_) {
        // A finished job is in the backlog again if a crash has lost its answer.
        for (JobNumber job = 0; job < published_at_.size(); ++job) {
            Fate& fate = jobs[job];
            if (!is_recent(fate) && !fate.may_begin) continue;
            ++fate.excuses;
            fate.was_split = true;
        }
    }
}

bool GroupWorld::is_recent(const Fate& fate) const {
    return fate.done == 0 || world.now() < fate.done_at + spread_time;
}

// -- Results --

std::size_t GroupWorld::count_unfinished() const {
    std::size_t count = 0;
    for (const auto& [group, jobs] : fates_) {
        for (JobNumber job = 0; job < published_at_.size(); ++job) {
            if (!lost_.contains(job) && !is_done({group, job})) ++count;
        }
    }
    return count;
}

std::string GroupWorld::finish(Duration limit) {
    constexpr Duration kStep = std::chrono::milliseconds(500);
    if (!world.run_until([&] { return count_unfinished() == 0; }, limit, kStep))
        return fmt::format("{} jobs are lost; {}", count_unfinished(), finding_);
    world.run_for(protocol::GroupHosts::kSilence + std::chrono::seconds(10));
    for (const HostIndex host : world.members()) {
        for (const auto& [id, group] : world.overlay(host).node().groups().all()) {
            if (group->status(world.clock(host)).bytes > 0)
                return fmt::format("host {} keeps jobs", host);
        }
        for (const auto& [id, stored] : JobStore::load(world.disk(host)).groups) {
            const auto has_failures = [](const auto& each) {
                return !each.second.failures.empty();
            };
            if (stored.has_jobs() || std::ranges::any_of(stored.streams, has_failures))
                return fmt::format("the disk of host {} keeps jobs", host);
        }
    }
    return finding_ + violations_of(world);
}

Duration GroupWorld::slowest() const {
    Duration longest{};
    for (const auto& [group, jobs] : fates_) {
        for (const auto& [job, fate] : jobs)
            longest = std::max(longest, fate.done_at - published_at_[job]);
    }
    return longest;
}

const protocol::Group& GroupWorld::group(HostIndex host) const {
    return *world.overlay(host).node().groups().all().begin()->second;
}

// -- Scenarios --

namespace {

using std::chrono::milliseconds;

/// A few hosts with two groups, and one fault after the other under a flow of jobs.
class Weather {
public:
    explicit Weather(std::uint64_t seed,
                     std::size_t retention_bytes = protocol::ProtocolConfig().retention_bytes)
        : groups(config_of(seed, retention_bytes)) {}

    bool start() {
        if (!start_and_converge(world_)) return false;
        // The first host only publishes.
        for (HostIndex host = 1; host < world_.size(); ++host) staff(host);
        flow();
        return true;
    }
    void mild_fault() {
        const HostIndex host = pick_host();
        switch (random_.below(6)) {
            case 0:
                dismiss(host);
                world_.run_for(milliseconds(random_.below(3000)));
                return staff(host);
            case 1:
                for (const std::size_t worker : std::exchange(staff_[host], {}))
                    groups.kill(worker);
                return staff(host);
            case 2:
                return restart(host, Crash::process);
            case 3:
                return replace(host);
            case 4:
                return partition(milliseconds(random_.below(15'000)));
            default:
                for (int job = 0; job < 60; ++job) groups.publish(host);
        }
    }
    void harsh_fault() {
        if (random_.chance(0.3)) {
            groups.excuse_partition();
            return partition(std::chrono::seconds(45));
        }
        const HostIndex host = pick_host();
        const Crash crash = random_.chance(0.5) ? Crash::process : Crash::power;
        groups.crash(host, crash);
        world_.run_for(milliseconds(random_.chance(0.5) ? 500 : 45'000));
        world_.start(host);
        if (crash == Crash::process) return;
        staff_[host].clear();
        staff(host);
    }
    void disk_fault() {
        const HostIndex host = pick_host();
        switch (random_.below(4)) {
            case 0:
                groups.cut_power(random_.chance(0.5) ? Crash::torn : Crash::power);
                world_.start_all(milliseconds(random_.below(5000)));
                for (HostIndex each = 1; each < world_.size(); ++each) staff(each);
                staff_[0].clear();
                return world_.run_for(std::chrono::seconds(12));
            case 1:
                for (stopping_ = 0; stopping_ < world_.size(); ++stopping_) groups.stop(stopping_);
                stopping_ = kNoHost;
                world_.start_all(milliseconds(random_.below(5000)));
                return world_.run_for(std::chrono::seconds(12));
            case 2:
                world_.disk_faults(host) = {milliseconds(random_.below(6000)), random_.chance(0.5)};
                world_.run_for(std::chrono::seconds(10));
                world_.disk_faults(host) = {};
                return world_.run_for(std::chrono::seconds(6));
            default:
                for (int job = 0; job < 80; ++job) {
                    groups.publish(host, 5000);
                    world_.run_for(milliseconds(3));
                }
        }
    }
    void replace(HostIndex host) {
        dismiss(host);
        restart(host, Crash::disk_lost);
        staff(host);
    }
    void pause() {
        world_.run_until([&] { return world_.has_converged(); }, std::chrono::seconds(90));
        world_.run_for(milliseconds(2000 + random_.below(2000)));
    }
    std::string finish(Duration limit = std::chrono::seconds(120)) {
        is_flowing_ = false;
        return groups.finish(limit);
    }

    GroupWorld groups;
    bool has_failures = true;
    GroupWorld::JobNumber broken_before = 0;  ///< Every second job before this one always fails.

private:
    static WorldConfig config_of(std::uint64_t seed, std::size_t retention_bytes) {
        WorldConfig config = world_config(3 + seed % 3, protocol::Profile::lan, seed);
        config.protocol.retention_bytes = retention_bytes;
        config.network.loss = seed % 2 == 0 ? 0 : 0.05;
        config.network.duplicate = 0.02;
        return config;
    }
    HostIndex pick_host() { return static_cast<HostIndex>(random_.below(world_.size())); }
    void flow() {
        if (!is_flowing_) return;
        const HostIndex host = random_.chance(0.7) ? 0 : pick_host();
        if (world_.is_member(host) && host != stopping_)
            groups.publish(host, random_.chance(0.02) ? 5000 : 40);
        world_.at(world_.now() + milliseconds(random_.below(200)), [this] { flow(); });
    }
    void staff(HostIndex host) {
        const auto fails = [this](GroupWorld::JobNumber job, std::uint32_t attempt) {
            return (has_failures && job % 37 == 0 && attempt < 3) ||
                   (job < broken_before && job % 2 == 1);
        };
        const auto slots = static_cast<std::uint32_t>(1 + random_.below(3));
        staff_[host] = {
            groups.hire(
                host, {.slots = slots,
                       .job_time = milliseconds(150),
                       .fails = fails,
                       .failure_time = broken_before > 0 ? std::optional<Duration>(milliseconds(1))
                                                         : std::nullopt}),
            groups.hire(host, {.group = "auditors", .job_time = milliseconds(2)})};
    }
    void dismiss(HostIndex host) {
        for (const std::size_t worker : std::exchange(staff_[host], {})) {
            groups.close(worker);
            world_.run_until([&] { return groups.has_ended(worker); }, std::chrono::seconds(10));
        }
    }
    void restart(HostIndex host, Crash end) {
        stopping_ = host;
        groups.stop(host, end);
        world_.run_for(milliseconds(random_.below(3000)));
        world_.start(host);
        stopping_ = kNoHost;
    }
    void partition(Duration duration) {
        world_.partition(random_.chance(0.5) ? std::vector<HostIndex>{pick_host()}
                                             : std::vector<HostIndex>{0, 1});
        world_.run_for(duration);
        world_.heal();
    }

    World& world_ = groups.world;
    Random& random_ = world_.random();
    std::map<HostIndex, std::vector<std::size_t>> staff_;
    HostIndex stopping_ = kNoHost;
    bool is_flowing_ = true;
};

std::string groups_in_weather(std::uint64_t seed, double harsh_share) {
    Weather weather(seed);
    if (!weather.start()) return "the hosts do not converge";
    for (int fault = 0; fault < 10; ++fault) {
        weather.pause();
        weather.groups.world.random().chance(harsh_share) ? weather.harsh_fault()
                                                          : weather.mild_fault();
    }
    return weather.finish();
}

}  // namespace

std::string groups_in_mild_weather(std::uint64_t seed) {
    return groups_in_weather(seed, 0);
}

std::string groups_in_harsh_weather(std::uint64_t seed) {
    return groups_in_weather(seed, 0.4);
}

std::string groups_on_bad_disks(std::uint64_t seed) {
    Weather weather(seed, std::size_t{64} * 1024);
    World& world = weather.groups.world;
    // A lost note waits for the next round, and that for the next save.
    if (world.config().network.loss > 0) weather.groups.spread_time = std::chrono::seconds(2);
    if (!weather.start()) return "the hosts do not converge";
    for (int fault = 0; fault < 10; ++fault) {
        weather.pause();
        if (world.random().chance(0.6)) {
            weather.disk_fault();
        } else {
            world.random().chance(0.3) ? weather.harsh_fault() : weather.mild_fault();
        }
    }
    return weather.finish();
}

std::string parked_jobs_in_weather(std::uint64_t seed) {
    Weather weather(seed);
    World& world = weather.groups.world;
    if (world.config().network.loss > 0) weather.groups.spread_time = std::chrono::seconds(2);
    weather.broken_before = 300;
    if (!weather.start()) return "the hosts do not converge";
    weather.pause();
    while (weather.groups.publish(0) < weather.broken_before) world.run_for(milliseconds(1));
    world.run_for(std::chrono::seconds(40));
    for (int fault = 0; fault < 5; ++fault) {
        weather.pause();
        if (world.random().chance(0.25)) {
            weather.disk_fault();
        } else {
            world.random().chance(0.3) ? weather.harsh_fault() : weather.mild_fault();
        }
    }
    weather.pause();
    weather.broken_before = 0;
    return weather.finish(std::chrono::minutes(13));
}

std::string outage_of_a_provider(std::uint64_t seed) {
    GroupWorld groups(world_config(3, protocol::Profile::lan, seed));
    World& world = groups.world;
    if (!start_and_converge(world)) return "the hosts do not converge";
    bool is_down = true;
    for (const HostIndex host : {1U, 2U})
        groups.hire(host, {.slots = 4, .fails = [&](auto, auto) { return is_down; }});
    for (int job = 0; job < 20; ++job) groups.publish(0);
    world.run_for(std::chrono::minutes(15));
    is_down = false;
    groups.publish(0);
    return groups.finish(std::chrono::seconds(3));
}

std::string replaced_hosts(std::uint64_t seed) {
    Weather weather(seed);
    weather.has_failures = false;
    if (!weather.start()) return "the hosts do not converge";
    for (HostIndex host = 0; host < weather.groups.world.size(); ++host) {
        weather.pause();
        for (int job = 0; job < 20; ++job) weather.groups.publish(host);
        weather.replace(host);
    }
    if (std::string finding = weather.finish(); !finding.empty()) return finding;
    const Duration slowest = weather.groups.slowest();
    return slowest < std::chrono::seconds(20) ? ""
                                              : fmt::format("a job took {} s", seconds(slowest));
}

std::string restarts_with_a_backlog(std::uint64_t seed) {
    WorldConfig config = world_config(3, protocol::Profile::lan, seed);
    config.protocol.retention_bytes = 1U << 20U;
    GroupWorld groups(config);
    World& world = groups.world;
    if (!start_and_converge(world)) return "the hosts do not converge";
    groups.close(groups.hire(1, {}));
    world.run_for(std::chrono::seconds(2));
    for (int job = 0; job < 200; ++job) groups.publish(0, job % 50 == 0 ? 100'000 : 200);
    groups.flood(0);
    world.network().configure({.loss = 0.05});
    for (HostIndex host = 0; host < world.size(); ++host) {
        groups.stop(host, seed % 2 == 0 ? Crash::process : Crash::disk_lost);
        world.start(host);
        world.run_until([&] { return world.has_converged(); }, std::chrono::seconds(60));
        world.run_for(milliseconds(seed % 4 < 2 ? 0 : 2000));
    }
    groups.hire(2, {.slots = 4});
    return groups.finish();
}

std::string owner_restarts(std::uint64_t seed) {
    GroupWorld groups(world_config(4, protocol::Profile::lan, seed));
    World& world = groups.world;
    if (!start_and_converge(world)) return "the hosts do not converge";
    groups.hire(1, {.slots = 8, .job_time = std::chrono::seconds(20)});
    // Between two rounds, in which the owner would store its state and send it to a standby.
    world.run_for(milliseconds(2100));
    for (int job = 0; job < 16; ++job) groups.publish(0);
    world.run_for(milliseconds(20));
    // Only the host that runs the first jobs knows of them, and its notes are slow to arrive.
    groups.crash(0, Crash::process);
    world.clog(1, std::chrono::seconds(2));
    groups.hire(2, {.slots = 16});
    world.start(0);
    return groups.finish();
}

std::string holder_without_copies(std::uint64_t seed) {
    GroupWorld groups(world_config(3, protocol::Profile::lan, seed));
    World& world = groups.world;
    if (!start_and_converge(world)) return "the hosts do not converge";
    groups.hire(1, {});
    groups.hire(2, {});
    world.run_for(std::chrono::seconds(2));
    world.network().narrow(2, 600);
    for (int job = 0; job < 20; ++job) groups.publish(0, 900);
    const bool is_done =
        world.run_until([&] { return groups.count_unfinished() == 0; }, std::chrono::seconds(20));
    world.network().narrow(2, kDatagramBytesMax);
    return is_done ? groups.finish() : "jobs are lost, or wait for a host that lacks them";
}

}  // namespace grapevine::sim
