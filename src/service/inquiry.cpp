#include "service/inquiry.hpp"

#include <fmt/core.h>

#include "base/checksum.hpp"
#include "base/fields.hpp"
#include "control/views.hpp"

namespace grapevine::service {
namespace {

void inquiry_fields(auto& coder, Of<Inquiry> auto& inquiry) {
    coder.sized("inquiry.name", inquiry.name, kServiceNameBytesMax);
    coder.fixed("inquiry.purpose", inquiry.purpose);
    coder.require("inquiry.purpose", inquiry.purpose <= control::ReaderQuestion::Purpose::drain);
    coder.fixed("inquiry.host", inquiry.host);
    coder.fixed("inquiry.fingerprint", inquiry.fingerprint);
}

void readers_fields(auto& coder, auto& readers) {
    coder.long_list("readers", readers, kReadersNamedMax, [&](auto& reader) {
        coder.fixed("reader.kind", reader.kind);
        coder.require("reader.kind", reader.kind <= control::ReaderKind::daemon);
        coder.sized("reader.who", reader.who, kServiceTextBytesMax);
        coder.fixed("reader.state", reader.state);
        coder.require("reader.state", reader.state <= control::ReaderState::refused);
        coder.sized("reader.reason", reader.reason, kServiceValueBytesMax);
        coder.varint("reader.count", reader.count);
    });
}

}  // namespace

std::uint64_t fingerprint_of(const control::ServiceList& list, MemberId host) {
    const std::string wanted = host == kNobody ? "" : control::id_text(host);
    std::uint64_t sum = 0;
    for (const auto& row : list.rows()) {
        const control::ServiceInstance& one = row->instance;
        if (!one.is_available || (!wanted.empty() && one.host_id != wanted)) continue;
        sum += fnv1a(as_bytes(fmt::format("{} {} {}", one.id, one.port, one.host_id)));
    }
    return sum;
}

Result<Bytes> encode(const Inquiry& inquiry) {
    Bytes bytes;
    FieldWriter writer{Writer(bytes)};
    inquiry_fields(writer, inquiry);
    if (const auto& error = writer.error()) return std::unexpected(*error);
    return bytes;
}

Result<Inquiry> decode_inquiry(ByteView bytes) {
    Inquiry inquiry;
    FieldReader reader(bytes);
    inquiry_fields(reader, inquiry);
    if (reader.error()) return std::unexpected(*reader.error());
    return inquiry;
}

Result<Bytes> encode(const std::vector<control::ReaderView>& readers) {
    Bytes bytes;
    FieldWriter writer{Writer(bytes)};
    readers_fields(writer, readers);
    if (const auto& error = writer.error()) return std::unexpected(*error);
    return bytes;
}

Result<std::vector<control::ReaderView>> decode_readers(ByteView bytes) {
    std::vector<control::ReaderView> readers;
    FieldReader reader(bytes);
    readers_fields(reader, readers);
    if (reader.error()) return std::unexpected(*reader.error());
    return readers;
}

}  // namespace grapevine::service
