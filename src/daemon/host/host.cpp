#include "daemon/host/host.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <fstream>
#include <unistd.h>
#include <utility>

#include "admission/documents.hpp"
#include "base/limits.hpp"
#include "daemon/host/invitation_fit.hpp"
#include "daemon/host/service_conditions.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/settings/overlay_change.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "daemon/settings/protocol_settings.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

/// Alive members whose addresses an invitation carries besides our own.
constexpr std::size_t kInvitationPeersMax = 3;

/// All overlays of a host are pumps, which also give access to data that users must not see.
const OverlayPump& pump_of(const control::Overlay& overlay) {
    return static_cast<const OverlayPump&>(overlay);
}

/// Flags beside `agent --join` make its overlay a table of the configuration. This stores that
/// overlay too, so that a start without the invitation has its keys.
Outcome<void> store_invited_table(const Invitation& invitation, HostedOverlay& entry,
                                  Definitions& definitions) {
    control::OverlaySpec spec = to_spec(invitation);
    if (!entry.layers.table || entry.layers.table->keys != spec.keys) return {};
    std::optional<control::OverlaySpec>& stored = entry.layers.stored;
    if (stored) spec = control::merged(*stored, spec);
    // The members know the host by these.
    spec.bind = entry.spec.bind;
    spec.member_name = entry.spec.member_name;
    spec.operators = entry.spec.operators;
    spec = completed(std::move(spec), entry.layers.host_name);
    if (stored && !overlay_change(*stored, spec).is_any) return {};
    GV_TRY_VOID(definitions.save(spec));
    stored = std::move(spec);
    return {};
}

control::Condition bridge_missing(const std::string& native, const std::string& old) {
    return {
        control::ConditionKind::bridge_missing,
        {native},
        fmt::format("it replaces the overlay \"{}\", which does not exist here, so their clients "
                    "do not hear each other",
                    old),
        "correct the name in 'replaces', create that overlay, or delete 'replaces'"};
}

/// Drops the oldest seeds, so that `wanted` can be added.
void make_room(std::optional<std::vector<std::string>>& held,
               const std::vector<std::string>& wanted) {
    if (!held || held->size() + wanted.size() <= kSeedsMax) return;
    held->erase(held->begin(),
                held->end() - static_cast<std::ptrdiff_t>(kSeedsMax - wanted.size()));
}

}  // namespace

std::int64_t resident_bytes() {
    std::ifstream file("/proc/self/statm");
    std::int64_t total_pages = 0;
    std::int64_t resident_pages = 0;
    file >> total_pages >> resident_pages;
    return file ? resident_pages * ::sysconf(_SC_PAGESIZE) : 0;
}

std::shared_ptr<control::Log> Host::log(const std::string& overlay) {
    const HostedOverlay* const entry = overlays_.get(overlay);
    return entry == nullptr ? nullptr : entry->log;
}

std::map<std::string, std::string> Host::bound() const {
    std::map<std::string, std::string> addresses;
    for (const auto& [name, entry] : overlays_) {
        if (entry.state == OverlayState::running) addresses[name] = entry.bound;
    }
    return addresses;
}

// On this thread if that of the overlay is waiting: the datagrams leave before it could wake up.
// A batch takes milliseconds, for which DNS and other requests must not wait.
void Host::publish(const std::string& overlay, control::Publication wanted,
                   control::Reply<control::PublishReceipt> reply) {
    const auto entry = overlays_.find_running(overlay);
    const bool is_passed =
        entry && std::holds_alternative<control::Publish>(wanted) &&
        (*entry)->worker->try_visit([&] {
            (*entry)->pump->publish(std::move(wanted),
                                    control::from_afar(std::move(reply), way_home()));
        });
    // NOLINTNEXTLINE(bugprone-use-after-move): they were moved only if there was a visit.
    if (!is_passed) Control::publish(overlay, std::move(wanted), std::move(reply));
}

