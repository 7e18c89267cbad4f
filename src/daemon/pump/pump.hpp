#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/lifetime.hpp"
#include "base/time.hpp"
#include "control/control.hpp"
#include "daemon/pump/admin/admin_requests.hpp"
#include "daemon/pump/admin/common_watch.hpp"
#include "daemon/pump/event_requests.hpp"
#include "daemon/pump/feed_connections.hpp"
#include "daemon/pump/group_requests.hpp"
#include "daemon/pump/group_sockets.hpp"
#include "daemon/pump/job_requests.hpp"
#include "daemon/pump/map/map_requests.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/pump/pump_context.hpp"
#include "daemon/pump/queries/named_queries.hpp"
#include "daemon/pump/queries/query_requests.hpp"
#include "daemon/pump/queries/snapshot_reader.hpp"
#include "daemon/pump/write_driver.hpp"
#include "overlay/gossiperl/statistics.hpp"
#include "overlay/join_watch.hpp"
#include "overlay/overlay.hpp"
#include "overlay/path_reporter.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/resolver.hpp"
#include "runtime/net/udp_socket.hpp"

namespace grapevine::daemon {

/// Drives one native overlay: datagrams, time and commands in; datagrams, writes and news out.
/// It owns the sockets and timers, and answers questions about members. Requests on other subjects,
/// and the actions that concern them, go to its `Parts`.
///
/// Lives on the thread of its loop; nothing in it is shared.
class Pump final : public OverlayPump, public control::NativeOverlay {
public:
    /// Binds `bind`; `start` follows. Port 0 in the addresses becomes the bound one.
    static Outcome<std::unique_ptr<Pump>> open(runtime::Loop& loop, runtime::Resolver& resolver,
                                               const Endpoint& bind, overlay::Settings settings,
                                               overlay::Start start, Sinks sinks,
                                               std::optional<OldClients> clients,
                                               status::KeyHistory key_history = {"", {}, {}});
    void start(control::LongTasks::Done done) override;

    [[nodiscard]] control::NativeOverlay* native() override { return this; }
    [[nodiscard]] control::OverlayMap& map() override { return parts_->map; }
    [[nodiscard]] control::OverlayQueries& queries() override { return parts_->queries; }
    [[nodiscard]] control::OverlayAdmin& admin() override { return parts_->admin; }
    [[nodiscard]] control::OverlayGroups& groups() override { return parts_->groups; }
    [[nodiscard]] control::OverlayJobs& jobs() override { return parts_->job_requests; }

    [[nodiscard]] control::OverlayView view() const override;
    [[nodiscard]] std::vector<control::MemberView> members() const override;
    [[nodiscard]] Outcome<control::MemberView> member(const std::string& member) const override;
    [[nodiscard]] Outcome<control::gossiperl::StatisticsView> statistics(
        const std::string& window) const override;

    [[nodiscard]] Outcome<control::RecordView> record(const std::string& member) const override;
    Outcome<control::KeyValue> set_record(const std::string& key,
                                          const std::string& value) override;
    Outcome<void> erase_record(const std::string& key) override;
    Outcome<void> forget(const std::string& member) override;
    Outcome<void> join(const std::vector<std::string>& seeds) override;
    void replace_listed_seeds(const std::vector<std::string>& seeds) override;

    void change(const control::OverlaySpec& before, const control::OverlaySpec& after) override;
    void relocate(std::vector<Endpoint> addresses, std::vector<Subnet> subnets) override;
    void snapshot(sql::TableSet tables, const sql::KeySelection& keys,
                  control::Reply<sql::Snapshot> reply) override;
    void leave(wire::Absence absence, std::function<void()> done) override;
    void hand_over(std::function<void()> done) override;
    void store_jobs(std::function<void()> done) override;
    void close_stream() override;
    [[nodiscard]] const Endpoint& bound() const override;
    void when_written(std::move_only_function<void(Outcome<void>)> done) override;

