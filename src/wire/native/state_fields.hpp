#pragma once

#include <algorithm>

#include "base/fields.hpp"
#include "base/limits.hpp"
#include "wire/limits.hpp"
#include "wire/state_map.hpp"
#include "wire/state_ranges.hpp"

// The fields of the sections about the shared map: FORMAT.md, 6.24 to 6.27. See base/fields.hpp.
namespace grapevine::wire {

/// The leading bytes of an id. The last one is not 0.
void id_prefix_fields(auto& coder, std::uint64_t& id) {
    auto count = static_cast<std::uint8_t>(id_prefix_bytes(id));
    coder.fixed("state.bound", count);
    coder.require("state.bound", count <= 8);
    std::uint64_t prefix = 0;
    for (unsigned shift = 64; count > 0 && shift > 0; --count) {
        shift -= 8;
        auto byte = static_cast<std::uint8_t>(id >> shift);
        coder.fixed("state.bound", byte);
        coder.require("state.bound", count > 1 || byte != 0);
        prefix |= std::uint64_t{byte} << shift;
    }
    id = prefix;
}

/// A bound. Its first byte also holds the kind of the range's content.
void bound_fields(auto& coder, std::uint8_t& kind, Of<StatePosition> auto& bound,
                  const StatePosition& previous) {
    constexpr std::string_view kField = "state.bound";
    constexpr std::uint8_t kKindMask = 0x07;
    constexpr std::uint8_t kFine = 0x08;
    constexpr std::uint8_t kEnd = 0x10;
    constexpr std::uint64_t kMillisecondsMax = (std::uint64_t{1} << 48U) - 1;
    const bool is_fine = counter_of(bound.stamp) != 0 || bound.id != 0;
    auto head = static_cast<std::uint8_t>(kind | (bound == kStateEnd ? kEnd : is_fine ? kFine : 0));
    coder.fixed(kField, head);
    coder.require(kField, (head & ~kKindMask) == 0 || (head & ~kKindMask) == kFine ||
                              (head & ~kKindMask) == kEnd);
    kind = head & kKindMask;
    if ((head & kEnd) != 0) {
        coder.store(bound, kStateEnd);
        return;
    }
    const std::uint64_t start = milliseconds_of(previous.stamp);
    std::uint64_t step = milliseconds_of(bound.stamp) - start;
    coder.varint(kField, step, kMillisecondsMax - start);
    std::uint16_t counter = 0;
    std::uint64_t id = 0;
    if ((head & kFine) != 0) {
        counter = counter_of(bound.stamp);
        id = bound.id;
        coder.varint(kField, counter);
        id_prefix_fields(coder, id);
        // Such a bound must use the short form.
        coder.require(kField, counter != 0 || id != 0);
    }
    const StatePosition place{make_stamp(start + step, counter), id};
    coder.require(kField, (head & kFine) == 0 || place.stamp != kStateEnd.stamp);
    coder.store(bound, place);
}

void fingerprint_fields(auto& coder, Of<StateFingerprint> auto& fingerprint) {
    coder.fixed("state.fingerprint", fingerprint.high);
    coder.fixed("state.fingerprint", fingerprint.low);
}

void content_fields(auto& coder, Of<StateFingerprint> auto& fingerprint) {
    fingerprint_fields(coder, fingerprint);
}
void content_fields(auto& coder, Of<StateRange::Counted> auto& counted) {
    fingerprint_fields(coder, counted.fingerprint);
    coder.varint("state.count", counted.count, kStateCellsMax);
}
void content_fields(auto& coder, Of<StateRange::Ids> auto& ids) {
    coder.long_list("state.ids", ids, kStateIdsMax,
                    [&](auto& id) { coder.fixed("state.ids", id); });
}
/// Skip, ask and equal have no content.
void content_fields(auto& /*coder*/, auto& /*content*/) {}

/// A range that begins at `lower`.
void range_fields(auto& coder, Of<StateRange> auto& range, const StatePosition& lower) {
    // Kinds are numbered in the order of the alternatives.
    auto kind = static_cast<std::uint8_t>(range.content.index());
    bound_fields(coder, kind, range.upper, lower);
    coder.require("state.bound", kind < std::variant_size_v<StateRange::Content>);
    coder.require("state.bound", lower < range.upper && range.upper <= kStateEnd);
    coder.choose(range.content, kind);
    std::visit([&](auto& content) { content_fields(coder, content); }, range.content);
}

/// The lower bound and the ranges from there. `check_range` checks the content of each.
void ranges_fields(auto& coder, auto& section, std::string_view field, auto check_range) {
    std::uint8_t kind = 0;
    bound_fields(coder, kind, section.lower, kStateBegin);
    coder.require("state.bound", kind == 0 && section.lower != kStateEnd);
    StatePosition lower = section.lower;
    coder.rest_list(field, section.ranges, kStateRangesMax, [&](auto& range) {
        coder.require("section", lower != kStateEnd);  // No range after the end.
        range_fields(coder, range, lower);
        lower = range.upper;
        check_range(range.content);
    });
    coder.require(field, !section.ranges.empty());
}

void fields(auto& coder, Of<StateRanges> auto& section) {
    coder.fixed("state_ranges.number", section.number);
    coder.flag("state_ranges.flags", section.is_reply);
    coder.varint("state_ranges.total", section.total, kStateCellsMax);
    ranges_fields(coder, section, "state_ranges.ranges", [&](const StateRange::Content& content) {
        const bool is_skip = std::holds_alternative<StateRange::Skip>(content);
        const bool is_question = std::holds_alternative<StateFingerprint>(content) ||
                                 std::holds_alternative<StateRange::Ask>(content);
        coder.require("state_ranges.kind", is_skip || is_question != section.is_reply);
    });
}

void fields(auto& coder, Of<StateWant> auto& want) {
    ranges_fields(coder, want, "state_want.ranges", [&](const StateRange::Content& content) {
        const auto* ids = std::get_if<StateRange::Ids>(&content);
        const bool is_skip = std::holds_alternative<StateRange::Skip>(content);
        coder.require("state_want.kind", is_skip || ids != nullptr);
        coder.require("state_want.ids", ids == nullptr || !ids->empty());
    });
}

void fields(auto& coder, Of<StateSalt> auto& salt) {
    coder.fixed("state.salt", salt.created);
    coder.fixed("state.salt", salt.random);
}

void fields(auto& coder, Of<StatePosition> auto& place) {
    coder.fixed("state.stamp", place.stamp);
    coder.fixed("state.id", place.id);
}

void fields(auto& coder, Of<StateHello> auto& hello) {
    coder.flag("state_hello.flags", hello.wants_reply);
    coder.varint("state_hello.cells", hello.cells, kStateCellsMax);
    fields(coder, hello.salt);
    coder.fixed("state_hello.birth", hello.floor.birth);
    coder.fixed("state_hello.synced", hello.floor.synced);
    coder.list("state_hello.raises", hello.floor.raises, kFloorRaisesMax, [&](auto& raise) {
        coder.fixed("state_hello.at", raise.at);
        coder.fixed("state_hello.by", raise.by);
        coder.varint("state_hello.members", raise.members, kMembersMax);
    });
    // Strictly: each raise appears once.
    const auto& raises = hello.floor.raises;
    coder.require("state_hello.raises",
                  std::ranges::adjacent_find(raises, std::ranges::greater_equal{}) == raises.end());
}

void fields(auto& coder, Of<StateCells> auto& cells) {
    coder.list("state_cells.large", cells.large, kStateFetchesMax,
               [&](auto& place) { fields(coder, place); });
    coder.rest_list("state_cells.cells", cells.cells, kNoCountMax, [&](auto& cell) {
        coder.sized("state_cells.cell", cell, kStateInlineBytesMax);
        coder.require("state_cells.cell", !cell.empty());
    });
    coder.require("state_cells.cells", !cells.cells.empty() || !cells.large.empty());
}

}  // namespace grapevine::wire
