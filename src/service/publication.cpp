#include "service/publication.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/checksum.hpp"
#include "base/fields.hpp"
#include "base/reader.hpp"

namespace grapevine::service {
namespace {

constexpr std::uint8_t kFormat = 1;
constexpr std::uint8_t kRestartingFlag = 1;
constexpr std::uint8_t kLeftFlag = 2;
constexpr std::uint8_t kNotesFlag = 4;
constexpr std::size_t kMemberLetters = 11;  ///< 8 bytes in base64url.
/// 0.2.0 ignores keys of these forms.
constexpr std::string_view kHostMark = ".";
constexpr std::string_view kNoteMark = "!";

bool is_status(std::uint8_t number) {
    return number < std::size(control::kServiceStatuses);
}

}  // namespace

void fields(auto& coder, Of<PublishedInstance> auto& instance) {
    constexpr std::size_t kTextMax = kServiceTextBytesMax;
    coder.constant("service.format", kFormat);
    coder.varint("service.number", instance.number);
    coder.sized("service.name", instance.name, kServiceNameBytesMax);
    coder.sized("service.address", instance.address, kTextMax);
    coder.varint("service.port", instance.port);
    coder.varint("service.weight", instance.weight);
    coder.list("service.tags", instance.tags, kServiceTagsMax,
               [&](auto& tag) { coder.sized("service.tag", tag, kTextMax); });
    coder.list("service.metadata", instance.metadata, kServiceTagsMax, [&](auto& entry) {
        coder.sized("service.key", entry.first, kTextMax);
        coder.sized("service.value", entry.second, kServiceValueBytesMax);
    });
    if (!coder.has_rest(instance.needs != 0 || !instance.policy.empty() || instance.is_external))
        return;
    coder.varint("service.needs", instance.needs);
    coder.sized("service.policy", instance.policy, kPolicyBytesMax);
    coder.flag("service.is_external", instance.is_external);
}

void fields(auto& coder, Of<PublishedStatuses> auto& published) {
    auto flags = static_cast<std::uint8_t>((published.is_restarting ? kRestartingFlag : 0) |
                                           (published.has_left ? kLeftFlag : 0) |
                                           (published.has_notes ? kNotesFlag : 0));
    coder.fixed("services.flags", flags);
    coder.store(published.is_restarting, (flags & kRestartingFlag) != 0);
    coder.store(published.has_left, (flags & kLeftFlag) != 0);
    coder.store(published.has_notes, (flags & kNotesFlag) != 0);
    coder.varint("services.next", published.next_number);
    coder.long_list("services.exceptions", published.exceptions, kServicesMax, [&](auto& entry) {
        coder.varint("services.number", entry.first);
        // A status of a later release counts as critical: nobody should send requests there.
        auto status = static_cast<std::uint8_t>(entry.second);
        coder.fixed("services.status", status);
        coder.store(entry.second,
                    is_status(status) ? static_cast<Status>(status) : Status::critical);
    });
    if (!coder.has_rest(published.reads.has_value())) return;
    std::vector<std::uint32_t> reads = published.reads.value_or(std::vector<std::uint32_t>());
    coder.long_list("services.reads", reads, kReadNamesMax,
                    [&](auto& mark) { coder.fixed("services.read", mark); });
    coder.store(published.reads, std::move(reads));
}

void fields(auto& coder, Of<HostDescription> auto& host) {
    coder.constant("host.format", kFormat);
    coder.sized("host.name", host.name, kMemberNameBytesMax);
    coder.long_list("host.addresses", host.addresses, kMemberAddressesMax, [&](auto& address) {
        coder.fixed("host.address", address.ip);
        coder.fixed("host.port", address.port);
    });
    coder.long_list("host.labels", host.labels, kLabelsMax, [&](auto& label) {
        coder.sized("host.key", label.first, kServiceValueBytesMax);
        coder.sized("host.value", label.second, kServiceValueBytesMax);
    });
}

void PublishedStatuses::add(std::uint32_t number, Status status) {
    next_number = std::max(next_number, number + 1);
    if (status == Status::passing) return;
    const auto place =
        std::ranges::upper_bound(exceptions, number, {}, &std::pair<std::uint32_t, Status>::first);
    exceptions.emplace(place, number, status);
}

Status PublishedStatuses::status_of(std::uint32_t number) const {
    if (number >= next_number) return Status::starting;
    const auto found =
        std::ranges::lower_bound(exceptions, number, {}, &std::pair<std::uint32_t, Status>::first);
    const bool is_exception = found != exceptions.end() && found->first == number;
    return is_exception ? found->second : Status::passing;
}

std::uint32_t read_mark(std::string_view name) {
    return static_cast<std::uint32_t>(fnv1a(as_bytes(name)));
}

PublishedInstance publication_of(const control::ServiceSpec& spec, std::uint32_t number) {
    return {number,
            spec.name,
            spec.address,
            static_cast<std::uint16_t>(spec.port),
            static_cast<std::uint16_t>(spec.weight),
            spec.tags,
            spec.metadata,
            static_cast<std::uint32_t>(spec.needs),
            spec.policy,
            spec.is_external};
}

Bytes encode(const PublishedInstance& instance) {
    return encode_fields(instance);
}
Bytes encode(const PublishedStatuses& statuses) {
    return encode_fields(statuses);
}

Bytes encode(const HostDescription& host) {
    return encode_fields(host);
}

Result<PublishedInstance> decode_instance(ByteView bytes) {
    return decode_beginning<PublishedInstance>(bytes);
}
Result<PublishedStatuses> decode_statuses(ByteView bytes) {
    return decode_beginning<PublishedStatuses>(bytes);
}

Result<HostDescription> decode_host(ByteView bytes) {
    return decode_beginning<HostDescription>(bytes);
}

std::string key_of(const EntryName& name) {
    Bytes member;
    Writer(member).integer(name.host.value());
    const std::string_view mark = name.kind == EntryKind::instance ? "/"
                                  : name.kind == EntryKind::host   ? kHostMark
                                  : name.is_trouble()              ? kNoteMark
                                                                   : "";
    return fmt::format("{}{}{}{}", kPrefix, to_base64url(member), mark, name.id);
}

std::string signed_place(std::string_view overlay, std::string_view key) {
    return fmt::format("{}\n{}", overlay, key);
}

std::optional<EntryName> parse_key(std::string_view key) {
    if (!key.starts_with(kPrefix)) return std::nullopt;
    key.remove_prefix(kPrefix.size());
    const auto member = from_base64url(key.substr(0, kMemberLetters));
    if (!member || member->size() != sizeof(std::uint64_t)) return std::nullopt;
    const MemberId host(Reader(*member).integer<std::uint64_t>("key").value());
    key.remove_prefix(kMemberLetters);
    if (key.empty()) return EntryName{host, EntryKind::statuses};
    if (key == kHostMark) return EntryName{host, EntryKind::host};
    if (key == kNoteMark) return EntryName{host, EntryKind::bulletin};
    if (key.starts_with(kNoteMark))
        return EntryName{host, EntryKind::note, std::string(key.substr(1))};
    if (key.size() == 1 || key.front() != '/') return std::nullopt;
    return EntryName{host, EntryKind::instance, std::string(key.substr(1))};
}

}  // namespace grapevine::service