void Host::answer_jobs(const std::string& overlay, std::uint64_t worker,
                       control::JobAnswers answers, control::Reply<void> reply) {
    const auto entry = overlays_.find_running(overlay);
    std::optional<Outcome<void>> outcome;
    const bool is_passed = entry && (*entry)->worker->try_visit([&] {
        if (const auto groups = control::part_of<control::OverlayGroups>(*(*entry)->pump))
            outcome = (*groups)->answer_jobs(worker, answers);
    });
    if (is_passed && outcome) return reply(*std::move(outcome));
    Control::answer_jobs(overlay, worker, std::move(answers), std::move(reply));
}

// Waking the overlay's thread, and being woken by it, takes longer than the rest of the request.
void Host::read_key(const std::string& overlay, const std::string& key,
                    const std::string& elements_after,
                    control::Reply<control::StateEntryView> reply) {
    const auto entry = overlays_.find_running(overlay);
    std::optional<Outcome<control::StateEntryView>> found;
    const bool is_read = entry && (*entry)->worker->try_visit([&] {
        if (const auto map = control::part_of<control::OverlayMap>(*(*entry)->pump))
            found = (*map)->state(key, elements_after);
    });
    if (is_read && found) return reply(*std::move(found));
    Control::read_key(overlay, key, elements_after, std::move(reply));
}

std::function<void(std::move_only_function<void()>)> Host::way_home() const {
    const auto run = lifetime_.guard([](std::move_only_function<void()>& task) { task(); });
    return [&loop = loop_, run](std::move_only_function<void()> task) {
        loop.post([run, task = std::move(task)]() mutable { run(task); });
    };
}

Outcome<Host::Passage> Host::reach(const std::string& overlay) {
    const HostedOverlay* const entry = GV_TRY(overlays_.find_running(overlay));
    return Passage{
        [worker = entry->worker,
         pump = entry->pump](std::move_only_function<void(control::Overlay&)> visit) {
            worker->post_yielding([pump, visit = std::move(visit)]() mutable { visit(*pump); });
        },
        way_home()};
}

Outcome<void> Host::check_view(const std::string& overlay) {
    const HostedOverlay* const entry = overlays_.get(overlay);
    const bool is_running = entry != nullptr && entry->state == OverlayState::running;
    return is_running ? entry->company->check() : Outcome<void>();
}

Outcome<std::shared_ptr<control::Services>> Host::services(const std::string& overlay) {
    const HostedOverlay* const entry = GV_TRY(overlays_.find_native(overlay));
    if (entry->services) return entry->services;
    // Its stored services have not been read.
    if (const auto running = overlays_.find_running(overlay); !running)
        return std::unexpected(running.error());
    return refuse(Refusal::Code::internal, "the overlay runs without services", "");
}

Outcome<std::string> Host::served_overlay(std::string_view table,
                                          const std::string& configured) const {
    if (!configured.empty()) return configured;
    return launcher_.default_overlay().name(table);
}

Outcome<std::shared_ptr<control::Aggregates>> Host::aggregates(const std::string& overlay) {
    return GV_TRY(overlays_.find_native(overlay))->aggregates;
}

// -- Reading --

namespace {

constexpr std::string_view kStarting = "an overlay is starting";

std::optional<std::string_view> why_not_ready(const HostedOverlay& entry,
                                              const std::vector<control::Condition>& conditions) {
    if (entry.state == OverlayState::starting) return kStarting;
    if (entry.state == OverlayState::failed) return "an overlay could not be started";
    const auto is_refusal = [&](const control::Condition& each) {
        return each.kind == control::ConditionKind::not_admitted && each.overlay == entry.spec.name;
    };
    if (std::ranges::any_of(conditions, is_refusal)) return "an overlay does not admit this host";
    if (entry.state == OverlayState::running && !entry.company->is_complete())
        return "an overlay has fewer members than wait_for asks for";
    return std::nullopt;
}

}  // namespace

