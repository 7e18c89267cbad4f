#pragma once

#include <map>
#include <set>
#include <tuple>

#include "crowd/copies.hpp"
#include "crowd/host.hpp"
#include "crowd/transport.hpp"

namespace grapevine::crowd {

/// Does what a host does with the packets of a daemon: it answers probes and questions, and refutes
/// accusations.
///
/// A played host holds no view and no map. It passes comparisons and rumors to the other daemon,
/// and the replies return the same way. So real code runs on both sides of each comparison.
class Responder {
public:
    Responder(Hosts& hosts, Transport& transport, Copies& copies)
        : hosts_(hosts), transport_(transport), copies_(copies) {}

    void receive(Host& host, Daemon& daemon, wire::native::Decoded& decoded);

    /// The members that a daemon has called dead while they ran. Callers may clear it.
    [[nodiscard]] std::set<MemberId>& false_deaths() { return false_deaths_; }

private:
    struct Turn {
        Host& host;
        Daemon& daemon;
        wire::Packet replies{};
        wire::Packet onward{};  ///< For the other daemon.
    };
    struct Progress {
        Instant next_ping{};
        std::tuple<Epoch, EventSequence, std::uint16_t> last_fragment{};
    };

    void take(Turn& turn, const wire::Ping& ping);
    void take(Turn& turn, const wire::RumorPush& push);
    void take(Turn& turn, const wire::EventFragment& fragment);
    void hear_accusation(const wire::Accusation& accusation);
    [[nodiscard]] bool is_up(MemberId member) const;

    Hosts& hosts_;
    Transport& transport_;
    Copies& copies_;
    std::map<MemberId, Progress> progress_;  ///< Of each daemon.
    std::set<MemberId> false_deaths_;
};

}  // namespace grapevine::crowd
