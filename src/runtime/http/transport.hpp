#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/system/error_code.hpp>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "runtime/http/http_server.hpp"

namespace boost::asio::ssl {
class context;
}

struct ssl_st;

namespace grapevine::runtime {

/// A socket of TCP or of the Unix domain; those of Asio convert to it.
using StreamSocket = boost::asio::generic::stream_protocol::socket;

/// A byte stream in both directions, plain or TLS, behind one type. For the sources of
/// `runtime` only. HTTP and WebSocket code is compiled once for this type and not for each kind of
/// stream, which halves the compile time.
///
/// At most one read and one write at a time. Completions come from the loop, never from within the
/// call, and the buffers must live until then. `close` ends pending operations with an error.
class Transport {
public:
    using Done = std::move_only_function<void(boost::system::error_code)>;
    using Transferred = std::move_only_function<void(boost::system::error_code, std::size_t)>;

    virtual ~Transport() = default;

    virtual void handshake(Done done) = 0;
    virtual void read_some(boost::asio::mutable_buffer room, Transferred done) = 0;
    virtual void write_some(boost::asio::const_buffer bytes, Transferred done) = 0;
    /// Gives the kernel what it takes at once, and returns how much that was. No write may be under
    /// way. After an error, and with TLS, it is 0: `write_some` then does the work.
    [[nodiscard]] virtual std::size_t write_now(std::span<const std::string_view> /*parts*/) {
        return 0;
    }

    /// Signals to the other side that no more data follows. With TLS, `done` is called after its
    /// answer.
    virtual void shutdown(Done done) = 0;
    /// The same without waiting for an answer. Later reads only serve to wait for the end of the
    /// connection: with TLS their bytes are not decrypted.
    virtual void end_sending(Done done) { shutdown(std::move(done)); }
    [[nodiscard]] virtual bool is_tls() const = 0;
    /// The connection of OpenSSL; null without TLS.
    [[nodiscard]] virtual ssl_st* native_tls() { return nullptr; }
    [[nodiscard]] virtual StreamSocket& socket() = 0;

    void close();
    /// Closes and drops the data that the kernel has not delivered: for clients that do not read.
    void abort();
};

using TlsContext = std::shared_ptr<boost::asio::ssl::context>;

std::unique_ptr<Transport> make_plain_transport(StreamSocket socket);
std::unique_ptr<Transport> make_tls_server_transport(StreamSocket socket, TlsContext context);
/// `host` is the requested name (SNI) and, if the context verifies, the name that the server must
/// prove.
std::unique_ptr<Transport> make_tls_client_transport(StreamSocket socket, TlsContext context,
                                                     const std::string& host);
/// Before the handshake of such a client: the server may prove any of `names` instead.
void expect_names(Transport& client, std::vector<std::string> names);
/// After a failed handshake: OpenSSL's words, such as "certificate has expired". Empty if the
/// certificate was not the reason.
[[nodiscard]] std::string certificate_problem(Transport& client);

Outcome<TlsContext> make_server_tls(const HttpTls& files);

enum class Verification : std::uint8_t { required, none };
/// Trusts the authorities in `ca_file` (PEM), or those of the system if it is empty.
Outcome<TlsContext> make_client_tls(Verification verification,
                                    const std::filesystem::path& ca_file);
/// The clients of this context name h2 as their only protocol (ALPN, RFC 7301).
Outcome<void> offer_http2(const TlsContext& context);

}  // namespace grapevine::runtime
