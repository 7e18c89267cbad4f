#include "sim/year/episodes.hpp"

#include <algorithm>

#include "sim/dice.hpp"

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;
using State = Program::State;

constexpr HostIndex kDatabaseHost = 0;
constexpr HostIndex kProxyHost = 3;      ///< It has callers, and no programs.
constexpr HostIndex kSecondWebHost = 1;  ///< It also runs cache.
constexpr HostIndex kTemporary = Fleet::kHostsMax;
/// Until somebody notices an outage without a page: longer than Pager::kQuietAllowance.
constexpr Duration kUnnoticed = 200s;

HostIndex any_of(Fleet& fleet, const std::vector<HostIndex>& hosts) {
    return hosts[fleet.world().random().below(hosts.size())];
}

/// One of several hosts of the service, and not that of the database.
HostIndex any_server(Fleet& fleet, Service service) {
    std::vector<HostIndex> hosts = fleet.hosts_of(service);
    if (hosts.size() > 1) std::erase(hosts, kDatabaseHost);
    return any_of(fleet, hosts);
}

Service any_redundant(Fleet& fleet) {
    return fleet.world().random().chance(0.5) ? Service::web : Service::api;
}

void run_a_while(Fleet& fleet) {
    fleet.run(between(fleet.world().random(), 10s, 40s));
}

/// The repair comes after all alerts have had their time.
void wait_for_a_person(Fleet& fleet) {
    fleet.run(kUnnoticed);
    fleet.skip(10min);
    fleet.run(1s);
}

std::function<void(Judge&)> on(void (*play)(Fleet&)) {
    return [play](Judge& judge) { play(judge.fleet); };
}

// -- Ordinary work --

void roll_out(Fleet& fleet) {
    const Service service = any_redundant(fleet);
    for (const HostIndex host : fleet.hosts_of(service)) fleet.deploy(host, service);
}

void upgrade(Fleet& fleet) {
    for (HostIndex host = 0; host < fleet.size(); ++host) {
        fleet.stop_daemon(host);
        fleet.run(500ms);
        fleet.start_daemon(host);
        fleet.run(2s);
    }
}

void reboot(Fleet& fleet) {
    fleet.shut_down(any_server(fleet, Service::web));
    run_a_while(fleet);
}

void autoscale(Fleet& fleet) {
    const auto count =
        static_cast<HostIndex>(2 + fleet.world().random().below(Fleet::kTemporaryMax - 1));
    for (HostIndex host = kTemporary; host < kTemporary + count; ++host) fleet.install(host);
    run_a_while(fleet);
    for (HostIndex host = kTemporary; host < kTemporary + count; ++host) fleet.scrap(host);
}

// -- Real faults --

void crash(Fleet& fleet) {
    const Service service = any_redundant(fleet);
    fleet.break_program(any_server(fleet, service), service, State::stopped);
    run_a_while(fleet);
}

void hang(Fleet& fleet) {
    fleet.break_program(any_server(fleet, Service::web), Service::web, State::hanging);
    run_a_while(fleet);
}

void lose_power(Fleet& fleet) {
    fleet.cut_power(any_server(fleet, any_redundant(fleet)));
    run_a_while(fleet);
}

void lose_link(Fleet& fleet) {
    fleet.unplug(any_of(fleet, fleet.answering()));
    run_a_while(fleet);
}

void crash_database(Fleet& fleet) {
    fleet.break_program(kDatabaseHost, Service::db, State::stopped);
    wait_for_a_person(fleet);
}

void stop_database(Fleet& fleet) {
    fleet.stop_program(kDatabaseHost, Service::db);
    wait_for_a_person(fleet);
}

void forget_drains(Fleet& fleet) {
    for (const HostIndex host : fleet.hosts_of(Service::api)) fleet.drain(host, Service::api);
    wait_for_a_person(fleet);
}

void lose_rack(Fleet& fleet) {
    for (HostIndex host = fleet.size() - 2; host < fleet.size(); ++host) fleet.cut_power(host);
    run_a_while(fleet);
    fleet.skip(10min);
    fleet.run(1s);
}

