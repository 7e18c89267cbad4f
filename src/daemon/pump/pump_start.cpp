// The start of a native overlay. See pump.hpp.

#include <span>
#include <utility>

#include "daemon/pump/pump.hpp"
#include "overlay/peers/record_cache.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {

Outcome<std::unique_ptr<Pump>> Pump::open(runtime::Loop& loop, runtime::Resolver& resolver,
                                          const Endpoint& bind, overlay::Settings settings,
                                          overlay::Start start, Sinks sinks,
                                          std::optional<Clients> clients) {
    std::unique_ptr<Pump> pump(new Pump(loop, resolver, std::move(sinks)));
    runtime::UdpOptions options;
    options.bind = bind;
    auto socket = runtime::UdpSocket::open(
        loop, options,
        {[pump = pump.get()](std::span<const runtime::Received> datagrams) {
             if (!pump->starting_) pump->on_received(datagrams);
         },
         [pump = pump.get()](const Endpoint& to, Obstacle obstacle) {
             pump->on_unreachable(to, obstacle);
         }});
    if (!socket) return std::unexpected(socket.error());
    pump->socket_.emplace(std::move(*socket));

    pump->set_ports(settings.addresses);
    settings.summarise_later = [pump = pump.get()](const auto& statements, const auto& task) {
        return pump->zone_thread_.run(statements, task);
    };
    settings.is_written_later = true;
    pump->writes_.emplace(loop, settings.name, pump->sinks_.persist, pump->sinks_.persist_map,
                          [pump = pump.get()] {
                              pump->overlay_->written();
                              pump->settle();
                          });
    pump->starting_ = Starting{bind, std::exchange(start.state.cells, {}), 0, std::move(clients)};
    pump->overlay_ = std::make_unique<overlay::Overlay>(std::move(settings), std::move(start),
                                                        std::make_shared<overlay::RecordCache>());
    return pump;
}

// In steps, because other overlays share the thread, and a million cells take seconds.
void Pump::start(LongTasks::Done done) {
    long_tasks_.run(
        [this]() -> Outcome<Progress> {
            for (std::size_t count = 0; starting_->restored < starting_->cells.size(); ++count) {
                if (count == protocol::SharedMap::kStepCells) return Progress::more;
                overlay_->restore_cell(std::exchange(starting_->cells[starting_->restored++], {}));
            }
            GV_TRY_VOID(begin(*std::exchange(starting_, std::nullopt)));
            return Progress::done;
        },
        [this, done = std::move(done)](const Outcome<void>& begun) mutable {
            if (!begun) return done(begun);
            when_written(std::move(done));
        });
}

Outcome<void> Pump::begin(Starting starting) {
    // Identity and incarnation are the first writes. Until they are on the disk, nothing is sent.
    drain_change();
    tell_wall(loop_.now());
    if (const overlay::Settings& settings = overlay_->settings(); !settings.groups.empty()) {
        groups_.emplace(
            loop_, settings.name, starting.bind, settings.groups,
            [this](const Endpoint& from, ByteView bytes) { on_announcement(from, bytes); });
    }
    open_copies();
    overlay_->advance(loop_.now());
    drain();
    tell_retention();
    if (sinks_.statistics) {
        statistics_feed_.emplace(
            loop_, [this] { return statistics_.take_new(); }, sinks_.statistics);
    }
    if (starting.clients) return open_clients(*std::move(starting.clients));
    return {};
}

Outcome<void> Pump::open_clients(Clients clients) {
    overlay::ClientPort::Settings settings;
    settings.symmetric_key = std::move(clients.symmetric_key);
    settings.sessions.own_name = overlay_->settings().member_name;
    settings.sessions.is_local_delivery = clients.is_local_delivery;
    ClientDoor::Sinks sinks;
    sinks.persist = [this](const storage::Batch& batch) { writes_->write(batch); };
    sinks.publish = [this](std::string topic, Bytes payload) {
        const Instant now = loop_.now();
        const auto published = overlay_->node(now)->publish(now, runtime::wall_now(),
                                                            std::move(topic), std::move(payload));
        if (!published) {
            // The client has its acknowledgement already: the old protocol gives it at once.
            runtime::log::warn("overlay", "'{}': a client's message was not published: {}",
                               overlay_->settings().name, describe(published.error()));
        }
        drain();
    };
    sinks.heard = [this] { tell_interest(); };
    clients_ = GV_TRY(ClientDoor::open(loop_, overlay_->settings().name, clients.port,
                                       std::move(settings), overlay_->node().membership().self(),
                                       std::move(clients.saved), std::move(sinks)));
    runtime::log::info("overlay", "'{}' serves old clients on {}", overlay_->settings().name,
                       to_string(clients_->bound()));
    tell_interest();
    return {};
}

}  // namespace grapevine::daemon
