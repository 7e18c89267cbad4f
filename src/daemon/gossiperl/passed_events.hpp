#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "protocol/events/event.hpp"

namespace grapevine::daemon {

/// Streams of which a daemon remembers how far its old clients have got.
/// At the limit: the one that was silent for the longest is judged by the dates of its events.
inline constexpr std::size_t kPassedStreamsMax = 4096;

/// Which events of other hosts the old clients of a native overlay have had. After a restart the
/// peers send all that they retain again, and these clients have no cursor. A daemon that stops
/// cleanly stores this, so that the next one passes on exactly the events that came meanwhile.
class PassedEvents {
public:
    /// Nothing is known of the events that were published before `since`.
    explicit PassedEvents(WallTime since) : since_(since) {}
    /// Nothing if it is not the result of `to_text`.
    [[nodiscard]] static std::optional<PassedEvents> parse(std::string_view text);

    /// False if it has passed before. The events of a stream come in order.
    [[nodiscard]] bool pass(const protocol::Event& event);
    /// It is so old that the clients may have had it, whatever `pass` says.
    [[nodiscard]] bool is_unknown(const protocol::Event& event) const {
        return event.published_at < since_;
    }
    /// Decimal numbers: `since`, then publisher, epoch, channel, sequence and date of each stream.
    [[nodiscard]] std::string to_text() const;

private:
    struct Last {
        EventSequence sequence;
        WallTime published_at;
    };

    WallTime since_;
    std::map<wire::StreamId, Last> streams_;
};

}  // namespace grapevine::daemon