void black_out(Fleet& fleet) {
    for (HostIndex host = 0; host < fleet.size(); ++host) fleet.cut_power(host);
    fleet.run(10s);
    for (HostIndex host = kDatabaseHost + 1; host < fleet.size(); ++host) fleet.boot(host);
    wait_for_a_person(fleet);
}

void lose_namesake(Fleet& fleet) {
    fleet.install(kTemporary, fleet.host(kDatabaseHost).name);
    run_a_while(fleet);
    fleet.cut_power(kDatabaseHost);
    wait_for_a_person(fleet);
    fleet.boot(kDatabaseHost);
    fleet.run(10s);
    fleet.retire(kTemporary);
}

void fail_all_checks(Fleet& fleet) {
    for (const HostIndex host : fleet.hosts_of(Service::web))
        fleet.break_program(host, Service::web, State::misjudged);
    run_a_while(fleet);
}

/// As when something that they all depend on comes and goes.
void flap_all(Fleet& fleet) {
    // web comes last, because it fails open.
    constexpr std::array kChoices = {Service::cache, Service::queue, Service::web};
    const Service service = *std::ranges::find_if(kChoices, [&](Service each) {
        return fleet.plan(each).has_check(control::CheckType::http);
    });
    // The default check notices each phase, and a working phase is twice the allowance of a return.
    for (int round = 0; round < 6; ++round) {
        for (const HostIndex host : fleet.hosts_of(service))
            fleet.break_program(host, service, State::sick);
        fleet.run(4s);
        for (const HostIndex host : fleet.hosts_of(service)) fleet.mend_program(host, service);
        fleet.run(2 * kFaultAllowance);
    }
}

void block_a_port(Fleet& fleet) {
    // Only a port that has accepted before can page, and no caller has asked in the skipped time.
    run_a_while(fleet);
    const Service service = fleet.world().random().chance(0.5) ? Service::db : any_redundant(fleet);
    fleet.block_port(any_server(fleet, service), service);
    fleet.run(kUnnoticed);
}

// -- Trouble of Grapevine alone --

void block_gossip(Fleet& fleet) {
    fleet.block_gossip(kProxyHost);
    wait_for_a_person(fleet);
}

void fail_to_join(Fleet& fleet) {
    fleet.install(kTemporary);
    fleet.block_gossip(kTemporary);
    run_a_while(fleet);
    fleet.repair();
    fleet.run(30s);
    fleet.retire(kTemporary);
}

void pause_often(Fleet& fleet) {
    for (int pause = 0; pause < 5; ++pause) {
        fleet.pause_daemon(kDatabaseHost, 1500ms);
        fleet.run(5s);
    }
}

void hang_daemons(Fleet& fleet) {
    for (const HostIndex host : fleet.hosts_of(any_redundant(fleet))) fleet.pause_daemon(host, 20s);
    fleet.run(20s);
}

void kill_daemon(Fleet& fleet) {
    fleet.kill_daemon(any_of(fleet, fleet.answering()));
    fleet.run(2s);
}

void restart_callers(Fleet& fleet) {
    for (const auto end : {&Fleet::stop_daemon, &Fleet::kill_daemon}) {
        fleet.run(5s);
        const auto host = static_cast<HostIndex>(fleet.world().random().below(kProxyHost + 1));
        fleet.host(host).is_restarting = true;
        (fleet.*end)(host);
        fleet.run(Fleet::kStep);
        fleet.start_daemon(host);
        fleet.run(5s);
    }
}

void mistype(Fleet& fleet) {
    fleet.stop_daemon(kDatabaseHost);
    fleet.run(30s);
    wait_for_a_person(fleet);
}

void crash_unwatched(Fleet& fleet) {
    const HostIndex host = any_server(fleet, Service::api);
    fleet.stop_daemon(host);
    fleet.break_program(host, Service::api, State::stopped);
    fleet.run(5s);
    fleet.start_daemon(host);
    run_a_while(fleet);
}

void deploy_past_a_reader(Fleet& fleet) {
    fleet.pause_daemon(kProxyHost, 10s);
    fleet.run(2s);
    deploy_one(fleet);
}

void fill_disk(Fleet& fleet) {
    fleet.fill_disk(kDatabaseHost);
    fleet.break_program(kDatabaseHost, Service::db, State::stopped);
    fleet.run(1s);
    fleet.start_program(kDatabaseHost, Service::db);
    wait_for_a_person(fleet);
}

