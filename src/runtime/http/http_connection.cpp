#include "runtime/http/http_connection.hpp"

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/string.hpp>
#include <cassert>
#include <charconv>
#include <fmt/core.h>
#include <span>

#include "base/limits.hpp"
#include "runtime/http/http_head.hpp"
#include "runtime/http/http_websocket.hpp"
#include "runtime/http/request_head.hpp"

namespace grapevine::runtime {
namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;

namespace {

constexpr std::size_t kConnectionReadBytes = 16 * 1024;
// A full batch of events is read with one call.
constexpr std::size_t kBodyReadBytesMax = std::size_t{128} * 1024;
// While nothing is expected soon. Most requests without a body fit.
constexpr std::size_t kWaitingReadBytes = 512;
// A client above the limits that sends nothing keeps others from the reserved connections.
constexpr Duration kReservedPatience = std::chrono::seconds(1);
// A slow reader must take this much within the write timeout.
constexpr std::size_t kWriteBytes = 64 * 1024;
// Only one larger piece of a stream is written directly in a turn, and further ones go through the
// loop. So a writer with much to send fills its share of pending bytes, and lets others have
// theirs.
constexpr std::size_t kDirectBytesMax = 8 * 1024;
constexpr Duration kLingerTimeout = std::chrono::seconds(2);

bool may_have_body(unsigned status) {
    return status >= 200 && status != 204 && status != 304;
}

// The type is that of the API's own 503, after which released clients repeat their request.
HttpResponse stopping_response() {
    return {503,
            {{"content-type", "application/problem+json"}, {"retry-after", "1"}},
            R"({"type":"urn:grapevine:problem:unavailable","title":"Service Unavailable",)"
            R"("status":503,"detail":"the daemon is shutting down",)"
            R"("cure":"send the request again when it has started","is_stopping":true})"};
}

class ConnectionResponder final : public Responder {
public:
    explicit ConnectionResponder(std::shared_ptr<HttpConnection> connection)
        : connection_(std::move(connection)) {}
    ~ConnectionResponder() override {
        if (connection_) connection_->reply(problem(500, "the request was given up unanswered"));
    }

