#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/gossiperl/bridges.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "overlay/gossiperl/gossiperl_overlay.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/udp_socket.hpp"

namespace grapevine::daemon {

/// Drives one overlay of the old protocol: its socket (two, if it gossips by multicast), time and
/// commands in; datagrams, saved sessions and news out.
class GossiperlPump final : public OverlayPump, public control::GossiperlOverlay {
public:
    /// Binds, and logs what the old protocol cannot protect. `settings` is checked and complete
    /// except for a generated member name and port 0, which get their real values here.
    static Outcome<std::unique_ptr<OverlayPump>> open(runtime::Loop& loop, const std::string& name,
                                                      control::gossiperl::Settings settings,
                                                      std::vector<client::SavedSession> sessions,
                                                      Sinks sinks,
                                                      std::shared_ptr<Bridges> bridges);
    ~GossiperlPump() override;

    [[nodiscard]] control::GossiperlOverlay* gossiperl() override { return this; }
    void publish(control::Publication wanted,
                 control::Reply<control::PublishReceipt> reply) override;
    [[nodiscard]] Outcome<control::MemberView> member(const std::string& member) const override;
    [[nodiscard]] std::vector<control::MemberView> members() const override;
    [[nodiscard]] control::OverlayView view() const override;
    [[nodiscard]] Outcome<control::gossiperl::StatisticsView> statistics(
        const std::string& window) const override;
    void change(const control::OverlaySpec& before, const control::OverlaySpec& after) override;
    void leave(wire::Absence absence, std::function<void()> done) override;
    [[nodiscard]] const Endpoint& bound() const override;
    [[nodiscard]] control::gossiperl::Settings gossiperl_settings() const override;
    [[nodiscard]] std::vector<control::gossiperl::MemberView> gossiperl_members() const override;
    [[nodiscard]] std::vector<control::gossiperl::SubscriptionView> subscriptions() const override;
    Outcome<void> send_digest(control::gossiperl::Digest digest) override;

    // -- For the other end of a bridge --
    /// Null ends the bridge. Call it again when the types of its clients may have changed.
    void set_bridge(const ClientDoor* door);
    [[nodiscard]] overlay::GossiperlOverlay& machine() { return *overlay_; }
    /// Performs the actions of the machine, after each of its inputs.
    void drain();

private:
    using Via = gossiperl::Node::Via;

    GossiperlPump(runtime::Loop& loop, std::string name, Sinks sinks,
                  std::shared_ptr<Bridges> bridges);
    Outcome<control::PublishReceipt> publish_now(control::Publish wanted);
    Outcome<control::PublishReceipt> publish_batch(ByteView batch);
    /// Publishes a message that has passed the checks, and returns its sequence.
    std::uint64_t send(std::string topic, Bytes payload);
    Outcome<runtime::UdpSocket> bind(const runtime::UdpOptions& options, Via via);
    Outcome<void> open_sockets();
    void begin(std::vector<client::SavedSession> sessions);
    [[nodiscard]] overlay::GossiperlOverlay::Settings overlay_settings() const;
    void on_received(Via via, std::span<const runtime::Received> datagrams);
    void rejoin();
    void note(const gossiperl::Node::MemberChanged& changed);
    void note(const gossiperl::Node::MessageSeen& seen);
    [[nodiscard]] std::int64_t heartbeat_of(Instant last_heard) const;

    runtime::Loop& loop_;
    std::string name_;
    Sinks sinks_;
    std::shared_ptr<Bridges> bridges_;
    control::gossiperl::Settings settings_;
    std::optional<runtime::UdpSocket> socket_;
    std::optional<runtime::UdpSocket> client_socket_;  ///< Of a multicast overlay.
    std::optional<overlay::GossiperlOverlay> overlay_;
    runtime::Timer timer_;
    runtime::Timer rejoin_timer_;
    std::optional<StatisticsFeed> statistics_feed_;
    std::vector<control::LogItem> news_;
    std::uint64_t passed_ = 0;  ///< Messages seen, ours and others'.
};

}  // namespace grapevine::daemon
