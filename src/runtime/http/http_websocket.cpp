#include "runtime/http/http_websocket.hpp"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/role.hpp>
#include <boost/beast/websocket/error.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <cstring>
#include <vector>

#include "base/limits.hpp"
#include "base/text/buffer.hpp"

namespace grapevine::runtime {

// The interface that Beast needs from a stream (AsyncReadStream, AsyncWriteStream, and the three
// free functions below), over any transport. It has no next_layer() on purpose, because Beast would
// use that.
//
// All output passes one buffer, so that a burst of messages takes few system calls. Beast cannot do
// that: it writes one message at a time. So text frames are made here, and Beast writes only the
// handshake and control frames. Each frame enters the buffer whole.
class AnyStream {
public:
    // Beast copies it several times for each message, which is slow with any_io_executor.
    using executor_type = boost::asio::io_context::executor_type;

    AnyStream(executor_type executor, std::unique_ptr<Transport> transport, std::string unread)
        : executor_(executor), transport_(std::move(transport)), unread_(std::move(unread)) {}

    executor_type get_executor() { return executor_; }
    Transport& transport() { return *transport_; }

    /// Before the first write. A write keeps `owner` alive. `on_output` is called when a write
    /// begins, and with its result when it ends.
    void set_owner(std::weak_ptr<void> owner,
                   std::move_only_function<void(boost::system::error_code)> on_output) {
        owner_ = std::move(owner);
        on_output_ = std::move(on_output);
    }

    /// RFC 6455, section 5.2.
    void send_text(std::string_view text) {
        constexpr char kFinalText = static_cast<char>(0x81);
        const std::size_t length_bytes = text.size() < 126 ? 0 : text.size() <= 0xffff ? 2 : 8;
        waiting_ += kFinalText;
        waiting_ += static_cast<char>(length_bytes == 0 ? text.size() : 126 + length_bytes / 8);
        for (std::size_t left = length_bytes; left-- > 0;)
            waiting_ += static_cast<char>(std::uint64_t{text.size()} >> (8 * left));
        waiting_ += text;
        flush();
    }
    /// Called when Beast has used all bytes that it was given.
    void on_input_used(Loop::Task task) { on_input_used_ = std::move(task); }
    /// Also ends a write of Beast that has not begun, because it keeps the owner alive.
    void close() {
        transport_->close();
        if (!on_waiting_sent_) return;
        boost::asio::post(get_executor(),
                          [end = std::exchange(on_waiting_sent_, nullptr)]() mutable {
                              end(boost::asio::error::operation_aborted);
                          });
    }
    [[nodiscard]] std::size_t pending_bytes() const {
        return waiting_.size() + sending_.size() - sent_bytes_;
    }

    template <typename Buffers, typename Handler>
    void async_read_some(const Buffers& buffers, Handler&& handler) {
        const boost::asio::mutable_buffer room = first_of<boost::asio::mutable_buffer>(buffers);
        if (!unread_.empty() && room.size() > 0) {
            const std::size_t count = std::min(unread_.size(), room.size());
            std::memcpy(room.data(), unread_.data(), count);
            unread_.erase(0, count);
            boost::asio::post(get_executor(),
                              [count, handler = std::forward<Handler>(handler)]() mutable {
                                  handler(boost::system::error_code(), count);
                              });
            return;
        }
        on_input_used_();
        transport_->read_some(room, std::forward<Handler>(handler));
    }

    /// Ends when these bytes are sent, so a client that pings and does not read fills no memory.
    template <typename Buffers, typename Handler>
    void async_write_some(const Buffers& buffers, Handler&& handler) {
        const std::string bytes = boost::beast::buffers_to_string(buffers);
        waiting_ += bytes;
        on_waiting_sent_ = [count = bytes.size(), handler = std::forward<Handler>(handler)](
                               boost::system::error_code failure) mutable {
            handler(failure, failure ? 0 : count);
        };
        flush();
    }

private:
    template <typename Buffer, typename Buffers>
    static Buffer first_of(const Buffers& buffers) {
        const auto end = boost::asio::buffer_sequence_end(buffers);
        for (auto it = boost::asio::buffer_sequence_begin(buffers); it != end; ++it) {
            if (Buffer(*it).size() > 0) return *it;
        }
        return Buffer();
    }

