#include "runtime/http/http_exchange.hpp"

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <cerrno>
#include <fmt/core.h>
#include <memory>
#include <utility>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "runtime/http/answer_reader.hpp"
#include "runtime/http/dialer.hpp"
#include "runtime/http/http_local.hpp"
#include "runtime/http/transport.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// The zone of an IPv6 address means nothing to the server.
std::string host_field_of(const HttpUrl& url) {
    const std::string host = url.host.contains(':')
                                 ? fmt::format("[{}]", url.host.substr(0, url.host.find('%')))
                                 : url.host;
    return url.port == (url.is_https ? 443 : 80) ? host : fmt::format("{}:{}", host, url.port);
}

std::string request_text(const HttpExchange& wanted) {
    std::string text = fmt::format("{} {} HTTP/1.1\r\n", wanted.method, wanted.url.target);
    const auto add_default = [&](std::string_view name, std::string_view value) {
        const bool is_given = std::ranges::any_of(wanted.headers, [&](const HttpHeader& header) {
            return to_lower(header.name) == to_lower(name);
        });
        if (!is_given) text += fmt::format("{}: {}\r\n", name, value);
    };
    add_default("Host", host_field_of(wanted.url));
    if (!wanted.url.credentials.empty())
        add_default("Authorization", "Basic " + to_base64(as_bytes(wanted.url.credentials)));
    add_default("User-Agent", "grapevine/" GRAPEVINE_VERSION);
    add_default("Accept", "*/*");
    add_default("Connection", "close");
    if (!wanted.body.empty() || wanted.method == "POST" || wanted.method == "PUT" ||
        wanted.method == "PATCH") {
        add_default("Content-Length", std::to_string(wanted.body.size()));
    }
    for (const HttpHeader& header : wanted.headers) {
        text += fmt::format("{}: {}\r\n", header.name, header.value);
    }
    text += "\r\n";
    text += wanted.body;
    return text;
}

Endpoint endpoint_of_tcp(const asio::ip::tcp::endpoint& address) {
    return from_socket_address(address.data(), static_cast<socklen_t>(address.size()))
        .value_or(Endpoint());
}

/// Lives as long as one of its operations is under way. After `end` their results are ignored.
class RunningExchange : public std::enable_shared_from_this<RunningExchange> {
public:
    using Done = std::function<void(Outcome<HttpResponse>)>;

    RunningExchange(Loop& loop, HttpExchange wanted, Done done)
        : loop_(loop),
          wanted_(std::move(wanted)),
          done_(std::move(done)),
          request_(request_text(wanted_)),
          reader_(wanted_.method),
          local_socket_(loop.context()),
          timer_(loop, [this] { give_up(); }) {}

    void start() {
        allow(options().timeout);
        if (const auto begun = connect(); !begun) {
            loop_.post([self = shared_from_this(), refusal = begun.error()] {
                self->end(std::unexpected(refusal));
            });
        }
    }

    void give_up() {
        if (wanted_.kind == Kind::request) {
            return end(refuse(Refusal::Code::unavailable,
                              fmt::format("{} did not answer in time", where()),
                              "try again with a longer timeout, or look into its log"));
        }
        end(refuse(Refusal::Code::busy,
                   fmt::format("{} did not answer within {} ms", where(),
                               options().timeout / std::chrono::milliseconds(1))));
    }

private:
    using Kind = HttpExchange::Kind;
    static constexpr std::size_t kReadBytes = std::size_t{16} * 1024;

    [[nodiscard]] const HttpClientOptions& options() const { return wanted_.options; }

    /// What the user knows the server by.
    [[nodiscard]] std::string where() const {
        if (!options().socket.empty()) return options().socket.string();
        if (!wanted_.url.host.empty()) return wanted_.url.host_and_port();
        std::string all;
        for (const Endpoint& each : wanted_.to)
            all += (all.empty() ? "" : " or ") + to_string(each);
        return all;
    }

