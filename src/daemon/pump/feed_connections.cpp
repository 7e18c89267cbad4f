#include "daemon/pump/feed_connections.hpp"

#include <utility>

#include "base/reader.hpp"
#include "protocol/limits.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {

using protocol::FeedConnection;

void FeedConnections::listen(runtime::PskListener& listener) {
    listener.divert(std::string(overlay::Overlay::kFeedsHolderSuffix), kFeedPeersMax, {},
                    [this](runtime::PskStream stream) {
                        const FeedConnection connection{
                            overlay::Overlay::member_of_holder(stream.holder()),
                            FeedConnection::Role::server};
                        close(connection);
                        start(connection, std::move(stream));
                    });
}

void FeedConnections::open(const overlay::Overlay::OpenConnection& wanted) {
    const FeedConnection connection{wanted.peer, FeedConnection::Role::client};
    close(connection);
    Socket& socket = sockets_[connection];
    overlay::Overlay& overlay = pump_.overlay;
    const auto key = overlay.key_for_feeds(pump_.loop.now(), wanted.peer);
    if (!key)
        return pump_.loop.post(
            socket.lifetime.guard([this, connection] { on_closed(connection); }));
    const bool is_aes_256 = overlay.settings().cipher == crypto::Cipher::aes_256_gcm;
    socket.connector.emplace(
        pump_.loop, wanted.address, overlay.settings().name,
        runtime::PskKey{key->key.id, key->key.secret.bytes(), key->holder,
                        is_aes_256 ? runtime::PskCiphers::aes_256 : runtime::PskCiphers::fastest},
        runtime::PskLimits(), [this, connection](Outcome<runtime::PskStream> stream) {
            if (stream) return start(connection, *std::move(stream));
            on_refused(connection.peer, stream.error());
            on_closed(connection);
        });
}

void FeedConnections::start(FeedConnection connection, runtime::PskStream stream) {
    sockets_[connection]
        .stream.emplace(std::move(stream))
        .start({.on_frame =
                    [this, connection](ByteView frame) {
                        pump_.overlay.receive_frame(pump_.loop.now(), connection, frame);
                        pump_.drain();
                    },
                .on_end = [this, connection](
                              const Outcome<void>& /*any cause*/) { on_closed(connection); }});
    const Instant now = pump_.loop.now();
    pump_.overlay.node(now)->bus(now)->connection_opened(now, connection);
    pump_.drain();
}

void FeedConnections::send(protocol::SendOnConnection message) {
    const auto found = sockets_.find(message.connection);
    if (found == sockets_.end() || !found->second.stream) return;
    // A program that publishes one small event after the other would wake a thread here and on each
    // receiver for every event, which takes longer than its request. Such events share a frame, as
    // they share a datagram. An event after a pause leaves at once.
    constexpr Duration kBurstGap = std::chrono::microseconds(150);
    constexpr Duration kBurstGather = std::chrono::microseconds(500);
    const Instant now = pump_.loop.now();
    const bool is_small = message.size() <= kFragmentBytesMax;
    found->second.queue.push_back(std::move(message));
    if (is_small && gather_timer_.is_armed()) return;
    if (is_small && now < flushed_at_ + kBurstGap) return gather_timer_.arm(now + kBurstGather);
    // In a later turn, so that a publisher gets its response first and prepares its next batch
    // while we encrypt this one.
    if (!std::exchange(is_flush_posted_, true))
        pump_.loop.post(lifetime_.guard([this] { flush(); }));
}

void FeedConnections::close(FeedConnection connection) {
    sockets_.erase(connection);
    if (sockets_.empty()) frame_ = Bytes();
}

void FeedConnections::flush() {
    is_flush_posted_ = false;
    flushed_at_ = pump_.loop.now();
    gather_timer_.cancel();
    for (auto& [connection, socket] : sockets_) write(socket);
}

void FeedConnections::write(Socket& socket) {
    if (socket.is_writing || socket.queue.empty() || !socket.stream) return;
    static_assert(2 * protocol::SendOnConnection::kBodyBytesMax <= kPskFrameBytesMax);
    frame_.clear();
    Writer writer(frame_);
    for (auto& queue = socket.queue;
         !queue.empty() && frame_.size() + queue.front().size() <= kPskFrameBytesMax;
         queue.pop_front()) {
        writer.bytes(queue.front().head);
        writer.bytes(queue.front().body.view());
    }
    socket.is_writing = true;
    socket.stream->write(frame_, [this, &socket] {
        socket.is_writing = false;
        write(socket);
    });
}

void FeedConnections::on_refused(MemberId peer, const Refusal& refusal) {
    constexpr Duration kLogPause = std::chrono::minutes(10);
    // A wrong key is no lasting fault: a member may not know of our restart yet.
    if (refusal.code != Refusal::Code::unavailable || pump_.loop.now() < next_log_at_) return;
    const protocol::Member* const member = pump_.overlay.node().membership().find(peer);
    if (member == nullptr) return;
    next_log_at_ = pump_.loop.now() + kLogPause;
    runtime::log::info("overlay", "'{}': busy events of {} come in datagrams, which is slower: {}",
                       pump_.overlay.settings().name, member->record->name, describe(refusal));
}

void FeedConnections::log(const protocol::FeedOutrun& outrun) {
    // Longer than the longest backoff of any profile, so that a lasting fault is logged once.
    constexpr Duration kMemory = std::chrono::hours(1);
    const Instant now = pump_.loop.now();
    std::erase_if(outrun_at_, [&](const auto& each) { return now - each.second > kMemory; });
    if (outrun_at_.size() == kFeedPeersMax && !outrun_at_.contains(outrun.source)) return;
    const bool is_first = outrun_at_.insert_or_assign(outrun.source, now).second;
    const protocol::Member* const member = pump_.overlay.node().membership().find(outrun.source);
    if (!is_first || member == nullptr) return;
    runtime::log::info(
        "overlay",
        "'{}': the path from {} is bad for TCP: it brought {} kB of events a second, and datagrams "
        "{}, so datagrams take over for now. The likely causes are lost packets or a wrong MTU. If "
        "you cannot repair that, set 'feeds' to off on this host",
        pump_.overlay.settings().name, member->record->name, outrun.feed_rate / 1000,
        outrun.datagram_rate / 1000);
}

void FeedConnections::on_closed(FeedConnection connection) {
    close(connection);
    const Instant now = pump_.loop.now();
    pump_.overlay.node(now)->bus(now)->connection_closed(now, connection);
    pump_.drain();
}

}  // namespace grapevine::daemon
