#include "runtime/psk/bulk_tls.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/local/connect_pair.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <openssl/ssl.h>

#include "runtime/psk/psk_context.hpp"
#include "runtime/psk/psk_testing.hpp"

namespace grapevine::runtime::bulk_tls_test {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

void count_key_update(int /*is_sent*/, int /*version*/, int kind, const void* message,
                      std::size_t /*size*/, SSL* /*connection*/, void* count) {
    if (kind == SSL3_RT_HANDSHAKE &&
        *static_cast<const std::uint8_t*>(message) == SSL3_MT_KEY_UPDATE)
        ++*static_cast<int*>(count);
}

TEST_F(PskStreams, a_sender_renews_its_key_after_its_limit_of_bytes_and_all_bytes_arrive) {
    constexpr std::size_t kWriteBytes = 1000;
    const PskKeys keys = keys_of({3});
    asio::local::stream_protocol::socket one(loop.context());
    asio::local::stream_protocol::socket two(loop.context());
    asio::local::connect_pair(one, two);
    const auto sender =
        make_bulk_tls(std::move(one), make_psk_server_tls(keys.overlay, keys).value(),
                      TlsRole::server, 2 * kWriteBytes);
    const auto receiver = make_bulk_tls(
        std::move(two), make_psk_client_tls(keys.overlay, keys.keys[0]).value(), TlsRole::client);
    int pending = 2;
    const auto done = [&pending](error_code failure, auto... /*count*/) {
        EXPECT_FALSE(failure) << failure.message();
        --pending;
    };
    sender->handshake(done);
    receiver->handshake(done);
    ASSERT_TRUE(wait_for([&] { return pending == 0; }));
    int updates = 0;
    SSL_set_msg_callback(receiver->native_tls(), count_key_update);
    SSL_set_msg_callback_arg(receiver->native_tls(), &updates);

    for (const int wanted : {0, 0, 1, 1, 2}) {
        const Bytes sent = frame_of(kWriteBytes);
        Bytes received(kWriteBytes);
        pending = 2;
        sender->write_some(asio::buffer(sent), done);
        receiver->read_some(asio::buffer(received), done);
        ASSERT_TRUE(wait_for([&] { return pending == 0; }));
        EXPECT_EQ(received, sent);
        EXPECT_EQ(updates, wanted);
    }
}

}  // namespace
}  // namespace grapevine::runtime::bulk_tls_test
