#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/event_log.hpp"
#include "client/gossiperl/sessions.hpp"
#include "client/query_desk.hpp"
#include "control/control.hpp"
#include "daemon/gossiperl/influx_writer.hpp"
#include "daemon/host/company.hpp"
#include "daemon/host/condition_book.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/host/entrance.hpp"
#include "daemon/host/location.hpp"
#include "daemon/host/news.hpp"
#include "daemon/host/turns.hpp"
#include "daemon/lab/lab_room.hpp"
#include "daemon/limits.hpp"
#include "daemon/pump/pump.hpp"
#include "daemon/services/keeper.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/sql/aggregate_keeper.hpp"
#include "daemon/sql/sampler.hpp"
#include "daemon/sql/sql_thread.hpp"
#include "daemon/store_gate.hpp"
#include "daemon/workers.hpp"
#include "protocol/limits.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/resolver.hpp"
#include "storage/overlay_image.hpp"
#include "storage/state_image.hpp"

namespace grapevine::daemon {

/// The daemon as a whole: its overlays, and the requests that clients can make. Lives on the thread
/// of the API; each request to an overlay is posted to that overlay's thread, and the answer is
/// posted back.
class Host final : public control::Control {
public:
    /// Takes the overlay as it is after a change.
    using Shown = control::Reply<control::OverlayView>;
    /// What the disk has of one overlay.
    struct Stored {
        storage::OverlayImage image;
        storage::StateImage state;
        std::vector<client::SavedSession> sessions;
    };

    Host(runtime::Loop& loop, Workers& workers, StoreGate& store, runtime::Resolver& resolver,
         Config config);
    ~Host() override;

    /// Statistics of every overlay go there too. Before `start`.
    void write_statistics_to(std::shared_ptr<InfluxWriter> writer) { influx_ = std::move(writer); }

    using Counters = std::vector<std::pair<std::string, std::uint64_t>>;
    /// `add` appends the counters of other parts of the daemon to the metrics.
    void count_also(std::function<void(Counters&)> add) { add_counters_ = std::move(add); }

    /// Starts the overlays of the configuration and those defined over the API, and calls `done`
    /// when each has started or failed. The refusals name the overlay.
    void start(std::function<void(std::vector<Refusal>)> done);

    /// The daemon will end now, and probably be started again: other hosts keep our services.
    void announce_restart();
    /// Leaves every overlay, then calls `done`. Bounded by OverlayPump::kFarewellMax.
    void stop(std::function<void()> done);

    /// Applies the overlays of a reloaded configuration: starts new ones, leaves removed ones and
    /// updates changed ones. Overlays made over the API stay as they are.
    void reload(Config config);

    // -- control::Control --
    [[nodiscard]] control::InfoView info() const override;
    Outcome<void> report_conditions(const std::string& overlay, const std::string& reporter,
                                    std::vector<control::Condition> conditions) override;
    void metrics(control::Reply<std::string> reply) override;
    void list_overlays(control::Reply<std::vector<control::OverlayView>> reply) override;
    void show_overlay(const std::string& name, Shown reply) override;
    void create_overlay(control::OverlaySpec spec, Shown reply) override;
    void change_overlay(control::OverlaySpec spec, Shown reply) override;
    void remove_overlay(const std::string& name, control::Reply<void> reply) override;
    void leave_overlay(const std::string& name, control::Reply<void> reply) override;
    void add_seeds(const std::string& name, const std::vector<std::string>& seeds,
                   control::Reply<void> reply) override;
    void join(const std::string& token, Shown reply) override;
    void invite(const std::string& name, std::vector<std::string> seeds,
                control::Reply<std::string> reply) override;
    void create_gossiperl(const std::string& name, control::gossiperl::Settings settings,
                          control::Reply<void> reply) override;
    void change_gossiperl(const std::string& name, control::gossiperl::Settings settings,
                          control::Reply<void> reply) override;
    std::shared_ptr<control::Log> log(const std::string& overlay) override;
    Outcome<std::shared_ptr<control::Aggregates>> aggregates(const std::string& overlay) override;
    Outcome<std::shared_ptr<control::Services>> services(const std::string& overlay) override;
    void run_sql(const std::string& overlay, control::Statement statement,
                 control::Reply<control::TableView> reply) override;
    std::shared_ptr<void> query(const std::string& overlay, control::AskQuery wanted,
                                control::QueryTaker take) override;
    Outcome<std::shared_ptr<void>> serve(const std::string& overlay, const std::string& name,
                                         control::CallTaker take) override;
    Outcome<void> answer_query(const std::string& overlay, const std::string& id,
                               Bytes payload) override;
    control::Lab* lab() override { return is_stopping_ ? nullptr : &lab_; }

