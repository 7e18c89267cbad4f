// Connects a node's machines with notices, which concern the whole overlay. See notices.hpp and
// docs/internals/notices.md.

#include <cassert>
#include <utility>

#include "base/overloaded.hpp"
#include "protocol/node.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {

void Node::restore_notices(const std::vector<wire::Notice>& notices) {
    notices_.restore(notices);
    for (const WipeOrder& order : notices_.wipes()) obey_wipe(Instant{}, order);
    settle(Instant{});
}

void Node::set_reserved(Instant now, std::string_view key, std::string_view value) {
    assert(is_reserved_key(key));
    // Cannot be refused, because the daemon's own keys have reserved room.
    (void)records_.set(now, key, value);
    finish(now);
}

void Node::configure(Instant now, const ProtocolConfig& config) {
    assert(config.detector == config_.detector && config.dissemination == config_.dissemination);
    assert(config.zone_label == config_.zone_label);
    config_ = config;
    zones_.configure(config_);
    path_watch_.configure(config_);
    bus_.configure(now, config_);
    apply_slowdown(now);
    finish(now);
}

/// Wipes in the lowest layer, before any other layer uses the state.
void Node::obey_wipe(Instant now, const WipeOrder& order) {
    if (order.part == kRecordsPart) {
        // Without civil time we do not know which keys are newer than the wipe, so none is kept.
        Instant since = kNever;
        if (clock_.zero_us() != 0) {
            const std::int64_t own_ms =
                wall_of(order.before).unix_ms - clock_.clocks().correction_ms();
            since = Instant{} + std::chrono::microseconds(own_ms * 1000 - clock_.zero_us());
        }
        records_.wipe(order.epoch, since);
    }
    if (order.part.starts_with(kStatePart)) {
        // "state", or "state:" and a prefix of keys.
        const std::size_t head = std::min(order.part.size(), kStatePart.size() + 1);
        state_.wipe(moment(now), std::string_view(order.part).substr(head), order.before);
    }
    if (order.part == kEventsPart) {
        bus_.events().wipe(wall_of(order.before));
        bus_.channels().wipe(wall_of(order.before));
        groups_.wipe(now, wall_of(order.before));
    }
}

bool Node::settle_notices(Instant now, Origin origin) {
    return drain(notices_, Overloaded{
                               [&](Notices::Persist& persist) { outbox_.push(std::move(persist)); },
                               [&](Notices::Taken& taken) {
                                   const MemberId slot(Notices::slot_of(*taken.notice));
                                   if (is_worth_telling(origin))
                                       rumors_.add(now, {RumorKey::Kind::notice, slot},
                                                   origin.from);
                                   if (const auto wipe = wipe_of(*taken.notice))
                                       obey_wipe(now, *wipe);
                                   outbox_.push(std::move(taken));
                               },
                           });
}

}  // namespace grapevine::protocol
