#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"

namespace grapevine::dns {

/// Why a list of addresses may be wrong. Of two doubts the greater one counts.
enum class Doubt : std::uint8_t {
    none,
    unknown,  ///< A lookup has failed, or takes long.
    awaited,  ///< A lookup has just begun, and is worth waiting for.
};

struct Addresses {
    std::vector<std::string> all{};  ///< 4 or 16 bytes each.
    Doubt doubt = Doubt::none;
};

/// The addresses of the host names that instances have as their address. A name is looked up only
/// while it is asked for. No sockets and no clock: after each input the driver looks up what `poll`
/// gives, and reports each end to `finish`.
///
/// Memory: kDnsHostNamesMax names with kDnsHostAddressesMax addresses each.
class HostAddresses {
public:
    /// An older result is looked up again. The resolver of the host has the real TTL, and a cache.
    static constexpr Duration kFresh = std::chrono::seconds(5);
    /// Up to this age a result is used without waiting for the next one. Java keeps one as long.
    static constexpr Duration kUsable = std::chrono::seconds(30);
    /// Up to this age addresses stand in for lookups that fail; nothing special in this value.
    static constexpr Duration kKept = std::chrono::minutes(10);
    /// How long a lookup is worth waiting for. Stub resolvers repeat a question after 2.5 to 5 s.
    static constexpr Duration kPatience = std::chrono::seconds(1);

    [[nodiscard]] Addresses find(Instant now, const std::string& name);

    /// The next name to look up. At most kDnsLookupsMax are under way.
    [[nodiscard]] std::optional<std::string> poll();

    /// Ends a lookup of `poll`. Empty: there is no such host. Nothing: the lookup has failed.
    /// True for the first of a row of lookups without an address: that is worth a report.
    bool finish(Instant now, const std::string& name,
                std::optional<std::vector<std::string>> addresses);

    /// Rises when a lookup was awaited, or has brought other addresses.
    [[nodiscard]] std::uint64_t version() const { return version_; }

private:
    struct Entry {
        std::vector<std::string> addresses;
        std::optional<Instant> answered;  ///< When `addresses` came.
        std::optional<Instant> finished;  ///< The last lookup, also one that failed.
        std::optional<Instant> wanted;    ///< Since when a lookup waits or runs.
        bool is_failing = false;
    };

    bool make_room(Instant now);

    std::map<std::string, Entry> entries_;
    std::deque<std::string> queue_;
    std::size_t running_ = 0;
    std::uint64_t version_ = 0;
    Instant next_sweep_ = Instant::min();
};

}  // namespace grapevine::dns