    /// Begins a new life of every native overlay, with fresh random numbers and without a farewell:
    /// this machine may have been resumed from an older state, in which it has sent already what it
    /// would seal now under the same nonces.
    void renew();

    /// All running overlays have the members that `wait_for` asks for.
    [[nodiscard]] bool has_company() const;

    /// Bound addresses of running overlays, by name.
    [[nodiscard]] std::map<std::string, std::string> bound() const;

private:
    /// `failed`: could not be opened. It is tried again if the obstacle may pass, and at a reload.
    enum class State { starting, running, left, failed };
    /// Where it was defined, which decides who may change it and how long it lives: `session`
    /// overlays came over the old REST API and end with the daemon, as they did in the original.
    enum class Origin { file, api, session };
    struct Entry {
        control::OverlaySpec spec;
        Origin origin = Origin::file;
        State state = State::starting;
        runtime::Loop* worker = nullptr;
        std::shared_ptr<OverlayPump> pump;  ///< Only touched, and destroyed, on `worker`.
        std::shared_ptr<client::EventLog> log;
        std::shared_ptr<client::QueryDesk> desk;
        std::shared_ptr<Company> company = std::make_shared<Company>();
        std::shared_ptr<News> news = std::make_shared<News>();
        std::string bound;
        /// Why it could not be opened; while it runs, why it has no address.
        std::optional<Refusal> obstacle;
        Instant retry_at{};
        Duration retry_pause{};
        std::uint64_t locating = 0;                   ///< The ticket of the latest `relocate`.
        std::vector<control::Condition> conditions;   ///< As its pump last reported them.
        sql::Engine::Counters sql;                    ///< Of statements of users.
        std::shared_ptr<AggregateKeeper> aggregates;  ///< Of a native overlay, as `services`.
        std::shared_ptr<ServiceKeeper> services;
    };
    using SnapshotDone = AggregateKeeper::SnapshotDone;

    Outcome<Passage> reach(const std::string& overlay) override;

    /// Starts the overlay of `entry` on its worker.
    void open(const std::string& name, Shown reply);
    void open_native(const std::string& name, Stored stored, const Location& location, Shown reply);
    void open_gossiperl(const std::string& name, Stored stored, Shown reply);
    /// Runs `make` on the overlay's worker and takes the pump that it makes.
    using MakePump =
        std::move_only_function<Outcome<std::unique_ptr<OverlayPump>>(OverlayPump::Sinks)>;
    void launch(const std::string& name, MakePump make, Shown reply);
    /// Closes and opens it in its turn, without a farewell, if it runs.
    void reopen(const std::string& name);

    // -- The network of this host (host_network.cpp) --
    void watch_network();
    void list_interfaces();
    void follow_network();
    /// Replies at once, unless a name must be looked up.
    void locate(const Entry& entry, control::Reply<Location> reply);
    /// Gives a running overlay the addresses that its settings stand for now.
    void relocate(const std::string& name);
    void note_failure(Entry& entry, const Refusal& refusal);
    void retry_failed();

    // -- Queries (host_queries.cpp) --
    [[nodiscard]] std::shared_ptr<client::QueryDesk> make_desk(const std::string& name);
    [[nodiscard]] std::function<void(client::QueryDesk::Query)> query_sink(const std::string& name);
    void answer_about_service(const Entry& entry, const client::QueryDesk::Query& query);
    void tell_query(std::uint64_t ticket, Outcome<control::QueryItem> item);
    void end_query(const std::string& overlay, std::uint64_t ticket);

