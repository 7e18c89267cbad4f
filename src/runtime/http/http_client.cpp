#include "runtime/http/http_client.hpp"

#include <algorithm>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cerrno>
#include <fmt/core.h>
#include <optional>

#include "base/text.hpp"
#include "runtime/http/http_fields.hpp"
#include "runtime/http/http_local.hpp"
#include "runtime/http/transport.hpp"
#include "runtime/net/resolver.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/net/tcp.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;
using boost::system::error_code;
using Deadline = std::chrono::steady_clock::time_point;

namespace {

constexpr std::size_t kClientReadBytes = 16 * 1024;

thread_local std::stop_token requests_stop;

Deadline deadline_in(Duration patience) {
    const SteadyClock clock;
    return patience == Duration::max() ? Deadline::max() : clock.to_system(clock.now() + patience);
}

// One connection and its request. It turns the callbacks of Asio into blocking calls: it runs its
// own loop until the callback or the deadline.
class Exchange {
public:
    using Parser = http::response_parser<http::string_body>;

    Exchange(const HttpClientOptions& options, HttpUrl url)
        : options_(options), url_(std::move(url)) {}

    Outcome<void> connect() {
        if (!options_.socket.empty()) return connect_locally();
        const auto endpoints = GV_TRY(resolve_now(url_.host_and_port()));
        TlsContext tls;
        if (url_.is_https) {
            tls = GV_TRY(
                make_client_tls(options_.is_insecure ? Verification::none : Verification::required,
                                options_.ca_file));
        }
        const Deadline deadline = deadline_in(options_.timeout);
        error_code failure;
        for (const Endpoint& endpoint : endpoints) {
            tcp::socket socket(context_);
            std::optional<error_code> result;
            socket.async_connect(to_tcp(endpoint), [&](error_code code) { result = code; });
            failure = wait_for(result, deadline, [&socket] { socket.close(); });
            if (failure) continue;
            if (options_.check_server) {
                const tcp::endpoint ours = socket.local_endpoint(failure);
                const auto client =
                    from_socket_address(ours.data(), static_cast<socklen_t>(ours.size()));
                GV_TRY_VOID(options_.check_server(endpoint, client.value_or(Endpoint())));
            }
            transport_ = tls ? make_tls_client_transport(std::move(socket), tls, url_.host)
                             : make_plain_transport(std::move(socket));
            return handshake(deadline);
        }
        return std::unexpected(refuse_connect(failure));
    }

    Outcome<void> send(std::string_view text) {
        const Deadline deadline = deadline_in(options_.timeout);
        while (!text.empty()) {
            std::optional<error_code> result;
            std::size_t written = 0;
            transport_->write_some(asio::const_buffer(text.data(), text.size()),
                                   [&](error_code code, std::size_t count) {
                                       written = count;
                                       result = code;
                                   });
            const error_code failure = wait_for(result, deadline);
            // A server that refuses early may stop reading; its answer is still useful.
            if (failure == asio::error::broken_pipe || failure == asio::error::connection_reset) {
                return {};
            }
            if (failure) return std::unexpected(refuse_transfer(failure));
            text.remove_prefix(written);
        }
        return {};
    }

    /// Reads some data into the parser. False at the end of the message.
    Outcome<bool> advance(Parser& parser, Deadline deadline) {
        if (parser.is_done()) return false;
        error_code failure;
        if (input_.size() > 0) {
            const std::size_t used = parser.put(input_.data(), failure);
            input_.consume(used);
            if (failure && failure != http::error::need_more) {
                return std::unexpected(refuse_transfer(failure));
            }
            if (used > 0) return true;
        }
        std::optional<error_code> result;
        std::size_t count = 0;
        transport_->read_some(input_.prepare(kClientReadBytes),
                              [&](error_code code, std::size_t read) {
                                  count = read;
                                  result = code;
                              });
        failure = wait_for(result, deadline);
        if (!failure) {
            input_.commit(count);
            return true;
        }
        // Without a length, the end of the connection is the end of the body. Otherwise the answer
        // is incomplete.
        error_code cut;
        if (parser.is_header_done()) parser.put_eof(cut);
        if (parser.is_done() && !cut) return false;
        return std::unexpected(refuse_transfer(failure));
    }

private:
    Outcome<void> connect_locally() {
        const auto address = GV_TRY(to_local(options_.socket));
        const Deadline deadline = deadline_in(options_.timeout);
        asio::local::stream_protocol::socket socket(context_);
        std::optional<error_code> result;
        socket.async_connect(address, [&](error_code code) { result = code; });
        if (const auto failure = wait_for(result, deadline, [&socket] { socket.close(); })) {
            return std::unexpected(refuse_connect(failure));
        }
        transport_ = make_plain_transport(std::move(socket));
        return {};
    }

