#include "protocol/coordinates/paths.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/random_times.hpp"

namespace grapevine::protocol {
namespace {

constexpr std::uint8_t kBadToBlame = 2;
constexpr std::uint8_t kGoodToClear = 2;
/// Between two examinations of a member in trouble, and after the first bad one.
constexpr Duration kInterval = std::chrono::seconds(5);
constexpr Duration kSecondOpinion = std::chrono::seconds(1);
/// Packets and relayed answers that are older than this do not count. Several intervals, because
/// the other side examines us as often as we examine it.
constexpr Duration kEvidenceLife = std::chrono::seconds(30);
/// A dead member may still send packets for this long, until its refutation arrives.
constexpr Duration kAfterlife = std::chrono::seconds(3);

bool is_recent(Instant now, Instant what, Duration life) {
    return what != kNever && now - what < life;
}

}  // namespace

std::string_view to_string(Path path) {
    return kPathNames.at(static_cast<std::size_t>(path));
}

Paths::Paths(MemberId self, const ProtocolConfig& config, const Peers& peers, std::uint64_t seed)
    : self_(self), peers_(peers), random_(seed) {
    configure(config);
}

void Paths::configure(const ProtocolConfig& config) {
    gap_ = config.ping_timeout / 2;
    patience_ = config.ping_timeout;
    lateness_max_ = config.lateness_max;
}

// -- The table -----------------------------------------------------------------------------------

Paths::Entry& Paths::entry(Instant now, MemberId member) {
    // If the table is full, healthy entries are removed before those in trouble, and old ones
    // before new ones.
    Entry& known = entries_.open(member, [](const Entry& candidate) {
        return std::pair(!candidate.is_healthy(), candidate.touched);
    });
    known.touched = now;
    return known;
}

Paths::Known Paths::of(Instant now, MemberId member) const {
    const Entry* known = entries_.find(member);
    if (known == nullptr) return {};
    const bool is_examined = !known->is_gone && known->checked != Instant{};
    if (!is_examined) return {known->path, known->path, known->checked};
    return {known->path, known->bad == 0 ? Path::both : trouble_of(now, *known), known->checked};
}

std::vector<MemberId> Paths::troubled() const {
    std::vector<MemberId> members;
    for (const Entry& known : entries_) {
        if (known.path == Path::both || known.path == Path::unknown) continue;
        if (known.is_gone && known.path == Path::none) continue;
        members.push_back(known.member);
    }
    return members;
}

// -- Evidence ------------------------------------------------------------------------------------

void Paths::heard(Instant now, MemberId member) {
    Entry* known = entries_.find(member);
    if (known == nullptr) return;
    // For a dead member, `since` is the time of the first packet after its death.
    if (known->is_gone && !is_recent(now, known->heard, kEvidenceLife)) known->since = now;
    known->heard = now;
    known->touched = now;
    // For a living member, the next examination decides: if the link works again, it answers.
    if (known->is_gone && now - known->since > kAfterlife) change(*known, Path::in_only);
}

void Paths::answered(Instant now, MemberId member) {
    if (member == self_) return;
    good(now, entry(now, member));
}

void Paths::relayed(Instant now, MemberId member) {
    if (member == self_) return;
    Entry& known = entry(now, member);
    known.relayed = now;
    if (known.bad >= kBadToBlame) classify(now, known);
    if (known.due == kNever && !known.is_gone) examine(now, member, Duration::zero());
}

void Paths::missed(Instant now, MemberId member) {
    if (member == self_) return;
    Entry& known = entry(now, member);
    // Most likely it is dead, and `gone` is called before this examination.
    if (known.due != kNever || known.is_gone) return;
    known.due = now + kSecondOpinion;
    schedule(known);
}

void Paths::gone(Instant now, MemberId member) {
    std::erase_if(examinations_, [&](const Examination& one) { return one.member == member; });
    std::erase(waiting_, member);
    Entry& known = entry(now, member);
    known.is_gone = true;
    known.heard = kNever;
    known.due = kNever;
    known.path = Path::none;
    known.checked = now;
}

void Paths::forget(MemberId member) {
    std::erase_if(examinations_, [&](const Examination& one) { return one.member == member; });
    std::erase(waiting_, member);
    std::erase(near_, member);
    entries_.erase(member);
}

void Paths::good(Instant now, Entry& known) {
    if (known.is_gone) return;
    known.heard = now;
    known.bad = 0;
    known.checked = now;
    if (known.path == Path::unknown) {
        known.path = Path::both;
    } else if (known.path != Path::both && ++known.good >= kGoodToClear) {
        change(known, Path::both);
    }
    if (known.path == Path::both) {
        known.good = 0;
        known.due = kNever;
    } else {
        known.due = now + kSecondOpinion;
        schedule(known);
    }
}

Path Paths::trouble_of(Instant now, const Entry& known) {
    if (is_recent(now, known.heard, kEvidenceLife) && known.heard > known.since) {
        return Path::in_only;
    }
    if (is_recent(now, known.relayed, kEvidenceLife)) return Path::relayed;
    return Path::none;
}

void Paths::change(Entry& known, Path path) {
    if (known.path == path) return;
    known.path = path;
    ++counters_.changes;
    outbox_.push(Changed{known.member, path});
}

// -- Examinations --------------------------------------------------------------------------------

bool Paths::is_examining(MemberId member) const {
    const auto is_of = [&](const Examination& one) { return one.member == member; };
    return std::ranges::any_of(examinations_, is_of) || contains(waiting_, member);
}

void Paths::examine(Instant now, MemberId member, Duration age_max) {
    if (member == self_ || is_examining(member)) return;
    Entry& known = entry(now, member);
    if (known.is_gone) return;
    if (known.path != Path::unknown && now - known.checked < age_max) return;
    if (waiting_.size() >= kPathsMax) return;
    known.due = kNever;
    waiting_.push_back(member);
    begin_waiting(now);
}

void Paths::begin_waiting(Instant now) {
    while (!waiting_.empty() && examinations_.size() < kExaminationsMax) {
        const MemberId member = waiting_.front();
        waiting_.pop_front();
        begin(now, member);
    }
}

void Paths::begin(Instant now, MemberId member) {
    Examination examination;
    examination.member = member;
    examination.first = next_sequence_;
    examination.began = now;
    next_sequence_ += kSequencesEach;
    if (next_sequence_ >= kSequencesEnd) next_sequence_ = kSequencesFrom;
    ++counters_.examinations;
    send_next(now, examination);
    examinations_.push_back(examination);
}

void Paths::send_next(Instant now, Examination& examination) {
    const std::uint32_t at = examination.sent;
    examination.sent_at[at] = now;
    ++examination.sent;
    outbox_.push(
        SendProbe{examination.member, wire::Ping{ProbeSequence(examination.first + at), {}}});
    examination.due = now + (examination.sent == kPings ? patience_ : gap_);
    // Ask helpers only after the first ping had time for an answer: a good path costs one ping.
    if (at != 2 && at != 4) return;
    std::vector<MemberId> helpers;
    if (at == 2 && !near_.empty()) helpers = {near_[random_.below(near_.size())]};
    if (helpers.empty() || helpers.front() == examination.member) {
        helpers = peers_.pick(random_, 1, examination.member);
    }
    for (const MemberId helper : helpers) {
        const ProbeSequence sequence(examination.first + kPings + at);
        outbox_.push(SendProbe{helper, wire::PingReq{sequence, examination.member}});
    }
}

void Paths::finish_bad(Instant now, const Examination& examination) {
    ++counters_.examinations_bad;
    Entry& known = entry(now, examination.member);
    known.good = 0;
    known.checked = now;
    if (examination.is_relayed) known.relayed = now;
    if (known.bad == 0 && known.path != Path::in_only) known.since = examination.began;
    if (known.bad < kBadToBlame) ++known.bad;
    if (known.bad >= kBadToBlame) classify(now, known);
    // A random part, so that two members do not examine each other at the same time.
    const Duration pause = known.bad < kBadToBlame ? kSecondOpinion : kInterval;
    known.due = now + jittered(random_, pause);
    schedule(known);
}

void Paths::handle(Instant now, MemberId from, const ProbeMessage& message) {
    const auto* ack = std::get_if<wire::Ack>(&message);
    if (ack == nullptr) return;
    const std::uint32_t sequence = ack->sequence.value();
    const auto found = std::ranges::find_if(examinations_, [&](const Examination& one) {
        return sequence - one.first < kSequencesEach;
    });
    if (found == examinations_.end()) return;
    const std::uint32_t at = sequence - found->first;
    if (at >= kPings) {
        if (from != found->member) found->is_relayed = true;
        return;
    }
    if (from != found->member || at >= found->sent) return;
    outbox_.push(Measured{from, now - found->sent_at[at]});
    examinations_.erase(found);
    good(now, entry(now, from));
    begin_waiting(now);
}

// -- Timers --------------------------------------------------------------------------------------

void Paths::advance(Instant now) {
    for (std::size_t at = 0; at < examinations_.size();) {
        Examination& examination = examinations_[at];
        if (examination.due > now) {
            ++at;
            continue;
        }
        if (now - examination.due > lateness_max_) {
            // We were asleep, and the answers may wait in our socket.
            examination.sent = 0;
        }
        if (examination.sent < kPings) {
            send_next(now, examination);
            ++at;
            continue;
        }
        const Examination ended = examination;
        examinations_.erase(examinations_.begin() + static_cast<std::ptrdiff_t>(at));
        finish_bad(now, ended);
    }
    begin_waiting(now);
    if (now < next_due_) return;
    std::vector<MemberId> due;
    next_due_ = kNever;
    for (Entry& known : entries_) {
        if (known.due <= now) {
            due.push_back(known.member);
            known.due = now + kInterval;  // In case `waiting_` is full now.
        }
        next_due_ = std::min(next_due_, known.due);
    }
    for (const MemberId member : due) examine(now, member, Duration::zero());
}

Instant Paths::deadline() const {
    // At once: `forget` may have freed a place, but does not get the time.
    if (!waiting_.empty() && examinations_.size() < kExaminationsMax) return Instant{};
    Instant due = next_due_;
    for (const Examination& examination : examinations_) due = std::min(due, examination.due);
    return due;
}

void Paths::check_invariants() const {
    entries_.check_invariants();
    assert(examinations_.size() <= kExaminationsMax);
    for (const Entry& known : entries_) {
        assert(known.member != self_ && (known.due == kNever || known.due >= next_due_));
    }
}

}  // namespace grapevine::protocol