control::InfoView Host::info() const {
    control::InfoView view;
    view.version = GRAPEVINE_VERSION;
    view.node_name = config_.name;
    view.uptime_ms =
        std::chrono::duration_cast<std::chrono::milliseconds>(loop_.now().time_since_epoch())
            .count();
    view.resident_bytes = resident_bytes();
    view.overlays = overlays_.size();
    view.state_folder = config_.state_folder;
    view.config_file = config_.config_file;
    view.conditions = conditions_.list();
    if (overlays_.is_stopping()) view.not_ready.emplace_back("it is stopping");
    if (!is_started_) view.not_ready.emplace_back(kStarting);
    if (store_.is_failing()) view.not_ready.emplace_back("the disk takes no writes");
    const std::vector<std::string> of_daemon = view.not_ready;
    const auto add_once = [](std::vector<std::string>& causes, std::string_view cause) {
        if (std::ranges::count(causes, cause) == 0) causes.emplace_back(cause);
    };
    for (const auto& [name, entry] : overlays_) {
        control::OverlayReadiness own{name, of_daemon,
                                      entry.has_condition(control::ConditionKind::never_joined)};
        if (const auto cause = why_not_ready(entry, view.conditions)) {
            add_once(own.not_ready, *cause);
            add_once(view.not_ready, *cause);
        }
        // The user has asked for that, so it is no fault of the daemon.
        if (entry.state == OverlayState::left) own.not_ready.emplace_back("this host has left it");
        view.readiness.push_back(std::move(own));
    }
    view.is_ready = view.not_ready.empty();
    return view;
}

Outcome<void> Host::report_conditions(const std::string& overlay, const std::string& reporter,
                                      std::vector<control::Condition> conditions) {
    GV_TRY_VOID(overlays_.find_native(overlay));
    return conditions_.report(loop_.now(), overlay + '/' + reporter, std::move(conditions));
}

void Host::watch_conditions() {
    constexpr Duration kLookInterval = std::chrono::seconds(1);
    select_services();
    conditions_.expire_reports(loop_.now());
    conditions_.update(runtime::wall_now(), find_conditions());
    for (const auto& [name, entry] : overlays_) {
        launcher_.tell_services(entry);
        if (!entry.log) continue;
        entry.log->expire(loop_.now());
        for (const std::string& line : entry.log->losses().take_reports())
            runtime::log::warn("events", "'{}': {}", name, line);
    }
    seed_commands_.tick();
    retry_failed();
    conditions_timer_.arm(loop_.now() + kLookInterval);
}

