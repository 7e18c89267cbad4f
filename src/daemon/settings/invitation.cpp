#include "daemon/settings/invitation.hpp"

#include <algorithm>
#include <boost/crc.hpp>
#include <cassert>
#include <fmt/core.h>

#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/reader.hpp"
#include "control/limits.hpp"
#include "daemon/settings/config_values.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::daemon {

namespace {

constexpr std::string_view kPrefix = "gv1.";
constexpr std::string_view kTicketPrefix = "gv2.";
constexpr std::string_view kSettingsPrefix = "gvs.";
/// With a dot alone, settings that end in "gv1" would look like the beginning of the rest.
constexpr std::string_view kSettingsEnd = "-.";
constexpr std::size_t kChecksumBytes = 4;
constexpr std::size_t kLengthBytes = 2;
/// In place of a detector: as the profile says.
constexpr std::uint8_t kOfProfile = 0xff;

const char* const kCopyAgain = "copy the whole output of `grapevine invite` again";

std::unexpected<Refusal> refuse_token(std::string message, std::string cure = kCopyAgain) {
    return refuse(Refusal::Code::invalid, std::move(message), std::move(cure), "token");
}

std::size_t start_of_token(std::string_view text) {
    return std::min(text.find(kPrefix), text.find(kTicketPrefix));
}

/// CRC-32 of IEEE 802.3. It finds every burst of up to 32 bits, and all but one in 2^32 of other
/// damage.
std::uint32_t crc32(ByteView bytes) {
    boost::crc_32_type crc;
    crc.process_bytes(bytes.data(), bytes.size());
    return crc.checksum();
}

/// The name that one byte stands for.
Result<std::string> read_name(Reader& reader, std::span<const std::string_view> names,
                              std::string_view what) {
    const auto index = GV_TRY(reader.integer<std::uint8_t>(what));
    if (index < names.size()) return std::string(names[index]);
    return reader.refuse<std::string>(Error::Code::unsupported, what);
}

Result<std::uint8_t> read_count(Reader& reader, std::size_t min, std::size_t max,
                                std::string_view what) {
    const auto count = GV_TRY(reader.integer<std::uint8_t>(what));
    if (count >= min && count <= max) return count;
    return reader.refuse<std::uint8_t>(Error::Code::over_limit, what);
}

/// The fields between length and checksum, whose bytes are known to be as they were written. A
/// refusal therefore means another version of Grapevine, or a token that was made by hand.
Result<Invitation> read_fields(Reader& reader, std::string_view prefix) {
    Invitation invitation;
    if (prefix == kTicketPrefix) {
        invitation.ticket = to_base64url(GV_TRY(reader.sized_bytes(kInvitationBytesMax, "ticket")));
        if (invitation.ticket.empty())
            return reader.refuse<Invitation>(Error::Code::malformed, "ticket");
    }
    invitation.overlay = GV_TRY(reader.sized_text(kOverlayNameBytesMax, "overlay name"));
    invitation.cipher = GV_TRY(read_name(reader, kCipherNames, "cipher"));
    invitation.profile = GV_TRY(read_name(reader, kProfileNames, "profile"));
    invitation.keys.resize(GV_TRY(read_count(reader, 1, kKeysMax, "key count")));
    for (KeyText& key : invitation.keys) {
        key.id = GV_TRY(reader.integer<std::uint8_t>("key id"));
        std::ranges::copy(GV_TRY(reader.bytes(key.secret.size(), "key secret")),
                          key.secret.begin());
    }
    invitation.seeds.resize(GV_TRY(read_count(reader, 0, kSeedsMax, "seed count")));
    for (std::string& seed : invitation.seeds) {
        seed = GV_TRY(reader.sized_text(kInvitationBytesMax, "seed"));
    }
    if (reader.at_end()) return invitation;
    const auto detector = GV_TRY(reader.integer<std::uint8_t>("detector"));
    if (detector != kOfProfile) {
        if (detector >= protocol::kDetectorNames.size()) {
            return reader.refuse<Invitation>(Error::Code::unsupported, "detector");
        }
        invitation.detector = protocol::kDetectorNames[detector];
        if (reader.at_end()) return invitation;
    }
    invitation.operators.resize(GV_TRY(read_count(reader, 1, kOperatorsMax, "operator count")));
    for (std::string& key : invitation.operators) {
        key = to_base64url(GV_TRY(reader.bytes(32, "operator")));
    }
    GV_TRY_VOID(reader.expect_end("end"));
    return invitation;
}

/// Removes white space and what was pasted around the token, such as quotes or "invitation: ", and
/// checks the alphabet. Positions count as in the token that was given.
Outcome<std::string> clean(std::string_view token) {
    std::string text;
    const std::size_t first = std::min(start_of_token(token), token.find(kSettingsPrefix));
    const std::size_t start = first < token.size() ? first : 0;
    for (std::size_t index = start; index < token.size(); ++index) {
        const char c = token[index];
        // Also the typographic quotes of chats and mail.
        const bool is_quote = std::string_view("\"'`>\xe2").contains(c);
        if (start > 0 && is_quote) break;
        if (c == ' ' || c == '\t' || c == '\n' || c == '\r') continue;
        if (!is_alphanumeric(c) && c != '-' && c != '_' && c != '.') {
            return refuse_token(fmt::format(
                "the invitation is damaged: character {} does not belong in an invitation",
                index + 1));
        }
        text += c;
    }
    return text;
}

/// base64url of what a token holds takes this many characters.
std::size_t characters_of(std::size_t bytes) {
    return (bytes * 4 + 2) / 3;
}

/// The whole body, after its length and its checksum were checked.
Outcome<Bytes> verified_body(std::string_view text) {
    const std::string_view encoded = text.substr(kPrefix.size());
    const auto head = from_base64url(encoded.substr(0, 4));
    if (!head || head->size() < kLengthBytes) {
        return refuse_token(
            fmt::format("the invitation is cut short: only {} characters are there", text.size()));
    }
    const std::size_t claimed = kLengthBytes + ((*head)[0] * 256U) + (*head)[1];
    const std::size_t whole = kPrefix.size() + characters_of(claimed);
    if (text.size() < whole) {
        return refuse_token(fmt::format(
            "the invitation is cut short: {} of its {} characters are there", text.size(), whole));
    }
    if (text.size() > whole) {
        return refuse_token(fmt::format(
            "the invitation is too long: it has {} characters after its end", text.size() - whole));
    }
    auto body = from_base64url(encoded);
    if (!body || body->size() != claimed || claimed < kLengthBytes + kChecksumBytes) {
        return refuse_token("the invitation is damaged: it is not base64url");
    }
    const auto checksum =
        Reader(ByteView(*body).last(kChecksumBytes)).integer<std::uint32_t>("checksum");
    if (crc32(ByteView(*body).first(body->size() - kChecksumBytes)) != *checksum) {
        return refuse_token(
            "the invitation is damaged: its checksum does not match, a character was changed");
    }
    return *std::move(body);
}

std::string settings_part(const CommonSettings& settings) {
    if (settings.empty()) return {};
    Bytes bytes = encode_common_settings(settings);
    Writer(bytes).integer(crc32(bytes));
    return fmt::format("{}{}{}", kSettingsPrefix, to_base64url(bytes), kSettingsEnd);
}

/// Removes that part from `text`, if it has one.
Outcome<CommonSettings> take_settings_part(std::string& text) {
    if (!text.starts_with(kSettingsPrefix)) return CommonSettings();
    const std::size_t end = text.find(kSettingsEnd);
    if (end == std::string::npos) return refuse_token("the invitation is cut short");
    const std::string encoded = text.substr(kSettingsPrefix.size(), end - kSettingsPrefix.size());
    text.erase(0, end + kSettingsEnd.size());
    const Bytes bytes = from_base64url(encoded).value_or(Bytes());
    const ByteView body =
        ByteView(bytes).first(bytes.size() - std::min(bytes.size(), kChecksumBytes));
    const auto checksum =
        Reader(ByteView(bytes).subspan(body.size())).integer<std::uint32_t>("checksum");
    if (!checksum || *checksum != crc32(body))
        return refuse_token("the invitation is damaged: a character of its settings was changed");
    auto settings = decode_common_settings(body);
    if (settings) return *std::move(settings);
    return refuse_token("the invitation was made by a newer Grapevine",
                        "update this host's Grapevine");
}

}  // namespace

