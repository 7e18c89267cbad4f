#include "wire/native/extensions.hpp"

#include <algorithm>

#include "base/reader.hpp"

namespace grapevine::wire::native {

Bytes encode_boot_key(const BootKeyBytes& key) {
    Bytes extensions;
    Writer writer(extensions);
    writer.integer(static_cast<std::uint8_t>(Extension::boot_key));
    writer.integer(static_cast<std::uint8_t>(key.size()));
    writer.bytes(key);
    return extensions;
}

namespace {

void append_mark(Bytes& extensions, Extension kind, std::uint32_t mark) {
    Writer writer(extensions);
    writer.integer(static_cast<std::uint8_t>(kind));
    writer.integer(std::uint8_t{sizeof(mark)});
    writer.integer(mark);
}

void append_empty(Bytes& extensions, Extension kind) {
    Writer writer(extensions);
    writer.integer(static_cast<std::uint8_t>(kind));
    writer.integer(std::uint8_t{0});
}

std::optional<ByteView> extension_in(ByteView extensions, Extension wanted) {
    Reader reader(extensions);
    while (!reader.at_end()) {
        const auto type = reader.integer<std::uint8_t>("extension.type");
        const auto size = reader.integer<std::uint8_t>("extension.size");
        if (!type || !size) return std::nullopt;
        const auto body = reader.bytes(*size, "extension");
        if (!body) return std::nullopt;
        if (*type == static_cast<std::uint8_t>(wanted)) return *body;
    }
    return std::nullopt;
}

std::optional<ByteView> extension_of(const MemberRecord& record, Extension wanted) {
    return extension_in(record.extensions, wanted);
}

std::optional<std::uint32_t> mark_of(const MemberRecord& record, Extension kind) {
    const ByteView body = extension_of(record, kind).value_or(ByteView());
    const auto mark = Reader(body).integer<std::uint32_t>("mark");
    return mark ? std::optional(*mark) : std::nullopt;
}

}  // namespace

std::optional<BootKeyBytes> boot_key_of(const MemberRecord& record) {
    const ByteView body = extension_of(record, Extension::boot_key).value_or(ByteView());
    BootKeyBytes key{};
    if (body.size() != key.size()) return std::nullopt;
    std::ranges::copy(body, key.begin());
    return key;
}

void append_operators_mark(Bytes& extensions, std::uint32_t mark) {
    append_mark(extensions, Extension::operators, mark);
}

std::optional<std::uint32_t> operators_mark_of(const MemberRecord& record) {
    return mark_of(record, Extension::operators);
}

void append_settings_mark(Bytes& extensions, std::uint32_t mark) {
    append_mark(extensions, Extension::settings, mark);
}

std::optional<std::uint32_t> settings_mark_of(const MemberRecord& record) {
    return mark_of(record, Extension::settings);
}

void append_feeds(Bytes& extensions) {
    append_empty(extensions, Extension::feeds);
}

bool serves_feeds(const MemberRecord& record) {
    return extension_of(record, Extension::feeds).has_value();
}

void append_absence(Bytes& extensions, Absence absence) {
    if (absence == Absence::brief) return;
    // A record has room for only one of the two, and a member that leaves serves no feeds.
    if (extension_in(extensions, Extension::feeds)) extensions.resize(extensions.size() - 2);
    append_empty(extensions, Extension::absence);
}

Absence absence_of(const MemberRecord& record) {
    return extension_of(record, Extension::absence) ? Absence::lasting : Absence::brief;
}

}  // namespace grapevine::wire::native
