#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>
#include <vector>

#include "api/limits.hpp"
#include "daemon/host/host.hpp"
#include "daemon/host/lockout.hpp"
#include "daemon/pump/map/key_recorder.hpp"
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

void log_layers(const std::string& name, const OverlayLayers& layers) {
    if (const auto checked = layers.check(); !checked)
        runtime::log::error("config", "overlay '{}': {}", name, describe(checked.error()));
    if (!layers.stored || layers.uses_stored()) return;
    // With the same keys it is one overlay, as after `agent --join` with flags.
    if (layers.table && layers.table->keys == layers.stored->keys) return;
    runtime::log::warn("config",
                       "overlay '{}' is defined in the configuration file and over the API; the "
                       "file wins, because it has keys",
                       name);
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
    const auto retired = definitions_.retired();
    if (!retired) return done({retired.error()});
    for (const control::OverlaySpec& spec : config_.overlays) overlays_.add(spec.name);
    for (const control::OverlaySpec& spec : *stored) overlays_.add(spec.name).layers.stored = spec;
    for (auto& [name, entry] : overlays_) {
        entry.layers.configure(config_, name);
        entry.define(entry.layers);
        log_layers(name, entry.layers);
        entry.is_retired = retired->contains(name);
        if (entry.is_retired) entry.state = OverlayState::left;
    }

    read_services();
    seed_commands_.configure(config_);
    launcher_.set_bridges();

    const auto refusals = std::make_shared<std::vector<Refusal>>();
    const auto all_started = std::make_shared<Barrier>(overlays_.size() + 1);
    // Stored ones first, so that a new table cannot take the port of one that this host has joined.
    std::vector<std::string> names;
    for (const auto& [name, entry] : overlays_) names.push_back(name);
    std::ranges::stable_partition(
        names, [this](const std::string& name) { return overlays_.at(name).layers.uses_stored(); });
    for (const std::string& name : names) {
        const Shown opened = [name, refusals,
                              all_started](const Outcome<control::OverlayView>& view) {
            if (!view) {
                refusals->push_back(view.error());
                refusals->back().message =
                    fmt::format("overlay '{}': {}", name, view.error().message);
            }
            all_started->arrive([] {});
        };
        if (overlays_.at(name).is_retired) {
            runtime::log::info("overlay",
                               "this host has retired from '{0}'; to return: grapevine rejoin "
                               "--overlay {0}",
                               name);
            opened(control::OverlayView());
            continue;
        }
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
    spec.bind = default_bind(spec, network_.interfaces(), port);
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
    if (overlays_.contains(spec.name)) return store_below_table(std::move(spec), std::move(reply));
    if (overlays_.size() == kOverlaysMax) {
        return reply(refuse(Refusal::Code::over_limit,
                            fmt::format("a daemon hosts at most {} overlays", kOverlaysMax),
                            "remove one that is no longer needed", "name"));
    }
    if (!is_gossiperl(spec) && !spec.keys && spec.seeds && !spec.seeds->empty()) {
        return reply(
            refuse(Refusal::Code::invalid, "an overlay with seeds needs the key of that overlay",
                   "give its key, or join by the invitation that 'grapevine invite' prints there",
                   "keys"));
    }
    if (!is_gossiperl(spec) && !spec.keys && has_multicast(spec)) {
        return reply(std::unexpected(no_key_for_multicast()));
    }
    if (!is_gossiperl(spec) && !spec.keys) spec.keys = {fresh_key()};
    spec = completed(std::move(spec), config_.name);
    const std::string name = spec.name;
    OverlayLayers layers;
    layers.configure(config_, name);
    (origin == OverlayOrigin::api ? layers.stored : layers.table) = spec;
    HostedOverlay& added = overlays_.add(name);
    added.origin = origin;
    added.define(std::move(layers));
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

bool Host::is_only_a_table(const HostedOverlay& entry) const {
    return config_.additions.contains(entry.spec.name) && !entry.layers.stored &&
           (entry.state == OverlayState::failed || !entry.has_cached_peers);
}

/// Configuration management writes the settings of an overlay before the host creates or joins it.
/// Until then the daemon runs that overlay alone, with a key of its own.
void Host::store_below_table(control::OverlaySpec spec, Shown reply) {
    const std::string name = spec.name;
    const Refusal exists{Refusal::Code::conflict, fmt::format("overlay '{}' exists already", name),
                         "change it (PATCH, grapevine overlay change) or choose another name",
                         "name"};
    const HostedOverlay& entry = overlays_.at(name);
    if (!spec.keys && spec.admission) spec.keys = entry.spec.keys;
    if (!spec.keys || !is_only_a_table(entry)) return reply(std::unexpected(exists));
    OverlayLayers next = entry.layers;
    next.stored = completed(std::move(spec), config_.name);
    show_overlay(name, [this, name, next, exists,
                        reply = std::move(reply)](const Outcome<control::OverlayView>& view) {
        if (!view) return reply(view);
        if (has_met_others(*view)) return reply(std::unexpected(exists));
        change(name, next, reply);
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
        OverlayLayers next = (*entry)->layers;
        if (const auto visible = next.check_change(spec); !visible)
            return changed(std::unexpected(visible.error()));
        next.base() = completed(control::merged(next.base(), spec), config_.name);
        change(spec.name, next, std::move(changed));
    });
}

void Host::change(const std::string& name, const OverlayLayers& next, Shown reply,
                  const Closed& closed) {
    HostedOverlay& entry = overlays_.at(name);
    const control::OverlaySpec after = next.spec();
    if (after.operators != entry.spec.operators || after.member_name != entry.spec.member_name) {
        if (const auto admitted = check_stays_admitted(store_, after); !admitted) {
            closed([] {});
            return reply(std::unexpected(admitted.error()));
        }
    }
    const control::OverlaySpec before = entry.spec;
    const OverlayLayers former = entry.layers;
    const bool must_save =
        next.stored && (!former.stored || overlay_change(*former.stored, *next.stored).is_any);
    const auto save = [this, name, must_save, stored = next.stored, old = former.stored] {
        auto saved = must_save ? definitions_.save(*stored) : Outcome<void>();
        if (!saved) definitions_.restore(name, old);
        return saved;
    };
    const std::vector<std::string_view> needing_restart =
        overlay_change(before, after).needing_restart;
    if (entry.state == OverlayState::running && needing_restart.empty()) {
        // Only the disk can refuse such a change, and other members see it at once.
        const auto saved = save();
        if (saved) entry.define(next);
        closed([] {});
        if (!saved) return reply(std::unexpected(saved.error()));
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
            [this, name, reply](Outcome<control::OverlayView> changed) {
                complete_view(changed, name);
                reply(changed);
            });
    }
    if (!needing_restart.empty()) {
        runtime::log::info("overlay", "'{}' is opened again, with other settings: {}", name,
                           fmt::join(needing_restart, ", "));
    }
    entry.define(next);
    const auto go_back = [this, name, former, reply](const Refusal& refusal) {
        overlays_.at(name).define(former);
        launcher_.open(name, [reply, refusal](const auto&) { reply(std::unexpected(refusal)); });
    };
    const Shown keep = [this, name, save, go_back, reply](const auto& opened) {
        // Store only what works: a definition that cannot be opened would fail at every start.
        if (!opened) return go_back(opened.error());
        const auto saved = save();
        if (saved) return reply(opened);
        launcher_.close(name, Farewell::no, [go_back, saved] { go_back(saved.error()); });
        overlays_.at(name).state = OverlayState::starting;
    };
    const auto open_again = [this, name, keep] { launcher_.open(name, keep); };
    launcher_.close(name, Farewell::silent, [closed, open_again] { closed(open_again); });
    entry.state = OverlayState::starting;
}

void Host::remove_overlay(const std::string& name, control::Reply<void> reply) {
    in_turn(name, without_view(std::move(reply)), [this, name](const Shown& removed) {
        const auto entry = overlays_.find_changeable(name, "remove");
        if (!entry) return removed(std::unexpected(entry.error()));
        // Otherwise a full disk would take the host out of the overlay until its next start.
        const auto& stored = (*entry)->layers.stored;
        if (const auto gone = stored ? definitions_.withdraw(name) : Outcome<void>(); !gone) {
            definitions_.restore(name, stored);
            return removed(std::unexpected(gone.error()));
        }
        launcher_.remove(name, [this, removed](const Outcome<void>& erased) {
            if (!erased) return removed(std::unexpected(erased.error()));
            select_services();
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

void Host::leave_for_good(const std::string& name, control::Reply<void> reply) {
    in_turn(name, without_view(std::move(reply)), [this, name](const Shown& left) {
        const auto entry = overlays_.find_native(name);
        if (!entry) return left(std::unexpected(entry.error()));
        if (const auto stored = definitions_.set_retired(name, true); !stored)
            return left(std::unexpected(stored.error()));
        (*entry)->is_retired = true;
        if ((*entry)->state == OverlayState::left) return left(control::OverlayView());
        launcher_.close(name, Farewell::for_good, [left] { left(control::OverlayView()); });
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
                HostedOverlay& entry = overlays_.at(name);
                OverlayLayers next = entry.layers;
                next.base().gossiperl = settings;
                if (auto same = keep_identity(*next.base().gossiperl, *running); !same) {
                    return done(std::unexpected(same.error()));
                }
                // So that `change` compares with the values in use, not with those that were given.
                entry.spec.gossiperl = entry.layers.base().gossiperl = *running;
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
    DefaultOverlay& usual = launcher_.default_overlay();
    usual.follow(names);
    services_used_ =
        select_service_files(services_read_, names, usual.first().of_files(), services_used_.files);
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
    std::set<std::string> wanted;
    for (const auto& [name, entry] : overlays_) {
        if (entry.origin != OverlayOrigin::session) wanted.insert(name);
    }
    for (const control::OverlaySpec& spec : config_.overlays) wanted.insert(spec.name);
    // First wait until all overlays are idle, so that none is down while another still starts.
    const auto all_idle = std::make_shared<Barrier>(wanted.size());
    const auto all_closed = std::make_shared<Barrier>(wanted.size());
    const Closed closed = [all_closed](auto go_on) { all_closed->arrive(std::move(go_on)); };
    const auto refusals = std::make_shared<std::map<std::string, Refusal>>();
    const auto all_followed = std::make_shared<Barrier>(wanted.size() + 1);
    for (const std::string& name : wanted) {
        const Shown note = [name, refusals, all_followed](const auto& opened) {
            if (!opened) refusals->emplace(name, opened.error());
            all_followed->arrive([] {});
        };
        const auto task = [this, name, all_idle, closed, note](const Turns::Done& ended) {
            const Shown followed = [note, ended](const Outcome<control::OverlayView>& opened) {
                ended();
                note(opened);
            };
            all_idle->arrive([this, name, closed, followed] { follow(name, closed, followed); });
        };
        if (turns_.run(name, task)) continue;
        note(refuse(Refusal::Code::busy, "too many changes wait", "reload again"));
        all_idle->arrive([closed] { closed([] {}); });
    }
    all_followed->arrive([refusals, done = std::move(done)] { done(*refusals); });
}

void Host::follow(const std::string& name, const Closed& closed, Shown done) {
    HostedOverlay* const entry = overlays_.get(name);
    const auto end_with = [&](const Outcome<control::OverlayView>& outcome) {
        closed([] {});
        done(outcome);
    };
    OverlayLayers next = entry != nullptr ? entry->layers : OverlayLayers();
    next.configure(config_, name);
    const bool is_defined = next.table || next.stored;
    if (overlays_.is_stopping() ||
        (entry == nullptr ? !is_defined : entry->origin == OverlayOrigin::session))
        return end_with(control::OverlayView());
    if (!is_defined) {
        runtime::log::info("overlay", "'{}' is no longer configured: leaving it", name);
        return launcher_.close(name, Farewell::yes, [this, name, closed, done] {
            overlays_.erase(name);
            on_removed_();
            closed([] {});
            done(control::OverlayView());
        });
    }
    if (entry == nullptr) {
        HostedOverlay& added = overlays_.add(name);
        added.define(std::move(next));
        added.is_retired = definitions_.retired().value_or(std::set<std::string>()).contains(name);
        if (!added.is_retired) return closed([this, name, done] { launcher_.open(name, done); });
        added.state = OverlayState::left;
        return end_with(control::OverlayView());
    }
    next.own_keys.reset();
    if (const auto checked = next.check(); !checked)
        return end_with(std::unexpected(checked.error()));
    if (!next.spec().keys && entry->spec.keys) {
        if (const auto kept = check_keeps_key(store_, next.spec()); !kept)
            return end_with(std::unexpected(kept.error()));
        // The keys in use stay, unless the disk is known to have those of a rotation.
        if (!definitions_.has_ring(name).value_or(false)) next.own_keys = entry->spec.keys;
    }
    if (next.uses_stored() != entry->layers.uses_stored()) log_layers(name, next);
    const bool is_changed = overlay_change(entry->spec, next.spec()).is_any;
    if (entry->state == OverlayState::failed || (is_changed && entry->state != OverlayState::left))
        return change(name, next, done, closed);
    entry->define(std::move(next));
    end_with(control::OverlayView());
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
        if (!entry.services) continue;
        // The users of an adapter's web server hear nobody else until this daemon returns.
        // A worker may still run, so its group must not be retired meanwhile.
        if (entry.log->has_dependent()) entry.services->note_recent_use();
        entry.services->announce_restart(ending);
    }
}

void Host::flush_logs(std::function<void()> done) {
    const auto missing = std::make_shared<std::size_t>(overlays_.size() + 1);
    const auto one_is_done = [missing, done = std::move(done)] {
        if (--*missing == 0) done();
    };
    // The answer of an overlay comes behind its earlier events. One that refuses has none.
    for (const auto& [name, entry] : overlays_) {
        on(
            name, [](const control::Overlay&) { return true; },
            [one_is_done](const Outcome<bool>&) { one_is_done(); });
    }
    one_is_done();
}

void Host::stop(service::Ending ending, std::function<void()> done) {
    const Farewell farewell = ending == service::Ending::daemon ? Farewell::brief : Farewell::yes;
    overlays_.stop();
    const auto missing = std::make_shared<std::size_t>(overlays_.size() + 1);
    const auto one_is_done = [missing, done = std::move(done)] {
        if (--*missing == 0) done();
    };
    for (const auto& [name, entry] : overlays_) {
        const auto close = [this, name, farewell, one_is_done](const Turns::Done& ended) {
            const auto end = [one_is_done, ended] {
                ended();
                one_is_done();
            };
            if (!overlays_.contains(name)) return end();
            launcher_.close(name, farewell, end);
        };
        if (!turns_.run(name, close)) one_is_done();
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
