#include "runtime/grpc/http2_session.hpp"

#include <algorithm>
#include <array>
#include <nghttp2/nghttp2.h>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "runtime/limits.hpp"

namespace grapevine::runtime {
namespace {

Http2Session::Attempt<void> http2_result(std::int64_t code) {
    if (code >= 0) return {};
    return std::unexpected(nghttp2_strerror(static_cast<int>(code)));
}

/// Views into `fields`, which the library copies.
std::vector<nghttp2_nv> http2_fields(HttpHeaders& fields) {
    const auto bytes = [](std::string& text) {
        return reinterpret_cast<std::uint8_t*>(text.data());
    };
    std::vector<nghttp2_nv> all;
    all.reserve(fields.size());
    for (auto& [name, value] : fields)
        all.push_back({bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
    return all;
}

}  // namespace

struct Http2Session::Callbacks {
    static Http2Session& owner(void* pointer) { return *static_cast<Http2Session*>(pointer); }

    static int on_field(nghttp2_session* /*session*/, const nghttp2_frame* frame,
                        const std::uint8_t* name, std::size_t name_size, const std::uint8_t* value,
                        std::size_t value_size, std::uint8_t /*flags*/, void* self) {
        if (const auto& tell = owner(self).events_.on_field) {
            tell(frame->hd.stream_id, as_text(ByteView(name, name_size)),
                 as_text(ByteView(value, value_size)));
        }
        return 0;
    }

    static int on_data(nghttp2_session* /*session*/, std::uint8_t /*flags*/, Stream stream,
                       const std::uint8_t* bytes, std::size_t size, void* self) {
        if (const auto& tell = owner(self).events_.on_data)
            tell(stream, as_text(ByteView(bytes, size)));
        return 0;
    }

    static int on_frame(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* self) {
        const nghttp2_frame_hd& head = frame->hd;
        if (head.type == NGHTTP2_SETTINGS) owner(self).has_greeted_ = true;
        const bool is_request =
            head.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
        if (const auto& tell = owner(self).events_.on_request; tell && is_request)
            tell(head.stream_id);
        const bool is_end = (head.type == NGHTTP2_HEADERS || head.type == NGHTTP2_DATA) &&
                            (head.flags & NGHTTP2_FLAG_END_STREAM) != 0;
        if (const auto& tell = owner(self).events_.on_end; tell && is_end) tell(head.stream_id);
        return 0;
    }

    static int on_close(nghttp2_session* /*session*/, Stream stream, std::uint32_t error,
                        void* self) {
        owner(self).unsent_.erase(stream);
        if (const auto& tell = owner(self).events_.on_reset; tell && error != NGHTTP2_NO_ERROR)
            tell(stream, nghttp2_http2_strerror(error));
        if (const auto& tell = owner(self).events_.on_closed) tell(stream);
        return 0;
    }

    static ssize_t give_body(nghttp2_session* session, Stream stream, std::uint8_t* room,
                             std::size_t size, std::uint32_t* flags,
                             nghttp2_data_source* /*source*/, void* self) {
        const auto found = owner(self).unsent_.find(stream);
        if (found == owner(self).unsent_.end()) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
        auto& [message, sent] = found->second;
        const std::string_view part = std::string_view(message.body).substr(sent, size);
        std::ranges::copy(as_bytes(part), room);
        sent += part.size();
        const auto given = static_cast<ssize_t>(part.size());
        if (sent < message.body.size()) return given;
        std::string().swap(message.body);  // An open stream must not keep the memory.
        sent = 0;
        if (message.is_open) return given > 0 ? given : ssize_t{NGHTTP2_ERR_DEFERRED};
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (!message.trailers.empty()) {
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            const auto fields = http2_fields(message.trailers);
            if (nghttp2_submit_trailer(session, stream, fields.data(), fields.size()) != 0)
                return NGHTTP2_ERR_CALLBACK_FAILURE;
        }
        return given;
    }
};

Http2Session::Attempt<std::unique_ptr<Http2Session>> Http2Session::open(Role role, Events events) {
    std::unique_ptr<Http2Session> made(new Http2Session(std::move(events)));
    nghttp2_session_callbacks* callbacks = nullptr;
    GV_TRY_VOID(http2_result(nghttp2_session_callbacks_new(&callbacks)));
    nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
    const auto make =
        role == Role::client ? nghttp2_session_client_new : nghttp2_session_server_new;
    const int code = make(&made->session_, callbacks, made.get());
    nghttp2_session_callbacks_del(callbacks);
    GV_TRY_VOID(http2_result(code));
    const std::array<nghttp2_settings_entry, 2> settings = {
        {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
         {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kHttp2StreamsMax}}};
    GV_TRY_VOID(http2_result(nghttp2_submit_settings(made->session_, NGHTTP2_FLAG_NONE,
                                                     settings.data(), settings.size())));
    return made;
}

Http2Session::~Http2Session() {
    nghttp2_session_del(session_);
}

Http2Session::Attempt<void> Http2Session::submit(std::optional<Stream> stream, Message message) {
    const auto head = http2_fields(message.head);
    const nghttp2_data_provider provider{.source = {}, .read_callback = Callbacks::give_body};
    const bool has_body = message.is_open || !message.body.empty() || !message.trailers.empty();
    const auto* const body = has_body ? &provider : nullptr;
    const std::int32_t result =
        stream ? nghttp2_submit_response(session_, *stream, head.data(), head.size(), body)
               : nghttp2_submit_request(session_, nullptr, head.data(), head.size(), body, nullptr);
    GV_TRY_VOID(http2_result(result));
    if (body != nullptr) unsent_[stream.value_or(result)] = {std::move(message)};
    return {};
}

Http2Session::Attempt<void> Http2Session::append(Stream stream, std::string_view bytes) {
    const auto found = unsent_.find(stream);
    if (found == unsent_.end()) return {};
    auto& [message, sent] = found->second;
    message.body.erase(0, std::exchange(sent, 0)).append(bytes);
    const int code = nghttp2_session_resume_data(session_, stream);
    // With this code the library says that it was not waiting for us.
    return http2_result(code == NGHTTP2_ERR_INVALID_ARGUMENT ? 0 : code);
}

Http2Session::Attempt<void> Http2Session::finish(Stream stream, HttpHeaders trailers) {
    const auto found = unsent_.find(stream);
    if (found == unsent_.end()) return {};
    found->second.message.trailers = std::move(trailers);
    found->second.message.is_open = false;
    return append(stream, {});
}

Http2Session::Attempt<void> Http2Session::say_goodbye() {
    return http2_result(nghttp2_session_terminate_session(session_, NGHTTP2_NO_ERROR));
}

Http2Session::Attempt<void> Http2Session::receive(std::string_view bytes) {
    return http2_result(nghttp2_session_mem_recv(session_, as_bytes(bytes).data(), bytes.size()));
}

Http2Session::Attempt<std::string> Http2Session::take_output() {
    std::string output;
    for (;;) {
        const std::uint8_t* bytes = nullptr;
        const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
        GV_TRY_VOID(http2_result(size));
        if (size == 0) return output;
        output += as_text(ByteView(bytes, static_cast<std::size_t>(size)));
    }
}

bool Http2Session::is_over() const {
    return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

std::size_t Http2Session::unsent_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [stream, unsent] : unsent_) bytes += unsent.message.body.size();
    return bytes;
}

}  // namespace grapevine::runtime
