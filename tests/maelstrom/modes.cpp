#include "maelstrom/modes.hpp"

namespace grapevine::maelstrom {

using namespace std::chrono_literals;

Settings settings_of(Mode mode) {
    Settings settings;
    protocol::ProtocolConfig& protocol = settings.protocol;
    // Messages are counted, so events are not announced: the frontier digest finds lost ones.
    protocol.lazy_links = 0;
    // No node dies here, so a gap is never accepted because its publisher seems dead.
    protocol.gap_patience = 60s;
    switch (mode) {
        case Mode::direct:
            protocol.tree_root_degree = 32;
            break;
        case Mode::gathered:
            // A publisher sends to the hub only, and the hub to all others.
            settings.shape = Topology::Shape::hub;
            protocol.tree_root_degree = 1;
            protocol.tree_degree = 64;
            protocol.event_gather = 200ms;
            // Gathering twice and two trips take up to 600 ms; an event that is later was lost.
            protocol.repair_delay = 900ms;
            protocol.repair_retry = 500ms;
            break;
        case Mode::rumor:
            protocol.dissemination = protocol::Dissemination::rumor;
            break;
    }
    return settings;
}

}  // namespace grapevine::maelstrom
