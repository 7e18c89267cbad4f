#include "sql/snapshot.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "base/text.hpp"

namespace grapevine::sql {
namespace {

using Pair = std::pair<std::string_view, std::string_view>;

template <typename Row>
Pair pair_of(const Row& row) {
    return {row.member, row.key};
}

template <typename Row>
const Row* find_pair(const std::vector<Row>& rows, std::string_view member, std::string_view key) {
    const Pair wanted(member, key);
    const auto found = std::ranges::lower_bound(rows, wanted, {}, pair_of<Row>);
    return found != rows.end() && pair_of(*found) == wanted ? &*found : nullptr;
}

}  // namespace

std::string_view Snapshot::keep(std::string_view text) {
    if (text.empty()) return "";  // SQLite reads a null pointer as NULL.
    if (!texts) texts = std::make_shared<std::pmr::monotonic_buffer_resource>();
    auto* const copy = static_cast<char*>(texts->allocate(text.size(), 1));
    return {copy, text.copy(copy, text.size())};
}

void Snapshot::arrange() {
    // Most tables come from ordered maps, and a check is cheaper than moving rows.
    const auto sort = [](auto& rows, auto order) {
        if (!std::ranges::is_sorted(rows, {}, order)) std::ranges::sort(rows, {}, order);
    };
    sort(members, &MemberRow::id);
    sort(labels, pair_of<LabelRow>);
    sort(records, pair_of<RecordRow>);
    sort(events, [](const EventRow& row) {
        return std::tuple(std::string_view(row.publisher), row.epoch, row.sequence);
    });
    sort(metrics, &MetricRow::name);
    sort(state, &StateRow::key);
    sort(services, [](const ServiceRow& row) { return std::tie(row.name, row.member, row.id); });
    sort(checks, [](const CheckRow& row) { return std::tie(row.service, row.name); });
    std::ranges::sort(zones, {}, [](const ZoneRow& row) { return std::tie(row.level, row.name); });
}

const MemberRow* Snapshot::find_member(std::string_view id) const {
    const auto found = std::ranges::lower_bound(members, id, {}, &MemberRow::id);
    return found != members.end() && found->id == id ? &*found : nullptr;
}

const LabelRow* Snapshot::find_label(std::string_view member, std::string_view key) const {
    return find_pair(labels, member, key);
}

const RecordRow* Snapshot::find_record(std::string_view member, std::string_view key) const {
    return find_pair(records, member, key);
}

std::optional<double> number_of(std::string_view text) {
    const auto number = parse_number<double>(trim(text, kBlanksAndLineEnds));
    return number && std::isfinite(*number) ? number : std::nullopt;
}

double quantile_of(std::span<double> numbers, double q) {
    const auto rank =
        static_cast<std::ptrdiff_t>(std::ceil(q * static_cast<double>(numbers.size())));
    const auto wanted = numbers.begin() + std::max<std::ptrdiff_t>(rank, 1) - 1;
    std::ranges::nth_element(numbers, wanted);
    return *wanted;
}

MemberRow row_of(const control::MemberView& member, std::string_view zone_label) {
    const auto zone =
        std::ranges::find(member.labels, zone_label, &control::Labels::value_type::first);
    return {.id = control::id_text(member.id),
            .name = member.name,
            .status = member.status,
            .incarnation = member.incarnation,
            .address = member.addresses.empty() ? "" : to_string(member.addresses.front()),
            .zone = zone == member.labels.end() ? "" : zone->second,
            .status_age_ms = member.status_age_ms,
            .is_self = member.is_self,
            .rtt_us = member.rtt_us,
            .path = member.path ? std::string(to_string(*member.path)) : "",
            .role = member.role};
}

void add_state_row(const control::StateEntryView& entry, Snapshot& rows) {
    using control::StateType;
    StateRow& row = rows.state.emplace_back();
    row.key = rows.keep(entry.key);
    row.type = to_string(entry.type);
    row.value = entry.type == StateType::value     ? rows.keep(entry.value)
                : entry.type == StateType::counter ? rows.keep(std::to_string(entry.count))
                                                   : rows.keep(std::to_string(entry.element_count));
    if (entry.expires_at_ms != 0) row.expires_at = entry.expires_at_ms;
    row.stamp = rows.keep(control::version_text(entry.version));
    row.writer = rows.keep(control::id_text(entry.writer));
}

}  // namespace grapevine::sql
