#include "protocol/aggregate/astrolabe.hpp"

#include <algorithm>
#include <cassert>
#include <tuple>
#include <utility>

#include "base/checksum.hpp"
#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

Astrolabe::Astrolabe(MemberId self, Config config, Evaluate evaluate, std::uint64_t seed)
    : self_(self), config_(std::move(config)), evaluate_(std::move(evaluate)), random_(seed) {
    assert(!config_.path.empty() && config_.path.size() <= kLevelsMax);
    assert(std::ranges::none_of(config_.path, &std::string::empty));
    assert(config_.representatives >= 1);
    tables_.resize(config_.path.size());
    issue(Instant{});
}

void Astrolabe::set_attributes(Instant now, Bytes attributes) {
    assert(attributes.size() <= kAttributesBytesMax);
    attributes_ = std::move(attributes);
    is_changed_ = true;
    issue(now);
}

std::uint64_t Astrolabe::clock(Instant now) const {
    const Duration since = now.time_since_epoch() + config_.clock_zero;
    return static_cast<std::uint64_t>(std::max<Duration::rep>(since.count(), 0));
}

/// True if the row is so old that the zone or host must have disappeared.
bool Astrolabe::is_over(Instant now, std::size_t level, const ZoneRow& row) const {
    const auto height = static_cast<std::int64_t>(depth() - level + 1);
    const Duration life = config_.round * config_.fail_rounds * height;
    return row.issue.newest + static_cast<std::uint64_t>(life.count()) <= clock(now);
}

/// Issues our own row again. Its time grows even if the clock does not.
void Astrolabe::issue(Instant now) {
    last_issue_ = std::max(last_issue_ + 1, clock(now));
    if (std::exchange(is_changed_, false)) last_change_ = last_issue_;
    rounds_until_refresh_ = config_.refresh_rounds;
    ZoneRow row{own_name(depth()), {last_issue_, last_change_}, attributes_, 1, {self_}};
    at(depth())[row.name] = std::make_shared<const ZoneRow>(row);
    summarise(depth());
}

Duration Astrolabe::age(Instant now, const ZoneRow& row) const {
    const std::uint64_t here = clock(now);
    return Duration(static_cast<Duration::rep>(here - std::min(here, row.issue.newest)));
}

// -- The census --

void Astrolabe::set_census(Instant now, Census census) {
    assert(census.size() == depth());
    if (census == census_ || GV_MUTANT(ignore_the_census)) return;
    census_ = std::move(census);
    // Our own summary may now be better than the one that we took from a sibling.
    stale_from_ = depth();
    hurry_until_ = now + kHurryMax;
    if (has_surplus()) next_hurried_ = now;
}

/// Empty without a census.
const std::vector<MemberId>& Astrolabe::living(std::size_t level, const std::string& name) const {
    static const std::vector<MemberId> none;
    if (census_.empty()) return none;
    const auto found = census_[level - 1].find(name);
    return found == census_[level - 1].end() ? none : found->second;
}

bool Astrolabe::is_gone(std::size_t level, const std::string& name) const {
    if (GV_MUTANT(keep_dead_zones) && level < depth()) return false;
    return !census_.empty() && living(level, name).empty();
}

/// The representatives of a row that live in its zone.
std::vector<MemberId> Astrolabe::contacts(std::size_t level, const ZoneRow& row) const {
    std::vector<MemberId> found = row.representatives;
    if (census_.empty()) return found;
    const auto& members = living(level, row.name);
    std::erase_if(found,
                  [&](MemberId member) { return !std::ranges::binary_search(members, member); });
    return found;
}

/// The row counts at least so many hosts that are not in its zone.
std::uint64_t Astrolabe::surplus(std::size_t level, const ZoneRow& row) const {
    if (census_.empty()) return 0;
    const std::uint64_t members = living(level, row.name).size();
    return std::max<std::uint64_t>(row.members - std::min(row.members, members),
                                   row.representatives.size() - contacts(level, row).size());
}

bool Astrolabe::has_surplus() const {
    for (std::size_t level = 1; level <= depth(); ++level) {
        for (const auto& [name, row] : at(level)) {
            if (surplus(level, *row) > 0) return true;
        }
    }
    return false;
}

