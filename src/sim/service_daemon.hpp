#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "base/lifetime.hpp"
#include "service/registry.hpp"
#include "sim/world.hpp"

namespace grapevine::sim {

[[nodiscard]] control::MemberView member_view_of(const protocol::Member& member, Instant now);

/// One run of the services of a simulated host: the simulator's driver of service::Registry, as
/// daemon::ServiceKeeper is the daemon's. Questions to the overlay and its news wait in a queue for
/// a random time, as between two threads.
class ServiceDaemon {
public:
    /// Names the first answer of the catalogue that differs from the node; empty if none does.
    using Twin =
        std::function<std::string(const protocol::Node&, Instant, const service::Catalogue&)>;

    /// The overlay of `host` runs. `machine`: its boot. `report` gets each violation. `twin` is
    /// asked after each input, if there is one.
    ServiceDaemon(World& world, HostIndex host, const service::TimeBase& machine,
                  std::function<void(std::string)> report, Twin twin = {});

    /// The overlay has been started, or started again.
    void overlay_started();
    void overlay_left();
    void take(const overlay::Overlay::Action& action);
    /// Drops the next news, as a daemon does whose API cannot keep up.
    void lose_news(std::size_t count) { news_to_lose_ = count; }
    /// Both threads stop for this long.
    void pause(Duration duration);
    [[nodiscard]] bool is_paused() const { return world_.now() < paused_until_; }
    /// Runs all that waits in the queue now.
    void catch_up();

    /// A lookup. The verdicts about paths reach the registry only with it, so call it often.
    [[nodiscard]] std::vector<control::ServiceInstance> choose(const std::string& name);

    /// Gives one input to the registry.
    void input(const std::function<void(service::Registry&, service::Moment)>& call);
    [[nodiscard]] const service::Registry& registry() const { return registry_; }
    [[nodiscard]] service::Moment moment() const;

private:
    void post(std::function<void()> task);
    void run_next();
    void post_news(control::LogItem::What news);
    /// Runs `question` on the overlay, and later passes its outcome to the registry.
    template <typename T>
    void ask(std::function<Outcome<T>(overlay::Overlay&, Instant)> question,
             std::function<void(service::Registry&, Instant, const Outcome<T>&)> answer);
    void perform(service::Registry::Action action);
    void arm();
    void compare_with_twin();

    World& world_;
    HostIndex host_;
    std::function<void(std::string)> report_;
    Twin twin_;
    Moment started_ = world_.now();
    Random random_ = world_.random().fork();
    service::Registry registry_;
    std::deque<std::function<void()>> queue_;
    std::map<MemberId, wire::Status> told_;  ///< The last news of each member.
    std::uint64_t paths_version_ = 0;
    std::size_t news_to_lose_ = 0;
    bool is_overlay_running_ = false;
    Moment paused_until_{};
    Moment armed_at_ = kEndOfTime;
    Lifetime lifetime_;
};

}  // namespace grapevine::sim
