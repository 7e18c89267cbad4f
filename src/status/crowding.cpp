#include "status/crowding.hpp"

namespace grapevine::status {

std::optional<Source> find_noisiest(const std::map<Source, std::size_t>& bytes,
                                    std::size_t share_bytes) {
    const auto largest = [share_bytes](const auto& sources, const Source& within) {
        std::optional<Source> found;
        std::size_t most = share_bytes;
        for (const auto& [source, size] : sources) {
            if (size <= most || !within.includes(source)) continue;
            found = source;
            most = size;
        }
        return found;
    };
    std::map<Source, std::size_t> sums;
    for (const auto& [source, size] : bytes) {
        sums[{.host = source.host}] += size;
        sums[{.service = source.service}] += size;
    }
    const std::optional<Source> whole = largest(sums, {});
    return whole ? largest(bytes, *whole).value_or(*whole) : whole;
}

}  // namespace grapevine::status