    void allow(Duration time) { timer_.arm(time == Duration::max() ? kNever : loop_.now() + time); }
    void begin_step() {
        if (wanted_.kind == Kind::request) allow(options().timeout);
    }

    /// A completion that calls this member function, unless the exchange has ended.
    template <typename... Arguments>
    auto then(void (RunningExchange::*next)(Arguments...)) {
        return [self = shared_from_this(), next](Arguments... arguments) {
            if (self->done_) (*self.*next)(std::forward<Arguments>(arguments)...);
        };
    }

    Outcome<void> connect() {
        if (!options().socket.empty()) {
            const auto address = GV_TRY(to_local(options().socket));
            local_socket_.async_connect(address, then(&RunningExchange::on_connected_locally));
            return {};
        }
        if (wanted_.url.is_https) {
            tls_ = GV_TRY(
                make_client_tls(options().is_insecure ? Verification::none : Verification::required,
                                options().ca_file));
            if (wanted_.kind == Kind::http2) GV_TRY_VOID(offer_http2(tls_));
        }
        dialer_ = Dialer::start(loop_, wanted_.to, options().timeout, wanted_.handshake,
                                then(&RunningExchange::on_connected));
        return {};
    }

    void on_connected_locally(const error_code& failure) {
        if (failure) return end(not_connected(failure));
        transport_ = make_plain_transport(std::move(local_socket_));
        on_ready({});
    }

    void on_connected(Dialer::Connected socket) {
        if (!socket) return end(not_connected(socket.error()));
        if (wanted_.kind == Kind::connection) return end(HttpResponse());
        if (options().check_server) {
            // As the kernel has them: a connection to 0.0.0.0 goes to 127.0.0.1.
            error_code failure;
            const Endpoint client = endpoint_of_tcp(socket->local_endpoint(failure));
            const Endpoint server = endpoint_of_tcp(socket->remote_endpoint(failure));
            if (failure) return end(broken(failure));
            if (const auto accepted = options().check_server(server, client); !accepted)
                return end(std::unexpected(accepted.error()));
        }
        const std::string& name =
            wanted_.server_name.empty() ? wanted_.url.host : wanted_.server_name;
        transport_ = tls_ ? make_tls_client_transport(std::move(*socket), tls_, name)
                          : make_plain_transport(std::move(*socket));
        if (wanted_.accepts_url_host) expect_names(*transport_, {name, wanted_.url.host});
        transport_->handshake(then(&RunningExchange::on_ready));
    }

    void on_ready(const error_code& failure) {
        if (failure) {
            const std::string problem = certificate_problem(*transport_);
            const std::string reason =
                problem.empty() ? failure.message() : "certificate verify failed: " + problem;
            return end(refuse(Refusal::Code::forbidden,
                              fmt::format("no TLS with {}: {}", where(), reason),
                              wanted_.kind == Kind::request
                                  ? "give the certificate of its authority as the CA file, and "
                                    "check that the host is the name in the certificate"
                                  : ""));
        }
        if (wanted_.kind == Kind::http2) {
            wanted_.on_open(std::move(transport_));
            return end(HttpResponse());
        }
        begin_step();
        on_written({}, 0);
    }

    void on_written(const error_code& failure, std::size_t count) {
        written_ += count;
        if (written_ == request_.size() && wanted_.on_sent) wanted_.on_sent();
        // A server that refuses early may stop reading; its answer is still useful.
        const bool is_unwanted =
            failure == asio::error::broken_pipe || failure == asio::error::connection_reset;
        if (failure && !is_unwanted) return end(broken(failure));
        if (is_unwanted || written_ == request_.size()) {
            begin_step();
            return read();
        }
        transport_->write_some(asio::buffer(request_) + written_,
                               then(&RunningExchange::on_written));
    }

    void read() { transport_->read_some(asio::buffer(room_), then(&RunningExchange::on_read)); }

