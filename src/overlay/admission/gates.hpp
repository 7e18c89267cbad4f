#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>
#include <vector>

#include "admission/exchange.hpp"
#include "admission/introductions.hpp"
#include "admission/register.hpp"
#include "admission/roll_call.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "overlay/limits.hpp"
#include "overlay/peers/bounded_map.hpp"
#include "overlay/peers/stranger_gate.hpp"
#include "overlay/settings.hpp"
#include "overlay/twins/home.hpp"
#include "protocol/node.hpp"

namespace grapevine::overlay {

/// The admission of one overlay: who is let in, what this host may change, and what follows for
/// the node when the ledger changes (docs/internals/admission.md). `Overlay` asks it at each gate,
/// and seals what it sends. A machine (protocol/machine.hpp); call `follow` after each input.
class Gates {
public:
    /// A host that is joining accepts changes for this time, and is not reported as refused.
    static constexpr Duration kJoinTime = std::chrono::seconds(3);

    struct Send {
        MemberId to;
        Bytes section;
    };
    /// Say hello to this sponsor of our invitation.
    struct Greet {
        MemberId sponsor;
    };
    /// The overlay stops waiting for this host, and tells it of the eviction before keys change.
    struct Evicted {
        MemberId host;
    };
    /// New rulings.
    struct Ruled {
        std::vector<admission::Ruling> rulings;
        bool may_exclude = false;  ///< Copies that are under way must prove their keys again.
    };
    /// We have counted a use of an invitation.
    struct Sponsored {
        std::string name;
        MemberId host;
        std::string role;
        crypto::PublicKey ticket{};
    };
    using Action = std::variant<storage::Batch, Send, Greet, Evicted, Ruled, Sponsored,
                                protocol::Node::StateChanged, protocol::Node::Changed>;

    /// An introduction. Its sender is not authenticated.
    struct Introduction {
        MemberId sender;
        Boot boot;
        admission::Messages messages;
        bool is_request = false;
        bool is_first_start = false;  ///< We have never met a member.
    };
    struct Hearing {
        bool is_let_in = false;
        bool has_news_for_us = false;      ///< So we should introduce ourselves again.
        admission::Messages answer{};      ///< To the sender's record.
        admission::Messages sponsoring{};  ///< To its claim. It must wait for our writes.
    };

    /// All but `stored` outlive it.
    Gates(const Settings& settings, const crypto::Identity& identity, protocol::Node& node,
          Random& random, const std::vector<storage::Entry>& stored, std::uint64_t seed);
    Gates(const Gates&) = delete;
    Gates& operator=(const Gates&) = delete;

    // -- Hosts that are no members yet --
    /// Whether an introduction from there may be read or answered now.
    [[nodiscard]] bool has_room_for(Instant now, const Endpoint& from, bool is_at_home) {
        return strangers_.admit(now, from, is_at_home);
    }
    /// `own`: our signed record.
    [[nodiscard]] Hearing hear(Instant now, const Introduction& introduction,
                               const wire::MemberRecord& own, wire::native::RecordIntern& records);
    /// The record of a life that has introduced itself and is let in; or null.
    [[nodiscard]] const wire::MemberRecord* introduced(MemberId member, Boot boot);
    [[nodiscard]] admission::Introductions& introductions() { return introductions_; }

    // -- Members --
    /// The sections of admission in a packet. False if one is malformed.
    [[nodiscard]] bool receive(Instant now, MemberId from, const wire::native::Decoded& decoded);
    /// The first contact since one of the two started.
    void introduce(MemberId peer) { exchange_.introduce(peer); }
    /// The sections that go with a ping.
    [[nodiscard]] Bytes fingerprints() const;
    bool lets_record_in(Instant now, MemberId from, const wire::SharedRecord& record,
                        bool is_repair);
    /// These keys of the shared map have changed.
    void want_papers_of_entries(Instant now, const std::vector<std::string>& keys);
    /// Looks for missing papers and for what can be forgotten.
    void review(Instant now);

    // -- Operators --
    /// A false signature or an outdated ruling refuses all of them.
    Outcome<void> take_rulings(Instant now, const std::vector<admission::Ruling>& rulings);
    Outcome<void> take_invitation(Instant now, const admission::Ticket& ticket);
    /// Refuses a rotation that would leave a member with only an evicted host to talk to.
    [[nodiscard]] Outcome<void> check_all_know_evictions(
        Instant now, const std::vector<MemberId>& without) const;

    // -- This host --
    /// Why the members refuse this host; nothing if they do not.
    [[nodiscard]] std::optional<admission::Reason> own_refusal() const;
    /// The same, unless it is still joining.
    [[nodiscard]] std::optional<admission::Reason> shut_out() const { return shut_out_; }
    /// Refuses while this host is shut out: a change would be acknowledged, and reach nobody.
    [[nodiscard]] Outcome<void> check_may_change() const;
    /// The same, and what the role of this host says about this key of the shared map.
    [[nodiscard]] Outcome<void> check_may_change(std::string_view key) const;
    /// Whether we should keep our identity against a twin that has run longer.
    [[nodiscard]] bool is_original() const;

    void advance(Instant now);
    /// Makes actions of what the last input has changed.
    void follow(Instant now);
    [[nodiscard]] bool has_work() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const admission::Ledger& ledger() const { return ledger_; }
    [[nodiscard]] const admission::Register& host_register() const { return register_; }
    [[nodiscard]] const admission::Exchange& exchange() const { return exchange_; }
    [[nodiscard]] const admission::Introductions& introductions() const { return introductions_; }
    [[nodiscard]] const admission::RollCall& roll_call() const { return roll_call_; }
    [[nodiscard]] Instant started_at() const { return started_at_; }
    void check_invariants() const;

private:
    /// For passes that are missing or unused. Nothing special in this value.
    static constexpr Duration kReviewInterval = std::chrono::minutes(1);
    /// After a ruling that can put hosts out, so that those which follow it have arrived.
    static constexpr Duration kReviewDelay = std::chrono::seconds(5);
    /// An introduction costs up to six signatures, so a flood from one network costs a sixth of a
    /// core.
    static constexpr double kIntroductionCost = 10;

    [[nodiscard]] std::int64_t time_ms(Instant now) const;
    [[nodiscard]] admission::Messages sponsor(Instant now, const admission::Claim& claim);
    void want_papers(Instant now, MemberId host, MemberId from);
    void send(MemberId to, wire::native::SectionType type, const admission::Messages& messages);
    void spread_entry(MemberId slot);
    void obey(Instant now, const admission::Ledger::Changes& changes);
    void follow_own_standing(Instant now);

    const Settings& settings_;
    protocol::Node& node_;
    Random& random_;
    admission::Ledger ledger_;
    admission::Register register_;
    admission::Exchange exchange_;
    admission::RollCall roll_call_{ledger_};
    admission::Introductions introductions_;
    StrangerGate strangers_;
    BoundedMap<std::unordered_map<std::uint64_t, wire::SharedRecord>, kIntroducedMax> introduced_;
    Home home_;
    Instant started_at_ = kNever;
    bool is_joining_ = true;
    std::optional<admission::Reason> shut_out_;
    Instant next_review_{};
    Outbox<Action> outbox_;
};

}  // namespace grapevine::overlay
