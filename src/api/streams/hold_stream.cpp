#include "api/streams/hold_stream.hpp"

#include <fmt/core.h>

#include "api/json/encode.hpp"

namespace grapevine::api {

HoldStream::HoldStream(std::string overlay, std::string token_id, std::shared_ptr<StreamSink> sink)
    : Stream(std::move(overlay), std::move(token_id)), outlet_(std::move(sink)) {}

void HoldStream::start(const Hold& hold) {
    outlet_.sink().on_drained([weak = weak_from_this(), this] {
        if (const auto self = weak.lock()) pump();
    });
    outlet_.sink().on_closed([weak = weak_from_this(), this] {
        if (const auto self = weak.lock()) close();
    });
    held_ = hold([weak = weak_from_this(), this](control::HoldNews news) {
        const auto self = weak.lock();
        if (!self) return;
        if (news == control::HoldNews::removed) return end("service_removed");
        write("event: drain\ndata: {}\n\n");
    });
    write("event: held\ndata: {}\n\n");
}

/// The peer has gone if this cannot be written.
void HoldStream::advance() {
    if (!is_closed_ && !is_ended_) write(": heartbeat\n\n");
}

void HoldStream::end(std::string_view reason) {
    if (is_closed_ || is_ended_) return;
    is_ended_ = true;
    write(fmt::format("event: ended\ndata: {}\n\n", encode_ended(reason)));
    pump();
}

void HoldStream::pump() {
    if (is_closed_) return;
    outlet_.flush();
    if (is_ended_ && outlet_.is_empty()) {
        outlet_.sink().close();
        close();
    }
    if (outlet_.is_lost()) close();
}

void HoldStream::write(std::string chunk) {
    outlet_.write(std::move(chunk));
    if (outlet_.is_lost()) close();
}

void HoldStream::close() {
    is_closed_ = true;
    held_.reset();
}

}  // namespace grapevine::api
