#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "control/services.hpp"

// What a host publishes of its services, as entries of the shared map that only the daemons write:
//
//     .grapevine/s/MEMBER/ID     an instance: written when it is registered or changed, and signed
//                                by the host (crypto/signed_bytes.hpp)
//     .grapevine/s/MEMBER        the statuses of all its instances: one small entry
//
// So a change of a status costs some hundred bytes, however large the description of an instance
// is. The results and outputs of checks stay on their host.
namespace grapevine::service {

/// Short, because it travels with each change.
inline constexpr std::string_view kPrefix = ".grapevine/s/";

/// In the order of control::kServiceStatuses. The numbers are published.
enum class Status : std::uint8_t { passing, warning, critical, starting, flapping, maintenance };

[[nodiscard]] std::string_view to_string(Status status);
[[nodiscard]] std::optional<Status> parse_status(std::string_view text);
/// Requests may go there.
[[nodiscard]] constexpr bool is_available(Status status) {
    return status == Status::passing || status == Status::warning;
}

struct PublishedInstance {
    /// Names it in the statuses of its host. Not used again while the host has state.
    std::uint32_t number = 0;
    std::string name;
    std::string address;  ///< Empty: that of the host.
    std::uint16_t port = 0;
    std::uint16_t weight = 1;
    std::vector<std::string> tags;
    control::Labels metadata;
    friend bool operator==(const PublishedInstance&, const PublishedInstance&) = default;
};

/// The statuses of a host. Most instances pass, so only the others are listed.
struct PublishedStatuses {
    /// The daemon ends and will be started again: its host and its services go on.
    bool is_restarting = false;
    /// Instances with this number or a higher one are not included yet.
    std::uint32_t next_number = 0;
    std::vector<std::pair<std::uint32_t, Status>> exceptions;  ///< By number.
    friend bool operator==(const PublishedStatuses&, const PublishedStatuses&) = default;

    void add(std::uint32_t number, Status status);
    [[nodiscard]] Status status_of(std::uint32_t number) const;
};

[[nodiscard]] PublishedInstance publication_of(const control::ServiceSpec& spec,
                                               std::uint32_t number);

[[nodiscard]] Bytes encode(const PublishedInstance& instance);
[[nodiscard]] Bytes encode(const PublishedStatuses& statuses);
/// Fields that later releases add at the end are ignored.
Result<PublishedInstance> decode_instance(ByteView bytes);
Result<PublishedStatuses> decode_statuses(ByteView bytes);

/// The entry of an instance, or with an empty `id` that of the statuses.
[[nodiscard]] std::string key_of(MemberId host, std::string_view id);
struct EntryName {
    MemberId host;
    std::string id;  ///< Empty: the statuses of the host.
};
/// Nothing for a key of another form.
[[nodiscard]] std::optional<EntryName> parse_key(std::string_view key);
/// The place for which the entry with this key is signed.
[[nodiscard]] std::string signed_place(std::string_view overlay, std::string_view key);

}  // namespace grapevine::service
