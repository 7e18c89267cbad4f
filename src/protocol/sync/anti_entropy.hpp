#pragma once

#include <cstdint>

#include "protocol/detection/connectivity.hpp"
#include "protocol/notices.hpp"
#include "protocol/packer.hpp"
#include "protocol/records/records.hpp"
#include "protocol/sync/reconciler.hpp"
#include "protocol/sync/record_requests.hpp"

namespace grapevine::protocol {

/// Finds what two members hold differently about members, their keys and notices, and sends what
/// the peer lacks: push-pull anti-entropy (Demers et al. 1987) by digest, entries and pull. It only
/// reads the state; the node applies what arrives. Its sections go to the packer.
class AntiEntropy {
public:
    struct Counters {
        std::uint64_t syncs_begun = 0;     ///< Anti-entropy exchanges that we asked for.
        std::uint64_t sync_entries = 0;    ///< Entries compared because a bucket differed.
        std::uint64_t records_pushed = 0;  ///< Records sent outside rumors.
    };

    AntiEntropy(const ProtocolConfig& config, const Membership& membership, const Records& records,
                const Notices& notices, const Connectivity& connectivity, Packer& packer,
                Random& random)
        : config_(config),
          membership_(membership),
          records_(records),
          notices_(notices),
          connectivity_(connectivity),
          packer_(packer),
          random_(random) {}

    /// Call this when the member or its keys have changed.
    void refresh_entry(MemberId id);
    /// The fingerprint of members, their records of keys, and notices.
    [[nodiscard]] std::uint64_t fingerprint() const {
        return reconciler_.root() + notices_.fingerprint();
    }
    /// Multiplies the intervals while the group is overloaded.
    void use_slowdown(int slowdown) { slowdown_ = slowdown; }

    void begin(Instant now, MemberId peer);
    /// Begins an exchange if the peer's fingerprint differs, at most once per interval.
    void compare(Instant now, MemberId peer, std::uint64_t theirs) {
        if (theirs != fingerprint() && now >= next_sync_) begin(now, peer);
    }
    /// Whether a member is sending us much that we lack.
    [[nodiscard]] bool is_filling(Instant now) const { return now < filling_until_; }
    void handle_digest(Instant now, MemberId from, const wire::SyncDigest& digest);
    void handle_entries(Instant now, MemberId from, const wire::SyncEntries& theirs);
    void handle_pull(MemberId from, const wire::SyncPull& pull);
    void handle_notices(MemberId from, const wire::NoticeDigest& digest);
    void ask_for_own(MemberId from);
    /// Sends `to` our state of `member` as news, without a comparison.
    void tell(MemberId to, MemberId member);

    /// True if the last exchange brought much, so that the caller should begin another one now.
    [[nodiscard]] bool advance(Instant now);
    [[nodiscard]] Instant deadline() const { return catch_up_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    void repair(MemberId to, MemberId member);
    [[nodiscard]] wire::SyncEntry entry_of(const Member& member) const;

    const ProtocolConfig& config_;
    const Membership& membership_;
    const Records& records_;
    const Notices& notices_;
    const Connectivity& connectivity_;
    Packer& packer_;
    Random& random_;
    Reconciler reconciler_;
    RecordRequests record_requests_;
    int slowdown_ = 1;
    Instant next_sync_{};  ///< We start no exchange before this time.
    /// While we lack much, one member is sending it to us until then.
    Instant filling_until_{};
    Instant catch_up_ = kNever;  ///< When the next exchange is due if the last brought much.
    Counters counters_;
};

}  // namespace grapevine::protocol
