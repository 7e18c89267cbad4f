#include "api/streams/query_stream.hpp"

#include <fmt/core.h>
#include <utility>

#include "api/json/encode.hpp"

namespace grapevine::api {

QueryStream::QueryStream(control::Control& control, std::string overlay, std::string token_id,
                         std::shared_ptr<StreamSink> sink)
    : HttpStream(std::move(overlay), std::move(token_id), std::move(sink)), control_(control) {}

void QueryStream::start() {
    connect();
}

void QueryStream::hold(std::shared_ptr<void> source) {
    // The stream may have ended within the call that returned the source.
    if (!is_open()) return;
    source_ = std::move(source);
}

void QueryStream::tell(std::string_view kind, std::string_view json) {
    if (!is_open()) return;
    write(fmt::format("event: {}\ndata: {}\n\n", kind, json));
}

void QueryStream::finish() {
    if (!is_open()) return;
    // The producer may call this stream when it ends, so release it after the stream has ended.
    const auto source = std::exchange(source_, nullptr);
    close_when_sent();
}

void QueryStream::advance() {
    if (!is_open()) return;
    if (!control_.log(overlay())) {
        end("overlay_removed");
        return;
    }
    keep_alive(": heartbeat\n\n");
}

void QueryStream::end(std::string_view reason) {
    tell("ended", encode_ended(reason));
    finish();
}

void QueryStream::on_closed() {
    // Release the source last: the producer may end with its handle.
    const auto source = std::exchange(source_, nullptr);
}

}  // namespace grapevine::api
