#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "admission/ledger.hpp"
#include "admission/sponsor.hpp"
#include "base/time.hpp"

namespace grapevine::admission {

/// What two hosts say before they can use the key of their pair. Every holder of the overlay's key
/// can read and forge it, so it consists of signed documents about these two hosts only.
///
///     mode, claim           ---->    a sponsor counts the use
///                           <----    mode, pass                 (or a reason)
///     mode, papers, record  ---->    the ledger gives its verdict
///                           <----    mode, papers, record       (or a reason)
///
/// Of a refused host, only its genuine documents and its entry in `knocking` are kept.
class Introductions {
public:
    /// A refused host tries again sooner than this.
    static constexpr Duration kKnockPauseMax = std::chrono::minutes(1);

    struct Knocking {
        PublicKey key{};
        std::string name;
        Reason reason = Reason::unknown;
        Instant at{};
        bool is_signed = false;          ///< By the host itself. A claim is not.
        std::optional<Ticket> ticket{};  ///< That it has shown, if an operator has signed it.
        Instant first_at = at;
    };
    /// What one section has said about its sender.
    struct Heard {
        wire::SharedRecord record;
        std::optional<Claim> claim;
    };

    /// `ledger` and `self` outlive it.
    Introductions(Ledger& ledger, const crypto::Signer& self, std::optional<SecretTicket> ticket,
                  const std::vector<storage::Entry>& stored)
        : ledger_(ledger), ticket_(std::move(ticket)), sponsor_(ledger, self, stored) {}

    /// `own`, here and below, is our signed record.
    [[nodiscard]] Messages request(const wire::MemberRecord& own) const;
    /// Takes the documents of a request or an answer.
    [[nodiscard]] Heard hear(MemberId from, const Messages& messages,
                             wire::native::RecordIntern& records);
    [[nodiscard]] Messages answer(Instant now, const wire::MemberRecord& theirs,
                                  const wire::MemberRecord& own);
    /// See Sponsor::countersign.
    [[nodiscard]] Messages answer(Instant now, const Claim& claim,
                                  const Sponsor::Situation& situation, storage::Batch& batch);
    /// For a host that does not know yet that it must introduce itself.
    [[nodiscard]] Messages notice_for(MemberId host) const;
    /// Lists the host of a record that the ledger does not let in.
    void note_refused(Instant now, const wire::MemberRecord& record);
    /// Lists the sender of a refused packet if its record there shows that it cannot introduce
    /// itself.
    void note_unfit(Instant now, MemberId sender, const wire::Packet& packet);
    /// The last refusal is outdated.
    void accepted() { refusal_.reset(); }

    /// For the first start of a host. It believes only its sponsor until it knows the evictions of
    /// that sponsor, because another of its seeds may be an evicted host that shows its old papers.
    [[nodiscard]] bool may_begin_with(MemberId host) const;
    /// Null unless we have a ticket, and need a pass for it.
    [[nodiscard]] const Ticket* open_ticket(const wire::MemberRecord& own) const;
    /// The last reason that we were given. It is not authenticated.
    [[nodiscard]] std::optional<Reason> refusal() const { return refusal_; }
    [[nodiscard]] const std::map<MemberId, Knocking>& knocking() const { return knocking_; }

private:
    [[nodiscard]] Messages mode_and_papers(MemberId host) const;
    void remember(Knocking host);
    [[nodiscard]] Messages turn_away(Knocking host);

    Ledger& ledger_;
    std::optional<SecretTicket> ticket_;
    Sponsor sponsor_;
    std::optional<Reason> refusal_;
    std::map<MemberId, Knocking> knocking_;
};

}  // namespace grapevine::admission
