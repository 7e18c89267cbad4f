#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "overlay/services.hpp"
#include "sim/dice.hpp"
#include "sim/testing/service_scenarios.hpp"
#include "sim/testing/service_world.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

class ServiceChaos {
public:
    explicit ServiceChaos(std::uint64_t seed)
        : services_(seed, zones_of(seed), protocol::Profile::fast,
                    seed % 3 == 0 ? ServiceWorld::Names::in_pairs : ServiceWorld::Names::unique) {}

    std::string run() {
        choose_steps();
        services_.start_all();
        for (HostIndex host = 0; host < world_.size(); ++host) services_.put(host, "web-0", 80);
        const Duration pause_mean = between(random_, 150ms, 1s);
        for (const Moment end = world_.now() + 30s; world_.now() < end;) {
            world_.run_for(exponential(random_, pause_mean));
            const Step& step = steps_[random_.below(steps_.size())];
            const HostIndex host = any_host();
            history_ +=
                fmt::format(" {}ms:{}(m{})", (world_.now() - Moment()) / 1ms, step.name, host);
            step.run(host);
        }
        calm_down();
        // The longest legal delays in a row: a silent zone, then the grace of a restart.
        std::string wrong = services_.settle(60s);
        if (wrong.empty()) wrong = settle_maps();
        return wrong.empty() ? wrong : fmt::format("{}\nafter{}", wrong, history_);
    }

private:
    struct Step {
        std::string_view name;
        std::function<void(HostIndex)> run;
    };

    static std::vector<std::size_t> zones_of(std::uint64_t seed) {
        const std::vector<std::vector<std::size_t>> layouts = {
            {2}, {1, 2}, {3}, {2, 3}, {4}, {3, 3}, {5}, {1, 2, 3}, {7}, {1, 1, 2}};
        return layouts[seed % layouts.size()];
    }

    HostIndex any_host() { return static_cast<HostIndex>(random_.below(world_.size())); }
    std::string any_id() {
        constexpr std::array kIds{"web-0", "web-1", "db"};
        return kIds.at(random_.below(kIds.size()));
    }
    std::uint16_t any_port() { return static_cast<std::uint16_t>(8000 + random_.below(1000)); }
    /// An instance that changes more often is held back as flapping, which the truth does not
    /// model.
    bool may_change(HostIndex host, const std::string& id) { return ++changes_[{host, id}] <= 3; }

    std::vector<Step> commands() {
        return {
            {"put",
             [this](HostIndex host) {
                 const std::string id = any_id();
                 const auto check = static_cast<ServiceWorld::Check>(random_.below(5));
                 const std::uint16_t port = any_port();
                 if (!may_change(host, id)) return;
                 services_.put(host, id, port, check);
                 services_.report(host, id, service::Status::passing);
                 services_.move_program(host, id);
             }},
            {"report",
             [this](HostIndex host) {
                 const std::string id = any_id();
                 const auto status = static_cast<service::Status>(random_.below(3));
                 if (!may_change(host, id)) return;
                 services_.report(host, id, status);
                 services_.move_program(host, id);
             }},
            {"beside",
             [this](HostIndex host) {
                 const std::string id = any_id();
                 const auto port = static_cast<std::uint16_t>(81 + random_.below(2));
                 if (may_change(host, id) && may_change(host, fmt::format("{}-{}", id, port)))
                     services_.start_beside(host, id, port);
             }},
            {"lookalike",
             [this](HostIndex host) {
                 if (may_change(host, ServiceWorld::kLookalike))
                     services_.start_beside(host, ServiceWorld::kLookalike, 90);
             }},
            {"stop_or_kill_program",
             [this](HostIndex host) {
                 const std::vector<std::string> ids = services_.programs(host);
                 if (ids.empty()) return;
                 const std::string& id = ids[random_.below(ids.size())];
                 if (!may_change(host, id)) return;
                 random_.chance(0.7) ? services_.move_program(host, id)
                                     : services_.kill_program(host, id);
             }},
            {"erase",
             [this](HostIndex host) {
                 const std::string id = any_id();
                 services_.erase(host, id);
             }},
            {"drain",
             [this](HostIndex host) {
                 const std::string id = random_.chance(0.2) ? "" : any_id();
                 services_.drain(host, id, random_.chance(0.4));
             }},
            {"start", [this](HostIndex host) { services_.start(host); }},
            {"start", [this](HostIndex host) { services_.start(host); }},
        };
    }