/// We and `member` have the same tables of levels 1 to this one.
std::size_t Astrolabe::shared_levels(MemberId member) const {
    if (census_.empty()) return depth();
    std::size_t level = 1;
    while (level < depth() && std::ranges::binary_search(living(level, own_name(level)), member)) {
        ++level;
    }
    return level;
}

// -- Tables --

bool Astrolabe::is_better(std::size_t level, const ZoneRow& row, const ZoneRow& held) const {
    const std::uint64_t of_row = surplus(level, row);
    const std::uint64_t of_held = surplus(level, held);
    if (of_row != of_held) return of_row < of_held;
    // Sums of different numbers of times cannot be compared, because they overflow.
    return std::tie(row.issue.newest, row.members, row.issue.sum) >
           std::tie(held.issue.newest, held.members, held.issue.sum);
}

/// True for the row of this host, which no other member can change.
bool Astrolabe::is_ours(std::size_t level, const std::string& name) const {
    return level == depth() && name == own_name(level);
}

bool Astrolabe::put(Instant now, std::size_t level, SharedRow row) {
    const bool is_placed = level >= 1 && level <= depth() && row != nullptr &&
                           !row->representatives.empty() &&
                           row->attributes.size() <= kAttributesBytesMax;
    constexpr Duration kAheadMax = std::chrono::milliseconds(kClockAheadMaxMs);
    const auto latest = clock(now) + static_cast<std::uint64_t>(kAheadMax.count());
    if (!is_placed || row->issue.newest > latest) return drop_input(counters_.refused, false);
    if (is_ours(level, row->name)) return false;
    if (is_over(now, level, *row) || contacts(level, *row).empty()) return false;
    Table& table = at(level);
    const auto found = table.find(row->name);
    if (found == table.end()) {
        if (surplus(level, *row) > 0) return false;
        if (table.size() >= kRowsMax) return drop_input(counters_.refused, false);
        table.emplace(row->name, std::move(row));
        return true;
    }
    if (!is_better(level, *row, *found->second)) return false;
    found->second = std::move(row);
    return true;
}

void Astrolabe::learn(Instant now, std::size_t level, SharedRow row) {
    if (put(now, level, std::move(row))) summarise(level);
}

std::vector<SharedRow> Astrolabe::table(std::size_t level) const {
    std::vector<SharedRow> rows;
    rows.reserve(at(level).size());
    for (const auto& [name, row] : at(level)) rows.push_back(row);
    return rows;
}

SharedRow Astrolabe::row(std::size_t level, const std::string& name) const {
    const auto found = at(level).find(name);
    return found == at(level).end() ? nullptr : found->second;
}

std::size_t Astrolabe::row_count() const {
    std::size_t count = 0;
    for (const Table& table : tables_) count += table.size();
    return count;
}

bool Astrolabe::represents(std::size_t level) const {
    const SharedRow own = row(level, own_name(level));
    return own != nullptr && contains(own->representatives, self_);
}

// -- Summaries --

bool Astrolabe::evaluate(const Evaluation& evaluation) {
    if (config_.evaluate_later && config_.evaluate_later(evaluation)) return false;
    put_summary(evaluation, evaluate_(evaluation.level, evaluation.rows));
    return true;
}

void Astrolabe::evaluated(const Evaluation& evaluation, Bytes attributes) {
    if (evaluation.path != path()) return;
    put_summary(evaluation, std::move(attributes));
    summarise(evaluation.level - 1);
}

