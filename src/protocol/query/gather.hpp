#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "protocol/limits.hpp"
#include "protocol/query/kinds.hpp"
#include "protocol/query/neighbour_table.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Asks other members a question and collects their answers. Passes the questions of others to
/// the code that knows the answer.
///
/// The problem: to show a whole overlay (the path of an event, who reaches whom), a member must
/// ask all others, over datagrams that get lost, without too many answers at once, and without
/// waiting for members that will never answer. The idea is the simplest one that limits both
/// sides:
///
///     asker                                           the one who is asked
///     ask ------- question(number, kind, body) ------> Asked, if this number is new from it
///      |  silent: again after 300 ms, 600, ... 2.4 s    |
///      |<--------- answer part(number, 0 of n) ---------+- answer(...)
///      |  the question, again, for parts 1 to n - 1 ---->|
///      |<--------- answer parts -------------------------+
///      |  a part is lost: the question, for that part -->| the same bytes
///     Gathered at the deadline, or when nobody is left to wait for
///
/// *Pace.* The asker determines the rate: it asks for at most kGatherBurst parts per kPace,
/// over all questions, first and repeated ones. So 10,000 members are asked in six seconds, and
/// at most 1.6 MB/s arrive, however long the answers are. A *small* question, which fits one
/// burst, requests its first parts at once, within kUnpacedBurst and kUnpacedPerSecond. So it
/// takes one round trip, also while a question to all members is being sent.
///
/// *Once.* The number is random, so that an asker that was restarted does not get the answer to
/// an earlier question. The other side keeps the number and its answer until it gets no
/// repetition for `kHeldLife`. A repeated question gets the same bytes, so that parts always
/// fit together.
///
/// *Silence.* A member that does not answer is reported as silent: at the deadline, or at once
/// if it is not in the view. A question of an unknown kind gets no answer, because no code
/// calls `answer` for it.
///
/// *What can a liar do?* An answer counts only from the member that was asked, and only once. A
/// flood of questions costs the sender its own allowance of kAnswerPartsPerSecond, and us one
/// table entry (kHeldQuestionsMax, the oldest makes room). Answers above kGatherBytesMax are
/// dropped, and their sender is reported as silent.
///
/// *When are answers reported?* All at the end, or each when it arrives; then it is not kept.
///
/// A machine (protocol/machine.hpp).
class Gather {
public:
    struct Send {
        MemberId to;
        wire::Section section;  ///< Question or AnswerPart.
    };
    /// A question from `from`, which can be this member. Reported once per question, even if it is
    /// repeated. Answer it by `answer`, now or later, or not at all.
    struct Asked {
        MemberId from;
        std::uint64_t number = 0;
        std::uint8_t kind = 0;
        Bytes body;
    };
    struct Answer {
        MemberId member;
        Bytes body;
        /// Time from the question to the first part of its answer, and when that arrived. No round
        /// trip if the question was repeated: we cannot know which one was answered.
        std::optional<Duration> round_trip;
        Instant answered_at{};
    };
    enum class Telling : std::uint8_t { at_the_end, as_they_come };
    /// One answer to a question whose answers are reported as they arrive.
    struct Answered {
        std::uint64_t number = 0;
        std::uint8_t kind = 0;
        Answer answer;
    };
    /// The end of a question that we asked: each member that was asked is in one of the lists, by
    /// id, or was reported by `Answered`.
    struct Gathered {
        std::uint64_t number = 0;
        std::uint8_t kind = 0;
        std::vector<Answer> answers;
        std::vector<MemberId> silent;
    };
    using Action = std::variant<Send, Asked, Answered, Gathered>;

    struct Counters {
        std::uint64_t asked = 0;          ///< Questions sent, without repeated ones.
        std::uint64_t repeated = 0;       ///< Questions sent again.
        std::uint64_t answered = 0;       ///< Complete answers received.
        std::uint64_t silent = 0;         ///< Members reported as silent.
        std::uint64_t questions = 0;      ///< Questions received, with repeated ones.
        std::uint64_t parts_sent = 0;     ///< Of our answers.
        std::uint64_t dropped_stray = 0;  ///< Parts that belong to no question of ours.
        std::uint64_t dropped_full = 0;   ///< Parts for which there was no room.
        std::uint64_t refused_rate = 0;   ///< Questions refused because the asker sends too many.
        std::uint64_t displaced = 0;      ///< Questions and answers removed to make room.
    };

    /// The time between two bursts of questions.
    static constexpr Duration kPace = std::chrono::milliseconds(10);
    /// A question is repeated after this time without an answer. It is above the round trips on
    /// Earth, so that a member is not asked twice only because it is far away.
    static constexpr Duration kRetryFirst = std::chrono::milliseconds(300);
    /// After this many questions the pause doubles each time, up to kRetryMax. If 10% of datagrams
    /// are lost, three questions 300 ms apart fail for one member in 150, five for one in 4,000.
    static constexpr std::uint32_t kRetriesEven = 4;
    static constexpr Duration kRetryMax = std::chrono::milliseconds(2400);
    /// The pause for further parts, if the round trip of the member is known: three round trips,
    /// but at least this.
    static constexpr Duration kRetryPartMin = std::chrono::milliseconds(60);
    /// The longest time that a question can be open; longer deadlines are shortened to it.
    static constexpr Duration kPatienceMax = std::chrono::minutes(2);
    /// How long we keep questions of others, and our answers, after the last repetition: more than
    /// ten pauses between two repetitions.
    static constexpr Duration kHeldLife = std::chrono::seconds(30);
    static_assert(kHeldLife > 10 * kRetryMax);

