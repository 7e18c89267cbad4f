#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"

// No later event shows that the last events of a stream are lost. So a publisher stores that its
// stream has begun, and at a clean stop where it has ended. After a restart it puts that into its
// record, which reaches every member however long that was away. FORMAT.md, section 6.10.
namespace grapevine::protocol {

struct StreamEnd {
    Epoch epoch;
    std::optional<std::uint64_t> last;  ///< Nothing: the publisher did not stop cleanly.
    Instant existed_at;                 ///< All its events were published by then.
};

/// At most kStreamEndsMax, oldest first. Empty if the text is malformed, or is that of another
/// member: a cloned host has the disk of its original.
std::vector<StreamEnd> parse_stream_ends(Instant now, MemberId publisher, std::string_view text);

/// The streams in which this member has published, on channel 0. It only keeps the texts for the
/// disk and the record; the node writes them.
class OwnStreams {
public:
    explicit OwnStreams(MemberId self) : self_(self) {}

    /// Takes the last result of `to_store` of an earlier start.
    void restore(Instant now, std::string_view stored);
    /// True if this has opened the stream, which must then be stored.
    [[nodiscard]] bool published(Instant now, Epoch epoch, EventSequence sequence);
    /// The last event so far is the end, unless another follows.
    void close() { is_open_ = false; }
    /// The node has begun a later epoch while it runs.
    void supersede();

    [[nodiscard]] bool is_open() const { return is_open_; }
    [[nodiscard]] bool is_empty() const { return earlier_.empty() && !present_; }
    [[nodiscard]] std::string to_store(Instant now) const;
    /// The new value for our record, if one is due.
    [[nodiscard]] std::optional<std::string> take_announcement(Instant now);

private:
    MemberId self_;
    std::vector<StreamEnd> earlier_;
    std::optional<StreamEnd> present_;  ///< From its first event on.
    bool is_open_ = false;
    Instant announce_at_ = kNever;
};

}  // namespace grapevine::protocol
