#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "runtime/handle.hpp"
#include "runtime/limits.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/send_rate.hpp"

// Ordered bytes between two hosts that share a key: TLS 1.3 over TCP, authenticated only by that
// key. There are no certificates, names or authorities. Without the key, the handshake fails. For
// data that is too large for datagrams, such as a full copy of a shared state or a busy stream of
// events.
//
// The data consists of frames: a length of four bytes, big endian, from 1 to kPskFrameBytesMax, and
// as many bytes. Callbacks run on the loop, never within a call, and not after the end of their
// stream, listener or connector. They may end it.
namespace grapevine::runtime {

/// Derived by the caller from the key of the overlay, only for streams.
using PskSecret = std::array<std::uint8_t, 32>;

/// The ciphers that a client offers. A listener accepts all of them.
enum class PskCiphers : std::uint8_t {
    portable,  ///< ChaCha20-Poly1305, which is fast without AES instructions.
    fastest,   ///< AES-128-GCM if both processors have AES instructions, and else the portable one.
    aes_256,   ///< AES-256-GCM only.
};

/// Its id, the name of the overlay and its holder identify a key. They are sent in clear text.
struct PskKey {
    KeyId id;
    PskSecret secret{};
    std::string holder{};  ///< Empty for a key that all members have.
    PskCiphers ciphers = PskCiphers::portable;
};

/// The secret that a client must prove; nothing if it is refused. It is asked at the beginning and
/// at the end of a handshake, so that a slow client cannot outlast its key.
using FindPsk = std::function<std::optional<PskSecret>(KeyId id, std::string_view holder)>;

struct PskLimits {
    /// From the first byte, or the attempt to connect, until both sides have proven the key.
    Duration handshake_timeout = std::chrono::seconds(5);
    /// A stream ends after this time without a byte read or written. It should be longer than one
    /// frame takes at the rate of the sender.
    Duration idle_timeout = std::chrono::seconds(30);
    /// The limit of what we send; absent: none. May be shared with other streams.
    std::shared_ptr<SendRate> rate{};
};

/// One connection after both sides have proven the key. Memory: one frame in each direction.
/// Destroying it closes the connection without notice; see `finish`.
class PskStream {
public:
    struct Handlers {
        /// The view is valid until the call returns.
        std::move_only_function<void(ByteView)> on_frame;
        /// The last call. Without a refusal, one side has finished.
        std::move_only_function<void(Outcome<void>)> on_end;
    };

    /// Passes incoming frames to the handlers. Called once, before anything else.
    void start(Handlers handlers);

    /// Sends one frame of 1 to kPskFrameBytesMax bytes when the rate allows it. `done` is called
    /// when the kernel has taken all of it; only then may the next frame follow. If the stream ends
    /// before, only `on_end` is called.
    void write(ByteView frame, Loop::Task done);

    /// Stops reading after the present frame, so that the other side has to wait.
    void pause();
    void resume();

    /// Signals to the other side that no more frames follow the present one, whose `done` is not
    /// called any more. `on_end` follows when the other side has finished too.
    void finish();

    [[nodiscard]] const Endpoint& peer() const;
    /// The key that authenticated the connection.
    [[nodiscard]] KeyId key() const;
    /// The holder that the client has named. Empty on the side of the client.
    [[nodiscard]] const std::string& holder() const;
    [[nodiscard]] std::uint64_t bytes_sent() const;      ///< In frames, with their lengths.
    [[nodiscard]] std::uint64_t bytes_received() const;  ///< The same.

    /// For the sources of this folder.
    struct State;
    explicit PskStream(std::shared_ptr<State> state);

private:
    Handle<State> state_;
};

struct PskListenerOptions {
    /// The port of the overlay, which also receives its datagrams.
    Endpoint bind;
    std::string overlay;
    FindPsk find_key;
    PskLimits limits{};
};

struct PskListenerCounters {
    std::uint64_t opened = 0;
    /// Because all places for such streams are taken, or to make room for another handshake.
    std::uint64_t refused = 0;
    std::uint64_t unproven = 0;   ///< Clients without a key or without TLS.
    std::uint64_t timed_out = 0;  ///< Clients that did not prove a key in time.
};

/// Gives out a stream for each connection that has proven a key. The streams outlive the listener.
class PskListener {
public:
    using Opened = std::move_only_function<void(PskStream)>;

    /// Refuses, with the cure, a port in use or an address of another host.
    static Outcome<PskListener> listen(Loop& loop, PskListenerOptions options, Opened on_opened);

    /// Streams whose holder ends with `suffix` go to `on_opened` instead. They have their own
    /// `limits` and `places`, so that they cannot crowd out the others.
    void divert(std::string suffix, std::size_t places, PskLimits limits, Opened on_opened);

    [[nodiscard]] const Endpoint& bound() const;
    [[nodiscard]] const PskListenerCounters& counters() const;

private:
    struct State;
    explicit PskListener(Handle<State> state) : state_(std::move(state)) {}
    Handle<State> state_;
};

/// One attempt to open a stream. `done` is called once: `forbidden` if the other side does not have
/// the key, `unavailable` if it does not listen, answer or have room. Destroying this cancels the
/// attempt.
class PskConnector {
public:
    using Done = std::move_only_function<void(Outcome<PskStream>)>;

    PskConnector(Loop& loop, const Endpoint& to, const std::string& overlay, const PskKey& key,
                 PskLimits limits, Done done);

private:
    struct State;
    Handle<State> state_;
};

}  // namespace grapevine::runtime
