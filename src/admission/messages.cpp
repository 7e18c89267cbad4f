#include "admission/messages.hpp"

#include "admission/document_fields.hpp"

namespace grapevine::admission {

void fields(auto& coder, Of<OwnRecord> auto& record) {
    coder.sized("own_record", record.encoded, kEncodedRecordBytesMax);
}
void fields(auto& coder, Of<Refused> auto& refused) {
    coder.fixed("refused.reason", refused.reason);
}
void fields(auto& coder, Of<Fingerprint> auto& fingerprint) {
    coder.fixed("fingerprint", fingerprint.sum);
}
void fields(auto& coder, Of<Range> auto& range) {
    coder.varint("range.depth", range.depth, Range::kDepthMax);
    coder.fixed("range.first", range.first);
    coder.require("range.first", range.first << (4U * range.depth) == 0);
}
void fields(auto& coder, Of<Sums> auto& sums) {
    fields(coder, sums.range);
    for (auto& part : sums.parts) coder.fixed("sums.part", part);
}
void fields(auto& coder, Of<Want> auto& want) {
    coder.list("want.hosts", want.hosts, kHostsPerWantMax,
               [&](auto& id) { coder.fixed("want.host", id); });
}
void fields(auto& coder, Of<Message> auto& message) {
    auto type = static_cast<std::uint8_t>(message.index());
    coder.fixed("message.type", type);
    coder.require("message.type", type < std::variant_size_v<Message>, Error::Code::unsupported);
    coder.choose(message, type);
    std::visit([&](auto& each) { fields(coder, each); }, message);
}

namespace {

constexpr std::size_t kFrameBytes = 3;
constexpr std::size_t kBodyBytes =
    kPacketBytesMax - kProofBytesMax - wire::native::kPairTagSectionBytes - kFrameBytes;

/// The encoded messages, in parts that no section divides. Datagrams are lost and overtake each
/// other, so a ruling that voids passes is joined to the rulings of the hosts that stay, which
/// precede it, as far as they fit.
std::vector<Bytes> encode_parts(const Messages& messages) {
    std::vector<Bytes> parts;
    std::size_t members = 0;  // How many of the last parts are rulings about members.
    for (const Message& message : messages) {
        const auto* const ruling = std::get_if<Ruling>(&message);
        const bool voids = ruling != nullptr && ruling->kind >= Ruling::Kind::evicted;
        Bytes part = encode_fields(message);
        for (; voids && members > 0 && parts.back().size() + part.size() <= kBodyBytes; --members) {
            Writer(parts.back()).bytes(part);
            part = std::move(parts.back());
            parts.pop_back();
        }
        parts.push_back(std::move(part));
        members = ruling != nullptr && ruling->kind == Ruling::Kind::member ? members + 1 : 0;
    }
    return parts;
}

}  // namespace

std::vector<Bytes> encode_sections(wire::native::SectionType type, const Messages& messages) {
    std::vector<Bytes> sections;
    for (const Bytes& bytes : encode_parts(messages)) {
        assert(bytes.size() <= kBodyBytes);
        if (sections.empty() || sections.back().size() + bytes.size() > kBodyBytes)
            sections.emplace_back();
        Writer(sections.back()).bytes(bytes);
    }
    for (Bytes& section : sections) {
        const Bytes body = std::exchange(section, {});
        Writer writer(section);
        writer.integer(to_bits(type));
        writer.sized_text(as_text(body));
    }
    return sections;
}

Result<Messages> decode_messages(ByteView body) {
    FieldReader reader(body);
    Messages messages;
    reader.rest_list("messages", messages, kPacketBytesMax,
                     [&](Message& each) { fields(reader, each); });
    GV_TRY_VOID(reader.finish("messages"));
    return messages;
}

}  // namespace grapevine::admission