    void flush() {
        if (!sending_.empty() || waiting_.empty()) return;
        sending_.swap(waiting_);
        write(std::exchange(on_waiting_sent_, nullptr));
        on_output_({});
    }

    /// `on_sent` is null unless `sending_` has bytes of Beast.
    void write(Transport::Done on_sent) {
        transport_->write_some(boost::asio::buffer(sending_) + sent_bytes_,
                               [this, owner = owner_.lock(), on_sent = std::move(on_sent)](
                                   boost::system::error_code failure, std::size_t count) mutable {
                                   sent_bytes_ += count;
                                   if (!failure && sent_bytes_ < sending_.size()) {
                                       write(std::move(on_sent));
                                   } else {
                                       release_if_large(sending_);
                                       sent_bytes_ = 0;
                                       flush();
                                       if (on_sent) on_sent(failure);
                                   }
                                   on_output_(failure);
                               });
    }

    executor_type executor_;
    std::unique_ptr<Transport> transport_;
    std::string unread_;
    std::weak_ptr<void> owner_;
    std::move_only_function<void(boost::system::error_code)> on_output_;
    std::string sending_;  ///< The transport reads it, so further bytes go to `waiting_`.
    std::size_t sent_bytes_ = 0;
    std::string waiting_;
    Transport::Done on_waiting_sent_;  ///< Beast has one write at a time.
    Loop::Task on_input_used_;
};

void beast_close_socket(AnyStream& stream) {
    stream.transport().close();
}

void teardown(boost::beast::role_type, AnyStream& stream, boost::system::error_code& failure) {
    stream.transport().close();
    failure = {};
}

template <typename Handler>
void async_teardown(boost::beast::role_type, AnyStream& stream, Handler&& handler) {
    stream.transport().shutdown(
        [&stream, handler = std::forward<Handler>(handler)](boost::system::error_code) mutable {
            stream.transport().close();
            handler(boost::system::error_code());
        });
}

namespace {

namespace beast = boost::beast;
namespace websocket = boost::beast::websocket;
using boost::system::error_code;

// A control frame carries 125 bytes, two of them for the status; Beast throws on more. Cut between
// characters, because the reason must be UTF-8 (RFC 6455, section 5.5.1).
std::string fit_reason(std::string_view reason) {
    constexpr std::size_t kReasonBytesMax = 123;
    if (reason.size() <= kReasonBytesMax) return std::string(reason);
    std::size_t end = kReasonBytesMax;
    while (end > 0 && (static_cast<unsigned char>(reason[end]) & 0xc0U) == 0x80U) --end;
    return std::string(reason.substr(0, end));
}

/// Beast refuses a wrong handshake itself, and then we close the connection.
void complete_handshake_answer(websocket::response_type& response, const std::string& subprotocol) {
    using beast::http::field;
    if (response.result() == beast::http::status::switching_protocols) {
        if (!subprotocol.empty()) response.set(field::sec_websocket_protocol, subprotocol);
    } else if (response.result() == beast::http::status::upgrade_required) {
        response.set(field::upgrade, "websocket");
        response.set(field::connection, "Upgrade, close");
    } else {
        response.set(field::connection, "close");
    }
}

class Session final : public HttpPeer,
                      public WebSocket,
                      public std::enable_shared_from_this<Session> {
public:
    Session(std::shared_ptr<HttpServerShared> server, std::unique_ptr<Transport> transport,
            UpgradeRequest request, std::string unread, std::string subprotocol,
            std::optional<uid_t> user)
        : HttpPeer(user),
          server_(std::move(server)),
          request_(std::move(request)),
          stream_(server_->loop.context().get_executor(), std::move(transport), std::move(unread)),
          write_timer_(server_->loop, [this] { on_write_timeout(); }, Timer::Use::timeout) {
        websocket::stream_base::timeout patience{};
        patience.handshake_timeout = server_->options.header_timeout;
        patience.idle_timeout = server_->options.idle_timeout;
        patience.keep_alive_pings = true;
        stream_.set_option(patience);
        stream_.read_message_max(server_->options.body_bytes_max);
        stream_.set_option(websocket::stream_base::decorator(
            [name = std::move(subprotocol)](websocket::response_type& response) {
                complete_handshake_answer(response, name);
            }));
    }

    void start() {
        if (!stream_.next_layer().transport().socket().is_open()) {
            is_open_ = false;
            was_cut_ = true;
            return;
        }
        server_->add(shared_from_this());
        ++server_->counters.websockets_open;
        stream_.next_layer().set_owner(weak_from_this(),
                                       [this](error_code failure) { on_output(failure); });
        stream_.next_layer().on_input_used([this] { on_input_used(); });
        stream_.async_accept(request_, [self = shared_from_this()](error_code failure) {
            if (!self->is_open_) return;
            if (failure) return self->close_now();
            self->is_accepted_ = true;
            for (const std::string& text : std::exchange(self->early_, {}))
                self->stream_.next_layer().send_text(text);
            self->read();
            self->on_output({});
        });
    }

    bool send(std::string_view text) override {
        if (!is_open()) return false;
        const std::size_t pending = pending_bytes();
        if (pending > 0 && pending + text.size() > kHttpPendingBytesMax) return false;
        if (!is_accepted_) {
            early_.emplace_back(text);
            early_bytes_ += text.size();
        } else if (stream_.is_open()) {  // No message may follow a close frame.
            stream_.next_layer().send_text(text);
        }
        return true;
    }

    [[nodiscard]] std::size_t pending_bytes() const override {
        return is_accepted_ ? stream_.next_layer().pending_bytes() : early_bytes_;
    }
    [[nodiscard]] bool is_open() const override { return is_open_ && !is_closing_; }
    [[nodiscard]] bool has_timed_out() const override { return has_timed_out_; }

    void on_drained(Loop::Task task) override {
        if (is_open()) on_drained_ = share(std::move(task));
    }

    void pause_reading(bool is_paused) override {
        if (std::exchange(is_paused_, is_paused) && is_accepted_) read();
    }

    void on_messages(MessageHandler handler) override {
        if (!is_open()) return;
        on_message_ = std::make_shared<MessageHandler>(std::move(handler));
        // Posted, so that the handler does not run before the caller has finished its setup.
        server_->loop.post([self = shared_from_this()] {
            if (self->is_accepted_) self->read();
        });
    }

    void on_closed(Loop::Task task) override {
        if (is_open()) {
            on_closed_ = std::move(task);
        } else if (was_cut_) {
            server_->loop.post(std::move(task));
        }
    }

    // Sends the waiting messages, then a close frame.
    void close(std::uint16_t status, std::string_view reason) override {
        if (!is_open()) return;
        begin_to_close({websocket::close_code{status}, fit_reason(reason)});
    }

    void close_now() override {
        if (!is_open_) return;
        const auto self = shared_from_this();
        is_open_ = false;
        was_cut_ = !is_closing_;
        --server_->counters.websockets_open;
        write_timer_.cancel();
        stream_.next_layer().close();
        if (was_cut_ && on_closed_) server_->loop.post(std::exchange(on_closed_, nullptr));
        forget_callbacks();
        server_->remove(self);
    }

    void on_server_stopping() override {
        if (!is_open()) return;
        if (on_closed_) server_->loop.post(std::exchange(on_closed_, nullptr));
        was_cut_ = true;
        begin_to_close(websocket::close_code::going_away);
    }

    [[nodiscard]] bool is_answering() const override { return true; }

private:
    void begin_to_close(const websocket::close_reason& reason) {
        is_closing_ = true;
        goodbye_ = reason;
        forget_callbacks();
        if (is_accepted_ && pending_bytes() == 0) say_goodbye(goodbye_);
    }

    // At most one message is read before there is a handler; the others wait at the client.
    void read() {
        if (is_reading_ || !is_open_ || !((on_message_ && !is_paused_) || is_closing_)) return;
        is_reading_ = true;
        // Not async_read: Beast 1.81 fails an assertion when it chooses the size of a read, if its
        // closing has just skipped a frame.
        constexpr std::size_t kReadBytesMin = 1536;
        stream_.async_read_some(input_.prepare(std::max(kReadBytesMin, input_.size())),
                                [self = shared_from_this()](error_code failure, std::size_t count) {
                                    self->is_reading_ = false;
                                    self->input_.commit(count);
                                    self->on_read(failure);
                                });
    }

    void on_read(error_code failure) {
        if (!is_open_) return;
        if (failure || stream_.got_binary()) deliver();
        if (failure) return close_now();
        if (!stream_.is_message_done()) return read();
        std::string text = beast::buffers_to_string(input_.data());
        input_.clear();
        if (is_closing_) return read();
        if (stream_.got_binary()) return say_goodbye(websocket::close_code::unknown_data);
        received_bytes_ += text.size();
        received_.push_back(std::move(text));
        // What a handler can do in less than a millisecond.
        constexpr std::size_t kGroupMessagesMax = 128;
        constexpr std::size_t kGroupBytesMax = std::size_t{32} * 1024;
        if (received_.size() == kGroupMessagesMax || received_bytes_ >= kGroupBytesMax) deliver();
        read();
    }

    void on_input_used() {
        if (received_.empty()) return;
        error_code ignored;  // The read that follows reports it.
        if (stream_.next_layer().transport().socket().available(ignored) > 0) return;
        // Posted, because Beast is in the middle of an operation.
        server_->loop.post([self = shared_from_this()] { self->deliver(); });
    }

    void deliver() {
        const auto messages = std::exchange(received_, {});
        received_bytes_ = 0;
        if (const auto handler = on_message_; handler && !messages.empty()) (*handler)(messages);
    }

    void on_output(error_code failure) {
        if (!is_open_ || !is_accepted_) return;
        if (failure) {
            deliver();
            return close_now();
        }
        if (pending_bytes() > 0)
            return write_timer_.arm(server_->loop.now() + server_->options.write_timeout);
        write_timer_.cancel();
        if (is_closing_) return say_goodbye(goodbye_);
        call(on_drained_);
    }

    void say_goodbye(const websocket::close_reason& reason) {
        if (said_goodbye_) return;
        said_goodbye_ = true;
        stream_.async_close(reason, [self = shared_from_this()](error_code) { self->close_now(); });
    }

    void on_write_timeout() {
        const auto self = shared_from_this();
        ++server_->counters.timed_out_writing;
        has_timed_out_ = true;
        stream_.next_layer().transport().abort();
        close_now();
    }

    void forget_callbacks() {
        on_drained_ = nullptr;
        on_message_ = nullptr;
        on_closed_ = nullptr;
    }

    std::shared_ptr<HttpServerShared> server_;
    UpgradeRequest request_;
    websocket::stream<AnyStream, false> stream_;
    beast::flat_buffer input_;
    Timer write_timer_;
    std::vector<std::string> early_;  ///< Messages that wait for the handshake.
    std::size_t early_bytes_ = 0;
    SharedTask on_drained_;
    std::shared_ptr<MessageHandler> on_message_;
    std::vector<std::string> received_;  ///< Not yet given to the handler.
    std::size_t received_bytes_ = 0;
    Loop::Task on_closed_;
    bool is_open_ = true;
    bool is_accepted_ = false;
    bool is_closing_ = false;
    bool said_goodbye_ = false;
    bool is_reading_ = false;
    bool is_paused_ = false;
    // The end did not come from `close`.
    bool was_cut_ = false;
    bool has_timed_out_ = false;
    websocket::close_reason goodbye_ = websocket::close_code::normal;
};

}  // namespace

std::shared_ptr<WebSocket> start_websocket(std::shared_ptr<HttpServerShared> server,
                                           std::unique_ptr<Transport> transport,
                                           UpgradeRequest request, std::string unread,
                                           std::string subprotocol, std::optional<uid_t> user) {
    auto session =
        std::make_shared<Session>(std::move(server), std::move(transport), std::move(request),
                                  std::move(unread), std::move(subprotocol), user);
    session->start();
    return closed_by_last<WebSocket>(std::move(session));
}

}  // namespace grapevine::runtime