std::vector<control::Condition> Host::find_conditions() const {
    std::vector<control::Condition> found;
    if (store_.is_failing()) {
        found.push_back({control::ConditionKind::disk_failing,
                         {},
                         "the disk takes no writes",
                         "free space in the state folder, or look for errors of the disk"});
    }
    if (!reload_problems_.empty()) {
        const Refusal& first = reload_problems_.front();
        const std::size_t more = reload_problems_.size() - 1;
        found.push_back({control::ConditionKind::reload_failed,
                         {},
                         fmt::format("the last reload was refused: {}{}", first.message,
                                     more == 0 ? "" : fmt::format(" (and {} more)", more)),
                         with_reload(first.cure)});
    }
    std::ranges::move(file_conditions(service_file_problems()), std::back_inserter(found));
    const auto add_if_ambiguous = [&](const char* table, const auto& listener) {
        if (listener.bind.empty() || overlays_.size() == 0) return;
        if (const auto name = served_overlay(table, listener.overlay); !name) {
            found.push_back({control::ConditionKind::overlay_ambiguous,
                             {.item = table},
                             "questions that name no overlay fail: " + name.error().message,
                             name.error().cure});
        }
    };
    add_if_ambiguous("dns", config_.dns);
    add_if_ambiguous("consul", config_.consul);
    add_if_ambiguous("xds", config_.xds);
    for (const auto& [native, old] : config_.replaced_overlays) {
        if (!overlays_.contains(old)) found.push_back(bridge_missing(native, old));
    }
    if (add_conditions_) add_conditions_(found);
    seed_commands_.add_conditions(found);
    for (const auto& [name, entry] : overlays_) {
        if (entry.new_identity && loop_.now() < entry.new_identity->second)
            found.push_back(entry.new_identity->first);
        if (entry.state == OverlayState::running) {
            // Every new host has never joined for a moment, which is no reason for a warning.
            std::ranges::copy_if(entry.conditions, std::back_inserter(found),
                                 [is_alone = entry.has_condition(control::ConditionKind::alone)](
                                     const control::Condition& each) {
                                     return is_alone ||
                                            each.kind != control::ConditionKind::never_joined;
                                 });
            if (entry.obstacle)
                found.push_back({control::ConditionKind::address_missing,
                                 {name},
                                 entry.obstacle->message,
                                 entry.obstacle->cure});
        } else if (entry.obstacle) {
            found.push_back({control::ConditionKind::overlay_failed,
                             {name},
                             "the overlay could not be started: " + entry.obstacle->message,
                             cure_of_start(*entry.obstacle)});
        }
        const bool is_waiting =
            entry.state == OverlayState::running && !entry.company->is_complete();
        if (is_waiting) {
            found.push_back({control::ConditionKind::members_missing,
                             {name},
                             fmt::format("fewer than {} members are there, as wait_for asks",
                                         entry.spec.wait_for.value_or(1)),
                             "look at the other hosts, and at the seeds of this overlay"});
        }
        if (auto loss =
                entry.log ? entry.log->losses().condition(entry.log->now(), name) : std::nullopt)
            found.push_back(*std::move(loss));
        if (auto stuck = entry.log ? entry.log->losses().stuck_condition(entry.log->now(), name)
                                   : std::nullopt)
            found.push_back(*std::move(stuck));
        if (entry.log && !entry.log->too_large_prefixes().empty()) {
            found.push_back({control::ConditionKind::prefix_too_large,
                             {name},
                             fmt::format("a program gets no changes of the keys below '{}', "
                                         "because they are too many or too large to follow",
                                         *entry.log->too_large_prefixes().begin()),
                             "delete keys, or let it follow a longer prefix; 'grapevine clients' "
                             "on that host names the program"});
        }
        if (!entry.services) continue;
        entry.services->add_conditions(found);
        std::ranges::move(loopback_conditions(name, *entry.services, network_.interfaces()),
                          std::back_inserter(found));
    }
    return found;
}

std::set<std::string> Host::native_overlays() const {
    std::set<std::string> names;
    // During a reload the table does not have the overlays of the configuration yet.
    for (const control::OverlaySpec& spec : config_.overlays) {
        if (!is_gossiperl(spec)) names.insert(spec.name);
    }
    for (const auto& [name, entry] : overlays_) {
        if (entry.origin == OverlayOrigin::api || entry.layers.stored) names.insert(name);
    }
    // It is joined only after the others have started, which must not make one of them the first.
    if (const auto invitation = parse_invitation(config_.join_token.value_or("")))
        names.insert(invitation->overlay);
    return names;
}

std::vector<FileProblem> Host::service_file_problems() const {
    std::vector<FileProblem> problems = services_used_.problems;
    for (const auto& [name, entry] : overlays_) {
        if (!entry.services) continue;
        std::ranges::move(find_unregistered(services_used_.files, name, *entry.services),
                          std::back_inserter(problems));
    }
    return problems;
}

bool Host::has_company() const {
    return std::ranges::all_of(overlays_, [](const auto& named) {
        return named.second.state != OverlayState::running || named.second.company->is_complete();
    });
}

void Host::complete_view(Outcome<control::OverlayView>& view, const std::string& name) {
    const HostedOverlay* const entry = overlays_.get(name);
    if (!view || entry == nullptr) return;
    daemon::complete_view(*view, *entry, sampler_);
    if (!is_gossiperl(entry->spec)) view->history_prefixes = config_.history_prefixes;
}

