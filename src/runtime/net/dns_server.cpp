#include "runtime/net/dns_server.hpp"

#include <algorithm>
#include <cassert>
#include <deque>
#include <list>
#include <netinet/in.h>
#include <optional>
#include <sys/socket.h>
#include <utility>

#include "base/reader.hpp"
#include "runtime/http/transport.hpp"
#include "runtime/net/tcp.hpp"
#include "runtime/net/udp_socket.hpp"

namespace grapevine::runtime {

struct DnsServer::State {
    Outcome<void> open();
    void accept(std::unique_ptr<Transport> transport, const Endpoint& from);
    void close();

    struct Waiting {
        Bytes question;
        Endpoint from;
        std::shared_ptr<Connection> connection;  ///< Null: UDP.
        Instant until;
    };
    /// Answers it, or lets it wait.
    void take(ByteView question, const Endpoint& from, std::shared_ptr<Connection> connection);
    /// False if it has to wait.
    bool try_answer(ByteView question, const Endpoint& from, Connection* connection, Wait wait);
    void ask_again();

    Loop& loop;
    Options options;
    std::optional<UdpSocket> udp{};
    std::shared_ptr<TcpListener> tcp{};
    std::list<std::shared_ptr<Connection>> connections{};  ///< By their last question.
    std::deque<Waiting> waiting{};                         ///< Oldest first.
    std::optional<Timer> patience{};
};

/// Reads a length and a question, writes the answer, and begins again.
class DnsServer::Connection : public std::enable_shared_from_this<Connection> {
public:
    Connection(State& server, std::unique_ptr<Transport> transport, const Endpoint& from)
        : server_(&server),
          transport_(std::move(transport)),
          from_(from),
          timer_(server.loop, [this] { close(); }) {}

    void start() {
        place_ = server_->connections.insert(server_->connections.end(), shared_from_this());
        await_question();
    }

    void close() {
        const auto self = shared_from_this();
        timer_.cancel();
        transport_->close();
        std::exchange(server_, nullptr)->connections.erase(place_);
    }

    void send(const Bytes& answer) {
        if (server_ == nullptr) return;
        if (answer.empty()) return close();
        assert(answer.size() <= UINT16_MAX);
        Bytes framed(sizeof(std::uint16_t) + answer.size());
        framed[0] = static_cast<std::uint8_t>(answer.size() >> 8U);
        framed[1] = static_cast<std::uint8_t>(answer.size());
        std::ranges::copy(answer, framed.begin() + sizeof(std::uint16_t));
        enter(Phase::answer, std::move(framed));
    }

private:
    enum class Phase : std::uint8_t { length, question, answer };

    void await_question() {
        server_->connections.splice(server_->connections.end(), server_->connections, place_);
        timer_.arm(server_->loop.now() + server_->options.idle_timeout);
        enter(Phase::length, Bytes(sizeof(std::uint16_t)));
    }

    void enter(Phase phase, Bytes buffer) {
        phase_ = phase;
        buffer_ = std::move(buffer);
        transfer(0);
    }

    void transfer(std::size_t done) {
        if (done == buffer_.size()) return on_complete();
        auto next = [self = shared_from_this(), done](boost::system::error_code failure,
                                                      std::size_t count) {
            if (self->server_ == nullptr) return;
            if (failure) return self->close();
            self->transfer(done + count);
        };
        const boost::asio::mutable_buffer rest(buffer_.data() + done, buffer_.size() - done);
        if (phase_ == Phase::answer) return transport_->write_some(rest, std::move(next));
        transport_->read_some(rest, std::move(next));
    }

    void on_complete() {
        if (phase_ == Phase::answer) return await_question();
        if (phase_ == Phase::length) {
            const std::size_t length = *Reader(buffer_).integer<std::uint16_t>("length");
            return length > kDnsQuestionBytesMax ? close() : enter(Phase::question, Bytes(length));
        }
        server_->take(buffer_, from_, shared_from_this());
    }

