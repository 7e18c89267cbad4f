// The only file that uses Beast. Its parser is fed from a plain socket, because the sockets of Asio
// stay open in child processes, and its blocking calls have no deadline.
#include "connection.hpp"

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <condition_variable>
#include <mutex>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <set>
#include <sys/un.h>
#include <thread>

#include "port_owner.hpp"

namespace grapevine::detail {
namespace {

constexpr std::size_t kBufferedBytesMax = 64 << 20;  // Of an answer, or of a line of the stream.
constexpr int kResolversMax = 64;  // At the limit, a request waits as for a daemon that is away.

[[noreturn]] void fail(const std::string& why) {
    throw Unavailable(why);
}
std::string describe(int error) {
    return std::generic_category().message(error);
}

struct Sockets {
    std::mutex mutex;  // Held during a fork, so that the child knows all sockets.
    std::set<int*> open;
};

// It is never destroyed, because a static client may need it later.
Sockets& sockets() {
    static Sockets* const all = [] {
        const auto in_child = [] {
            for (int* each : sockets().open) ::close(std::exchange(*each, -1));
            sockets().mutex.unlock();
        };
        pthread_atfork([] { sockets().mutex.lock(); }, [] { sockets().mutex.unlock(); }, in_child);
        return new Sockets;
    }();
    return *all;
}

struct Resolution {
    ~Resolution() {
        if (found) freeaddrinfo(found);
    }
    int run(const Address& to, int flags) {
        addrinfo hints{};
        hints.ai_socktype = SOCK_STREAM;
        hints.ai_flags = flags;
        return getaddrinfo(to.host.c_str(), to.port.c_str(), &hints, &found);
    }

    addrinfo* found = nullptr;
    std::mutex mutex;
    std::condition_variable_any ended;
    std::optional<int> code;
};

/// A name gets a thread, because getaddrinfo has no deadline.
std::shared_ptr<Resolution> resolve(const Address& to, const Deadline& deadline) {
    static std::atomic<int> running = 0;
    auto job = std::make_shared<Resolution>();
    if (job->run(to, AI_NUMERICHOST) == 0) return job;
    const std::shared_ptr<void> counted(nullptr, [](void*) { --running; });
    if (++running > kResolversMax) fail(to.host + ": the resolver is busy");
    std::thread([job, to, counted] {
        const int code = job->run(to, 0);
        const std::lock_guard lock(job->mutex);
        job->code = code;
        job->ended.notify_all();
    }).detach();
    std::unique_lock lock(job->mutex);
    job->ended.wait_until(lock, deadline.stop, deadline.at, [&] { return job->code.has_value(); });
    if (job->code != 0) fail(to.host + ": " + gai_strerror(job->code.value_or(EAI_AGAIN)));
    return job;
}

}  // namespace

void Deadline::sleep() const {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_until(lock, stop, at, [] { return false; });
}

Address::Address(const std::string& url) : is_tls(url.starts_with("https://")) {
    if (url.starts_with("unix:")) socket = url.substr(5);
    if (socket.size() >= sizeof(sockaddr_un::sun_path)) {
        throw std::invalid_argument("the path " + socket + " is too long for a socket; shorten it");
    }
    if (!socket.empty()) return;
    const std::string rest = is_tls || url.starts_with("http://") ? url.substr(is_tls ? 8 : 7) : "";
    authority = rest.substr(0, rest.find('/'));
    prefix = rest.substr(authority.size(), rest.find_last_not_of('/') + 1 - authority.size());
    const std::size_t colon = authority.ends_with(']') ? std::string::npos : authority.rfind(':');
    host = authority.substr(0, colon);
    port = colon != std::string::npos ? authority.substr(colon + 1) : is_tls ? "443" : "80";
    if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
    if (const auto zone = host.find("%25"); zone != std::string::npos) host.erase(zone + 1, 2);
    if (host.empty() || rest.find_first_of("@ \r\n") != std::string::npos || port.size() > 5 ||
        port.find_first_not_of("0123456789") != std::string::npos || atoi(port.c_str()) > 65535) {
        throw std::invalid_argument("invalid URL of a daemon; write http://HOST:PORT or unix:PATH");
    }
}

void Connection::open(const Address& to, const std::string& ca, std::optional<uid_t> user) {
    int error = EHOSTUNREACH;
    if (to.socket.empty()) {
        const auto resolved = resolve(to, {deadline, stop});
        for (const addrinfo* found = resolved->found; found && error != 0; found = found->ai_next) {
            error = connect(found->ai_family, found->ai_addr, found->ai_addrlen);
        }
    } else {
        sockaddr_un address{AF_UNIX, {}};
        to.socket.copy(address.sun_path, to.socket.size());
        error = connect(AF_UNIX, &address, sizeof address);
    }
    if (error != 0) fail((to.socket.empty() ? to.authority : to.socket) + ": " + describe(error));
    if (user && to.socket.empty()) check_port_owner(socket_, *user);
    if (!to.is_tls) return;
    OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr);  // A static client is closed later.
    const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
    if (context) tls_.reset(SSL_new(context.get()));
    SSL* tls = tls_.get();
    if (!tls || !(ca.empty() ? SSL_CTX_set_default_verify_paths(context.get())
                             : SSL_CTX_load_verify_file(context.get(), ca.c_str()))) {
        fail("cannot load the certificate authorities " + ca + "; name a PEM file");
    }
    SSL_set_min_proto_version(tls, TLS1_2_VERSION);
    SSL_set_verify(tls, SSL_VERIFY_PEER, nullptr);
    const std::string name = to.host.substr(0, to.host.find('%'));
    if (!X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), name.c_str()) &&
        !(SSL_set1_host(tls, name.c_str()) && SSL_set_tlsext_host_name(tls, name.c_str()))) {
        fail("TLS cannot verify the name " + name);
    }
    // OpenSSL gets buffers and not the socket, because its own writes would raise SIGPIPE.
    SSL_set_bio(tls, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    if (run_tls([tls] { return SSL_connect(tls); }) == 0) fail("the TLS handshake was cut");
}

