#include "overlay/twins/twins.hpp"

#include <algorithm>
#include <utility>

#include "overlay/limits.hpp"

namespace grapevine::overlay {
namespace {

/// A twin may refute a few accusations before it hears of us, or yields.
constexpr std::uint32_t kTwinLead = 8;
/// Far more refutations than an earlier life is likely to have made.
constexpr std::uint32_t kLeap = 1024;
/// A judge that yields ends at once, so it cannot repeat a verdict that is lost.
constexpr int kVerdictCopies = 3;

/// Added to the age of an original. It exceeds every true age.
constexpr std::uint64_t kOriginalLeadMs = std::uint64_t{1} << 48U;

Incarnation raised_by(Incarnation incarnation, std::uint64_t count) {
    return Incarnation(static_cast<std::uint32_t>(
        std::min<std::uint64_t>(incarnation.value() + count, UINT32_MAX - 1)));
}

/// A copy meets its twin at its first contact. The original hears of the contest first, so it must
/// need more leaps even if it is only a little older.
int leaps_to_yield(Duration age) {
    constexpr Duration kFirstContact = std::chrono::seconds(3);
    if (age < kFirstContact) return 1;
    return age < Twins::kYoungAge ? 2 : Twins::kLeapsOfEstablished;
}

}  // namespace

Twins::Twins(const wire::MemberRecord& first, std::uint64_t seed)
    : boot_(first.boot), born_as_(first.incarnation), random_(seed) {}

Twins::Life& Twins::life_of(Instant now, Boot boot) {
    started_ = std::min(started_, now);
    if (lives_.size() == kTwinsMax && !lives_.contains(boot)) {
        lives_.erase(std::ranges::min_element(
            lives_, {}, [](const auto& entry) { return entry.second.first_heard; }));
    }
    return lives_.try_emplace(boot, Life{.first_heard = now}).first->second;
}

std::uint64_t Twins::age_ms(Instant now) const {
    return static_cast<std::uint64_t>((now - std::min(started_, now)) /
                                      std::chrono::milliseconds(1)) +
           (is_original_ ? kOriginalLeadMs : 0);
}

void Twins::note_old_disk(Instant now) {
    old_disk_at_ = now;
}

void Twins::hear_record(Instant now, const wire::MemberRecord& own,
                        const wire::MemberRecord& record) {
    if (record.boot == boot_ || yielded_to_ || own.leaving) return;
    Life& life = life_of(now, record.boot);
    if (life.highest && record.incarnation <= *life.highest) return;
    life.highest = record.incarnation;
    if (record.incarnation >= born_as_) note_old_disk(now);
    if (record.leaving) return;
    life.addresses = record.addresses;
    if (record.incarnation >= own.incarnation) contest(now, life, record.incarnation);
    // At our own addresses we would greet ourselves.
    if (record.addresses == own.addresses) return;
    life.greetings_left = kGreetings;
    life.greet_at = now;
}

void Twins::contest(Instant now, Life& life, Incarnation theirs) {
    // The first record may be the last one of a life that has ended.
    if (++life.refutations < 2) return;
    contested_by_ = {now, to_string(life.addresses.front())};
    if (life.leap && theirs > *life.leap) {
        if (++life.leaps_refuted >= leaps_to_yield(life.first_heard - started_) +
                                        (is_original_ ? kLeapsOfEstablished : 0)) {
            yielded_to_ = contested_by_;
            return;
        }
    }
    const Incarnation above = raised_by(theirs, kLeap);
    life.leap = above.next();
    outbox_.push(Outrank{above});
}

void Twins::hear_hello(Instant now, const wire::MemberRecord& own, const Endpoint& from,
                       Boot boot) {
    if (!yielded_to_ && !own.leaving) greet(now, own, {from, boot, {}});
}

void Twins::greet(Instant now, const wire::MemberRecord& own, Greet greet) {
    if (now >= nonce_until_) {
        nonce_ = random_.next() | 1U;
        nonce_until_ = now + kNonceLife;
    }
    greet.greeting.nonce = nonce_;
    greet.greeting.age_ms = age_ms(now);
    greet.greeting.incarnation = own.incarnation;
    outbox_.push(greet);
}

void Twins::hear_greeting(Instant now, const wire::MemberRecord& own, const Endpoint& from,
                          Boot boot, const wire::native::Greeting& greeting) {
    if (yielded_to_ || own.leaving) return;
    const bool is_fresh = now < nonce_until_ && greeting.echo == nonce_;
    const bool is_judge = boot_ < boot;
    if (!is_judge && greeting.verdict != Verdict::none) {
        // A verdict is never answered, so every exchange ends.
        if (!is_fresh) return;
        const Verdict ours = greeting.verdict == Verdict::sender_keeps ? Verdict::receiver_keeps
                                                                       : Verdict::sender_keeps;
        return obey(now, own, from, life_of(now, boot), ours, greeting.incarnation);
    }
    if (!is_judge || !is_fresh) return greet(now, own, {from, boot, {.echo = greeting.nonce}});
    Life& life = life_of(now, boot);
    Verdict verdict = life.verdict;
    if (verdict == Verdict::none)
        verdict = age_ms(now) >= greeting.age_ms ? Verdict::sender_keeps : Verdict::receiver_keeps;
    for (int copy = 0; copy < (verdict == Verdict::sender_keeps ? 1 : kVerdictCopies); ++copy)
        greet(now, own, {from, boot, {.echo = greeting.nonce, .verdict = verdict}});
    obey(now, own, from, life, verdict, greeting.incarnation);
}

void Twins::obey(Instant now, const wire::MemberRecord& own, const Endpoint& twin, Life& life,
                 Verdict verdict, Incarnation theirs) {
    const bool is_first = std::exchange(life.verdict, verdict) == Verdict::none;
    if (verdict == Verdict::receiver_keeps) {
        yielded_to_ = {now, to_string(twin)};
        return;
    }
    kept_from_ = {now, to_string(twin)};
    if (is_first || theirs >= own.incarnation) outbox_.push(Outrank{raised_by(theirs, kTwinLead)});
}

void Twins::advance(Instant now, const wire::MemberRecord& own) {
    started_ = std::min(started_, now);
    for (auto& [boot, life] : lives_) {
        if (now < life.greet_at) continue;
        life.greet_at = --life.greetings_left > 0 ? now + kGreetingPause : kNever;
        if (yielded_to_ || own.leaving) continue;
        for (const Endpoint& address : life.addresses) greet(now, own, {address, boot, {}});
    }
}

Instant Twins::deadline() const {
    Instant next = kNever;
    for (const auto& [boot, life] : lives_) next = std::min(next, life.greet_at);
    return next;
}

}  // namespace grapevine::overlay