    /// What the user knows the server by.
    [[nodiscard]] std::string where() const {
        return options_.socket.empty() ? url_.host_and_port() : options_.socket.string();
    }

    /// From any thread.
    void wake() {
        asio::post(context_, [] {});
    }

    /// Runs the loop until a callback has set `result`. At the deadline, `cut` ends the operation;
    /// its callback still runs before this returns, because it refers to variables of the caller.
    template <typename Cut>
    error_code wait_for(const std::optional<error_code>& result, Deadline deadline, Cut cut) {
        bool is_late = false;
        const std::stop_callback on_stop(requests_stop, [this] { wake(); });
        while (!result) {
            context_.restart();
            if (!is_late && requests_stop.stop_requested()) {
                is_late = true;
                cut();
            } else if (is_late || deadline == Deadline::max()) {
                context_.run_one();
            } else if (context_.run_one_until(deadline) == 0) {
                is_late = true;
                cut();
            }
        }
        return is_late ? error_code(asio::error::timed_out) : *result;
    }
    error_code wait_for(const std::optional<error_code>& result, Deadline deadline) {
        return wait_for(result, deadline, [this] { transport_->close(); });
    }

    Outcome<void> handshake(Deadline deadline) {
        std::optional<error_code> result;
        transport_->handshake([&](error_code code) { result = code; });
        const error_code failure = wait_for(result, deadline);
        if (!failure) return {};
        if (failure == asio::error::timed_out) return std::unexpected(refuse_transfer(failure));
        return refuse(
            Refusal::Code::forbidden,
            fmt::format("no TLS with {}: {}", url_.host_and_port(), failure.message()),
            "give the certificate of its authority as the CA file, and check that the host "
            "is the name in the certificate");
    }

    [[nodiscard]] Refusal refuse_connect(const error_code& failure) const {
        const bool is_absent = failure == asio::error::connection_refused ||
                               (!options_.socket.empty() && failure.value() == ENOENT);
        if (is_absent) {
            return {Refusal::Code::unavailable, fmt::format("nothing listens on {}", where()),
                    options_.cure_when_absent, ""};
        }
        if (failure == asio::error::timed_out) return refuse_transfer(failure);
        return system_refusal(fmt::format("cannot connect to {}", where()), failure.value(),
                              failure.value() == EACCES && !options_.socket.empty()
                                  ? "ask the administrator of this host to add you to the group of "
                                    "the socket; that takes effect when you log in again"
                                  : "");
    }

    [[nodiscard]] Refusal refuse_transfer(const error_code& failure) const {
        if (failure == asio::error::timed_out) {
            return {Refusal::Code::unavailable, fmt::format("{} did not answer in time", where()),
                    "try again with a longer timeout, or look into its log", ""};
        }
        if (failure == http::error::body_limit) {
            return {Refusal::Code::over_limit,
                    fmt::format("the answer of {} is longer than {} bytes", where(),
                                options_.body_bytes_max),
                    "ask for less at once", ""};
        }
        return {Refusal::Code::unavailable,
                fmt::format("{} ended the connection before its answer: {}", where(),
                            failure.message()),
                url_.is_https ? "is this a TLS port? try http" : "is this a TLS port? try https",
                ""};
    }