// -- Two faults at once --

/// A daemon or its gossip fails. Within that time a server of the same service really does.
void fail_twice(Fleet& fleet) {
    Random& random = fleet.world().random();
    const Service service = any_redundant(fleet);
    const std::vector<HostIndex> servers = fleet.hosts_of(service);
    const std::array<std::function<void()>, 4> troubles{[&] { fleet.block_gossip(kProxyHost); },
                                                        [&] {
                                                            for (const HostIndex host : servers)
                                                                fleet.block_gossip(host);
                                                        },
                                                        [&] {
                                                            for (const HostIndex host : servers)
                                                                fleet.pause_daemon(host, 30s);
                                                        },
                                                        [&] {
                                                            for (const HostIndex host : servers)
                                                                fleet.stop_daemon(host);
                                                        }};
    troubles.at(random.below(troubles.size()))();
    fleet.run(between(random, 5s, 20s));
    const HostIndex victim = any_server(fleet, service);
    if (random.chance(0.5)) {
        fleet.cut_power(victim);
    } else {
        fleet.break_program(victim, service, State::stopped);
    }
    fleet.run(15s);
}

void deploy_past_a_firewall(Fleet& fleet) {
    fleet.block_gossip(kProxyHost);
    fleet.run(between(fleet.world().random(), 0s, 10s));
    deploy_one(fleet);
}

void restart_behind_a_firewall(Fleet& fleet) {
    fleet.block_gossip(kProxyHost);
    fleet.run(between(fleet.world().random(), 0s, 10s));
    fleet.kill_daemon(kProxyHost);
    fleet.start_daemon(kProxyHost);
    fleet.run(20s);
}

void freeze_most(Fleet& fleet) {
    std::vector<HostIndex> hosts = fleet.hosts_of(Service::web);
    std::erase(hosts, kDatabaseHost);
    for (const HostIndex host : hosts) fleet.freeze(host, 30s);
    fleet.run(30s);
}

void overload_all(Fleet& fleet) {
    // web would fail open.
    if (!fleet.plan(Service::cache).has_check(control::CheckType::http)) return;
    for (const HostIndex host : fleet.hosts_of(Service::cache))
        fleet.break_program(host, Service::cache, State::busy);
    fleet.run(20s);
}

void reuse_address(Fleet& fleet) {
    fleet.terminate(kDatabaseHost);
    fleet.run(between(fleet.world().random(), 10s, 30s));
    fleet.reuse_address(kDatabaseHost);
    fleet.run(10s);
    // What a caller's daemon has seen must outlast it.
    fleet.kill_daemon(kProxyHost);
    fleet.start_daemon(kProxyHost);
    fleet.run(10s);
}

void reuse_port(Fleet& fleet) {
    const Service service = any_redundant(fleet);
    const HostIndex host = any_server(fleet, service);
    fleet.stop_daemon(host);
    fleet.run(1s);
    fleet.break_program(host, service, State::stopped);
    fleet.run(7s);
    fleet.reuse_port(host, service);
    run_a_while(fleet);
}

// -- Outages that must page under their own name --

void lose_second_service(Fleet& fleet) {
    fleet.cut_power(kDatabaseHost);
    fleet.run(70s);
    for (const HostIndex host : fleet.hosts_of(Service::web)) {
        if (host != kDatabaseHost) fleet.break_program(host, Service::web, State::stopped);
    }
    fleet.run(kUnnoticed);
}

void break_one_link(Fleet& fleet) {
    fleet.tell("the link between the proxy and the database breaks");
    fleet.links().add({Links::Fault::Kind::cut, {kProxyHost}, {kDatabaseHost}});
    fleet.run(kUnnoticed);
}

void freeze_database(Fleet& fleet) {
    fleet.freeze(kDatabaseHost, kUnnoticed);
    fleet.run(kUnnoticed);
}

void split_off_two(Fleet& fleet) {
    fleet.tell("the proxy and a server are split from the others");
    fleet.links().add({Links::Fault::Kind::cut, {kProxyHost, kSecondWebHost}});
    fleet.run(kUnnoticed);
}

}  // namespace

void deploy_one(Fleet& fleet) {
    const Service service = any_redundant(fleet);
    fleet.deploy(any_server(fleet, service), service);
}

