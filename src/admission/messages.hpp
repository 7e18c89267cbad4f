#pragma once

#include <array>
#include <cstdint>
#include <variant>
#include <vector>

#include "admission/documents.hpp"
#include "admission/reason.hpp"
#include "wire/native/codec.hpp"

// What the three sections of admission carry: FORMAT.md, section 12.2.
namespace grapevine::admission {

/// The sender's signed record.
struct OwnRecord {
    Bytes encoded;
};
struct Refused {
    Reason reason = Reason::unknown;
};
/// Of all rulings of the sender, or of its register.
struct Fingerprint {
    std::uint64_t sum = 0;
};
/// The rulings whose slots share their first `depth` hexadecimal digits with `first`. As a
/// message it says: send me your `Sums` of this range.
struct Range {
    static constexpr std::uint8_t kDepthMax = 15;
    static constexpr std::size_t kParts = 16;

    std::uint8_t depth = 0;
    std::uint64_t first = 0;

    [[nodiscard]] unsigned part_bits() const { return 4U * (kDepthMax - depth); }
    [[nodiscard]] std::uint64_t last() const { return first | (UINT64_MAX >> (4U * depth)); }
};
/// The fingerprints of the parts of a range: send me what I lack.
struct Sums {
    Range range;
    std::array<std::uint64_t, Range::kParts> parts{};
};
/// Send me what you hold about these hosts.
struct Want {
    std::vector<MemberId> hosts;
};
/// What the register says of an admitted host beside its papers. Nobody signs it, and no verdict
/// depends on it.
struct Enrolment {
    MemberId host;
    std::int64_t since_ms = 0;  ///< 0: not known.
    /// It is ephemeral, or a person has retired it. While it is away, a withdrawal does not keep
    /// it.
    bool is_dispensable = false;
    friend bool operator==(const Enrolment&, const Enrolment&) = default;
};

using Message = std::variant<Ruling, Pass, Claim, OwnRecord, Refused, Fingerprint, Range, Sums,
                             Want, Enrolment, Ticket>;
using Messages = std::vector<Message>;

/// Whole sections of this type, in order. Each fits one datagram with a proof and a pair tag.
[[nodiscard]] std::vector<Bytes> encode_sections(wire::native::SectionType type,
                                                 const Messages& messages);
/// Of the body of one section.
[[nodiscard]] Result<Messages> decode_messages(ByteView body);

}  // namespace grapevine::admission
