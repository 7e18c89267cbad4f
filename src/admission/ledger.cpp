#include "admission/ledger.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <tuple>

#include "admission/document_fields.hpp"
#include "base/checksum.hpp"
#include "base/mutant.hpp"
#include "control/member_filter.hpp"
#include "storage/checked.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::admission {
namespace {

using Kind = Ruling::Kind;

constexpr std::string_view kRulingRow = "ruling/";
constexpr std::string_view kPassRow = "pass/";
/// So that no ruling can use up the epochs of its subject.
constexpr std::uint64_t kEpochLead = std::uint64_t{1} << 32U;

MemberId slot_of_role(std::string_view name) {
    return MemberId(mix64(fnv1a(as_bytes(name))));
}

MemberId slot_of(const Ruling& ruling) {
    if (ruling.kind == Kind::mode) return kNobody;
    return ruling.kind == Kind::role ? slot_of_role(ruling.role.name)
                                     : crypto::member_id_of(ruling.key);
}

bool is_grant(const Ruling& ruling) {
    return ruling.kind == Kind::member || ruling.kind == Kind::role;
}

Ledger::HeldPass held_pass(const Pass& pass) {
    return {pass, crypto::member_id_of(pass.claim.ticket.key),
            crypto::member_id_of(pass.sponsor_key())};
}

std::string ruling_row(Kind kind, MemberId slot) {
    return fmt::format("{}{}/{:016x}", kRulingRow, to_bits(kind), slot.value());
}

std::string pass_row(MemberId host) {
    return fmt::format("{}{:016x}", kPassRow, host.value());
}

}  // namespace

std::string bucket_of(std::string_view overlay) {
    return fmt::format("admission/{}", overlay);
}

std::uint32_t mark_of_operators(const std::vector<PublicKey>& operators) {
    std::uint64_t sum = 0;
    for (const PublicKey& key : std::set(operators.begin(), operators.end()))
        sum += crypto::member_id_of(key).value();
    return static_cast<std::uint32_t>(sum);
}

std::optional<PublicKey> enforcer_in(const std::vector<storage::Entry>& stored) {
    const auto row =
        std::ranges::find(stored, ruling_row(Kind::mode, kNobody), &storage::Entry::key);
    if (row == stored.end()) return std::nullopt;
    const auto ruling =
        decode_fields<Ruling>(storage::checked_value(*row).value_or(ByteView()), "ruling");
    return ruling && ruling->mode == Mode::enforce ? std::optional(ruling->author) : std::nullopt;
}

Ledger::Ledger(Setup setup, const std::vector<storage::Entry>& stored)
    : setup_(std::move(setup)), mode_(setup_.is_required ? Mode::enforce : Mode::off) {
    for (const storage::Entry& entry : stored) {
        const ByteView value = storage::checked_value(entry).value_or(ByteView());
        if (entry.key.starts_with(kRulingRow) && !GV_MUTANT(forget_rulings)) {
            if (const auto ruling = decode_fields<Ruling>(value, "ruling")) {
                hold(*ruling);
            } else if (entry.key == ruling_row(Kind::mode, kNobody)) {
                mode_ = Mode::enforce;
            }
        } else if (entry.key.starts_with(kPassRow)) {
            if (const auto pass = decode_fields<Pass>(value, "pass"))
                passes_.emplace(crypto::member_id_of(pass->claim.key), held_pass(*pass));
        }
    }
    derive_mode();
}

// -- Taking documents --

bool Ledger::is_operator(const PublicKey& key) const {
    return std::ranges::count(setup_.operators, key) > 0;
}

Ledger::Taken Ledger::judge(const Ruling& ruling) const {
    const auto rank = [](const Ruling& each) {
        return std::tie(each.epoch, each.mode, each.signature);
    };
    const Ruling* const held = find_like(ruling);
    if (held != nullptr && rank(ruling) <= rank(*held)) return Taken::known;
    if (!is_operator(ruling.author)) return Taken::stranger;
    if (ruling.epoch - (held != nullptr ? held->epoch : 0) > kEpochLead) return Taken::forged;
    const bool is_full =
        rulings_.size() >= kRulingsMax || (is_grant(ruling) && grant_count_ >= kGrantsMax);
    if (held == nullptr && is_full) return Taken::full;
    ++verification_count_;
    return is_genuine(setup_.overlay, ruling) ? Taken::news : Taken::forged;
}