Episode growth_to(HostIndex size) {
    // The first host is alone for a night, and rightly reports that its other seeds do not answer.
    return {"hosts are added", size == 1 ? Need::person : Need::nobody, [size](Judge& judge) {
                while (judge.fleet.size() < size) {
                    judge.fleet.grow();
                    judge.fleet.run(1s);
                }
            }};
}

Episode days_off() {
    return {"a host is off for days", Need::person, [](Judge& judge) {
                judge.fleet.cut_power(judge.fleet.size() - 1);
                for (int half_day = 0; half_day < 6; ++half_day) {
                    judge.fleet.run(7s);
                    judge.fleet.skip(12h);
                }
            }};
}

Episode replacement_of_all() {
    return {"all hosts are replaced", Need::nobody, [](Judge& judge) {
                Fleet& fleet = judge.fleet;
                for (HostIndex host = 0; host < fleet.size(); ++host) {
                    const std::string name =
                        fleet.world().random().chance(0.5) ? fleet.host(host).name : "";
                    fleet.retire(host);
                    fleet.install(host, name);
                    fleet.run(4s);
                }
            }};
}

std::vector<Episode> episodes() {
    using enum Need;
    return {
        {"a version is rolled out", nobody, on(roll_out)},
        {"the daemons are upgraded", nobody, on(upgrade)},
        {"a host reboots", nobody, on(reboot)},
        {"an autoscaler adds and ends hosts", nobody, on(autoscale)},
        {"the key is rotated", nobody, [](Judge& judge) { judge.writers.rotate(); }},
        {"a host misses a wipe", nobody, [](Judge& judge) { judge.writers.wipe(); }},
        {"a program crashes", nobody, on(crash)},
        {"a program hangs", nobody, on(hang)},
        {"a host loses power", nobody, on(lose_power)},
        {"a host loses its link", nobody, on(lose_link)},
        days_off(),
        {"the only database crashes", person, on(crash_database)},
        {"the only database is stopped", person, on(stop_database)},
        {"all instances stay drained", person, on(forget_drains)},
        {"a rack loses power", person, on(lose_rack)},
        {"one host stays off after a blackout", person, on(black_out)},
        {"a host with a namesake dies", person, on(lose_namesake)},
        {"all checks of a working service fail", nobody, on(fail_all_checks)},
        {"a firewall drops a proxy's gossip", person, on(block_gossip)},
        {"a new host cannot reach its seeds", person, on(fail_to_join)},
        {"the database's daemon pauses", nobody, on(pause_often)},
        {"the servers' daemons hang", nobody, on(hang_daemons)},
        {"a daemon crashes", nobody, on(kill_daemon)},
        {"a caller's daemon restarts", nobody, on(restart_callers)},
        {"the database's daemon stays stopped", person, on(mistype)},
        {"a program ends while its daemon restarts", nobody, on(crash_unwatched),
         Faults::overlapping},
        {"a reader's daemon hangs during a deploy", nobody, on(deploy_past_a_reader)},
        {"the database restarts on a full disk", person, on(fill_disk), Faults::overlapping},
        {"a server fails while daemons are silent", person, on(fail_twice), Faults::overlapping},
        {"a proxy's gossip is dropped during a deploy", person, on(deploy_past_a_firewall)},
        {"a proxy's daemon restarts without gossip", person, on(restart_behind_a_firewall),
         Faults::overlapping},
        {"most servers freeze", person, on(freeze_most)},
        {"all instances are busy", nobody, on(overload_all)},
        {"another machine gets the database's address", person, on(reuse_address),
         Faults::overlapping},
        {"another program takes a port", person, on(reuse_port), Faults::overlapping},
    };
}

std::vector<Episode> long_episodes() {
    using enum Need;
    return {
        {"a second service fails during an outage", person, on(lose_second_service),
         Faults::overlapping},
        {"one link breaks", person, on(break_one_link)},
        {"the database's machine freezes", person, on(freeze_database)},
        {"two hosts are split from the others", person, on(split_off_two)},
        {"all instances flap", person, on(flap_all)},
        {"a firewall blocks a port", person, on(block_a_port)},
    };
}

}  // namespace grapevine::sim::year
