#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/bytes.hpp"
#include "protocol/events/run.hpp"

namespace grapevine::protocol {

/// Makes runs, if possible in the memory of small ones that the retention has dropped. So a member
/// whose retention is full allocates nothing for a small event.
///
/// A run is reused only if nobody else holds it or its entries. That check does not synchronise
/// threads: a driver must not pass entries of up to kReusedBytesMax to another thread. It passes a
/// copy.
class EventPool {
public:
    static constexpr std::size_t kReusedBytesMax = 1024 + BatchEntry::kHeadBytes + kTopicBytesMax;
    /// Events expire evenly but arrive in bursts. This many take at most 100 kB.
    static constexpr std::size_t kSparesMax = 64;

    /// A run of this one event, or of these entries. Its other fields have their defaults.
    [[nodiscard]] std::shared_ptr<Run> make(const BatchEntry& entry);
    [[nodiscard]] std::shared_ptr<Run> make(Bytes&& entries, std::uint32_t count);

    /// `run` and its entries were not created as constants, like those of `make`.
    void give_back(SharedRun run);

private:
    struct Blank {
        std::shared_ptr<Run> run;
        Bytes& entries;
    };
    Blank take();

    std::vector<std::shared_ptr<Run>> spares_;
};

}  // namespace grapevine::protocol
