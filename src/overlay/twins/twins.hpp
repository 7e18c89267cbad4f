#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "wire/messages.hpp"
#include "wire/native/greeting.hpp"

namespace grapevine::overlay {

/// Finds *twins*: other daemons that run with our identity, from a copy of the same state folder.
/// Of two twins, the one that started later yields, unless only that one is `set_original`.
///
/// A record or a hello of our identity with another boot proves nothing: it may be of an earlier
/// life, late or replayed. There are two proofs that the other life goes on:
///
/// * It echoes our nonce in a greeting. Then the twin with the lower boot judges, so that the two
///   cannot decide differently. It compares their ages, because the clock of a copy is often wrong.
/// * It answers no greeting (it is out of reach), but refutes us again and
///   again through other members. Then our incarnation leaps beyond what an earlier life has
///   reached, and it refutes that too. Such a twin cannot be told to yield, so we do.
///
/// It also notices that we run from an old copy, and that another member has a twin.
/// A machine (protocol/machine.hpp). Holds at most kTwinsMax lives.
class Twins {
public:
    static constexpr Duration kGreetingPause = std::chrono::milliseconds(250);
    /// For each sign of another life.
    static constexpr int kGreetings = 4;
    /// Longer than any round trip.
    static constexpr Duration kNonceLife = std::chrono::seconds(5);
    /// A life that meets a twin later than this is probably the original. It yields only when
    /// kLeapsOfEstablished leaps were refuted, so that a copy that is out of reach yields first.
    static constexpr Duration kYoungAge = std::chrono::minutes(1);
    static constexpr int kLeapsOfEstablished = 3;

    /// Sign this, and send it to that life.
    struct Greet {
        Endpoint to;
        Boot boot;
        wire::native::Greeting greeting;
    };
    /// Raise our incarnation above this one, and show the members that we are the one to talk to.
    struct Outrank {
        Incarnation above;
    };
    using Action = std::variant<Greet, Outrank>;

    /// The latest of its kind.
    struct Finding {
        Instant at{};
        std::string where;  ///< An address of the twin, or the name of the other member.
    };

    /// `first`: our record at the start of this life.
    Twins(const wire::MemberRecord& first, std::uint64_t seed);

    // In all of these, `own` is our present record.
    /// A signed record of our identity, before the membership gets it.
    void hear_record(Instant now, const wire::MemberRecord& own, const wire::MemberRecord& record);
    /// A hello in our name. Causes one greeting, which is smaller.
    void hear_hello(Instant now, const wire::MemberRecord& own, const Endpoint& from, Boot boot);
    /// Its signature has been checked.
    void hear_greeting(Instant now, const wire::MemberRecord& own, const Endpoint& from, Boot boot,
                       const wire::native::Greeting& greeting);
    /// There is a sign that we are no copy: see `Home`.
    void set_original(bool is_original) { is_original_ = is_original; }
    /// Other members hold more of our past than our disk does.
    void note_old_disk(Instant now);
    /// A life of this member has come back after a later one.
    void note_twins_of(Instant now, const std::string& name) { of_other_ = {now, name}; }
    /// The first call begins this life.
    void advance(Instant now, const wire::MemberRecord& own);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

    /// The twin to which we have left the identity. Nothing may be sent in its name any more.
    [[nodiscard]] const std::optional<Finding>& yielded_to() const { return yielded_to_; }
    /// A twin that has left the identity to us.
    [[nodiscard]] const std::optional<Finding>& kept_from() const { return kept_from_; }
    /// A life that keeps refuting us, while nothing is decided.
    [[nodiscard]] const std::optional<Finding>& contested_by() const { return contested_by_; }
    [[nodiscard]] const std::optional<Finding>& of_other() const { return of_other_; }
    /// When it was last seen that another life has got further than our disk.
    [[nodiscard]] std::optional<Instant> old_disk_at() const { return old_disk_at_; }

private:
    using Verdict = wire::native::Greeting::Verdict;
    struct Life {
        Instant first_heard{};
        std::vector<Endpoint> addresses{};
        std::optional<Incarnation> highest{};
        int greetings_left = 0;
        Instant greet_at = kNever;
        int refutations = 0;
        std::optional<Incarnation> leap{};  ///< Ours, after the last leap.
        int leaps_refuted = 0;
        Verdict verdict = Verdict::none;  ///< As we would send it.
    };

    Life& life_of(Instant now, Boot boot);
    void contest(Instant now, Life& life, Incarnation theirs);
    void greet(Instant now, const wire::MemberRecord& own, Greet greet);
    void obey(Instant now, const wire::MemberRecord& own, const Endpoint& twin, Life& life,
              Verdict verdict, Incarnation theirs);
    [[nodiscard]] std::uint64_t age_ms(Instant now) const;

    bool is_original_ = false;
    Boot boot_;
    Incarnation born_as_;
    Random random_;
    Instant started_ = kNever;
    std::uint64_t nonce_ = 0;
    Instant nonce_until_{};
    std::map<Boot, Life> lives_;
    std::optional<Finding> yielded_to_;
    std::optional<Finding> kept_from_;
    std::optional<Finding> contested_by_;
    std::optional<Finding> of_other_;
    std::optional<Instant> old_disk_at_;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::overlay