void Host::list_overlays(control::Reply<std::vector<control::OverlayView>> reply) {
    struct Gathering {
        std::vector<control::OverlayView> views;
        std::size_t missing = 0;
        control::Reply<std::vector<control::OverlayView>> reply;
    };
    if (overlays_.size() == 0) return reply(std::vector<control::OverlayView>());
    const auto gathering = std::make_shared<Gathering>();
    gathering->reply = std::move(reply);
    gathering->missing = overlays_.size();
    gathering->views.resize(overlays_.size());
    std::size_t index = 0;
    for (const auto& [name, entry] : overlays_) {
        const std::size_t place = index++;
        gathering->views[place] = stub_view(entry, sampler_, config_.name);
        show_overlay(name, [gathering, place](Outcome<control::OverlayView> view) {
            if (view) gathering->views[place] = *std::move(view);
            if (--gathering->missing == 0) gathering->reply(std::move(gathering->views));
        });
    }
}

void Host::show_overlay(const std::string& name, Shown reply) {
    const auto entry = overlays_.find(name);
    if (entry && (*entry)->state != OverlayState::running)
        return reply(stub_view(**entry, sampler_, config_.name));
    on(
        name, [](const control::Overlay& overlay) { return overlay.view(); },
        [this, name, reply = std::move(reply)](Outcome<control::OverlayView> view) {
            complete_view(view, name);
            reply(std::move(view));
        });
}

void Host::metrics(control::Reply<std::string> reply) {
    list_overlays(
        [this, reply = std::move(reply)](const Outcome<std::vector<control::OverlayView>>& views) {
            Counters counters = queue_counters();
            if (add_counters_) add_counters_(counters);
            counters.emplace_back("ephemeral", config_.is_ephemeral ? 1 : 0);
            std::vector<control::StatusView> statuses;
            for (const auto& [name, entry] : overlays_) {
                const bool is_known = entry.services && (entry.services->lookup().is_settled() ||
                                                         entry.services->lookup().obstacle());
                if (is_known) statuses.push_back(entry.services->status().view());
            }
            reply(render_metrics(*views, statuses, info(), counters));
        });
}

std::vector<std::pair<std::string, std::uint64_t>> Host::queue_counters() const {
    const StoreGate::Counters store = store_.counters();
    const runtime::Resolver::Counters names = resolver_.counters();
    const InfluxWriter::Counters points = launcher_.influx_counters();
    const runtime::TurnMeter::Reading turns = workers_.meter().read(loop_.now());
    return {
        {"turns_total", turns.turns},
        {"turns_long_total", turns.long_turns},
        {"turn_longest_us",
         static_cast<std::uint64_t>(turns.longest / std::chrono::microseconds(1))},
        {"store_writes_waiting", store.waiting},
        {"store_writes_refused_total", store.refused},
        {"names_waiting", names.waiting},
        {"names_refused_total", names.refused},
        {"sql_waiting", sql_.waiting()},
        {"queries_waiting", queries_.entrance().waiting()},
        {"queries_refused_total", queries_.entrance().refused()},
        {"lab_runs", lab_.open_count()},
        {"lab_commands_refused_total", lab_.refused()},
        {"influx_points_waiting", points.points_waiting},
        {"influx_points_dropped_total", points.points_dropped_full + points.points_dropped_refused},
    };
}

// -- Changing --

void Host::add_seeds(const std::string& name, const std::vector<std::string>& seeds,
                     control::Reply<void> reply) {
    std::vector<std::string> whole = seeds_in(seeds);
    const auto kept = [&]() -> Outcome<void> {
        for (const std::string& seed : whole) GV_TRY_VOID(check_seed(seed));
        HostedOverlay* const entry = GV_TRY(overlays_.find_native(name));
        OverlayLayers next = entry->layers;
        std::vector<std::string> all = next.base().seeds.value_or(std::vector<std::string>{});
        for (const std::string& seed : whole) {
            if (std::ranges::find(all, seed) == all.end()) all.push_back(seed);
        }
        if (all.size() > kSeedsMax) {
            return refuse(Refusal::Code::over_limit,
                          fmt::format("an overlay has at most {} seeds", kSeedsMax),
                          "change the overlay's seeds instead: grapevine overlay change", "seeds");
        }
        next.base().seeds = std::move(all);
        if (next.uses_stored()) GV_TRY_VOID(definitions_.save(next.base()));
        entry->define(std::move(next));
        return {};
    }();
    if (!kept) return reply(kept);
    // It opens with the seeds of its settings, which have these now.
    if (overlays_.at(name).state == OverlayState::left)
        return rejoin_overlay(name, std::move(reply));
    on(
        name, [whole](control::NativeOverlay& overlay) { return overlay.join(whole); },
        std::move(reply));
}

