#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admission/ledger.hpp"
#include "admission/register.hpp"
#include "control/members.hpp"

// Makes rulings of what an operator wants. A daemon drafts them, and the command line signs them.
namespace grapevine::admission {

/// A host of which this member knows the key.
struct KnownHost {
    enum class Source : std::uint8_t {
        member,
        map,       ///< It is away, and has entries among the services.
        ledger,    ///< Only its papers are left.
        knocking,  ///< It was refused, so its name proves nothing.
    };
    Source source = Source::member;
    PublicKey key{};
    std::string name{};
    std::optional<control::MemberStatus> status{};
    std::optional<Reason> obstacle{};
    std::set<std::string> services{};   ///< That it publishes.
    std::set<std::string> forbidden{};  ///< Of these, the ones that its role forbids.
    std::optional<PublicKey> ticket{};  ///< That it has used, or was refused with.
    std::string invited_as{};           ///< The role of that ticket, if it is known.
    std::int64_t since_ms = 0;          ///< This and the next: see Enrolment.
    bool is_dispensable = false;

    [[nodiscard]] bool is_present() const {
        return status == control::MemberStatus::alive || status == control::MemberStatus::suspect;
    }
    /// Nobody expects it to return.
    [[nodiscard]] bool is_gone() const { return is_dispensable && !is_present(); }
    /// What `enforce` refuses of it; empty if nothing.
    [[nodiscard]] std::string problem() const;
};
using KnownHosts = std::map<MemberId, KnownHost>;

struct Draft {
    std::vector<Ruling> rulings;  ///< Not signed. The most urgent one is first.
    std::vector<std::string> warnings;
    std::vector<control::EvictedHost> evicted;
    control::Withdrawal withdrawal;
};

/// Refuses an order that names something unknown, or that would shut out hosts by accident.
[[nodiscard]] Outcome<Draft> draft_rulings(const Ledger& ledger, const Register& entries,
                                           const KnownHosts& hosts,
                                           const control::AdmissionOrder& order,
                                           std::int64_t now_ms);

/// Whether this order can lead to that ruling. The operator checks it, because the daemon may be
/// compromised. Which key belongs to a name is still the daemon's word.
[[nodiscard]] bool follows_from(const control::AdmissionOrder& order, const Ruling& ruling);

}  // namespace grapevine::admission
