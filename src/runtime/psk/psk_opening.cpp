#include <algorithm>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ssl/error.hpp>
#include <cassert>
#include <fmt/core.h>
#include <list>
#include <map>

#include "runtime/limits.hpp"
#include "runtime/net/tcp.hpp"
#include "runtime/psk/bulk_tls.hpp"
#include "runtime/psk/psk_context.hpp"
#include "runtime/psk/psk_state.hpp"
#include "runtime/system_refusal.hpp"

// Two ways to open a PskStream: a listener and a connector.
namespace grapevine::runtime {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

// -- The handshake --

PskHandshake::PskHandshake(Loop& loop, std::unique_ptr<Transport> transport, Done done)
    : transport_(std::move(transport)), done_(std::move(done)), timer_(loop, [this] {
          is_late_ = true;
          transport_->close();
      }) {}

void PskHandshake::start(Instant until) {
    timer_.arm(until);
    transport_->handshake([self = shared_from_this()](error_code failure) { self->end(failure); });
}

void PskHandshake::cancel() {
    done_ = nullptr;
    timer_.cancel();
    transport_->close();
}

void PskHandshake::end(const error_code& failure) {
    timer_.cancel();
    Done done = std::exchange(done_, nullptr);
    if (!done) return;
    Result result{std::move(transport_), std::nullopt, failure, is_late_};
    if (!failure && !is_late_) result.key = psk_key_of(*result.transport);
    done(std::move(result));
}

// -- The listener --

struct PskListener::State : std::enable_shared_from_this<State> {
    struct Waiting {
        std::shared_ptr<PskHandshake> handshake;
        std::uint64_t network = 0;
    };

    /// The streams whose holder ends with `suffix`.
    struct Purpose {
        std::string suffix;
        std::size_t places = 0;
        PskLimits limits;
        Opened on_opened;
        std::shared_ptr<std::size_t> open_count = std::make_shared<std::size_t>(0);

        [[nodiscard]] bool is_full() const { return *open_count >= places; }
    };

    explicit State(Loop& its_loop) : loop(its_loop) {}

    void admit(tcp::socket socket, const Endpoint& peer) {
        if (std::ranges::all_of(purposes, &Purpose::is_full)) {
            ++counters.refused;
            return;
        }
        if (handshakes.size() >= kPskHandshakesMax) make_room();
        const std::uint64_t number = next_number++;
        const auto handshake = std::make_shared<PskHandshake>(
            loop, make_bulk_tls(std::move(socket), tls, TlsRole::server),
            [this, number, peer](PskHandshake::Result result) {
                const auto self = shared_from_this();
                handshakes.erase(number);
                open(std::move(result), peer);
            });
        handshakes.emplace(number, Waiting{handshake, network_of(peer)});
        handshake->start(loop.now() + purposes.back().limits.handshake_timeout);
    }

    /// A client without a key can connect and stay silent, so the oldest handshake ends. It is one
    /// of the network with the most handshakes, so that a flood from one network does not end those
    /// of others.
    void make_room() {
        std::map<std::uint64_t, std::size_t> counts;
        for (const auto& [number, waiting] : handshakes) ++counts[waiting.network];
        const auto most =
            std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
        const auto oldest = std::ranges::find_if(
            handshakes, [&](const auto& entry) { return entry.second.network == most->first; });
        ++counters.refused;
        oldest->second.handshake->cancel();
        handshakes.erase(oldest);
    }

    void open(PskHandshake::Result result, const Endpoint& peer) {
        if (!listener->is_open()) return;
        if (!result.key) {
            ++(result.is_late ? counters.timed_out : counters.unproven);
            return;
        }
        std::string holder = psk_holder_of(*result.transport);
        Purpose& purpose = *std::ranges::find_if(
            purposes, [&holder](const Purpose& each) { return holder.ends_with(each.suffix); });
        if (purpose.is_full()) {
            ++counters.refused;
            return;
        }
        ++counters.opened;
        ++*purpose.open_count;
        std::shared_ptr<void> place(nullptr, [count = purpose.open_count](void*) { --*count; });
        auto stream = std::make_shared<PskStream::State>(
            loop, std::move(result.transport), peer, *result.key, purpose.limits, std::move(place));
        stream->holder = std::move(holder);
        purpose.on_opened(PskStream(std::move(stream)));
    }

    void close() {
        listener->close();
        for (const auto& [number, waiting] : handshakes) waiting.handshake->cancel();
        handshakes.clear();
        // Destroyed later, because this callback may be what closes the listener.
        loop.post([self = shared_from_this()] { self->purposes.clear(); });
    }