void Host::join(const std::string& token, Shown reply) {
    const auto invitation = parse_invitation(token);
    if (!invitation) return reply(std::unexpected(invitation.error()));
    HostedOverlay* const entry = overlays_.get(invitation->overlay);
    if (entry == nullptr) {
        return create(to_spec(*invitation), OverlayOrigin::api, std::move(reply));
    }
    if (config_.join_token == token) {
        // The overlay runs without it, so a full disk must not end the daemon.
        if (const auto stored = store_invited_table(*invitation, *entry, definitions_); !stored) {
            runtime::log::error("store", "overlay '{}' needs --join at the next start too: {}",
                                invitation->overlay, describe(stored.error()));
        }
    }
    // The invitation of `agent --join` comes again at each start, whether the overlay runs or not.
    const auto own_keys = entry->spec.keys.value_or(std::vector<std::string>{});
    const bool is_same = std::ranges::any_of(invitation->keys, [&](const KeyText& key) {
        return std::ranges::find(own_keys, format_key(key)) != own_keys.end();
    });
    if (is_same) return extend(*invitation, std::move(reply));
    if (const auto native = overlays_.find_native(invitation->overlay); !native) {
        return reply(std::unexpected(native.error()));
    }
    if (!is_only_a_table(*entry)) return fit(*invitation, std::move(reply));
    show_overlay(invitation->overlay, [this, invited = *invitation, reply = std::move(reply)](
                                          const Outcome<control::OverlayView>& view) {
        if (!view) return reply(view);
        if (has_met_others(*view)) return fit(invited, reply);
        create(to_spec(invited), OverlayOrigin::api, reply);
    });
}

bool Host::has_retired_from(const std::string& invitation) {
    const auto parsed = parse_invitation(invitation);
    const HostedOverlay* const entry = parsed ? overlays_.get(parsed->overlay) : nullptr;
    return entry != nullptr && entry->is_retired;
}

void Host::fit(const Invitation& invitation, Shown reply) {
    const auto entry = overlays_.find(invitation.overlay);
    if (!entry) return reply(std::unexpected(entry.error()));
    on(
        invitation.overlay,
        [invited = invitation, spec = (*entry)->spec](const control::Overlay& overlay) {
            return fit_invitation(
                invited, {spec, pump_of(overlay).ring(), overlay.view().members_alive <= 1});
        },
        [this, invited = invitation, reply = std::move(reply)](const Outcome<InvitationUse>& use) {
            if (!use) return reply(std::unexpected(use.error()));
            if (*use == InvitationUse::seeds) return extend(invited, reply);
            take_keys(invited, [this, invited, reply](const Outcome<control::OverlayView>& taken) {
                if (!taken) return reply(taken);
                extend(invited, reply);
            });
        });
}

void Host::take_keys(const Invitation& invitation, Shown reply) {
    in_turn(invitation.overlay, std::move(reply), [this, invitation](Shown changed) {
        const auto entry = overlays_.find_running(invitation.overlay);
        if (!entry) return changed(std::unexpected(entry.error()));
        runtime::log::info("overlay",
                           "'{}' has missed a rotation, and takes key {} of the invitation",
                           invitation.overlay, invitation.keys.front().id);
        OverlayLayers next = (*entry)->layers;
        // The old keys go: after a rotation by hand, no notice would remove them.
        next.base().keys = to_spec(invitation).keys;
        change(invitation.overlay, next, std::move(changed));
    });
}

