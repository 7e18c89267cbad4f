#pragma once

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/http/http_head.hpp"
#include "runtime/http/http_peers.hpp"

namespace grapevine::runtime {

/// One client of an `HttpServer`, from accept to close. For the sources of this folder only.
///
///     handshake -> idle -> header -> body -> handling -> replying -> idle ...
///                             |        |         \-> streaming -> lingering
///                             \--------+--> replying -> lingering -> gone
///
/// One timer serves all phases. The callbacks of the transport, the list of the server, and the
/// responder or stream of a user keep the connection in memory.
class HttpConnection final : public HttpPeer,
                             public HttpStream,
                             public std::enable_shared_from_this<HttpConnection> {
public:
    enum class Admission : std::uint8_t {
        full,
        reserved_paths,  ///< Above the limits: one request, and 503 for any other path.
    };
    struct Origin {
        Endpoint address;                  ///< Unspecified over a Unix socket.
        std::optional<LocalPeer> process;  ///< Only over a Unix socket.
    };

    HttpConnection(std::shared_ptr<HttpServerShared> server, std::unique_ptr<Transport> transport,
                   const Origin& origin, Admission admission);

    void start();
    void close_now() override;
    void on_server_stopping() override;
    [[nodiscard]] bool is_answering() const override;

    // For the responder.
    void reply(HttpResponse response);
    [[nodiscard]] std::shared_ptr<HttpStream> start_stream(HttpResponse head);
    [[nodiscard]] std::shared_ptr<WebSocket> accept_websocket(std::string_view subprotocol);
    void on_abandoned(Loop::Task task);

    // As a stream.
    [[nodiscard]] bool write(std::string_view text) override;
    [[nodiscard]] std::size_t pending_bytes() const override;
    void on_drained(Loop::Task task) override;
    void on_closed(Loop::Task task) override;
    void excuse_reader_while(std::function<bool()> is_busy) override {
        is_busy_ = std::move(is_busy);
    }
    void close() override;
    [[nodiscard]] bool is_open() const override { return phase_ == Phase::streaming; }
    [[nodiscard]] bool has_timed_out() const override { return has_timed_out_; }

private:
    using Parser = boost::beast::http::request_parser<boost::beast::http::string_body>;
    enum class Phase : std::uint8_t {
        handshake,
        idle,
        header,
        body,
        handling,
        replying,
        streaming,
        lingering,
        gone,
    };

    void enter(Phase phase, Duration patience);
    void leave_idle();
    void end_receiving();
    /// States how much of its request and answer this connection has in memory.
    void hold(std::size_t bytes);
    void release_buffers();
    void on_timer();
    void await_request();
    [[nodiscard]] std::string_view unparsed() const;
    void skip_empty_lines();
    void read();
    void on_read(boost::system::error_code failure, std::size_t count);
    void watch_for_end();
    void feed();
    [[nodiscard]] bool parse();
    [[nodiscard]] bool accept_head();
    void await_body();
    [[nodiscard]] bool admit_request();
    void refuse_full();
    void refuse_request(boost::system::error_code reason);
    void dispatch();
    [[nodiscard]] HttpRequest take_request();
    void refuse_and_linger(HttpResponse response);
    [[nodiscard]] HttpEnding ending() const;
    void send_piece(std::string_view text);
    void pump_output();
    void write_shared();
    void on_written(boost::system::error_code failure, std::size_t count);
    void on_output_empty();
    void linger();

    std::shared_ptr<HttpServerShared> server_;
    std::unique_ptr<Transport> transport_;
    Origin origin_;
    Admission admission_;
    Phase phase_ = Phase::handshake;
    std::optional<std::list<HttpPeer*>::iterator> idle_place_;
    std::size_t held_bytes_ = 0;
    Timer timer_;

    boost::beast::flat_buffer input_;
    std::optional<Parser> parser_;
    std::unique_ptr<HttpRequest> request_;  ///< From the end of its header until it is handled.
    bool is_reading_ = false;
    bool is_watching_ = false;
    bool is_input_ended_ = false;
    bool is_keep_alive_ = false;
    bool is_head_request_ = false;
    bool is_http_1_0_ = false;

    // Bytes that the kernel takes now, and those that wait.
    std::string in_flight_;
    std::size_t in_flight_sent_ = 0;
    bool is_writing_ = false;
    bool has_written_large_ = false;  ///< A large piece was written directly in this turn.
    std::string waiting_;
    /// Follows `waiting_`. Kept to the end of the connection if a write of it may be under way.
    std::shared_ptr<const std::string> shared_body_;
    std::size_t shared_sent_ = 0;

    SharedTask on_drained_;
    Loop::Task on_closed_;
    Loop::Task on_abandoned_;
    std::function<bool()> is_busy_;
    // The stream ended, or never began, and its writer did not close it.
    bool was_stream_cut_ = false;
    bool has_timed_out_ = false;
};

}  // namespace grapevine::runtime
