#include "protocol/map/cell_map.hpp"

#include <algorithm>
#include <iterator>

#include "protocol/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

bool CellMap::ById::operator()(Handle a, Handle b) const {
    return map->id_at(a) < map->id_at(b);
}
bool CellMap::ById::operator()(Handle a, std::string_view b) const {
    return map->id_at(a) < b;
}
bool CellMap::ById::operator()(std::string_view a, Handle b) const {
    return a < map->id_at(b);
}

CellMap::CellMap(Hash hash) : hash_(std::move(hash)) {}

std::optional<CellMap::Handle> CellMap::handle_of(std::string_view id) const {
    for (const Index* index : {&present_, &tombstones_}) {
        if (const auto found = index->find(id); found != index->end()) return *found;
    }
    return std::nullopt;
}

bool CellMap::put(const Cell& cell, Size room) {
    const Size used = size_of_part(cell.id.key);
    const Bytes encoded = encode(cell);
    if (const auto found = handle_of(encoded_id(encoded))) {
        const Handle handle = *found;
        // The tombstone of a counter is a few bytes larger than the counter.
        const bool needs_room = encoded.size() > slots_[handle].size && !is_tombstone(cell);
        if (needs_room && used.bytes - slots_[handle].size + encoded.size() > room.bytes)
            return false;
        const Bytes before(bytes_at(handle).begin(), bytes_at(handle).end());
        unlink(handle);
        if (link(handle, cell, encoded)) return true;
        // Another cell has the same position (one case in 2^64): restore the old cell.
        const auto old = decode_cell(before);
        assert(old);
        const bool is_back = link(handle, *old, before);
        assert(is_back);
        return false;
    }
    if (count() >= kStateCellsMax || used.cells >= room.cells ||
        used.bytes + encoded.size() > room.bytes)
        return false;
    Handle handle = 0;
    if (free_.empty()) {
        handle = static_cast<Handle>(slots_.size());
        slots_.emplace_back();
    } else {
        handle = free_.back();
        free_.pop_back();
    }
    if (!link(handle, cell, encoded)) {
        free_.push_back(handle);
        return false;
    }
    return true;
}

bool CellMap::link(Handle handle, const Cell& cell, const Bytes& bytes) {
    const StateHash hash = hash_(bytes);
    if (!tree_.insert({cell.stamp, hash, handle})) return false;
    Slot& slot = slots_[handle];
    if (slot.size != bytes.size()) {
        slot.bytes = std::make_unique<std::uint8_t[]>(bytes.size());
        slot.size = static_cast<std::uint32_t>(bytes.size());
    }
    std::ranges::copy(bytes, slot.bytes.get());
    slot.low = hash.low;
    add_to_indexes(handle, cell);
    return true;
}

void CellMap::unlink(Handle handle) {
    const Cell cell = at(handle);
    const auto gone = tree_.erase({cell.stamp, slots_[handle].low});
    assert(gone && gone->handle == handle);
    remove_from_indexes(handle, cell);
}

/// Whether no other member has added this element. Their cells would be its neighbours.
bool CellMap::is_only_addition(Index::const_iterator place) const {
    std::string_view element = id_at(*place);
    element.remove_suffix(sizeof(MemberId));
    if (place != present_.begin() && id_at(*std::prev(place)).starts_with(element)) return false;
    return ++place == present_.end() || !id_at(*place).starts_with(element);
}

/// The other cells of a key would be its neighbours.
bool CellMap::is_only_cell_of_user_key(Index::const_iterator place) const {
    const std::string_view key = key_in(id_at(*place));
    if (key.starts_with(".grapevine/")) return false;
    if (place != present_.begin() && key_in(id_at(*std::prev(place))) == key) return false;
    return ++place == present_.end() || key_in(id_at(*place)) != key;
}

void CellMap::change_sizes(const Cell& cell, std::size_t bytes, auto change) {
    const auto apply = [&](Size& size) {
        size = {change(size.cells, std::size_t{1}), change(size.bytes, bytes)};
    };
    if (!is_of_services(cell.id.key)) return apply(users_);
    apply(services_);
    if (const auto* const value = std::get_if<ValueContent>(&cell.content)) {
        Size& size = services_by_writer_[value->writer];
        apply(size);
        if (size.cells == 0) services_by_writer_.erase(value->writer);
    }
}

CellMap::Size CellMap::size_of_services(MemberId writer) const {
    const auto found = services_by_writer_.find(writer);
    return found == services_by_writer_.end() ? Size() : found->second;
}

