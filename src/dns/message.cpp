#include "dns/message.hpp"

#include <algorithm>
#include <cassert>
#include <set>

#include "base/reader.hpp"
#include "base/text.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::dns {
namespace {

constexpr std::size_t kNameBytes = 255;
constexpr std::size_t kStringBytes = 255;
constexpr std::size_t kRecordHeadBytes = 10;  // Type, class, TTL and length.
constexpr std::size_t kOptBytes = 1 + kRecordHeadBytes;
constexpr std::size_t kServiceHeadBytes = 6;  // Priority, weight and port.
constexpr std::size_t kPointer = 0xc000;
constexpr std::size_t kPointerReach = 0x4000;
constexpr std::uint16_t kInternet = 1;
constexpr std::uint16_t kAnyClass = 255;
/// The size of questions that we announce to accept: that of the DNS flag day 2020.
constexpr std::uint16_t kAcceptedBytes = 1232;
/// How long resolvers remember an empty answer. With 0 some ask without pause, others for minutes.
constexpr std::uint32_t kNegativeSeconds = 1;

// Flags of the header.
constexpr unsigned kIsAnswer = 0x8000;
constexpr unsigned kOpcode = 0x7800;
constexpr unsigned kAuthoritative = 0x0400;
constexpr unsigned kTruncated = 0x0200;
constexpr unsigned kRecursionDesired = 0x0100;
constexpr unsigned kCheckingDisabled = 0x0010;
/// Of the flags of EDNS.
constexpr unsigned kDnssecOk = 0x8000;

void put16(std::string& out, std::size_t value) {
    out += static_cast<char>((value >> 8U) & 0xffU);
    out += static_cast<char>(value & 0xffU);
}

void put32(std::string& out, std::uint32_t value) {
    put16(out, value >> 16U);
    put16(out, value);
}

std::string pointer_to(std::size_t offset) {
    std::string pointer;
    put16(pointer, kPointer | offset);
    return pointer;
}

Type type_of_address(std::string_view address) {
    return address.size() == 4 ? Type::a : Type::aaaa;
}

/// The first name of a message has nothing to point to, so pointers are malformed.
Result<Name> read_name(Reader& reader) {
    Name name;
    for (std::size_t bytes = 1;;) {
        const std::size_t length = GV_TRY(reader.integer<std::uint8_t>("name"));
        if (length == 0) return name;
        bytes += length + 1;
        if (length > control::kDnsLabelBytes || bytes > kNameBytes) {
            return reader.refuse<Name>(Error::Code::malformed, "name");
        }
        name.push_back(to_lower(as_text(GV_TRY(reader.bytes(length, "name")))));
    }
}

/// Pointers are not followed.
Result<void> skip_name(Reader& reader) {
    for (;;) {
        const std::size_t length = GV_TRY(reader.integer<std::uint8_t>("owner"));
        const bool is_pointer = length >= kPointer >> 8U;
        GV_TRY_VOID(reader.bytes(is_pointer ? 1 : length, "owner"));
        if (is_pointer || length == 0) return {};
    }
}

/// Takes what an OPT record says, and skips any other.
Result<void> read_record(Reader& reader, Question& question) {
    const std::size_t start = reader.position();
    GV_TRY_VOID(skip_name(reader));
    const bool is_root = reader.position() == start + 1;
    const auto type = static_cast<Type>(GV_TRY(reader.integer<std::uint16_t>("type")));
    const std::size_t accepted = GV_TRY(reader.integer<std::uint16_t>("class"));
    const std::uint32_t ttl = GV_TRY(reader.integer<std::uint32_t>("ttl"));
    GV_TRY_VOID(reader.bytes(GV_TRY(reader.integer<std::uint16_t>("length")), "data"));
    if (type != Type::opt) return {};
    if (question.has_edns || !is_root) return reader.refuse<void>(Error::Code::malformed, "opt");
    question.has_edns = true;
    question.accepts_dnssec = (ttl & kDnssecOk) != 0;
    question.datagram_bytes = std::max(accepted, kPlainDatagramBytes);
    const std::uint32_t version = (ttl >> 16U) & 0xffU;
    if (version != 0) question.error = Code::bad_version;
    return {};
}

Result<void> read_sections(ByteView message, Reader& reader, Question& question) {
    if (GV_TRY(reader.integer<std::uint16_t>("questions")) != 1) {
        return reader.refuse<void>(Error::Code::malformed, "questions");
    }
    std::size_t records = 0;
    for (int section = 0; section < 3; ++section) {
        records += GV_TRY(reader.integer<std::uint16_t>("records"));
    }
    question.name = GV_TRY(read_name(reader));
    question.type = static_cast<Type>(GV_TRY(reader.integer<std::uint16_t>("type")));
    const std::uint16_t of_class = GV_TRY(reader.integer<std::uint16_t>("class"));
    question.spelling = message.subspan(kHeaderBytes, reader.position() - kHeaderBytes);
    const bool is_transfer = question.type == Type::axfr || question.type == Type::ixfr;
    if (is_transfer || (of_class != kInternet && of_class != kAnyClass))
        question.error = Code::refused;
    for (; records > 0; --records) GV_TRY_VOID(read_record(reader, question));
    return {};
}

}  // namespace

