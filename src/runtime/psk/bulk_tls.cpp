#include "runtime/psk/bulk_tls.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/error.hpp>
#include <cerrno>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <utility>

#include "base/bytes.hpp"

namespace grapevine::runtime {
namespace bulk_tls {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// A BIO that appends all that OpenSSL writes to the `Bytes` which are its data.
const BIO_METHOD* appending_method() {
    static BIO_METHOD* const method = [] {
        BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "bytes");
        if (made == nullptr) return made;
        BIO_meth_set_write(made, [](BIO* bio, const char* data, int size) {
            auto& out = *static_cast<Bytes*>(BIO_get_data(bio));
            const ByteView bytes = as_bytes({data, static_cast<std::size_t>(size)});
            out.insert(out.end(), bytes.begin(), bytes.end());
            return size;
        });
        BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) {
            return command == BIO_CTRL_FLUSH ? 1L : 0L;
        });
        return made;
    }();
    return method;
}

class BulkTls final : public Transport {
public:
    BulkTls(StreamSocket socket, TlsContext context, TlsRole role, std::uint64_t bytes_per_key)
        : context_(std::move(context)),
          socket_(std::move(socket)),
          role_(role),
          bytes_per_key_(bytes_per_key) {}

    void handshake(Done done) override {
        if (const error_code failure = open()) return complete(std::move(done), failure);
        shake_hands(std::move(done));
    }

    void read_some(asio::mutable_buffer room, Transferred done) override {
        std::size_t count = 0;
        while (count < room.size() && !read_failure_ && socket_.is_open()) {
            std::size_t part = 0;
            ERR_clear_error();
            if (SSL_read_ex(tls_.get(), (room + count).data(), room.size() - count, &part) == 1) {
                count += part;
            } else if (const error_code failure = last_failure(0); failure != kWouldBlock) {
                read_failure_ = failure;  // The reader gets the earlier bytes first.
            } else {
                break;
            }
        }
        if (count > 0) return complete(std::move(done), error_code(), count);
        if (read_failure_) return complete(std::move(done), read_failure_, count);
        socket_.async_wait(asio::socket_base::wait_read,
                           [this, room, done = std::move(done)](error_code failure) mutable {
                               if (failure) return done(failure, 0);
                               read_some(room, std::move(done));
                           });
    }

    void write_some(asio::const_buffer bytes, Transferred done) override {
        std::size_t count = 0;
        ERR_clear_error();
        if (key_bytes_ >= bytes_per_key_) {
            key_bytes_ = 0;
            // OpenSSL sends the update with the next write. Each side counts for its own key.
            if (SSL_key_update(tls_.get(), SSL_KEY_UPDATE_NOT_REQUESTED) != 1)
                return complete(std::move(done), last_failure(0), count);
        }
        key_bytes_ += bytes.size();
        if (SSL_write_ex(tls_.get(), bytes.data(), bytes.size(), &count) != 1)
            return complete(std::move(done), last_failure(0), count);
        flush(
            [count, done = std::move(done)](error_code failure) mutable { done(failure, count); });
    }

    void shutdown(Done done) override {
        ERR_clear_error();
        if (const int result = SSL_shutdown(tls_.get()); result < 0)
            return complete(std::move(done), last_failure(result));
        flush(std::move(done));
    }

    [[nodiscard]] bool is_tls() const override { return true; }
    [[nodiscard]] ssl_st* native_tls() override { return tls_.get(); }
    [[nodiscard]] StreamSocket& socket() override { return socket_; }

private:
    static constexpr auto kWouldBlock = asio::error::would_block;
    static constexpr std::size_t kReadAheadBytes = std::size_t{128} * 1024;

    error_code open() {
        error_code failure;
        socket_.non_blocking(true, failure);
        if (failure) return failure;
        tls_.reset(SSL_new(context_->native_handle()));
        const BIO_METHOD* const method = appending_method();
        BIO* const output = tls_ && method != nullptr ? BIO_new(method) : nullptr;
        if (output == nullptr) return asio::error::no_memory;
        BIO_set_data(output, &out_);
        BIO_set_init(output, 1);
        SSL_set0_wbio(tls_.get(), output);
        if (SSL_set_rfd(tls_.get(), socket_.native_handle()) != 1) return asio::error::no_memory;
        (role_ == TlsRole::client ? SSL_set_connect_state : SSL_set_accept_state)(tls_.get());
        return {};
    }