    void reply(HttpResponse response) override { take()->reply(std::move(response)); }
    std::shared_ptr<HttpStream> start_stream(HttpResponse head) override {
        return take()->start_stream(std::move(head));
    }
    std::shared_ptr<WebSocket> accept_websocket(std::string_view subprotocol) override {
        return take()->accept_websocket(subprotocol);
    }
    void on_abandoned(Loop::Task task) override { connection_->on_abandoned(std::move(task)); }

private:
    std::shared_ptr<HttpConnection> take() {
        assert(connection_ && "a request was answered twice");
        return std::exchange(connection_, nullptr);
    }
    std::shared_ptr<HttpConnection> connection_;
};

}  // namespace

HttpConnection::HttpConnection(std::shared_ptr<HttpServerShared> server,
                               std::unique_ptr<Transport> transport, const Origin& origin,
                               Admission admission)
    : HttpPeer(origin.process ? std::optional(origin.process->uid) : std::nullopt),
      server_(std::move(server)),
      transport_(std::move(transport)),
      origin_(origin),
      admission_(admission),
      timer_(server_->loop, [this] { on_timer(); }, Timer::Use::timeout) {}

void HttpConnection::start() {
    enter(Phase::handshake, server_->options.header_timeout);
    transport_->handshake([self = shared_from_this()](error_code failure) {
        if (self->phase_ != Phase::handshake) return;
        if (failure) {
            if (self->transport_->is_tls()) ++self->server_->counters.tls_failed;
            return self->close_now();
        }
        // The first request must arrive soon; later ones may take longer.
        self->await_request();
        if (self->phase_ == Phase::idle && !self->server_->is_stopping) {
            self->enter(Phase::idle, self->admission_ == Admission::full
                                         ? self->server_->options.header_timeout
                                         : kReservedPatience);
        }
    });
}

void HttpConnection::close_now() {
    if (phase_ == Phase::gone) return;
    const auto self = shared_from_this();
    if (phase_ == Phase::streaming) {
        --server_->counters.streams_open;
        was_stream_cut_ = true;
        if (on_closed_) server_->loop.post(std::exchange(on_closed_, nullptr));
    }
    if (on_abandoned_) server_->loop.post(std::exchange(on_abandoned_, nullptr));
    leave_idle();
    hold(0);
    if (shared_body_) server_->shared_bodies.remove(*shared_body_);
    // Nothing waits to be sent, so the kernel takes the close_notify of TLS at once.
    if (phase_ == Phase::idle && transport_->is_tls())
        transport_->end_sending([self](error_code) {});
    phase_ = Phase::gone;
    timer_.cancel();
    if (transport_) transport_->close();
    on_drained_ = nullptr;
    on_closed_ = nullptr;
    server_->remove(self);
}

// A connection that we closed now could have an unread request, whose client would not learn that
// it had no effect. In the other phases, the answer closes the connection, or `await_request`
// follows.
void HttpConnection::on_server_stopping() {
    // A 503 tells any client that it may repeat its request, which a failed write does not. So a
    // busy client of the Unix socket gets a short time for its next request too.
    constexpr Duration kLocalGrace = HttpServer::kStopGrace / 10;
    if (phase_ != Phase::idle) return;
    enter(Phase::idle, origin_.process ? kLocalGrace : HttpServer::kStopGrace);
}

/// Only for a Unix socket: the client's writes fail from now on. We read what it has written, and
/// then the end.
void HttpConnection::end_receiving() {
    error_code failure;
    transport_->socket().shutdown(asio::socket_base::shutdown_receive, failure);
    if (failure) close_now();
}

bool HttpConnection::is_answering() const {
    return phase_ == Phase::handling || phase_ == Phase::replying || phase_ == Phase::streaming;
}

void HttpConnection::leave_idle() {
    if (idle_place_) server_->idle.erase(*std::exchange(idle_place_, std::nullopt));
}

void HttpConnection::hold(std::size_t bytes) {
    server_->held_bytes += bytes;
    server_->held_bytes -= std::exchange(held_bytes_, bytes);
}

void HttpConnection::enter(Phase phase, Duration patience) {
    phase_ = phase;
    timer_.arm(patience == Duration::max() ? kNever : server_->loop.now() + patience);
}

void HttpConnection::on_timer() {
    const auto self = shared_from_this();
    switch (phase_) {
        case Phase::header:
        case Phase::body:
            ++server_->counters.timed_out_reading;
            return refuse_and_linger(problem(408, "the request did not arrive in time"));
        case Phase::handshake:
            ++server_->counters.timed_out_reading;
            return close_now();
        case Phase::replying:
        case Phase::streaming:
            if (phase_ == Phase::streaming && is_busy_ && is_busy_())
                return enter(phase_, server_->options.write_timeout);
            ++server_->counters.timed_out_writing;
            has_timed_out_ = true;
            transport_->abort();
            return close_now();
        case Phase::idle:
            if (server_->is_stopping && origin_.process) return end_receiving();
            return admission_ == Admission::full ? close_now() : refuse_full();
        case Phase::lingering:
            return close_now();
        case Phase::handling:
        case Phase::gone:
            return;
    }
}

// -- Reading -------------------------------------------------------------------------------------

void HttpConnection::await_request() {
    parser_.emplace();
    parser_->header_limit(static_cast<std::uint32_t>(server_->options.header_bytes_max));
    parser_->body_limit(server_->options.body_bytes_max);
    skip_empty_lines();
    if (input_.size() == 0) {
        enter(Phase::idle, server_->options.idle_timeout);
        if (is_keep_alive_) idle_place_ = server_->idle.insert(server_->idle.end(), this);
        release_buffers();
        if (server_->is_stopping) on_server_stopping();
        return read();
    }
    enter(Phase::header, server_->options.header_timeout);
    feed();
}

std::string_view HttpConnection::unparsed() const {
    return {static_cast<const char*>(input_.data().data()), input_.size()};
}

/// RFC 9112, section 2.2: some clients send one after a body. It does not begin a request.
void HttpConnection::skip_empty_lines() {
    input_.consume(std::min(unparsed().find_first_not_of("\r\n"), input_.size()));
}

/// For the time in which a client waits: for an answer, for events, or before its next request.
void HttpConnection::release_buffers() {
    if (!is_reading_) input_.shrink_to_fit();
    if (is_writing_) return;
    for (std::string* text : {&in_flight_, &waiting_}) {
        if (text->empty()) text->shrink_to_fit();
    }
}

void HttpConnection::read() {
    if (is_reading_) return;
    is_reading_ = true;
    const bool is_waiting = phase_ == Phase::idle || phase_ == Phase::streaming;
    std::size_t room = is_waiting ? kWaitingReadBytes : kConnectionReadBytes;
    if (phase_ == Phase::body) {
        const std::uint64_t left = parser_->content_length_remaining().value_or(0);
        room = static_cast<std::size_t>(std::clamp<std::uint64_t>(left, room, kBodyReadBytesMax));
    }
    transport_->read_some(input_.prepare(room),
                          [self = shared_from_this()](error_code failure, std::size_t count) {
                              self->is_reading_ = false;
                              self->on_read(failure, count);
                          });
}

void HttpConnection::on_read(error_code failure, std::size_t count) {
    switch (phase_) {
        case Phase::idle:
        case Phase::header:
        case Phase::body:
            if (failure) return close_now();
            input_.commit(count);
            if (phase_ == Phase::idle) {
                skip_empty_lines();
                if (input_.size() == 0) return read();
                leave_idle();
                enter(Phase::header, server_->options.header_timeout);
            }
            return feed();
        case Phase::streaming:
            // Only the end can arrive. It shows that the reader has closed the connection.
            return failure ? close_now() : read();
        case Phase::lingering:
            return failure ? close_now() : read();
        case Phase::handshake:
        case Phase::handling:
        case Phase::replying:
            // The request was refused, or the stream closed, during this read.
            is_input_ended_ = static_cast<bool>(failure);
            return;
        case Phase::gone:
            return;
    }
}

void HttpConnection::feed() {
    if (phase_ == Phase::header) {
        if (!parse()) return;
        if (!parser_->is_header_done()) return read();
        if (!accept_head()) return;
    }
    // Beast 1.81 fails an assertion if it gets only one more byte after a first chunk of size 0.
    const bool must_wait =
        parser_->chunked() && input_.size() == 4 && unparsed().starts_with("0\r\n");
    if (!parser_->is_done() && input_.size() > 0 && !must_wait && !parse()) return;
    if (!admit_request()) return;
    if (parser_->is_done()) return dispatch();
    // Beast has no limit for the line before a chunk, and for the fields after the last one.
    if (input_.size() > std::min(server_->options.header_bytes_max, kHttpHeaderBytesMax))
        return refuse_request(http::error::header_limit);
    if (phase_ == Phase::header) await_body();
    read();
}

/// False if the request was refused.
bool HttpConnection::parse() {
    error_code failure;
    input_.consume(parser_->put(input_.data(), failure));
    if (!failure || failure == http::error::need_more) return true;
    refuse_request(failure);
    return false;
}

/// False if the request was refused. Runs before the body is parsed, because Beast adds the fields
/// after the last chunk to the header, and a proxy has not checked those.
bool HttpConnection::accept_head() {
    auto request = read_request_head(parser_->get(), server_->options.target_bytes_max);
    if (!request) {
        HttpCounters& counters = server_->counters;
        const bool is_too_long = request.error().status == 414;
        ++(is_too_long ? counters.refused_header_bytes : counters.refused_malformed);
        refuse_and_linger(std::move(request.error()));
        return false;
    }
    request_ = std::make_unique<HttpRequest>(*std::move(request));
    parser_->eager(true);
    return true;
}

void HttpConnection::await_body() {
    enter(Phase::body, server_->options.body_timeout);
    if (parser_->get().version() >= 11 &&
        boost::beast::iequals(parser_->get()[http::field::expect], "100-continue")) {
        waiting_ += "HTTP/1.1 100 Continue\r\n\r\n";
        pump_output();
    }
}

/// Whether there is room for the request whose header is complete. If not, it is refused here.
bool HttpConnection::admit_request() {
    hold(parser_->get().body().size());
    if (std::ranges::count(server_->options.reserved_paths, request_->path) > 0) return true;
    if (admission_ == Admission::reserved_paths) {
        refuse_full();
        return false;
    }
    if (server_->held_bytes + server_->shared_bodies.bytes() <= server_->options.held_bytes_max)
        return true;
    ++server_->counters.requests_refused;
    refuse_and_linger(problem(503, "too much data of other requests is in memory"));
    return false;
}

void HttpConnection::refuse_full() {
    ++server_->counters.connections_refused;
    refuse_and_linger(problem(503, "too many connections are open"));
}

void HttpConnection::refuse_request(error_code reason) {
    HttpCounters& counters = server_->counters;
    if (reason == http::error::header_limit) {
        ++counters.refused_header_bytes;
        // Beast has the target only if it has seen the whole first line.
        const std::string_view target = parser_->get().target();
        const std::size_t bytes = target.empty() ? unparsed().find('\n') : target.size();
        const std::size_t bytes_max = server_->options.target_bytes_max;
        if (bytes > bytes_max) return refuse_and_linger(target_too_long(bytes_max));
        return refuse_and_linger(problem(431, fmt::format("the header is longer than {} bytes",
                                                          server_->options.header_bytes_max)));
    }
    if (reason == http::error::body_limit) {
        ++counters.refused_body_bytes;
        return refuse_and_linger(problem(
            413, fmt::format("the body is longer than {} bytes", server_->options.body_bytes_max)));
    }
    ++counters.refused_malformed;
    refuse_and_linger(
        problem(400, fmt::format("this is not an HTTP/1.1 request: {}", reason.message())));
}

HttpRequest HttpConnection::take_request() {
    auto& message = parser_->get();
    HttpRequest request = std::move(*std::exchange(request_, nullptr));
    request.peer = origin_.address;
    request.local_peer = origin_.process;
    request.is_tls = transport_->is_tls();
    request.is_websocket_upgrade =
        message.method() == http::verb::get &&
        boost::beast::iequals(message[http::field::upgrade], "websocket") &&
        !message[http::field::sec_websocket_key].empty() && !is_writing_;
    request.body = std::move(message.body());
    return request;
}

void HttpConnection::dispatch() {
    ++server_->counters.requests;
    enter(Phase::handling, Duration::max());
    const auto& message = parser_->get();
    is_keep_alive_ = message.keep_alive() && admission_ == Admission::full;
    is_http_1_0_ = message.version() < 11;
    is_head_request_ = message.method() == http::verb::head;
    const bool is_upgrade = !message[http::field::upgrade].empty();
    HttpRequest request = take_request();
    // An upgrade needs the request again.
    if (!is_upgrade) parser_.reset();
    release_buffers();
    if (server_->is_stopping) return reply(stopping_response());
    // RFC 9110, section 9.3.7: this only asks whether the server answers.
    if (request.method == "OPTIONS" && request.path == "*") return reply({});
    server_->handler(std::move(request), std::make_shared<ConnectionResponder>(shared_from_this()));
}

// -- Answering -----------------------------------------------------------------------------------

HttpEnding HttpConnection::ending() const {
    if (!is_keep_alive_) return HttpEnding::close;
    return is_http_1_0_ ? HttpEnding::keep_alive_1_0 : HttpEnding::keep_alive;
}

void HttpConnection::reply(HttpResponse response) {
    if (phase_ != Phase::handling) return;
    on_abandoned_ = nullptr;
    if (server_->is_stopping) is_keep_alive_ = false;
    parser_.reset();
    const bool has_body = may_have_body(response.status);
    const std::string& body = response.shared_body ? *response.shared_body : response.body;
    append_head(waiting_, response, has_body ? std::optional(body.size()) : std::nullopt, ending());
    waiting_ += "\r\n";
    if (has_body && !is_head_request_) {
        // A small body is sent in one write with its head.
        if (response.shared_body && body.size() > kWriteBytes) {
            server_->shared_bodies.add(body);
            shared_body_ = std::move(response.shared_body);
        } else {
            waiting_ += body;
        }
    }
    hold(waiting_.size());
    phase_ = Phase::replying;
    pump_output();
}

void HttpConnection::refuse_and_linger(HttpResponse response) {
    is_keep_alive_ = false;
    is_head_request_ = false;
    request_.reset();
    phase_ = Phase::handling;
    reply(std::move(response));
}

std::shared_ptr<HttpStream> HttpConnection::start_stream(HttpResponse head) {
    auto stream = closed_by_last<HttpStream>(shared_from_this());
    was_stream_cut_ = is_head_request_ || phase_ != Phase::handling;
    if (phase_ != Phase::handling) return stream;
    parser_.reset();
    is_keep_alive_ = false;
    hold(0);
    append_head(waiting_, head, std::nullopt, ending());
    if (!is_http_1_0_) append_header(waiting_, "transfer-encoding", "chunked");
    waiting_ += "\r\n";
    if (is_head_request_) {
        phase_ = Phase::replying;
        pump_output();
        return stream;
    }
    enter(Phase::streaming, Duration::max());
    ++server_->counters.streams_open;
    send_piece(head.body);
    pump_output();
    input_.clear();
    read();
    return stream;
}

std::shared_ptr<WebSocket> HttpConnection::accept_websocket(std::string_view subprotocol) {
    std::string unread(unparsed());
    // Closed already if the client has gone; then the WebSocket is closed from the start.
    auto transport = std::exchange(transport_, nullptr);
    close_now();
    return start_websocket(server_, std::move(transport), parser_->release(), std::move(unread),
                           std::string(subprotocol), user());
}

// -- Streaming -----------------------------------------------------------------------------------

/// HTTP/1.0 does not support chunks: there the end of the connection ends the body.
void HttpConnection::send_piece(std::string_view text) {
    if (text.empty()) return;  // An empty chunk would end the body.
    std::array<char, 18> size_line{};
    char* size_end = std::to_chars(size_line.data(), &size_line[16], text.size(), 16).ptr;
    *size_end++ = '\r';
    *size_end++ = '\n';
    const std::array<std::string_view, 3> chunk{{{size_line.data(), size_end}, text, "\r\n"}};
    const auto parts =
        is_http_1_0_ ? std::span(chunk).subspan(1, 1) : std::span(chunk).subspan(0, 3);
    const bool is_large = text.size() > kDirectBytesMax;
    const bool is_direct =
        !(is_large && has_written_large_) && !is_writing_ && pending_bytes() == 0;
    if (is_large && is_direct) {
        has_written_large_ = true;
        server_->loop.post([self = shared_from_this()] { self->has_written_large_ = false; });
    }
    std::size_t sent = is_direct ? transport_->write_now(parts) : 0;
    for (const std::string_view part : parts) {
        waiting_ += part.substr(std::min(sent, part.size()));
        sent -= std::min(sent, part.size());
    }
}

bool HttpConnection::write(std::string_view text) {
    if (phase_ != Phase::streaming) return false;
    if (pending_bytes() > 0 && pending_bytes() + text.size() > kHttpPendingBytesMax) return false;
    send_piece(text);
    if (pending_bytes() > 0) pump_output();
    return true;
}

std::size_t HttpConnection::pending_bytes() const {
    return waiting_.size() + in_flight_.size() - in_flight_sent_;
}

void HttpConnection::on_closed(Loop::Task task) {
    if (phase_ == Phase::streaming) {
        on_closed_ = std::move(task);
    } else if (was_stream_cut_) {
        server_->loop.post(std::move(task));
    }
}

void HttpConnection::on_drained(Loop::Task task) {
    if (phase_ == Phase::streaming) on_drained_ = share(std::move(task));
}

void HttpConnection::close() {
    if (phase_ != Phase::streaming) return;
    --server_->counters.streams_open;
    on_closed_ = nullptr;
    on_drained_ = nullptr;
    phase_ = Phase::replying;
    if (!is_http_1_0_) waiting_ += "0\r\n\r\n";
    if (waiting_.empty() && !is_writing_) return linger();
    pump_output();
}

// -- Writing -------------------------------------------------------------------------------------

void HttpConnection::pump_output() {
    if (is_writing_ || phase_ == Phase::gone) return;
    if (in_flight_sent_ == in_flight_.size()) {
        in_flight_.clear();
        in_flight_sent_ = 0;
        // Releases the memory of a large answer.
        if (in_flight_.capacity() > kWriteBytes) in_flight_.shrink_to_fit();
        std::swap(in_flight_, waiting_);
        if (in_flight_.empty()) return shared_body_ ? write_shared() : on_output_empty();
    }
    is_writing_ = true;
    // During a request only a 100 Continue is written, and the timeout for reading applies.
    if (phase_ == Phase::replying || phase_ == Phase::streaming) {
        enter(phase_, server_->options.write_timeout);
    }
    const std::size_t count = std::min(in_flight_.size() - in_flight_sent_, kWriteBytes);
    transport_->write_some(asio::const_buffer(in_flight_.data() + in_flight_sent_, count),
                           [self = shared_from_this()](error_code failure, std::size_t written) {
                               self->on_written(failure, written);
                           });
}

void HttpConnection::write_shared() {
    if (shared_sent_ == shared_body_->size()) {
        server_->shared_bodies.remove(*shared_body_);
        shared_body_.reset();
        shared_sent_ = 0;
        return on_output_empty();
    }
    is_writing_ = true;
    server_->shared_bodies.queue([weak = weak_from_this()] {
        const auto self = weak.lock();
        if (!self || self->phase_ == Phase::gone) return;
        self->enter(self->phase_, self->server_->options.write_timeout);
        const auto rest =
            std::string_view(*self->shared_body_).substr(self->shared_sent_, kWriteBytes);
        self->transport_->write_some(asio::const_buffer(rest.data(), rest.size()),
                                     [self](error_code failure, std::size_t written) {
                                         self->shared_sent_ += written;
                                         self->on_written(failure, 0);
                                     });
    });
}

void HttpConnection::on_written(error_code failure, std::size_t count) {
    is_writing_ = false;
    if (phase_ == Phase::gone) return;
    if (failure) return close_now();
    in_flight_sent_ += count;
    pump_output();
}

void HttpConnection::on_output_empty() {
    if (phase_ == Phase::streaming) {
        timer_.cancel();
        release_buffers();
        return call(on_drained_);
    }
    if (phase_ != Phase::replying) return;
    hold(0);
    if (is_keep_alive_) return await_request();
    linger();
}

// -- Ending --------------------------------------------------------------------------------------

// If we closed while the client still sends, it would reset the connection and might lose the
// answer. So: announce the end of our data, and drop what arrives for a while.
void HttpConnection::linger() {
    enter(Phase::lingering, kLingerTimeout);
    transport_->end_sending([self = shared_from_this()](error_code failure) {
        if (self->phase_ != Phase::lingering) return;
        return failure || self->is_input_ended_ ? self->close_now() : self->read();
    });
}

}  // namespace grapevine::runtime
