#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/lifetime.hpp"
#include "base/time.hpp"
#include "protocol/map/map.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/send_rate.hpp"
#include "runtime/psk/psk_stream.hpp"
#include "wire/state_ranges.hpp"

namespace grapevine::daemon {

/// Full copies of an overlay's shared map, from member to member: a stream over TCP on the
/// overlay's port, under a key that the overlay derives (TLS 1.3).
///
/// A request names the position where the copy begins. The answer is pages, oldest entries first,
/// each with the position of the next one. All members use the same order, so a copy that breaks
/// off continues at its last position, from the same member or another. Sending is held to `kRate`,
/// over all copies of the overlay, so that probes of the same network are not late. A stream
/// carries one request; another one ends it.
///
///     request: version u8 (1), stamp u64, id u64
///     page:    flags u8 (1: more follows), stamp u64, id u64 of the next, cells
///
/// Lives on the loop of the overlay.
class StateCopies {
public:
    /// Bytes per second that all copies from here have together.
    static constexpr std::uint64_t kRate = 8 * 1024 * 1024;
    static constexpr std::size_t kPageBytes = 16 * 1024;
    /// How often an interrupted copy is resumed before it counts as failed.
    static constexpr int kAttempts = 3;

    struct Hooks {
        std::function<protocol::SharedMap::CopyPage(const wire::StatePosition&, std::size_t)> page;
        /// False: the bytes are not a valid page.
        std::function<bool(ByteView)> take;
        std::function<void(bool is_whole)> ended;
        runtime::FindPsk find_key;
    };

    /// Listens on the TCP port of `bind`'s number. If it is taken, we can fetch copies but not
    /// serve them; that is logged.
    StateCopies(runtime::Loop& loop, std::string overlay, const Endpoint& bind, Hooks hooks);

    ~StateCopies();
    StateCopies(const StateCopies&) = delete;
    StateCopies& operator=(const StateCopies&) = delete;

    /// Ends the streams that we serve. Hosts whose keys are still valid continue where they were.
    void interrupt();
    /// Where others can fetch copies from us; nothing if the port was taken.
    [[nodiscard]] std::optional<Endpoint> bound() const;
    /// The listener of the overlay's TCP port; null if the port was taken.
    [[nodiscard]] runtime::PskListener* listener() { return listener_ ? &*listener_ : nullptr; }
    /// Asked for each connection and page; nothing ends the copy.
    using OwnKey = std::function<std::optional<runtime::PskKey>()>;
    /// One at a time. Calls `ended` at the end, never from within this call.
    void fetch(std::vector<Endpoint> from, const wire::StatePosition& start, OwnKey key);

private:
    struct Serving {
        std::optional<runtime::PskStream> stream;
        wire::StatePosition next;
        bool is_asked = false;
        bool is_last = false;
        bool is_ended = false;

        /// Drops the connection without an error message.
        void cut();
    };
    struct Fetching {
        explicit Fetching(std::vector<Endpoint> holders) : from(std::move(holders)) {}

        std::vector<Endpoint> from;
        OwnKey key;
        std::size_t address = 0;
        int attempts = 0;
        wire::StatePosition next;
        bool is_whole = false;
        std::optional<runtime::PskConnector> connector;
        std::optional<runtime::PskStream> stream;
    };

    void serve(runtime::PskStream stream);
    void on_request(const std::shared_ptr<Serving>& serving, ByteView frame);
    void send_page(const std::shared_ptr<Serving>& serving);
    void sweep();
    void connect();
    void on_connected(Outcome<runtime::PskStream> stream);
    void on_page(ByteView frame);
    void on_fetch_ended(const Outcome<void>& outcome);
    void finish(bool is_whole);

    runtime::Loop& loop_;
    std::string overlay_;
    Hooks hooks_;
    runtime::PskLimits limits_;
    std::optional<runtime::PskListener> listener_;
    std::list<std::shared_ptr<Serving>> serving_;
    std::optional<Fetching> fetching_;
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