// -- Names --

std::optional<Name> parse_name(std::string_view text) {
    if (text.ends_with('.')) text.remove_suffix(1);
    if (text.size() + 2 > kNameBytes) return std::nullopt;
    for (Name name;; text.remove_prefix(name.back().size() + 1)) {
        const std::string& label = name.emplace_back(to_lower(text.substr(0, text.find('.'))));
        const bool is_legal =
            !label.empty() && label.size() <= control::kDnsLabelBytes &&
            label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == std::string::npos;
        if (!is_legal) return std::nullopt;
        if (label.size() == text.size()) return name;
    }
}

std::string to_text(NameView name) {
    std::string text;
    for (const std::string& label : name) {
        if (!text.empty()) text += '.';
        text += label;
    }
    return text;
}

std::string to_wire(NameView name) {
    std::string wire;
    for (const std::string& label : name) {
        assert(!label.empty() && label.size() <= control::kDnsLabelBytes);
        wire += static_cast<char>(label.size());
        wire += label;
    }
    wire += '\0';
    assert(wire.size() <= kNameBytes);
    return wire;
}

// -- Questions --

std::optional<Question> read_question(ByteView message) {
    if (message.size() < kHeaderBytes) return std::nullopt;
    Reader reader(message);
    Question question;
    question.id = *reader.integer<std::uint16_t>("id");
    question.flags = *reader.integer<std::uint16_t>("flags");
    if ((question.flags & kIsAnswer) != 0) return std::nullopt;
    if (!read_sections(message, reader, question)) question.error = Code::format_error;
    if ((question.flags & kOpcode) != 0) question.error = Code::not_implemented;
    return question;
}

// -- Records --

Record address_record(std::string address) {
    const Type type = type_of_address(address);
    return {type, std::move(address)};
}

Record text_record(std::string_view text) {
    Record record{Type::txt, {}};
    do {
        const std::string_view part = text.substr(0, kStringBytes);
        record.data += static_cast<char>(part.size());
        record.data += part;
        text.remove_prefix(part.size());
    } while (!text.empty());
    return record;
}

Record service_record(std::uint16_t weight, std::uint16_t port, NameView target) {
    Record record{Type::srv, {}};
    put16(record.data, 1);  // All have the same priority.
    put16(record.data, weight);
    put16(record.data, port);
    record.data += to_wire(target);  // RFC 2782 forbids compression here.
    return record;
}

// -- Answers --