    void list_members(control::Reply<std::vector<control::MemberView>> reply) override {
        parts_->snapshots.list_members(std::move(reply));
    }
    void publish(control::Publication wanted,
                 control::Reply<control::PublishReceipt> reply) override {
        parts_->events.publish(std::move(wanted), std::move(reply));
    }
    void set_interest(std::vector<std::string> patterns) override {
        parts_->events.set_interest(std::move(patterns));
    }
    [[nodiscard]] std::vector<KeyText> ring() const override { return parts_->admin.ring(); }
    void query(std::uint64_t ticket, control::AskQuery wanted, control::QueryTaker take) override {
        parts_->named_queries.query(ticket, std::move(wanted), std::move(take));
    }
    void end_query(std::uint64_t ticket) override { parts_->named_queries.end_query(ticket); }
    void answer_query(MemberId to, std::uint64_t number, client::QueryDesk::Verdict verdict,
                      Bytes payload) override {
        parts_->named_queries.answer_query(to, number, verdict, std::move(payload));
    }
    Outcome<void> write_services(const service::EntryWrites& entries) override {
        return parts_->map.write_services(entries);
    }
    Outcome<service::EntryPage> read_services(const std::string& after) override;
    service::AnsweredAddresses try_addresses(const std::vector<MemberId>& hosts) override;
    void contact(const Endpoint& address) override;
    void watch_paths(const std::vector<MemberId>& hosts) override;

private:
    using Progress = control::LongTasks::Progress;
    struct Starting {
        Endpoint bind;
        std::vector<Bytes> cells;  ///< Of the stored map.
        std::size_t restored;
        std::optional<OldClients> clients;
        status::KeyHistory key_history;
    };
    struct Parts {
        explicit Parts(Pump& pump);

        PumpContext context;
        JobStorage jobs;
        EventRequests events;
        NamedQueries named_queries;
        FeedConnections feeds{context};
        KeyRecorder recorder{context};
        MapRequests map{context, recorder};
        QueryRequests queries{context};
        AdminRequests admin{context};
        GroupRequests groups{context};
        JobRequests job_requests{context};
        SnapshotReader snapshots{context, map, admin};
    };

    Pump(runtime::Loop& loop, runtime::Resolver& resolver, Sinks sinks);
    Outcome<void> begin(Starting starting);
    void on_received(std::span<const runtime::Received> datagrams);
    void on_unreachable(const Endpoint& to, Obstacle obstacle);
    void on_announcement(const Endpoint& from, ByteView bytes);
    void set_ports(std::vector<Endpoint>& addresses) const;
    void on_timer();
    void report_conditions();
    /// `perform`, then `settle`.
    void drain();
    /// Performs the overlay's actions. Datagrams and news wait for `settle`, which is needed only
    /// once per batch of datagrams.
    void perform(Instant now);
    void settle();
    void send_bulk();
    void pass_news();
    void arm();
    void transmit(overlay::Overlay::Transmit transmit);
    void resolve(const std::string& name);
    void note(control::LogItem::What what);
    void tell_retention();
    [[nodiscard]] control::MemberView view_of_change(const protocol::MemberChange& change) const;
    /// Calls `done` as soon as `is_over`, and at `until` at the latest.
    void wait_until(std::function<bool()> is_over, Instant until, std::function<void()> done);

    runtime::Loop& loop_;
    runtime::Resolver& resolver_;
    Sinks sinks_;
    std::optional<Starting> starting_;  ///< Until the map is restored, datagrams are dropped.
    std::optional<runtime::UdpSocket> socket_;
    std::unique_ptr<overlay::Overlay> overlay_;
    overlay::Statistics statistics_;
    std::optional<StatisticsFeed> statistics_feed_;
    std::optional<GroupSockets> groups_;  ///< If the settings name any.
    runtime::Timer timer_;
    overlay::PathReporter path_reporter_;
    Instant armed_at_{};
    runtime::Timer farewell_timer_;
    runtime::Timer bulk_timer_{loop_, [this] { settle(); }};
    std::vector<control::LogItem> news_;
    std::optional<WriteDriver> write_driver_;
    storage::Writes* writes_ = nullptr;  ///< Of `write_driver_`.
    control::LongTasks long_tasks_{
        [this](std::function<void()> step) { loop_.post_yielding(std::move(step)); },
        kLongTasksMax};
    std::optional<Parts> parts_;  ///< Made by `open`, after all that they use.
    overlay::OverlayWatch watch_{loop_.now()};
    CommonWatch common_watch_;
    std::set<std::string> resolving_;  ///< Seeds whose lookup is under way.
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
