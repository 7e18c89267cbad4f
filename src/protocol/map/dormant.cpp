#include "protocol/map/dormant.hpp"

#include <cassert>

namespace grapevine::protocol {

DormantTombstones::Queue& DormantTombstones::queue_of(const Cell& tombstone) {
    if (is_of_services(tombstone.id.key)) return services_;
    const auto* const value = std::get_if<ValueContent>(&tombstone.content);
    return value != nullptr && !value->is_deleted ? expired_ : deleted_;
}

void DormantTombstones::put(const Cell& tombstone) {
    assert(is_tombstone(tombstone));
    Bytes bytes = encode(tombstone);
    bytes.shrink_to_fit();
    erase(encoded_id(bytes));
    const Bytes& kept = *cells_.insert(std::move(bytes)).first;
    queue_of(tombstone).ids.emplace(tombstone.stamp, encoded_id(kept));
}

void DormantTombstones::erase(std::string_view id) {
    const auto place = cells_.find(id);
    if (place == cells_.end()) return;
    const Cell tombstone = decode_cell(*place).value();
    queue_of(tombstone).ids.erase({tombstone.stamp, id});
    cells_.erase(place);
}

std::optional<Cell> DormantTombstones::find(std::string_view id) const {
    const auto place = cells_.find(id);
    if (place == cells_.end()) return std::nullopt;
    return decode_cell(*place).value();
}

std::optional<Cell> DormantTombstones::pop_excess(Stamp forgotten) {
    for (const Queue* queue : {&deleted_, &expired_, &services_}) {
        if (queue->ids.empty()) continue;
        const auto [date, id] = *queue->ids.begin();
        if (queue->ids.size() <= queue->count_max && date > forgotten) continue;
        auto oldest = find(id);
        erase(id);
        return oldest;
    }
    return std::nullopt;
}

}  // namespace grapevine::protocol