    State* server_;  ///< Null when closed.
    std::unique_ptr<Transport> transport_;
    Endpoint from_;
    Timer timer_;
    std::list<std::shared_ptr<Connection>>::iterator place_;
    Phase phase_ = Phase::length;
    Bytes buffer_;
};

Outcome<void> DnsServer::State::open() {
    patience.emplace(loop, [this] { ask_again(); });
    const auto inherit = [this](int type) {
        return options.inherited ? options.inherited->take(type, options.bind) : FileDescriptor();
    };
    const auto on_accepted = [this](boost::asio::ip::tcp::socket socket, const Endpoint& from) {
        if (options.may_connect(from)) accept(make_plain_transport(std::move(socket)), from);
    };
    if (FileDescriptor kept = inherit(SOCK_STREAM); kept.is_open()) {
        tcp = GV_TRY(TcpListener::adopt(loop, std::move(kept), options.bind, on_accepted));
    } else {
        tcp = GV_TRY(TcpListener::listen(loop, options.bind, on_accepted, /*may_come_later=*/true));
    }
    UdpOptions wanted;
    wanted.may_come_later = true;
    wanted.bind = tcp->bound();
    wanted.datagram_bytes_max = kDnsQuestionBytesMax;
    UdpSocket::Handlers handlers;
    handlers.on_received = [this](std::span<const Received> batch) {
        for (const Received& question : batch) take(question.bytes, question.from, nullptr);
        udp->flush();
    };
    if (FileDescriptor kept = inherit(SOCK_DGRAM); kept.is_open()) {
        udp = GV_TRY(UdpSocket::adopt(loop, std::move(kept), wanted, std::move(handlers)));
        return {};
    }
    udp = GV_TRY(UdpSocket::open(loop, wanted, std::move(handlers)));
    // systemd drops a stored socket that reports an error, as after an answer to a closed port.
    const int off = 0;
    ::setsockopt(udp->descriptor(), IPPROTO_IP, IP_RECVERR, &off, sizeof off);
    if (!wanted.bind.is_v4())
        ::setsockopt(udp->descriptor(), IPPROTO_IPV6, IPV6_RECVERR, &off, sizeof off);
    return {};
}

void DnsServer::State::accept(std::unique_ptr<Transport> transport, const Endpoint& from) {
    if (connections.size() >= kDnsConnectionsMax) connections.front()->close();
    std::make_shared<Connection>(*this, std::move(transport), from)->start();
}

void DnsServer::State::take(ByteView question, const Endpoint& from,
                            std::shared_ptr<Connection> connection) {
    const Wait wait = waiting.size() < kDnsWaitingMax ? Wait::possible : Wait::impossible;
    if (try_answer(question, from, connection.get(), wait)) return;
    waiting.push_back({Bytes(question.begin(), question.end()), from, std::move(connection),
                       loop.now() + options.patience});
    if (waiting.size() == 1) patience->arm(waiting.front().until);
}

bool DnsServer::State::try_answer(ByteView question, const Endpoint& from, Connection* connection,
                                  Wait wait) {
    auto answer = options.answer(question, from, connection != nullptr ? Way::tcp : Way::udp, wait);
    assert(answer || wait == Wait::possible);
    if (!answer) return false;
    if (connection != nullptr) {
        connection->send(*answer);
    } else if (!answer->empty()) {
        udp->queue({from, *std::move(answer)});
    }
    return true;
}

void DnsServer::State::ask_again() {
    const Instant now = loop.now();
    for (Waiting& each : std::exchange(waiting, {})) {
        const Wait wait = now < each.until ? Wait::possible : Wait::impossible;
        if (!try_answer(each.question, each.from, each.connection.get(), wait))
            waiting.push_back(std::move(each));
    }
    udp->flush();
    patience->arm(waiting.empty() ? kNever : waiting.front().until);
}

void DnsServer::State::close() {
    patience.reset();
    waiting.clear();
    if (tcp) tcp->close();
    udp.reset();
    while (!connections.empty()) connections.front()->close();
}

Outcome<DnsServer> DnsServer::listen(Loop& loop, Options options) {
    // The port that the kernel chooses for TCP can be in use for UDP.
    constexpr int kTriesForFreePort = 16;
    for (int tries = 1;; ++tries) {
        Handle<State> state = own(std::make_shared<State>(State{loop, options}));
        const Outcome<void> opened = state->open();
        if (opened) return DnsServer(std::move(state));
        if (options.bind.port != 0 || tries == kTriesForFreePort)
            return std::unexpected(opened.error());
    }
}

void DnsServer::ask_again() {
    state_->ask_again();
}

void DnsServer::renew_patience() {
    const Instant until = state_->loop.now() + state_->options.patience;
    for (State::Waiting& each : state_->waiting) each.until = until;
}

std::array<int, 2> DnsServer::descriptors() const {
    return {state_->udp->descriptor(), state_->tcp->descriptor()};
}

const Endpoint& DnsServer::bound() const {
    return state_->tcp->bound();
}

}  // namespace grapevine::runtime
