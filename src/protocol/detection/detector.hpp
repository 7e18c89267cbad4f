#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "protocol/membership/config.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

using ProbeMessage = std::variant<wire::Ping, wire::Ack, wire::PingReq, wire::Nack,
                                  wire::BurstRequest, wire::BurstVerdict, wire::Heartbeats>;

/// Finds members that do not answer. The common interface of all failure detectors, so that an
/// overlay can choose one and the lab can compare them.
///
/// A detector reports what it observed and decides nothing: `Membership` handles suspicion,
/// death and refutation. It is a machine (protocol/machine.hpp) with virtual functions.
class Detector {
public:
    /// Send `message` to `to` at once; probes must not wait. The node adds what a detector does not
    /// know: the summary of a ping, the incarnation of a burst request, and the voter of the vote
    /// in a verdict.
    struct SendProbe {
        MemberId to;
        ProbeMessage message;
    };
    /// `member` answered neither us nor the helpers in time.
    struct Missed {
        MemberId member;
    };
    /// `member` itself answered. `round_trip` is zero if it answered a helper, or if we cannot know
    /// which of several pings it answered.
    struct Answered {
        MemberId member;
        Duration round_trip{};
        /// It did not answer us, but a helper that pinged it for us.
        bool is_relayed = false;
    };
    /// The result of a last-chance probe that `confirm` began.
    struct Confirmed {
        MemberId member;
        bool is_alive = false;
    };
    /// Observers agree that `member` has failed. They are a quorum, so it gets no suspicion and no
    /// last chance. `votes` are those of the others; `Membership` adds ours.
    struct Declared {
        MemberId member;
        Incarnation incarnation;  ///< The incarnation that the votes and verdicts are about.
        std::vector<wire::Vote> votes;
    };
    using Action = std::variant<SendProbe, Missed, Answered, Confirmed, Declared>;

    virtual ~Detector() = default;

    /// Watches `member` from its next turn on. Adding a known member does nothing.
    virtual void add(MemberId member) = 0;
    /// Forgets `member`. A probe of it in flight ends without a verdict.
    virtual void remove(MemberId member) = 0;
    /// Sets the subnet of `member`, the value of the label that forms subnets: for ourselves, and
    /// for each member when it is added and when the value changes. Only heartbeats use it.
    virtual void place(MemberId /*member*/, std::string_view /*subnet*/) {}

    /// `from` is authenticated by the layer below. An answer that matches no probe of ours is
    /// dropped without a report: late answers are normal.
    virtual void handle(Instant now, MemberId from, const ProbeMessage& message) = 0;

    /// The kernel reports that no process listens at the address of `member`: this counts as an
    /// unanswered ping, at once, but never as a death (anybody can forge it).
    virtual void unreachable(Instant now, MemberId member) = 0;

    /// One direct ping and k indirect ones, outside the rounds; ends in `Confirmed`. Needed before
    /// a member is declared dead, because most false deaths are lost refutations (protocols of the
    /// field: one more probe at this moment removes nearly all of them).
    virtual void confirm(Instant now, MemberId member) = 0;

    /// Sets the preferred helpers: members near us, nearest first, whose answers arrive first. One
    /// helper per probe is still a random member, because members near us use the same links.
    virtual void prefer(const std::vector<MemberId>& near) { (void)near; }

    /// We had to refute a suspicion about ourselves: evidence that we are slow (Lifeguard,
    /// LHA-Probe).
    virtual void self_refuted(Instant now) = 0;
    /// A member has joined or returned (overload.hpp).
    virtual void note_arrival(Instant /*now*/, MemberId /*member*/) {}
    /// A datagram has waited in our socket behind another one (overload.hpp).
    virtual void note_waiting(Instant /*now*/) {}

    /// Whether a member is between its first missed ping and the verdict of its observers. Until
    /// then, other deaths wait, to be reported together (telling.hpp).
    [[nodiscard]] virtual bool is_confirming() const { return false; }

    /// Uses other times and thresholds from now on; the kind of detector stays the same. Probes in
    /// progress end by the old times or the new ones. The change alone never reports a member.
    virtual void configure(const ProtocolConfig& config) = 0;

    virtual void advance(Instant now) = 0;
    [[nodiscard]] virtual std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] virtual Instant deadline() const = 0;

    /// Our own slowness: 0 (well) .. 8. Timeouts are multiplied by this plus one.
    [[nodiscard]] virtual std::uint32_t local_health() const = 0;
    /// How much longer it waits for a silent member now (overload.hpp).
    [[nodiscard]] virtual Duration patience(Instant /*now*/) const { return {}; }

protected:
    void send(MemberId to, ProbeMessage message) {
        outbox_.push(SendProbe{to, std::move(message)});
    }

    Outbox<Action> outbox_;
};

/// The detector that `config.detector` names. `seed` determines all its random choices.
std::unique_ptr<Detector> make_detector(MemberId self, const ProtocolConfig& config,
                                        std::uint64_t seed);

}  // namespace grapevine::protocol
