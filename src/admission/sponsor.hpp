#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <vector>

#include "admission/ledger.hpp"

namespace grapevine::admission {

/// What a sponsor stores of one ticket.
struct TicketUses {
    std::int64_t expires_ms = 0;
    bool has_expired = false;  ///< Then a clock that is set back does not revive it.
    std::uint32_t count = 0;
    std::vector<PublicKey> hosts{};  ///< The latest kRepeatableClaimsMax.
};

/// Turns claims into passes while their tickets are in time and have uses left.
///
/// Readers cannot judge that: they cannot tell a late host from an old member that they never met.
/// So a member that the ticket names judges it once. It counts its own passes and those that it
/// has heard of. There is no consensus, so sponsors that do not hear each other can each give away
/// all uses that are left. A repeated claim gets the same pass and costs no use.
class Sponsor {
public:
    struct Situation {
        std::int64_t host_ms = 0;     ///< The clock of this host.
        std::int64_t overlay_ms = 0;  ///< The time of the overlay.
        bool is_name_taken = false;   ///< By another living member.
    };

    /// `ledger` and `self` outlive it.
    Sponsor(const Ledger& ledger, const crypto::Signer& self,
            const std::vector<storage::Entry>& stored);

    /// Adds to `batch` what must be on the disk before the answer is sent.
    [[nodiscard]] std::expected<Pass, Reason> countersign(const Claim& claim,
                                                          const Situation& situation,
                                                          storage::Batch& batch);

private:
    /// For a member that is no sponsor of the ticket: why a sponsor would refuse the claim too. The
    /// lack of a sponsor is the reason only if nothing else is.
    [[nodiscard]] Reason evident_obstacle(const Claim& claim, const Situation& situation) const;
    /// The known passes of other hosts from the same ticket.
    [[nodiscard]] std::uint32_t passes_of_others(const Claim& claim) const;
    [[nodiscard]] std::expected<void, Reason> count_use(const Claim& claim,
                                                        const Situation& situation,
                                                        storage::Batch& batch);
    bool make_room(std::int64_t now_ms, storage::Batch& batch);

    const Ledger& ledger_;
    const crypto::Signer& self_;
    std::map<std::string, TicketUses> tickets_;  ///< By their keys in the store.
};

}  // namespace grapevine::admission
