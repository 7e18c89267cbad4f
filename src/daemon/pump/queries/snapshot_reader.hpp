#pragma once

#include <memory>
#include <vector>

#include "control/overlay.hpp"
#include "daemon/pump/map/map_requests.hpp"
#include "daemon/pump/pump_context.hpp"
#include "daemon/pump/queries/record_ages.hpp"
#include "sql/snapshot.hpp"

namespace grapevine::daemon {

/// Copies what a native overlay knows into lists, and into rows for SQL and aggregates. Large
/// tables are read in several turns, so their rows are not of one instant.
class SnapshotReader {
public:
    SnapshotReader(const PumpContext& pump, MapRequests& map, const control::OverlayAdmin& admin)
        : pump_(pump), map_(map), admin_(admin) {}

    void list_members(control::Reply<std::vector<control::MemberView>> reply);
    /// The rows of `tables`, with these `metrics`. Events and services are not in it.
    void snapshot(sql::TableSet tables, const sql::KeySelection& keys,
                  std::vector<sql::MetricRow> metrics, control::Reply<sql::Snapshot> reply);

    /// The pump reports the changes of records here.
    [[nodiscard]] RecordAges& record_ages() { return record_ages_; }

private:
    using Progress = control::LongTasks::Progress;

    void add_member(MemberId member, sql::TableSet tables, sql::Snapshot& rows) const;
    void add_zones(sql::Snapshot& rows) const;
    control::LongTasks::Step state_reader(const std::shared_ptr<sql::Snapshot>& rows);

    const PumpContext& pump_;
    overlay::Overlay& overlay_ = pump_.overlay;
    MapRequests& map_;
    const control::OverlayAdmin& admin_;
    RecordAges record_ages_{pump_.loop.now()};
};

}  // namespace grapevine::daemon
