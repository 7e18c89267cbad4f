#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "base/time.hpp"
#include "protocol/limits.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// The last sequences of streams that are no longer followed. If a publisher was only cut off, its
/// stream continues there, without a repeated event or a false gap. They are sent to no member.
/// Memory: kExpiredStreamsMax entries.
class ExpiredStreams {
public:
    void add(Instant now, wire::StreamId stream, std::uint64_t last) {
        ends_.insert_or_assign(stream, End{last, now});
        if (ends_.size() <= kExpiredStreamsMax) return;
        ends_.erase(
            std::ranges::min_element(ends_, {}, [](const auto& each) { return each.second.at; }));
    }
    void remove(wire::StreamId stream) { ends_.erase(stream); }
    /// 0 for an unknown stream.
    [[nodiscard]] std::uint64_t last_of(wire::StreamId stream) const {
        const auto found = ends_.find(stream);
        return found == ends_.end() ? 0 : found->second.last;
    }

private:
    struct End {
        std::uint64_t last = 0;
        Instant at{};
    };
    std::map<wire::StreamId, End> ends_;
};

}  // namespace grapevine::protocol
