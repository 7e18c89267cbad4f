#include "api/streams/hold_stream.hpp"

#include <fmt/core.h>

#include "api/json/encode.hpp"

namespace grapevine::api {

HoldStream::HoldStream(std::string overlay, std::string token_id, std::shared_ptr<StreamSink> sink)
    : HttpStream(std::move(overlay), std::move(token_id), std::move(sink)) {}

void HoldStream::start(control::ServiceOwner owner, const Hold& hold) {
    connect();
    held_ = hold([weak = weak_from_this(), this](control::HoldNews news) {
        const auto self = weak.lock();
        if (!self) return;
        if (news == control::HoldNews::removed) return end("service_removed");
        write("event: drain\ndata: {}\n\n");
    });
    write(fmt::format("event: held\ndata: {{\"holder\":{}}}\n\n", owner));
}

/// The peer has gone if this cannot be written.
void HoldStream::advance() {
    if (is_open()) write(": heartbeat\n\n");
}

void HoldStream::end(std::string_view reason) {
    if (!is_open()) return;
    write(fmt::format("event: ended\ndata: {}\n\n", encode_ended(reason)));
    close_when_sent();
}

}  // namespace grapevine::api