Ledger::Taken Ledger::take(const Ruling& ruling) {
    if (const Taken taken = judge(ruling); taken != Taken::news) return taken;
    hold(ruling);
    derive_mode();
    const MemberId slot = slot_of(ruling);
    changes_.batch.durability = storage::Durability::flush;
    changes_.batch.writes.push_back(storage::checked_write(
        bucket_of(setup_.overlay), ruling_row(ruling.kind, slot), encode_fields(ruling)));
    changes_.rulings.push_back(ruling);
    if (ruling.kind == Kind::member || ruling.kind == Kind::evicted) changes_.hosts.insert(slot);
    if (thresholds_.erase(grant_count_) > 0 || ruling.kind != Kind::member)
        changes_.is_general = true;
    return Taken::news;
}

void Ledger::hold(const Ruling& ruling) {
    const auto [found, is_new] = rulings_.try_emplace({slot_of(ruling).value(), ruling.kind});
    if (is_new && is_grant(ruling)) ++grant_count_;
    if (is_new && ruling.kind == Kind::evicted) ++eviction_count_;
    if (ruling.after > grant_count_) thresholds_.insert(ruling.after);
    const std::uint64_t slot = found->first.first;
    const std::uint64_t others = marks_.at(slot) - found->second.mark;
    found->second = {ruling, mix64(fnv1a(ruling.signature))};
    marks_.set(slot, others + found->second.mark);
    if (const auto epoch = mode_epoch_in(ruling.key); epoch && ruling.kind == Kind::voided)
        sweeps_[*epoch] = &found->second.ruling;
    index_[MemberId(found->first.first)].at(to_bits(ruling.kind)) = &found->second.ruling;
}

void Ledger::derive_mode() {
    const Ruling* const ruling = find(Kind::mode);
    if (ruling == nullptr || ruling->epoch < setup_.mode_epoch_min) return;
    const bool is_early = ruling->mode == Mode::enforce && grant_count_ < ruling->after;
    mode_ = is_early ? std::max(mode_, Mode::report) : ruling->mode;
}

Ledger::Taken Ledger::take(const Pass& pass) {
    const auto rank = [this](const HeldPass& each) {
        return std::tuple(!is_void(each), each.pass.claim.ticket.issued_ms, each.pass.signature);
    };
    const MemberId host = crypto::member_id_of(pass.claim.key);
    HeldPass offered = held_pass(pass);
    const auto held = passes_.find(host);
    if (held != passes_.end() && rank(offered) <= rank(held->second)) return Taken::known;
    if (!is_operator(pass.claim.ticket.author)) return Taken::stranger;
    // A stolen sponsor can make any number of void passes, so half of the room is closed to them.
    if (held == passes_.end() && passes_.size() >= (is_void(offered) ? kPassesMax / 2 : kPassesMax))
        return Taken::full;
    ++verification_count_;
    if (!control::fits_pattern(pass.claim.name, pass.claim.ticket.names) ||
        !is_genuine(setup_.overlay, pass))
        return Taken::forged;
    passes_.insert_or_assign(host, std::move(offered));
    if (host == setup_.self) changes_.batch.durability = storage::Durability::flush;
    changes_.batch.writes.push_back(
        storage::checked_write(bucket_of(setup_.overlay), pass_row(host), encode_fields(pass)));
    changes_.hosts.insert(host);
    return Taken::news;
}

void Ledger::forget_passes(const std::function<bool(MemberId)>& is_known) {
    for (auto next = passes_.begin(); next != passes_.end();) {
        const auto each = next++;
        const bool has_ended =
            is_evicted(each->first) || is_void(each->second) || GV_MUTANT(forget_passes);
        const bool is_unused = has_ended && each->first != setup_.self && !is_known(each->first);
        if (!std::exchange(each->second.is_unused, is_unused) || !is_unused) continue;
        changes_.batch.writes.push_back(
            {bucket_of(setup_.overlay), pass_row(each->first), std::nullopt});
        changes_.hosts.insert(each->first);
        passes_.erase(each);
    }
}

void Ledger::check_invariants() const {
    [[maybe_unused]] std::uint64_t marks = 0;
    [[maybe_unused]] std::uint32_t grants = 0;
    [[maybe_unused]] std::uint32_t evictions = 0;
    for (const auto& [subject, held] : rulings_) {
        assert(find(subject.second, MemberId(subject.first)) == &held.ruling);
        assert(held.ruling.after <= grant_count_ || thresholds_.contains(held.ruling.after));
        marks += held.mark;
        grants += is_grant(held.ruling) ? 1U : 0U;
        evictions += held.ruling.kind == Kind::evicted ? 1U : 0U;
    }
    assert(marks == marks_.sum() && grants == grant_count_ && evictions == eviction_count_);
    assert(rulings_.size() <= kRulingsMax && grants <= kGrantsMax && passes_.size() <= kPassesMax);
}

