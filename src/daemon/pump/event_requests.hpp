#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "control/overlay.hpp"
#include "daemon/gossiperl/client_door.hpp"
#include "daemon/gossiperl/passed_events.hpp"
#include "daemon/pump/job_storage.hpp"
#include "daemon/pump/publish_queue.hpp"
#include "daemon/pump/pump_context.hpp"
#include "protocol/events/event.hpp"
#include "runtime/net/udp_socket.hpp"

namespace grapevine::daemon {

/// Which applications with a client library of the old protocol are served, and how.
struct OldClients {
    std::string symmetric_key;
    std::uint16_t port = 0;  ///< On loopback.
    bool is_local_delivery = false;
    std::vector<client::SavedSession> saved;  ///< Of an earlier start.
    std::optional<PassedEvents> passed;       ///< Likewise, if that has ended cleanly.
    std::shared_ptr<Bridges> bridges;
};

/// Publishes the events of this host in a native overlay, and passes delivered events to the log
/// and to clients of the old protocol. It keeps the overlay informed of the topics that are read
/// here.
class EventRequests {
public:
    using Counters = std::vector<std::pair<std::string, std::uint64_t>>;

    /// Publishing waits while `socket` has a long queue.
    EventRequests(const PumpContext& pump, const runtime::UdpSocket& socket, JobStorage& jobs);

    Outcome<void> open_clients(OldClients clients);
    /// From now on, the events of other hosts are left to the next start.
    void leave_clients();
    void publish(control::Publication wanted, control::Reply<control::PublishReceipt> reply);
    /// What the readers of the log want, as patterns of topics.
    void set_interest(std::vector<std::string> patterns);

    /// `last`: the newest item that is not passed on yet, or null. The event may join it.
    void on_delivered(const overlay::Overlay::EventDelivered& delivered, control::LogItem* last);
    /// Takes the memory of the events among news that were passed on.
    void reuse(std::vector<control::LogItem>& news);
    void on_member_changed(const protocol::MemberChange& change);

    void add_client_counters(Counters& counters) const;
    [[nodiscard]] const PublishQueue& publishes() const { return publishes_; }

private:
    [[nodiscard]] Instant publish_at(Instant now);
    Outcome<control::PublishReceipt> publish_now(control::Publication wanted);
    Outcome<control::PublishReceipt> publish_event(control::Publish wanted);
    Outcome<control::PublishReceipt> publish_batch(ByteView batch);
    bool join_run(const protocol::Run& event, control::LogItem& last) const;
    void answer_when_stored(control::PublishReceipt receipt,
                            control::Reply<control::PublishReceipt> reply);
    [[nodiscard]] control::LogItem::Event log_item_of(
        const overlay::Overlay::EventDelivered& delivered);
    /// Sent again by peers after our start, though old clients may have had it before.
    [[nodiscard]] bool is_refill(const protocol::Event& event);
    void publish_for_client(overlay::EventOrigin origin, Bytes payload);
    void tell_clients(const protocol::Event& event);
    void tell_interest();

    const PumpContext& pump_;
    overlay::Overlay& overlay_ = pump_.overlay;
    const runtime::UdpSocket& socket_;
    JobStorage& jobs_;
    Instant started_at_ = pump_.loop.now();
    Instant published_at_;            ///< When the last `publish_now` ended.
    wire::StreamId joinable_stream_;  ///< The stream of the last delivery, if that was one event.
    std::unique_ptr<ClientDoor> clients_;
    std::optional<PassedEvents> passed_;  ///< From `open_clients` until `leave_clients`.
    std::vector<std::string> reader_topics_;
    std::vector<std::string> told_interest_;
    std::vector<control::LogItem::Event> spare_events_;
    /// Of the events that came through `clients_`, until they are delivered here: by channel and
    /// sequence. That is at once, unless an earlier event of ours waits for a dependency.
    std::map<std::pair<std::uint32_t, EventSequence>, overlay::EventOrigin> origins_;
    std::optional<runtime::Timer> opening_timer_;  ///< Ends the wait of `answer_when_stored`.
    PublishQueue publishes_;
};

}  // namespace grapevine::daemon
