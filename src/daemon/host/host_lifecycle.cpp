#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>
#include <vector>

#include "api/limits.hpp"
#include "daemon/host/host.hpp"
#include "daemon/host/lockout.hpp"
#include "daemon/settings/address_rule.hpp"
#include "daemon/settings/gossiperl_settings.hpp"
#include "daemon/settings/overlay_change.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/log.hpp"

// How overlays begin, change and end. Operations on one overlay run one after the other, so that
// none sees another one half done.
namespace grapevine::daemon {
namespace {

/// Overlays that are created without an address take the first free port up to this one: a host can
/// be in many, and an invitation cannot know which ports it has left.
constexpr std::uint16_t kDefaultPortLast = kDefaultOverlayPort + kOverlaysMax - 1;

control::OverlaySpec spec_of(const std::string& name, control::gossiperl::Settings settings) {
    control::OverlaySpec spec;
    spec.name = name;
    spec.protocol = "gossiperl";
    spec.gossiperl = std::move(settings);
    return spec;
}

/// Refuses changes that a running overlay cannot apply, and copies the computed values.
Outcome<void> keep_identity(control::gossiperl::Settings& next,
                            const control::gossiperl::Settings& running) {
    const auto fixed = [](bool is_same, std::string_view field) -> Outcome<void> {
        if (is_same) return {};
        return refuse(Refusal::Code::conflict,
                      fmt::format("{} cannot be changed while the overlay runs", field),
                      "remove the overlay and add it again", field);
    };
    if (!next.member_name) next.member_name = running.member_name;
    if (!next.ip) next.ip = running.ip;
    if (next.multicast && running.multicast) {
        next.ip = running.ip;
        if (next.multicast->local_port == 0) {
            next.multicast->local_port = running.multicast->local_port;
        }
    }
    GV_TRY_VOID(fixed(next.ip == running.ip, "ip"));
    GV_TRY_VOID(fixed(next.iface == running.iface, "iface"));
    GV_TRY_VOID(fixed(next.port == running.port, "port"));
    GV_TRY_VOID(fixed(next.member_name == running.member_name, "member_name"));
    return fixed(next.multicast == running.multicast, "multicast");
}

}  // namespace

Host::Host(runtime::Loop& loop, Workers& workers, StoreGate& store, runtime::Resolver& resolver,
           Config config)
    : loop_(loop),
      workers_(workers),
      store_(store),
      resolver_(resolver),
      config_(std::move(config)),
      definitions_(store),
      sampler_(loop,
               [this](const auto& overlay, const auto& key, const auto& value, Sampler::Done done) {
                   on(
                       overlay,
                       [key, value](control::NativeOverlay& target) -> Outcome<void> {
                           GV_TRY_VOID(target.set_record(key, value));
                           return {};
                       },
                       std::move(done));
               }),
      lab_(loop),
      prober_(loop, resolver),
      network_(loop, resolver, [this] { follow_network(); }),
      sql_(loop, *this, overlays_, sampler_),
      launcher_({.loop = loop,
                 .control = *this,
                 .config = config_,
                 .service_files = services_used_,
                 .workers = workers,
                 .store = store,
                 .resolver = resolver,
                 .prober = prober_,
                 .sampler = sampler_,
                 .network = network_,
                 .sql = sql_,
                 .queries = queries_,
                 .conditions = conditions_},
                overlays_, [this](const std::string& name) { reopen(name); }),
      conditions_timer_(loop, [this] { watch_conditions(); }) {}

Host::~Host() {
    resolver_.end();
}

Host::Shown Host::without_view(control::Reply<void> reply) {
    return [reply = std::move(reply)](const Outcome<control::OverlayView>& view) {
        reply(view ? Outcome<void>() : std::unexpected(view.error()));
    };
}

void Host::in_turn(const std::string& name, Shown reply, std::function<void(Shown)> step) {
    const auto task = [reply, step = std::move(step)](const Turns::Done& done) {
        step([reply, done](const Outcome<control::OverlayView>& outcome) {
            reply(outcome);
            done();
        });
    };
    if (turns_.run(name, task)) return;
    reply(std::unexpected(
        Refusal{Refusal::Code::busy,
                fmt::format("{} changes of overlay '{}' are waiting already", Turns::kMax, name),
                "ask again when they are done", "overlay", 1}));
}

// -- Beginning --

void Host::start(std::function<void(std::vector<Refusal>)> done) {
    network_.start();
    std::vector<std::string> damaged;
    auto stored = definitions_.load(damaged);
    for (const std::string& name : damaged) {
        runtime::log::error("store",
                            "the stored definition of overlay '{}' is damaged; create it "
                            "again with: grapevine overlay create",
                            name);
    }
    if (!stored) return done({stored.error()});
    for (const control::OverlaySpec& spec : config_.overlays)
        overlays_.add(spec, OverlayOrigin::file);
    for (const control::OverlaySpec& spec : *stored) {
        if (!overlays_.contains(spec.name)) {
            overlays_.add(spec, OverlayOrigin::api);
        } else {
            runtime::log::warn("config",
                               "overlay '{}' is defined in the configuration file and over "
                               "the API; the file wins",
                               spec.name);
        }
    }

    read_services();
    seed_commands_.configure(config_);
    launcher_.set_bridges();

    const auto refusals = std::make_shared<std::vector<Refusal>>();
    const auto all_started = std::make_shared<Barrier>(overlays_.size() + 1);
    for (const auto& [name, entry] : overlays_) {
        const Shown opened = [name, refusals,
                              all_started](const Outcome<control::OverlayView>& view) {
            if (!view) {
                refusals->push_back(view.error());
                refusals->back().message =
                    fmt::format("overlay '{}': {}", name, view.error().message);
            }
            all_started->arrive([] {});
        };
        in_turn(name, opened,
                [this, name](Shown reply) { launcher_.open(name, std::move(reply)); });
    }
    all_started->arrive([this, refusals, done = std::move(done)] {
        is_started_ = true;
        watch_conditions();
        done(std::move(*refusals));
    });
}

// -- Creating, changing, removing --

void Host::make_from_port(control::OverlaySpec spec, OverlayOrigin origin, std::uint16_t port,
                          Shown reply) {
    auto next = spec;
    spec.bind = fmt::format("0.0.0.0:{}", port);
    const bool is_last = overlays_.contains(spec.name) || port == kDefaultPortLast;
    make(std::move(spec), origin,
         [this, next = std::move(next), origin, port, is_last,
          reply = std::move(reply)](const Outcome<control::OverlayView>& made) {
             const bool is_taken = !made && made.error().code == Refusal::Code::conflict;
             if (!is_taken || is_last) return reply(made);
             make_from_port(next, origin, static_cast<std::uint16_t>(port + 1), reply);
         });
}

void Host::make(control::OverlaySpec spec, OverlayOrigin origin, Shown reply) {
    if (overlays_.is_stopping()) return reply(std::unexpected(overlays_.find(spec.name).error()));
    if (is_gossiperl(spec) && origin == OverlayOrigin::api) {
        return reply(refuse(
            Refusal::Code::invalid, "overlays of the gossiperl protocol are not made here",
            "define it in the configuration file, or add it over the old REST API (--gossiperl)",
            "protocol"));
    }
    if (!spec.bind && !is_gossiperl(spec)) {
        return make_from_port(std::move(spec), origin, kDefaultOverlayPort, std::move(reply));
    }
    if (const auto refusals = check_overlay_spec(spec); !refusals.empty()) {
        return reply(std::unexpected(refusals.front()));
    }
    if (overlays_.contains(spec.name)) {
        return reply(
            refuse(Refusal::Code::conflict, fmt::format("overlay '{}' exists already", spec.name),
                   "change it (PATCH, grapevine overlay change) or choose another name", "name"));
    }
    if (overlays_.size() == kOverlaysMax) {
        return reply(refuse(Refusal::Code::over_limit,
                            fmt::format("a daemon hosts at most {} overlays", kOverlaysMax),
                            "remove one that is no longer needed", "name"));
    }
    if (!is_gossiperl(spec) && !spec.keys && spec.seeds && !spec.seeds->empty()) {
        return reply(refuse(
            Refusal::Code::invalid, "an overlay with seeds needs the key of that overlay",
            "give its key, or join by the token that 'grapevine invite' prints there", "keys"));
    }
    if (!is_gossiperl(spec) && !spec.keys && has_multicast(spec)) {
        return reply(std::unexpected(no_key_for_multicast()));
    }
    if (!is_gossiperl(spec) && !spec.keys) spec.keys = {fresh_key()};
    spec = completed(std::move(spec), config_.name);
    const std::string name = spec.name;
    overlays_.add(spec, origin);
    select_services();
    launcher_.open(name, [this, name, spec, origin,
                          reply = std::move(reply)](const Outcome<control::OverlayView>& made) {
        // Store only what works: a definition that cannot be opened would fail at every start.
        Outcome<void> saved;
        if (made && origin == OverlayOrigin::api) saved = definitions_.save(spec);
        if (made && saved) {
            if (is_open(spec)) runtime::log::warn("overlay", "{}", open_warning(name));
            return reply(made);
        }
        launcher_.close(name, Farewell::no,
                        [this, name, reply, error = made ? saved.error() : made.error()] {
                            overlays_.erase(name);
                            reply(std::unexpected(error));
                        });
    });
}

void Host::create(control::OverlaySpec spec, OverlayOrigin origin, Shown reply) {
    const std::string name = spec.name;
    in_turn(name, std::move(reply), [this, spec = std::move(spec), origin](Shown made) {
        make(spec, origin, std::move(made));
    });
}

void Host::create_overlay(control::OverlaySpec spec, Shown reply) {
    create(std::move(spec), OverlayOrigin::api, std::move(reply));
}

void Host::change_overlay(control::OverlaySpec spec, Shown reply) {
    const std::string name = spec.name;
    in_turn(name, std::move(reply), [this, spec = std::move(spec)](Shown changed) {
        const auto entry = overlays_.find_changeable(spec.name, "change");
        if (!entry) return changed(std::unexpected(entry.error()));
        if (auto native = overlays_.find_native(spec.name); !native) {
            return changed(std::unexpected(native.error()));
        }
        if (const auto refusals = check_overlay_spec(spec); !refusals.empty()) {
            return changed(std::unexpected(refusals.front()));
        }
        if (spec.protocol && spec.protocol != (*entry)->spec.protocol) {
            return changed(refuse(Refusal::Code::conflict,
                                  "the protocol of an overlay cannot be changed",
                                  "make another overlay beside it", "protocol"));
        }
        change(spec.name, control::merged((*entry)->spec, spec), std::move(changed));
    });
}

void Host::change(const std::string& name, const control::OverlaySpec& next, Shown reply,
                  const Closed& closed) {
    HostedOverlay& entry = overlays_.at(name);
    const control::OverlaySpec after = completed(next, config_.name);
    if (after.operators != entry.spec.operators || after.member_name != entry.spec.member_name) {
        if (const auto admitted = check_stays_admitted(store_, after); !admitted) {
            closed([] {});
            return reply(std::unexpected(admitted.error()));
        }
    }
    const control::OverlaySpec before = std::exchange(entry.spec, after);
    const auto put_back = [this, name, before, reply](const Refusal& refusal) {
        overlays_.at(name).spec = before;
        reply(std::unexpected(refusal));
    };
    const auto keep = [this, origin = entry.origin, after, reply,
                       put_back](const Outcome<control::OverlayView>& changed) {
        if (!changed) return put_back(changed.error());
        const auto saved =
            origin == OverlayOrigin::api ? definitions_.save(after) : Outcome<void>();
        if (!saved) return put_back(saved.error());
        reply(changed);
    };
    const std::vector<std::string_view> needing_restart =
        overlay_change(before, after).needing_restart;
    if (entry.state == OverlayState::running && needing_restart.empty()) {
        closed([] {});
        // Native overlays are opened again for another retention, and report it themselves.
        if (is_gossiperl(after)) entry.log->limit(loop_.now(), retention_of(after));
        entry.company->expect(static_cast<std::size_t>(after.wait_for.value_or(1)));
        if (entry.aggregates && before.wait_for != after.wait_for) entry.aggregates->refresh();
        launcher_.sample(name);
        launcher_.tell_services(entry);
        launcher_.relocate(name);
        return on(
            name,
            [before, after](control::Overlay& overlay) {
                static_cast<OverlayPump&>(overlay).change(before, after);
                return overlay.view();
            },
            [this, name, keep](Outcome<control::OverlayView> changed) {
                complete_view(changed, name);
                keep(changed);
            });
    }
    if (!needing_restart.empty()) {
        runtime::log::info("overlay", "'{}' is opened again, with other settings: {}", name,
                           fmt::join(needing_restart, ", "));
    }
    const auto open_again = [this, name, before, keep, put_back] {
        launcher_.open(name, [this, name, before, keep,
                              put_back](const Outcome<control::OverlayView>& opened) {
            if (opened) return keep(opened);
            // The new settings do not work: restore the previous ones.
            overlays_.at(name).spec = before;
            launcher_.open(name, [put_back, refusal = opened.error()](
                                     const Outcome<control::OverlayView>&) { put_back(refusal); });
        });
    };
    launcher_.close(name, Farewell::no, [closed, open_again] { closed(open_again); });
    entry.state = OverlayState::starting;
}

void Host::remove_overlay(const std::string& name, control::Reply<void> reply) {
    in_turn(name, without_view(std::move(reply)), [this, name](const Shown& removed) {
        const auto entry = overlays_.find_changeable(name, "remove");
        if (!entry) return removed(std::unexpected(entry.error()));
        launcher_.remove(name, [removed](const Outcome<void>& erased) {
            if (!erased) return removed(std::unexpected(erased.error()));
            removed(control::OverlayView());
        });
    });
}

void Host::leave_overlay(const std::string& name, control::Reply<void> reply) {
    in_turn(name, without_view(std::move(reply)), [this, name](const Shown& left) {
        const auto entry = overlays_.find(name);
        if (!entry) return left(std::unexpected(entry.error()));
        if ((*entry)->state == OverlayState::left) return left(control::OverlayView());
        launcher_.close(name, Farewell::yes, [left] { left(control::OverlayView()); });
    });
}

void Host::rejoin_overlay(const std::string& name, control::Reply<void> reply) {
    in_turn(name, without_view(std::move(reply)), [this, name](const Shown& joined) {
        const auto entry = overlays_.find(name);
        if (!entry) return joined(std::unexpected(entry.error()));
        if ((*entry)->state == OverlayState::running) return joined(control::OverlayView());
        launcher_.open(name, joined);
    });
}

// -- For the old REST API --

void Host::create_gossiperl(const std::string& name, control::gossiperl::Settings settings,
                            control::Reply<void> reply) {
    create(spec_of(name, std::move(settings)), OverlayOrigin::session,
           without_view(std::move(reply)));
}

void Host::change_gossiperl(const std::string& name, control::gossiperl::Settings settings,
                            control::Reply<void> reply) {
    const auto changed = without_view(std::move(reply));
    in_turn(name, changed, [this, name, settings = std::move(settings)](Shown done) {
        if (const auto entry = overlays_.find_changeable(name, "change"); !entry) {
            return done(std::unexpected(entry.error()));
        }
        const auto refusals = check_gossiperl_settings(settings);
        if (!refusals.empty()) return done(std::unexpected(refusals.front()));
        // Only the pump knows the computed values: a generated name, the port chosen for port 0.
        on(
            name,
            [](const control::GossiperlOverlay& overlay) { return overlay.gossiperl_settings(); },
            [this, name, settings,
             done = std::move(done)](const Outcome<control::gossiperl::Settings>& running) {
                if (!running) return done(std::unexpected(running.error()));
                control::OverlaySpec& spec = overlays_.at(name).spec;
                control::OverlaySpec next = spec;
                next.gossiperl = settings;
                if (auto same = keep_identity(*next.gossiperl, *running); !same) {
                    return done(std::unexpected(same.error()));
                }
                // So that `change` compares with the values in use, not with those that were given.
                spec.gossiperl = *running;
                change(name, next, done);
            });
    });
}

// -- Following the configuration --

void Host::read_services() {
    services_read_ = read_service_files(config_.services_folder);
    services_selected_for_.reset();
    select_services();
    for (const FileProblem& problem : services_used_.problems)
        runtime::log::error("services", "{}", describe(problem.why));
}

void Host::select_services() {
    const std::set<std::string> names = native_overlays();
    if (overlays_.is_stopping() || services_selected_for_ == names) return;
    services_selected_for_ = names;
    services_used_ = select_service_files(services_read_, names, services_used_.files);
    for (const auto& [name, entry] : overlays_) launcher_.set_service_files(name);
}

void Host::reload(control::Reply<control::ReloadView> reply) {
    const auto finish = [this, reply](control::ReloadView view, const Turns::Done& done) {
        for (const FileProblem& problem : service_file_problems())
            view.problems.push_back(problem.why);
        if (is_started_) conditions_.update(runtime::wall_now(), find_conditions());
        reply(std::move(view));
        done();
    };
    const auto task = [this, reply, finish](const Turns::Done& done) {
        if (overlays_.is_stopping()) {
            reply(refuse(Refusal::Code::unavailable, "the daemon is ending",
                         "it reads the configuration at its next start"));
            return done();
        }
        NextConfig next = read_config_();
        reload_problems_ = next.view.problems;
        if (!next.config) return finish(next.view, done);
        config_ = *std::move(next.config);
        read_services();
        seed_commands_.configure(config_);
        launcher_.set_bridges();
        follow_overlays([this, view = next.view, finish, done](const auto& refusals) mutable {
            for (const auto& [name, refusal] : refusals) {
                Refusal& problem = view.problems.emplace_back(refusal);
                problem.message = fmt::format("overlay '{}': {}", name, refusal.message);
                runtime::log::error("config", "{}", describe(problem));
                // One that has failed is tried again, and is a condition for as long as it fails.
                const HostedOverlay* const entry = overlays_.get(name);
                if (entry == nullptr || entry->state != OverlayState::failed)
                    reload_problems_.push_back(problem);
            }
            finish(view, done);
        });
    };
    if (reloads_.run("", task)) return;
    reply(std::unexpected(Refusal{Refusal::Code::busy,
                                  fmt::format("{} reloads are waiting already", Turns::kMax),
                                  "they read the present files when their turn comes", "", 1}));
}

/// Closes all that have to go or to be opened again before it opens any, because one may want the
/// port of another.
void Host::follow_overlays(std::function<void(const std::map<std::string, Refusal>&)> done) {
    std::map<std::string, std::optional<control::OverlaySpec>> wanted;
    for (const auto& [name, entry] : overlays_) {
        if (entry.origin == OverlayOrigin::file) wanted[name] = std::nullopt;
    }
    for (const control::OverlaySpec& spec : config_.overlays) wanted[spec.name] = spec;
    // First wait until all overlays are idle, so that none is down while another still starts.
    const auto all_idle = std::make_shared<Barrier>(wanted.size());
    const auto all_closed = std::make_shared<Barrier>(wanted.size());
    const Closed closed = [all_closed](auto go_on) { all_closed->arrive(std::move(go_on)); };
    const auto refusals = std::make_shared<std::map<std::string, Refusal>>();
    const auto all_followed = std::make_shared<Barrier>(wanted.size() + 1);
    for (const auto& [name, spec] : wanted) {
        const Shown note = [name, refusals, all_followed](const auto& opened) {
            if (!opened) refusals->emplace(name, opened.error());
            all_followed->arrive([] {});
        };
        const auto task = [this, name, spec, all_idle, closed, note](const Turns::Done& ended) {
            const Shown followed = [note, ended](const Outcome<control::OverlayView>& opened) {
                ended();
                note(opened);
            };
            all_idle->arrive(
                [this, name, spec, closed, followed] { follow(name, spec, closed, followed); });
        };
        if (turns_.run(name, task)) continue;
        note(refuse(Refusal::Code::busy, "too many changes wait", "reload again"));
        all_idle->arrive([closed] { closed([] {}); });
    }
    all_followed->arrive([refusals, done = std::move(done)] { done(*refusals); });
}

void Host::follow(const std::string& name, const std::optional<control::OverlaySpec>& listed,
                  const Closed& closed, Shown done) {
    const HostedOverlay* const entry = overlays_.get(name);
    const bool is_ours = entry != nullptr && entry->origin == OverlayOrigin::file;
    const bool is_other = entry != nullptr && !is_ours;
    if (overlays_.is_stopping() || is_other || (!listed && !is_ours)) {
        closed([] {});
        return done(control::OverlayView());
    }
    if (!listed) {
        runtime::log::info("overlay", "'{}' is no longer configured: leaving it", name);
        return launcher_.close(name, Farewell::yes, [this, name, closed, done] {
            overlays_.erase(name);
            on_removed_();
            closed([] {});
            done(control::OverlayView());
        });
    }
    if (!is_ours) {
        overlays_.add(*listed, OverlayOrigin::file);
        return closed([this, name, done] { launcher_.open(name, done); });
    }
    control::OverlaySpec next = completed(*listed, config_.name);
    // The keys in use stay, unless the disk is known to have those of a rotation.
    if (!next.keys && entry->spec.keys && !definitions_.has_ring(name).value_or(false))
        next.keys = entry->spec.keys;
    const bool is_same = !overlay_change(entry->spec, next).is_any;
    if (entry->state == OverlayState::left) {
        overlays_.at(name).spec = next;  // For `rejoin`.
    } else if (!is_same || entry->state == OverlayState::failed) {
        return change(name, next, done, closed);
    }
    closed([] {});
    done(control::OverlayView());
}

// -- Following the network --

void Host::follow_network() {
    for (auto& [name, entry] : overlays_) {
        entry.retry_at = {};
        launcher_.relocate(name);
    }
    retry_failed();
}

void Host::retry_failed() {
    for (auto& [name, entry] : overlays_) {
        if (entry.state != OverlayState::failed || !is_passing(*entry.obstacle) ||
            loop_.now() < entry.retry_at)
            continue;
        // The outcome is in the entry, and is reported as a condition.
        in_turn(
            name, [](const auto&) {},
            [this, name](Shown opened) {
                const auto found = overlays_.find(name);
                if (!found || (*found)->state != OverlayState::failed)
                    return opened(control::OverlayView());
                launcher_.open(name, std::move(opened));
            });
    }
}

// -- Ending --

void Host::announce_restart(service::Ending ending) {
    for (const auto& [name, entry] : overlays_) {
        if (entry.services) entry.services->announce_restart(ending);
    }
}

void Host::stop(std::function<void()> done) {
    overlays_.stop();
    const auto missing = std::make_shared<std::size_t>(overlays_.size() + 1);
    const auto one_is_done = [missing, done = std::move(done)] {
        if (--*missing == 0) done();
    };
    for (const auto& [name, entry] : overlays_) {
        const bool is_taken = turns_.run(name, [this, name, one_is_done](const Turns::Done& ended) {
            const auto end = [one_is_done, ended] {
                ended();
                one_is_done();
            };
            if (!overlays_.contains(name)) return end();
            launcher_.close(name, Farewell::yes, end);
        });
        if (!is_taken) one_is_done();
    }
    one_is_done();
}

void Host::renew() {
    for (const auto& [name, entry] : overlays_) {
        if (!is_gossiperl(entry.spec)) reopen(name);
    }
}

void Host::reopen(const std::string& name) {
    const Shown renewed = [name](const Outcome<control::OverlayView>& opened) {
        if (opened) return;
        runtime::log::error("overlay", "'{}' could not be restarted: {}", name,
                            describe(opened.error()));
    };
    in_turn(name, renewed, [this, name](Shown opened) {
        const auto running = overlays_.find_running(name);
        if (!running) return opened(control::OverlayView());
        launcher_.reopen(name, std::move(opened));
        (*running)->state = OverlayState::starting;
    });
}

}  // namespace grapevine::daemon
