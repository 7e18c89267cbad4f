#include "wire/native/handshake.hpp"

#include <algorithm>

#include "base/fields.hpp"
#include "base/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::wire::native {
namespace {

constexpr std::uint8_t kFlagProof = 0x01;

constexpr std::size_t kHelloFieldBytes = 8 + 2;
constexpr std::size_t kHelloPaddingBytes = kHelloDatagramBytes - kSealBytes - kHelloFieldBytes;
constexpr std::size_t kChallengeBodyBytes = 8 + sizeof(Cookie) + 2;
static_assert(kSealBytes + kChallengeBodyBytes <= kHelloDatagramBytes,
              "a challenge is never longer than the hello that drew it");
static_assert(1 + sizeof(Cookie) == kProofBytesMax);
static_assert(1 + kPairTagSectionBytes == kProofBytesMax, "fits wherever a cookie does");
constexpr std::uint8_t kPairTagSection = 0x81;

/// The versions that the sender supports.
void range_fields(auto& coder, std::string_view field, auto& message) {
    coder.fixed(field, message.protocol_min);
    coder.fixed(field, message.protocol_max);
    coder.require(field, message.protocol_min != 0 && message.protocol_min <= message.protocol_max);
}

}  // namespace

void fields(auto& coder, Of<Hello> auto& hello) {
    coder.fixed("hello.nonce", hello.nonce);
    range_fields(coder, "hello.protocol", hello);
    std::array<std::uint8_t, kHelloPaddingBytes> padding{};
    coder.fixed("hello.padding", padding);
    coder.require("hello.padding", std::ranges::count(padding, 0) == kHelloPaddingBytes);
}

void fields(auto& coder, Of<Challenge> auto& challenge) {
    coder.fixed("challenge.nonce", challenge.nonce);
    coder.fixed("challenge.cookie", challenge.cookie);
    range_fields(coder, "challenge.protocol", challenge);
}

Bytes encode_hello(const Hello& hello) {
    Bytes body;
    body.reserve(kHelloFieldBytes + kHelloPaddingBytes);
    write_fields(body, hello);
    return body;
}

Bytes encode_challenge(const Challenge& challenge) {
    Bytes body;
    body.reserve(kChallengeBodyBytes);
    write_fields(body, challenge);
    return body;
}

Bytes encode_data_prefix(const std::optional<Proof>& proof) {
    Bytes prefix;
    prefix.reserve(kDatagramBytesMax);  // The sections follow in the same buffer.
    append_data_prefix(prefix, proof);
    return prefix;
}

void append_data_prefix(Bytes& out, const std::optional<Proof>& proof) {
    Writer writer(out);
    writer.integer(proof ? kFlagProof : std::uint8_t{0});
    if (proof) writer.bytes(proof->cookie);
}

Result<Hello> decode_hello(ByteView body) {
    return decode_fields<Hello>(body, "hello");
}

Result<Challenge> decode_challenge(ByteView body) {
    return decode_fields<Challenge>(body, "challenge");
}

Result<DataBody> decode_data_body(ByteView body) {
    FieldReader reader(body);
    std::uint8_t flags = 0;
    reader.fixed("data.flags", flags);
    reader.require("data.flags", flags <= kFlagProof, Error::Code::unsupported);
    DataBody result;
    if (flags == kFlagProof) reader.fixed("data.proof", result.proof.emplace().cookie);
    if (reader.error()) return std::unexpected(*reader.error());
    result.sections = body.subspan(reader.position());
    return result;
}

void append_pair_tag(Bytes& body, ByteView tag) {
    Writer writer(body);
    writer.integer(kPairTagSection);
    writer.integer(static_cast<std::uint8_t>(kPairTagBytes));
    writer.bytes(tag.first(kPairTagBytes));
}

std::optional<TaggedBody> split_pair_tag(ByteView body) {
    if (body.size() <= kPairTagSectionBytes) return std::nullopt;
    const ByteView section = body.last(kPairTagSectionBytes);
    if (section[0] != kPairTagSection || section[1] != kPairTagBytes) return std::nullopt;
    return TaggedBody{body.first(body.size() - section.size()), section.last(kPairTagBytes)};
}

}  // namespace grapevine::wire::native
