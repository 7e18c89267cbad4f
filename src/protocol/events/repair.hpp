#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/events/request_window.hpp"
#include "protocol/events/stream.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// The state of the repair of one stream: which members claim to have missing events, which no
/// longer have them, which parts are requested, and how long the present hole has been open. It
/// decides nothing. Memory: kSourcesMax claims and the window of requests.
class Repair {
public:
    /// `member` reported that it can send [lowest, highest] of this stream.
    struct Claim {
        MemberId member;
        std::uint64_t lowest = 0;
        std::uint64_t highest = 0;
        std::uint32_t silences = 0;  ///< Requests in a row without an answer.

        [[nodiscard]] bool has(std::uint64_t sequence) const {
            return lowest <= sequence && sequence <= highest;
        }
        /// It no longer retains the event, if it ever had it.
        [[nodiscard]] bool denies(std::uint64_t sequence) const { return lowest > sequence; }
    };

    explicit Repair(MemberId publisher) : publisher_(publisher) {}

    // -- Sources --

    /// `member` sent its frontier, which replaces its earlier claim.
    void note_claim(MemberId member, std::uint64_t lowest, std::uint64_t highest);
    /// `member` sent us this event: it has this one, and perhaps earlier ones.
    void note_sent(MemberId member, std::uint64_t sequence);
    /// We requested `sequence` from `member`, which claims to have it, and got no answer. After
    /// kSilencesMax times in a row the claim is removed, because the member may be gone.
    void note_silence(MemberId member, std::uint64_t sequence);
    static constexpr std::uint32_t kSilencesMax = 4;
    /// Latest first; at most kSourcesMax: the member that was silent for longest is removed.
    /// The publisher stays, because it can be the only one that still has an event.
    [[nodiscard]] const std::vector<Claim>& claims() const { return claims_; }
    [[nodiscard]] const Claim* claim_of(MemberId member) const {
        return find_by(claims_, &Claim::member, member);
    }
    /// The members that claim to have `sequence`, latest first.
    [[nodiscard]] std::vector<MemberId> holders(std::uint64_t sequence) const;

    // -- Requests --

    void asked(Instant now, const Part& part, Load& load);
    /// True if the part was requested and had not arrived yet.
    bool arrived(Instant now, const Part& part, Load& load,
                 RequestWindow::Sample sample = RequestWindow::Sample::certain);
    /// Removes requests sent at or before `limit`: they were lost, or the event was not there.
    void expire(Instant limit, Load& load);
    /// Removes requests for events below `head`, which were delivered or given up.
    void drop_below(std::uint64_t head, Load& load);
    [[nodiscard]] const std::map<Part, Instant>& in_flight() const { return in_flight_; }
    /// What these add to `Load::in_flight`.
    [[nodiscard]] std::size_t buffered() const {
        return std::min(in_flight_.size(), kBufferedPartsMax);
    }
    /// How many further parts may be requested.
    [[nodiscard]] std::size_t room(const Load& load) const;

    // -- The hole at the head --

    struct Hole {
        std::uint64_t first = 0;
        /// Highest known event when the hole opened. Later events have their own patience.
        std::uint64_t known = 0;
        Instant since{};  ///< When it opened, or a part of its first event last came.
    };
    /// Restarts the time of the hole if the hole at `head` is a new one.
    void watch_hole(Instant now, std::uint64_t head, std::uint64_t known);
    void refresh_hole(Instant now) { hole_.since = now; }
    [[nodiscard]] const Hole& hole() const { return hole_; }

    // -- The present attempt --

    std::uint32_t attempt = 0;  ///< Selects the next source.
    RequestWindow window;       ///< Towards `source`.
    MemberId source = kNobody;  ///< The member that we asked last.
    bool has_progress = false;  ///< A new part arrived since the last attempt.
    /// The last events that we learned of from a frontier, and not from a later event.
    std::uint64_t revealed_first = 0;
    std::uint64_t revealed_last = 0;
    Instant publisher_heard_at{};  ///< The publisher's last message about this stream.

private:
    Claim& claim_for(MemberId member);

    MemberId publisher_;
    std::vector<Claim> claims_;
    std::map<Part, Instant> in_flight_;
    /// The highest part whose request has expired. Requests for parts up to it may be repeated
    /// ones.
    Part expired_;
    Hole hole_;
};

}  // namespace grapevine::protocol
