/// The format in which many events travel together, as in docs/reference/batches.md.
#pragma once

#include <grapevine/values.hpp>
#include <string_view>

namespace grapevine::detail {

struct BatchEntry {
    static constexpr std::size_t kHeadBytes = 5;

    /// Removes the first entry from `rest`. Throws Error if it is incomplete.
    static BatchEntry take(std::string_view& rest) {
        const auto cut = [&](std::size_t size) {
            if (size > rest.size()) throw Error("the daemon has sent a bad batch; check its URL");
            const std::string_view front = rest.substr(0, size);
            rest.remove_prefix(size);
            return front;
        };
        const std::size_t topic_bytes = std::uint8_t(cut(1)[0]);
        std::size_t payload_bytes = 0;
        for (const char each : cut(4)) payload_bytes = payload_bytes << 8 | std::uint8_t(each);
        return {cut(topic_bytes), cut(payload_bytes)};
    }
    void append_to(std::string& bytes) const {
        bytes += char(topic.size());
        for (const int shift : {24, 16, 8, 0}) bytes += char(payload.size() >> shift);
        bytes.append(topic).append(payload);
    }
    std::size_t size() const { return kHeadBytes + topic.size() + payload.size(); }

    std::string_view topic, payload;
};

}  // namespace grapevine::detail
