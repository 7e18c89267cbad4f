#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "admission/comparison.hpp"
#include "admission/ledger.hpp"
#include "base/time.hpp"

namespace grapevine::admission {

/// Keeps the rulings of members equal. A machine (protocol/machine.hpp).
///
/// A new ruling is pushed at once. Pings carry a fingerprint of all rulings, and members that
/// differ narrow the difference down by ranges of slots. A pass is asked for when its host is first
/// heard of; the record of that host waits here meanwhile.
class Exchange {
public:
    /// Random living members, at most so many.
    using Pick = std::function<std::vector<MemberId>(std::size_t count)>;
    struct Waiting {
        wire::SharedRecord record{};
        bool is_repair = false;  ///< It came by anti-entropy, so it is no news to others.
    };

    /// `ledger` outlives it.
    Exchange(Ledger& ledger, Pick pick) : ledger_(ledger), pick_(std::move(pick)) {}

    /// `from` has passed the gates of the overlay.
    void receive(Instant now, MemberId from, const Messages& messages);
    /// The first contact since one of the two started.
    void introduce(MemberId peer);
    /// Asks for the papers of `host`: first `from`, unless that is kNobody, then others.
    void want(Instant now, MemberId host, MemberId from, Waiting waiting);
    /// Call it with all changes of the ledger. New rulings go to `neighbours` and some others.
    void follow(const Ledger::Changes& changes, std::vector<MemberId> neighbours);

    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return wanted_.empty() ? kNever : next_want_; }
    [[nodiscard]] bool has_actions() const { return !sends_.empty() || !released_.empty(); }
    [[nodiscard]] std::map<MemberId, Messages> take_sends() { return std::exchange(sends_, {}); }
    /// The records that have been admitted since they arrived.
    [[nodiscard]] std::vector<Waiting> take_released() { return std::exchange(released_, {}); }

    [[nodiscard]] std::size_t wanted_count() const { return wanted_.size(); }
    /// The author of a ruling that members have offered in the last minute, and who is no operator
    /// here.
    [[nodiscard]] std::optional<PublicKey> refused_author(Instant now) const;

private:
    struct Wanted {
        Waiting waiting;
        int tries = 0;
        int denials = 0;
    };
    /// Below what the receiver verifies (kSignaturesPerSecond), and what its socket holds.
    static constexpr double kRepairsPerSecond = 400;
    static constexpr Duration kPause = std::chrono::milliseconds(250);

    void repair(Instant now, MemberId to, const Message& message);
    void send_ruling(MemberId to, const Ruling& ruling);
    void send_confirmations(MemberId to, const Ruling& voiding);
    void send_role(MemberId to, std::string_view name);
    void ask(MemberId to, MemberId host);
    /// True if nothing is missing any more.
    bool release(MemberId host, Wanted& wanted);

    Ledger& ledger_;
    Pick pick_;
    std::map<MemberId, Wanted> wanted_;
    Instant next_want_{};
    bool is_answered_ = false;  ///< Since the last round of requests.
    Comparison comparison_{ledger_.marks(), kRepairsPerSecond};
    std::optional<Ruling> refused_;
    Instant refused_at_{};
    std::map<MemberId, Messages> sends_;
    std::vector<Waiting> released_;
};

}  // namespace grapevine::admission
