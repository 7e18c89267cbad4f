#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "control/admission.hpp"
#include "crypto/identity.hpp"

// The signed statements of admission. Their bytes: wire/native/FORMAT.md, section 12.
//
//     operator --signs--> Ruling
//     operator --signs--> Ticket --its key signs--> Claim --a sponsor signs--> Pass
namespace grapevine::admission {

using crypto::PublicKey;
using Mode = control::AdmissionMode;

/// A decision of an operator about one subject. Of two with one subject, the higher epoch wins.
struct Ruling {
    enum class Kind : std::uint8_t {
        mode = 1,
        role,
        member,   ///< `key` is admitted as `name`, with `role.name`. It outranks a pass.
        evicted,  ///< `key` is out for good, and the passes that it has sponsored are void.
        voided,   ///< The passes of the ticket `key` are void for good. See `all_tickets_before`.
    };
    Kind kind = Kind::mode;
    std::uint64_t epoch = 1;
    Mode mode = Mode::off;
    PublicKey key{};
    std::string name{};
    control::Role role{};
    std::optional<PublicKey> ticket{};  ///< That a member has used. Its eviction voids it.
    /// `enforce` and the voiding of passes wait until a member holds so many rulings about members
    /// and roles. Rulings arrive in any order, and those that keep hosts in must act first.
    std::uint32_t after = 0;
    std::int64_t at_ms = 0;  ///< Of an eviction, for the history only.
    PublicKey author{};
    crypto::Signature signature{};
    friend bool operator==(const Ruling&, const Ruling&) = default;
};

/// The terms of an invitation. Only its sponsors look at times and uses.
struct Ticket {
    PublicKey key{};
    std::string role{control::kAnyRole};
    std::string names = "*";  ///< A pattern.
    std::int64_t issued_ms = 0;
    std::int64_t expires_ms = 0;
    std::uint32_t uses = 1;
    /// Its holder ignores earlier rulings about the mode, which an evicted host could replay.
    std::uint64_t mode_epoch = 0;
    std::vector<PublicKey> sponsors{};
    PublicKey author{};
    crypto::Signature signature{};
    friend bool operator==(const Ticket&, const Ticket&) = default;
};

/// A ticket with the seed of its key, as an invitation carries it.
struct SecretTicket {
    Ticket ticket;
    std::array<std::uint8_t, 32> seed{};
};

/// The holder of a ticket asks for the admission of this host.
struct Claim {
    Ticket ticket;
    PublicKey key{};
    std::string name{};
    crypto::Signature signature{};
    friend bool operator==(const Claim&, const Claim&) = default;
};

/// A claim that a sponsor has found to be in time. It never expires.
struct Pass {
    Claim claim;
    std::uint8_t sponsor = 0;     ///< An index into those of the ticket.
    std::uint32_t evictions = 0;  ///< How many the sponsor held.
    crypto::Signature signature{};

    [[nodiscard]] const PublicKey& sponsor_key() const { return claim.ticket.sponsors.at(sponsor); }
    friend bool operator==(const Pass&, const Pass&) = default;
};

[[nodiscard]] Ruling signed_by(const crypto::Signer& author, std::string_view overlay,
                               Ruling ruling);
[[nodiscard]] Pass signed_by(const crypto::Signer& sponsor, std::string_view overlay, Pass pass);
/// `seed`: random.
[[nodiscard]] SecretTicket issue_ticket(const crypto::Signer& author, std::string_view overlay,
                                        Ticket terms, const std::array<std::uint8_t, 32>& seed);
[[nodiscard]] Claim make_claim(const SecretTicket& secret, std::string_view overlay,
                               const PublicKey& key, std::string name);

/// Each checks all signatures in the document, but not whether its author is an operator.
[[nodiscard]] bool is_genuine(std::string_view overlay, const Ruling& ruling);
[[nodiscard]] bool is_genuine(std::string_view overlay, const Ticket& ticket);
[[nodiscard]] bool is_genuine(std::string_view overlay, const Claim& claim);
[[nodiscard]] bool is_genuine(std::string_view overlay, const Pass& pass);

/// As base64url.
[[nodiscard]] std::string to_text(const Ruling& ruling);
[[nodiscard]] std::string to_text(const Ticket& ticket);
[[nodiscard]] std::string to_text(const SecretTicket& secret);
[[nodiscard]] Outcome<Ruling> parse_ruling(std::string_view text);
[[nodiscard]] Outcome<Ticket> parse_terms(std::string_view text);
[[nodiscard]] Outcome<SecretTicket> parse_ticket(std::string_view text);

/// The key of a `voided` ruling that stands for every ticket with a lower `mode_epoch`, also for
/// those that no member knows.
[[nodiscard]] PublicKey all_tickets_before(std::uint64_t mode_epoch);
/// The inverse; nothing for the key of one ticket.
[[nodiscard]] std::optional<std::uint64_t> mode_epoch_in(const PublicKey& key);

/// The key of a ticket for people. It has a checksum, because no daemon knows an unused ticket.
[[nodiscard]] std::string invitation_id(const PublicKey& ticket);
/// Its beginning, which is enough for a ticket in the register.
inline constexpr std::size_t kShortInvitationIdBytes = 12;
[[nodiscard]] std::string short_invitation_id(const PublicKey& ticket);
[[nodiscard]] Outcome<PublicKey> parse_invitation_id(std::string_view text);

/// What a ruling says, as a sentence for people.
[[nodiscard]] std::string sentence_of(const Ruling& ruling);
/// Refuses a role that a ruling cannot carry.
[[nodiscard]] Outcome<void> check_role(const control::Role& role);

}  // namespace grapevine::admission
