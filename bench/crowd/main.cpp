// Plays many hosts in the real wire format. bench/crowd.py starts it, in a network namespace in
// which all addresses of 10.64.0.0/16 are local.
//
//     crowd_hosts OVERLAY SECRET DAEMON HOSTS ZONES CONSUL_INSTANCES [OPERATOR_SECRET]
//
// The hosts join the daemon at the address DAEMON and register their instances. After that, each
// line of the input is a command of `Crowd::obey`. One line of JSON reports that the daemons have
// received the first registrations, and one more follows each command.

#include <chrono>
#include <fmt/ranges.h>
#include <sstream>
#include <string>
#include <unistd.h>
#include <vector>

#include "admission/messages.hpp"
#include "base/text.hpp"
#include "control/limits.hpp"
#include "crowd/courier.hpp"
#include "crowd/responder.hpp"
#include "crowd/services.hpp"
#include "daemon/operator_key.hpp"
#include "runtime/process/line_pipe.hpp"

namespace grapevine::crowd {
namespace {

namespace native = wire::native;

/// With the courier's window, this gives at most 3,200 datagrams of news a second.
constexpr Duration kTick = std::chrono::milliseconds(5);
constexpr Duration kHelloPause = std::chrono::milliseconds(100);
constexpr std::size_t kLineBytesMax = 100;
/// The courier's senders are in the first two groups, and must be in the daemons' zone.
constexpr std::size_t kHostsPerZoneMin = 2 * kGroupSize;
constexpr std::size_t kDeploysPerService = 20;

Bytes rumor(std::uint32_t number, wire::RumorItem item) {
    return native::encode({wire::RumorPush{number, {std::move(item)}}});
}

class Crowd {
public:
    Crowd(Setup setup, const Endpoint& daemon) : setup_(std::move(setup)), daemon_(daemon) {
        services_.reserve(setup_.host_count);
        for (std::size_t number = 0; number < setup_.host_count; ++number)
            services_.emplace_back(setup_, hosts_[number]);
    }

    void run() {
        runtime::LinePipe pipe(loop_.clock(), STDIN_FILENO, STDOUT_FILENO, kLineBytesMax);
        join();
        bool owes_report = true;
        for (;;) {
            loop_.run_for(kTick);
            courier_.advance(loop_.now());
            if (!courier_.is_idle()) continue;
            if (std::exchange(owes_report, false)) must(pipe.write(report()));
            const auto input = must(pipe.next(loop_.now()));
            if (input.kind == runtime::LinePipe::Input::Kind::end) return;
            if (input.kind != runtime::LinePipe::Input::Kind::line) continue;
            const Outcome<void> obeyed = obey(input.line);
            error_ = obeyed ? "" : describe(obeyed.error());
            owes_report = true;
        }
    }

private:
    void join() {
        while (!transport_.daemons().contains(daemon_) ||
               !transport_.daemons().at(daemon_).record) {
            transport_.say_hello(hosts_[0], daemon_);
            loop_.run_for(kHelloPause);
        }
        for (std::size_t number = 0; number < setup_.host_count; ++number)
            courier_.post([this, number] { return announce(hosts_[number]); });
        for (Services& each : services_) courier_.post([&each] { return each.register_all(); });
    }

    /// deploy N, flip N: so many hosts register an instance, or change their one of `everywhere`.
    /// kill N: so many hosts die, at most a third. revive: they all return. block, unblock: the
    /// network fails and returns. report: only reports. forget: empties the lists of the report.
    Outcome<void> obey(const std::string& line) {
        std::istringstream words(line);
        std::string verb;
        std::string argument;
        words >> verb >> argument;
        const auto count = parse_number<std::uint32_t>(argument.empty() ? "1" : argument);
        if (!count) return refuse(Refusal::Code::invalid, "the count is no whole number");
        if (verb == "block" || verb == "unblock") {
            transport_.is_blocked = verb == "block";
        } else if (verb == "forget") {
            transport_.contacts().clear();
            responder_.false_deaths().clear();
        } else if (verb == "report") {
            return {};
        } else if (transport_.is_blocked) {
            return refuse(Refusal::Code::conflict, "the network is blocked", "unblock it first");
        } else if (verb == "deploy" || verb == "flip") {
            for (std::size_t done = 0; done < *count; ++done) verb == "flip" ? flip() : deploy();
        } else if (verb == "kill") {
            kill(*count);
        } else if (verb == "revive") {
            revive();
        } else {
            return refuse(Refusal::Code::invalid, "there is no such command");
        }
        return {};
    }