void Astrolabe::put_summary(const Evaluation& evaluation, std::optional<Bytes> attributes) {
    const std::size_t level = evaluation.level;
    ++counters_.evaluated;
    if (!attributes || attributes->size() > kAttributesBytesMax)
        return drop_input(counters_.failed);
    ZoneRow made;
    made.name = own_name(level - 1);
    made.attributes = *std::move(attributes);
    for (const SharedRow& part : evaluation.rows) {
        made.issue.newest = std::max(made.issue.newest, part->issue.newest);
        made.issue.sum += part->issue.sum;
        made.members += part->members;
        made.representatives.insert(made.representatives.end(), part->representatives.begin(),
                                    part->representatives.end());
    }
    // The first by a hash: the same for all members, and not always those with the lowest ids.
    std::ranges::sort(made.representatives, {},
                      [](MemberId member) { return std::pair(mix64(member.value()), member); });
    const auto [first, last] = std::ranges::unique(made.representatives);
    made.representatives.erase(first, last);
    if (made.representatives.size() > config_.representatives) {
        made.representatives.resize(config_.representatives);
    }
    SharedRow& own = at(level - 1)[made.name];
    // The same rows gave another result, for example because a statement was aborted. Other
    // members fetch the row again only if its sum changes.
    if (own != nullptr && made.issue.sum == own->issue.sum && made.attributes != own->attributes) {
        is_changed_ = true;
    }
    // Keep the row of a sibling that had newer data.
    if (own != nullptr && !is_better(level - 1, made, *own) && !evaluation.has_lost_rows) return;
    own = std::make_shared<const ZoneRow>(std::move(made));
}

void Astrolabe::summarise(std::size_t from_level) {
    for (std::size_t level = from_level; level > 1; --level) {
        if (!evaluate({path(), level, table(level)})) return;
    }
}

void Astrolabe::expire(Instant now) {
    for (std::size_t level = depth(); level >= 1; --level) {
        const std::size_t gone = std::erase_if(at(level), [&](const auto& entry) {
            return entry.first != own_name(level) &&
                   (is_over(now, level, *entry.second) || is_gone(level, entry.first));
        });
        counters_.expired += gone;
        if (gone == 0 || level == 1) continue;
        // The summary without these rows must be newer than the one with them, for members that
        // compare only times.
        rounds_until_refresh_ = 0;
        evaluate({.path = path(), .level = level, .rows = table(level), .has_lost_rows = true});
    }
}

// -- Rounds --

void Astrolabe::advance(Instant now) {
    if (now < deadline()) return;
    expire(now);
    if (rounds_until_refresh_ == 0) {
        issue(now);
    } else {
        if (now >= next_round_) --rounds_until_refresh_;
        summarise(stale_from_);
    }
    if (now >= next_round_) {
        next_round_ = now + config_.round;
        ++rounds_;
    }
    next_hurried_ = now < hurry_until_ && has_surplus() ? now + kHurriedRound : kNever;
    stale_from_ = 0;
    for (std::size_t level = depth(); level >= 1; --level) {
        if (speaks_at(level)) exchange(level);
    }
}

void Astrolabe::exchange(std::size_t level) {
    const Table& table = at(level);
    if (table.size() < 2) return;
    std::size_t drawn = random_.below(table.size() - 1);
    auto partner = table.begin();
    // Find the chosen row, without counting our own.
    for (;; ++partner) {
        if (partner->first == own_name(level)) continue;
        if (drawn-- == 0) break;
    }
    std::vector<MemberId> members = contacts(level, *partner->second);
    if (members.empty()) members = living(level, partner->first);
    if (!members.empty()) meet(level, members[random_.below(members.size())]);
}

/// True if this round does not compare the times of hosts. Each host renews its row every few
/// rounds, so these times always differ somewhere, and each comparison costs a digest per row.
bool Astrolabe::is_quiet_round() const {
    // A digest has 36 bytes and both sides send theirs: less than 900 bytes per round.
    constexpr std::size_t kRowsPerRound = 12;
    const auto quiet =
        std::min<std::uint64_t>(row_count() / kRowsPerRound, config_.quiet_rounds_max);
    return rounds_ % (quiet + 1) != 0;
}

void Astrolabe::meet(std::size_t level, MemberId member) {
    if (member == self_) return;
    ++counters_.exchanges;
    const bool is_quiet = level == depth() && is_quiet_round();
    const Covering covering = is_quiet ? Covering::contents : Covering::times_too;
    outbox_.push(Send{member, Offer{level, fingerprint(level, covering), false}});
}

std::uint64_t Astrolabe::fingerprint(std::size_t level, Covering covering) const {
    std::uint64_t sum = 0;
    for (std::size_t each = 1; each <= level; ++each) {
        for (const auto& [name, row] : at(each)) {
            const std::uint64_t place = mix64(fnv1a(as_bytes(name)) + each);
            const std::uint64_t newest = covering == Covering::contents ? 0 : row->issue.newest;
            sum += mix64(mix64(place + newest) + row->issue.sum);
        }
    }
    return sum;
}

