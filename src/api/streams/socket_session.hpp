#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/auth/access.hpp"
#include "api/http.hpp"
#include "api/json/decode.hpp"
#include "api/limits.hpp"
#include "api/streams/buffered_stream.hpp"
#include "api/streams/feed.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// One WebSocket on one overlay. Every message is one JSON object with a "type".
///
///     client                                     daemon
///     subscribe {id?, topics?, members?,  ->     subscribed {id, cursor}, then items, each with
///       records?, events?, cursor?|from?}          "subscription": id
///     unsubscribe {id?}                   ->     unsubscribed {id}
///     publish {id?, topic,                ->     published {id, publisher, epoch, sequence,
///       payload|payload_base64}                    event_id}
///     anything that is refused            ->     error {id, problem}
///                                                heartbeat {}, ended {reason}
///
/// An id is chosen by the client (default ""), and names its request in the answer. Each message
/// is checked against the scopes of the caller. Answers to publishes come in the order in which
/// the daemon decides, which need not be that of the requests.
///
/// Small events that arrive together are published as one batch, so they travel as runs.
///
/// Bounds: `kSocketSubscriptionsMax`, `kSocketPublishesMax` in flight (then it reads no more), and
/// as for `EventStream`. A peer that sends but does not read is closed with 1008 when
/// `kSocketUnsentBytesMax` wait for it.
class SocketSession final : public BufferedStream<SocketSink> {
public:
    SocketSession(control::Control& control, std::shared_ptr<control::Log> log, std::string overlay,
                  Caller caller, std::shared_ptr<SocketSink> sink);

    /// Once, after construction.
    void start();

    void advance() override;
    void end(std::string_view reason) override;
    [[nodiscard]] std::optional<control::ClientView> client() const override;

private:
    [[nodiscard]] std::size_t source_count() const override { return feeds_.size(); }
    bool read_next_source(std::size_t room_bytes) override;
    void close_sink() override;
    void take(std::span<const std::string> messages);
    void take(const std::string& message);
    void handle(SubscribeMessage message);
    void handle(const UnsubscribeMessage& message);
    void handle(PublishMessage message);
    void publish_gathered();
    void answer_publishes(const std::vector<std::string>& ids,
                          const Outcome<control::PublishReceipt>& receipt);
    void refuse(std::string_view id, const Problem& problem);
    void send(std::string_view message);
    void close(std::uint16_t status, std::string_view reason);

    control::Control& control_;
    std::shared_ptr<control::Log> log_;
    Caller caller_;
    std::vector<Feed> feeds_;
    std::size_t next_feed_ = 0;             ///< Whose turn it is.
    std::vector<PublishMessage> gathered_;  ///< Empty between two calls of the sink.
    std::size_t publishes_in_flight_ = 0;
    std::string end_reason_;
};

}  // namespace grapevine::api
