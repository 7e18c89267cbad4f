#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/lab/shop.hpp"
#include "sim/lab/trial.hpp"
#include "sim/lab/wiretap.hpp"
#include "sim/world.hpp"

namespace grapevine::sim::lab {

/// Complete overlays as the daemon runs them, in a `World`: with datagrams, keys, clocks and disks.
/// For failure detection, and for groups that find each other, are partitioned and heal.
///
/// The members start within the first second and find each other by the seeds. A kill is a loss of
/// power; a restarted member has its disk. kWorldNewcomersMax members can be added. Datagrams are
/// sealed, so all of them look alike. The run ends only with its duration.
///
/// The value of a member is 1 if it has the newest event, else 0. Its state cannot show that during
/// a partition, when each member is dead to the other side.
///
/// The experiments story and service have few members, and also tell what each datagram says
/// (`Wiretap`) and what each member lists: members, or the instances of a service (`Shop`).
class WorldTrial final : public Trial {
public:
    explicit WorldTrial(const Settings& settings);

    Moment run_until(Moment end, Stopping stopping) override;
    void act(Moment now, const Action& action) override;
    [[nodiscard]] Outcome<void> check(const Action& action) const override;
    [[nodiscard]] bool has_ended() const override { return false; }
    [[nodiscard]] std::vector<Point> points(Moment now) const override;
    [[nodiscard]] std::vector<Point> summary() const override { return points(world_.now()); }
    [[nodiscard]] std::vector<Verdict> verdicts() const override;
    [[nodiscard]] std::uint64_t trace_hash() const override { return world_.trace_hash(); }
    [[nodiscard]] Film& film() override { return film_; }

private:
    enum class Belief : std::uint8_t { unknown, alive, suspect, dead };
    /// What the other members believe about one member.
    struct Reputation {
        std::size_t alive_to = 0;
        std::size_t suspected_by = 0;
        std::size_t dead_to = 0;
        std::optional<Moment> killed_at{};
        bool is_integrated = false;  ///< Knew all running members at some moment of this life.

        /// Members that have never heard of it have no opinion.
        [[nodiscard]] bool is_dead_to_all() const {
            return dead_to > 0 && alive_to + suspected_by == 0;
        }
    };

    [[nodiscard]] Belief& belief(HostIndex observer, HostIndex member) {
        return beliefs_[observer * places_ + member];
    }
    void start(HostIndex host);
    void kill(Moment now, HostIndex host);
    void restart(HostIndex host);
    void hear(HostIndex host, const overlay::Overlay::Action& action);
    void hear(HostIndex observer, const protocol::MemberChange& change);
    void deliver(HostIndex host, const protocol::Run& event);
    void believe(HostIndex observer, HostIndex member, Belief now);
    void publish(HostIndex host);
    void look();
    [[nodiscard]] State state_of(HostIndex host) const;
    void note(std::string_view kind, HostIndex member, HostIndex by = kNoHost,
              std::int64_t hops = -1, std::int64_t after_ms = -1);
    [[nodiscard]] std::int64_t since_death(HostIndex member) const;

    std::size_t places_;
    std::size_t count_;  ///< How many of these are in use.
    Kind kind_;
    bool kills_programs_;  ///< And not machines.
    std::size_t up_ = 0;
    World world_;
    std::vector<Belief> beliefs_;
    std::vector<Reputation> reputations_;
    std::optional<protocol::EventKey> newest_;
    std::vector<bool> has_newest_;
    Film film_;
    std::optional<Wiretap> wiretap_;
    std::optional<Shop> shop_;
};

}  // namespace grapevine::sim::lab
