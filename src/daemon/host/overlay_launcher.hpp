#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/lifetime.hpp"
#include "client/gossiperl/sessions.hpp"
#include "control/control.hpp"
#include "daemon/gossiperl/bridges.hpp"
#include "daemon/gossiperl/influx_writer.hpp"
#include "daemon/gossiperl/passed_events.hpp"
#include "daemon/host/condition_book.hpp"
#include "daemon/host/default_overlay.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/host/network_watcher.hpp"
#include "daemon/host/overlay_table.hpp"
#include "daemon/host/query_router.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/service_files.hpp"
#include "daemon/sql/sql_runner.hpp"
#include "daemon/store_gate.hpp"
#include "daemon/workers.hpp"
#include "status/key_history.hpp"
#include "storage/overlay_image.hpp"
#include "storage/state_image.hpp"

namespace grapevine::daemon {

/// Opens and closes the overlays of the table: it reads what is stored, makes the pump on its
/// worker, and connects the pump to the log, the services, the aggregates and the samples. `Host`
/// decides when, and begins an operation on an overlay only when the one before has ended.
///
/// Lives on the thread of the API. Pumps are made and destroyed on their worker.
class OverlayLauncher {
public:
    using Shown = control::Reply<control::OverlayView>;
    /// `brief`: only the daemon stops. `for_good`: the other members also retire this host.
    /// `silent`: as `no`, but the events that are under way are handed over first.
    enum class Farewell : std::uint8_t { yes, no, silent, brief, for_good };
    /// What the disk has of one overlay.
    struct Stored {
        storage::OverlayImage image;
        storage::StateImage state;
        std::vector<storage::Entry> admission;
        protocol::JobImage jobs;
        std::vector<client::SavedSession> sessions;
        std::optional<PassedEvents> passed;
        status::KeyHistory key_history{"", {}, {}};
        std::string name_suffix;  ///< See name_suffix.hpp.
    };
    /// All of these outlive the launcher.
    struct Context {
        runtime::Loop& loop;
        control::Control& control;
        const Config& config;
        const ServiceFiles& service_files;
        Workers& workers;
        StoreGate& store;
        runtime::Resolver& resolver;
        Prober& prober;
        Sampler& sampler;
        NetworkWatcher& network;
        SqlRunner& sql;
        QueryRouter& queries;
        const ConditionBook& conditions;
    };

    /// `on_moved` is called with an overlay that must be opened again: on another address, with
    /// other common settings, or because a twin has displaced it.
    OverlayLauncher(const Context& host, OverlayTable& overlays,
                    std::function<void(const std::string&)> on_moved)
        : host_(host), overlays_(overlays), on_moved_(std::move(on_moved)) {}
    /// Closes all overlays, without a farewell.
    ~OverlayLauncher();

    /// Statistics of every overlay go there too. Before the first `open`.
    void write_statistics_to(std::shared_ptr<InfluxWriter> writer) { influx_ = std::move(writer); }
    [[nodiscard]] InfluxWriter::Counters influx_counters() const {
        return influx_ ? influx_->counters() : InfluxWriter::Counters();
    }

    /// After a refusal, the state of the overlay is `failed`.
    void open(const std::string& name, Shown reply);
    /// Closes it without a farewell, and opens it again as soon as the disk answers.
    void reopen(const std::string& name, Shown reply);
    /// Ends the pump, with or without a farewell, then calls `done` here.
    void close(const std::string& name, Farewell farewell, std::function<void()> done);
    /// Closes the overlay with a farewell, and erases it from the disk and from the table.
    void remove(const std::string& name, const control::Reply<void>& reply);

    /// Connects the overlays that the configuration names in `replaces`, and no others.
    void set_bridges();
    /// Gives a running overlay the addresses that its settings stand for now.
    void relocate(const std::string& name);
    /// Starts the samples that the overlay's settings name; none if it does not run.
    void sample(const std::string& name);
    /// Registers what files define for this overlay.
    void set_service_files(const std::string& name);
    /// Passes the settings and conditions of this host to the services of an overlay.
    void tell_services(const HostedOverlay& entry) const;
    [[nodiscard]] DefaultOverlay& default_overlay() { return default_overlay_; }
    [[nodiscard]] const DefaultOverlay& default_overlay() const { return default_overlay_; }

private:
    using MakePump =
        std::move_only_function<Outcome<std::unique_ptr<OverlayPump>>(OverlayPump::Sinks)>;

    /// Null for an overlay of the old protocol.
    std::shared_ptr<JobFile> job_file_of(const std::string& name);
    /// Makes what stays when the overlay is opened again, unless it has that already.
    Outcome<void> prepare(const std::string& name);
    /// Before an overlay that a twin has displaced is opened again: a new identity, or a refusal.
    Outcome<void> give_way(HostedOverlay& entry, Stored& stored);
    void locate(const HostedOverlay& entry, control::Reply<Location> reply);
    void open_native(const std::string& name, Stored stored, const Location& location, Shown reply);
    void open_gossiperl(const std::string& name, Stored stored, Shown reply);
    /// Runs `make` on the overlay's worker and takes the pump that it makes.
    void launch(const std::string& name, MakePump make, Shown reply);
    [[nodiscard]] OverlayPump::Sinks make_sinks(const std::string& name);
    void on_launched(const std::string& name, std::unique_ptr<OverlayPump> pump,
                     const Shown& reply);
    void note_failure(HostedOverlay& entry, const Refusal& refusal) const;
    /// Lists of an overlay that does not run must not be shown.
    void stop_services(const HostedOverlay& entry) const;
    /// Passes the topics that readers want to the overlay.
    void tell_interest(const std::string& name);
    /// Passes on what has happened in an overlay.
    void take_news(const std::string& name);
    /// `is_whole`: none were lost after them.
    /// Readers that are not served by `until` get a later turn of the loop.
    void take_items(const HostedOverlay& entry, std::vector<control::LogItem>& items, bool is_whole,
                    Instant until = kNever) const;

    Context host_;
    OverlayTable& overlays_;
    std::function<void(const std::string&)> on_moved_;
    DefaultOverlay default_overlay_{host_.store, overlays_};
    std::shared_ptr<InfluxWriter> influx_;
    std::shared_ptr<Bridges> bridges_ = std::make_shared<Bridges>();
    SlowThread disk_{host_.loop.clock()};  ///< Reads and erases what is stored of whole overlays.
    std::shared_ptr<WayBack> way_back_ = std::make_shared<WayBack>();
    std::uint64_t next_ticket_ = 1;  ///< See `HostedOverlay::locating`.
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
