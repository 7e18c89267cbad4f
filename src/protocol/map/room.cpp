#include "protocol/map/room.hpp"

#include <fmt/core.h>

namespace grapevine::protocol {
namespace {

constexpr std::size_t kUserCellsTaken = kStateUserCellsMax + 50'000;
static_assert(kUserCellsTaken + kStateServiceCellsMax < kStateCellsMax);

CellMap::Size room_to_publish(const CellMap& cells, MemberId self) {
    const CellMap::Size all = cells.size_of_part(kServiceKeyPrefix);
    const CellMap::Size own = cells.size_of_services(self);
    return {own.cells > all.cells / 10 ? kStateServiceCellsMax : kStateCellsMax,
            own.bytes > all.bytes / 10 ? kStateServiceBytesMax / 2 : kStateServiceBytesMax};
}

}  // namespace

CellMap::Size room_for(const CellMap& cells, MemberId self, std::string_view key,
                       CellOrigin origin) {
    // Deletions of counters can take a full map above its limit.
    if (origin == CellOrigin::disk) return {kStateCellsMax, 2 * kStateBytesMax};
    if (is_of_services(key)) {
        if (origin == CellOrigin::write) return room_to_publish(cells, self);
        return {kStateCellsMax, kStateServiceBytesMax + (kStateServiceBytesMax / 8)};
    }
    if (origin == CellOrigin::write) return {kStateUserCellsMax, kStateBytesMax};
    return {kUserCellsTaken, kStateBytesMax + (kStateBytesMax / 8)};
}

std::unexpected<Refusal> refuse_full(const CellMap& cells, MemberId self, std::string_view key) {
    const CellMap::Size used = cells.size_of_part(key);
    if (is_of_services(key)) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("the room for services is full: this host has {} of its {} entries",
                        cells.size_of_services(self).cells, used.cells),
            "register under the same ids again: an id that was deregistered takes room for a day");
    }
    if (used.cells >= kStateUserCellsMax || cells.count() >= kStateCellsMax) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("the key-value store of this overlay is full: its limit is {} cells",
                        kStateUserCellsMax),
            "delete keys, whose cells are free a day later, or wipe a prefix: grapevine wipe");
    }
    return refuse(Refusal::Code::over_limit,
                  fmt::format("the key-value store of this overlay is full: its limit is {} bytes",
                              kStateBytesMax),
                  "delete keys, or use another overlay");
}

}  // namespace grapevine::protocol
