#pragma once

#include <functional>
#include <vector>

#include "base/containers/spares.hpp"
#include "base/limits.hpp"
#include "protocol/coordinates/coordinates.hpp"
#include "protocol/rumor/rumors.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Collects the sections that one input has caused, and packs them into as few packets per peer as
/// their order allows: probes, news, repairs, hot rumors, all others. Probes never wait for state.
class Packer {
public:
    /// Send this packet, of at most kPacketBytesMax, to a member in our view.
    struct Send {
        MemberId to;
        wire::Packet packet;
    };
    /// Bytes for sections in a packet, without the seal and the flags and cookie of a first one.
    static constexpr std::size_t kBudget = kPacketBytesMax - kProofBytesMax;

    /// Our coordinate goes with acks, and rumors fill the room that urgent sections leave.
    Packer(Coordinates& coordinates, Rumors& rumors) : coordinates_(coordinates), rumors_(rumors) {}

    /// Sends `to` the hot rumors, even if nothing else is added.
    void open(MemberId to) { waiting_for(to); }
    void add_probe(MemberId to, wire::Section&& probe) {
        waiting_for(to).probes.push_back(std::move(probe));
    }
    void add_news(MemberId to, wire::RumorItem item) {
        waiting_for(to).items.push_back(std::move(item));
    }
    void add_repair(MemberId to, wire::RumorItem item) {
        waiting_for(to).repairs.push_back(std::move(item));
    }
    void add(MemberId to, wire::Section&& section) {
        waiting_for(to).sections.push_back(std::move(section));
    }
    [[nodiscard]] bool is_empty() const { return waiting_.empty(); }

    using Sink = std::function<void(Send&&)>;
    /// Passes all packets to `sink`.
    void flush(Instant now, const Sink& sink);
    /// Reuses the memory of a packet that was sent.
    void give_back(wire::Packet packet) { packets_.give_back(std::move(packet)); }

private:
    /// Data that waits for one destination, by urgency.
    struct Waiting {
        MemberId to;
        std::vector<wire::Section> probes;
        std::vector<wire::RumorItem> items;    ///< News, sent without a request for feedback.
        std::vector<wire::RumorItem> repairs;  ///< Sent because the peer lacks them.
        std::vector<wire::Section> sections;
    };

    Waiting& waiting_for(MemberId to);
    void add_coordinate(Instant now, Waiting& waiting);
    void pack(Waiting& waiting, const Sink& sink);

    Coordinates& coordinates_;
    Rumors& rumors_;
    std::vector<Waiting> waiting_;  ///< Few: the peers to which this input made us write.
    /// For one event to 64 members, or a full datagram of small events to fewer.
    Spares<wire::Packet, 80, 16> packets_;
};

}  // namespace grapevine::protocol