AnswerWriter::AnswerWriter(const Question& question, std::size_t bytes_max,
                           std::uint32_t ttl_seconds)
    : question_(question),
      bytes_max_(bytes_max - (question.has_edns ? kOptBytes : 0)),
      ttl_seconds_(ttl_seconds) {
    out_.reserve(kPlainDatagramBytes);
    out_.resize(kHeaderBytes);
    out_ += as_text(question.spelling);
    assert(out_.size() <= bytes_max_);
}

bool AnswerWriter::append(Section section, std::string_view owner, Type type,
                          std::uint32_t ttl_seconds, std::string_view data) {
    if (out_.size() + owner.size() + kRecordHeadBytes + data.size() > bytes_max_) {
        is_truncated_ = true;
        return false;
    }
    out_ += owner;
    put16(out_, static_cast<std::size_t>(type));
    put16(out_, kInternet);
    put32(out_, ttl_seconds);
    put16(out_, data.size());
    out_ += data;
    ++counts_[static_cast<std::size_t>(section)];
    return true;
}

bool AnswerWriter::add(const Record& record) {
    if (!append(Section::answer, pointer_to(kHeaderBytes), record.type, ttl_seconds_,
                record.data)) {
        return false;
    }
    if (!record.addresses.empty()) {
        targets_.push_back({&record, out_.size() - record.data.size() + kServiceHeadBytes});
    }
    return true;
}

void AnswerWriter::add_soa(Section section, std::size_t labels) {
    std::size_t offset = kHeaderBytes;
    for (const std::string& label :
         NameView(question_.name).first(question_.name.size() - labels)) {
        offset += label.size() + 1;
    }
    const std::string zone = pointer_to(offset);
    std::string data(1, static_cast<char>(kServerLabel.size()));
    data.append(kServerLabel).append(zone).append("\x0ahostmaster").append(zone);
    // Serial, refresh, retry and expiry concern secondary servers, which this zone cannot have.
    for (const std::uint32_t value : {1U, 3600U, 600U, 86'400U, kNegativeSeconds})
        put32(data, value);
    append(section, zone, Type::soa, kNegativeSeconds, data);
}

void AnswerWriter::add_addresses() {
    std::set<std::string_view> added;
    for (const auto& [record, offset] : targets_) {
        const std::string_view name = std::string_view(record->data).substr(kServiceHeadBytes);
        if (!added.insert(name).second) continue;
        const std::string owner = offset < kPointerReach ? pointer_to(offset) : std::string(name);
        // All addresses of a target or none: a client that finds one does not ask for more.
        std::size_t bytes = out_.size();
        for (const std::string& address : record->addresses) {
            bytes += owner.size() + kRecordHeadBytes + address.size();
        }
        if (bytes > bytes_max_) return;
        for (const std::string& address : record->addresses) {
            append(Section::additional, owner, type_of_address(address), ttl_seconds_, address);
        }
    }
}

Bytes AnswerWriter::finish(Code code) {
    add_addresses();
    const auto number = static_cast<std::uint32_t>(code);
    if (question_.has_edns) {
        out_ += '\0';
        put16(out_, static_cast<std::size_t>(Type::opt));
        put16(out_, kAcceptedBytes);
        put16(out_, (number >> 4U) << 8U);  // The upper bits of the code, and version 0.
        put16(out_, question_.accepts_dnssec ? kDnssecOk : 0);
        put16(out_, 0);
        ++counts_[static_cast<std::size_t>(Section::additional)];
    }
    unsigned flags = question_.flags & (kOpcode | kRecursionDesired | kCheckingDisabled);
    flags |= kIsAnswer | (number & 0xfU);
    if (code == Code::no_error || code == Code::no_such_name) flags |= kAuthoritative;
    if (is_truncated_) flags |= kTruncated;
    std::string header;
    put16(header, question_.id);
    put16(header, flags);
    put16(header, question_.spelling.empty() ? 0 : 1);
    for (const std::uint16_t count : counts_) put16(header, count);
    std::ranges::copy(header, out_.begin());
    const ByteView bytes = as_bytes(out_);
    return {bytes.begin(), bytes.end()};
}

}  // namespace grapevine::dns