    Loop& loop;
    std::list<Purpose> purposes;  ///< The last one has no suffix, so it takes all other streams.
    std::shared_ptr<TcpListener> listener;
    TlsContext tls;
    std::map<std::uint64_t, Waiting> handshakes;  ///< The oldest first.
    std::uint64_t next_number = 0;
    PskListenerCounters counters;
};

Outcome<PskListener> PskListener::listen(Loop& loop, PskListenerOptions options, Opened on_opened) {
    auto state = std::make_shared<State>(loop);
    state->purposes.push_back(
        {"", kPskStreamsMax, std::move(options.limits), std::move(on_opened)});
    state->tls = GV_TRY(make_psk_server_tls(options.overlay, std::move(options.find_key)));
    state->listener = GV_TRY(TcpListener::listen(
        loop, options.bind, [state = state.get()](tcp::socket socket, const Endpoint& peer) {
            state->admit(std::move(socket), peer);
        }));
    return PskListener(own(std::move(state)));
}

void PskListener::divert(std::string suffix, std::size_t places, PskLimits limits,
                         Opened on_opened) {
    state_->purposes.push_front(
        {std::move(suffix), places, std::move(limits), std::move(on_opened)});
}

const Endpoint& PskListener::bound() const {
    return state_->listener->bound();
}
const PskListenerCounters& PskListener::counters() const {
    return state_->counters;
}

// -- The connector --

struct PskConnector::State : std::enable_shared_from_this<State> {
    State(Loop& its_loop, const Endpoint& endpoint, std::string its_overlay, KeyId its_key,
          PskLimits its_limits, Done when_done)
        : loop(its_loop),
          to(endpoint),
          overlay(std::move(its_overlay)),
          key(its_key),
          limits(std::move(its_limits)),
          done(std::move(when_done)),
          socket(loop.context()),
          timer(loop, [this] {
              error_code ignored;
              is_late = true;
              socket.close(ignored);
          }) {}

    void connect(TlsContext context) {
        until = loop.now() + limits.handshake_timeout;
        timer.arm(until);
        socket.async_connect(to_tcp(to), [self = shared_from_this(),
                                          context = std::move(context)](error_code failure) {
            self->timer.cancel();
            if (!self->done) return;
            if (failure) return self->end(std::unexpected(self->refuse_connect(failure)));
            self->shake_hands(context);
        });
    }

    void shake_hands(const TlsContext& context) {
        error_code ignored;
        socket.set_option(tcp::no_delay(true), ignored);
        handshake = std::make_shared<PskHandshake>(
            loop, make_bulk_tls(std::move(socket), context, TlsRole::client),
            [this](PskHandshake::Result result) {
                const auto self = shared_from_this();
                handshake.reset();
                if (!result.key) return end(std::unexpected(refuse_handshake(result)));
                end(PskStream(std::make_shared<PskStream::State>(
                    loop, std::move(result.transport), to, *result.key, limits, nullptr)));
            });
        handshake->start(until);
    }

    [[nodiscard]] Refusal refuse_connect(const error_code& failure) const {
        if (is_late) return refuse_late();
        if (failure == asio::error::connection_refused) {
            return {Refusal::Code::unavailable,
                    fmt::format("nothing listens on TCP {}", to_string(to)),
                    "open this port for TCP as well as for UDP, if it is an overlay's", ""};
        }
        return system_refusal(fmt::format("cannot connect to TCP {}", to_string(to)),
                              failure.value());
    }

    [[nodiscard]] Refusal refuse_late() const {
        return {Refusal::Code::unavailable,
                fmt::format("TCP {} did not answer in time", to_string(to)),
                "open this port for TCP as well as for UDP, if it is an overlay's", ""};
    }

    [[nodiscard]] Refusal refuse_handshake(const PskHandshake::Result& result) const {
        if (result.is_late) return refuse_late();
        const error_code& failure = result.failure;
        if (failure && failure.category() != asio::error::get_ssl_category()) {
            return {Refusal::Code::unavailable,
                    fmt::format("TCP {} ended the connection before it was open: {}", to_string(to),
                                failure.message()),
                    "it may have no room for another stream; try again later", ""};
        }
        return {Refusal::Code::forbidden,
                fmt::format("TCP {} does not have our key {:02x} of the overlay \"{}\"{}{}",
                            to_string(to), key.value(), overlay, failure ? ": " : "",
                            failure ? failure.message() : ""),
                "give both the same key; while keys are exchanged, put one that both have first",
                ""};
    }

    void end(Outcome<PskStream> outcome) {
        timer.cancel();
        if (Done called = std::exchange(done, nullptr)) called(std::move(outcome));
    }

    void close() {
        error_code ignored;
        timer.cancel();
        socket.close(ignored);
        if (handshake) handshake->cancel();
        // Destroyed later, because it may own this connector.
        if (done) loop.post([kept = std::exchange(done, nullptr)] {});
    }

    Loop& loop;
    const Endpoint to;
    const std::string overlay;
    const KeyId key;
    PskLimits limits;
    Done done;
    tcp::socket socket;
    Timer timer;
    Instant until{};
    bool is_late = false;
    std::shared_ptr<PskHandshake> handshake;
};

PskConnector::PskConnector(Loop& loop, const Endpoint& to, const std::string& overlay,
                           const PskKey& key, PskLimits limits, Done done) {
    auto state =
        std::make_shared<State>(loop, to, overlay, key.id, std::move(limits), std::move(done));
    state_ = own(state);
    auto context = make_psk_client_tls(overlay, key);
    if (context) {
        state->connect(*std::move(context));
    } else {
        loop.post([state, refusal = std::move(context.error())]() mutable {
            state->end(std::unexpected(std::move(refusal)));
        });
    }
}

}  // namespace grapevine::runtime