    Gather(MemberId self, std::uint64_t seed);

    /// Asks each of `targets` (a member listed twice is asked once; this member can be listed).
    /// Ends with `Gathered`, which has the returned number, at `deadline` at the latest. Refused,
    /// without a change: no room in kGathersMax, more than kMembersMax targets, a body above
    /// kQuestionBytesMax.
    Outcome<std::uint64_t> ask(Instant now, const std::vector<MemberId>& targets, QuestionKind kind,
                               Bytes body, Instant deadline, Telling telling = Telling::at_the_end);

    /// These targets of an open question are on the host's own networks. Of such members, at most
    /// `room` are asked within NeighbourTable::kEntryLife, over all questions.
    void limit_neighbours(std::uint64_t number, const std::vector<MemberId>& neighbours,
                          std::size_t room);

    /// Ends a question whose answer is no longer needed, without a report. Does nothing if the
    /// question is not open.
    void cancel(std::uint64_t number);

    /// Answers an `Asked`; at most kAnswerBytesMax. Does nothing if the question was removed or
    /// answered already.
    void answer(Instant now, MemberId to, std::uint64_t number, Bytes body);

    void handle(Instant now, MemberId from, const wire::Question& question);
    void handle(Instant now, MemberId from, const wire::AnswerPart& part);

    /// Stop waiting for `member`: it is dead, has left or is not known.
    void peer_left(Instant now, MemberId member);

    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::size_t open_count() const { return open_.size(); }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    /// A member that was asked, has not answered completely, and was not given up.
    struct Target {
        Instant due{};  ///< When it is asked (again); kNever for ourselves.
        Instant asked_at{};
        Duration retry = kRetryFirst;
        std::uint32_t attempts = 0;
        std::vector<Bytes> parts;  ///< Empty before the first.
        std::size_t parts_here = 0;
        std::size_t next = 0;  ///< Parts before it were requested in this round.
        std::size_t bytes = 0;
        std::optional<Duration> round_trip;
        /// Of the first request for further parts. It stands in if the question was repeated.
        std::optional<Duration> part_trip;
        std::uint32_t attempts_to_answer = 0;
        Instant answered_at{};
        bool is_neighbour = false;
    };
    /// A question that we asked.
    struct Open {
        std::uint8_t kind = 0;
        Telling telling = Telling::at_the_end;
        Bytes body;
        Instant deadline{};
        std::map<MemberId, Target> waiting;
        std::map<MemberId, Answer> answers;
        std::set<MemberId> silent;
    };
    using Questions = std::map<std::uint64_t, Open>;
    /// A question of another member.
    struct Held {
        Instant since{};
        bool is_answered = false;
        Bytes body;
        std::uint64_t parts = 0;  ///< Parts that were requested before the answer existed.
    };
    using HeldKey = std::pair<MemberId, std::uint64_t>;

    [[nodiscard]] bool has_room_for(std::size_t target_count) const;
    void put_unpaced(Instant now, std::uint64_t number);
    std::size_t put(Instant now, std::uint64_t number, Open& question, MemberId member,
                    std::size_t room);
    static std::uint64_t pick_parts(Target& target, std::size_t room);
    void set_due(std::uint64_t number, MemberId member, Target& target, Instant due);
    /// False if the part contained nothing new.
    bool take_part(Instant now, Target& target, const wire::AnswerPart& part);
    void complete(Instant now, Questions::iterator question, MemberId member, Bytes body);
    void drop_target(std::uint64_t number, Open& question, MemberId member);
    bool finish_if_done(Questions::iterator question);
    void finish(Questions::iterator question);

    void tell(Instant now, MemberId to, std::uint64_t number, const Held& held,
              std::uint64_t parts);
    void remember(Instant now, std::pair<const HeldKey, Held>& held);
    void make_room();
    void forget_held(std::map<HeldKey, Held>::iterator held);
    /// Takes up to `wanted` units from the allowance of `asker`, and returns how many it took.
    std::size_t spend(Instant now, MemberId asker, std::size_t wanted);

    MemberId self_;
    Random random_;

    Questions open_;
    std::set<std::tuple<Instant, std::uint64_t, MemberId>> due_;
    Instant burst_at_{};  ///< No burst is sent before this time.
    TokenBucket unpaced_{kUnpacedPerSecond, kUnpacedBurst};
    NeighbourTable neighbours_;
    std::size_t gathered_bytes_ = 0;

    std::map<HeldKey, Held> held_;
    std::set<std::pair<Instant, HeldKey>> held_order_;
    std::size_t held_bytes_ = 0;
    /// When the allowance of each asker is full again. Askers with a full one are not listed.
    std::map<MemberId, Instant> spent_until_;

    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