    void on_read(const error_code& failure, std::size_t count) {
        HttpResponse& answer = reader_.answer();
        if (failure) return reader_.may_end() ? end(std::move(answer)) : end(broken(failure));
        if (const auto taken = reader_.take({room_.data(), count}); !taken) {
            return end(refuse(
                Refusal::Code::unavailable,
                fmt::format("the answer of {} is not valid HTTP: {}", where(), taken.error()),
                other_scheme()));
        }
        const bool is_stream = wanted_.on_body && reader_.has_head() && answer.status / 100 == 2;
        const bool is_enough = is_stream && !wanted_.on_body(answer.body);
        const std::size_t bytes_max = options().body_bytes_max;
        if (wanted_.kind == Kind::probe && reader_.has_head() && answer.body.size() >= bytes_max) {
            answer.body.resize(bytes_max);
            return end(std::move(answer));
        }
        if (!is_enough && answer.body.size() > bytes_max) {
            return end(refuse(Refusal::Code::over_limit,
                              fmt::format("{} of {} is longer than {} bytes",
                                          is_stream ? "a line" : "the answer", where(), bytes_max),
                              "ask for less at once"));
        }
        if (is_enough || reader_.is_complete()) {
            if (is_stream) answer.body.clear();
            return end(std::move(answer));
        }
        if (is_stream) allow(options().stream_timeout);
        read();
    }

    void end(Outcome<HttpResponse> outcome) {
        const auto self = shared_from_this();  // The dialer may have the last reference.
        const Done done = std::exchange(done_, {});
        if (!done) return;
        timer_.cancel();
        if (const auto dialer = dialer_.lock()) dialer->close();
        error_code ignored;
        local_socket_.close(ignored);
        if (transport_) transport_->close();
        done(std::move(outcome));
    }

    [[nodiscard]] std::unexpected<Refusal> not_connected(const error_code& failure) const {
        const bool is_local = !options().socket.empty();
        if (failure == asio::error::connection_refused || (is_local && failure.value() == ENOENT)) {
            const auto code = wanted_.kind == Kind::request ? Refusal::Code::unavailable
                                                            : Refusal::Code::not_found;
            return refuse(code, fmt::format("nothing listens on {}", where()),
                          options().cure_when_absent);
        }
        return std::unexpected(
            system_refusal(fmt::format("cannot connect to {}", where()), failure.value(),
                           is_local && failure.value() == EACCES
                               ? "ask the administrator of this host to add you to the group of "
                                 "the socket; that takes effect when you log in again"
                               : ""));
    }

    [[nodiscard]] std::unexpected<Refusal> broken(const error_code& failure) const {
        if (reader_.has_head()) {
            return refuse(Refusal::Code::unavailable,
                          fmt::format("{} ended the connection within its answer: {}", where(),
                                      failure.message()));
        }
        return refuse(Refusal::Code::unavailable,
                      fmt::format("{} ended the connection before its answer: {}", where(),
                                  failure.message()),
                      options().socket.empty() ? "has it stopped? if not, " + other_scheme()
                                               : "has it stopped? see its log");
    }

    [[nodiscard]] std::string other_scheme() const {
        return wanted_.url.is_https ? "is this a TLS port? try http"
                                    : "is this a TLS port? try https";
    }

    Loop& loop_;
    HttpExchange wanted_;
    Done done_;
    std::string request_;
    std::size_t written_ = 0;
    AnswerReader reader_;
    std::array<char, kReadBytes> room_{};
    TlsContext tls_;
    /// Its completion owns us, so owning it too would keep both alive beyond the end of the loop.
    std::weak_ptr<Dialer> dialer_;
    asio::local::stream_protocol::socket local_socket_;
    std::unique_ptr<Transport> transport_;
    Timer timer_;
};

}  // namespace

std::function<void()> start_exchange(Loop& loop, HttpExchange exchange,
                                     std::function<void(Outcome<HttpResponse>)> done) {
    const auto running =
        std::make_shared<RunningExchange>(loop, std::move(exchange), std::move(done));
    running->start();
    return [weak = std::weak_ptr(running)] {
        if (const auto alive = weak.lock()) alive->give_up();
    };
}

}  // namespace grapevine::runtime
