#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "protocol/detection/ring_sequence.hpp"

namespace grapevine::protocol {

/// Who observes whom: on each of K rings, the members stand in a circle in another order, and
/// each one observes its successor. All members with the same view agree on this without
/// messages.
///
/// Source: Suresh et al., "Stable and Consistent Membership at Scale with Rapid", USENIX ATC
/// 2018, section 4.1: with K rings, each member has K observers and K subjects, and their graph
/// is an expander: whichever members fail, some living members observe some of the failed ones.
///
/// The position on ring r is a bijective mix of the id, so no two members share one. It uses no
/// secret: a member that can choose its id (by trying key pairs) can choose whom it observes.
/// It needs the overlay's key for that, and one of K observers decides nothing alone.
///
/// It stores only our own neighbours, 16 bytes per ring, not the rings. A new member is compared
/// with the nearest one on either side; all members are searched only when a neighbour leaves. With
/// 10,000 members, this saves half a megabyte per node. The neighbours of other members are found
/// in one pass over the view, about 10 ns per member and ring. That is needed only when a member
/// does not answer.
class RingOrder {
public:
    /// `ring_count`: 1 .. kRingsMax.
    RingOrder(MemberId self, std::uint8_t ring_count);

    /// O(K).
    void add(MemberId member);
    /// `members`: all others of the group, without `member`. O(K), unless it was a neighbour.
    void remove(MemberId member, std::span<const MemberId> members);

    /// The member that we observe on this ring; kNobody if we are alone.
    [[nodiscard]] MemberId subject(std::uint8_t ring) const { return neighbours_[ring].subject; }
    /// The member that observes us on this ring; kNobody if we are alone.
    [[nodiscard]] MemberId observer(std::uint8_t ring) const { return neighbours_[ring].observer; }

    /// The observers of `subject`, each once, by ring; we may be among them. `members`: all others
    /// of the group. O(n K).
    [[nodiscard]] std::vector<MemberId> observers_of(MemberId subject,
                                                     std::span<const MemberId> members) const;

    [[nodiscard]] std::uint8_t ring_count() const { return ring_count_; }

private:
    struct Neighbours {
        MemberId subject = kNobody;
        MemberId observer = kNobody;
    };

    void meet(std::uint8_t ring, MemberId member);

    const MemberId self_;
    const std::uint8_t ring_count_;
    std::array<std::uint64_t, kRingsMax> places_{};  ///< Our own.
    std::array<Neighbours, kRingsMax> neighbours_{};
};

}  // namespace grapevine::protocol
