#include "overlay/services.hpp"

#include <algorithm>
#include <cstdlib>
#include <fmt/core.h>
#include <utility>

#include "crypto/signed_bytes.hpp"
#include "overlay/admission/entries.hpp"
#include "overlay/join_watch.hpp"

namespace grapevine::overlay {
namespace {

control::StateEntryView service_entry(protocol::StateEntry entry, protocol::Moment moment) {
    control::StateEntryView view;
    view.key = std::move(entry.key);
    view.version = entry.version;
    view.value = std::move(entry.value);
    view.writer = entry.writer;
    view.age_ms = static_cast<std::int64_t>(moment.unix_ms) -
                  static_cast<std::int64_t>(protocol::milliseconds_of(entry.version));
    return view;
}

/// "3600 s ahead of", "12 s behind".
std::string distance_text(std::int64_t ahead_ms) {
    return fmt::format("{} s {}", (std::abs(ahead_ms) + 500) / 1000,
                       ahead_ms > 0 ? "ahead of" : "behind");
}

/// Requests fail while other hosts do not know of a removal, a failure or a drain. The note of a
/// new instance only says that it starts.
bool is_urgent(const service::EntryWrites& entries) {
    return std::ranges::any_of(entries, [&](const auto& entry) {
        const service::EntryName& name = entry.first;
        if (!entry.second) return name.kind == service::EntryKind::instance;
        const service::EntryName instance{name.host, service::EntryKind::instance, name.id};
        return name.is_trouble() && std::ranges::none_of(entries, [&](const auto& other) {
                   return other.first == instance;
               });
    });
}

/// Leaves the last host to the next page, so that its manifest arrives with all its instances.
void end_between_hosts(service::EntryPage& page) {
    if (page.next.empty() || page.entries.empty()) return;
    const auto last = service::parse_key(page.entries.back().key);
    if (!last) return;
    const auto first = std::ranges::lower_bound(
        page.entries, service::key_of({last->host, service::EntryKind::statuses}), {},
        &control::StateEntryView::key);
    if (first == page.entries.begin()) return;
    page.entries.erase(first, page.entries.end());
    page.next = page.entries.back().key;
}

void apply_admission(const Overlay& overlay, service::EntryPage& page) {
    const admission::Ledger& ledger = overlay.ledger();
    std::erase_if(page.entries,
                  [&](const auto& entry) { return is_hidden(ledger, entry.key, entry.value); });
    if (!page.next.empty()) return;
    // Services are missing while the passes of their hosts are on their way.
    if (ledger.is_enforced() && page.is_newcomer && overlay.gates().exchange().wanted_count() > 0)
        page.is_synced = page.is_complete = false;
    page.own_role.mode = ledger.mode();
    if (const auto permitted = overlay.gates().check_may_change(); !permitted)
        page.own_role.refusal = permitted.error();
    if (const control::Role* const role = ledger.role_of(ledger.setup().self))
        page.own_role.role = *role;
    for (const auto& [subject, held] : ledger.rulings()) {
        if (subject.second == admission::Ruling::Kind::evicted)
            page.evictions.push_back(
                {MemberId(subject.first), held.ruling.name, held.ruling.at_ms});
    }
}

Outcome<void> write_entries(protocol::SharedMap& map, protocol::Moment moment,
                            const Overlay& overlay, const service::EntryWrites& entries) {
    const auto erase = [&](bool are_troubles) -> Outcome<void> {
        for (const auto& [name, content] : entries) {
            if (content || name.is_trouble() != are_troubles) continue;
            const auto gone = map.erase(moment, service::key_of(name), std::nullopt);
            if (!gone && gone.error().code != Refusal::Code::not_found)
                return std::unexpected(gone.error());
        }
        return {};
    };
    GV_TRY_VOID(erase(/*are_troubles=*/false));
    std::vector<std::pair<std::string, std::string>> values;
    for (const auto& [name, content] : entries) {
        // It can have waited while the overlay left its identity to a twin. With our signature it
        // would replace the twin's entry by an invalid one.
        if (!content || (name.is_signed() && name.host != overlay.node().membership().self()))
            continue;
        std::string key = service::key_of(name);
        const std::string place = service::signed_place(overlay.settings().name, key);
        const Bytes value =
            name.is_signed() ? crypto::sign_bytes(overlay.signer(), place, *content) : *content;
        if (values.size() == kStateSpreadCellsMax)
            GV_TRY_VOID(map.put_all(moment, std::exchange(values, {})));
        values.emplace_back(std::move(key), as_text(value));
    }
    GV_TRY_VOID(map.put_all(moment, values));
    // After the statuses, so that no reader sees a status whose explanation is gone.
    GV_TRY_VOID(erase(/*are_troubles=*/true));
    if (is_urgent(entries)) map.send_batch();
    return {};
}

}  // namespace

Outcome<void> write_services(Overlay& overlay, Instant now, const service::EntryWrites& entries) {
    const protocol::Moment moment = overlay.node().moment(now);
    // The input ends with this statement, so the writes share their datagrams.
    return write_entries(*overlay.node(now)->state(now).operator->(), moment, overlay, entries);
}

service::EntryPage read_services(const Overlay& overlay, Instant now, const Endpoint& bound,
                                 const std::string& after) {
    constexpr std::size_t kPageBytes = std::size_t{64} * 1024;
    const protocol::SharedMap& map = overlay.node().state();
    const protocol::Moment moment = overlay.node().moment(now);
    auto listed =
        map.list(moment, service::kPrefix, after, service::EntryPage::kEntriesMax, kPageBytes);
    service::EntryPage page{.entries = {},
                            .next = std::move(listed.next),
                            .is_reloading = map.is_reloading(),
                            .is_synced = map.has_synced()};
    // An empty map does not store that it was in sync.
    page.is_complete = map.has_caught_up() || map.floor().view().synced != Stamp() ||
                       (overlay.seeds().has_cache() && map.cells().count() == 0);
    // This visits every member, and only the last page is asked for it.
    if (page.next.empty()) page.may_be_first = may_be_first(now, overlay, bound);
    page.may_miss_seeds = !page.is_complete && may_miss_seeds(now, overlay, bound);
    page.is_newcomer =
        !overlay.seeds().has_cache() && overlay.node().membership().member_count() > 1;
    for (protocol::StateEntry& entry : listed.entries)
        page.entries.push_back(service_entry(std::move(entry), moment));
    end_between_hosts(page);
    apply_admission(overlay, page);
    return page;
}

control::LogItem::State service_news(const Overlay& overlay, Instant now, const std::string& key) {
    const protocol::Moment moment = overlay.node().moment(now);
    auto entry = overlay.node().state().find(moment, key, 0);
    if (!entry || is_hidden(overlay.ledger(), key, entry->value))
        return {.key = key, .entry = std::nullopt};
    return {.key = key, .entry = service_entry(*std::move(entry), moment)};
}

std::vector<control::Condition> clock_conditions(const Overlay& overlay, Instant now) {
    constexpr const char* kSetClock = "set the wrong clock, and keep it right with a time server";
    const protocol::Node& node = overlay.node();
    const protocol::Clocks& clocks = node.clock().clocks();
    std::vector<control::Condition> found;
    const auto add = [&](control::ConditionKind kind, std::string text, const char* cure) {
        found.push_back({kind, {overlay.settings().name}, std::move(text), cure});
    };
    const auto name_of = [&](MemberId id) {
        const protocol::Member* const member = node.membership().find(id);
        return member != nullptr ? member->record->name : control::id_text(id);
    };
    if (clocks.correction_ms() != 0) {
        add(control::ConditionKind::clock_wrong,
            fmt::format(
                "the clock of this host is {} the other members; the daemon uses their time",
                distance_text(-clocks.correction_ms())),
            kSetClock);
    }
    if (!clocks.differing().empty()) {
        const auto& [member, offset_ms] = *clocks.differing().begin();
        add(control::ConditionKind::clock_differs,
            fmt::format("the clock of '{}' is {} the time here", name_of(member),
                        distance_text(offset_ms - clocks.correction_ms())),
            kSetClock);
    }
    std::vector<MemberId> members = node.state().refused_members();
    std::erase_if(members, [&](MemberId id) {
        const protocol::Member* const member = node.membership().find(id);
        return member == nullptr || !member->is_present();
    });
    if (!members.empty()) {
        add(control::ConditionKind::writes_refused,
            fmt::format(
                "changes of services and of the key-value store from '{}' are refused, because "
                "they are dated ahead",
                name_of(members.front())),
            "set the clocks right");
    }
    if (const auto date = node.state().wipe_ahead()) {
        const auto now_ms = static_cast<std::int64_t>(node.moment(now).unix_ms);
        add(control::ConditionKind::wipe_ahead,
            fmt::format(
                "a wipe of the key-value store is dated {} the time here, so its keys cannot be "
                "written",
                distance_text(protocol::wall_of(*date).unix_ms - now_ms)),
            "set the clocks right; then repeat the wipe, which replaces its date");
    }
    return found;
}

void watch_paths(Overlay& overlay, Instant now, const std::vector<MemberId>& hosts) {
    overlay.node(now)->path_watch(now)->watch(now, hosts);
}

service::AnsweredAddresses try_addresses(Overlay& overlay, Instant now,
                                         const std::vector<MemberId>& hosts) {
    service::AnsweredAddresses answered;
    for (const MemberId host : hosts) answered[host] = overlay.try_addresses(now, host);
    return answered;
}

}  // namespace grapevine::overlay
