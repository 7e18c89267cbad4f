#include "daemon/host/host.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <fstream>
#include <unistd.h>
#include <utility>

#include "base/limits.hpp"
#include "daemon/settings/invitation.hpp"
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

Refusal no_overlay(const std::string& name) {
    return {Refusal::Code::not_found, fmt::format("there is no overlay '{}' here", name),
            "list them with: grapevine overlay list", "overlay"};
}

std::string cure_of_start(const Refusal& obstacle) {
    return fmt::format(
        "{}{}{}", obstacle.cure, obstacle.cure.empty() ? "" : "; ",
        is_passing(obstacle) ? "the daemon keeps trying" : "reload the configuration to try again");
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
    const auto found = entries_.find(overlay);
    return found == entries_.end() ? nullptr : found->second.log;
}

std::map<std::string, std::string> Host::bound() const {
    std::map<std::string, std::string> addresses;
    for (const auto& [name, entry] : entries_) {
        if (entry.state == State::running) addresses[name] = entry.bound;
    }
    return addresses;
}

Outcome<Host::Entry*> Host::find(const std::string& overlay) {
    if (is_stopping_) {
        return refuse(Refusal::Code::unavailable, "the daemon is shutting down",
                      "ask again when it has been started");
    }
    const auto found = entries_.find(overlay);
    if (found == entries_.end()) return std::unexpected(no_overlay(overlay));
    return &found->second;
}

Outcome<Host::Entry*> Host::find_native(const std::string& overlay) {
    Entry* const entry = GV_TRY(find(overlay));
    if (!is_gossiperl(entry->spec)) return entry;
    return refuse(Refusal::Code::conflict, fmt::format("'{}' is a gossiperl overlay", overlay),
                  "change it in the configuration file, or over the old REST API", "overlay");
}

Outcome<Host::Entry*> Host::find_changeable(const std::string& overlay, std::string_view verb) {
    Entry* const entry = GV_TRY(find(overlay));
    if (entry->origin != Origin::file) return entry;
    return refuse(
        Refusal::Code::conflict,
        fmt::format("overlay '{}' is defined in the configuration file", overlay),
        fmt::format("{} it there and reload with SIGHUP (systemctl reload grapevine)", verb),
        "overlay");
}

Outcome<Host::Entry*> Host::find_running(const std::string& overlay) {
    Entry* const entry = GV_TRY(find(overlay));
    if (entry->state == State::running) return entry;
    if (entry->state == State::failed) {
        return refuse(Refusal::Code::unavailable,
                      fmt::format("the overlay '{}' could not be started: {}", overlay,
                                  entry->obstacle->message),
                      cure_of_start(*entry->obstacle), "overlay");
    }
    const bool has_left = entry->state == State::left;
    return refuse(Refusal::Code::unavailable,
                  has_left ? fmt::format("this daemon has left the overlay '{}'", overlay)
                           : fmt::format("the overlay '{}' is still starting", overlay),
                  has_left ? "restart the daemon to join it again" : "ask again in a moment",
                  "overlay");
}

Outcome<Host::Passage> Host::reach(const std::string& overlay) {
    const Entry* const entry = GV_TRY(find_running(overlay));
    return Passage{
        [worker = entry->worker,
         pump = entry->pump](std::move_only_function<void(control::Overlay&)> visit) {
            worker->post_yielding([pump, visit = std::move(visit)]() mutable { visit(*pump); });
        },
        [self = self_, &loop = loop_](std::move_only_function<void()> task) {
            loop.post([self, task = std::move(task)]() mutable {
                if (*self != nullptr) task();
            });
        }};
}

void Host::tell_interest(const std::string& name) {
    const auto found = entries_.find(name);
    if (found == entries_.end() || found->second.pump == nullptr) return;
    const Entry& entry = found->second;
    entry.worker->post_yielding([pump = entry.pump, patterns = entry.log->wanted()]() mutable {
        pump->set_interest(std::move(patterns));
    });
}

// -- Reading --

control::InfoView Host::info() const {
    control::InfoView view;
    view.version = GRAPEVINE_VERSION;
    view.node_name = config_.name;
    view.uptime_ms =
        std::chrono::duration_cast<std::chrono::milliseconds>(loop_.now().time_since_epoch())
            .count();
    view.resident_bytes = resident_bytes();
    view.overlays = entries_.size();
    view.state_folder = config_.state_folder;
    view.config_file = config_.config_file;
    const bool is_settled = std::ranges::none_of(entries_, [](const auto& named) {
        return named.second.state == State::starting || named.second.state == State::failed;
    });
    view.is_ready =
        is_started_ && !is_stopping_ && is_settled && has_company() && !store_.is_failing();
    view.conditions = conditions_.list();
    return view;
}

Outcome<void> Host::report_conditions(const std::string& overlay, const std::string& reporter,
                                      std::vector<control::Condition> conditions) {
    GV_TRY_VOID(find_native(overlay));
    return conditions_.report(loop_.now(), overlay + '/' + reporter, std::move(conditions));
}

