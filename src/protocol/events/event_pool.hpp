#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/bytes.hpp"
#include "protocol/events/event.hpp"

namespace grapevine::protocol {

/// Makes events, if possible in the memory of small ones that the retention has dropped. So a
/// member whose retention is full allocates nothing for a small event.
///
/// An event is reused only if nobody else holds it or its payload. That check does not synchronise
/// threads: a driver must not pass an event of up to kReusedBytesMax, or its payload, to another
/// thread. It passes a copy.
class EventPool {
public:
    static constexpr std::size_t kReusedBytesMax = 1024;
    /// Events expire evenly but arrive in bursts. This many take at most 100 kB.
    static constexpr std::size_t kSparesMax = 64;

    /// An event with this payload. Its other fields have their defaults.
    [[nodiscard]] std::shared_ptr<Event> make(ByteView payload);
    [[nodiscard]] std::shared_ptr<Event> make(Bytes&& payload);

    /// `event` and its payload were not created as constants, like those of `make`.
    void give_back(SharedEvent event);

private:
    struct Blank {
        std::shared_ptr<Event> event;
        Bytes& payload;
    };
    Blank take();

    std::vector<std::shared_ptr<Event>> spares_;
};

}  // namespace grapevine::protocol
