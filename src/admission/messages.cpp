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

std::vector<Bytes> encode_sections(wire::native::SectionType type, const Messages& messages) {
    constexpr std::size_t kFrameBytes = 3;
    constexpr std::size_t kBodyBytes =
        kPacketBytesMax - kProofBytesMax - wire::native::kPairTagSectionBytes - kFrameBytes;
    std::vector<Bytes> sections;
    for (const Message& message : messages) {
        const Bytes bytes = encode_fields(message);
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