void Host::watch_conditions() {
    constexpr Duration kLookInterval = std::chrono::seconds(1);
    conditions_.expire_reports(loop_.now());
    conditions_.update(runtime::wall_now(), find_conditions());
    retry_failed();
    conditions_timer_.arm(loop_.now() + kLookInterval);
}

std::vector<control::Condition> Host::find_conditions() const {
    std::vector<control::Condition> found;
    if (store_.is_failing()) {
        found.push_back({"disk_failing", "", "error", "the disk takes no writes",
                         "free space in the state folder, or look for errors of the disk"});
    }
    for (const auto& [name, entry] : entries_) {
        if (entry.state == State::running) {
            found.insert(found.end(), entry.conditions.begin(), entry.conditions.end());
            if (entry.obstacle)
                found.push_back({"address_missing", name, "warning", entry.obstacle->message,
                                 entry.obstacle->cure});
        } else if (entry.obstacle) {
            found.push_back({"overlay_failed", name, "error",
                             "the overlay could not be started: " + entry.obstacle->message,
                             cure_of_start(*entry.obstacle)});
        }
        const bool is_waiting = entry.state == State::running && !entry.company->is_complete();
        if (is_waiting) {
            found.push_back({"members_missing", name, "warning",
                             fmt::format("fewer than {} members are there, as wait_for asks",
                                         entry.spec.wait_for.value_or(1)),
                             "look at the other hosts, and at the seeds of this overlay"});
        }
        if (entry.services) entry.services->add_conditions(found);
    }
    return found;
}

bool Host::has_company() const {
    return std::ranges::all_of(entries_, [](const auto& named) {
        return named.second.state != State::running || named.second.company->is_complete();
    });
}

control::OverlayView Host::stub_view(const Entry& entry) const {
    control::OverlayView view;
    view.name = entry.spec.name;
    complete_view(view, entry);
    view.member_name = entry.spec.member_name.value_or(config_.name);
    view.seeds = entry.spec.seeds.value_or(std::vector<std::string>{});
    view.cipher = entry.spec.cipher.value_or("");
    return view;
}

void Host::complete_view(control::OverlayView& view, const Entry& entry) const {
    view.profile = entry.spec.profile.value_or("");
    view.detector = detector_of(entry.spec);
    view.dissemination = dissemination_of(entry.spec);
    view.subscriber_topics = entry.spec.subscriber_topics.value_or(std::vector<std::string>{});
    view.operators = entry.spec.operators.value_or(std::vector<std::string>{});
    view.protocol = entry.spec.protocol.value_or("");
    view.origin = entry.origin == Origin::file  ? "file"
                  : entry.origin == Origin::api ? "api"
                                                : "session";
    switch (entry.state) {
        case State::starting:
            view.state = "starting";
            break;
        case State::running:
            view.state = "running";
            break;
        case State::left:
            view.state = "left";
            break;
        case State::failed:
            view.state = "failed";
            break;
    }
    view.counters.emplace_back("news_waiting", entry.news->waiting());
    view.counters.emplace_back("news_dropped_total", entry.news->dropped());
    if (is_gossiperl(entry.spec)) return;
    view.counters.emplace_back("sql_answered_total", entry.sql.answered);
    view.counters.emplace_back("sql_refused_total", entry.sql.refused);
    view.counters.emplace_back("sql_aborted_total", entry.sql.aborted);
    const Sampler::Counters samples = sampler_.counters(entry.spec.name);
    view.counters.emplace_back("samples_taken_total", samples.taken);
    view.counters.emplace_back("samples_written_total", samples.written);
    view.counters.emplace_back("samples_failed_total", samples.failed);
    if (entry.services) {
        const ServiceKeeper::Counters& services = entry.services->counters();
        view.counters.emplace_back("service_instances", entry.services->catalogue().size());
        view.counters.emplace_back("service_instances_own", entry.services->own_count());
        view.counters.emplace_back("service_checks_total", services.checks);
        view.counters.emplace_back("service_checks_failed_total", services.checks_failed);
        view.counters.emplace_back("service_publications_total", services.publications);
        view.counters.emplace_back("service_repairs_total", services.repairs);
    }
    if (!entry.aggregates) return;
    const AggregateKeeper::Counters& aggregates = entry.aggregates->counters();
    view.counters.emplace_back("aggregates", entry.aggregates->size());
    view.counters.emplace_back("aggregate_rounds_total", aggregates.rounds);
    view.counters.emplace_back("aggregate_computed_total", aggregates.computed);
    view.counters.emplace_back("aggregate_failed_total", aggregates.failed);
    view.counters.emplace_back("aggregate_changed_total", aggregates.changed);
}

void Host::complete_view(Outcome<control::OverlayView>& view, const std::string& name) const {
    const auto found = entries_.find(name);
    if (view && found != entries_.end()) complete_view(*view, found->second);
}

