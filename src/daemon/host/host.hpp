#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/lifetime.hpp"
#include "control/control.hpp"
#include "daemon/gossiperl/influx_writer.hpp"
#include "daemon/host/condition_book.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/host/network_watcher.hpp"
#include "daemon/host/overlay_launcher.hpp"
#include "daemon/host/overlay_table.hpp"
#include "daemon/host/query_router.hpp"
#include "daemon/host/turns.hpp"
#include "daemon/lab/lab_room.hpp"
#include "daemon/limits.hpp"
#include "daemon/seeds/seed_commands.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/sql/sampler.hpp"
#include "daemon/sql/sql_runner.hpp"
#include "daemon/store_gate.hpp"
#include "daemon/workers.hpp"
#include "protocol/limits.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/resolver.hpp"

namespace grapevine::daemon {

/// The daemon as a whole: its overlays, and the requests that clients can make. Lives on the thread
/// of the API; each request to an overlay is posted to that overlay's thread, and the answer is
/// posted back. It decides which overlays exist and when they open and close; `OverlayLauncher`
/// does it.
class Host final : public control::Control {
public:
    /// Takes the overlay as it is after a change.
    using Shown = control::Reply<control::OverlayView>;

    Host(runtime::Loop& loop, Workers& workers, StoreGate& store, runtime::Resolver& resolver,
         Config config);
    ~Host() override;

    /// Statistics of every overlay go there too. Before `start`.
    void write_statistics_to(std::shared_ptr<InfluxWriter> writer) {
        launcher_.write_statistics_to(std::move(writer));
    }

    /// Keeps the checks of services away from these. Before `start`.
    void protect(Prober::Listeners listeners) { prober_.protect(std::move(listeners)); }

    using Counters = std::vector<std::pair<std::string, std::uint64_t>>;
    /// `add` appends the counters of other parts of the daemon to the metrics.
    void count_also(std::function<void(Counters&)> add) { add_counters_ = std::move(add); }
    /// The same for conditions.
    void watch_also(std::function<void(std::vector<control::Condition>&)> add) {
        add_conditions_ = std::move(add);
    }

    /// Starts the overlays of the configuration and those defined over the API, and calls `done`
    /// when each has started or failed. The refusals name the overlay.
    void start(std::function<void(std::vector<Refusal>)> done);

    /// The daemon will end now, and probably be started again: other hosts keep our services.
    void announce_restart(service::Ending ending);
    /// The overlay of clients that cannot name one. `table`: of the configuration, whose key
    /// `overlay` has the value `configured`.
    [[nodiscard]] Outcome<std::string> served_overlay(std::string_view table,
                                                      const std::string& configured) const;
    /// Calls `done` when the logs have all events that were published before this call.
    void flush_logs(std::function<void()> done);
    /// Leaves every overlay, then calls `done`. Bounded as `OverlayPump::leave` is.
    void stop(service::Ending ending, std::function<void()> done);

    /// A configuration that was read again.
    struct NextConfig {
        std::optional<Config> config;  ///< Nothing: it has an error, so nothing changes.
        control::ReloadView view;      ///< Of the parts that are not the host's.
    };
    /// Each `reload` begins by calling `read`. Before `start`.
    void reload_from(std::function<NextConfig()> read) { read_config_ = std::move(read); }
    /// Calls `removed` when a reload has removed an overlay. Before `start`.
    void on_removed(std::function<void()> removed) { on_removed_ = std::move(removed); }

    // -- control::Control --
    [[nodiscard]] control::InfoView info() const override;
    Outcome<void> report_conditions(const std::string& overlay, const std::string& reporter,
                                    std::vector<control::Condition> conditions) override;
    /// Starts the overlays that are new in the configuration, leaves removed ones and updates
    /// changed ones. Reloads run one after the other.
    void reload(control::Reply<control::ReloadView> reply) override;
    void metrics(control::Reply<std::string> reply) override;
    void list_overlays(control::Reply<std::vector<control::OverlayView>> reply) override;
    void show_overlay(const std::string& name, Shown reply) override;
    void create_overlay(control::OverlaySpec spec, Shown reply) override;
    void change_overlay(control::OverlaySpec spec, Shown reply) override;
    void remove_overlay(const std::string& name, control::Reply<void> reply) override;
    void leave_overlay(const std::string& name, control::Reply<void> reply) override;
    void leave_for_good(const std::string& name, control::Reply<void> reply) override;
    void rejoin_overlay(const std::string& name, control::Reply<void> reply) override;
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
    void publish(const std::string& overlay, control::Publication wanted,
                 control::Reply<control::PublishReceipt> reply) override;
    void answer_jobs(const std::string& overlay, std::uint64_t worker, control::JobAnswers answers,
                     control::Reply<void> reply) override;
    void read_key(const std::string& overlay, const std::string& key,
                  const std::string& elements_after,
                  control::Reply<control::StateEntryView> reply) override;
    Outcome<void> check_view(const std::string& overlay) override;
    Outcome<std::shared_ptr<control::Aggregates>> aggregates(const std::string& overlay) override;
    Outcome<std::shared_ptr<control::Services>> services(const std::string& overlay) override;
    void run_sql(const std::string& overlay, control::Statement statement,
                 control::Reply<control::TableView> reply) override {
        sql_.run(overlay, std::move(statement), std::move(reply));
    }
    std::shared_ptr<void> query(const std::string& overlay, control::AskQuery wanted,
                                control::QueryTaker take) override {
        return queries_.query(overlay, std::move(wanted), std::move(take));
    }
    Outcome<std::shared_ptr<void>> serve(const std::string& overlay, const std::string& name,
                                         control::CallTaker take) override {
        return queries_.serve(overlay, name, std::move(take));
    }
    Outcome<void> answer_query(const std::string& overlay, const std::string& id,
                               Bytes payload) override {
        return queries_.answer_query(overlay, id, std::move(payload));
    }
    control::Lab* lab() override { return overlays_.is_stopping() ? nullptr : &lab_; }

