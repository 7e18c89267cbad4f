#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/service_keys.hpp"
#include "control/admission.hpp"
#include "control/services.hpp"
#include "control/state.hpp"
#include "crypto/hash.hpp"
#include "service/offer/published_check.hpp"

// What a host publishes of its services, as entries of the shared map that only the daemons write:
//
//     .grapevine/s/MEMBER/ID     an instance: written when it is registered or changed, and signed
//                                by the host (crypto/signed_bytes.hpp)
//     .grapevine/s/MEMBER        the statuses of all its instances, and which services are read
//                                there: one small entry
//     .grapevine/s/MEMBER.       its name, addresses and labels, signed: for members that do not
//                                know it, because it went before they started. See manifest.hpp
//
// So a change of a status costs some hundred bytes, however large the description of an instance
// is. The outputs of checks stay on their host; notes.hpp has the entries that say why an instance
// fails.
namespace grapevine::service {

inline constexpr std::string_view kPrefix = kServiceKeyPrefix;
/// The room in a value of the map, beside a public key and a signature.
inline constexpr std::size_t kEntryContentBytes = kStateValueBytesMax - 32 - 64;

using Status = control::ServiceStatus;
using control::is_available;

struct PublishedInstance {
    /// Names it in the statuses of its host. Not used again while the host has state.
    std::uint32_t number = 0;
    std::string name;
    std::string address;  ///< Empty: that of the host.
    std::uint16_t port = 0;
    std::uint16_t weight = 1;
    std::vector<std::string> tags;
    control::Labels metadata;
    std::uint32_t needs = 0;
    std::string policy{};
    bool is_external = false;
    std::optional<control::ConsulListing> consul{};  ///< Without results and drain.
    bool is_tcp = false;                             ///< See `has_check_of_port`.
    std::optional<PublishedCheck> check{};
    friend bool operator==(const PublishedInstance&, const PublishedInstance&) = default;
};

/// The statuses of a host. Most instances pass, so only the others are listed.
struct PublishedStatuses {
    /// The daemon ends and will be started again: its host and its services go on.
    bool is_restarting = false;
    /// Instances with this number or a higher one are not included yet.
    std::uint32_t next_number = 0;
    std::vector<std::pair<std::uint32_t, Status>> exceptions;  ///< By number.
    /// The `read_mark` of each service that has readers on the host, sorted. Nothing: not said.
    std::optional<std::vector<std::uint32_t>> reads{};
    /// The host has left the overlay on purpose. For members that did not see it go.
    bool has_left = false;
    /// The status of each check, for the instances of Consul's clients whose checks do not all
    /// pass, and for flapping instances whose checks pass now. By number.
    std::vector<std::pair<std::uint32_t, std::vector<Status>>> checks{};
    /// The numbers of the instances that run, and that only their checks exclude; sorted.
    std::vector<std::uint32_t> failing{};
    /// While it restarts: those whose port is one of TCP, so that a refusal means their end.
    std::vector<std::uint32_t> listening{};
    bool is_ephemeral = false;  ///< Nobody expects this host to return.
    /// Its machine shuts down. It also says that it restarts, so that it is missed.
    bool is_shutting_down = false;
    /// Those that are only a last resort; sorted. See control::Evidence::Report.
    std::vector<std::uint32_t> unconfirmed{};
    /// Those at whose port the kernel has had a TCP listener, unless their own entry has `is_tcp`;
    /// sorted. Unlike `listening`, it changes no rank.
    std::vector<std::uint32_t> tcp{};
    friend bool operator==(const PublishedStatuses&, const PublishedStatuses&) = default;