void Astrolabe::handle(Instant now, MemberId from, const Message& message) {
    std::visit(Overloaded{
                   [&](const Offer& offer) { answer(from, offer); },
                   [&](const Digests& digests) { compare(now, from, digests); },
                   [&](const Want& want) { give(from, want); },
                   [&](const Rows& rows) { take(now, rows); },
               },
               message);
}

void Astrolabe::answer(MemberId from, const Offer& offer) {
    if (offer.level < 1 || offer.level > depth()) return;
    // The sender may not know yet that one of us has moved to another zone.
    const std::size_t shared = std::min(offer.level, shared_levels(from));
    Digests ours{shared, {}};
    const bool is_equal = fingerprint(shared) == offer.fingerprint ||
                          fingerprint(shared, Covering::contents) == offer.fingerprint;
    for (std::size_t level = 1; level <= shared && !is_equal; ++level) {
        for (const auto& [name, row] : at(level)) ours.rows.push_back({level, name, row->issue});
    }
    outbox_.push(Send{from, std::move(ours)});
    if (is_equal || offer.is_reply) return;
    outbox_.push(Send{from, Offer{shared, fingerprint(shared), true}});
}

/// True if the row of `digest`, whose content differs from `held`, may be the better one. A digest
/// does not contain the number of members.
bool Astrolabe::is_wanted(const Digest& digest, const ZoneRow& held) const {
    if (digest.issue > held.issue || surplus(digest.level, held) > 0) return true;
    return digest.issue.newest == held.issue.newest &&
           held.members < living(digest.level, held.name).size();
}

void Astrolabe::compare(Instant now, MemberId from, const Digests& theirs) {
    Want want;
    const std::size_t shared = shared_levels(from);
    for (const Digest& digest : theirs.rows) {
        if (digest.level < 1 || digest.level > shared) continue;
        if (is_ours(digest.level, digest.name) || is_gone(digest.level, digest.name)) continue;
        const SharedRow ours = row(digest.level, digest.name);
        // A host that has moved away can have dated its row like the one that stays.
        if (ours != nullptr && surplus(digest.level, *ours) == 0 &&
            (ours->issue.sum == digest.issue.sum || GV_MUTANT(renew_changed_rows))) {
            if (digest.issue <= ours->issue) continue;
            auto renewed = std::make_shared<ZoneRow>(*ours);
            renewed->issue = digest.issue;
            put(now, digest.level, std::move(renewed));
        } else if (ours == nullptr || is_wanted(digest, *ours)) {
            want.rows.push_back({digest.level, digest.name});
        }
    }
    if (want.rows.empty()) return;
    // If not all rows fit, a random start avoids that the same rows are always late.
    const auto first = static_cast<std::ptrdiff_t>(random_.below(want.rows.size()));
    std::ranges::rotate(want.rows, want.rows.begin() + first);
    outbox_.push(Send{from, std::move(want)});
}

void Astrolabe::give(MemberId from, const Want& want) {
    Rows rows;
    const std::size_t shared = shared_levels(from);
    for (const RowName& wanted : want.rows) {
        if (wanted.level < 1 || wanted.level > shared) continue;
        if (SharedRow ours = row(wanted.level, wanted.name)) {
            rows.rows.push_back({wanted.level, std::move(ours)});
        }
    }
    outbox_.push(Send{from, std::move(rows)});
}

/// Summaries are computed in the next round: running the statements per message costs too much.
void Astrolabe::take(Instant now, const Rows& rows) {
    for (const LeveledRow& each : rows.rows) {
        if (put(now, each.level, each.row)) stale_from_ = std::max(stale_from_, each.level);
    }
}

void Astrolabe::check_invariants() const {
    assert(at(depth()).contains(own_name(depth())));
    for (std::size_t level = 1; level <= depth(); ++level) {
        assert(at(level).size() <= kRowsMax);
        for (const auto& [name, row] : at(level)) {
            assert(row != nullptr && row->name == name);
            assert(!row->representatives.empty());
        }
    }
}

}  // namespace grapevine::protocol