void Host::take_ticket(const Invitation& invitation, Shown reply) {
    in_turn(invitation.overlay, std::move(reply), [this, invitation](Shown changed) {
        const auto entry = overlays_.find(invitation.overlay);
        if (!entry) return changed(std::unexpected(entry.error()));
        OverlayLayers next = (*entry)->layers;
        next.base().ticket = invitation.ticket;
        next.base().operators = invitation.operators;
        change(invitation.overlay, next, std::move(changed));
    });
}

void Host::extend(const Invitation& invitation, Shown reply) {
    const auto issued_ms = [](const std::string& text) {
        const auto secret = admission::parse_ticket(text);
        return secret ? secret->ticket.issued_ms : -1;
    };
    const HostedOverlay* const entry = overlays_.get(invitation.overlay);
    const std::string held = entry != nullptr ? entry->spec.ticket.value_or("") : "";
    const auto add = [this, invitation, reply] {
        // Each invitation has other seeds, and a host may be given one at every run of its tool.
        if (HostedOverlay* const target = overlays_.get(invitation.overlay))
            make_room(target->layers.base().seeds, invitation.seeds);
        add_seeds(invitation.overlay, invitation.seeds,
                  [this, name = invitation.overlay, reply](const Outcome<void>& added) {
                      if (!added) return reply(std::unexpected(added.error()));
                      show_overlay(name, reply);
                  });
    };
    const auto take = [this, invitation, reply, add] {
        take_ticket(invitation, [reply, add](const Outcome<control::OverlayView>& taken) {
            if (!taken) return reply(taken);
            add();
        });
    };
    if (entry == nullptr || invitation.ticket.empty() || invitation.ticket == held) return add();
    if (issued_ms(invitation.ticket) > issued_ms(held)) return take();
    // An older invitation can name former operators, so only a host that is refused takes it.
    on(
        invitation.overlay,
        [](const control::OverlayAdmin& admin) { return !admin.admission().refusal.empty(); },
        [add, take](const Outcome<bool>& is_refused) {
            if (is_refused.value_or(false)) return take();
            add();
        });
}

void Host::invite(const std::string& name, std::vector<std::string> seeds,
                  control::Reply<std::string> reply) {
    const auto entry = overlays_.find_native(name);
    if (!entry) return reply(std::unexpected(entry.error()));
    seeds = seeds_in(seeds);
    if (seeds.size() > kSeedsMax) {
        return reply(refuse(Refusal::Code::over_limit,
                            fmt::format("an invitation has at most {} seeds", kSeedsMax),
                            "give fewer: one that answers is enough", "seeds"));
    }
    for (const std::string& seed : seeds) {
        if (auto checked = check_seed(seed); !checked) {
            return reply(std::unexpected(checked.error()));
        }
    }
    const control::OverlaySpec& spec = (*entry)->spec;
    Invitation invitation;
    invitation.overlay = name;
    invitation.cipher = *spec.cipher;
    invitation.profile = *spec.profile;
    invitation.detector = spec.detector.value_or("");
    invitation.operators = spec.operators.value_or(std::vector<std::string>{});
    invitation.common = common_settings_of(spec);
    invitation.seeds = std::move(seeds);
    on(
        name,
        [invitation](const control::Overlay& overlay) {
            Invitation whole = invitation;
            // The keys that are valid now: a rotation may have replaced those of the configuration.
            whole.keys = pump_of(overlay).ring();
            if (!whole.seeds.empty()) return format_invitation(whole);
            // Ourselves, and a few others, because this host may be down when it is used.
            whole.seeds = overlay.view().advertise;
            std::size_t peers = 0;
            for (const control::MemberView& member : overlay.members()) {
                if (member.is_self || member.status != control::MemberStatus::alive) continue;
                if (peers++ == kInvitationPeersMax) break;
                whole.seeds.push_back(to_string(member.addresses.front()));
            }
            return format_invitation(whole);
        },
        std::move(reply));
}

}  // namespace grapevine::daemon