    std::vector<Step> faults() {
        return {
            {"stop", [this](HostIndex host) { services_.stop(host); }},
            {"crash", [this](HostIndex host) { services_.kill(host, Crash::process); }},
            {"power", [this](HostIndex host) { services_.kill(host, Crash::power); }},
            {"lose_disk", [this](HostIndex host) { services_.kill(host, Crash::disk_lost); }},
            {"snapshot_or_restore",
             [this](HostIndex host) {
                 random_.chance(0.5) ? services_.snapshot(host) : services_.restore(host);
             }},
            {"clone", [this](HostIndex host) { clone(host); }},
            {"slow_disk",
             [this](HostIndex host) {
                 services_.computer(host).disk_delay = random_.chance(0.6) ? 3s : 0s;
             }},
            {"full_disk",
             [this](HostIndex host) {
                 services_.computer(host).is_disk_full = random_.chance(0.6);
             }},
            {"leave", [this](HostIndex host) { services_.leave(host); }},
            {"pause", [this](HostIndex host) { pause(host); }},
            {"clock", [this](HostIndex host) { step_clock(host); }},
            {"wipe",
             [this](HostIndex host) {
                 services_.wipe(host, random_.chance(0.7) ? "state" : "state:.grapevine/s/");
             }},
            {"vandal",
             [this](HostIndex host) {
                 const MemberId victim = world_.member_of(any_host());
                 const auto kind = static_cast<service::EntryKind>(random_.below(5));
                 const bool has_id =
                     kind == service::EntryKind::instance || kind == service::EntryKind::note;
                 const std::string id = has_id ? "web-0" : "";
                 world_.erase_state(host, service::key_of({victim, kind, id}));
             }},
            {"file",
             [this](HostIndex host) {
                 const std::string id = any_id();
                 const std::uint16_t port = any_port();
                 if (!may_change(host, id)) return;
                 services_.set_file(host, id,
                                    random_.chance(0.5) ? std::optional(port) : std::nullopt);
             }},
            {"lose_news",
             [this](HostIndex host) {
                 if (services_.is_member(host)) services_.daemon(host)->lose_news(3);
             }},
            {"partition_or_heal",
             [this](HostIndex host) {
                 random_.chance(0.5) ? world_.heal() : world_.partition({host, any_host()});
             }},
            {"loss",
             [this](HostIndex) {
                 NetworkConfig config = world_.config().network;
                 config.loss = random_.chance(0.5) ? 0.3 * random_.unit() : 0;
                 world_.network().configure(config);
             }},
        };
    }

    /// Half of the kinds of faults do not occur in a run: all at once would hide each other.
    void choose_steps() {
        steps_ = commands();
        for (const Step& fault : faults()) {
            if (random_.chance(0.5)) steps_.insert(steps_.end(), 1 + random_.below(2), fault);
        }
    }

    void clone(HostIndex host) {
        const HostIndex original = any_host();
        history_ += fmt::format("=m{}", original);
        services_.clone(host, original);
        services_.start(host);
    }

    void pause(HostIndex host) {
        if (!services_.is_member(host)) return;
        const Duration duration = between(random_, 100ms, 10s);
        services_.daemon(host)->pause(duration);
        // A virtual machine that is resumed sees its clock leap.
        if (random_.chance(0.5))
            world_.at(world_.now() + duration, [this, host] { services_.renew(host); });
    }

    void step_clock(HostIndex host) {
        constexpr std::array<Duration, 8> kErrors{0s, 0s, 0s, 1h, -1h, 40s, 24h * 400, -24h * 400};
        const WallTime before = world_.wall(host);
        world_.set_wall_error(host, kErrors.at(random_.below(kErrors.size())));
        history_ += fmt::format("={}s", (world_.wall(host).unix_ms - world_.wall().unix_ms) / 1000);
        if (world_.wall(host) > before)
            world_.at(world_.now() + 500ms, [this, host] { services_.renew(host); });
    }

    /// Some hosts stay away, disks stay slow or full, and one clock may stay wrong.
    void calm_down() {
        world_.network().configure(world_.config().network);
        world_.heal();
        const HostIndex survivor = any_host();
        const HostIndex wrong = random_.chance(0.5) ? any_host() : kNoHost;
        for (HostIndex host = 0; host < world_.size(); ++host) {
            if (host != wrong) world_.set_wall_error(host, 0s);
            if (host == survivor || random_.chance(0.7)) services_.start(host);
            history_ += fmt::format(" m{}:{}", host, services_.is_member(host) ? "up" : "away");
        }
        history_ += fmt::format(" clock of m{} stays", wrong);
        world_.run_for(10s);  // Until the last pause is over.
    }

    /// Equal maps, and a condition exactly where a clock is wrong.
    std::string why_maps_are_wrong() {
        const std::vector<HostIndex> members = world_.members();
        const auto is_wrong = [&](HostIndex host) { return world_.wall(host) != world_.wall(); };
        const bool has_wrong = members.size() > 1 && std::ranges::any_of(members, is_wrong);
        for (const HostIndex host : members) {
            if (world_.state(host).summary() != world_.state(members.front()).summary())
                return fmt::format("the maps of m{} and m{} differ", host, members.front());
            bool is_told = false;
            for (const auto& found :
                 overlay::clock_conditions(world_.overlay(host), world_.clock(host))) {
                const bool is_of_clock = found.name.starts_with("clock_");
                const bool is_expected =
                    is_of_clock ? has_wrong || members.size() == 1 : found.name == "wipe_ahead";
                if (!is_expected) return fmt::format("m{} says: {}", host, found.text);
                is_told = is_told || is_of_clock;
            }
            if (has_wrong && is_wrong(host) && !is_told)
                return fmt::format("m{} does not say that its clock is wrong", host);
        }
        return {};
    }

    std::string settle_maps() {
        world_.run_until([&] { return why_maps_are_wrong().empty(); }, 90s, 500ms);
        const std::string wrong = why_maps_are_wrong();
        return wrong.empty() ? services_.settle(60s) : wrong;
    }

    ServiceWorld services_;
    World& world_ = services_.world();
    Random random_ = world_.random().fork();
    std::vector<Step> steps_;
    std::map<std::pair<HostIndex, std::string>, int> changes_;
    std::string history_;
};

}  // namespace

std::string service_chaos(std::uint64_t seed) {
    return ServiceChaos(seed).run();
}

}  // namespace grapevine::sim
