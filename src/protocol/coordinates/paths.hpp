#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/limits.hpp"
#include "protocol/member_table.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"

namespace grapevine::protocol {

/// How a member and we reach each other. The numbers are sent in messages (query/reachability.hpp).
enum class Path : std::uint8_t {
    unknown = 0,   ///< Never tried from here.
    both = 1,      ///< It answers us.
    in_only = 2,   ///< We receive its packets, but it does not answer our pings.
    out_only = 3,  ///< It receives our packets, but we receive none of its. See below.
    relayed = 4,   ///< It answers helpers, but never us.
    none = 5,      ///< We receive nothing from it, directly or through helpers.
};
inline constexpr std::array<std::string_view, 6> kPathNames = {"unknown",  "both",    "in only",
                                                               "out only", "relayed", "none"};
std::string_view to_string(Path path);

/// Finds out how each member can be reached. So a blocked port, a NAT or a one-way link is
/// shown as such, and not as a member that leaves and returns again and again.
///
/// The problem: a detector asks "is it alive?", and an answer through another member is good
/// enough for it. So nobody learns that two hosts cannot reach each other until an application
/// fails. The idea: each relayed answer is a hint. The member is then *examined*:
///
///     ping .. ping .. ping .. (up to 8, half a ping timeout apart)      no ack: a bad examination
///       ping-req through a near helper, and through a random one        ack of a helper: relayed
///     an ack to any of the pings ends it at once: a good examination
///
/// Two bad examinations in a row change the path. Two good ones (or direct answers in the
/// rounds of the detector) change it back. Until then, a member in trouble is examined every 5
/// s. Why up to 8 pings? If 30% of the datagrams are lost in each direction, one of two pings
/// gets no answer; all eight get none in one of 220 examinations, and in two examinations in a
/// row in one of 48,000.
///
/// The kind of trouble: *in only*, if the member has sent us something since the trouble began;
/// *relayed*, if it answered helpers; otherwise *none*, and it is soon dead. We cannot know
/// that a member hears us if we do not hear it. So *out only* is never reported here; a third
/// member that hears both can conclude it (query/reachability.hpp). A member that we believe
/// dead but still hear is *in only* too.
///
/// It reports and decides nothing: `Membership` handles suspicion and death. A machine
/// (protocol/machine.hpp). Its probes have their own sequences (`is_ours`), so the node can
/// distinguish their answers from the detector's. Memory: kPathsMax entries of 72 bytes, the
/// healthy one that was used longest ago is removed first; kExaminationsMax examinations at once.
class Paths {
public:
    /// Our sequences have bit 30 set, and bits 28, 29 and 31 clear: see ring_sequence.hpp.
    static constexpr std::uint32_t kSequencesFrom = 0x4000'0000;
    static constexpr std::uint32_t kSequencesEnd = 0x5000'0000;
    static bool is_ours(ProbeSequence sequence) {
        return sequence.value() >= kSequencesFrom && sequence.value() < kSequencesEnd;
    }

    struct SendProbe {
        MemberId to;
        ProbeMessage message;  ///< A ping (the node fills in its summary) or a ping-req.
    };
    /// It answered a ping of ours directly.
    struct Measured {
        MemberId member;
        Duration round_trip{};
    };
    /// Not reported if the first known path of a member is `both`.
    struct Changed {
        MemberId member;
        Path path;
    };
    using Action = std::variant<SendProbe, Measured, Changed>;

    struct Counters {
        std::uint64_t examinations = 0;
        std::uint64_t examinations_bad = 0;
        std::uint64_t changes = 0;
    };

    struct Known {
        Path path = Path::unknown;
        /// The result of the last examination; `path` changes only after a second one.
        Path latest = Path::unknown;
        Instant checked{};  ///< The time of the last result.
    };

    Paths(MemberId self, const ProtocolConfig& config, const Peers& peers, std::uint64_t seed);

    /// Call this for each authenticated packet of `member`.
    void heard(Instant now, MemberId member);
    /// The detector got an answer: from the member itself, or through a helper.
    void answered(Instant now, MemberId member);
    void relayed(Instant now, MemberId member);
    /// The detector got no answer, not even through helpers.
    void missed(Instant now, MemberId member);
    /// The member died or left. Call `forget` when it has returned, or is forgotten.
    void gone(Instant now, MemberId member);
    void forget(MemberId member);

    /// Acks and nacks with a sequence of ours; others are ignored.
    void handle(Instant now, MemberId from, const ProbeMessage& message);

    /// Examines `member` now, unless it was checked within `age_max` or already waits.
    void examine(Instant now, MemberId member, Duration age_max);
    /// Whether an examination of `member` is running or waiting.
    [[nodiscard]] bool is_examining(MemberId member) const;
    /// Sets the preferred helpers: members near us. One of the two helpers is still random.
    void prefer(std::vector<MemberId> near) { near_ = std::move(near); }

    void configure(const ProtocolConfig& config);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] Known of(Instant now, MemberId member) const;
    /// The maximum duration of an examination.
    [[nodiscard]] Duration examination_time() const { return (kPings - 1) * gap_ + patience_; }
    /// Members whose path is known and not `both`, ascending. Dead members are included only if we
    /// still receive their packets.
    [[nodiscard]] std::vector<MemberId> troubled() const;
    [[nodiscard]] const Counters& counters() const { return counters_; }
    void check_invariants() const;

private:
    static constexpr std::uint32_t kPings = 8;
    /// Sequences of one examination: its pings, then its ping-reqs.
    static constexpr std::uint32_t kSequencesEach = 16;

    struct Entry {
        MemberId member;
        Instant touched{};
        Instant heard = kNever;
        Instant relayed = kNever;
        Instant checked{};
        Instant
            since{};  ///< Begin of the first bad examination; after its death: of its new packets.
        Instant due = kNever;  ///< Next examination.
        Path path = Path::unknown;
        std::uint8_t bad = 0;   ///< Bad examinations in a row.
        std::uint8_t good = 0;  ///< Good ones in a row.
        bool is_gone = false;

        [[nodiscard]] bool is_healthy() const { return path == Path::both && bad == 0; }
    };
    struct Examination {
        MemberId member;
        std::uint32_t first = 0;  ///< Sequence of its first ping.
        std::uint32_t sent = 0;
        std::array<Instant, kPings> sent_at{};
        Instant began{};
        Instant due{};
        bool is_relayed = false;
    };

    Entry& entry(Instant now, MemberId member);
    void begin(Instant now, MemberId member);
    void begin_waiting(Instant now);
    void send_next(Instant now, Examination& examination);
    void finish_bad(Instant now, const Examination& examination);
    void good(Instant now, Entry& entry);
    [[nodiscard]] static Path trouble_of(Instant now, const Entry& entry);
    void classify(Instant now, Entry& known) { change(known, trouble_of(now, known)); }
    void change(Entry& entry, Path path);
    void schedule(const Entry& known) { next_due_ = std::min(next_due_, known.due); }

    const MemberId self_;
    Duration gap_{};
    Duration patience_{};
    Duration lateness_max_{};
    const Peers& peers_;
    Random random_;
    MemberTable<Entry, kPathsMax> entries_;
    std::vector<Examination> examinations_;
    std::deque<MemberId> waiting_;  ///< At most kPathsMax; further ones are ignored.
    std::vector<MemberId> near_;
    Instant next_due_ = kNever;  ///< The earliest `due` of all entries, or earlier.
    std::uint32_t next_sequence_ = kSequencesFrom;
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
