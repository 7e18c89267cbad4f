#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/event_log.hpp"
#include "client/query_desk.hpp"
#include "control/views.hpp"
#include "daemon/host/company.hpp"
#include "daemon/host/news.hpp"
#include "daemon/host/overlay_layers.hpp"
#include "daemon/job_file.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/services/keeper_driver.hpp"
#include "daemon/sql/aggregate_keeper.hpp"
#include "daemon/sql/sampler.hpp"
#include "runtime/loop.hpp"
#include "sql/engine.hpp"

namespace grapevine::daemon {

/// `failed`: could not be opened. It is tried again if the obstacle may pass, and at a reload.
enum class OverlayState : std::uint8_t { starting, running, left, failed };
/// Where it was defined, which decides who may change it and how long it lives: `session`
/// overlays came over the old REST API and end with the daemon, as they did in the original.
enum class OverlayOrigin : std::uint8_t { file, api, session };

/// What the thread of the API holds of one overlay. All but the pump and the company stays when it
/// is opened again.
struct HostedOverlay {
    OverlayLayers layers;
    control::OverlaySpec spec;  ///< This and the next follow from the layers: see `define`.
    OverlayOrigin origin = OverlayOrigin::file;
    bool is_retired = false;  ///< It has left for good, and is not opened at a start.
    OverlayState state = OverlayState::starting;
    runtime::Loop* worker = nullptr;
    std::shared_ptr<OverlayPump> pump;  ///< Only touched, and destroyed, on `worker`.
    std::shared_ptr<client::EventLog> log;
    std::shared_ptr<client::QueryDesk> desk;
    std::shared_ptr<Company> company = std::make_shared<Company>();
    std::shared_ptr<News> news = std::make_shared<News>();
    std::string bound;
    bool has_cached_peers = false;  ///< At its last start.
    /// Why it could not be opened; while it runs, why it has no address.
    std::optional<Refusal> obstacle;
    /// The address of the twin that keeps the identity, until the overlay is opened again.
    std::optional<std::string> displaced_by;
    /// Why it has a new identity, and until when that is shown.
    std::optional<std::pair<control::Condition, Instant>> new_identity;
    Instant retry_at{};
    Duration retry_pause{};
    std::uint64_t locating = 0;                   ///< The ticket of the latest `relocate`.
    std::vector<control::Condition> conditions;   ///< As its pump last reported them.
    std::int64_t clock_correction_ms = 0;         ///< Likewise; see protocol::Clocks.
    sql::Engine::Counters sql;                    ///< Of statements of users.
    std::shared_ptr<AggregateKeeper> aggregates;  ///< Of a native overlay, as `services`.
    std::shared_ptr<keeper::Keeper> services;
    std::shared_ptr<JobFile> jobs;

    void define(OverlayLayers next);
    /// Whether the overlay runs, and its pump reports such a condition.
    [[nodiscard]] bool has_condition(control::ConditionKind kind) const;
    /// Runs `task` on the thread of the pump; does nothing if there is no pump.
    void post(std::move_only_function<void(OverlayPump&)> task) const;
};

/// Adds what the pump does not know to its view of the overlay.
void complete_view(control::OverlayView& view, const HostedOverlay& entry, const Sampler& sampler);
/// The view of an overlay whose pump cannot be asked.
control::OverlayView stub_view(const HostedOverlay& entry, const Sampler& sampler,
                               const std::string& host_name);

/// Whether a later attempt may succeed: a port in use, a missing address, a full disk.
bool is_passing(const Refusal& refusal);
/// The cure of what keeps an overlay from starting, and what happens next.
std::string cure_of_start(const Refusal& obstacle);

/// What is kept for the subscribers of an overlay.
client::EventLog::Limits retention_of(const control::OverlaySpec& spec);

}  // namespace grapevine::daemon
