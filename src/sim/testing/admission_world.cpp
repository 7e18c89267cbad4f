#include "sim/testing/admission_world.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "sim/testing.hpp"

namespace grapevine::sim {

using namespace std::chrono_literals;

AdmissionWorld::AdmissionWorld(std::uint64_t seed) : world(config_of(seed)) {
    world.on_act([this](HostIndex host, const overlay::Overlay::Action& action) {
        if (machines.at(host).daemon) machines.at(host).daemon->take(action);
    });
    world.network().on_datagram(std::bind_front(&AdmissionWorld::eavesdrop, this));
}

WorldConfig AdmissionWorld::config_of(std::uint64_t seed) {
    WorldConfig config = world_config(kHosts, protocol::Profile::lan, seed);
    config.seeds = kFounders;
    config.operators = {chief.public_key()};
    config.adjust = [this](HostIndex host, overlay::Settings& settings) {
        settings.ticket = machines.at(host).ticket;
        settings.operators = machines.at(host).operators.value_or(settings.operators);
    };
    return config;
}

void AdmissionWorld::start(HostIndex host) {
    if (world.is_up(host)) return;
    Machine& machine = machines.at(host);
    world.start(host);
    machine.daemon = std::make_unique<KeeperDriver>(world, host, machine.computer);
    machine.daemon->services().put({.id = "web", .name = "web", .port = 80}, {},
                                   [](const auto&) {});
}

void AdmissionWorld::kill(HostIndex host, Crash crash) {
    machines.at(host).daemon.reset();
    machines.at(host).has_enforced = false;
    world.kill(host, crash);
}

void AdmissionWorld::restart(HostIndex host, Crash crash) {
    kill(host, crash);
    start(host);
}

void AdmissionWorld::found() {
    for (HostIndex host = 0; host < kFounders; ++host) start(host);
    expect_group({0, 1, 2, 3});
}

void AdmissionWorld::enforce(std::vector<std::string> without) {
    order(0, {Action::role, {}, {"web", {"web*"}}});
    order(0, {Action::admit, {"*"}, {"web"}});
    order(0, {Action::enforce, std::move(without)});
}

void AdmissionWorld::order(HostIndex at, control::AdmissionOrder wanted) {
    const auto done = rule(world, at, chief, std::move(wanted));
    if (!done) expect(false, describe(done.error()));
}

void AdmissionWorld::expect(bool holds, const std::string& otherwise) {
    if (!holds && finding.empty())
        finding = fmt::format("{:.2f} s: {}", seconds(world.now().time_since_epoch()), otherwise);
}

bool AdmissionWorld::has_key(HostIndex host, std::string_view key) const {
    return world.state(host)
        .find(world.overlay(host).node().moment(world.clock(host)), key)
        .has_value();
}

// -- Checking --

void AdmissionWorld::run(Duration duration) {
    for (const Moment end = world.now() + duration; world.now() < end;) {
        world.run_until(std::min(end, world.now() + 100ms));
        for (const HostIndex host : world.members()) {
            const admission::Ledger& ledger = world.overlay(host).ledger();
            machines.at(host).has_enforced = ledger.is_enforced();
            for (const MemberId id : world.membership(host).ids())
                expect(id == world.member_of(host) || ledger.lets_in(id),
                       "a refused host is a member");
        }
    }
    expect(world.checkers().violations().empty(), violations_of(world));
}

void AdmissionWorld::eavesdrop(HostIndex from, HostIndex to, ByteView datagram) {
    namespace native = wire::native;
    const auto header = native::decode_header(datagram);
    if (!header || to >= kHosts || !world.is_up(from) || !world.is_up(to)) return;
    const overlay::Overlay& sender = world.overlay(from);
    if (!machines.at(from).has_enforced || !sender.ledger().is_enforced()) return;
    const wire::MemberRecord& receiver = *world.membership(to).self_record();
    if (header->kind == native::DatagramKind::paired)
        return expect(!sender.ledger().is_evicted(receiver.member), "an evicted host gets data");
    if (header->kind != native::DatagramKind::data) return;
    const auto key = make_ring(sender.settings(), sender.admin().rotation().ring())
                         .derive(header->key, header->sender, header->boot);
    Bytes plain;
    if (!key ||
        !crypto::Aead().open(*key, header->counter,
                             native::associated_data(datagram, receiver.member, receiver.boot),
                             native::sealed_body(datagram), plain))
        return;
    const auto read = native::decode(native::decode_data_body(plain).value().sections).value();
    expect(read.packet.empty() && read.admission.empty(), "the overlay's key opens data");
}

std::string AdmissionWorld::why_not(const Hosts& readers, const Hosts& hosts) {
    std::multiset<std::string> wanted;
    for (const HostIndex host : hosts)
        wanted.insert({fmt::format("m{}", host), fmt::format("web@m{}", host)});
    for (const HostIndex reader : readers) {
        std::multiset<std::string> seen;
        world.membership(reader).for_each([&](const protocol::Member& member) {
            if (member.is_present()) seen.insert(member.record->name);
        });
        KeeperDriver& daemon = *machines.at(reader).daemon;
        daemon.services().registry().catalogue().visit(
            daemon.now(), [&](const control::ServiceInstance& each) {
                seen.insert(fmt::format("{}@{}{}", each.name, each.host,
                                        is_available(each.status) ? "" : " (down)"));
            });
        if (seen != wanted)
            return fmt::format("m{} has {}, not {}", reader, fmt::join(seen, " "),
                               fmt::join(hosts, " "));
    }
    return {};
}

void AdmissionWorld::expect_group(const Hosts& hosts, Duration limit) {
    for (const Moment end = world.now() + limit;
         !why_not(hosts, hosts).empty() && world.now() < end;)
        run(100ms);
    const std::string wrong = why_not(hosts, hosts);
    expect(wrong.empty(), wrong);
}

void AdmissionWorld::expect_no_gap(const Hosts& hosts, Duration duration) {
    std::vector<std::uint64_t> indexes;
    const auto index_at = [this](HostIndex host) {
        return machines.at(host).daemon->services().registry().catalogue().index_of("web");
    };
    std::ranges::transform(hosts, std::back_inserter(indexes), index_at);
    expect_group(hosts, 0s);
    run(duration);
    expect_group(hosts, 0s);
    expect(std::ranges::equal(hosts, indexes, {}, index_at), "a list has changed for a moment");
}

}  // namespace grapevine::sim
