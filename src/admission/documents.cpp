#include "admission/documents.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "admission/document_fields.hpp"
#include "control/members.hpp"
#include "crypto/signed_bytes.hpp"

namespace grapevine::admission {
namespace {

/// A signature is the last field of its document. No overlay has a blank in its name, so these
/// places differ from those of services.
Bytes covered_by(std::string_view what, std::string_view overlay, const auto& document) {
    const Bytes bytes = encode_fields(document);
    return crypto::signed_text(fmt::format("admission {}\n{}", what, overlay),
                               ByteView(bytes).first(bytes.size() - sizeof(crypto::Signature)));
}

bool is_signed(const PublicKey& key, std::string_view what, std::string_view overlay,
               const auto& document) {
    return crypto::verify(key, covered_by(what, overlay, document), document.signature);
}

std::string role_sentence(const control::Role& role) {
    std::string text =
        fmt::format("the role {} may publish {}{}", role.name,
                    role.services.empty() ? "no service" : "", fmt::join(role.services, ", "));
    if (!role.keys.empty())
        text +=
            fmt::format(", and change only keys that begin with {}", fmt::join(role.keys, ", "));
    return text;
}

}  // namespace

Ruling signed_by(const crypto::Signer& author, std::string_view overlay, Ruling ruling) {
    ruling.author = author.public_key();
    ruling.signature = author.sign(covered_by("ruling", overlay, ruling));
    return ruling;
}

Pass signed_by(const crypto::Signer& sponsor, std::string_view overlay, Pass pass) {
    pass.signature = sponsor.sign(covered_by("pass", overlay, pass));
    return pass;
}

SecretTicket issue_ticket(const crypto::Signer& author, std::string_view overlay, Ticket terms,
                          const std::array<std::uint8_t, 32>& seed) {
    terms.key = crypto::Identity::from_seed(seed).public_key();
    terms.author = author.public_key();
    terms.signature = author.sign(covered_by("ticket", overlay, terms));
    return {std::move(terms), seed};
}

Claim make_claim(const SecretTicket& secret, std::string_view overlay, const PublicKey& key,
                 std::string name) {
    Claim claim{secret.ticket, key, std::move(name)};
    claim.signature =
        crypto::Identity::from_seed(secret.seed).sign(covered_by("claim", overlay, claim));
    return claim;
}

bool is_genuine(std::string_view overlay, const Ruling& ruling) {
    return is_signed(ruling.author, "ruling", overlay, ruling);
}

bool is_genuine(std::string_view overlay, const Ticket& ticket) {
    return is_signed(ticket.author, "ticket", overlay, ticket);
}

bool is_genuine(std::string_view overlay, const Claim& claim) {
    return is_signed(claim.ticket.key, "claim", overlay, claim) &&
           is_genuine(overlay, claim.ticket);
}

bool is_genuine(std::string_view overlay, const Pass& pass) {
    return is_signed(pass.sponsor_key(), "pass", overlay, pass) && is_genuine(overlay, pass.claim);
}

std::string to_text(const Ruling& ruling) {
    return to_base64url(encode_fields(ruling));
}

std::string to_text(const Ticket& ticket) {
    return to_base64url(encode_fields(ticket));
}

std::string to_text(const SecretTicket& secret) {
    return to_base64url(encode_fields(secret));
}

Outcome<Ruling> parse_ruling(std::string_view text) {
    auto ruling = decode_fields<Ruling>(from_base64url(text).value_or(Bytes()), "ruling");
    if (ruling) return *std::move(ruling);
    return refuse(Refusal::Code::invalid, "this is no ruling: " + describe(ruling.error()),
                  "use the commands of the daemon's release", "rulings");
}

Outcome<Ticket> parse_terms(std::string_view text) {
    auto ticket = decode_fields<Ticket>(from_base64url(text).value_or(Bytes()), "ticket");
    if (ticket) return *std::move(ticket);
    return refuse(Refusal::Code::invalid, "this is no ticket: " + describe(ticket.error()),
                  "give it without its secret, as 'grapevine invite' does", "ticket");
}

Outcome<SecretTicket> parse_ticket(std::string_view text) {
    auto secret = decode_fields<SecretTicket>(from_base64url(text).value_or(Bytes()), "ticket");
    if (secret) return *std::move(secret);
    return refuse(Refusal::Code::invalid, "this is not the ticket of an invitation",
                  "give the whole invitation to 'join', which sets the ticket", "ticket");
}

PublicKey all_tickets_before(std::uint64_t mode_epoch) {
    PublicKey key{};
    for (std::size_t at = 0; at < sizeof(mode_epoch); ++at)
        key.at(key.size() - 1 - at) = static_cast<std::uint8_t>(mode_epoch >> (8 * at));
    return key;
}

std::optional<std::uint64_t> mode_epoch_in(const PublicKey& key) {
    std::uint64_t epoch = 0;
    for (const std::uint8_t byte : key) epoch = epoch << 8U | byte;
    return key == all_tickets_before(epoch) ? std::optional(epoch) : std::nullopt;
}

std::string invitation_id(const PublicKey& ticket) {
    return to_hex(ticket) + control::id_text(crypto::member_id_of(ticket)).substr(0, 4);
}

std::string short_invitation_id(const PublicKey& ticket) {
    return invitation_id(ticket).substr(0, kShortInvitationIdBytes);
}

Outcome<PublicKey> parse_invitation_id(std::string_view text) {
    PublicKey key{};
    std::ranges::copy(from_hex(text.substr(0, 2 * key.size())).value_or(Bytes()), key.begin());
    if (invitation_id(key) == text) return key;
    return refuse(Refusal::Code::invalid, "this is not the id of an invitation, or it is mistyped",
                  "give the invitation itself, or an id that 'grapevine admission' lists",
                  "targets");
}

std::string sentence_of(const Ruling& ruling) {
    const std::string id = control::id_text(crypto::member_id_of(ruling.key));
    switch (ruling.kind) {
        case Ruling::Kind::mode:
            return fmt::format("the mode of admission is {}", to_string(ruling.mode));
        case Ruling::Kind::role:
            return role_sentence(ruling.role);
        case Ruling::Kind::member:
            return fmt::format("{} ({}) is admitted with the role {}", ruling.name, id,
                               ruling.role.name);
        case Ruling::Kind::evicted:
            return fmt::format("{} ({}) is evicted", ruling.name, id);
        case Ruling::Kind::voided:
            break;
    }
    if (mode_epoch_in(ruling.key)) return "all earlier invitations are withdrawn";
    return fmt::format("the invitation {} is withdrawn", invitation_id(ruling.key));
}

Outcome<void> check_role(const control::Role& role) {
    if (role.name == control::kAnyRole) {
        return refuse(Refusal::Code::invalid, "the role 'any' is built in, and may do everything",
                      "choose another name", "role");
    }
    for (const std::string& pattern : role.services) {
        if (pattern.find_first_of(", ") == std::string::npos) continue;
        return refuse(Refusal::Code::invalid, "a pattern of services has a comma or a blank",
                      "give one pattern for each --service", "services");
    }
    if (try_encode_fields(Ruling{.kind = Ruling::Kind::role, .role = role})) return {};
    return refuse(
        Refusal::Code::invalid,
        fmt::format("a role needs a name of 1 to {} bytes, and at most {} bytes of patterns "
                    "and prefixes, none of them empty or with control characters",
                    kRoleNameBytesMax, kRoleBytesMax),
        "shorten them; * in a pattern stands for any text", "role");
}

}  // namespace grapevine::admission
