#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/lifetime.hpp"
#include "base/time.hpp"
#include "control/control.hpp"
#include "daemon/gossiperl/client_door.hpp"
#include "daemon/pump/admin/zone_thread.hpp"
#include "daemon/pump/group_sockets.hpp"
#include "daemon/pump/join_watch.hpp"
#include "daemon/pump/map/long_tasks.hpp"
#include "daemon/pump/map/state_copy.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/pump/publish_queue.hpp"
#include "daemon/pump/queries/query_run.hpp"
#include "daemon/pump/queries/record_ages.hpp"
#include "daemon/pump/writes.hpp"
#include "overlay/gossiperl/statistics.hpp"
#include "overlay/overlay.hpp"
#include "protocol/limits.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/resolver.hpp"
#include "runtime/net/udp_socket.hpp"
#include "storage/batch.hpp"

namespace grapevine::daemon {

/// Drives one native overlay: datagrams, time and commands in; datagrams, writes and news out.
/// Lives on the thread of its loop; nothing in it is shared.
class Pump final : public OverlayPump, public control::NativeOverlay {
public:
    /// Which applications with a client library of the old protocol are served, and how.
    struct Clients {
        std::string symmetric_key;
        std::uint16_t port = 0;  ///< On loopback.
        bool is_local_delivery = false;
        std::vector<client::SavedSession> saved;  ///< Of an earlier start.
    };
    /// Binds `bind`; `start` follows. Port 0 in the addresses becomes the bound one.
    static Outcome<std::unique_ptr<Pump>> open(runtime::Loop& loop, runtime::Resolver& resolver,
                                               const Endpoint& bind, overlay::Settings settings,
                                               overlay::Start start, Sinks sinks,
                                               std::optional<Clients> clients);
    ~Pump() override;
    void start(LongTasks::Done done) override;

    [[nodiscard]] control::NativeOverlay* native() override { return this; }
    [[nodiscard]] control::OverlayView view() const override;
    [[nodiscard]] std::vector<control::MemberView> members() const override;
    void list_members(control::Reply<std::vector<control::MemberView>> reply) override;
    [[nodiscard]] Outcome<control::MemberView> member(const std::string& member) const override;
    void publish(control::Publish wanted, control::Reply<control::PublishReceipt> reply) override;
    [[nodiscard]] Outcome<control::gossiperl::StatisticsView> statistics(
        const std::string& window) const override;

    [[nodiscard]] Outcome<control::RecordView> record(const std::string& member) const override;
    Outcome<control::KeyValue> set_record(const std::string& key,
                                          const std::string& value) override;
    Outcome<void> erase_record(const std::string& key) override;
    Outcome<void> forget(const std::string& member) override;
    Outcome<void> join(const std::vector<std::string>& seeds) override;
    void round_trip(const std::string& from, const std::string& to,
                    control::Reply<control::RoundTripView> reply) override;
    void reachability(std::chrono::milliseconds age_max,
                      control::Reply<control::ReachabilityView> reply) override;
    [[nodiscard]] Outcome<control::TopologyView> topology() const override;
    void trace(const control::TraceEvent& wanted,
               control::Reply<control::TraceView> reply) override;
    void estimate(const control::Estimate& wanted,
                  control::Reply<control::EstimateView> reply) override;

    [[nodiscard]] Outcome<control::StateEntryView> state(
        const std::string& key, const std::string& elements_after) override;
    void list_state(const control::ListState& wanted,
                    control::Reply<control::StatePage> reply) override;
    Outcome<control::StateEntryView> put_state(const control::PutState& wanted) override;
    void load_state(control::LoadState wanted, control::Reply<void> reply) override;
    Outcome<void> erase_state(const std::string& key,
                              const std::optional<control::StateVersion>& expected) override;
    Outcome<control::StateEntryView> count_state(const std::string& key,
                                                 std::int64_t change) override;
    void change_state_set(control::ChangeStateSet wanted,
                          control::Reply<control::StateEntryView> reply) override;

