#include "wire/native/header.hpp"

#include <algorithm>
#include <cassert>

#include "base/fields.hpp"
#include "base/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::wire::native {
namespace {

static_assert(kHeaderBytes + kTagBytes == kSealBytes);
static_assert(kDatagramBytesMin == kSealBytes);
static_assert(kRefusalBytes < kDatagramBytesMin, "a refusal never amplifies");

/// Other datagrams begin with their version, which is never 0.
constexpr std::array<std::uint8_t, 4> kRefusalMagic = {0x00, 'G', 'V', 'N'};

template <std::size_t Size>
std::array<std::uint8_t, Size> to_array(const Bytes& bytes) {
    assert(bytes.size() == Size);
    std::array<std::uint8_t, Size> array{};
    std::ranges::copy(bytes, array.begin());
    return array;
}

void header_fields(auto& coder, Of<DatagramHeader> auto& header, std::size_t datagram_bytes) {
    using Code = Error::Code;
    coder.fixed("datagram.version", header.version);
    coder.require("datagram.version", header.version != 0);
    // A datagram that is too small gets no answer, even with an unknown version.
    coder.require("datagram", datagram_bytes >= kDatagramBytesMin, Code::truncated);
    coder.require("datagram", datagram_bytes <= kDatagramBytesMax, Code::over_limit);
    coder.require("datagram.version",
                  header.version >= kProtocolMin && header.version <= kProtocolMax,
                  Code::unsupported);
    coder.fixed("datagram.kind", header.kind);
    coder.require("datagram.kind",
                  header.kind <= DatagramKind::challenge || header.kind == DatagramKind::paired,
                  Code::unsupported);
    coder.fixed("datagram.key", header.key);
    coder.constant("datagram.flags", 0);
    coder.fixed("datagram.sender", header.sender);
    coder.require("datagram.sender", header.sender != kNobody);
    coder.fixed("datagram.boot", header.boot);
    coder.fixed("datagram.counter", header.counter);
    coder.require("datagram.counter", header.counter <= kCounterMax);
}

}  // namespace

HeaderBytes encode_header(const DatagramHeader& header) {
    HeaderBytes bytes{};
    FieldFiller writer{ByteFiller(bytes)};
    header_fields(writer, header, kDatagramBytesMin);
    assert(!writer.error() && writer.output().is_full());
    return bytes;
}

Result<DatagramHeader> decode_header(ByteView datagram) {
    FieldReader reader(datagram);
    DatagramHeader header;
    header_fields(reader, header, datagram.size());
    if (reader.error()) return std::unexpected(*reader.error());
    return header;
}

AssociatedData associated_data(const HeaderBytes& header, MemberId receiver, Boot receiver_boot) {
    AssociatedData data{};
    ByteFiller filler(data);
    filler.bytes(header);
    filler.integer(receiver.value());
    filler.integer(receiver_boot.value());
    return data;
}

AssociatedData associated_data(ByteView datagram, MemberId receiver, Boot receiver_boot) {
    assert(datagram.size() >= kHeaderBytes);
    HeaderBytes header{};
    std::copy_n(datagram.data(), kHeaderBytes, header.data());
    return associated_data(header, receiver, receiver_boot);
}

ByteView sealed_body(ByteView datagram) {
    assert(datagram.size() >= kDatagramBytesMin);
    return datagram.subspan(kHeaderBytes);
}

void fields(auto& coder, Of<Refusal> auto& refusal) {
    auto magic = kRefusalMagic;
    coder.fixed("refusal.magic", magic);
    coder.require("refusal.magic", magic == kRefusalMagic);
    coder.fixed("refusal.reason", refusal.reason);
    coder.require("refusal.reason", refusal.reason == Refusal::Reason::version,
                  Error::Code::unsupported);
    coder.fixed("refusal.protocol_min", refusal.protocol_min);
    coder.fixed("refusal.protocol_max", refusal.protocol_max);
    coder.require("refusal.protocol",
                  refusal.protocol_min != 0 && refusal.protocol_min <= refusal.protocol_max);
    std::uint8_t reserved = 0;
    coder.fixed("refusal.reserved", reserved);
    coder.require("refusal.reserved", reserved == 0);
}

std::array<std::uint8_t, kRefusalBytes> encode_refusal(const Refusal& refusal) {
    return to_array<kRefusalBytes>(encode_fields(refusal));
}

Result<Refusal> decode_refusal(ByteView datagram) {
    return decode_fields<Refusal>(datagram, "refusal");
}

}  // namespace grapevine::wire::native