int Connection::connect(int family, const void* address, unsigned size) {
    close();
    {
        const std::lock_guard lock(sockets().mutex);
        sockets().open.insert(&socket_);
        socket_ = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (socket_ < 0) return errno;
    }
    int on = 1, error = 0;
    if (family != AF_UNIX) setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (::connect(socket_, static_cast<const sockaddr*>(address), size) == 0) return 0;
    if (errno != EINPROGRESS) return errno;
    wait(POLLOUT);
    socklen_t error_size = sizeof error;
    return getsockopt(socket_, SOL_SOCKET, SO_ERROR, &error, &error_size) == 0 ? error : errno;
}

void Connection::close() {
    const std::lock_guard lock(sockets().mutex);
    sockets().open.erase(&socket_);
    if (socket_ >= 0) ::close(std::exchange(socket_, -1));
}

bool Connection::is_usable() const {
    pollfd state{socket_, POLLIN, 0};
    return Clock::now() < deadline && poll(&state, 1, 0) == 0;
}

void Connection::wait(short events) {
    const std::stop_callback wake(stop, [this] { shutdown(socket_, SHUT_RDWR); });
    for (pollfd state{socket_, events, 0}; state.revents == 0 && !stop.stop_requested();) {
        const auto left = std::chrono::ceil<Duration>(deadline - Clock::now()).count();
        if (left <= 0) fail("the time is over");
        const int time = int(std::min<std::int64_t>(left, INT_MAX));
        if (poll(&state, 1, time) < 0 && errno != EINTR) fail(describe(errno));
    }
    if (stop.stop_requested()) fail("the call was cancelled");
}

void Connection::send(std::string_view bytes) {
    while (!bytes.empty()) {
        wait(POLLOUT);
        const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
        if (sent < 0 && errno != EAGAIN) fail(describe(errno));
        if (sent > 0) bytes.remove_prefix(sent);
    }
}

std::size_t Connection::receive(char* into, std::size_t size) {
    for (;;) {
        wait(POLLIN);
        if (const ssize_t count = recv(socket_, into, size, 0); count >= 0) return count;
        if (errno != EAGAIN) fail(describe(errno));
    }
}

std::size_t Connection::run_tls(const std::function<int()>& operation) {
    SSL* tls = tls_.get();
    for (char bytes[SSL3_RT_MAX_PLAIN_LENGTH];;) {
        ERR_clear_error();
        const int result = operation(), why = SSL_get_error(tls, result);
        for (int size = 0; (size = BIO_read(SSL_get_wbio(tls), bytes, sizeof bytes)) > 0;) {
            send({bytes, std::size_t(size)});
        }
        if (result > 0 || why == SSL_ERROR_ZERO_RETURN) return std::max(result, 0);
        if (why != SSL_ERROR_WANT_READ) {
            const long check = SSL_get_verify_result(tls);
            if (check == X509_V_OK) fail("TLS has failed; check that the daemon uses it");
            fail(X509_verify_cert_error_string(check) + std::string("; check the options url, ca"));
        }
        if (BIO_write(SSL_get_rbio(tls), bytes, int(receive(bytes, sizeof bytes))) <= 0) return 0;
    }
}

Response Connection::exchange(const std::string& request, const Consumer& consume) {
    namespace http = boost::beast::http;
    http::response_parser<http::string_body> parser;
    parser.body_limit(consume ? UINT64_MAX : kBufferedBytesMax);
    parser.skip(request.starts_with("HEAD "));
    auto& answer = parser.get();
    bool was_sent = true;
    try {
        if (!tls_) send(request);
        if (tls_)
            run_tls([&] { return SSL_write(tls_.get(), request.data(), int(request.size())); });
    } catch (const Unavailable&) {
        was_sent = false;  // The daemon may have refused it before its end, so read on.
    }
    std::string input;  // The bytes that the parser has not accepted yet.
    const auto decrypt = [&] { return SSL_read(tls_.get(), chunk_.data(), kChunkBytes); };
    try {
        while (!parser.is_done()) {
            const std::size_t size = tls_ ? run_tls(decrypt) : receive(chunk_.data(), kChunkBytes);
            if (size == 0 && !parser.is_header_done()) fail("the connection was lost");
            boost::beast::error_code error;
            if (size == 0) parser.put_eof(error);
            boost::asio::const_buffer rest(chunk_.data(), size);
            if (!input.empty()) rest = boost::asio::buffer(input.append(chunk_.data(), size));
            while (!error && !parser.is_done() && rest.size() > 0) rest += parser.put(rest, error);
            input = std::string(static_cast<const char*>(rest.data()), rest.size());
            if (consume && answer.result_int() < 300) consume(answer.body());
            if (input.size() + answer.body().size() > kBufferedBytesMax) fail("it sends too much");
            if (error == http::error::partial_message) fail("the connection was lost");
            if (error && error != http::error::need_more) fail(error.message());
        }
    } catch (const Unavailable& error) {
        throw Unavailable(error.what(), was_sent);
    }
    const std::chrono::seconds pause(atoi(std::string(answer["Retry-After"]).c_str()));
    return {int(answer.result_int()), pause, was_sent && input.empty() && parser.keep_alive(),
            std::move(answer.body())};
}

}  // namespace grapevine::detail
