#include "daemon/pump/feed_links.hpp"

#include <utility>

#include "base/reader.hpp"
#include "protocol/limits.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {

using protocol::FeedLink;

void FeedLinks::listen(runtime::PskListener& listener) {
    listener.divert(std::string(overlay::Overlay::kFeedsHolderSuffix), kFeedPeersMax, {},
                    [this](runtime::PskStream stream) {
                        const FeedLink link{overlay::Overlay::member_of_holder(stream.holder()),
                                            FeedLink::Role::server};
                        close(link);
                        start(link, std::move(stream));
                    });
}

void FeedLinks::open(const overlay::Overlay::OpenLink& wanted) {
    const FeedLink link{wanted.peer, FeedLink::Role::client};
    close(link);
    Connection& connection = connections_[link];
    overlay::Overlay& overlay = pump_.overlay;
    const auto key = overlay.key_for_feeds(pump_.loop.now(), wanted.peer);
    if (!key) return pump_.loop.post(connection.lifetime.guard([this, link] { on_closed(link); }));
    const bool is_aes_256 = overlay.settings().cipher == crypto::Cipher::aes_256_gcm;
    connection.connector.emplace(
        pump_.loop, wanted.address, overlay.settings().name,
        runtime::PskKey{key->key.id, key->key.secret.bytes(), key->holder,
                        is_aes_256 ? runtime::PskCiphers::aes_256 : runtime::PskCiphers::fastest},
        runtime::PskLimits(), [this, link](Outcome<runtime::PskStream> stream) {
            if (stream) return start(link, *std::move(stream));
            on_refused(link.peer, stream.error());
            on_closed(link);
        });
}

void FeedLinks::start(FeedLink link, runtime::PskStream stream) {
    connections_[link]
        .stream.emplace(std::move(stream))
        .start({.on_frame =
                    [this, link](ByteView frame) {
                        pump_.overlay.receive_frame(pump_.loop.now(), link, frame);
                        pump_.drain();
                    },
                .on_end = [this, link](const Outcome<void>& /*any cause*/) { on_closed(link); }});
    const Instant now = pump_.loop.now();
    pump_.overlay.node(now)->link_opened(now, link);
    pump_.drain();
}

void FeedLinks::send(protocol::SendOnLink message) {
    const auto found = connections_.find(message.link);
    if (found == connections_.end() || !found->second.stream) return;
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

void FeedLinks::close(FeedLink link) {
    connections_.erase(link);
    if (connections_.empty()) frame_ = Bytes();
}

void FeedLinks::flush() {
    is_flush_posted_ = false;
    flushed_at_ = pump_.loop.now();
    gather_timer_.cancel();
    for (auto& [link, connection] : connections_) write(connection);
}

void FeedLinks::write(Connection& connection) {
    if (connection.is_writing || connection.queue.empty() || !connection.stream) return;
    static_assert(2 * protocol::SendOnLink::kBodyBytesMax <= kPskFrameBytesMax);
    frame_.clear();
    Writer writer(frame_);
    for (auto& queue = connection.queue;
         !queue.empty() && frame_.size() + queue.front().size() <= kPskFrameBytesMax;
         queue.pop_front()) {
        writer.bytes(queue.front().head);
        writer.bytes(queue.front().body.view());
    }
    connection.is_writing = true;
    connection.stream->write(frame_, [this, &connection] {
        connection.is_writing = false;
        write(connection);
    });
}

void FeedLinks::on_refused(MemberId peer, const Refusal& refusal) {
    constexpr Duration kLogPause = std::chrono::minutes(10);
    // A wrong key is no lasting fault: a member may not know of our restart yet.
    if (refusal.code != Refusal::Code::unavailable || pump_.loop.now() < next_log_at_) return;
    const protocol::Member* const member = pump_.overlay.node().membership().find(peer);
    if (member == nullptr) return;
    next_log_at_ = pump_.loop.now() + kLogPause;
    runtime::log::info("overlay", "'{}': busy events of {} come in datagrams, which is slower: {}",
                       pump_.overlay.settings().name, member->record->name, describe(refusal));
}

void FeedLinks::log(const protocol::FeedOutrun& outrun) {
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

void FeedLinks::on_closed(FeedLink link) {
    close(link);
    const Instant now = pump_.loop.now();
    pump_.overlay.node(now)->link_closed(now, link);
    pump_.drain();
}

}  // namespace grapevine::daemon