    [[nodiscard]] control::KeysView keys() const override;
    Outcome<control::Decided<control::KeysView>> rotate_keys(
        const control::RotateKeys& wanted) override;
    [[nodiscard]] std::vector<control::WipeView> wipes() const override;
    Outcome<control::Decided<control::WipeView>> wipe(const control::Wipe& wanted) override;
    [[nodiscard]] control::RolloutView rollout() const override;
    Outcome<control::Decided<control::RolloutView>> propose_rollout(
        const control::ProposeRollout& wanted) override;
    Outcome<control::RolloutView> return_rollout() override;
    [[nodiscard]] control::SummaryView summary() const override;
    void set_summary(const control::SetSummary& wanted,
                     control::Reply<control::Decided<control::SummaryView>> reply) override;
    Outcome<control::SummaryView> set_zone_value(const std::string& key,
                                                 const std::optional<std::string>& value) override;

    void change(const control::OverlaySpec& before, const control::OverlaySpec& after) override;
    void relocate(std::vector<Endpoint> addresses, std::vector<Subnet> subnets) override;
    void set_interest(std::vector<std::string> patterns) override;
    [[nodiscard]] std::vector<KeyText> ring() const override;
    void snapshot(sql::TableSet tables, control::Reply<sql::Snapshot> reply) override;
    void query(std::uint64_t ticket, control::AskQuery wanted, control::QueryTaker take) override;
    void end_query(std::uint64_t ticket) override;
    void answer_query(MemberId to, std::uint64_t number, client::QueryDesk::Verdict verdict,
                      Bytes payload) override;
    Outcome<void> publish_services(const ServiceEntries& entries) override;
    void leave(std::function<void()> done) override;
    [[nodiscard]] const Endpoint& bound() const override;
    void when_written(std::move_only_function<void(Outcome<void>)> done) override;

    using Gathered = overlay::Overlay::Gathered;
    /// Puts a question to `targets` and calls `done` once, on this thread: with the answers, or
    /// with the refusal (see `protocol::Node::ask`), also if the overlay ends before.
    void ask(const std::vector<MemberId>& targets, protocol::QuestionKind kind, Bytes body,
             Duration patience, control::Reply<Gathered> reply);

private:
    using Progress = LongTasks::Progress;
    using WriteStep = std::move_only_function<Outcome<Progress>(Instant)>;
    struct Starting {
        Endpoint bind;
        std::vector<Bytes> cells;  ///< Of the stored map.
        std::size_t restored;
        std::optional<Clients> clients;
    };

    Pump(runtime::Loop& loop, runtime::Resolver& resolver, Sinks sinks);
    Outcome<void> begin(Starting starting);
    Outcome<void> open_clients(Clients clients);
    void on_received(std::span<const runtime::Received> datagrams);
    void on_unreachable(const Endpoint& to, Obstacle obstacle);
    void on_announcement(const Endpoint& from, ByteView bytes);
    void set_ports(std::vector<Endpoint>& addresses) const;
    void on_timer();
    /// `perform`, then `settle`.
    void drain();
    /// The same after a change that a user asked for.
    void drain_change();
    /// Performs the overlay's actions. Datagrams and news wait for `settle`, which is needed only
    /// once per batch of datagrams.
    void perform(Instant now);
    void settle();
    void arm();
    void transmit(overlay::Overlay::Transmit transmit);
    void resolve(const std::string& name);
    void on_gathered(Gathered gathered);
    // pump_queries.cpp
    void on_answered(const overlay::Overlay::Answered& answered);
    void on_asked(overlay::Overlay::Asked asked);
    bool on_query_end(const Gathered& gathered);
    void on_estimated(const overlay::Overlay::Estimated& told);
    [[nodiscard]] Bytes built_in_answer(std::string_view name) const;
    void reply(MemberId to, std::uint64_t number, const protocol::QueryReply& what);
    /// Passes the civil time at `now` to the overlay.
    void tell_wall(Instant now);
    [[nodiscard]] static control::LogItem::Event log_item_of(
        const overlay::Overlay::EventDelivered& delivered);
    void note(control::LogItem::What what);
    void note_state(const overlay::Overlay::StateChanged& changed);
    void note_entry(const std::string& key);
    void note_large_set();
    void note_reload(const overlay::Overlay::StateReloaded& reloaded);
    void open_copies();
    Outcome<void> check_store();
    /// Changes the shared map, unless writes to the disk are failing.
    template <typename Write>
    std::invoke_result_t<Write, Instant> write_state(Write write);
    /// The same in several turns. Calls `done` when all steps are on the disk.
    void write_in_steps(WriteStep step, LongTasks::Done done);
    Outcome<control::PublishReceipt> publish_now(control::Publish wanted);
    void keys_changed(const overlay::Overlay::KeysChanged& changed);
    void config_changed(const overlay::Overlay::ConfigChanged& changed);
    void tell_retention();
    Outcome<MemberId> find_awaited(const std::string& member) const;
    [[nodiscard]] Instant publish_at(Instant now);
    /// Which member is meant if a living and a dead or left one have the same name.
    enum class Prefer : std::uint8_t { present, gone };
    Outcome<MemberId> find(const std::string& member, Prefer prefer = Prefer::present) const;
    void add_member(MemberId member, sql::TableSet tables, sql::Snapshot& rows) const;
    LongTasks::Step state_reader(std::shared_ptr<sql::Snapshot> rows);
    /// Steps that pass entries of the shared map to `take`, until it returns false.
    LongTasks::Step map_reader(control::ListState wanted,
                               std::function<bool(control::StateEntryView)> take);
    Outcome<control::Decided<control::SummaryView>> set_checked_summary(
        const control::SetSummary& wanted);
    void add_zones(sql::Snapshot& rows) const;
    [[nodiscard]] control::MemberView view_of_member(const protocol::Member& member) const;
    [[nodiscard]] control::MemberView view_of_change(const protocol::MemberChange& change) const;
    [[nodiscard]] control::RoundTripView round_trip_view(MemberId from, MemberId to) const;
    static void add_measured(control::RoundTripView& view, MemberId start, MemberId end,
                             const Gathered& gathered);
    void finish_reachability(const Outcome<control::ReachabilityView>& outcome);
    /// Sent again by peers after our start, though old clients may have had it before.
    [[nodiscard]] bool is_refill(const protocol::Event& event) const;
    void tell_clients(const protocol::Event& event);
    void tell_interest();
    void wait_for_farewell(Instant until, std::function<void()> done);

