#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"

// Which hosts belong to an overlay, and what they may publish: docs/guide/admission.md.
namespace grapevine::control {

enum class AdmissionMode : std::uint8_t { off, report, enforce };
inline constexpr std::array<std::string_view, 3> kAdmissionModeNames = {"off", "report", "enforce"};
[[nodiscard]] constexpr std::string_view to_string(AdmissionMode mode) {
    return kAdmissionModeNames.at(static_cast<std::size_t>(mode));
}

inline constexpr std::string_view kAnyRole = "any";

struct Role {
    std::string name;
    std::vector<std::string> services{};  ///< Patterns. Empty: it publishes none.
    std::vector<std::string> keys{};      ///< Prefixes. Empty: it writes all.

    [[nodiscard]] bool permits_service(std::string_view service) const;
    /// It permits every service and every key, as `any` does.
    [[nodiscard]] bool is_unlimited() const;
    /// These two refuse as `forbidden`, in words for the host that has this role.
    [[nodiscard]] Outcome<void> check_service(std::string_view service) const;
    [[nodiscard]] Outcome<void> check_key(std::string_view key) const;
    friend bool operator==(const Role&, const Role&) = default;
};

/// What admission lets this host do. While its role is not known, the role refuses nothing.
struct OwnRole {
    AdmissionMode mode = AdmissionMode::off;
    std::optional<Role> role{};
    /// For every change while the members refuse this host: it would reach nobody.
    std::optional<Refusal> refusal{};

    /// Null unless it is enforced.
    [[nodiscard]] const Role* binding() const {
        return role && mode == AdmissionMode::enforce ? &*role : nullptr;
    }
    friend bool operator==(const OwnRole&, const OwnRole&) = default;
};

struct Eviction {
    MemberId host;
    std::string name;
    std::int64_t at_ms = 0;
};

struct AdmissionView {
    struct Host {
        MemberId id;
        std::string name;
        std::string public_key;
        std::string status;         ///< Of a member, or: away, knocking, evicted.
        std::string role{};         ///< Empty: it is not admitted.
        std::string invitation{};   ///< The id of the one that it has used.
        std::string problem{};      ///< What `enforce` refuses, or would refuse.
        std::int64_t since_ms = 0;  ///< Of its admission; 0: not known.
        bool is_gone = false;       ///< It is away, and ephemeral or retired.
    };
    struct Sponsor {
        MemberId id;
        std::string name{};
        bool is_alive = false;
    };
    struct Invitation {
        std::string id;
        std::string role;
        std::string names;
        std::int64_t expires_ms = 0;
        bool is_open = false;
        std::uint64_t uses_left = 0;  ///< At most, over all sponsors.
        std::uint64_t hosts = 0;      ///< That have used it, and can return with its pass.
        std::uint64_t gone = 0;       ///< Of these.
        std::vector<Sponsor> sponsors{};
    };
    AdmissionMode mode = AdmissionMode::off;
    std::uint64_t epoch = 0;  ///< Of the ruling about the mode.
    std::int64_t now_ms = 0;  ///< The time of the overlay.
    MemberId self;
    std::string refusal;  ///< Why this host is not admitted, and the cure.
    std::string cure;
    std::vector<Role> roles;
    std::vector<Host> hosts;
    std::vector<Invitation> invitations;
};

/// Which members hold the evictions that were last submitted to this daemon.
struct EvictionHolders {
    std::uint64_t count = 1;               ///< With this host.
    std::vector<std::string> pending{};    ///< The names of living members that have not answered.
    std::vector<std::string> stopped{};    ///< Of those that have said that they leave.
    std::vector<std::string> unreached{};  ///< Of dead ones, and of admitted hosts that are away.
};

/// What an operator wants. The daemon drafts the rulings for it, and the operator signs them.
struct AdmissionOrder {
    enum class Action : std::uint8_t { off, report, enforce, admit, evict, role, withdraw, adopt };
    static constexpr std::array<std::string_view, 8> kActionNames = {
        "off", "report", "enforce", "admit", "evict", "role", "withdraw", "adopt"};

    Action action = Action::report;
    /// Hosts; for `withdraw` invitations, or "*" for all; for `enforce` the hosts that may be
    /// refused.
    std::vector<std::string> targets{};
    Role role{};             ///< Of `admit` only the name, which may be empty.
    bool is_forced = false;  ///< A role may take published services out of the lists.
    std::string signer{};    ///< The operator's public key.
    std::string name{};      ///< Of `admit`: the name that the host is about to take.
};

/// A host that an order evicts. Its readers may need longer than the daemons to drop it.
struct EvictedHost {
    MemberId id;
    std::vector<std::string> services{};  ///< That it still publishes.
    std::string name{};
};

/// What the rulings of an order do to invitations, and to the hosts that depend on their passes.
struct Withdrawal {
    std::vector<std::string> invitations{};  ///< Ids.
    std::vector<std::string> kept{};         ///< The names of the hosts that get rulings, and stay.
    std::uint64_t dropped = 0;               ///< Hosts that are gone, and lose their passes.
};

/// Rulings as base64url (FORMAT.md, section 12), in the order in which to submit them.
struct Rulings {
    std::vector<std::string> rulings;
    std::vector<std::string> warnings{};
    std::vector<EvictedHost> evicted{};
    Withdrawal withdrawal{};
};

/// "a, b, c, d, e and 7 more"
[[nodiscard]] std::string some_of(const std::vector<std::string>& names);

}  // namespace grapevine::control
