#include "service/inquiry.hpp"

#include <fmt/core.h>

#include "base/checksum.hpp"
#include "base/fields.hpp"
#include "base/limits.hpp"
#include "control/views.hpp"

namespace grapevine::service {
namespace {

void inquiry_fields(auto& coder, Of<Inquiry> auto& inquiry) {
    coder.sized("inquiry.name", inquiry.name, kServiceNameBytesMax);
    // A flag in the purpose: the receiver answers for other hosts, and not for itself.
    constexpr unsigned kOnward = 0x80;
    auto purpose = static_cast<std::uint8_t>(static_cast<unsigned>(inquiry.purpose) |
                                             (inquiry.onward.empty() ? 0 : kOnward));
    coder.fixed("inquiry.purpose", purpose);
    coder.store(inquiry.purpose, static_cast<control::ReaderQuestion::Purpose>(purpose & ~kOnward));
    coder.require("inquiry.purpose", inquiry.purpose <= control::ReaderQuestion::Purpose::evict);
    coder.fixed("inquiry.host", inquiry.host);
    coder.fixed("inquiry.fingerprint", inquiry.fingerprint);
    if (!coder.has_rest(inquiry.failing != 0 || !inquiry.onward.empty())) return;
    coder.fixed("inquiry.failing", inquiry.failing);
    coder.long_list("inquiry.onward", inquiry.onward, kRelayedHostsMax,
                    [&](auto& host) { coder.fixed("inquiry.host", host); });
}

void relayed_fields(auto& coder, auto& answers) {
    coder.long_list("relayed", answers, kRelayedHostsMax, [&](auto& answer) {
        coder.fixed("relayed.host", answer.first);
        coder.sized("relayed.answer", answer.second, kQueryAnswerBytesMax);
    });
}

std::uint64_t mark_of(const control::ServiceInstance& one) {
    return fnv1a(as_bytes(fmt::format("{} {} {}", one.id, one.port, one.host_id)));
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
        if (!wanted.empty() && one.host_id != wanted) continue;
        const bool is_reserve =
            !wanted.empty() && row->fallback == control::Fallback::silent_daemon;
        if (one.is_available || is_reserve) sum += mark_of(one);
    }
    return sum;
}

std::uint64_t fingerprint_of_failing(const control::ServiceList& list, MemberId host) {
    const std::string wanted = control::id_text(host);
    std::uint64_t sum = 0;
    for (const auto& row : list.rows()) {
        if (row->fallback == control::Fallback::failing_checks && row->instance.host_id == wanted)
            sum += mark_of(row->instance);
    }
    return sum;
}

Result<Bytes> encode(const RelayedAnswers& answers) {
    Bytes bytes;
    FieldWriter writer{Writer(bytes)};
    relayed_fields(writer, answers);
    if (const auto& error = writer.error()) return std::unexpected(*error);
    return bytes;
}

Result<RelayedAnswers> decode_relayed(ByteView bytes) {
    RelayedAnswers answers;
    FieldReader reader(bytes);
    relayed_fields(reader, answers);
    if (reader.error()) return std::unexpected(*reader.error());
    return answers;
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
