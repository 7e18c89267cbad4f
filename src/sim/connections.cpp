#include "sim/connections.hpp"

#include <algorithm>
#include <vector>

#include "sim/world.hpp"

namespace grapevine::sim {
namespace {

constexpr std::size_t kClientSide = 0;
constexpr std::size_t kServerSide = 1;
/// As in runtime::PskLimits.
constexpr Duration kHandshakeTimeout = std::chrono::seconds(5);
/// How often bytes that cannot pass are tried again.
constexpr Duration kRetransmission = std::chrono::milliseconds(50);

}  // namespace

bool Connections::is_held(const Shared& connection, std::size_t side) const {
    const End& end = connection->ends.at(side);
    const auto found = ends_.find({end.host, end.connection});
    return found != ends_.end() && found->second == connection;
}

Duration Connections::delay() const {
    return world_.network().config().delay_min + faults_.lag;
}

void Connections::open(HostIndex host, const overlay::Overlay::OpenConnection& wanted) {
    using Role = protocol::FeedConnection::Role;
    const auto connection = std::make_shared<Connection>();
    connection->ends = {
        End{host, {wanted.peer, Role::client}},
        End{world_.network().host_of(wanted.address), {world_.member_of(host), Role::server}}};
    ends_[{host, connection->ends[kClientSide].connection}] = connection;
    // TCP and TLS take a round trip each.
    world_.at(world_.now() + 4 * delay(), [this, connection, start = world_.now()] {
        shake_hands(connection, start + kHandshakeTimeout);
    });
}

void Connections::shake_hands(const Shared& connection, Moment timeout) {
    if (!is_held(connection, kClientSide)) return;
    const End& client = connection->ends[kClientSide];
    const End& server = connection->ends[kServerSide];
    const bool is_silent = server.host == kNoHost || world_.is_stalled(server.host) ||
                           world_.network().is_cut(client.host, server.host) ||
                           world_.network().is_cut(server.host, client.host) ||
                           (faults_.is_blocked && faults_.is_blocked(server.host));
    if (world_.is_stalled(client.host) || (is_silent && world_.now() < timeout)) {
        return world_.at(world_.now() + kRetransmission,
                         [this, connection, timeout] { shake_hands(connection, timeout); });
    }
    if (is_silent || !world_.is_up(server.host) ||
        !world_.has_key_for_feeds(client.host, client.connection.peer, server.host))
        return report_end(client);
    ends_[{server.host, server.connection}] = connection;
    for (const std::size_t side : {kClientSide, kServerSide}) {
        if (!is_held(connection, side)) continue;
        const End& end = connection->ends.at(side);
        world_.command(end.host, "link_opened", [&end](overlay::Overlay& overlay, Instant now) {
            overlay.node(now)->bus(now)->connection_opened(now, end.connection);
            return true;
        });
    }
}

void Connections::send(HostIndex host, const protocol::SendOnConnection& message) {
    const auto found = ends_.find({host, message.connection});
    if (found == ends_.end()) return;
    Bytes frame = message.head;
    Writer(frame).bytes(message.body.view());
    carry(found->second, 1 - side_of(message.connection), std::move(frame));
}

void Connections::close(HostIndex host, protocol::FeedConnection connection) {
    const auto found = ends_.extract({host, connection});
    if (found) carry(found.mapped(), 1 - side_of(connection), {});
}

void Connections::process_ended(HostIndex host, bool is_machine_up) {
    std::erase_if(ends_, [&](const auto& each) {
        if (each.first.first != host) return false;
        if (is_machine_up) carry(each.second, 1 - side_of(each.first.second), {});
        return true;
    });
}

void Connections::stall(HostIndex host, Duration duration) {
    for (const auto& [end, connection] : ends_) {
        if (end.first == host) connection->stalled_until = world_.now() + duration;
    }
}

void Connections::reset(HostIndex host) {
    for (const auto& [end, connection] : ends_) {
        if (end.first != host) continue;
        connection->stalled_until = {};
        for (const std::size_t side : {kClientSide, kServerSide}) {
            connection->ends.at(side).is_stuck = false;
            for (Segment& segment : connection->ends.at(side).arriving) segment.frame.clear();
            carry(connection, side, {});
        }
    }
}

void Connections::carry(const Shared& connection, std::size_t to, Bytes frame) {
    End& end = connection->ends.at(to);
    const bool is_faulty =
        faults_.only_host == kNoHost || std::ranges::any_of(connection->ends, [&](const End& each) {
            return each.host == faults_.only_host;
        });
    end.is_stuck |= is_faulty && frame.size() > faults_.write_bytes_max;
    if (end.is_stuck) return;
    const std::size_t rate = is_faulty ? faults_.bytes_per_second : Faults().bytes_per_second;
    const auto time_on_line = Duration(std::chrono::seconds(1)) *
                              static_cast<std::int64_t>(frame.size()) /
                              static_cast<std::int64_t>(rate);
    end.line_free_at = std::max(end.line_free_at, world_.now()) + time_on_line;
    end.arriving.push_back({end.line_free_at + delay(), std::move(frame)});
    if (end.arriving.size() == 1)
        world_.at(end.arriving.front().due, [this, connection, to] { arrive(connection, to); });
}

void Connections::arrive(const Shared& connection, std::size_t side) {
    End& end = connection->ends.at(side);
    if (!is_held(connection, side)) return end.arriving.clear();
    const auto again = [this, connection, side] { arrive(connection, side); };
    if (world_.now() < connection->stalled_until || world_.is_stalled(end.host) ||
        world_.network().is_cut(connection->ends.at(1 - side).host, end.host))
        return world_.at(world_.now() + kRetransmission, again);
    const Bytes frame = std::move(end.arriving.front().frame);
    end.arriving.pop_front();
    if (!end.arriving.empty()) world_.at(end.arriving.front().due, again);
    if (frame.empty()) return report_end(end);
    world_.command(end.host, "frame", [&](overlay::Overlay& overlay, Instant now) {
        overlay.receive_frame(now, end.connection, frame);
        return true;
    });
}

void Connections::report_end(const End& end) {
    ends_.erase({end.host, end.connection});
    world_.command(end.host, "link_closed", [&end](overlay::Overlay& overlay, Instant now) {
        overlay.node(now)->bus(now)->connection_closed(now, end.connection);
        return true;
    });
}

}  // namespace grapevine::sim
