#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "api/http.hpp"
#include "api/limits.hpp"
#include "api/streams/buffered_stream.hpp"
#include "api/streams/feed.hpp"
#include "control/control.hpp"
#include "control/service_readers.hpp"

namespace grapevine::api {

/// One stream of server-sent events (HTML standard, section 9.2).
///
///     id: <cursor>          where to continue: what EventSource sends as Last-Event-ID
///     event: <kind>         event, gap, member, record, missed, ended
///     data: <JSON>          one line
///
/// It begins with a bare `id`, so that even a reader that loses its connection before the first
/// item continues where it began. A heartbeat is a comment with the present `id`: a reader whose
/// filter passes little does not fall out of the log that way.
///
/// Bounds: reads the log only while less than `kStreamPendingBytesMax` are pending in the sink.
class EventStream final : public HttpStream {
public:
    EventStream(control::Control& control, std::shared_ptr<control::Log> log, std::string overlay,
                std::string token_id, Feed feed, std::shared_ptr<StreamSink> sink);

    /// Call once, after construction: registers the callbacks of the log and the sink.
    void start();
    /// Counts it among the readers of services. A renderer gets the event `confirm`.
    void attach(control::ServiceReaders& readers, control::AttachedReader reader);

    void advance() override;
    void end(std::string_view reason) override;
    [[nodiscard]] std::optional<control::ClientView> client() const override;

private:
    [[nodiscard]] std::size_t source_count() const override { return 1; }
    bool read_next_source(std::size_t room_bytes) override;
    void on_closed() override { attachment_ = {}; }

    control::Control& control_;
    std::shared_ptr<control::Log> log_;
    Feed feed_;
    std::string text_;  ///< Of the items of one read.
    control::ServiceReaders::Attachment attachment_;
    /// By name and evicted host. Sent when the reader has all that the log had before.
    std::map<std::pair<std::string, MemberId>, control::ListDemand> demands_;
};

}  // namespace grapevine::api
