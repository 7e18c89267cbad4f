#include <fmt/core.h>
#include <utility>

#include "daemon/gossiperl/gossiperl_pump.hpp"
#include "daemon/gossiperl/saved_sessions.hpp"
#include "daemon/host/host.hpp"
#include "daemon/settings/gossiperl_settings.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/log.hpp"

// What the old REST API asks of the host.
namespace grapevine::daemon {
namespace {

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

void Host::create_gossiperl(const std::string& name, control::gossiperl::Settings settings,
                            control::Reply<void> reply) {
    create(spec_of(name, std::move(settings)), Origin::session, without_view(std::move(reply)));
}

void Host::change_gossiperl(const std::string& name, control::gossiperl::Settings settings,
                            control::Reply<void> reply) {
    const auto changed = without_view(std::move(reply));
    in_turn(name, changed, [this, name, settings = std::move(settings)](Shown done) {
        if (const auto entry = find_changeable(name, "change"); !entry) {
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
                control::OverlaySpec& spec = entries_.at(name).spec;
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

void Host::open_gossiperl(const std::string& name, Stored stored, Shown reply) {
    const Entry& entry = entries_.at(name);
    launch(
        name,
        [worker = entry.worker, name, settings = *entry.spec.gossiperl,
         sessions = std::move(stored.sessions)](OverlayPump::Sinks sinks) {
            return GossiperlPump::open(*worker, name, settings, sessions, std::move(sinks));
        },
        std::move(reply));
}

}  // namespace grapevine::daemon