    /// Passes the topics that readers want to the overlay.
    void tell_interest(const std::string& name);
    /// Starts the samples that the overlay's settings name; none if it does not run.
    void sample(const std::string& name);
    void keep_aggregates(const std::string& name);
    void keep_services(const std::string& name);
    /// Registers what files define for this overlay.
    void set_service_files(const std::string& name);
    /// Everything that is wrong now.
    [[nodiscard]] std::vector<control::Condition> find_conditions() const;
    void watch_conditions();
    /// Passes on what has happened in an overlay.
    void take_news(const std::string& name);
    /// Ends the pump, with or without a farewell, then calls `done` here.
    enum class Farewell { yes, no };
    void close(const std::string& name, Farewell farewell, std::function<void()> done);
    /// Called between closing an overlay and opening it again; `go_on` continues.
    using Closed = std::function<void(std::function<void()> go_on)>;
    void change(
        const std::string& name, const control::OverlaySpec& next, Shown reply,
        const Closed& closed = [](const auto& go_on) { go_on(); });
    /// Applies the configuration to one overlay. Empty `listed`: it is no longer configured.
    void follow(const std::string& name, const std::optional<control::OverlaySpec>& listed,
                const Closed& closed, Shown done);
    /// Runs `step` after all earlier operations on this overlay, and passes its outcome to `reply`.
    void in_turn(const std::string& name, Shown reply, std::function<void(Shown)> step);
    /// For a reply that needs no view.
    static Shown without_view(control::Reply<void> reply);
    Outcome<Entry*> find_running(const std::string& overlay);
    /// Calls `done` once, here, unless we end before.
    void take_snapshot(const std::string& overlay, sql::TableSet tables, SnapshotDone done);
    void add_own_metrics(const std::string& overlay, sql::Snapshot& rows) const;
    void run_statement(const std::string& overlay, std::shared_ptr<const control::Statement> wanted,
                       TakenSnapshot rows, control::Reply<control::TableView> reply);
    void count_statement(const std::string& overlay, const sql::Engine::Counters& before,
                         const sql::Engine::Counters& after);
    [[nodiscard]] Outcome<Entry*> find(const std::string& overlay);
    /// Refuses gossiperl overlays.
    [[nodiscard]] Outcome<Entry*> find_native(const std::string& overlay);
    /// Refuses overlays of the configuration file. `verb`: what was to be done with it.
    [[nodiscard]] Outcome<Entry*> find_changeable(const std::string& overlay,
                                                  std::string_view verb);
    /// Of what waits between threads.
    [[nodiscard]] std::vector<std::pair<std::string, std::uint64_t>> queue_counters() const;
    [[nodiscard]] control::OverlayView stub_view(const Entry& entry) const;
    void complete_view(control::OverlayView& view, const Entry& entry) const;
    /// The same for an answer about `name`, if it has a view.
    void complete_view(Outcome<control::OverlayView>& view, const std::string& name) const;
    void create(control::OverlaySpec spec, Origin origin, Shown reply);
    /// The same, in its turn.
    void make(control::OverlaySpec spec, Origin origin, Shown reply);
    /// `add_seeds`, with the overlay as the reply.
    void extend(const Invitation& invitation, Shown reply);
    /// For a specification without an address: takes `port` or the next above that is free.
    void make_from_port(control::OverlaySpec spec, Origin origin, std::uint16_t port, Shown reply);

    runtime::Loop& loop_;
    Workers& workers_;
    StoreGate& store_;
    runtime::Resolver& resolver_;
    Config config_;
    Definitions definitions_;
    std::shared_ptr<InfluxWriter> influx_;
    SlowThread disk_;              ///< Reads and erases what is stored of whole overlays.
    std::size_t sql_waiting_ = 0;  ///< Statements of users that are not answered.
    /// Before what uses them, which ends first. Of users, and of aggregates: those must not wait
    /// for a user's heavy statement.
    SqlThread sql_thread_;
    SqlThread aggregating_;
    Sampler sampler_;
    LabRoom lab_;
    std::function<void(Counters&)> add_counters_;
    Prober prober_;  ///< Of the checks of services.
    ConditionBook conditions_;
    runtime::Timer conditions_timer_;
    runtime::Timer network_timer_{loop_, [this] { follow_network(); }};
    std::optional<runtime::InterfaceWatch> interface_watch_;
    std::vector<runtime::Interface> interfaces_;
    bool is_network_changed_ = false;
    std::map<std::string, Entry> entries_;
    Turns turns_;  ///< Of what is done with each overlay.
    /// The callback of each open query; at most kGathersMax per overlay.
    std::map<std::uint64_t, std::shared_ptr<control::QueryTaker>> queries_;
    std::uint64_t next_ticket_ = 1;
    bool is_started_ = false;
    bool is_stopping_ = false;
    std::shared_ptr<Host*> self_;
    /// For queries of members.
    std::shared_ptr<Entrance> entrance_ = std::make_shared<Entrance>(kQueriesWaitingMax);
    std::shared_ptr<WayBack> way_back_ = std::make_shared<WayBack>();
};

/// Whether a later attempt may succeed: a port in use, a missing address, a full disk.
bool is_passing(const Refusal& refusal);

/// What is kept for the subscribers of an overlay.
client::EventLog::Limits retention_of(const control::OverlaySpec& spec);

/// Prometheus text of `views`, `info` and the other counters of the daemon.
std::string render_metrics(const std::vector<control::OverlayView>& views,
                           const control::InfoView& info,
                           const std::vector<std::pair<std::string, std::uint64_t>>& counters);

/// Resident memory of this process, from /proc.
std::int64_t resident_bytes();

}  // namespace grapevine::daemon