bool looks_like_invitation(std::string_view text) {
    const std::size_t start = start_of_token(text);
    if (start == std::string_view::npos) return false;
    // A host name, such as gv1.example, has a port.
    return !parse_integer(text.substr(text.rfind(':') + 1), 0, 65'535);
}

std::string format_invitation(const Invitation& invitation) {
    assert(check_overlay_name(invitation.overlay));
    assert(!invitation.keys.empty() && invitation.keys.size() <= kKeysMax);
    assert(invitation.seeds.size() <= kSeedsMax);
    Bytes fields;
    Writer writer(fields);
    if (!invitation.ticket.empty())
        writer.sized_text(as_text(from_base64url(invitation.ticket).value()));
    writer.sized_text(invitation.overlay);
    writer.integer(static_cast<std::uint8_t>(index_of(kCipherNames, invitation.cipher)));
    writer.integer(static_cast<std::uint8_t>(index_of(kProfileNames, invitation.profile)));
    writer.integer(static_cast<std::uint8_t>(invitation.keys.size()));
    for (const KeyText& key : invitation.keys) {
        writer.integer(key.id);
        writer.bytes(key.secret);
    }
    writer.integer(static_cast<std::uint8_t>(invitation.seeds.size()));
    for (const std::string& seed : invitation.seeds) {
        assert(check_seed(seed));
        writer.sized_text(seed);
    }
    if (!invitation.detector.empty()) {
        writer.integer(
            static_cast<std::uint8_t>(index_of(protocol::kDetectorNames, invitation.detector)));
    } else if (!invitation.operators.empty()) {
        writer.integer(kOfProfile);
    }
    if (!invitation.operators.empty()) {
        writer.integer(static_cast<std::uint8_t>(invitation.operators.size()));
        for (const std::string& text : invitation.operators) writer.bytes(*parse_operator(text));
    }
    Bytes body;
    Writer frame(body);
    frame.integer(static_cast<std::uint16_t>(fields.size() + kChecksumBytes));
    frame.bytes(fields);
    frame.integer(crc32(body));
    return fmt::format("{}{}{}", settings_part(invitation.common),
                       invitation.ticket.empty() ? kPrefix : kTicketPrefix, to_base64url(body));
}

Outcome<Invitation> parse_invitation(std::string_view token) {
    if (token.size() > kInvitationBytesMax) {
        return refuse_token(fmt::format(
            "the invitation has {} characters, more than any invitation", token.size()));
    }
    std::string text = GV_TRY(clean(token));
    CommonSettings common = GV_TRY(take_settings_part(text));
    if (text.empty())
        return refuse_token("the invitation is empty", "get one from `grapevine invite`");
    if (start_of_token(text) != 0) {
        if (text.size() >= 3 && text.starts_with("gv") && text[2] >= '3' && text[2] <= '9') {
            return refuse_token("the invitation was made by a newer Grapevine",
                                "update this host's Grapevine");
        }
        return refuse_token("this is not an invitation: it does not begin with 'gv1.' or 'gv2.'",
                            "paste what `grapevine invite` printed on a member of the overlay");
    }
    const Bytes body = GV_TRY(verified_body(text));
    Reader reader(
        ByteView(body).subspan(kLengthBytes, body.size() - kLengthBytes - kChecksumBytes));
    auto invitation = read_fields(reader, text.substr(0, kPrefix.size()));
    if (!invitation) {
        return refuse_token(
            fmt::format("the invitation is whole, but not one that this version understands ({})",
                        describe(invitation.error())),
            "update Grapevine on both hosts and invite again");
    }
    invitation->common = std::move(common);
    std::vector<Refusal> refusals = check_overlay_spec(to_spec(*invitation));
    // A daemon has written them, so they have none of the other forms that users may write.
    for (const std::string& seed : invitation->seeds) {
        if (const auto checked = check_seed(seed); !checked) refusals.push_back(checked.error());
    }
    if (!refusals.empty()) {
        return refuse_token(fmt::format("the invitation is whole, but its {} is not legal: {}",
                                        refusals.front().field, refusals.front().message),
                            "invite again with the same version of Grapevine on both hosts");
    }
    return *std::move(invitation);
}

control::OverlaySpec to_spec(const Invitation& invitation) {
    control::OverlaySpec spec;
    spec.name = invitation.overlay;
    spec.cipher = invitation.cipher;
    spec.profile = invitation.profile;
    if (!invitation.detector.empty()) spec.detector = invitation.detector;
    spec.seeds = invitation.seeds;
    if (!invitation.operators.empty()) spec.operators = invitation.operators;
    if (!invitation.ticket.empty()) spec.ticket = invitation.ticket;
    spec.keys.emplace();
    for (const KeyText& key : invitation.keys) spec.keys->push_back(format_key(key));
    return with_common_settings(std::move(spec), invitation.common);
}

}  // namespace grapevine::daemon
