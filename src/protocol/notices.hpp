#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// A notice without author and signature.
inline wire::Notice make_notice(wire::NoticeKind kind, std::uint64_t epoch, Bytes body,
                                std::string name = {}) {
    return {static_cast<std::uint8_t>(kind), std::move(name), epoch, {}, std::move(body), {}};
}
inline bool is_kind(const wire::Notice& notice, wire::NoticeKind kind) {
    return notice.kind == static_cast<std::uint8_t>(kind);
}

/// The parts of the replicated state that can be wiped. Of the shared map also "state:PREFIX".
inline constexpr std::string_view kRecordsPart = "records";
inline constexpr std::string_view kEventsPart = "events";
inline constexpr std::string_view kStatePart = "state";
inline constexpr std::string_view kStatePrefixPart = "state:";

/// The content of a notice of kind wipe: delete all data of `part` that is older than `before`.
struct WipeOrder {
    std::string part;
    std::uint64_t epoch = 0;
    Stamp before;
    friend bool operator==(const WipeOrder&, const WipeOrder&) = default;
};
/// Civil time of a moment of the hybrid logical clock, and the first moment of a millisecond.
WallTime wall_of(Stamp stamp);
Stamp stamp_of(WallTime wall);

bool is_wipe_part(std::string_view part);
/// The body of a notice (FORMAT.md, 7.2).
Bytes encode_wipe(Stamp before);
/// Nothing if the notice is not a wipe, or has an unknown part or form.
std::optional<WipeOrder> wipe_of(const wire::Notice& notice);

/// The few records that concern the whole overlay and that each member must hold: valid keys,
/// settings, and what was wiped.
///
/// The problem: such a record must reach members that are away today, a member that missed it
/// must not undo it, and it must not be forged. The idea: one signed notice per subject (kind
/// and name), with an epoch that only rises. So to merge two notices, take the greater one, in
/// any order and from any member. News spreads as a rumor. Anti-entropy finds what rumors miss:
/// the fingerprint of all notices is part of a number in each ping, and if it differs, two
/// members compare their lists (wire::NoticeDigest).
///
/// Source: none. The reports on Amazon S3's outage of July 2008 and Chow and van Renesse, IPTPS
/// 2010, ask for signed records with epoch numbers: bad state spreads as well as good state,
/// and the smallest layer must be able to stop it.
///
/// It holds and compares notices, and obeys none: the users of `Taken` do what a notice
/// demands. It knows no keys: the `Judge` decides whether a signature is valid and whether its
/// author may sign such a notice. It is asked only about news, and about a held notice when its
/// epoch and body arrive from another author: that one replaces it if the held author may not sign
/// any more.
///
/// Errors: a refused notice is dropped and counted, and nothing changes. Limits: kNoticesMax
/// notices of about 900 bytes. Another subject is refused, so that a later wipe never replaces
/// one that all members have obeyed.
class Notices {
public:
    enum class Verdict : std::uint8_t {
        good,
        forged,    ///< The signature is invalid.
        stranger,  ///< It is valid, but its author may not sign such a notice.
    };
    using Judge = std::function<Verdict(const wire::Notice&)>;

    /// Must be on disk before any later action sends data.
    struct Persist {
        wire::SharedNotice notice;
    };
    /// News: apply it if its kind is known, and forward it.
    struct Taken {
        wire::SharedNotice notice;
    };
    using Action = std::variant<Persist, Taken>;

    struct Counters {
        std::uint64_t taken = 0;
        std::uint64_t dropped_known = 0;     ///< Already held, or older than the held one.
        std::uint64_t dropped_forged = 0;    ///< An invalid signature.
        std::uint64_t dropped_stranger = 0;  ///< The author may not sign it.
        std::uint64_t dropped_lead = 0;      ///< An epoch too far ahead: kNoticeEpochLeadMax.
        std::uint64_t dropped_full = 0;      ///< A new subject, when kNoticesMax are held.
    };

    explicit Notices(Judge judge);

    /// The notices that were held before a restart. Call it before everything else. They are not
    /// judged again: a decision outlives the right of its author to sign. Causes no action.
    void restore(const std::vector<wire::Notice>& notices);

    /// True if it was news.
    bool handle(const wire::SharedNotice& notice);
    /// The same for a notice from another member, which is remembered for `refused`.
    bool receive(Instant now, const wire::SharedNotice& notice);
    /// A notice of this daemon. Refused (conflict, forbidden, over_limit) as the counters describe.
    Outcome<void> propose(wire::Notice notice);

    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }

    [[nodiscard]] const wire::Notice* find(wire::NoticeKind kind, std::string_view name = {}) const;
    /// The notice of that slot, for a rumor about it.
    [[nodiscard]] wire::SharedNotice in_slot(std::uint64_t slot) const;
    /// The epoch that the next notice of this subject must have.
    [[nodiscard]] std::uint64_t next_epoch(wire::NoticeKind kind, std::string_view name = {}) const;
    [[nodiscard]] std::vector<wire::SharedNotice> all() const;

    /// A notice that members have offered in the last minutes, that is newer than ours, and whose
    /// author may not sign here. Anti-entropy offers it again for as long as a member holds it.
    [[nodiscard]] const wire::Notice* refused(Instant now) const;

    /// What has been wiped, by part.
    [[nodiscard]] std::vector<WipeOrder> wipes() const;
    /// Data of `part` that is older than this must not be held, accepted or sent. Zero: no limit.
    [[nodiscard]] Stamp wiped_before(std::string_view part) const;

    // -- Anti-entropy --
    [[nodiscard]] std::uint64_t fingerprint() const { return fingerprint_; }
    [[nodiscard]] wire::NoticeDigest digest(bool is_reply) const;
    struct Difference {
        std::vector<wire::SharedNotice> lacking;  ///< The other side lacks these.
        bool is_behind = false;                   ///< We lack something of the other side.
    };
    [[nodiscard]] Difference compare(const wire::NoticeDigest& theirs) const;

    [[nodiscard]] const Counters& counters() const { return counters_; }
    void check_invariants() const;

    /// Part of the protocol: FORMAT.md, 6.28.
    static std::uint64_t slot_of(const wire::Notice& notice);
    static std::uint64_t mark_of(const wire::Notice& notice);

private:
    using Key = std::pair<std::uint8_t, std::string>;
    enum class Fit : std::uint8_t { news, known, lead, full };

    [[nodiscard]] Fit judge_place(const wire::Notice& notice) const;
    [[nodiscard]] bool is_newer(const wire::Notice& notice) const;
    void hold(const wire::SharedNotice& notice);

    Judge judge_;
    std::map<Key, wire::SharedNotice> notices_;
    std::uint64_t fingerprint_ = 0;
    wire::SharedNotice refused_;
    Instant refused_at_{};
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
