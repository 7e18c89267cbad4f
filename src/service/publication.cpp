#include "service/publication.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <iterator>

#include "base/checksum.hpp"
#include "base/fields.hpp"
#include "base/reader.hpp"
#include "service/consul_fields.hpp"

namespace grapevine::service {
namespace {

constexpr std::uint8_t kFormat = 1;
constexpr std::uint8_t kRestartingFlag = 1;
constexpr std::uint8_t kLeftFlag = 2;
// The flag 4 is reserved, because stored entries have it.
constexpr std::uint8_t kEphemeralFlag = 8;
constexpr std::uint8_t kShuttingDownFlag = 16;
constexpr std::size_t kMemberLetters = 11;  ///< 8 bytes in base64url.
constexpr std::string_view kHostMark = ".";
constexpr std::string_view kNoteMark = "!";
constexpr std::string_view kRetirementMark = "~";
constexpr std::string_view kExpectationMark = "?";

/// The bounds of the first lists of tags and metadata in an entry. Second lists hold the rest.
constexpr std::size_t kFirstTagsMax = 32;
constexpr std::size_t kFirstTagBytesMax = 128;

/// A status of a later release counts as critical: nobody should send requests there.
void published_status_field(auto& coder, auto& status) {
    auto number = static_cast<std::uint8_t>(status);
    coder.fixed("services.status", number);
    const bool is_known = number < std::size(control::kServiceStatuses);
    coder.store(status, is_known ? static_cast<Status>(number) : Status::critical);
}

}  // namespace

/// An instance as it is encoded.
struct InstanceEntry {
    PublishedInstance first;
    std::vector<std::string> more_tags{};
    control::Labels more_metadata{};
    /// For each tag that a client of Consul gave, its place among the sorted ones, counted from 1.
    /// 0 is an empty one.
    std::vector<std::uint8_t> tag_order{};
};

void fields_up_to_name(auto& coder, Of<PublishedInstance> auto& instance) {
    coder.constant("service.format", kFormat);
    coder.varint("service.number", instance.number);
    coder.sized("service.name", instance.name, kServiceNameBytesMax);
}

void check_fields(auto& coder, Of<PublishedCheck> auto& check) {
    for (auto* flag : {&check.is_grpc, &check.is_tls, &check.is_certificate_ignored, &check.is_head,
                       &check.is_only})
        coder.flag("check.flag", *flag);
    for (auto* text : {&check.address, &check.path, &check.server_name})
        coder.sized("check.text", *text, kPublishedCheckBytesMax);
    coder.varint("check.port", check.port);
    coder.varint("check.interval", check.interval_ms);
    coder.varint("check.timeout", check.timeout_ms);
}

void consul_fields(auto& coder, Of<InstanceEntry> auto& entry) {
    auto& instance = entry.first;
    control::ConsulListing listing = instance.consul.value_or(control::ConsulListing());
    coder.list("consul.tags", entry.tag_order, kServiceTagsMax, [&](auto& place) {
        coder.fixed("consul.tag", place);
        coder.require("consul.tag", place <= instance.tags.size() + entry.more_tags.size());
    });
    given_fields(coder, listing.given);
    coder.list("consul.checks", listing.checks, kServiceChecksMax,
               [&](auto& check) { listed_fields(coder, check); });
    coder.store(instance.consul, std::move(listing));
}

void fields(auto& coder, Of<InstanceEntry> auto& entry) {
    auto& instance = entry.first;
    const auto label = [&](auto& pair) {
        coder.sized("service.key", pair.first, kServiceTextBytesMax);
        coder.sized("service.value", pair.second, kServiceValueBytesMax);
    };
    fields_up_to_name(coder, instance);
    coder.sized("service.address", instance.address, kServiceTextBytesMax);
    coder.varint("service.port", instance.port);
    coder.varint("service.weight", instance.weight);
    coder.list("service.tags", instance.tags, kFirstTagsMax,
               [&](auto& tag) { coder.sized("service.tag", tag, kFirstTagBytesMax); });
    coder.list("service.metadata", instance.metadata, kFirstTagsMax, label);
    const bool has_probes = instance.is_tcp || instance.check;
    const bool has_more =
        has_probes || instance.consul || !entry.more_tags.empty() || !entry.more_metadata.empty();
    if (!coder.has_rest(instance.needs != 0 || !instance.policy.empty() || instance.is_external ||
                        has_more))
        return;
    coder.varint("service.needs", instance.needs);
    coder.sized("service.policy", instance.policy, kPolicyBytesMax);
    coder.flag("service.is_external", instance.is_external);
    if (!coder.has_rest(has_more)) return;
    coder.list("service.tags", entry.more_tags, kServiceTagsMax - instance.tags.size(),
               [&](auto& tag) { coder.sized("service.tag", tag, kServiceTagBytesMax); });
    coder.list("service.metadata", entry.more_metadata, kServiceTagsMax - instance.metadata.size(),
               label);
    bool is_consul = instance.consul.has_value();
    coder.flag("service.is_consul", is_consul);
    if (is_consul) consul_fields(coder, entry);
    if (!coder.has_rest(has_probes)) return;
    coder.flag("service.is_tcp", instance.is_tcp);
    bool has_check = instance.check.has_value();
    coder.flag("service.has_check", has_check);
    if (!has_check) return;
    PublishedCheck check = instance.check.value_or(PublishedCheck());
    check_fields(coder, check);
    coder.store(instance.check, std::move(check));
}

void fields(auto& coder, Of<PublishedStatuses> auto& published) {
    auto flags = static_cast<std::uint8_t>((published.is_restarting ? kRestartingFlag : 0) |
                                           (published.has_left ? kLeftFlag : 0) |
                                           (published.is_ephemeral ? kEphemeralFlag : 0) |
                                           (published.is_shutting_down ? kShuttingDownFlag : 0));
    coder.fixed("services.flags", flags);
    coder.store(published.is_restarting, (flags & kRestartingFlag) != 0);
    coder.store(published.has_left, (flags & kLeftFlag) != 0);
    coder.store(published.is_ephemeral, (flags & kEphemeralFlag) != 0);
    coder.store(published.is_shutting_down, (flags & kShuttingDownFlag) != 0);
    coder.varint("services.next", published.next_number);
    coder.long_list("services.exceptions", published.exceptions, kServicesMax, [&](auto& entry) {
        coder.varint("services.number", entry.first);
        published_status_field(coder, entry.second);
    });
    const bool has_numbers = !published.failing.empty() || !published.listening.empty() ||
                             !published.unconfirmed.empty() || !published.tcp.empty();
    if (!coder.has_rest(published.reads || !published.checks.empty() || has_numbers)) return;
    std::vector<std::uint32_t> reads = published.reads.value_or(std::vector<std::uint32_t>());
    coder.long_list("services.reads", reads, kReadNamesMax,
                    [&](auto& mark) { coder.fixed("services.read", mark); });
    coder.store(published.reads, std::move(reads));
    if (!coder.has_rest(!published.checks.empty() || has_numbers)) return;
    coder.long_list("services.checks", published.checks, kServicesMax, [&](auto& entry) {
        coder.varint("services.number", entry.first);
        coder.list("services.checks", entry.second, kServiceChecksMax,
                   [&](auto& status) { published_status_field(coder, status); });
    });
    if (!coder.has_rest(has_numbers)) return;
    const auto numbers = [&](auto& list) {
        coder.long_list("services.numbers", list, kServicesMax,
                        [&](auto& number) { coder.varint("services.number", number); });
    };
    numbers(published.failing);
    numbers(published.listening);
    if (!coder.has_rest(!published.unconfirmed.empty() || !published.tcp.empty())) return;
    numbers(published.unconfirmed);
    if (coder.has_rest(!published.tcp.empty())) numbers(published.tcp);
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

struct DescriptionEntry {
    HostDescription host;
    std::optional<crypto::Digest> manifest;
};

void fields(auto& coder, Of<DescriptionEntry> auto& entry) {
    fields(coder, entry.host);
    if (!coder.has_rest(entry.manifest.has_value())) return;
    crypto::Digest manifest = entry.manifest.value_or(crypto::Digest());
    coder.fixed("host.manifest", manifest);
    coder.store(entry.manifest, manifest);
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

std::vector<Status> PublishedStatuses::checks_of(std::uint32_t number) const {
    const auto found =
        std::ranges::lower_bound(checks, number, {}, [](const auto& entry) { return entry.first; });
    return found != checks.end() && found->first == number ? found->second : std::vector<Status>();
}

std::uint32_t read_mark(std::string_view name) {
    return static_cast<std::uint32_t>(fnv1a(as_bytes(name)));
}

PublishedInstance publication_of(const control::ServiceSpec& spec, std::uint32_t number) {
    std::optional<control::ConsulListing> consul;
    if (spec.consul) {
        consul = {.given = *spec.consul};
        for (const control::ServiceCheck& check : spec.checks) {
            consul->checks.push_back(control::listing_of(check));
            consul->checks.back().status = {};
        }
    }
    return {number,
            spec.name,
            spec.address,
            static_cast<std::uint16_t>(spec.port),
            static_cast<std::uint16_t>(spec.weight),
            spec.tags,
            spec.metadata,
            static_cast<std::uint32_t>(spec.needs),
            spec.policy,
            spec.is_external,
            std::move(consul),
            has_check_of_port(spec),
            published_check_of(spec)};
}

Result<Bytes> encode(const PublishedInstance& instance) {
    InstanceEntry entry{instance};
    entry.first.tags.clear();
    for (const std::string& tag : instance.tags) {
        const bool fits =
            tag.size() <= kFirstTagBytesMax && entry.first.tags.size() < kFirstTagsMax;
        (fits ? entry.first.tags : entry.more_tags).push_back(tag);
    }
    if (instance.metadata.size() > kFirstTagsMax) {
        entry.more_metadata.assign(instance.metadata.begin() + kFirstTagsMax,
                                   instance.metadata.end());
        entry.first.metadata.resize(kFirstTagsMax);
    }
    const std::vector<std::string> none;
    for (const std::string& tag : instance.consul ? instance.consul->given.tags : none) {
        const auto place = std::ranges::upper_bound(instance.tags, tag) - instance.tags.begin();
        entry.tag_order.push_back(static_cast<std::uint8_t>(place));
    }
    if (auto whole = try_encode_fields(entry, kEntryContentBytes)) return whole;
    // The hints for probes give way, because an instance can fill the entry without them.
    entry.first.is_tcp = false;
    entry.first.check.reset();
    return try_encode_fields(entry, kEntryContentBytes);
}
Result<Bytes> encode(const PublishedStatuses& statuses) {
    return try_encode_fields(statuses, kEntryContentBytes);
}

Result<Bytes> encode(const HostDescription& host, const std::optional<crypto::Digest>& manifest) {
    return try_encode_fields(DescriptionEntry{host, manifest}, kEntryContentBytes);
}

Result<PublishedInstance> decode_instance(ByteView bytes) {
    InstanceEntry entry = GV_TRY(decode_beginning<InstanceEntry>(bytes));
    PublishedInstance& instance = entry.first;
    std::ranges::move(entry.more_tags, std::back_inserter(instance.tags));
    if (!entry.more_tags.empty()) std::ranges::sort(instance.tags);
    std::ranges::move(entry.more_metadata, std::back_inserter(instance.metadata));
    if (!instance.consul) return std::move(instance);
    for (const std::uint8_t place : entry.tag_order)
        instance.consul->given.tags.push_back(place == 0 ? "" : instance.tags[place - 1U]);
    return std::move(instance);
}

Result<std::string> decode_service_name(ByteView instance) {
    FieldReader reader(instance);
    PublishedInstance begun;
    fields_up_to_name(reader, begun);
    if (const auto& error = reader.error()) return std::unexpected(*error);
    return std::move(begun.name);
}

Result<PublishedStatuses> decode_statuses(ByteView bytes) {
    return decode_beginning<PublishedStatuses>(bytes);
}

Result<HostDescription> decode_host(ByteView bytes) {
    return decode_beginning<HostDescription>(bytes);
}

std::optional<crypto::Digest> manifest_in(ByteView description) {
    const auto entry = decode_beginning<DescriptionEntry>(description);
    return entry ? entry->manifest : std::nullopt;
}

std::string key_of(const EntryName& name) {
    Bytes member;
    Writer(member).integer(name.host.value());
    constexpr std::array<std::string_view, 7> kMarks = {
        kHostMark, "/", kNoteMark, kNoteMark, "", kRetirementMark, kExpectationMark};
    const std::string_view mark = kMarks.at(static_cast<std::size_t>(name.kind));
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
    if (key == kRetirementMark) return EntryName{host, EntryKind::retirement};
    if (key.starts_with(kExpectationMark) && host == kNobody)
        return EntryName{host, EntryKind::expectation, std::string(key.substr(1))};
    if (key == kNoteMark) return EntryName{host, EntryKind::bulletin};
    if (key.starts_with(kNoteMark))
        return EntryName{host, EntryKind::note, std::string(key.substr(1))};
    if (key.size() == 1 || key.front() != '/') return std::nullopt;
    return EntryName{host, EntryKind::instance, std::string(key.substr(1))};
}

}  // namespace grapevine::service
