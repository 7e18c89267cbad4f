#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/subnet.hpp"
#include "base/time.hpp"
#include "client/event_log.hpp"
#include "client/query_desk.hpp"
#include "control/control.hpp"
#include "daemon/gossiperl/statistics_feed.hpp"
#include "daemon/settings/common_settings.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "protocol/groups/job_disk.hpp"
#include "service/offer/path_report.hpp"
#include "service/publication.hpp"
#include "sql/snapshot.hpp"
#include "storage/batch.hpp"
#include "wire/messages.hpp"

namespace grapevine::daemon {

/// What drives one overlay of either protocol: what users ask of it (control::Overlay), and what
/// the host does with it. Lives on the thread of its loop; nothing in it is shared.
class OverlayPump : public control::Overlay {
public:
    struct Sinks {
        /// Writes later, and calls the reply on this thread, unless the daemon has ended.
        std::function<void(storage::Batch, control::Reply<void>)> persist;
        /// The same for the shared map, whose changes can be too many to copy on this thread.
        std::function<void(std::shared_ptr<const storage::BucketChanges>, control::Reply<void>)>
            persist_map;
        /// The job store, with replies likewise.
        std::function<void(protocol::CommitJobs, control::Reply<protocol::DiskSpace>)> commit_jobs;
        std::function<void(protocol::KeyRange, control::Reply<std::vector<protocol::StoreRow>>)>
            read_jobs;
        /// What happened, in order, since the last call. Called at the end of an input, on this
        /// thread. It may change the list, and move from it.
        std::function<void(std::vector<control::LogItem>&)> news;
        /// How much of it is to be kept for subscribers from now on: a roll-out can override the
        /// specification.
        std::function<void(client::EventLog::Limits)> retain;
        /// What was counted in the last second; empty: nobody reads it.
        StatisticsFeed::Sink statistics;
        /// Queries to the applications that are attached here; answered by `answer_query`.
        std::function<void(client::QueryDesk::Query)> query;
        /// All that is wrong with the overlay now; empty: nobody reads it.
        std::function<void(std::vector<control::Condition>, std::int64_t clock_correction_ms)>
            conditions;
        /// The daemon at this address keeps our identity (overlay::Twins), so the pump must end.
        std::function<void(std::string twin)> displaced;
        /// The common settings that an operator has decided are on the disk. Also called a few
        /// seconds after the start.
        std::function<void(CommonSettings)> decided;
        /// Whether the hosts of `watch_paths` answer; empty: nobody reads it.
        std::function<void(service::PathReport)> paths;
    };

    OverlayPump() = default;
    OverlayPump(const OverlayPump&) = delete;
    OverlayPump& operator=(const OverlayPump&) = delete;

    /// From `before` to `after`, which differ in nothing that needs another socket.
    virtual void change(const control::OverlaySpec& before, const control::OverlaySpec& after) = 0;
    /// The first call. Calls `done` when the overlay runs, and its first writes are on the disk.
    virtual void start(std::move_only_function<void(Outcome<void>)> done) {
        when_written(std::move(done));
    }
    /// Announces that this member leaves, and calls `done` when others have had time to learn it.
    /// Takes kHandOverMax for events that are under way, and then kFarewellMax, at most.
    virtual void leave(wire::Absence absence, std::function<void()> done) = 0;
    static constexpr Duration kHandOverMax = std::chrono::seconds(2);
    static constexpr Duration kFarewellMax = std::chrono::seconds(1);
    [[nodiscard]] virtual const Endpoint& bound() const = 0;

    // -- Of native overlays only --
    /// Calls `done` when other members have the events that were published here, or after
    /// kHandOverMax. `leave` does this by itself.
    virtual void hand_over(std::function<void()> done) { done(); }
    /// Before any end: dismisses the workers, and calls `done` when the disk has the state of all
    /// jobs, or after kStoreJobsMax.
    virtual void store_jobs(std::function<void()> done) { done(); }
    static constexpr Duration kStoreJobsMax = std::chrono::seconds(3);
    /// The last call if there is no `leave`: stores where our stream of events ends.
    virtual void close_stream() {}
    /// The addresses to announce (port 0: the bound one), and all that this host has now.
    virtual void relocate(std::vector<Endpoint> /*addresses*/, std::vector<Subnet> /*subnets*/) {}
    /// What `seeds_command` has listed, in place of its last list.
    virtual void replace_listed_seeds(const std::vector<std::string>& /*seeds*/) {}
    /// What is read here, as patterns of topics.
    virtual void set_interest(std::vector<std::string> patterns) { (void)patterns; }
    /// The keys that are valid, the first to seal with: secrets.
    [[nodiscard]] virtual std::vector<KeyText> ring() const { return {}; }
    /// The rows of these tables, but for events, which the log has.
    /// Large tables are read in several turns, so their rows are not of one instant.
    virtual void snapshot(sql::TableSet tables, const sql::KeySelection& keys,
                          control::Reply<sql::Snapshot> reply);
    /// Asks members; calls `take` on this thread, at the end of the overlay at the latest with the
    /// last item or a refusal. `ticket` is for `end_query`, and unique in the daemon.
    virtual void query(std::uint64_t ticket, control::AskQuery wanted, control::QueryTaker take);
    /// `take` is not called again.
    virtual void end_query(std::uint64_t ticket) { (void)ticket; }
    /// See overlay/services.hpp.
    virtual Outcome<void> write_services(const service::EntryWrites& entries);
    virtual Outcome<service::EntryPage> read_services(const std::string& after);
    virtual service::AnsweredAddresses try_addresses(const std::vector<MemberId>& /*hosts*/) {
        return {};
    }
    virtual void contact(const Endpoint& /*address*/) {}
    virtual void watch_paths(const std::vector<MemberId>& /*hosts*/) {}
    /// What an application answered to a query that was given to the sink.
    virtual void answer_query(MemberId to, std::uint64_t number, client::QueryDesk::Verdict verdict,
                              Bytes payload);
};

/// All native overlays of a host are pumps.
[[nodiscard]] inline OverlayPump& as_pump(control::Overlay& overlay) {
    return static_cast<OverlayPump&>(overlay);  // NOLINT(*-static-cast-downcast)
}

}  // namespace grapevine::daemon
