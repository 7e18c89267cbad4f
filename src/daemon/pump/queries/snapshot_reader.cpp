#include "daemon/pump/queries/snapshot_reader.hpp"

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>
#include <string>
#include <utility>

#include "api/text.hpp"
#include "daemon/limits.hpp"
#include "daemon/pump/views.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::daemon {
namespace {

/// Rows about members that one step makes, to stay below a millisecond.
constexpr std::size_t kMemberStepRows = 128;

std::int64_t milliseconds(Duration duration) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

std::deque<MemberId> ids_of(const protocol::Membership& membership) {
    std::deque<MemberId> ids;
    membership.for_each(
        [&](const protocol::Member& known) { ids.push_back(known.record->member); });
    return ids;
}

std::size_t member_rows(const sql::Snapshot& rows) {
    return rows.members.size() + rows.labels.size() + rows.records.size();
}

}  // namespace

void SnapshotReader::list_members(control::Reply<std::vector<control::MemberView>> reply) {
    const auto& membership = overlay_.node().membership();
    const auto views = std::make_shared<std::vector<control::MemberView>>();
    views->reserve(membership.member_count());
    pump_.long_tasks.run(
        [this, &membership, views, ids = ids_of(membership)]() mutable {
            for (std::size_t count = 0; !ids.empty(); ids.pop_front(), ++count) {
                if (count == kMemberStepRows) return Progress::more;
                if (const auto* known = membership.find(ids.front()))
                    views->push_back(view_of(overlay_, *known, pump_.loop.now()));
            }
            return Progress::done;
        },
        [views, reply = std::move(reply)](const Outcome<void>& read) {
            if (!read) return reply(std::unexpected(read.error()));
            reply(std::move(*views));
        });
}

void SnapshotReader::add_member(MemberId member, sql::TableSet tables, sql::Snapshot& rows) const {
    const protocol::Member* const known = overlay_.node().membership().find(member);
    if (known == nullptr) return;
    const std::string id = control::id_text(member);
    if (tables.has(sql::Table::members)) {
        rows.members.push_back(sql::row_of(view_of(overlay_, *known, pump_.loop.now()),
                                           overlay_.settings().protocol.zone_label));
    }
    if (tables.has(sql::Table::labels)) {
        for (const wire::Label& label : known->record->labels)
            rows.labels.push_back({id, label.key, label.value});
    }
    const protocol::Record* const record = overlay_.node().records().find(member);
    if (record == nullptr || !tables.has(sql::Table::records)) return;
    const Instant now = pump_.loop.now();
    for (const auto& [key, item] : record->items) {
        if (item.is_tombstone || protocol::is_hidden_key(key)) continue;
        rows.records.push_back({id, key, item.value,
                                static_cast<std::int64_t>(item.version.value()),
                                milliseconds(now - record_ages_.came_at(member, key))});
    }
}

control::LongTasks::Step SnapshotReader::state_reader(const std::shared_ptr<sql::Snapshot>& rows) {
    auto add_row = [rows, bytes = std::size_t{0}](const control::StateEntryView& entry) mutable {
        if (rows->state.size() == kSqlStateMax || bytes >= kSqlStateBytesMax) {
            rows->cut = fmt::format("only the first {} keys of state", rows->state.size());
            return false;
        }
        bytes += entry.key.size() + entry.value.size();
        sql::add_state_row(entry, *rows);
        return true;
    };
    if (const sql::KeySelection& wanted = rows->state_keys; !wanted.is_all)
        return map_.keys_reader({wanted.keys.begin(), wanted.keys.end()}, std::move(add_row));
    // Growing would move all rows in one turn.
    rows->state.reserve(std::min(kSqlStateMax, 2 * overlay_.node().state().cells().count()));
    return map_.map_reader({"", "", kSqlStateMax}, std::move(add_row));
}

void SnapshotReader::add_zones(sql::Snapshot& rows) const {
    const control::SummaryView shown = admin_.summary();
    std::int64_t level = 0;
    for (const control::SummaryView::Level& table : shown.levels) {
        ++level;
        for (const control::SummaryView::Row& each : table.rows) {
            sql::ZoneRow row;
            row.level = level;
            row.zone = table.zone;
            row.name = each.name;
            row.members = static_cast<std::int64_t>(each.members);
            row.age_ms = each.age_ms;
            row.is_own = each.is_own;
            boost::json::object attributes;
            for (const auto& [key, value] : each.attributes) {
                const auto number = sql::number_of(value);
                if (number) {
                    attributes[api::to_utf8(key)] = *number;
                } else {
                    attributes[api::to_utf8(key)] = api::to_utf8(value);
                }
            }
            row.attributes = boost::json::serialize(attributes);
            rows.zones.push_back(std::move(row));
        }
    }
}

void SnapshotReader::snapshot(sql::TableSet tables, const sql::KeySelection& keys,
                              std::vector<sql::MetricRow> metrics,
                              control::Reply<sql::Snapshot> reply) {
    using sql::Table;
    const auto rows = std::make_shared<sql::Snapshot>();
    if (tables.has(Table::zones)) add_zones(*rows);
    rows->metrics = std::move(metrics);
    rows->state_keys = keys;
    std::deque<MemberId> ids;
    if (tables.has(Table::members) || tables.has(Table::labels) || tables.has(Table::records)) {
        ids = ids_of(overlay_.node().membership());
    }
    control::LongTasks::Step read_state = [] { return Progress::done; };
    if (tables.has(Table::state)) read_state = state_reader(rows);
    pump_.long_tasks.run(
        [this, rows, tables, ids = std::move(ids),
         read_state = std::move(read_state)]() mutable -> Outcome<Progress> {
            const std::size_t before = member_rows(*rows);
            for (std::size_t count = 0; !ids.empty(); ids.pop_front(), ++count) {
                if (count + member_rows(*rows) - before >= kMemberStepRows) return Progress::more;
                add_member(ids.front(), tables, *rows);
            }
            return read_state();
        },
        [rows, reply = std::move(reply)](const Outcome<void>& read) {
            if (!read) return reply(std::unexpected(read.error()));
            reply(std::move(*rows));
        });
}

}  // namespace grapevine::daemon
