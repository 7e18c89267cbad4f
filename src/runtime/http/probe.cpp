#include "runtime/http/probe.hpp"

#include <algorithm>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <fmt/core.h>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/http/http_fields.hpp"
#include "runtime/http/transport.hpp"
#include "runtime/net/tcp.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;
using boost::system::error_code;

Refusal too_late(const Endpoint& to, Duration timeout) {
    return {Refusal::Code::unavailable,
            fmt::format("{} did not answer within {} ms", to_string(to),
                        std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()),
            "", ""};
}

Refusal no_connection(const Endpoint& to, const error_code& failure) {
    if (failure == asio::error::connection_refused) {
        return {Refusal::Code::unavailable, fmt::format("nothing listens on {}", to_string(to)), "",
                ""};
    }
    return system_refusal(fmt::format("cannot connect to {}", to_string(to)), failure.value());
}

/// A connection that ends at its deadline, whatever it waits for.
class Attempt : public std::enable_shared_from_this<Attempt> {
public:
    Attempt(Loop& loop, const Endpoint& to, Duration timeout)
        : loop_(loop), to_(to), timeout_(timeout), socket_(loop.context()), timer_(loop, [this] {
              is_late_ = true;
              error_code ignored;
              socket_.close(ignored);
              if (transport_) transport_->close();
          }) {}
    virtual ~Attempt() = default;

    void start() {
        timer_.arm(loop_.now() + timeout_);
        socket_.async_connect(to_tcp(to_), [self = shared_from_this()](error_code failure) {
            if (failure) return self->refuse(no_connection(self->to_, failure));
            self->on_connected();
        });
    }

protected:
    virtual void on_connected() = 0;
    virtual void on_refused(Refusal refusal) = 0;

    void refuse(Refusal refusal) {
        timer_.cancel();
        on_refused(is_late_ ? too_late(to_, timeout_) : std::move(refusal));
    }
    void end() { timer_.cancel(); }

    Loop& loop_;
    Endpoint to_;
    Duration timeout_;
    tcp::socket socket_;
    std::unique_ptr<Transport> transport_;

private:
    Timer timer_;
    bool is_late_ = false;
};

class TcpAttempt final : public Attempt {
public:
    using Done = std::function<void(Outcome<void>)>;

    TcpAttempt(Loop& loop, const Endpoint& to, Duration timeout, Done done)
        : Attempt(loop, to, timeout), done_(std::move(done)) {}

private:
    void on_connected() override {
        end();
        done_({});
    }
    void on_refused(Refusal refusal) override { done_(std::unexpected(std::move(refusal))); }

    Done done_;
};

class HttpAttempt final : public Attempt {
public:
    using Done = std::function<void(Outcome<HttpResponse>)>;

    HttpAttempt(Loop& loop, HttpProbe probe, Done done)
        : Attempt(loop, probe.to, probe.timeout), probe_(std::move(probe)), done_(std::move(done)) {
        parser_.body_limit(boost::none);
        parser_.eager(true);
        if (probe_.method == "HEAD") parser_.skip(true);
    }

private:
    static constexpr std::size_t kReadBytes = 4096;

    [[nodiscard]] std::shared_ptr<HttpAttempt> self() {
        return std::static_pointer_cast<HttpAttempt>(shared_from_this());
    }

    void on_connected() override {
        if (probe_.url.is_https) {
            auto tls = make_client_tls(
                probe_.is_insecure ? Verification::none : Verification::required, {});
            if (!tls) return refuse(tls.error());
            transport_ = make_tls_client_transport(std::move(socket_), *tls, probe_.url.host);
        } else {
            transport_ = make_plain_transport(std::move(socket_));
        }
        transport_->handshake([self = self()](error_code failure) {
            if (failure) {
                return self->refuse(
                    {Refusal::Code::unavailable,
                     fmt::format("no TLS with {}: {}", to_string(self->to_), failure.message()), "",
                     ""});
            }
            self->request_ = self->request();
            self->write();
        });
    }

    [[nodiscard]] std::string request() const {
        std::string text = fmt::format("{} {} HTTP/1.1\r\nconnection: close\r\n", probe_.method,
                                       probe_.url.target);
        const bool has_host = std::ranges::any_of(
            probe_.headers, [](const HttpHeader& header) { return header.name == "host"; });
        if (!has_host) text += fmt::format("host: {}\r\n", probe_.url.host_and_port());
        for (const HttpHeader& header : probe_.headers) {
            text += fmt::format("{}: {}\r\n", header.name, header.value);
        }
        if (probe_.method == "POST" || probe_.method == "PUT") text += "content-length: 0\r\n";
        return text + "\r\n";
    }

    void write() {
        if (written_ == request_.size()) return read();
        transport_->write_some(
            asio::const_buffer(request_.data() + written_, request_.size() - written_),
            [self = self()](error_code failure, std::size_t count) {
                if (failure) return self->refuse(self->broken(failure));
                self->written_ += count;
                self->write();
            });
    }

    void read() {
        transport_->read_some(
            input_.prepare(kReadBytes), [self = self()](error_code failure, std::size_t count) {
                if (failure) return self->at_end(failure);
                self->input_.commit(count);
                error_code invalid;
                self->input_.consume(self->parser_.put(self->input_.data(), invalid));
                if (invalid && invalid != http::error::need_more) {
                    return self->refuse(self->broken(invalid));
                }
                const bool is_enough =
                    self->parser_.is_done() ||
                    (self->parser_.is_header_done() &&
                     self->parser_.get().body().size() >= self->probe_.body_bytes_max);
                if (is_enough) return self->answer();
                self->read();
            });
    }

    void at_end(const error_code& failure) {
        error_code cut;
        if (parser_.is_header_done()) parser_.put_eof(cut);
        if (parser_.is_done() && !cut) return answer();
        refuse(broken(failure));
    }

    void answer() {
        end();
        HttpResponse response;
        response.status = parser_.get().result_int();
        response.headers = headers_of(parser_.get());
        response.body = std::move(parser_.get().body());
        if (response.body.size() > probe_.body_bytes_max) {
            response.body.resize(probe_.body_bytes_max);
        }
        done_(std::move(response));
    }

    [[nodiscard]] Refusal broken(const error_code& failure) const {
        return {Refusal::Code::unavailable,
                fmt::format("{} ended the connection before its answer: {}", to_string(to_),
                            failure.message()),
                "", ""};
    }
    void on_refused(Refusal refusal) override { done_(std::unexpected(std::move(refusal))); }

    HttpProbe probe_;
    Done done_;
    std::string request_;
    std::size_t written_ = 0;
    boost::beast::flat_buffer input_;
    http::response_parser<http::string_body> parser_;
};

}  // namespace

void probe_http(Loop& loop, HttpProbe probe, std::function<void(Outcome<HttpResponse>)> done) {
    std::make_shared<HttpAttempt>(loop, std::move(probe), std::move(done))->start();
}

void probe_tcp(Loop& loop, const Endpoint& to, Duration timeout,
               std::function<void(Outcome<void>)> done) {
    std::make_shared<TcpAttempt>(loop, to, timeout, std::move(done))->start();
}

}  // namespace grapevine::runtime
