#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/http.hpp"
#include "api/streams/buffered_stream.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// A stream of server-sent events that a producer fills: answers to a query, or the queries that an
/// application serves.
///
///     event: <kind>         answer and end; or serving and query; ended
///     data: <JSON>          one line
///
/// It has no cursors, because its items cannot be read again. A comment is sent after every 15
/// seconds without other output. The producer is released when the reader disconnects.
class QueryStream final : public HttpStream {
public:
    QueryStream(control::Control& control, std::string overlay, std::string token_id,
                std::shared_ptr<StreamSink> sink);

    /// Call once, after construction: registers the callbacks of the sink.
    void start();

    /// Keeps `source` until the stream ends; releasing it ends the producer.
    void hold(std::shared_ptr<void> source);

    void tell(std::string_view kind, std::string_view json);
    /// Ends the stream after the items that were written.
    void finish();

    void advance() override;
    void end(std::string_view reason) override;

private:
    void on_closed() override;

    control::Control& control_;
    std::shared_ptr<void> source_;
};

}  // namespace grapevine::api
