#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.hpp"

namespace grapevine::status {

/// Where entries of the history come from: a host, a service on all hosts, or a service on one.
struct Source {
    std::optional<MemberId> host{};
    std::optional<std::uint64_t> service{};  ///< A hash of its name, which can be empty.

    [[nodiscard]] bool includes(const Source& other) const {
        return (!host || host == other.host) && (!service || service == other.service);
    }
    friend auto operator<=>(const Source&, const Source&) = default;
};

/// The source that must give up room first: the host or service with the most bytes, or only its
/// largest part if that has more than `share_bytes` too. So a loop is found whether it changes its
/// ids, its names or its hosts. Nothing if no source has more than `share_bytes`.
///
/// `bytes`: by sources that have both a host and a service.
[[nodiscard]] std::optional<Source> find_noisiest(const std::map<Source, std::size_t>& bytes,
                                                  std::size_t share_bytes);

}  // namespace grapevine::status
