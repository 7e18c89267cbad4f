#include "base/overloaded.hpp"
#include "protocol/events/event_network.hpp"
#include "protocol/feeds/feed_client.hpp"
#include "protocol/feeds/feed_server.hpp"

// One frame goes to a server and to a client of feeds, and the runs that the client accepts go to
// `Events`. Nothing crashes, and the invariants hold.
namespace grapevine::protocol::fuzz_feeds {
namespace {

constexpr MemberId kSelf{1};
constexpr MemberId kPeer{7};
constexpr wire::StreamId kStream{kPeer, Epoch(8)};

void play(ByteView frame) {
    const Instant now{std::chrono::hours(1)};
    const ProtocolConfig config;
    test::FixedPeers peers;
    peers.set({kPeer});
    Events events(kSelf, Epoch(1), config, peers, 1);
    events.handle(now, kPeer,
                  wire::EventFrontier{false, {{kStream, EventSequence(1), EventSequence(9)}}});
    FeedClient client(config, [](const wire::StreamId&) { return true; });
    client.want(now, kPeer, kStream);
    client.opened(now, kPeer);
    client.subscribe(now, kPeer, kStream,
                     events.begin_feed(now, kStream, kPeer).value_or(EventSequence(1)));
    client.handle(now, kPeer, frame);
    drain(client, Overloaded{[&](FeedClient::Received& received) {
                                 if (!events.handle_run(now, kPeer, received.run, received.highest))
                                     client.stop(now, kPeer, kStream);
                             },
                             [](const auto&) {}});
    events.check_invariants();
    FeedServer server(config, [&events](std::uint32_t) { return &events; });
    const Bytes entries = *SharedBatch::of({"t", Bytes(100'000)}).bytes;
    events.publish_run(now, {}, entries, 1);
    server.opened(now, kPeer);
    server.handle(now, kPeer, frame);
}

}  // namespace
}  // namespace grapevine::protocol::fuzz_feeds

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    grapevine::protocol::fuzz_feeds::play({data, size});
    return 0;
}
