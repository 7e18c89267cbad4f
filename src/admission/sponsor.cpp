#include "admission/sponsor.hpp"

#include <algorithm>

#include "admission/limits.hpp"
#include "base/fields.hpp"
#include "base/mutant.hpp"
#include "control/member_filter.hpp"
#include "storage/checked.hpp"

namespace grapevine::admission {
namespace {

constexpr std::string_view kUsesRow = "uses/";
/// The clock by which a ticket was issued may be ahead of ours by this.
constexpr std::int64_t kIssueToleranceMs = 300'000;

}  // namespace

void fields(auto& coder, Of<TicketUses> auto& uses) {
    coder.fixed("uses.expires", uses.expires_ms);
    coder.flag("uses.expired", uses.has_expired);
    coder.varint("uses.count", uses.count);
    coder.long_list("uses.hosts", uses.hosts, kRepeatableClaimsMax,
                    [&](auto& key) { coder.fixed("uses.host", key); });
}

Sponsor::Sponsor(const Ledger& ledger, const crypto::Signer& self,
                 const std::vector<storage::Entry>& stored)
    : ledger_(ledger), self_(self) {
    for (const storage::Entry& entry : stored) {
        if (!entry.key.starts_with(kUsesRow) || GV_MUTANT(forget_uses)) continue;
        const ByteView value = storage::checked_value(entry).value_or(ByteView());
        // A count that is not known must not begin again.
        tickets_[entry.key] =
            decode_fields<TicketUses>(value, "uses")
                .value_or(TicketUses{.expires_ms = INT64_MAX, .count = UINT32_MAX});
    }
}

std::expected<Pass, Reason> Sponsor::countersign(const Claim& claim, const Situation& situation,
                                                 storage::Batch& batch) {
    const Ticket& ticket = claim.ticket;
    const std::string& overlay = ledger_.setup().overlay;
    const auto is_evicted = [&](const PublicKey& key) {
        return ledger_.is_evicted(crypto::member_id_of(key));
    };
    if (is_evicted(claim.key)) return std::unexpected(Reason::evicted);
    if (ledger_.is_withdrawn(ticket)) return std::unexpected(Reason::voided);
    const auto own = std::ranges::find(ticket.sponsors, self_.public_key());
    if (own == ticket.sponsors.end() || is_evicted(*own))
        return std::unexpected(evident_obstacle(claim, situation));
    if (!ledger_.is_operator(ticket.author) || !is_genuine(overlay, claim))
        return std::unexpected(Reason::forged);
    if (!control::fits_pattern(claim.name, ticket.names))
        return std::unexpected(Reason::wrong_name);
    if (ledger_.passes().size() >= kPassesMax) return std::unexpected(Reason::register_full);
    if (const auto counted = count_use(claim, situation, batch); !counted)
        return std::unexpected(counted.error());
    return signed_by(self_, overlay,
                     Pass{claim, static_cast<std::uint8_t>(own - ticket.sponsors.begin()),
                          ledger_.eviction_count()});
}

Reason Sponsor::evident_obstacle(const Claim& claim, const Situation& situation) const {
    const Ticket& ticket = claim.ticket;
    if (!control::fits_pattern(claim.name, ticket.names)) return Reason::wrong_name;
    if (std::min(situation.host_ms, situation.overlay_ms) >= ticket.expires_ms)
        return Reason::expired;
    if (passes_of_others(claim) >= ticket.uses) return Reason::used_up;
    return situation.is_name_taken ? Reason::name_taken : Reason::no_sponsor;
}

std::uint32_t Sponsor::passes_of_others(const Claim& claim) const {
    if (GV_MUTANT(forget_uses)) return 0;
    return static_cast<std::uint32_t>(
        std::ranges::count_if(ledger_.passes(), [&](const auto& each) {
            const Claim& held = each.second.pass.claim;
            return held.ticket.key == claim.ticket.key && held.key != claim.key;
        }));
}

std::expected<void, Reason> Sponsor::count_use(const Claim& claim, const Situation& situation,
                                               storage::Batch& batch) {
    const Ticket& ticket = claim.ticket;
    const std::string row = std::string(kUsesRow) + to_base64url(ticket.key);
    const auto [earlier_ms, later_ms] = std::minmax(situation.host_ms, situation.overlay_ms);
    if (!tickets_.contains(row) && !make_room(earlier_ms, batch))
        return std::unexpected(Reason::sponsor_full);
    TicketUses& uses = tickets_.try_emplace(row, TicketUses{ticket.expires_ms}).first->second;
    const auto save = [&] {
        batch.durability = storage::Durability::flush;
        batch.writes.push_back(
            storage::checked_write(bucket_of(ledger_.setup().overlay), row, encode_fields(uses)));
    };
    if (earlier_ms >= ticket.expires_ms && !std::exchange(uses.has_expired, true)) {
        uses.hosts.clear();
        save();
    }
    if (uses.has_expired || later_ms >= ticket.expires_ms) return std::unexpected(Reason::expired);
    if (earlier_ms < ticket.issued_ms - kIssueToleranceMs) return std::unexpected(Reason::early);
    const bool is_repeated = std::ranges::count(uses.hosts, claim.key) > 0;
    if (!is_repeated && std::max(uses.count, passes_of_others(claim)) >= ticket.uses)
        return std::unexpected(Reason::used_up);
    if (situation.is_name_taken) return std::unexpected(Reason::name_taken);
    if (is_repeated) return {};
    ++uses.count;
    if (uses.hosts.size() == kRepeatableClaimsMax) uses.hosts.erase(uses.hosts.begin());
    uses.hosts.push_back(claim.key);
    save();
    return {};
}

bool Sponsor::make_room(std::int64_t now_ms, storage::Batch& batch) {
    if (tickets_.size() < kSponsoredTicketsMax) return true;
    const auto first = std::ranges::min_element(
        tickets_, {}, [](const auto& each) { return each.second.expires_ms; });
    if (first->second.expires_ms > now_ms) return false;
    batch.writes.push_back({bucket_of(ledger_.setup().overlay), first->first, std::nullopt});
    tickets_.erase(first);
    return true;
}

}  // namespace grapevine::admission