    void add(std::uint32_t number, Status status);
    [[nodiscard]] bool has_readers() const { return reads && !reads->empty(); }
    [[nodiscard]] Status status_of(std::uint32_t number) const;
    /// Empty if they all pass.
    [[nodiscard]] std::vector<Status> checks_of(std::uint32_t number) const;
};

/// What readers see of the host of an instance.
struct HostDescription {
    std::string name;
    std::vector<Endpoint> addresses{};  ///< Best first.
    control::Labels labels{};
    friend bool operator==(const HostDescription&, const HostDescription&) = default;
};

/// For each host, the addresses at which it has answered this one.
using AnsweredAddresses = std::map<MemberId, std::vector<Endpoint>>;

/// Stands for the name of a service, or for "*". If two have one mark, a host is asked in vain.
[[nodiscard]] std::uint32_t read_mark(std::string_view name);

[[nodiscard]] PublishedInstance publication_of(const control::ServiceSpec& spec,
                                               std::uint32_t number);

/// These refuse a field above its limit, and more than kEntryContentBytes in all.
[[nodiscard]] Result<Bytes> encode(const PublishedInstance& instance);
[[nodiscard]] Result<Bytes> encode(const PublishedStatuses& statuses);
[[nodiscard]] Result<Bytes> encode(const HostDescription& host,
                                   const std::optional<crypto::Digest>& manifest = {});
/// Fields that later releases add at the end are ignored.
Result<PublishedInstance> decode_instance(ByteView bytes);
/// Decodes an instance only up to the name of its service.
Result<std::string> decode_service_name(ByteView instance);
Result<PublishedStatuses> decode_statuses(ByteView bytes);
Result<HostDescription> decode_host(ByteView bytes);
[[nodiscard]] std::optional<crypto::Digest> manifest_in(ByteView description);

/// In the order in which a host writes them.
enum class EntryKind : std::uint8_t {
    host,
    instance,
    note,
    bulletin,
    statuses,
    retirement,
    expectation
};
struct EntryName {
    MemberId host;
    EntryKind kind = EntryKind::instance;
    std::string id{};  ///< Of an instance or its note; the name of an expected service.
    friend auto operator<=>(const EntryName&, const EntryName&) = default;

    [[nodiscard]] bool is_signed() const { return kind < EntryKind::statuses; }
    [[nodiscard]] bool is_trouble() const {
        return kind == EntryKind::note || kind == EntryKind::bulletin;
    }
};
/// The contents of entries, without their signatures.
using Entries = std::map<EntryName, Bytes>;
/// The ids and contents of instances of one host, sorted by id.
using InstanceContents = std::vector<std::pair<std::string_view, ByteView>>;
/// Entries before it is known whether each could be encoded.
using EncodedEntries = std::map<EntryName, Result<Bytes>>;
/// Changes of entries. Nothing: it is removed.
using EntryWrites = std::vector<std::pair<EntryName, std::optional<Bytes>>>;

/// A change of this key says that any entry may have been hidden or shown: read all again.
inline constexpr std::string_view kAllEntriesKey = kPrefix;

using control::OwnRole;

/// A part of all entries of services, by key.
struct EntryPage {
    /// Some milliseconds of signatures.
    static constexpr std::size_t kEntriesMax = 64;

    std::vector<control::StateEntryView> entries;
    std::string next;  ///< Ask for what is after this key; empty: that was all.
    /// The map changes in ways that are not reported by key: a copy or a wipe is under way.
    bool is_reloading = false;
    /// The map was found equal to that of another member since the overlay started.
    bool is_synced = false;
    /// The map has had what another member had, also in an earlier run.
    bool is_complete = false;
    /// The overlay has no seeds, or this host is one of them and no other member has answered.
    bool may_be_first = true;
    /// The map is not complete, and a daemon may run at another of its seeds.
    bool may_miss_seeds = false;
    /// It has met other members for the first time, so entries can be theirs and not of its disk.
    bool is_newcomer = false;
    OwnRole own_role{};  ///< This and the next are on the last page only.
    std::vector<control::Eviction> evictions{};
};

[[nodiscard]] std::string key_of(const EntryName& name);
/// Nothing for a key of another form.
[[nodiscard]] std::optional<EntryName> parse_key(std::string_view key);
/// The place for which the entry with this key is signed.
[[nodiscard]] std::string signed_place(std::string_view overlay, std::string_view key);

}  // namespace grapevine::service