    /// Begins a new life of every native overlay, with fresh random numbers and without a farewell:
    /// this machine may have been resumed from an older state, in which it has sent already what it
    /// would seal now under the same nonces.
    void renew();

    /// Whether this host has left the overlay of this invitation for good.
    [[nodiscard]] bool has_retired_from(const std::string& invitation);

    /// All running overlays have the members that `wait_for` asks for.
    [[nodiscard]] bool has_company() const;

    /// Bound addresses of running overlays, by name.
    [[nodiscard]] std::map<std::string, std::string> bound() const;

private:
    using Farewell = OverlayLauncher::Farewell;

    Outcome<Passage> reach(const std::string& overlay) override;
    [[nodiscard]] std::function<void(std::move_only_function<void()>)> way_home() const;

    // -- Reading (host.cpp) --
    /// Everything that is wrong now.
    [[nodiscard]] std::vector<control::Condition> find_conditions() const;
    void watch_conditions();
    /// Those with services: of the configuration and of the API, whether they run or not.
    [[nodiscard]] std::set<std::string> native_overlays() const;
    [[nodiscard]] std::vector<FileProblem> service_file_problems() const;
    /// Of what waits between threads.
    [[nodiscard]] Counters queue_counters() const;
    /// Adds what the pump does not know to an answer about `name`, if it has a view.
    void complete_view(Outcome<control::OverlayView>& view, const std::string& name);
    /// `add_seeds`, with the overlay as the reply.
    void extend(const Invitation& invitation, Shown reply);
    /// `join` for an overlay that this host is in, if the invitation has none of its keys.
    void fit(const Invitation& invitation, Shown reply);
    /// Replaces the configured keys of the overlay by those of the invitation.
    void take_keys(const Invitation& invitation, Shown reply);
    void take_ticket(const Invitation& invitation, Shown reply);

    // -- Creating, changing and removing (host_lifecycle.cpp) --
    /// Runs `step` after all earlier operations on this overlay, and passes its outcome to `reply`.
    void in_turn(const std::string& name, Shown reply, std::function<void(Shown)> step);
    /// For a reply that needs no view.
    static Shown without_view(control::Reply<void> reply);
    void create(control::OverlaySpec spec, OverlayOrigin origin, Shown reply);
    /// The same, in its turn.
    void make(control::OverlaySpec spec, OverlayOrigin origin, Shown reply);
    /// For a specification without an address: takes `port` or the next above that is free.
    void make_from_port(control::OverlaySpec spec, OverlayOrigin origin, std::uint16_t port,
                        Shown reply);
    /// A table without keys defines it, and no other member is stored.
    [[nodiscard]] bool is_only_a_table(const HostedOverlay& entry) const;
    /// `make` for a name that exists. Refused unless that overlay is only a table, and alone.
    void store_below_table(control::OverlaySpec spec, Shown reply);
    /// Called between closing an overlay and opening it again; `go_on` continues.
    using Closed = std::function<void(std::function<void()> go_on)>;
    void change(
        const std::string& name, const OverlayLayers& next, Shown reply,
        const Closed& closed = [](const auto& go_on) { go_on(); });
    /// Reads the folder of service files, and logs its problems.
    void read_services();
    /// Registers the files that were read, unless that was done for the present overlays.
    void select_services();
    /// Calls `done` with the refusals of overlays, by their names.
    void follow_overlays(std::function<void(const std::map<std::string, Refusal>&)> done);
    /// Applies the configuration to one overlay.
    void follow(const std::string& name, const Closed& closed, Shown done);
    /// Closes and opens it in its turn, without a farewell, if it runs.
    void reopen(const std::string& name);
    void follow_network();
    void retry_failed();

    runtime::Loop& loop_;
    Workers& workers_;
    StoreGate& store_;
    runtime::Resolver& resolver_;
    Config config_;
    std::function<NextConfig()> read_config_;
    std::function<void()> on_removed_ = [] {};
    Turns reloads_;
    /// Of the last reload, apart from those that have a condition of their own.
    std::vector<Refusal> reload_problems_;
    ServiceFiles services_read_;
    ServiceFiles services_used_;
    std::optional<std::set<std::string>> services_selected_for_;
    Definitions definitions_;
    std::function<void(Counters&)> add_counters_;
    std::function<void(std::vector<control::Condition>&)> add_conditions_;
    ConditionBook conditions_;
    // What the overlays use stands before them, so that it ends after them.
    Sampler sampler_;
    LabRoom lab_;
    Prober prober_;  ///< Of the checks of services.
    NetworkWatcher network_;
    SqlRunner sql_;
    OverlayTable overlays_;
    QueryRouter queries_{loop_, overlays_};
    SeedCommands seed_commands_{loop_, overlays_};
    Turns turns_;  ///< Of what is done with each overlay.
    OverlayLauncher launcher_;
    runtime::Timer conditions_timer_;
    bool is_started_ = false;
    Lifetime lifetime_;
};

/// Prometheus text of the overlays, their problems, `info` and the other counters of the daemon.
std::string render_metrics(const std::vector<control::OverlayView>& views,
                           const std::vector<control::StatusView>& statuses,
                           const control::InfoView& info,
                           const std::vector<std::pair<std::string, std::uint64_t>>& counters);

[[nodiscard]] inline bool has_met_others(const control::OverlayView& view) {
    return view.members_alive + view.members_suspect + view.members_dead + view.members_left > 1;
}

/// Resident memory of this process, from /proc.
std::int64_t resident_bytes();

}  // namespace grapevine::daemon
