#include "protocol/map/cell.hpp"

#include <algorithm>
#include <cassert>

#include "base/fields.hpp"
#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "protocol/limits.hpp"
#include "wire/rules.hpp"
#include "wire/state_ranges.hpp"

namespace grapevine::protocol {
namespace {

constexpr std::size_t kMemberBytes = 8;
constexpr std::size_t kStampBytes = 8;
constexpr std::uint8_t kDeletedFlag = 1;
constexpr std::uint8_t kExpiresFlag = 2;
/// The end of a value whose bytes were dropped: the earliest that the format allows.
constexpr std::uint64_t kStrippedMs = 1;
/// Separates key and kind. It is lower than all characters of keys, so that a key sorts before
/// longer keys with the same beginning.
constexpr char kKeyEnd = '\0';

bool raise(auto& held, const auto& other) {
    if (!(held < other)) return false;
    held = other;
    return true;
}

bool join(ValueContent& held, const ValueContent& other) {
    return raise(held, other);
}
bool join(CounterContent& held, const CounterContent& other) {
    bool is_changed = raise(held.plus, other.plus);
    is_changed |= raise(held.minus, other.minus);
    is_changed |= raise(held.plus_gone, other.plus_gone);
    is_changed |= raise(held.minus_gone, other.minus_gone);
    return is_changed;
}
bool join(ElementContent& held, const ElementContent& other) {
    bool is_changed = raise(held.added, other.added);
    is_changed |= raise(held.removed, other.removed);
    return is_changed;
}

bool is_right_part(const CellId& id) {
    switch (id.kind) {
        case CellKind::value:
            return id.part.empty();
        case CellKind::counter:
            return id.part.size() == kMemberBytes + kStampBytes;
        case CellKind::element:
            return id.part.size() > kMemberBytes + 1 &&
                   id.part[id.part.size() - kMemberBytes - 1] == kKeyEnd &&
                   is_state_element(element_of(id.part));
    }
    return false;
}

/// The id as one text, as `encode` returns it.
void id_fields(FieldReader& reader, CellId& id) {
    const std::string_view text = as_text(
        reader.sized_view("cell.id", kStateKeyBytesMax + kStateElementBytesMax + kMemberBytes + 3));
    const std::size_t end = std::min(text.find(kKeyEnd), text.size());
    reader.require("cell.id", end + 1 < text.size());
    if (!reader.is_sound()) return;
    id.key = text.substr(0, end);
    reader.require("cell.key", is_state_key(id.key));
    id.kind = static_cast<CellKind>(text[end + 1]);
    reader.require("cell.kind", id.kind >= CellKind::value && id.kind <= CellKind::element,
                   Error::Code::unsupported);
    id.part = text.substr(end + 2);
    reader.require("cell.part", is_right_part(id));
}
void id_fields(FieldWriter& writer, const CellId& id) {
    writer.sized("cell.id", encode(id), kNoCountMax);
}

void content_fields(auto& coder, Of<ValueContent> auto& content) {
    coder.fixed("cell.written", content.written);
    coder.fixed("cell.writer", content.writer);
    auto flags = static_cast<std::uint8_t>((content.is_deleted ? kDeletedFlag : 0) |
                                           (content.expires_ms != 0 ? kExpiresFlag : 0));
    coder.fixed("cell.flags", flags);
    coder.require("cell.flags", flags <= (kDeletedFlag | kExpiresFlag));
    coder.store(content.is_deleted, (flags & kDeletedFlag) != 0);
    if ((flags & kExpiresFlag) != 0) {
        coder.varint("cell.expires", content.expires_ms);
        coder.require("cell.expires", content.expires_ms != 0 && content.expires_ms >> 48U == 0);
    }
    coder.sized("cell.value", content.bytes, kStateValueBytesMax);
    coder.require("cell.value",
                  !content.is_deleted || (content.bytes.empty() && content.expires_ms == 0));
}

void content_fields(auto& coder, Of<CounterContent> auto& content) {
    coder.varint("cell.plus", content.plus);
    coder.varint("cell.minus", content.minus);
    coder.varint("cell.plus_gone", content.plus_gone);
    coder.varint("cell.minus_gone", content.minus_gone);
    coder.require("cell.gone",
                  content.plus_gone <= content.plus && content.minus_gone <= content.minus);
}

void content_fields(auto& coder, Of<ElementContent> auto& content) {
    coder.fixed("cell.added", content.added);
    coder.fixed("cell.removed", content.removed);
}

}  // namespace

void fields(auto& coder, Of<Cell> auto& cell) {
    id_fields(coder, cell.id);
    coder.fixed("cell.stamp", cell.stamp);
    // The highest stamp is reserved for the last bound of ranges.
    coder.require("cell.stamp", cell.stamp < wire::kStateEnd.stamp);
    // Kinds are numbered from 1, in the order of the alternatives.
    coder.choose(cell.content, to_bits(cell.id.kind) - 1U);
    std::visit([&](auto& content) { content_fields(coder, content); }, cell.content);
}

std::string counter_part(MemberId member, Stamp birth) {
    Bytes part;
    Writer writer(part);
    writer.integer(member.value());
    writer.integer(birth.value());
    return std::string(as_text(part));
}

std::string element_part(MemberId member, std::string_view element) {
    Bytes part;
    Writer writer(part);
    writer.bytes(as_bytes(element));
    writer.integer(static_cast<std::uint8_t>(kKeyEnd));
    writer.integer(member.value());
    return std::string(as_text(part));
}

Stamp counter_birth(std::string_view part) {
    Reader reader(as_bytes(part.substr(std::min(part.size(), kMemberBytes))));
    const auto birth = reader.integer<std::uint64_t>("part");
    return birth ? Stamp(*birth) : Stamp{};
}

std::string_view element_of(std::string_view part) {
    return part.size() > kMemberBytes ? part.substr(0, part.size() - kMemberBytes - 1)
                                      : std::string_view{};
}

bool merge(Cell& held, const Cell& other) {
    assert(held.id == other.id && held.content.index() == other.content.index());
    if (auto* value = std::get_if<ValueContent>(&held.content)) {
        const auto& theirs = std::get<ValueContent>(other.content);
        if (*value == theirs) return raise(held.stamp, other.stamp);
        if (!join(*value, theirs)) return false;
        held.stamp = other.stamp;
        return true;
    }
    bool is_changed = std::visit(
        [&](auto& content) {
            return join(content, std::get<std::decay_t<decltype(content)>>(other.content));
        },
        held.content);
    is_changed |= raise(held.stamp, other.stamp);
    return is_changed;
}

bool is_dead(const Cell& cell, std::uint64_t unix_ms) {
    return std::visit(
        Overloaded{
            [&](const ValueContent& value) {
                return value.is_deleted || (value.expires_ms != 0 &&
                                            value.expires_ms <= std::max(unix_ms, kStrippedMs));
            },
            [](const CounterContent& counter) {
                return counter.plus == counter.plus_gone && counter.minus == counter.minus_gone;
            },
            [](const ElementContent& element) { return element.added <= element.removed; },
        },
        cell.content);
}

std::optional<Stamp> expiry_of(const Cell& cell) {
    const auto* value = std::get_if<ValueContent>(&cell.content);
    if (value == nullptr || value->expires_ms <= kStrippedMs) return std::nullopt;
    return wire::make_stamp(value->expires_ms, 0);
}

bool strip_expired(Cell& cell, std::uint64_t unix_ms) {
    if (!expiry_of(cell) || !is_dead(cell, unix_ms)) return false;
    auto& value = std::get<ValueContent>(cell.content);
    value.expires_ms = kStrippedMs;
    value.bytes.clear();
    return true;
}

std::string encode(const CellId& id) {
    std::string text = id.key;
    text.push_back(kKeyEnd);
    text.push_back(static_cast<char>(id.kind));
    text += id.part;
    return text;
}

Bytes encode(const Cell& cell) {
    Bytes bytes;
    write_fields(bytes, cell);
    return bytes;
}

Result<Cell> decode_cell(ByteView bytes) {
    return decode_fields<Cell>(bytes, "cell");
}

std::string_view encoded_id(ByteView cell) {
    // Each comparison of an index comes here, and most lengths have one byte.
    if (cell[0] < 0x80) return as_text(cell.subspan(1, cell[0]));
    Reader reader(cell);
    const auto bytes = reader.sized_bytes(cell.size(), "cell.id");
    assert(bytes);
    return as_text(*bytes);
}

bool is_state_key(std::string_view key) {
    return !key.empty() && key.size() <= kStateKeyBytesMax && is_plain(key);
}

bool is_state_element(std::string_view element) {
    return !element.empty() && element.size() <= kStateElementBytesMax && is_plain(element);
}

}  // namespace grapevine::protocol
