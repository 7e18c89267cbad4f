#include "runtime/http/transport.hpp"

#include <algorithm>
#include <array>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/asio/ssl/host_name_verification.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include "runtime/http/system_authorities.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace asio = boost::asio;
using boost::system::error_code;

namespace {

class PlainTransport final : public Transport {
public:
    explicit PlainTransport(StreamSocket socket) : socket_(std::move(socket)) {}

    void handshake(Done done) override {
        asio::post(socket_.get_executor(),
                   [done = std::move(done)]() mutable { done(error_code()); });
    }
    void read_some(asio::mutable_buffer room, Transferred done) override {
        socket_.async_read_some(room, std::move(done));
    }
    void write_some(asio::const_buffer bytes, Transferred done) override {
        socket_.async_write_some(bytes, std::move(done));
    }
    std::size_t write_now(std::span<const std::string_view> parts) override {
        std::array<iovec, 4> vectors{};
        msghdr message{};
        message.msg_iov = vectors.data();
        for (const std::string_view part : parts.first(std::min(parts.size(), vectors.size())))
            vectors[message.msg_iovlen++] = {const_cast<char*>(part.data()), part.size()};
        const auto sent = ::sendmsg(socket_.native_handle(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
        return sent < 0 ? 0 : static_cast<std::size_t>(sent);
    }
    void shutdown(Done done) override {
        error_code failure;
        socket_.shutdown(asio::socket_base::shutdown_send, failure);
        asio::post(socket_.get_executor(),
                   [done = std::move(done), failure]() mutable { done(failure); });
    }
    [[nodiscard]] bool is_tls() const override { return false; }
    [[nodiscard]] StreamSocket& socket() override { return socket_; }

private:
    StreamSocket socket_;
};

class TlsTransport final : public Transport {
public:
    using Role = asio::ssl::stream_base::handshake_type;

    TlsTransport(StreamSocket socket, TlsContext context, Role role)
        : context_(std::move(context)), stream_(std::move(socket), *context_), role_(role) {}

    void handshake(Done done) override { stream_.async_handshake(role_, std::move(done)); }
    void read_some(asio::mutable_buffer room, Transferred done) override {
        if (has_ended_sending_) return socket().async_read_some(room, std::move(done));
        stream_.async_read_some(
            room, [this, done = std::move(done)](error_code failure, std::size_t count) mutable {
                // After `end_sending` OpenSSL fails on any data. The next read shows a real error.
                done(has_ended_sending_ ? error_code() : failure, count);
            });
    }
    void write_some(asio::const_buffer bytes, Transferred done) override {
        stream_.async_write_some(bytes, std::move(done));
    }
    void shutdown(Done done) override { stream_.async_shutdown(std::move(done)); }
    void end_sending(Done done) override {
        has_ended_sending_ = true;
        // With this flag OpenSSL sends its close_notify and does not wait for the other one.
        SSL_set_shutdown(native_tls(), SSL_get_shutdown(native_tls()) | SSL_RECEIVED_SHUTDOWN);
        stream_.async_shutdown([this, done = std::move(done)](error_code failure) mutable {
            if (!failure) socket().shutdown(asio::socket_base::shutdown_send, failure);
            done(failure);
        });
    }
    [[nodiscard]] bool is_tls() const override { return true; }
    [[nodiscard]] ssl_st* native_tls() override { return stream_.native_handle(); }
    [[nodiscard]] StreamSocket& socket() override { return stream_.next_layer(); }

    asio::ssl::stream<StreamSocket>& stream() { return stream_; }

private:
    // Certificates may be replaced during this connection.
    TlsContext context_;
    asio::ssl::stream<StreamSocket> stream_;
    Role role_;
    bool has_ended_sending_ = false;
};

bool verifies_peer(Transport& transport) {
    return transport.is_tls() && SSL_get_verify_mode(transport.native_tls()) != SSL_VERIFY_NONE;
}

Outcome<void> check_file(const error_code& failure, std::string_view what, std::string cure) {
    if (!failure) return {};
    ERR_clear_error();
    return refuse(Refusal::Code::invalid, fmt::format("cannot use {}: {}", what, failure.message()),
                  std::move(cure));
}

Outcome<TlsContext> make_context(asio::ssl::context::method method) {
    auto context = std::make_shared<asio::ssl::context>(method);
    SSL_CTX* native = context->native_handle();
    if (SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION) != 1) {
        return refuse(Refusal::Code::internal, "OpenSSL cannot speak TLS 1.2");
    }
    // An idle connection releases its 34 KiB of buffers.
    SSL_CTX_set_mode(native, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_options(native, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
    return context;
}

}  // namespace

void Transport::close() {
    error_code ignored;
    socket().close(ignored);
}

void Transport::abort() {
    error_code ignored;
    socket().set_option(asio::socket_base::linger(true, 0), ignored);
    socket().close(ignored);
}

std::unique_ptr<Transport> make_plain_transport(StreamSocket socket) {
    return std::make_unique<PlainTransport>(std::move(socket));
}

std::unique_ptr<Transport> make_tls_server_transport(StreamSocket socket, TlsContext context) {
    return std::make_unique<TlsTransport>(std::move(socket), std::move(context),
                                          asio::ssl::stream_base::server);
}

std::unique_ptr<Transport> make_tls_client_transport(StreamSocket socket, TlsContext context,
                                                     const std::string& host) {
    auto transport = std::make_unique<TlsTransport>(std::move(socket), std::move(context),
                                                    asio::ssl::stream_base::client);
    error_code not_numeric;
    asio::ip::make_address(host, not_numeric);
    // RFC 6066: the server name indication is only for names, not for addresses.
    if (not_numeric) SSL_set_tlsext_host_name(transport->stream().native_handle(), host.c_str());
    expect_names(*transport, {host});
    return transport;
}

void expect_names(Transport& client, std::vector<std::string> names) {
    if (!verifies_peer(client)) return;
    static_cast<TlsTransport&>(client).stream().set_verify_callback(
        [names = std::move(names)](bool is_trusted, asio::ssl::verify_context& chain) {
            if (!is_trusted) return false;
            for (const std::string& name : names) {
                if (asio::ssl::host_name_verification(name)(true, chain)) return true;
            }
            // Asio gives no reason.
            X509_STORE_CTX_set_error(chain.native_handle(), X509_V_ERR_HOSTNAME_MISMATCH);
            return false;
        });
}

std::string certificate_problem(Transport& client) {
    if (!verifies_peer(client)) return "";
    const long result = SSL_get_verify_result(client.native_tls());
    return result == X509_V_OK ? "" : X509_verify_cert_error_string(result);
}

Outcome<TlsContext> make_server_tls(const HttpTls& files) {
    TlsContext context = GV_TRY(make_context(asio::ssl::context::tls_server));
    error_code failure;
    const std::string certificate = files.certificate_file.string();
    const std::string key = files.key_file.string();
    context->use_certificate_chain_file(certificate, failure);
    GV_TRY_VOID(check_file(failure, fmt::format("the certificate {}", certificate),
                           "give a readable PEM file that starts with the certificate"));
    context->use_private_key_file(key, asio::ssl::context::pem, failure);
    GV_TRY_VOID(check_file(failure,
                           fmt::format("the key {} with the certificate {}", key, certificate),
                           "give the PEM file of the key that the certificate was made for"));
    if (files.authorities_file.empty()) return context;
    const std::string authorities = files.authorities_file.string();
    context->load_verify_file(authorities, failure);
    GV_TRY_VOID(check_file(failure, fmt::format("the authorities in {}", authorities),
                           "give a readable PEM file of certificates"));
    return context;
}

Outcome<TlsContext> make_client_tls(Verification verification,
                                    const std::filesystem::path& ca_file) {
    TlsContext context = GV_TRY(make_context(asio::ssl::context::tls_client));
    if (verification == Verification::none) {
        context->set_verify_mode(asio::ssl::verify_none);
        return context;
    }
    context->set_verify_mode(asio::ssl::verify_peer);
    error_code failure;
    if (ca_file.empty()) {
        GV_TRY_VOID(trust_system_authorities(context->native_handle()));
    } else {
        context->load_verify_file(ca_file.string(), failure);
    }
    GV_TRY_VOID(check_file(failure, fmt::format("the authorities in \"{}\"", ca_file.string()),
                           "give a readable PEM file of certificates"));
    return context;
}

Outcome<void> offer_http2(const TlsContext& context) {
    constexpr std::array<unsigned char, 3> kProtocols = {2, 'h', '2'};
    if (SSL_CTX_set_alpn_protos(context->native_handle(), kProtocols.data(), kProtocols.size()) ==
        0)
        return {};
    return refuse(Refusal::Code::internal, "OpenSSL cannot offer HTTP/2");
}

}  // namespace grapevine::runtime
