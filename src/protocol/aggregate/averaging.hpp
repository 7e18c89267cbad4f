#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

/// Push-pull averaging: the part of one member in computing the mean of the values of all members.
///
/// The idea: two members exchange their values, and both take the mean of the two. The sum of all
/// values (the mass) does not change, and the variance falls by 1 / (2 sqrt e) = .303 in each round
/// in which each member begins one exchange. After 30 rounds all have the mean to twelve digits. If
/// one member has 1 and the others 0, the mean is 1 / N: this counts the members.
///
/// Source: Jelasity, Montresor, Babaoglu, "Gossip-based aggregation in large dynamic networks", ACM
/// TOCS 23(3), 2005, section 3.
/// Deviation: in the paper, a lost reply loses mass, and the error stays until the next epoch. Here
/// each exchange moves a stated amount, from `offer` to `reply`, and both sides store what they
/// moved over each link. A repeated offer gets the same amount and moves nothing. If a partner
/// dies, the amount that it got is taken back. So, if no member lies, the mass is exactly that of
/// the living members as soon as no exchange is open.
///
/// Several values are averaged at once, and also *instances*, each of which begins at one member: a
/// member that does not know an instance has 0 of it.
///
/// It chooses no partners and sets no timers: `Aggregates` does. Memory: kAggregatePartnersMax
/// partners. Exchanges with more partners are refused.
class Averaging {
public:
    /// By the member at which the instance began, with 1.
    using Instances = std::map<MemberId, double>;
    struct Amounts {
        std::vector<double> values;
        Instances instances;  ///< At most kAggregateInstancesMax.
        friend bool operator==(const Amounts&, const Amounts&) = default;
    };
    struct Offer {
        std::uint32_t sequence = 0;  ///< Counted by the sender; it grows.
        Amounts has;
    };
    /// The amounts that move from the replier to the member that sent the offer.
    struct Reply {
        std::uint32_t sequence = 0;
        Amounts moved;
    };

    explicit Averaging(Amounts own) : now_(std::move(own)) {}

    [[nodiscard]] const Amounts& now() const { return now_; }

    /// Returns an offer to send to `partner` until it replies or is given up. Only one can be open:
    /// nothing if another is open, or if there is no room for one more partner.
    [[nodiscard]] std::optional<Offer> begin(MemberId partner);
    /// The open offer, with our present amounts. The partner uses only the first that it receives.
    [[nodiscard]] std::optional<Offer> repeat() const;
    [[nodiscard]] MemberId open_with() const { return open_with_; }
    /// Allows the next offer. The partner may have moved its half or not, so a late reply still
    /// counts, until we make another offer to that partner.
    void give_up() { open_with_ = kNobody; }

    /// Nothing if there is no room for one more partner, or the offer does not match our values.
    [[nodiscard]] std::optional<Reply> handle(MemberId from, const Offer& offer);
    /// Replies that we do not wait for are dropped.
    void handle(MemberId from, const Reply& reply);
    /// Takes back what we gave to `member`, and removes what it gave to us.
    void peer_left(MemberId member);

private:
    struct Link {
        std::uint32_t last_sequence = 0;  ///< Sequence of its last offer.
        std::uint32_t awaited = 0;        ///< Sequence of our offer without a reply; 0: none.
        Amounts last_moved;               ///< What its last offer moved to it.
        Amounts given;                    ///< Total given to it, minus what it gave us.
    };

    Link* link_to(MemberId partner);
    void move(Link& link, const Amounts& amounts, double sign);

    Amounts now_;
    std::map<MemberId, Link> links_;
    MemberId open_with_ = kNobody;
    std::uint32_t sequence_ = 0;
};

/// Estimates the number of members from `instances` after enough rounds: the median of 1 / amount,
/// because a starter that dies early makes its own instance wrong. Nothing without an instance.
[[nodiscard]] std::optional<double> count_of(const Averaging::Instances& instances);

}  // namespace grapevine::protocol
