#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "wire/gossiperl/messages.hpp"

namespace grapevine::gossiperl {

/// Keeps the messages of the first seconds of a daemon. It acknowledges them at once, as the
/// protocol requires, but does not know yet who had subscribed at its predecessor: its clients
/// subscribe again within seconds, and other daemons report their subscriptions by gossip.
///
/// At most `kOldHeldBytesMax` of messages, and `kOldSubscriptionsMax` subscriptions are served. All
/// memory is freed at the end.
class Handover {
public:
    /// Who waits for a message: clients for those of other hosts, daemons for those of this one.
    enum class Side : std::uint8_t { clients, daemons };
    /// The memory of a message beside its envelope and payload.
    static constexpr std::size_t kMessageOverheadBytes = 256;

    Handover(Instant now, Duration span) : ends_at_(span > Duration{} ? now + span : kNever) {}

    /// `letter` is of an application, and was sent to the subscribers that are known.
    void hold(Side side, const wire::gossiperl::Letter& letter);
    /// The messages that a subscriber has missed, in order; none at a second call. Call it before
    /// the first message of this type goes to that subscriber.
    [[nodiscard]] std::vector<wire::gossiperl::Letter> catch_up(Side side, const std::string& name,
                                                                const std::string& type);
    void advance(Instant now);

    [[nodiscard]] bool is_on() const { return ends_at_ != kNever; }
    [[nodiscard]] Instant deadline() const { return ends_at_; }

private:
    Instant ends_at_;  ///< `kNever`: it has ended.
    std::map<std::pair<Side, std::string>, std::vector<wire::gossiperl::Letter>> held_;
    std::set<std::tuple<Side, std::string, std::string>> served_;
    std::size_t bytes_ = 0;
};

}  // namespace grapevine::gossiperl