void CellMap::add_to_indexes(Handle handle, const Cell& cell) {
    change_sizes(cell, slots_[handle].size, std::plus());
    if (is_tombstone(cell)) {
        deaths_.emplace(cell.stamp, handle);
        tombstones_.insert(handle);
        return;
    }
    if (const auto end = expiry_of(cell)) expiries_.emplace(*end, handle);
    const auto place = present_.insert(handle).first;
    if (is_only_cell_of_user_key(place)) ++key_count_;
    if (cell.id.kind != CellKind::element) return;
    SetSummary& set = sets_[cell.id.key];
    ++set.cells_by_stamp[cell.stamp];
    if (is_only_addition(place)) ++set.element_count;
}

void CellMap::remove_from_indexes(Handle handle, const Cell& cell) {
    change_sizes(cell, slots_[handle].size, std::minus());
    if (is_tombstone(cell)) {
        deaths_.erase({cell.stamp, handle});
        tombstones_.erase(handle);
        return;
    }
    if (const auto end = expiry_of(cell)) expiries_.erase({*end, handle});
    const auto place = present_.find(handle);
    if (cell.id.kind == CellKind::element) {
        SetSummary& set = sets_.at(cell.id.key);
        if (--set.cells_by_stamp.at(cell.stamp) == 0) set.cells_by_stamp.erase(cell.stamp);
        if (is_only_addition(place) && --set.element_count == 0) sets_.erase(cell.id.key);
    }
    if (is_only_cell_of_user_key(place)) --key_count_;
    present_.erase(place);
}

bool CellMap::erase(std::string_view id) {
    const auto handle = handle_of(id);
    if (!handle) return false;
    unlink(*handle);
    release(*handle);
    return true;
}

void CellMap::release(Handle handle) {
    slots_[handle] = {};
    free_.push_back(handle);
}

void CellMap::rehash(Hash hash) {
    hash_ = std::move(hash);
    tree_ = RangeTree();
    std::vector<Handle> handles;
    std::merge(present_.begin(), present_.end(), tombstones_.begin(), tombstones_.end(),
               std::back_inserter(handles), ById{this});
    for (const Handle handle : handles) {
        const StateHash fresh = hash_(bytes_at(handle));
        const Cell cell = at(handle);
        slots_[handle].low = fresh.low;
        if (tree_.insert({cell.stamp, fresh, handle})) continue;
        remove_from_indexes(handle, cell);
        release(handle);
    }
}

std::optional<Cell> CellMap::find(const CellId& id) const {
    const auto handle = handle_of(encode(id));
    if (!handle) return std::nullopt;
    return at(*handle);
}

std::optional<Cell> CellMap::last_with(std::string_view prefix) const {
    std::optional<Handle> last;
    for (const Index* index : {&present_, &tombstones_}) {
        auto place = index->lower_bound(prefix);
        for (; place != index->end() && id_at(*place).starts_with(prefix); ++place) {
            if (!last || id_at(*last) < id_at(*place)) last = *place;
        }
    }
    if (!last) return std::nullopt;
    return at(*last);
}

const CellMap::SetSummary* CellMap::set_at(std::string_view key) const {
    const auto found = sets_.find(key);
    return found == sets_.end() ? nullptr : &found->second;
}

Cell CellMap::at(Handle handle) const {
    auto cell = decode_cell(bytes_at(handle));
    assert(cell);
    return *std::move(cell);
}

ByteView CellMap::bytes_at(Handle handle) const {
    const Slot& slot = slots_[handle];
    return {slot.bytes.get(), slot.size};
}

wire::StatePosition CellMap::position_at(Handle handle) const {
    return {at(handle).stamp, slots_[handle].low};
}

std::string_view CellMap::id_at(Handle handle) const {
    return encoded_id(bytes_at(handle));
}

void CellMap::visit(std::string_view prefix, std::string_view start,
                    const std::function<bool(ByteView)>& visit) const {
    for (auto at = present_.lower_bound(std::max(prefix, start)); at != present_.end(); ++at) {
        if (!id_at(*at).starts_with(prefix) || !visit(bytes_at(*at))) return;
    }
}

void CellMap::check_invariants() const {
    tree_.check_invariants();
    assert(tree_.count() == count());
    std::size_t bytes = 0;
    for (const Slot& slot : slots_) bytes += slot.size;
    assert(bytes == this->bytes() && count() == users_.cells + services_.cells);
}

}  // namespace grapevine::protocol