    Packets announce(const Host& host) const {
        Packets packets;
        if (setup_.operator_key)
            packets =
                admission::encode_sections(native::SectionType::admission, {hosts_.pass_of(host)});
        packets.push_back(rumor(wire::kToldOnRequest, host.record()));
        return packets;
    }

    /// The first hosts of the groups take turns, because they never die.
    Services& writer(std::size_t turn) {
        return services_[turn % (setup_.host_count / kGroupSize) * kGroupSize];
    }

    void deploy() {
        courier_.post([this, turn = deploy_count_++] {
            return writer(turn).register_one(fmt::format("new-{}", turn / kDeploysPerService));
        });
    }

    /// Each second change ends the failure that the one before it began.
    void flip() {
        courier_.post([this, turn = flip_count_++] { return writer(turn / 2).flip(); });
    }

    void kill(std::size_t count) {
        for (std::size_t number = kGroupSize - 1; number < setup_.host_count && count > 0;
             number += kGroupSize) {
            if (!hosts_[number].is_up()) continue;
            hosts_[number].stop();
            --count;
            courier_.post([this, number] {
                const wire::MemberRecord& dead = *hosts_[number].record();
                const auto vote = [&](std::size_t voter) {
                    return hosts_[voter].vote_against(dead.member, dead.incarnation);
                };
                const wire::Accusation death{dead.member,
                                             dead.incarnation,
                                             wire::Status::dead,
                                             hosts_[number - 1].life().member,
                                             {vote(number - 1), vote(number - 2)}};
                return Packets{rumor(wire::kToldDirectly, death)};
            });
        }
    }

    void revive() {
        for (std::size_t number = 0; number < setup_.host_count; ++number) {
            if (hosts_[number].is_up()) continue;
            courier_.post([this, number] {
                hosts_[number].start();
                Packets packets = services_[number].repeat_statuses();
                packets.insert(packets.begin(),
                               rumor(wire::kToldDirectly, hosts_[number].record()));
                return packets;
            });
        }
    }

    /// `contacts_ms` has the time at which the first daemon first wrote to each host.
    std::string report() {
        std::size_t available = 0;
        for (const Services& each : services_) available += each.available_count();
        std::vector<std::int64_t> contacts_ms;
        for (const auto& [number, at] : transport_.contacts()[daemon_])
            contacts_ms.push_back((at - Instant()) / std::chrono::milliseconds(1));
        return fmt::format(
            R"({{"error": "{}", "available": {}, "false_deaths": {}, "contacts_ms": [{}], )"
            R"("history_bytes_max": {}}})",
            error_, available, responder_.false_deaths().size(), fmt::join(contacts_ms, ","),
            kHistoryBytesMax);
    }

    const Setup setup_;
    const Endpoint daemon_;
    runtime::Loop loop_;
    Hosts hosts_{setup_};
    std::vector<Services> services_;
    Transport transport_{loop_, setup_, hosts_,
                         [this](Host& host, Daemon& daemon, native::Decoded& decoded) {
                             responder_.receive(host, daemon, decoded);
                         }};
    Copies copies_{loop_, setup_, transport_, daemon_};
    Responder responder_{hosts_, transport_, copies_};
    Courier courier_{hosts_, transport_};
    std::size_t deploy_count_ = 0;
    std::size_t flip_count_ = 0;
    std::string error_;  ///< Of the last command.
};

Outcome<Setup> read_setup(const std::vector<std::string>& arguments) {
    if (arguments.size() != 6 && arguments.size() != 7)
        return refuse(Refusal::Code::invalid, "wrong arguments", "run bench/crowd.py");
    const auto hosts = parse_number<std::size_t>(arguments[3]);
    const auto zones = parse_number<std::size_t>(arguments[4]);
    const auto consul = parse_number<std::size_t>(arguments[5]);
    if (!hosts || !zones || !consul || *hosts > kMembersMax ||
        *hosts / kHostsPerZoneMin < std::max<std::size_t>(*zones, 1)) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("it plays at most {} hosts, and at least {} in each zone",
                                  kMembersMax, kHostsPerZoneMin));
    }
    const crypto::OverlayKey key{KeyId(1), must(crypto::parse_secret(arguments[1]))};
    Setup setup{must(crypto::KeyRing::make(arguments[0], {key})), *hosts, *zones, *consul};
    if (arguments.size() == 7) setup.operator_key = must(daemon::signer_of(arguments[6]));
    return setup;
}

}  // namespace
}  // namespace grapevine::crowd

int main(int count, char** words) {
    using namespace grapevine::crowd;
    const std::vector<std::string> arguments(words + 1, words + count);
    Setup setup = must(read_setup(arguments));
    Crowd(std::move(setup), must(grapevine::Endpoint::parse(arguments[2]))).run();
}
