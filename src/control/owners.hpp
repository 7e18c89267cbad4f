#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "control/services.hpp"
#include "control/views.hpp"

// Which members own a key, without a coordinator that assigns them.
namespace grapevine::control {

struct OwnersView {
    struct Owner {
        std::string id;
        std::string name;
        std::string zone;       ///< Empty if members are not spread over a label.
        std::string address{};  ///< Of an instance of a service.
    };
    std::string key;
    std::vector<Owner> owners;  ///< The first is the main one.
    /// Of the members that were considered. Equal fingerprints give equal owners of every key.
    std::string fingerprint;
};

struct OwnersQuestion {
    std::string key;
    std::size_t count = 1;
    /// Label over whose values the owners are spread: one owner per value as long as there are
    /// values left. Empty: they are not spread.
    std::string spread_label{};
};

/// Rendezvous hashing (Thaler and Ravishankar, "Using name-based mappings to increase hit rates",
/// 1998): each pair of key and member has a score, and those with the highest own the key. So a
/// member that comes or goes moves its own share and no other.
///
/// Living and suspected members take part. The label `weight`, a whole number, gives a member so
/// many chances instead of 1: it owns as many times more keys, and with 0 none. The work is
/// proportional to the sum of the weights.
OwnersView owners_of(const OwnersQuestion& question, const std::vector<MemberView>& members);
/// The same among the available instances of a service, with their own weights.
OwnersView owners_of(const OwnersQuestion& question, const std::vector<ServiceInstance>& instances);

/// For questions of users. Refused: a `spread_label` that nobody has (invalid), and weights above
/// kOwnerWeightSumMax (over_limit).
Outcome<OwnersView> checked_owners_of(const OwnersQuestion& question,
                                      const std::vector<MemberView>& members);
Outcome<OwnersView> checked_owners_of(const OwnersQuestion& question,
                                      const std::vector<ServiceInstance>& instances);

/// The weights of all that may own a key, added up: 100 for each member of the largest overlay.
/// At the limit: the question is refused.
inline constexpr std::size_t kOwnerWeightSumMax = 2'000'000;
/// Labels among which the refusal of an unknown one looks for a similar one.
/// At the limit: further ones are not suggested.
inline constexpr std::size_t kSpreadHintsMax = 64;
/// Owners in one answer.
/// At the limit: refused.
inline constexpr std::size_t kOwnersMax = 64;

}  // namespace grapevine::control
