#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/aggregate/averaging.hpp"
#include "protocol/aggregate/extrema.hpp"
#include "protocol/aggregate/push_sum.hpp"
#include "protocol/limits.hpp"
#include "protocol/peers.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Gossip aggregation on demand: the number of members, or the mean, sum or extreme of a number
/// that they hold, without a question to each member.
///
/// The problem: the primitives (averaging.hpp, push_sum.hpp, extrema.hpp) are steps between two
/// members. They must be started on all members, get rounds, and end. The papers restart them
/// in *epochs*, so that an old error ends with its epoch and new members wait for the next one.
/// Here an epoch begins when a user asks:
///
///     starter           one member             another
///     begin --- step ---> joins with its ---- step ---> joins ...      each step says what the run
///       |  <-- reply ---  own number                                   is about, and its round
///       :  a round: one step to a random member
///     Estimate after so many rounds            everybody else forgets it some rounds later
///
/// A member that gets a step early takes part. In the last rounds, in which the values mix,
/// it is too late. Then the member answers "nothing moved", so that it does not change the
/// result and no other member waits for it.
///
/// *Counting* by averaging needs members that begin with 1: the starter, and kStarters of the
/// others on average. Each has its own instance, and the median of the instances counts. *Sum*
/// is mean times count. The mean is over the members that have the number.
///
/// *How long?* A run reaches all members in about log2(N) + ln(N) rounds. Then it continues for a
/// fixed number of rounds, in which the values mix.
///
/// *How exact?* The starter measures it. Each exchange moves its result towards that of another
/// member, so the range of its results in the last kWatchedRounds shows how much members still
/// disagree. That does not show amounts that a restart or a partition has destroyed. But every
/// exchange also moves the instances, whose right mean is known: 1 / (members in the view). So
/// they serve as a checksum. The run is refused if an instance, or the size of the view, is off
/// by more than kDisturbanceMax. A count by averaging runs beside push-sum and extrema, and shows
/// whether they could reach all members. These two add the error of their method.
///
/// *What can a liar do?* Change the answer in any way, because the values have no signatures.
/// To us it can cause at most kAggregateRunsMax runs with one datagram per round each.
///
/// A machine (protocol/machine.hpp).
class Aggregates {
public:
    using Step = wire::AggregateStep;
    using Method = Step::Method;
    using Of = Step::Of;

    struct Send {
        MemberId to;
        Step step;
    };
    /// The result of a run that we started.
    struct Estimate {
        std::uint64_t run = 0;
        std::optional<double> value;  ///< Nothing: no participant has the number.
        /// The truth is within `value` * (1 +- `error`) in at least 95 of 100 runs.
        double error = 0;
        std::uint32_t rounds = 0;
        std::optional<double> contributors;  ///< Estimated number of members that have it.
        std::optional<Refusal> refusal;      ///< The run was disturbed, and has no value.
    };
    using Action = std::variant<Send, Estimate>;
    /// Returns our own number; nothing if we have none under that key.
    using ValueOf = std::function<std::optional<double>(std::string_view key)>;

    struct Counters {
        std::uint64_t begun = 0;   ///< Runs that we started.
        std::uint64_t joined = 0;  ///< Runs of others that we joined.
        std::uint64_t steps_sent = 0;
        std::uint64_t passed_over = 0;  ///< Steps of runs that we did not join.
        std::uint64_t dropped = 0;      ///< Steps that contradict their run.
        std::uint64_t given_up = 0;     ///< Exchanges whose partner did not reply.
    };

    /// Average number of members that begin an instance of a count, in addition to the starter.
    static constexpr double kStarters = 3;
    /// A member still answers others for this many rounds after the end.
    static constexpr std::uint32_t kLinger = 10;
    /// How often an exchange is offered to one partner. It is high because a member that gives up
    /// does not know if the other moved its half. With 10% of datagrams lost, one exchange in 16
    /// million gets no reply. Exchanges with a dead partner end when its death is known.
    static constexpr std::uint32_t kOffersMax = 10;

    /// The starter compares its results of so many last rounds. With 10% loss, it completes no
    /// exchange in these in one run of a million.
    static constexpr std::uint32_t kWatchedRounds = 6;
    /// The share of members, or of an instance, that a run may gain or lose. Up to 200 members, one
    /// member is more than this. Larger overlays get a value although single members come and go.
    static constexpr double kDisturbanceMax = 0.005;

    /// `round`: duration of a round, above most round trips. `peers` must outlive this object.
    Aggregates(MemberId self, const Peers& peers, Duration round, ValueOf value_of,
               std::uint64_t seed);

    /// Refused: a question that the method cannot answer, or kAggregateRunsMax runs.
    Outcome<std::uint64_t> begin(Instant now, Method method, Of of, std::string key);

    void handle(Instant now, MemberId from, const Step& step);
    void peer_left(MemberId member);

    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::size_t run_count() const { return runs_.size(); }
    void check_invariants() const;

    /// The number of rounds that a run of this method takes with `members` members.
    static std::uint32_t rounds_for(Method method, std::size_t members);

private:
    /// The largest or smallest value: merging is idempotent, as with minima.
    struct Extreme {
        std::optional<double> value;
    };
    /// The smallest and the largest of some numbers.
    struct Range {
        double low = std::numeric_limits<double>::infinity();
        double high = -std::numeric_limits<double>::infinity();

        void add(double number) {
            low = std::min(low, number);
            high = std::max(high, number);
        }
    };
    struct Run {
        Step about;  ///< The fields that all our steps share; no amounts.
        std::uint32_t round = 0;
        Instant next{};
        std::variant<Averaging, PushSum, Extrema, Extreme> state;
        std::uint32_t offers = 0;  ///< Offers sent in the open exchange.
        bool is_told = false;
        Range members{};  ///< Of the starter: sizes of the view during the run.
        Range results{};  ///< Of the starter: its results in the last kWatchedRounds.
    };
    /// Starter and number.
    using RunId = std::pair<MemberId, std::uint64_t>;

    [[nodiscard]] Run make_run(Instant now, const Step& about);
    void set_next(Instant now, Run& run);
    Run* join(Instant now, const Step& step);
    void turn(Instant now, Run& run);
    void send_step(MemberId to, const Run& run, Step::Part part, Step step);

    void turn(Run& run, Averaging& averaging);
    template <typename State>
    void turn(Run& run, State& state);
    void take(Run& run, Averaging& averaging, MemberId from, const Step& step);
    void take(Run& run, PushSum& sum, MemberId from, const Step& step);
    void take(Run& run, Extrema& extrema, MemberId from, const Step& step);
    void take(Run& run, Extreme& extreme, MemberId from, const Step& step);
    void decline(MemberId from, const Step& step);

    void watch(Run& run) const;
    void tell(Run& run);
    [[nodiscard]] static Estimate result_of(const Run& run);
    static void estimate(const Run& run, const Averaging& averaging, Estimate& told);
    static void estimate(const Run& run, const PushSum& sum, Estimate& told);
    [[nodiscard]] std::optional<MemberId> pick();

    MemberId self_;
    const Peers& peers_;
    Duration round_;
    ValueOf value_of_;
    Random random_;
    std::map<RunId, Run> runs_;
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