// -- Verdicts --

const Ruling* Ledger::find(Kind kind, MemberId key) const {
    const auto found = index_.find(key);
    return found == index_.end() ? nullptr : found->second.at(to_bits(kind));
}

const Ruling* Ledger::find_like(const Ruling& ruling) const {
    return find(ruling.kind, slot_of(ruling));
}

const Ruling* Ledger::find_role(std::string_view name) const {
    const Ruling* const ruling = find(Kind::role, slot_of_role(name));
    return ruling != nullptr && ruling->role.name == name ? ruling : nullptr;
}

bool Ledger::is_voided_by(const HeldPass& held, auto is_meant) const {
    for (const Ruling* const ruling :
         {find(Kind::voided, held.ticket), find(Kind::evicted, held.sponsor)}) {
        if (ruling != nullptr && is_meant(*ruling)) return true;
    }
    return std::any_of(sweeps_.upper_bound(held.pass.claim.ticket.mode_epoch), sweeps_.end(),
                       [&](const auto& sweep) { return is_meant(*sweep.second); });
}

bool Ledger::is_void(const HeldPass& held) const {
    return is_voided_by(held, [this](const Ruling& ruling) {
        return grant_count_ >= ruling.after || GV_MUTANT(void_before_grants);
    });
}

std::vector<const Ruling*> Ledger::rulings_against(MemberId host) const {
    std::vector<const Ruling*> found;
    const auto held = passes_.find(host);
    if (held == passes_.end()) return found;
    is_voided_by(held->second, [&](const Ruling& ruling) {
        found.push_back(&ruling);
        return false;
    });
    return found;
}

bool Ledger::is_withdrawn(const Ticket& ticket) const {
    return find(Kind::voided, crypto::member_id_of(ticket.key)) != nullptr ||
           sweeps_.upper_bound(ticket.mode_epoch) != sweeps_.end() ||
           std::ranges::all_of(ticket.sponsors, [this](const PublicKey& key) {
               return is_evicted(crypto::member_id_of(key));
           });
}

const Pass* Ledger::valid_pass(MemberId host) const {
    const auto held = passes_.find(host);
    const bool is_valid = held != passes_.end() && !is_evicted(host) && !is_void(held->second);
    return is_valid ? &held->second.pass : nullptr;
}

Ledger::Verdict Ledger::verdict(MemberId host) const {
    if (is_evicted(host)) return std::unexpected(Reason::evicted);
    if (const Ruling* const ruling = find(Kind::member, host))
        return Grant{&ruling->key, ruling->name, ruling->role.name};
    const auto held = passes_.find(host);
    if (held == passes_.end()) return std::unexpected(Reason::unknown);
    if (is_void(held->second)) return std::unexpected(Reason::voided);
    const Claim& claim = held->second.pass.claim;
    return Grant{&claim.key, claim.name, claim.ticket.role};
}

Ledger::Verdict Ledger::verdict(const wire::MemberRecord& record) const {
    const Verdict granted = verdict(record.member);
    if (!granted) return granted;
    if (*granted->key != record.public_key) return std::unexpected(Reason::unknown);
    if (!wire::native::boot_key_of(record) || !wire::native::operators_mark_of(record))
        return std::unexpected(Reason::unfit);
    if (granted->name != record.name) return std::unexpected(Reason::renamed);
    return granted;
}

const control::Role* Ledger::role_named(std::string_view name) const {
    static const control::Role any{std::string(control::kAnyRole), {"*"}};
    if (name == any.name) return &any;
    const Ruling* const ruling = find_role(name);
    return ruling == nullptr ? nullptr : &ruling->role;
}

const control::Role* Ledger::role_of(MemberId host) const {
    const Verdict granted = verdict(host);
    return granted ? role_named(granted->role) : nullptr;
}

std::optional<PublicKey> Ledger::ticket_of(MemberId host) const {
    if (const auto held = passes_.find(host); held != passes_.end())
        return held->second.pass.claim.ticket.key;
    const Ruling* const ruling = find(Kind::member, host);
    return ruling != nullptr ? ruling->ticket : std::nullopt;
}

Messages Ledger::papers_of(MemberId host) const {
    for (const Kind kind : {Kind::evicted, Kind::member}) {
        if (const Ruling* const ruling = find(kind, host)) return {*ruling};
    }
    const Pass* const pass = valid_pass(host);
    return pass != nullptr ? Messages{*pass} : Messages();
}

}  // namespace grapevine::admission