void Host::list_overlays(control::Reply<std::vector<control::OverlayView>> reply) {
    struct Gathering {
        std::vector<control::OverlayView> views;
        std::size_t missing = 0;
        control::Reply<std::vector<control::OverlayView>> reply;
    };
    if (entries_.empty()) return reply(std::vector<control::OverlayView>());
    const auto gathering = std::make_shared<Gathering>();
    gathering->reply = std::move(reply);
    gathering->missing = entries_.size();
    gathering->views.resize(entries_.size());
    std::size_t index = 0;
    for (const auto& [name, entry] : entries_) {
        const std::size_t place = index++;
        gathering->views[place] = stub_view(entry);
        show_overlay(name, [gathering, place](Outcome<control::OverlayView> view) {
            if (view) gathering->views[place] = *std::move(view);
            if (--gathering->missing == 0) gathering->reply(std::move(gathering->views));
        });
    }
}

void Host::show_overlay(const std::string& name, Shown reply) {
    const auto entry = find(name);
    if (entry && (*entry)->state != State::running) return reply(stub_view(**entry));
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
            reply(render_metrics(*views, info(), counters));
        });
}

std::vector<std::pair<std::string, std::uint64_t>> Host::queue_counters() const {
    const StoreGate::Counters store = store_.counters();
    const runtime::Resolver::Counters names = resolver_.counters();
    const InfluxWriter::Counters points = influx_ ? influx_->counters() : InfluxWriter::Counters();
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
        {"sql_waiting", sql_waiting_},
        {"queries_waiting", entrance_->waiting()},
        {"queries_refused_total", entrance_->refused()},
        {"lab_runs", lab_.open_count()},
        {"lab_commands_refused_total", lab_.refused()},
        {"influx_points_waiting", points.points_waiting},
        {"influx_points_dropped_total", points.points_dropped_full + points.points_dropped_refused},
    };
}

// -- Changing --

void Host::add_seeds(const std::string& name, const std::vector<std::string>& seeds,
                     control::Reply<void> reply) {
    const auto kept = [&]() -> Outcome<void> {
        for (const std::string& seed : seeds) GV_TRY_VOID(check_seed(seed));
        Entry* const entry = GV_TRY(find_native(name));
        std::vector<std::string> all = entry->spec.seeds.value_or(std::vector<std::string>{});
        for (const std::string& seed : seeds) {
            if (std::ranges::find(all, seed) == all.end()) all.push_back(seed);
        }
        if (all.size() > kSeedsMax) {
            return refuse(Refusal::Code::over_limit,
                          fmt::format("an overlay has at most {} seeds", kSeedsMax),
                          "change the overlay's seeds instead: grapevine overlay change", "seeds");
        }
        entry->spec.seeds = std::move(all);
        return entry->origin == Origin::api ? definitions_.save(entry->spec) : Outcome<void>();
    }();
    if (!kept) return reply(kept);
    on(
        name, [seeds](control::NativeOverlay& overlay) { return overlay.join(seeds); },
        std::move(reply));
}

void Host::join(const std::string& token, Shown reply) {
    const auto invitation = parse_invitation(token);
    if (!invitation) return reply(std::unexpected(invitation.error()));
    const auto found = entries_.find(invitation->overlay);
    if (found == entries_.end()) {
        return create(to_spec(*invitation), Origin::api, std::move(reply));
    }
    // Already a member. With a different key, the invitation is for another overlay of the same
    // name.
    const auto own_keys = found->second.spec.keys.value_or(std::vector<std::string>{});
    const bool is_same = std::ranges::any_of(invitation->keys, [&](const KeyText& key) {
        return std::ranges::find(own_keys, format_key(key)) != own_keys.end();
    });
    if (is_same) return extend(*invitation, std::move(reply));
    // A rotation may have changed the keys since.
    on(
        invitation->overlay,
        [invited = *invitation](const control::Overlay& overlay) -> Outcome<void> {
            const auto ring = pump_of(overlay).ring();
            if (std::ranges::find_first_of(ring, invited.keys) != ring.end()) return {};
            return refuse(
                Refusal::Code::conflict,
                fmt::format("this daemon is in another overlay named '{}', with another key",
                            invited.overlay),
                "remove that one first: grapevine overlay remove", "token");
        },
        [this, invited = *invitation, reply = std::move(reply)](const Outcome<void>& same) {
            if (!same) return reply(std::unexpected(same.error()));
            extend(invited, reply);
        });
}

void Host::extend(const Invitation& invitation, Shown reply) {
    add_seeds(
        invitation.overlay, invitation.seeds,
        [this, name = invitation.overlay, reply = std::move(reply)](const Outcome<void>& added) {
            if (!added) return reply(std::unexpected(added.error()));
            show_overlay(name, reply);
        });
}

void Host::invite(const std::string& name, std::vector<std::string> seeds,
                  control::Reply<std::string> reply) {
    const auto entry = find_native(name);
    if (!entry) return reply(std::unexpected(entry.error()));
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
                if (member.is_self || member.status != "alive") continue;
                if (peers++ == kInvitationPeersMax) break;
                whole.seeds.push_back(member.addresses.front());
            }
            return format_invitation(whole);
        },
        std::move(reply));
}

}  // namespace grapevine::daemon
