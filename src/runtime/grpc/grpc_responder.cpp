#include "runtime/grpc/grpc_responder.hpp"

#include <utility>

#include "base/bytes.hpp"
#include "base/reader.hpp"
#include "runtime/grpc/health.hpp"

namespace grapevine::runtime {
namespace {

HttpHeaders grpc_trailers(GrpcStatus status, std::string_view text) {
    return {{"grpc-status", std::to_string(static_cast<int>(status))},
            {"grpc-message", std::string(text)}};
}

}  // namespace

GrpcResponder::GrpcResponder(std::string_view path, Events events) : events_(std::move(events)) {
    Http2Session::Events own;
    own.on_field = [this, path](Stream stream, std::string_view name, std::string_view value) {
        if (name == ":path" && value == path) with_our_path_ = stream;
    };
    own.on_request = [this](Stream stream) { on_request(stream); };
    own.on_data = [this](Stream stream, std::string_view bytes) { on_data(stream, bytes); };
    own.on_end = [this](Stream stream) { end(stream, GrpcStatus::ok, ""); };
    own.on_closed = [this](Stream stream) { forget(stream); };
    session_ = Http2Session::open(Http2Session::Role::server, std::move(own)).value_or(nullptr);
    is_broken_ = session_ == nullptr;
}

void GrpcResponder::on_request(Stream stream) {
    Http2Session::Message answer{{{":status", "200"}, {"content-type", "application/grpc"}}};
    if (stream != with_our_path_) {
        answer.trailers = grpc_trailers(GrpcStatus::unimplemented, "no such method is served here");
    } else if (calls_.size() >= kGrpcCallsMax || !events_.has_room()) {
        answer.trailers =
            grpc_trailers(GrpcStatus::resource_exhausted, "too many calls; use fewer names");
    }
    const bool is_accepted = answer.is_open = answer.trailers.empty();
    check(session_->respond(stream, std::move(answer)));
    if (!is_accepted) return events_.on_refused();
    calls_.try_emplace(stream);
    events_.on_open(stream);
}

void GrpcResponder::on_data(Stream stream, std::string_view bytes) {
    const auto call = calls_.find(stream);
    if (call == calls_.end()) return;
    const auto refuse_call = [&](GrpcStatus status, const std::string& text) {
        end(stream, status, text);
        events_.on_refused();
    };
    std::string_view rest = call->second.append(bytes);
    while (rest.size() >= kGrpcPrefixBytes) {
        if (rest.front() != '\0')
            return refuse_call(GrpcStatus::unimplemented, "send messages without compression");
        const std::size_t size = *Reader(as_bytes(rest.substr(1))).integer<std::uint32_t>("length");
        if (size > kGrpcMessageBytesMax) {
            return refuse_call(
                GrpcStatus::resource_exhausted,
                "send at most " + std::to_string(kGrpcMessageBytesMax) + " bytes in one message");
        }
        if (rest.size() < kGrpcPrefixBytes + size) break;
        events_.on_message(stream, rest.substr(kGrpcPrefixBytes, size));
        rest.remove_prefix(kGrpcPrefixBytes + size);
    }
    // A new string, so that an idle call keeps no memory.
    if (rest.size() < call->second.size()) std::string(rest).swap(call->second);
}

void GrpcResponder::forget(Stream stream) {
    if (calls_.erase(stream) > 0) events_.on_close(stream);
}

void GrpcResponder::receive(std::string_view bytes) {
    if (!is_broken_) check(session_->receive(bytes));
}

void GrpcResponder::send(Stream stream, std::string_view message) {
    if (calls_.contains(stream)) check(session_->append(stream, grpc_body_of(message)));
}

void GrpcResponder::end(Stream stream, GrpcStatus status, std::string_view text) {
    if (!calls_.contains(stream)) return;
    check(session_->finish(stream, grpc_trailers(status, text)));
    forget(stream);
}

void GrpcResponder::drop_calls() {
    while (!calls_.empty()) forget(calls_.begin()->first);
}

std::string GrpcResponder::take_output() {
    if (is_broken_) return {};
    auto output = session_->take_output();
    is_broken_ = !output;
    return std::move(output).value_or("");
}

std::size_t GrpcResponder::held_bytes() const {
    std::size_t bytes = session_ ? session_->unsent_bytes() : 0;
    for (const auto& [stream, begun] : calls_) bytes += begun.size();
    return bytes;
}

}  // namespace grapevine::runtime
