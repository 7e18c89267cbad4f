// The dependencies in front of a payload: FORMAT.md, section 6.11. See causal.hpp.

#include <algorithm>
#include <cassert>

#include "base/limits.hpp"
#include "protocol/events/causal.hpp"
#include "protocol/events/event_key_fields.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

// Count; and of each its publisher, epoch, channel and sequence.
static_assert(kDependencyBlockBytesMax >=
              1 + kDependenciesMax * (8 + 4 + varint_size(UINT32_MAX) + varint_size(UINT64_MAX)));

void dependency_fields(auto& coder, Of<std::vector<EventKey>> auto& after) {
    const wire::StreamId* previous = nullptr;
    coder.list("dependencies.count", after, kDependenciesMax, [&](auto& event) {
        fields(coder, event);
        coder.require("dependencies.order", previous == nullptr || *previous < event.stream);
        previous = &event.stream;
    });
    coder.require("dependencies.count", !after.empty());
}

}  // namespace

Bytes encode_dependencies(const std::vector<EventKey>& after) {
    Bytes bytes;
    if (after.empty()) return bytes;
    assert(after.size() <= kDependenciesMax);
    FieldWriter writer{Writer(bytes)};
    dependency_fields(writer, after);
    return bytes;
}

Result<Dependencies> decode_dependencies(ByteView payload) {
    FieldReader reader(payload);
    Dependencies dependencies;
    dependency_fields(reader, dependencies.after);
    if (reader.error()) return std::unexpected(*reader.error());
    dependencies.bytes = reader.position();
    return dependencies;
}

void read_dependencies(Run& event) {
    if (!event.has_dependencies) return;
    auto dependencies = decode_dependencies(event.entries.front().payload);
    assert(dependencies && "nothing is taken in before its first fragment has been checked");
    event.after = std::move(dependencies->after);
    event.dependency_bytes = dependencies->bytes;
}

std::vector<EventKey> newest_of_each(std::vector<EventKey> after) {
    std::ranges::sort(after);
    std::vector<EventKey> newest;
    for (const EventKey& event : after) {
        if (!newest.empty() && newest.back().stream == event.stream) newest.pop_back();
        newest.push_back(event);
    }
    return newest;
}

}  // namespace grapevine::protocol
