#include "render/numbers.hpp"

#include <bit>
#include <fmt/core.h>

namespace grapevine::render {
namespace {

/// A write reaches all members well within this time, so competing claims are known by then.
constexpr Duration kClaimsCalm = std::chrono::seconds(1);
/// 13 digits, so that keys sort by time.
constexpr std::int64_t kClaimStampMax = 9'999'999'999'999;

struct Ledger {
    Claims claims;
    std::set<std::int64_t> taken;
    Texts rejected;
    std::int64_t last_stamp = 0;
    std::uint64_t fingerprint = 1;
};

Ledger read_claims(const View& view, const std::string& series) {
    Ledger ledger;
    for (const json::value* row : view.rows(Kind::keys, numbers_prefix(series))) {
        const json::value claim = json_or_null(string_at(*row, "value"));
        const std::string id = string_at(value_at(claim, "member"), "id");
        const std::int64_t number = number_at(claim, "number");
        const std::int64_t stamp = number_at(claim, "stamp");
        if (id.empty() || number < 1 || stamp >= kClaimStampMax || ledger.claims.contains(id) ||
            !ledger.taken.insert(number).second) {
            ledger.rejected.push_back(string_at(*row, "key"));
            continue;
        }
        ledger.claims[id] = {number, value_at(claim, "member")};
        ledger.last_stamp = std::max(ledger.last_stamp, stamp);
        ledger.fingerprint += hash_of(string_at(*row, "key"));
    }
    return ledger;
}

/// One host claims at once, and twice as many every half second. So few write the same claim, and
/// none waits long for hosts that have no renderer.
Duration claim_delay(const View& view) {
    std::size_t rank = 0;
    for (const json::value* member : view.rows(Kind::members)) {
        if (value_at(*member, "is_self") == true) break;
        if (value_at(*member, "is_alive") == true) ++rank;
    }
    return std::chrono::milliseconds(500 * std::bit_width(rank));
}

/// The smallest free numbers, in the order of the names.
Claims new_claims(const View& view, const Ledger& ledger, const std::set<std::string>& member_ids) {
    std::map<std::string, json::value> by_name;
    for (const std::string& id : member_ids) {
        if (ledger.claims.contains(id)) continue;
        const json::value& member = view.find(Kind::members, id);
        by_name[string_at(member, "name") + '\0' + id] =
            member.is_null() ? json::value(json::object{{"id", id}}) : member;
    }
    Claims claims;
    std::int64_t number = 1;
    for (const auto& [name, member] : by_name) {
        while (ledger.taken.contains(number)) ++number;
        claims[string_at(member, "id")] = {number++, member};
    }
    return claims;
}

}  // namespace

std::string numbers_prefix(const std::string& series) {
    return fmt::format("render/numbers/{}/", series);
}

Outcome<Claims> claims_for(Context& context, const std::string& series,
                           const std::set<std::string>& member_ids) {
    Ledger ledger = read_claims(context.view, series);
    Claims missing = new_claims(context.view, ledger, member_ids);
    if (context.options.show) {
        ledger.claims.merge(missing);
        return std::move(ledger.claims);
    }
    const Instant now = context.moment.now;
    Context::Series& state = context.series[series];
    if (state.fingerprint != ledger.fingerprint) state = {ledger.fingerprint, now};
    const bool is_calm = now >= state.changed_at + kClaimsCalm;
    if (is_calm && missing.empty()) {
        // They would become valid when an operator frees a number, and then change another one.
        for (const std::string& key : ledger.rejected) context.reports.erase(key);
        return std::move(ledger.claims);
    }
    if (is_calm) state.claim_at = std::min(state.claim_at, now + claim_delay(context.view));
    if (now >= state.claim_at && context.reports.is_idle()) {
        const std::int64_t stamp = std::max(context.moment.wall.unix_ms, ledger.last_stamp + 1);
        for (const auto& [id, claim] : missing) {
            context.reports.put(
                fmt::format("{}{:013}-{}-{}", numbers_prefix(series), stamp, claim.number, id),
                to_json({{"number", claim.number}, {"stamp", stamp}, {"member", claim.member}}));
        }
        state = {ledger.fingerprint, now};
    } else if (now >= state.claim_at && context.reports.is_failing()) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("cannot write numbers of '{}' to the key-value store", series),
                      "the renderer's log says why; its token needs the scope publish");
    }
    return refuse(Refusal::Code::busy, "numbers are being assigned", "wait");
}

}  // namespace grapevine::render