    const HttpClientOptions& options_;
    HttpUrl url_;
    asio::io_context context_{1};
    std::unique_ptr<Transport> transport_;
    boost::beast::flat_buffer input_;
};

std::string make_request(std::string_view method, const HttpUrl& url, const HttpHeaders& headers,
                         std::string_view body) {
    std::string text = fmt::format("{} {} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\n", method,
                                   url.target, url.host_and_port());
    for (const HttpHeader& header : headers) {
        text += fmt::format("{}: {}\r\n", header.name, header.value);
    }
    if (!body.empty() || method == "POST" || method == "PUT" || method == "PATCH") {
        text += fmt::format("content-length: {}\r\n", body.size());
    }
    text += "\r\n";
    text += body;
    return text;
}

HttpResponse take_response(Exchange::Parser& parser) {
    HttpResponse response;
    response.status = parser.get().result_int();
    response.headers = headers_of(parser.get());
    response.body = std::move(parser.get().body());
    return response;
}

// Removes complete lines from the front. False when the callback needs no more.
bool give_lines(std::string& text, HttpClient::OnLine& on_line) {
    std::size_t start = 0;
    for (;;) {
        const std::size_t end = text.find('\n', start);
        if (end == std::string::npos) break;
        std::string_view line = std::string_view(text).substr(start, end - start);
        if (line.ends_with('\r')) line.remove_suffix(1);
        start = end + 1;
        if (!on_line(line)) return false;
    }
    text.erase(0, start);
    return true;
}

}  // namespace

Outcome<HttpResponse> HttpClient::request(std::string_view method, std::string_view url,
                                          const HttpHeaders& headers, std::string_view body,
                                          OnLine on_line) {
    const HttpUrl parsed = GV_TRY(HttpUrl::parse(url));
    Exchange exchange(options_, parsed);
    GV_TRY_VOID(exchange.connect());
    GV_TRY_VOID(exchange.send(make_request(method, parsed, headers, body)));
    Exchange::Parser parser;
    parser.eager(true);
    if (method == "HEAD") parser.skip(true);
    if (on_line) {
        parser.body_limit(boost::none);
    } else {
        parser.body_limit(options_.body_bytes_max);
    }
    Deadline deadline = deadline_in(options_.timeout);
    std::string text;
    for (bool is_more = true; is_more;) {
        is_more = GV_TRY(exchange.advance(parser, deadline));
        const bool is_stream =
            on_line && parser.is_header_done() && parser.get().result_int() / 100 == 2;
        if (!is_stream) continue;
        // The parser appends to its body. Taking that away keeps only one piece in memory.
        text += std::exchange(parser.get().body(), {});
        if (!give_lines(text, on_line)) break;
        if (text.size() > options_.body_bytes_max) {
            return refuse(Refusal::Code::over_limit,
                          fmt::format("{} sent a line without end", url));
        }
        deadline = deadline_in(options_.stream_timeout);
    }
    return take_response(parser);
}

void interrupt_requests_at(std::stop_token stop) {
    requests_stop = std::move(stop);
}

std::string HttpUrl::host_and_port() const {
    return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                               : fmt::format("[{}]:{}", host, port);
}

Outcome<HttpUrl> HttpUrl::parse(std::string_view url) {
    const auto not_a_url = [url] {
        return refuse(Refusal::Code::invalid,
                      fmt::format("\"{}\" is not an http or https URL", url),
                      "write it like http://127.0.0.1:9470/v1");
    };
    HttpUrl parsed;
    std::string_view rest = url;
    parsed.is_https = rest.starts_with("https://");
    if (!parsed.is_https && !rest.starts_with("http://")) return not_a_url();
    rest.remove_prefix(rest.find("//") + 2);
    const std::size_t slash = rest.find_first_of("/?");
    const std::string_view authority = rest.substr(0, slash);
    parsed.target = slash == std::string_view::npos ? "/" : std::string(rest.substr(slash));
    if (parsed.target.starts_with('?')) parsed.target = fmt::format("/{}", parsed.target);
    if (url.find_first_of(" \r\n\t") != std::string_view::npos) return not_a_url();

    const bool is_v6 = authority.starts_with('[');
    const std::size_t host_end = std::min(authority.find(is_v6 ? ']' : ':'), authority.size());
    if (is_v6 && host_end == authority.size()) return not_a_url();
    parsed.host = std::string(authority.substr(0, host_end).substr(is_v6 ? 1 : 0));
    const std::string_view colon_and_port = authority.substr(host_end + (is_v6 ? 1 : 0));
    if (!colon_and_port.empty() && !colon_and_port.starts_with(':')) return not_a_url();
    parsed.port = parsed.is_https ? 443 : 80;
    if (colon_and_port.size() > 1) {
        const auto port = parse_number<std::uint16_t>(colon_and_port.substr(1));
        if (!port) return not_a_url();
        parsed.port = *port;
    }
    if (parsed.host.empty() || parsed.host.find('@') != std::string::npos) return not_a_url();
    return parsed;
}

}  // namespace grapevine::runtime
