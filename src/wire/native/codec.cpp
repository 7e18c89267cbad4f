#include "wire/native/codec.hpp"

#include <algorithm>
#include <cassert>

#include "base/limits.hpp"
#include "wire/limits.hpp"
#include "wire/native/job_fields.hpp"
#include "wire/native/rumor_fields.hpp"
#include "wire/native/state_fields.hpp"
#include "wire/rules.hpp"
#include "wire/size.hpp"

// FORMAT.md, section 5.
namespace grapevine::wire::native {
namespace {

/// Unknown types from here on are skipped.
constexpr std::uint8_t kSkippable = 0x80;
constexpr std::size_t kSectionFrameBytesMin = 2;

/// Space for sections in a datagram with a proof.
constexpr std::size_t kBudgetBytes = kPacketBytesMax - kProofBytesMax;
constexpr std::size_t kVarintBytesMax = 10;
constexpr std::size_t kFrameBytes = 1 + 2;
// On channel 0, the number of the channel takes one byte, and the age six.
static_assert(kFrameBytes + 12 + std::max(5, 1 + 6) + kVarintBytesMax + 8 +
                      varint_size(kTopicBytesMax) + kTopicBytesMax + 2 +
                      varint_size(kEventBytesMax) + varint_size(kFragmentsMax) +
                      kFragmentBytesMax <=
                  kBudgetBytes,
              "the largest fragment fits a datagram with a proof");
static_assert(kFrameBytes + 4 + 1 + varint_size(kEncodedRecordBytesMax) + kEncodedRecordBytesMax <=
                  kBudgetBytes,
              "the largest record fits, in its own push");
static_assert(kFrameBytes + 4 + 1 + 1 + 1 + kNoticeNameBytesMax + kVarintBytesMax + 32 + 2 +
                      kNoticeBodyBytesMax + 64 <=
                  kBudgetBytes,
              "the largest notice fits");
static_assert(kFrameBytes + 1 + kNoticesMax * (8 + kVarintBytesMax + 8) <= kBudgetBytes,
              "the list of all notices fits");
static_assert(kSectionFrameBytesMax + 4 + 1 + kVarintBytesMax + 1 + kRecordKeyBytesMax +
                      varint_size(kRecordValueBytesMax + 1) + kRecordValueBytesMax <=
                  kBudgetBytes,
              "the largest item of a state delta fits, in a push or alone");
static_assert(kFrameBytes + 8 + 8 + 2 + 1 + kRecordKeyBytesMax + 3 + 5 + 2 + 4 * kAggregateMinima <=
                  kBudgetBytes,
              "the largest step of an aggregate fits");

/// Decodes the body of one section.
Result<void> read_section(std::uint8_t type, SectionReader reader, Decoded& decoded) {
    Section& section = decoded.packet.emplace_back();
    // Alternatives are numbered from 1, in order.
    static_assert(std::variant_size_v<Section> == to_bits(SectionType::job_overdue));
    reader.require("section.type", type >= 1 && type <= std::variant_size_v<Section>,
                   Error::Code::unsupported);
    reader.choose(section, type - 1U);
    if (auto* const fragment = std::get_if<EventFragment>(&section))
        fragment->topic = decoded.topics.take();
    std::visit([&](auto& alternative) { fields(reader, alternative); }, section);
    return reader.finish("section");
}

/// Appends a section with its type and length. Returns the first rule that the section breaks.
std::optional<Error> write_section(Bytes& out, const Section& section) {
    const std::size_t start = out.size();
    const std::size_t size = encoded_body_size(section);
    out.resize(start + 1 + varint_size(size) + size);
    FieldFiller writer{ByteFiller(std::span(out).subspan(start))};
    writer.fixed("section.type", static_cast<std::uint8_t>(section.index() + 1));
    writer.varint("section.length", size);
    std::visit([&](const auto& alternative) { fields(writer, alternative); }, section);
    assert(writer.error() || writer.output().is_full());
    if (const std::uint32_t age_ms = age_after(section); age_ms > 0) {
        FieldWriter age{Writer(out)};
        age.fixed("section.type", SectionType::event_age);
        age.varint("section.length", sizeof(age_ms));
        age.fixed("event_age.age_ms", age_ms);
    }
    return writer.error();
}

/// Gives the age to the fragment before it. False if the section is to be skipped.
bool read_age(ByteView body, Packet& packet) {
    auto* const fragment = packet.empty() ? nullptr : std::get_if<EventFragment>(&packet.back());
    if (fragment == nullptr || fragment->age_ms > 0 || body.size() != sizeof(fragment->age_ms))
        return false;
    fragment->age_ms = *Reader(body).integer<std::uint32_t>("event_age.age_ms");
    return fragment->age_ms > 0;
}

Result<void> check_padding(ByteView body) {
    const auto filled = std::ranges::find_if(body, [](std::uint8_t byte) { return byte != 0; });
    if (filled == body.end()) return {};
    return std::unexpected(Error{Error::Code::malformed, "padding",
                                 static_cast<std::uint32_t>(filled - body.begin())});
}

std::unexpected<Error> moved(Error error, std::size_t offset) {
    error.detail += static_cast<std::uint32_t>(offset);
    return std::unexpected(error);
}

}  // namespace

Bytes encode(const Packet& packet) {
    Bytes bytes;
    append(bytes, packet);
    return bytes;
}

void append(Bytes& out, const Packet& packet) {
    assert(packet.size() <= kSectionsMax);
    const std::size_t start = out.size();
    for (const Section& section : packet) {
        [[maybe_unused]] const auto error = write_section(out, section);
        assert(!error);
    }
    assert(out.size() - start <= kPacketBytesMax);
}

void pad_to(Bytes& out, std::size_t size) {
    // The length of a body takes one byte up to 127 bytes, so one section fills up to 129. If one
    // byte would remain after such a section, this one is a byte shorter.
    constexpr std::size_t kStep = 127 + kSectionFrameBytesMin;
    while (out.size() < size) {
        const std::size_t missing = size - out.size();
        std::size_t body = std::max(missing, kSectionFrameBytesMin) - kSectionFrameBytesMin;
        if (missing > kStep) body = (missing == kStep + 1 ? kStep - 1 : kStep) - 2;
        out.push_back(static_cast<std::uint8_t>(SectionType::padding));
        out.push_back(static_cast<std::uint8_t>(body));
        out.resize(out.size() + body, 0);
    }
}

void Decoded::clear() {
    for (Section& section : packet) {
        if (auto* const fragment = std::get_if<EventFragment>(&section))
            topics.give_back(std::move(fragment->topic));
    }
    packet.clear();
    admission.clear();
    host_register.clear();
}

Result<Decoded> decode(ByteView bytes, RecordIntern& records) {
    const auto buffer = std::make_shared<const Bytes>(bytes.begin(), bytes.end());
    Decoded decoded;
    GV_TRY_VOID(decode_into(decoded, *buffer, buffer, records));
    return decoded;
}

Result<void> decode_into(Decoded& decoded, ByteView bytes,
                         const std::shared_ptr<const Bytes>& buffer, RecordIntern& records) {
    Reader reader(bytes);
    if (bytes.size() > kPacketBytesMax) {
        return reader.refuse<void>(Error::Code::over_limit, "packet");
    }
    std::size_t section_count = 0;
    std::size_t ping_count = 0;
    while (!reader.at_end()) {
        if (section_count++ == kSectionsMax) {
            return reader.refuse<void>(Error::Code::over_limit, "packet.sections");
        }
        const std::uint32_t start = reader.position();
        const auto type = GV_TRY(reader.integer<std::uint8_t>("section.type"));
        const ByteView body = GV_TRY(reader.sized_bytes(kPacketBytesMax, "section.length"));
        const std::size_t body_start = reader.position() - body.size();
        if (type == static_cast<std::uint8_t>(SectionType::padding)) {
            if (const auto zeros = check_padding(body); !zeros) {
                return moved(zeros.error(), body_start);
            }
            decoded.padding_bytes += reader.position() - start;
            continue;
        }
        if (type == to_bits(SectionType::event_age) && read_age(body, decoded.packet)) continue;
        if (type >= kSkippable) {
            if (type == to_bits(SectionType::admission))
                decoded.admission.assign(body.begin(), body.end());
            if (type == to_bits(SectionType::host_register))
                decoded.host_register.assign(body.begin(), body.end());
            ++decoded.skipped_count;
            continue;
        }
        if (const auto read = read_section(type, {body, buffer, records}, decoded); !read) {
            return moved(read.error(), body_start);
        }
        if (std::holds_alternative<Ping>(decoded.packet.back()) &&
            ping_count++ == kPingsPerDatagramMax) {
            return moved(Error{Error::Code::over_limit, "packet.pings", 0}, start);
        }
    }
    return {};
}

Bytes encode_body(const std::optional<Proof>& proof, const Packet& packet, std::size_t size_min) {
    assert(size_min <= kPacketBytesMax);
    Bytes body = encode_data_prefix(proof);
    append(body, packet);
    pad_to(body, size_min);
    assert(body.size() <= kPacketBytesMax);
    return body;
}

Result<DecodedBody> decode_body(ByteView body, RecordIntern& records) {
    const DataBody parts = GV_TRY(decode_data_body(body));
    auto sections = decode(parts.sections, records);
    if (!sections) return moved(sections.error(), body.size() - parts.sections.size());
    return DecodedBody{parts.proof, *std::move(sections)};
}

Result<Decoded> decode(ByteView bytes) {
    DecodingIntern records;
    return decode(bytes, records);
}

}  // namespace grapevine::wire::native

namespace grapevine::wire {

Result<void> check(const Section& section) {
    Bytes bytes;
    if (const auto error = native::write_section(bytes, section)) return std::unexpected(*error);
    return {};
}

}  // namespace grapevine::wire
