#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/event_key.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// An event, or the first one of a run, and how it arrived here.
struct Arrival {
    EventKey event;
    /// The member that sent it; kNobody if it was published here.
    MemberId from;
    /// Hops from its publisher to us on this path: 0 at the publisher itself.
    std::uint8_t hops = 0;
    /// All parts of it were requested.
    bool is_repair = false;
    /// It has more than kEagerFragmentsMax fragments: only the first one is pushed. That fragment
    /// contains the event's size, and the receiver requests the rest.
    bool is_large = false;
    std::uint32_t count = 1;  ///< The events of the run.
};

/// Decides which members get an event and which get only an announcement of it. This is the
/// interface between `Events` and each kind of dissemination, so that an overlay can choose one
/// (`make_spreader`). It holds no events and repairs nothing: if it leaves out a member, the repair
/// of `Events` gets the event there. A machine (protocol/machine.hpp) behind a virtual interface.
class Spreader {
public:
    /// Send `count` events of one run to `to` now, unless they are no longer retained.
    struct Push {
        MemberId to;
        EventKey event;
        std::uint32_t count = 1;
    };
    /// Send `to` our frontiers of these streams.
    struct Announce {
        MemberId to;
        std::vector<wire::StreamId> streams;
    };
    /// EventLink, EventFeedback or EventPull.
    struct Tell {
        MemberId to;
        wire::Section section;
    };
    using Action = std::variant<Push, Announce, Tell>;

    virtual ~Spreader() = default;

    /// An event is here for the first time, and retained.
    virtual void added(Instant now, const Arrival& arrival) = 0;
    /// A part of an event arrived again, without a request.
    virtual void duplicate(Instant now, const Arrival& arrival) = 0;
    /// The newest events of a stream were not pushed to us. `from` has announced them, and we
    /// request them from it now.
    virtual void repaired(Instant now, const wire::StreamId& stream, MemberId from) = 0;

    virtual void handle(Instant now, MemberId from, const wire::Section& section) = 0;

    /// The member that pushes a stream's events to us; kNobody if there is no fixed one.
    [[nodiscard]] virtual MemberId upstream(const wire::StreamId& stream) const {
        (void)stream;
        return kNobody;
    }

    /// The member from which to request a busy stream as a feed; kNobody if there is none.
    [[nodiscard]] virtual MemberId feeder(const wire::StreamId& /*stream*/) { return kNobody; }

    /// The view has changed: `member` joined (again), or left.
    virtual void peer_joined(Instant now, MemberId member) = 0;
    virtual void peer_left(Instant now, MemberId member) = 0;
    /// `stream` is not followed any more.
    virtual void forget(const wire::StreamId& stream) = 0;

    /// Sets new times and counts. The kind of dissemination stays the same.
    virtual void configure(const ProtocolConfig& config) = 0;

    virtual void advance(Instant now) = 0;
    [[nodiscard]] virtual std::optional<Action> poll() = 0;
    [[nodiscard]] virtual Instant deadline() const = 0;
    /// Asserts what must hold between any two inputs.
    virtual void check_invariants() const = 0;
};

/// The kind of dissemination that `config.dissemination` names. `peers` outlives it.
std::unique_ptr<Spreader> make_spreader(MemberId self, const ProtocolConfig& config,
                                        const Peers& peers, std::uint64_t seed);

}  // namespace grapevine::protocol