    runtime::Loop& loop_;
    runtime::Resolver& resolver_;
    Sinks sinks_;
    Instant started_at_;
    WallTime started_wall_;
    std::optional<Starting> starting_;  ///< Until the map is restored, datagrams are dropped.
    std::optional<runtime::UdpSocket> socket_;
    ZoneThread zone_thread_{loop_, [this](const ZoneThread::Task& task, Bytes attributes) {
                                overlay_->summaries().evaluated(task, std::move(attributes));
                            }};
    std::unique_ptr<overlay::Overlay> overlay_;
    overlay::Statistics statistics_;
    std::optional<StatisticsFeed> statistics_feed_;
    std::unique_ptr<ClientDoor> clients_;
    std::vector<std::string> reader_topics_;
    std::vector<std::string> told_interest_;
    bool is_publishing_for_others_ = false;  ///< And not for one of `clients_`.
    std::optional<GroupSockets> groups_;     ///< If the settings name any.
    PublishQueue publishes_;
    runtime::Timer timer_;
    Instant armed_at_{};
    runtime::Timer farewell_timer_;
    std::vector<control::LogItem> news_;
    RecordAges record_ages_;
    /// The callback of each question that the node has open.
    std::map<std::uint64_t, control::Reply<Gathered>> gathering_;
    /// A running estimate and its callback; at most kAggregateRunsMax.
    struct Estimating {
        control::EstimateView view;
        Instant begun{};
        control::Reply<control::EstimateView> reply;
    };
    std::map<std::uint64_t, Estimating> estimating_;
    std::map<std::uint64_t, QueryRun> queries_;  ///< By the number of the question.
    std::vector<control::Reply<control::ReachabilityView>>
        reach_waiting_;  ///< For the one matrix that is being made.
    std::optional<Writes> writes_;
    LongTasks long_tasks_{loop_};
    WriteStep rest_of_change_;            ///< For the `when_written` that follows the change.
    std::set<std::string> changed_sets_;  ///< Large sets with changes not yet reported.
    std::string noted_set_;               ///< The last one of this pass through them.
    runtime::Timer changed_sets_timer_{loop_, [this] { note_large_set(); }};
    std::optional<StateCopies> copies_;
    JoinWatch join_watch_{started_at_};
    std::set<std::string> resolving_;  ///< Seeds whose lookup is under way.
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
