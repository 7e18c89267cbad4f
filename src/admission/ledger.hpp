#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "admission/comparison.hpp"
#include "admission/messages.hpp"
#include "storage/batch.hpp"
#include "wire/messages.hpp"

namespace grapevine::admission {

/// "admission/NAME".
[[nodiscard]] std::string bucket_of(std::string_view overlay);
/// What a record announces of the operators that its member names. Their order does not count.
[[nodiscard]] std::uint32_t mark_of_operators(const std::vector<PublicKey>& operators);

/// The author of the stored ruling that enforces admission, if there is one.
[[nodiscard]] std::optional<PublicKey> enforcer_in(const std::vector<storage::Entry>& stored);

/// The rulings and passes that this member holds, and the verdicts that follow from them.
///
/// A verdict depends on no clock, and not on the order in which rulings have arrived. A document
/// is judged once, when it is new: what was stored outlives the right of its author to sign.
/// Every valid pass stays in the ledger, so an operator can evict any host that could return.
///
/// A refused document changes nothing. Limits: kRulingsMax, kGrantsMax, kPassesMax.
class Ledger {
public:
    struct Setup {
        std::string overlay;
        std::vector<PublicKey> operators;
        MemberId self{};
        bool is_required = false;          ///< Enforce until there is a ruling about the mode.
        std::uint64_t mode_epoch_min = 0;  ///< See Ticket::mode_epoch.
    };
    /// Views into the ledger, valid until its next change.
    struct Grant {
        const PublicKey* key = nullptr;
        std::string_view name;
        std::string_view role;
    };
    using Verdict = std::expected<Grant, Reason>;
    enum class Taken : std::uint8_t { news, known, stranger, forged, full };

    /// The slot of a key is its member id, so that the header of a datagram finds its rulings.
    using Subject = std::pair<std::uint64_t, Ruling::Kind>;
    struct HeldRuling {
        Ruling ruling;
        std::uint64_t mark = 0;  ///< Its share of a fingerprint.
    };
    struct HeldPass {
        Pass pass;
        MemberId ticket;
        MemberId sponsor;
        bool is_unused = false;
    };
    struct Changes {
        storage::Batch batch;
        std::vector<Ruling> rulings;
        std::set<MemberId> hosts;  ///< Their verdicts may have changed.
        bool is_general = false;   ///< Those of all hosts may have.
    };

    /// Damaged entries are left out, and other members supply them again. Until then, a damaged
    /// mode counts as `enforce`.
    Ledger(Setup setup, const std::vector<storage::Entry>& stored);
    Ledger(const Ledger&) = delete;
    Ledger& operator=(const Ledger&) = delete;

    /// What `take` would say. It checks the signature.
    [[nodiscard]] Taken judge(const Ruling& ruling) const;
    Taken take(const Ruling& ruling);
    Taken take(const Pass& pass);
    /// Forgets the passes that count no more, if their hosts were unknown at this call and the one
    /// before. Until then they explain why such a host is refused.
    void forget_passes(const std::function<bool(MemberId)>& is_known);
    [[nodiscard]] bool has_changes() const { return !changes_.batch.writes.empty(); }
    [[nodiscard]] Changes take_changes() { return std::exchange(changes_, {}); }

    [[nodiscard]] Mode mode() const { return mode_; }
    [[nodiscard]] bool is_enforced() const { return mode_ == Mode::enforce; }
    /// False in an overlay that has never used admission, where nothing of it is sent.
    [[nodiscard]] bool is_in_use() const { return is_enforced() || !rulings_.empty(); }

    [[nodiscard]] Verdict verdict(MemberId host) const;
    [[nodiscard]] Verdict verdict(const wire::MemberRecord& record) const;
    /// Whether the present mode lets it in. An eviction holds in every mode.
    [[nodiscard]] bool lets_in(MemberId host) const {
        return is_enforced() ? verdict(host).has_value() : rulings_.empty() || !is_evicted(host);
    }
    [[nodiscard]] bool lets_in(const wire::MemberRecord& record) const {
        return is_enforced() ? verdict(record).has_value() : lets_in(record.member);
    }
    [[nodiscard]] bool is_evicted(MemberId host) const {
        return find(Ruling::Kind::evicted, host) != nullptr;
    }
    /// Null if the host is not admitted, or its role is not known.
    [[nodiscard]] const control::Role* role_of(MemberId host) const;
    [[nodiscard]] const control::Role* role_named(std::string_view name) const;
    /// The key of the ticket that the host has used.
    [[nodiscard]] std::optional<PublicKey> ticket_of(MemberId host) const;
    /// Null unless the host has a pass that is not void, and is not evicted.
    [[nodiscard]] const Pass* valid_pass(MemberId host) const;
    /// The rulings that void the pass of this host, also those that do not act yet.
    [[nodiscard]] std::vector<const Ruling*> rulings_against(MemberId host) const;
    /// Also if the ruling does not act yet, and if all its sponsors are evicted.
    [[nodiscard]] bool is_withdrawn(const Ticket& ticket) const;
    /// The documents from which the verdict of this host follows.
    [[nodiscard]] Messages papers_of(MemberId host) const;

    /// `key`: the id of a host or ticket; kNobody for the mode.
    [[nodiscard]] const Ruling* find(Ruling::Kind kind, MemberId key = kNobody) const;
    [[nodiscard]] const Ruling* find_role(std::string_view name) const;
    /// The held ruling with the subject of this one.
    [[nodiscard]] const Ruling* find_like(const Ruling& ruling) const;
    [[nodiscard]] const std::map<Subject, HeldRuling>& rulings() const { return rulings_; }
    [[nodiscard]] const std::map<MemberId, HeldPass>& passes() const { return passes_; }
    /// See Ruling::after.
    [[nodiscard]] std::uint32_t grant_count() const { return grant_count_; }
    [[nodiscard]] std::uint32_t eviction_count() const { return eviction_count_; }
    [[nodiscard]] std::uint64_t fingerprint() const { return marks_.sum(); }
    [[nodiscard]] const Marks& marks() const { return marks_; }
    [[nodiscard]] bool is_operator(const PublicKey& key) const;
    [[nodiscard]] const Setup& setup() const { return setup_; }
    [[nodiscard]] std::uint64_t verification_count() const { return verification_count_; }
    void check_invariants() const;

private:
    void hold(const Ruling& ruling);
    void derive_mode();
    /// Whether `is_meant` accepts one of the rulings that void this pass.
    bool is_voided_by(const HeldPass& held, auto is_meant) const;
    [[nodiscard]] bool is_void(const HeldPass& held) const;

    Setup setup_;
    std::map<Subject, HeldRuling> rulings_;
    /// The same by slot and kind, because each datagram and each entry asks for a verdict.
    std::unordered_map<MemberId,
                       std::array<const Ruling*, std::to_underlying(Ruling::Kind::voided) + 1>>
        index_;
    std::map<MemberId, HeldPass> passes_;
    std::set<std::uint32_t> thresholds_;  ///< Values of `after` that were not reached on arrival.
    std::uint32_t grant_count_ = 0;
    std::uint32_t eviction_count_ = 0;
    /// The rulings with a key of `all_tickets_before`, by its epoch.
    std::map<std::uint64_t, const Ruling*> sweeps_;
    Marks marks_;
    Mode mode_;
    Changes changes_;
    mutable std::uint64_t verification_count_ = 0;
};

}  // namespace grapevine::admission