    void shake_hands(Done done) {
        // OpenSSL must not read from the number of a closed socket.
        if (!socket_.is_open())
            return complete(std::move(done), error_code(asio::error::operation_aborted));
        ERR_clear_error();
        const int result = SSL_do_handshake(tls_.get());
        const error_code outcome = result == 1 ? error_code() : last_failure(result);
        if (!outcome) {
            // Not earlier, so that a client without a key gets only small buffers.
            SSL_set_read_ahead(tls_.get(), 1);
            SSL_set_default_read_buffer_len(tls_.get(), kReadAheadBytes);
        }
        // After a failure too, because its alert tells the other side the reason.
        flush([this, outcome, done = std::move(done)](error_code failure) mutable {
            if (failure || outcome != kWouldBlock)
                return done(outcome && outcome != kWouldBlock ? outcome : failure);
            socket_.async_wait(asio::socket_base::wait_read,
                               [this, done = std::move(done)](error_code wait_failure) mutable {
                                   if (wait_failure) return done(wait_failure);
                                   shake_hands(std::move(done));
                               });
        });
    }

    /// Sends `out_`, which may grow meanwhile.
    void flush(Done done) {
        error_code failure;
        while (sent_bytes_ < out_.size() && !failure)
            sent_bytes_ += socket_.send(asio::buffer(out_) + sent_bytes_, 0, failure);
        if (failure != kWouldBlock) {
            out_.clear();
            sent_bytes_ = 0;
            return complete(std::move(done), failure);
        }
        socket_.async_wait(asio::socket_base::wait_write,
                           [this, done = std::move(done)](error_code wait_failure) mutable {
                               if (wait_failure) return done(wait_failure);
                               flush(std::move(done));
                           });
    }

    /// Why the last call of OpenSSL has returned `result`, with the codes that Asio's stream uses.
    [[nodiscard]] error_code last_failure(int result) const {
        const int system_failure = errno;
        const int kind = SSL_get_error(tls_.get(), result);
        if (kind == SSL_ERROR_WANT_READ) return kWouldBlock;
        if (kind == SSL_ERROR_ZERO_RETURN) return asio::error::eof;
        const unsigned long reason = ERR_get_error();
        if (kind == SSL_ERROR_SSL && ERR_GET_REASON(reason) != SSL_R_UNEXPECTED_EOF_WHILE_READING)
            return {static_cast<int>(reason), asio::error::get_ssl_category()};
        if (kind == SSL_ERROR_SYSCALL && system_failure != 0 && system_failure != EAGAIN)
            return {system_failure, boost::system::system_category()};
        return asio::ssl::error::stream_truncated;
    }

    void complete(auto done, auto... results) {
        asio::post(socket_.get_executor(),
                   [done = std::move(done), results...]() mutable { done(results...); });
    }

    TlsContext context_;
    StreamSocket socket_;
    TlsRole role_;
    std::uint64_t bytes_per_key_;
    std::uint64_t key_bytes_ = 0;  ///< The bytes that the present key has encrypted.
    Bytes out_;  ///< Encrypted bytes, of which the kernel has taken `sent_bytes_`.
    std::size_t sent_bytes_ = 0;
    error_code read_failure_;
    std::unique_ptr<SSL, decltype(&SSL_free)> tls_{nullptr, SSL_free};
};

}  // namespace
}  // namespace bulk_tls

std::unique_ptr<Transport> make_bulk_tls(StreamSocket socket, TlsContext context, TlsRole role,
                                         std::uint64_t bytes_per_key) {
    return std::make_unique<bulk_tls::BulkTls>(std::move(socket), std::move(context), role,
                                               bytes_per_key);
}

}  // namespace grapevine::runtime
