#pragma once

#include <array>
#include <cstdint>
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
    /// These two refuse as `forbidden`, in words for the host that has this role.
    [[nodiscard]] Outcome<void> check_service(std::string_view service) const;
    [[nodiscard]] Outcome<void> check_key(std::string_view key) const;
    friend bool operator==(const Role&, const Role&) = default;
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
        std::string status;        ///< Of a member, or: away, knocking, evicted.
        std::string role{};        ///< Empty: it is not admitted.
        std::string invitation{};  ///< The id of the one that it has used.
        std::string problem{};     ///< What `enforce` refuses, or would refuse.
    };
    AdmissionMode mode = AdmissionMode::off;
    std::uint64_t epoch = 0;  ///< Of the ruling about the mode.
    std::int64_t now_ms = 0;  ///< The time of the overlay.
    MemberId self;
    std::string refusal;  ///< Why this host is not admitted, and the cure.
    std::string cure;
    std::vector<Role> roles;
    std::vector<Host> hosts;
};

/// What an operator wants. The daemon drafts the rulings for it, and the operator signs them.
struct AdmissionOrder {
    enum class Action : std::uint8_t { off, report, enforce, admit, evict, role, withdraw, adopt };
    static constexpr std::array<std::string_view, 8> kActionNames = {
        "off", "report", "enforce", "admit", "evict", "role", "withdraw", "adopt"};

    Action action = Action::report;
    /// Hosts; for `withdraw` invitations; for `enforce` the hosts that may be refused.
    std::vector<std::string> targets{};
    Role role{};             ///< Of `admit` only the name, which may be empty.
    bool is_forced = false;  ///< A role may take published services out of the lists.
    std::string signer{};    ///< The operator's public key.
};

/// A host that an order evicts. Its readers may need longer than the daemons to drop it.
struct EvictedHost {
    MemberId id;
    std::vector<std::string> services{};  ///< That it still publishes.
};

/// Rulings as base64url (FORMAT.md, section 12), in the order in which to submit them.
struct Rulings {
    std::vector<std::string> rulings;
    std::vector<std::string> warnings{};
    std::vector<EvictedHost> evicted{};
};

}  // namespace grapevine::control
