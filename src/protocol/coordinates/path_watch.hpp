#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/coordinates/paths.hpp"
#include "protocol/detection/overload.hpp"

namespace grapevine::protocol {

/// Keeps finding out whether some members answer *this* member: the hosts to which its applications
/// may send requests. `Paths` examines a member only after the detector has had trouble with it,
/// and the detector pings few members, none of them in other zones.
///
/// The members are pinged in turn, ten a second and each at most once a second. If a ping gets no
/// answer, kBurstPings follow closely. If these get none either, the member is *silent*, provided
/// that meanwhile a *witness* has answered kWitnessPings of kWitnessPings. The witness shows that
/// the fault is not ours:
///
///     member     ping ....... ping ping ping ping ping ping ... ping ....... silent
///     witnesses                         ping ping ping ... ping
///
/// If our own network delivers an exchange with probability p, the burst fails and a witness
/// succeeds with (1 - p)^15 p^8 for each witness. That is at most 4 in 10 million, whatever p is.
/// The price: with more than about 15% loss in each direction nobody is found silent.
///
/// Two answers in a row end the silence. With `lan` a verdict takes 0.92 s after the first ping.
///
/// It accuses nobody, and costs nothing while it has no members. Further pings than those of the
/// turns come from a budget. A machine (protocol/machine.hpp).
class PathWatch {
public:
    static constexpr std::uint32_t kSequencesFrom = Paths::kSequencesEnd;
    static constexpr std::uint32_t kSequencesEnd = 0x6000'0000;
    static bool is_ours(ProbeSequence sequence) {
        return sequence.value() >= kSequencesFrom && sequence.value() < kSequencesEnd;
    }
    static constexpr Duration kTurnGap = std::chrono::milliseconds(100);
    static constexpr Duration kRoundMin = std::chrono::seconds(1);
    static constexpr std::uint32_t kBurstPings = 14;
    static constexpr std::uint32_t kWitnessPings = 8;
    /// Enough to find 30 members silent at once. It grows by one in each turn.
    static constexpr std::uint32_t kBudgetPings = 1000;
    /// New members that are pinged at once: in one call, and of the budget. The others wait for
    /// their turn, because each can take one of the 1,024 entries in Linux's table of neighbours.
    static constexpr std::uint32_t kFirstPings = 32;
    static constexpr std::uint32_t kFirstBudget = 200;

    using SendProbe = Paths::SendProbe;
    using Measured = Paths::Measured;
    using Action = std::variant<SendProbe, Measured>;

    struct Verdict {
        MemberId member;
        bool is_silent = false;
        std::optional<Duration> round_trip{};  ///< Smoothed; it stays during a silence.
        /// Nobody at all has answered during a whole burst and since, so the verdict is old.
        bool is_stale = false;
        /// Half a burst is unanswered, and there is no verdict yet.
        bool is_overdue = false;
    };

    /// `zone` and `all` outlive it: the peers of our zone, and those of the overlay.
    PathWatch(const ProtocolConfig& config, const Peers& zone, const Peers& all,
              std::uint64_t seed);

    /// Replaces the members, at most kPathsMax. It keeps what it knows of those that stay.
    void watch(Instant now, const std::vector<MemberId>& members);
    void handle(Instant now, MemberId from, const ProbeMessage& message);
    /// See `Detector`, also for the next.
    void note_arrival(Instant now, MemberId member) {
        overload_.arrived(now, member, zone_.peer_count());
    }
    void note_waiting(Instant now) { overload_.waited(now); }
    void configure(const ProtocolConfig& config);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;

    /// Of the members that have answered, or have left a burst unanswered.
    [[nodiscard]] std::vector<Verdict> verdicts() const;
    /// Rises with each new verdict, and every few rounds for the round trips.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    [[nodiscard]] std::size_t size() const { return members_.size(); }
    [[nodiscard]] std::uint64_t pings() const { return pings_; }

private:
    /// Pings to one member whose sequences follow each other.
    struct Series {
        std::uint32_t first = 0;
        std::uint32_t sent = 0;
        std::uint32_t answered = 0;  ///< One bit for each ping.
        Instant began{};
        Instant due = kNever;
    };
    struct Watched {
        std::optional<bool> is_silent{};
        std::optional<Duration> round_trip{};
        bool has_answered_once = false;  ///< While it is silent.
        bool is_overdue = false;
    };

    [[nodiscard]] Series begin_series(Instant now);
    void ping(MemberId member, Series& series);
    [[nodiscard]] bool spend(std::uint32_t pings);
    void begin_probe(Instant now, MemberId member);
    /// False if it is over.
    bool continue_probe(Instant now, MemberId member, Series& probe);
    void answered(Instant now, MemberId member);
    void judge(Watched& watched, bool is_silent);
    void take_turn(Instant now);
    void call_witnesses(Instant now);
    void ask_witnesses(Instant now);

    const Peers& zone_;
    const Peers& all_;
    Random random_;
    Overload overload_;
    Duration timeout_{};
    Duration gap_{};  ///< Between the pings of a burst.
    Duration lateness_max_{};

    std::map<MemberId, Watched> members_;
    MemberId last_turn_ = kNobody;
    Instant turn_at_ = kNever;
    Instant report_at_{};
    std::map<MemberId, Series> probes_;
    std::map<MemberId, Series> witnesses_;
    MemberId last_answerer_ = kNobody;
    /// When the last ping was sent of a witness that has answered all.
    Instant witnessed_at_ = Instant::min();
    Instant heard_at_ = Instant::min();  ///< The last answer of anybody.
    bool is_cut_off_ = false;
    std::uint32_t budget_ = kBudgetPings;
    std::uint32_t next_sequence_ = kSequencesFrom;
    std::uint64_t version_ = 0;
    std::uint64_t pings_ = 0;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::protocol
