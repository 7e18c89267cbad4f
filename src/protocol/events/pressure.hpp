#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/limits.hpp"

// Back-pressure: a member that gets a stream more slowly than it is published reports it, and the
// publisher slows down. `Events` sends the reports (events_pressure.cpp); this file evaluates them.
namespace grapevine::protocol {

/// A member that cannot keep up with a stream, and its rate.
struct Shortfall {
    MemberId slowest;
    std::uint32_t backlog = 0;  ///< Events that it knows to exist and lacks.
    std::uint32_t rate = 0;     ///< Events per second that arrive there.
    friend bool operator==(const Shortfall&, const Shortfall&) = default;
};

/// Detects that a stream arrives more slowly than it is published. The condition: at the end of two
/// samples in a row, more than kMissingMin events are missing, more than arrived in a whole sample,
/// and no fewer than before. So a member that catches up after a partition reports nothing while it
/// makes progress, nor does a member that only repairs the losses of a bad link.
///
/// It cannot detect delay without loss: a member that learns of events only when it gets them does
/// not know that it is behind.
class Backlog {
public:
    /// Enough that subscribers notice it, and more than repair has requested on a bad link.
    static constexpr std::uint64_t kMissingMin = 64;

    /// `missing`: events that are known and not here. `arrived`: any count that grows by one with
    /// each event. Takes a sample if `interval` has passed since the last one; other calls do
    /// nothing. `missing_min` is lower for large events.
    std::optional<Shortfall> sample(Instant now, Duration interval, MemberId self,
                                    std::uint64_t missing, std::uint64_t arrived,
                                    std::uint64_t missing_min = kMissingMin);

private:
    std::optional<Instant> sampled_at_;
    std::uint64_t missing_ = 0;
    std::uint64_t arrived_ = 0;
};

/// The mean size of the latest events of a stream, with which a backlog of events becomes bytes.
class MeanEventSize {
public:
    void add(std::size_t bytes, std::uint32_t count) {
        bytes_ += static_cast<double>(bytes);
        count_ += count;
        if (bytes_ < kMemoryBytes) return;
        bytes_ /= 2;
        count_ /= 2;
    }
    /// Nothing before the first event.
    [[nodiscard]] std::optional<std::size_t> bytes() const {
        if (count_ == 0) return std::nullopt;
        return static_cast<std::size_t>(bytes_ / count_);
    }

private:
    /// Twice the backlog that is reported, so that the mean is that of about as many events.
    static constexpr double kMemoryBytes = 4 * kWindowBytesMax;

    double bytes_ = 0;
    double count_ = 0;
};

/// The rate at which a publisher may publish. There is no limit until a report names a member that
/// cannot keep up. Then the limit is a tenth below that member's rate, so that it catches up.
///
/// Each report has an effect for a limited time, because any member may be wrong, or lie:
///  - a report is valid for kWordIntervals intervals. Then the rate rises by a quarter per interval
///    until no event has to wait;
///  - no report slows a publisher to less than kRateMin;
///  - a member that has slowed us for kPatience is left behind: reports about it are ignored for
///    kIgnored. It repairs what it can, and reports gaps to its subscribers. One member costs a
///    publisher at most a tenth of its time;
///  - after kPatienceWithAll without a pause, all reports are ignored for twice as long. So a
///    member that names a new slow member each time slows us for at most a third of the time.
///
/// A token bucket (GCRA) with kBurst at the present rate. Bounded by kLaggardsMax members.
class Pace {
public:
    static constexpr std::uint32_t kRateMin = 20;
    static constexpr int kWordIntervals = 3;
    static constexpr Duration kPatience = std::chrono::seconds(30);
    static constexpr Duration kIgnored = std::chrono::minutes(5);
    static constexpr Duration kPatienceWithAll = std::chrono::seconds(60);
    static constexpr Duration kBurst = std::chrono::milliseconds(250);
    /// A batch is published whole. At kRateMin, the next event would otherwise wait for a minute.
    static constexpr Duration kDebtMax = std::chrono::seconds(2);
    static constexpr std::size_t kLaggardsMax = 64;

    /// `interval`: time between reports of a member that is behind.
    explicit Pace(Duration interval) : interval_(interval) {}

    /// Takes a report. Returns false if it is ignored.
    bool heard(Instant now, const Shortfall& shortfall);

    /// When the next event may be published; at or before `now` is at once.
    [[nodiscard]] Instant ready_at(Instant now);
    void published(Instant now);
    /// An event had to wait, or was refused: the limit is still below the wanted rate.
    void held_up() { is_wanted_ = true; }

    struct State {
        Shortfall slowest;        ///< From the last report.
        std::uint32_t limit = 0;  ///< Events per second that we publish at most.
        Instant since{};          ///< We have been slowed without a pause since then.
    };
    /// Nothing while no member slows us.
    [[nodiscard]] std::optional<State> state(Instant now) const;
    /// Number of members about which reports are ignored now.
    [[nodiscard]] std::size_t left_behind(Instant now) const;

private:
    struct Laggard {
        Instant since{};
        Instant heard_at{};
        Instant ignored_until{};
    };
    bool is_ignored(Instant now, MemberId member);
    void recover(Instant now);

    Duration interval_;
    std::optional<State> state_;
    double limit_ = 0;
    Instant heard_at_{};
    Instant raised_at_{};
    bool is_wanted_ = false;
    Instant deaf_until_{};
    Instant next_{};  ///< When the bucket would be full again; GCRA's theoretical arrival time.
    std::map<MemberId, Laggard> laggards_;
};

/// Tells a lasting wait for other members from that after a burst or a failure.
class HoldUp {
public:
    /// Shorter than the patience after which a member is left behind.
    static constexpr Duration kLong = std::chrono::seconds(20);
    /// Longer than refused clients wait before they try again.
    static constexpr Duration kPause = std::chrono::seconds(5);

    /// An event waits for `member`.
    void note(Instant now, MemberId member) {
        if (member_ == kNobody || now - last_ > kPause) first_ = now;
        last_ = now;
        member_ = member;
    }
    [[nodiscard]] MemberId culprit(Instant now) const {
        return last_ - first_ >= kLong && now - last_ <= kPause ? member_ : kNobody;
    }

private:
    MemberId member_ = kNobody;
    Instant first_{};
    Instant last_{};
};

}  // namespace grapevine::protocol
