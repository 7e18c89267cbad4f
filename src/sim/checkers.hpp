#pragma once

#include <cstdint>
#include <fmt/core.h>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "overlay/overlay.hpp"
#include "protocol/records/records.hpp"
#include "sim/disk.hpp"
#include "sim/moment.hpp"
#include "sim/network.hpp"
#include "sim/violation.hpp"

namespace grapevine::sim {

class World;

/// Observes a world from outside and reports every violated property of the protocol. It knows what
/// no member can know: what all members have really issued, written and published.
///
/// | property | says |
/// |---|---|
/// | incarnation_grows | the incarnation of a member never decreases while its disk survives |
/// | incarnation_issued | no member knows an incarnation of X that X has not issued |
/// | status_severity | for one observer, member and incarnation, a status only becomes worse |
/// | stays_forgotten | old news does not bring a forgotten member back |
/// | left_by_itself | only members that announced it are considered to have left |
/// | event_order | FIFO per publisher, no duplicates, and every gap is reported |
/// | event_content | an event arrives as it was published |
/// | scuttlebutt | C(p,q) of van Renesse et al. 2008, between every copy and its owner |
/// | record_monotone | the highest and the collected version of a copy never decrease |
/// | record_durable | a member's own record survives a crash that keeps its disk |
/// | deleted_stays | no deleted key reappears |
/// | datagram_size | no datagram is larger than kDatagramBytesMax |
/// | amplification | an unproven address never gets more bytes than it sent |
/// | replay | no datagram is accepted twice in one life of its receiver |
/// | nonce | no (sender, boot, key, counter) seals two datagrams |
/// | bounds | members, sessions, retained events and health stay below their limits |
/// | storm | no host sends without end within a moment |
/// | deadline | a machine makes progress at its deadline |
/// | converges, record_converges, dead_are_gone | at the end, when the group is complete and quiet
/// |
class Checkers {
public:
    explicit Checkers(const World& world);

    // -- Called by the world --
    void started(HostIndex host);
    /// Called before the process ends.
    void stopping(HostIndex host, Crash crash);
    /// An old copy of the disk was restored: the host may have forgotten what came after it.
    void restored(HostIndex host);
    void sent(HostIndex host, const Datagram& datagram);
    void received(HostIndex host, const Datagram& datagram);
    /// How many datagrams the host has refused in its present life.
    [[nodiscard]] std::uint64_t refused_count(HostIndex host) const;
    /// The host has just read this datagram and not refused it.
    void accepted(HostIndex host, const Datagram& datagram);
    void acted(HostIndex host, const overlay::Overlay::Action& action);
    /// Called after every input, when all actions are executed.
    void settled(HostIndex host);
    void check_second();
    void check_settled();

    template <typename... Args>
    void report(std::string_view property, fmt::format_string<Args...> text, Args&&... args) {
        keep(property, fmt::format(text, std::forward<Args>(args)...));
    }

    /// At most kViolationsMax are kept.
    [[nodiscard]] const std::vector<Violation>& violations() const { return violations_; }
    /// Violations that are kept.
    /// At the limit: later ones are not kept.
    static constexpr std::size_t kViolationsMax = 100;
    /// With more hosts, checks that need memory for each pair of hosts are off.
    /// At the limit: above it, what costs memory per pair is not checked.
    static constexpr std::size_t kPairedHostsMax = 1024;

private:
    /// The true state of one identity.
    struct Identity {
        Incarnation issued;
        bool has_left = false;
        /// An old snapshot was restored, so its record has two histories and is not checked.
        bool is_forked = false;
        protocol::Record record;                              ///< As its owner has it.
        std::map<std::string, Version, std::less<>> deleted;  ///< Last deletion of each key.
    };
    /// What one observer believed about one member in the present life of the observer.
    struct View {
        Incarnation incarnation;
        wire::Status status = wire::Status::alive;
        bool is_forgotten = false;
        Moment forgotten_at{};
        Version version;
        Version collected;
    };
    /// Bytes exchanged with an address in one life.
    struct Contact {
        std::uint64_t received_bytes = 0;
        std::uint64_t received_count = 0;
        std::uint64_t sent_bytes = 0;
        bool is_theirs = false;  ///< The other side sent the first datagram.
        bool is_told_of_eviction = false;
    };
    struct HostView {
        Incarnation incarnation;  ///< Of its identity, at the last check.
        bool is_disk_intact = false;
        bool is_restored = false;  ///< An old copy was restored after its last life.
        std::unordered_map<MemberId, View> views;
        std::map<wire::StreamId, EventSequence> heard;
        std::map<Endpoint, Contact> contacts;
        std::unordered_set<std::uint64_t> accepted;  ///< Hashes of whole datagrams.
    };

    void keep(std::string_view property, std::string text);
    void member_changed(HostIndex host, const protocol::MemberChange& change);
    void record_changed(HostIndex host, MemberId member);
    void delivered(HostIndex host, const protocol::Run& run);
    void gap(HostIndex host, const overlay::Overlay::EventGap& gap);
    void check_amplification(HostIndex host, const Datagram& datagram);
    [[nodiscard]] bool is_vouched(HostIndex host, const Endpoint& endpoint) const;
    void check_nonce(HostIndex host, const Datagram& datagram);
    void observe_owner(HostIndex host);
    void check_copy(HostIndex host, MemberId member, const protocol::Record& copy);
    void check_view(HostIndex host, const protocol::Member& member);
    void check_bounds(HostIndex host);
    [[nodiscard]] std::string name_of(MemberId member) const;

    const World& world_;
    const bool is_paired_;
    std::vector<HostView> hosts_;
    std::map<MemberId, Identity> identities_;
    std::map<wire::StreamId, std::map<EventSequence, std::uint64_t>> published_;
    std::map<std::tuple<MemberId, Boot, KeyId>, std::uint64_t> counters_;  ///< Last nonces.
    std::uint64_t inputs_ = 0;
    HostIndex next_observer_ = 0;
    std::vector<Violation> violations_;
};

}  // namespace grapevine::sim
