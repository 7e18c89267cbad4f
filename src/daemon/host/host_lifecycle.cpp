#include <algorithm>
#include <fmt/format.h>
#include <utility>
#include <vector>

#include "api/limits.hpp"
#include "daemon/gossiperl/saved_sessions.hpp"
#include "daemon/host/host.hpp"
#include "daemon/settings/address_rule.hpp"
#include "daemon/settings/overlay_change.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/log.hpp"
#include "storage/overlay_image.hpp"

// How overlays begin, change and end. Operations on one overlay run one after the other, so that
// none sees another one half done. Everything here happens on the thread of the API; pumps are made
// and destroyed on their worker.
namespace grapevine::daemon {
namespace {

/// Overlays that are created without an address take the first free port up to this one: a host can
/// be in many, and an invitation cannot know which ports it has left.
constexpr std::uint16_t kDefaultPortLast = kDefaultOverlayPort + kOverlaysMax - 1;

/// Erases the definition first: without it the rest is never read.
Outcome<void> erase_stored(StoreGate& store, const std::string& name) {
    GV_TRY_VOID(Definitions(store).erase(name));
    GV_TRY_VOID(store.erase(storage::bucket_of(name)));
    GV_TRY_VOID(store.erase(storage::epoch_bucket_of(name)));
    GV_TRY_VOID(store.erase(storage::state_bucket_of(name)));
    GV_TRY_VOID(erase_services(store, name));
    return store.erase(sessions_bucket_of(name));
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
      disk_(loop.clock()),
      sql_thread_(loop.clock()),
      aggregating_(loop.clock()),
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
      conditions_timer_(loop, [this] { watch_conditions(); }),
      self_(std::make_shared<Host*>(this)) {}

Host::~Host() {
    *self_ = nullptr;
    for (auto& [name, entry] : entries_) close(name, Farewell::no, [] {});
    way_back_->close();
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
    watch_network();
    std::vector<std::string> damaged;
    auto stored = definitions_.load(damaged);
    for (const std::string& name : damaged) {
        runtime::log::error("store",
                            "the stored definition of overlay '{}' is damaged; create it "
                            "again with: grapevine overlay create",
                            name);
    }
    if (!stored) return done({stored.error()});
    for (const control::OverlaySpec& spec : config_.overlays) entries_[spec.name].spec = spec;
    for (const control::OverlaySpec& spec : *stored) {
        const auto [entry, is_new] = entries_.try_emplace(spec.name);
        if (is_new) {
            entry->second.spec = spec;
            entry->second.origin = Origin::api;
        } else {
            runtime::log::warn("config",
                               "overlay '{}' is defined in the configuration file and over "
                               "the API; the file wins",
                               spec.name);
        }
    }

    const auto refusals = std::make_shared<std::vector<Refusal>>();
    const auto all_started = std::make_shared<Barrier>(entries_.size() + 1);
    for (const auto& [name, entry] : entries_) {
        const Shown opened = [name, refusals,
                              all_started](const Outcome<control::OverlayView>& view) {
            if (!view) {
                refusals->push_back(view.error());
                refusals->back().message =
                    fmt::format("overlay '{}': {}", name, view.error().message);
            }
            all_started->arrive([] {});
        };
        in_turn(name, opened, [this, name](Shown reply) { open(name, std::move(reply)); });
    }
    all_started->arrive([this, refusals, done = std::move(done)] {
        is_started_ = true;
        watch_conditions();
        done(std::move(*refusals));
    });
}

// -- Creating, changing, removing --

void Host::make_from_port(control::OverlaySpec spec, Origin origin, std::uint16_t port,
                          Shown reply) {
    auto next = spec;
    spec.bind = fmt::format("0.0.0.0:{}", port);
    const bool is_last = entries_.contains(spec.name) || port == kDefaultPortLast;
    make(std::move(spec), origin,
         [this, next = std::move(next), origin, port, is_last,
          reply = std::move(reply)](const Outcome<control::OverlayView>& made) {
             const bool is_taken = !made && made.error().code == Refusal::Code::conflict;
             if (!is_taken || is_last) return reply(made);
             make_from_port(next, origin, static_cast<std::uint16_t>(port + 1), reply);
         });
}

void Host::make(control::OverlaySpec spec, Origin origin, Shown reply) {
    if (is_stopping_) return reply(std::unexpected(find(spec.name).error()));
    if (is_gossiperl(spec) && origin == Origin::api) {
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
    if (entries_.contains(spec.name)) {
        return reply(
            refuse(Refusal::Code::conflict, fmt::format("overlay '{}' exists already", spec.name),
                   "change it (PATCH, grapevine overlay change) or choose another name", "name"));
    }
    if (entries_.size() == kOverlaysMax) {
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
    entries_[name].spec = spec;
    entries_[name].origin = origin;
    open(name, [this, name, spec, origin,
                reply = std::move(reply)](const Outcome<control::OverlayView>& made) {
        // Store only what works: a definition that cannot be opened would fail at every start.
        Outcome<void> saved;
        if (made && origin == Origin::api) saved = definitions_.save(spec);
        if (made && saved) {
            if (is_open(spec)) runtime::log::warn("overlay", "{}", open_warning(name));
            return reply(made);
        }
        close(name, Farewell::no, [this, name, reply, error = made ? saved.error() : made.error()] {
            entries_.erase(name);
            reply(std::unexpected(error));
        });
    });
}

void Host::create(control::OverlaySpec spec, Origin origin, Shown reply) {
    const std::string name = spec.name;
    in_turn(name, std::move(reply), [this, spec = std::move(spec), origin](Shown made) {
        make(spec, origin, std::move(made));
    });
}

void Host::create_overlay(control::OverlaySpec spec, Shown reply) {
    create(std::move(spec), Origin::api, std::move(reply));
}

void Host::change_overlay(control::OverlaySpec spec, Shown reply) {
    const std::string name = spec.name;
    in_turn(name, std::move(reply), [this, spec = std::move(spec)](Shown changed) {
        const auto entry = find_changeable(spec.name, "change");
        if (!entry) return changed(std::unexpected(entry.error()));
        if (auto native = find_native(spec.name); !native) {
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
    Entry& entry = entries_.at(name);
    const control::OverlaySpec before = std::exchange(entry.spec, completed(next, config_.name));
    const control::OverlaySpec after = entry.spec;
    const auto put_back = [this, name, before, reply](const Refusal& refusal) {
        entries_.at(name).spec = before;
        reply(std::unexpected(refusal));
    };
    const auto keep = [this, origin = entry.origin, after, reply,
                       put_back](const Outcome<control::OverlayView>& changed) {
        if (!changed) return put_back(changed.error());
        const auto saved = origin == Origin::api ? definitions_.save(after) : Outcome<void>();
        if (!saved) return put_back(saved.error());
        reply(changed);
    };
    const std::vector<std::string_view> needing_restart =
        overlay_change(before, after).needing_restart;
    if (entry.state == State::running && needing_restart.empty()) {
        closed([] {});
        // Native overlays are opened again for another retention, and report it themselves.
        if (is_gossiperl(after)) entry.log->limit(loop_.now(), retention_of(after));
        entry.company->expect(static_cast<std::size_t>(after.wait_for.value_or(1)));
        sample(name);
        relocate(name);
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
        open(name,
             [this, name, before, keep, put_back](const Outcome<control::OverlayView>& opened) {
                 if (opened) return keep(opened);
                 // The new settings do not work: restore the previous ones.
                 entries_.at(name).spec = before;
                 open(name, [put_back, refusal = opened.error()](
                                const Outcome<control::OverlayView>&) { put_back(refusal); });
             });
    };
    close(name, Farewell::no, [closed, open_again] { closed(open_again); });
    entry.state = State::starting;
}

void Host::remove_overlay(const std::string& name, control::Reply<void> reply) {
    in_turn(name, without_view(std::move(reply)), [this, name](const Shown& removed) {
        const auto entry = find_changeable(name, "remove");
        if (!entry) return removed(std::unexpected(entry.error()));
        if (const auto started = disk_.start(); !started) {
            return removed(std::unexpected(started.error()));
        }
        close(name, Farewell::yes, [this, name, removed] {
            disk_.post([this, self = self_, &loop = loop_, &store = store_, name, removed] {
                loop.post([this, self, name, removed, erased = erase_stored(store, name)] {
                    if (*self == nullptr) return;
                    entries_.erase(name);
                    if (!erased) return removed(std::unexpected(erased.error()));
                    removed(control::OverlayView());
                });
            });
        });
    });
}

void Host::leave_overlay(const std::string& name, control::Reply<void> reply) {
    in_turn(name, without_view(std::move(reply)), [this, name](const Shown& left) {
        const auto entry = find(name);
        if (!entry) return left(std::unexpected(entry.error()));
        if ((*entry)->state == State::left) return left(control::OverlayView());
        close(name, Farewell::yes, [left] { left(control::OverlayView()); });
    });
}

// -- Following the configuration --

/// Closes all that have to go or to be opened again before it opens any, because one may want the
/// port of another.
void Host::reload(Config config) {
    config_ = std::move(config);
    for (const auto& [name, entry] : entries_) set_service_files(name);
    std::map<std::string, std::optional<control::OverlaySpec>> wanted;
    for (const auto& [name, entry] : entries_) {
        if (entry.origin == Origin::file) wanted[name] = std::nullopt;
    }
    for (const control::OverlaySpec& spec : config_.overlays) wanted[spec.name] = spec;
    // First wait until all overlays are idle, so that none is down while another still starts.
    const auto all_idle = std::make_shared<Barrier>(wanted.size());
    const auto all_closed = std::make_shared<Barrier>(wanted.size());
    const Closed closed = [all_closed](auto go_on) { all_closed->arrive(std::move(go_on)); };
    for (const auto& [name, spec] : wanted) {
        const auto task = [this, name, spec, all_idle, closed](const Turns::Done& done) {
            const Shown followed = [name, done](const Outcome<control::OverlayView>& opened) {
                if (!opened) {
                    runtime::log::error("config", "overlay '{}': {}", name,
                                        describe(opened.error()));
                }
                done();
            };
            all_idle->arrive(
                [this, name, spec, closed, followed] { follow(name, spec, closed, followed); });
        };
        if (turns_.run(name, task)) continue;
        runtime::log::error("config", "overlay '{}' is not reloaded: too many changes wait", name);
        all_idle->arrive([closed] { closed([] {}); });
    }
}

void Host::follow(const std::string& name, const std::optional<control::OverlaySpec>& listed,
                  const Closed& closed, Shown done) {
    const auto found = entries_.find(name);
    const bool is_ours = found != entries_.end() && found->second.origin == Origin::file;
    const bool is_other = found != entries_.end() && !is_ours;
    if (is_stopping_ || is_other || (!listed && !is_ours)) {
        closed([] {});
        return done(control::OverlayView());
    }
    if (!listed) {
        runtime::log::info("overlay", "'{}' is no longer configured: leaving it", name);
        return close(name, Farewell::yes, [this, name, closed, done] {
            entries_.erase(name);
            closed([] {});
            done(control::OverlayView());
        });
    }
    if (!is_ours) {
        entries_[name].spec = *listed;
        return closed([this, name, done] { open(name, done); });
    }
    control::OverlaySpec next = completed(*listed, config_.name);
    if (!next.keys) next.keys = found->second.spec.keys;
    const bool is_same = !overlay_change(found->second.spec, next).is_any;
    if (!is_same || found->second.state == State::failed) return change(name, next, done, closed);
    closed([] {});
    done(control::OverlayView());
}

// -- Ending --

void Host::close(const std::string& name, Farewell farewell, std::function<void()> done) {
    Entry& entry = entries_.at(name);
    auto pump = std::exchange(entry.pump, nullptr);
    entry.state = State::left;
    entry.obstacle.reset();
    sampler_.set(name, {}, {});
    const auto closed = [&loop = loop_, self = self_, done = std::move(done)] {
        loop.post([self, done] {
            if (*self != nullptr) done();
        });
    };
    if (pump == nullptr) return closed();
    entry.worker->post_yielding([pump = std::move(pump), farewell, worker = entry.worker, closed] {
        const auto finish = [pump, worker, closed] {
            // The pump ends on its own thread, and not while it is calling us. Only then is its
            // port free, and all its writes are queued for the disk.
            worker->post_yielding([last = pump, closed]() mutable {
                last.reset();
                closed();
            });
        };
        if (farewell == Farewell::yes) {
            pump->leave(finish);
        } else {
            finish();
        }
    });
}

void Host::announce_restart() {
    for (const auto& [name, entry] : entries_) {
        if (entry.services) entry.services->announce_restart();
    }
}

void Host::stop(std::function<void()> done) {
    is_stopping_ = true;
    const auto missing = std::make_shared<std::size_t>(entries_.size() + 1);
    const auto one_is_done = [missing, done = std::move(done)] {
        if (--*missing == 0) done();
    };
    for (const auto& [name, entry] : entries_) {
        const bool is_taken = turns_.run(name, [this, name, one_is_done](const Turns::Done& ended) {
            const auto end = [one_is_done, ended] {
                ended();
                one_is_done();
            };
            const auto found = entries_.find(name);
            if (found == entries_.end()) return end();
            close(name, Farewell::yes, end);
        });
        if (!is_taken) one_is_done();
    }
    one_is_done();
}

void Host::renew() {
    for (const auto& [name, entry] : entries_) {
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
        const auto running = find_running(name);
        if (!running) return opened(control::OverlayView());
        close(name, Farewell::no, [this, name, opened] { open(name, opened); });
        (*running)->state = State::starting;
    });
}

}  // namespace grapevine::daemon
