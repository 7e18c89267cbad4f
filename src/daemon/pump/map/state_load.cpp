#include "daemon/pump/map/state_load.hpp"

#include <fmt/core.h>

#include "api/text.hpp"

namespace grapevine::daemon {
namespace {

/// They are hashed, copied, and sealed for several members.
constexpr std::size_t kLoadStepBytes = 8 * 1024;

Refusal with_key(Refusal refusal, const std::string& key) {
    refusal.message += fmt::format(" (key \"{}\")", api::to_utf8(key.substr(0, kStateKeyBytesMax)));
    return refusal;
}

}  // namespace

std::vector<protocol::StateEntry> StateLoad::take(Position& position) const {
    std::vector<protocol::StateEntry> step;
    std::size_t cells = 0;
    std::size_t bytes = 0;
    const auto has_room = [&] {
        return cells < protocol::SharedMap::kStepCells && bytes < kLoadStepBytes;
    };
    while (position.entry < wanted_.entries.size() && has_room()) {
        const control::StateEntryView& from = wanted_.entries[position.entry];
        protocol::StateEntry& entry = step.emplace_back();
        entry.key = from.key;
        entry.kind = from.type == control::StateType::value     ? protocol::CellKind::value
                     : from.type == control::StateType::counter ? protocol::CellKind::counter
                                                                : protocol::CellKind::element;
        entry.value = from.value;
        entry.count = from.count;
        entry.expires_ms = static_cast<std::uint64_t>(from.expires_at_ms);
        for (; position.element < from.elements.size(); ++position.element, ++cells) {
            if (!has_room()) return step;
            bytes += from.key.size() +
                     entry.elements.emplace_back(from.elements[position.element]).size();
        }
        ++cells;
        bytes += from.key.size() + from.value.size();
        position = {position.entry + 1, 0};
    }
    return step;
}

Outcome<void> StateLoad::check_some(const protocol::SharedMap& map, protocol::Moment moment) {
    for (const protocol::StateEntry& entry : take(checked_)) {
        const auto checked = map.check_load(moment, entry);
        if (!checked) return std::unexpected(with_key(checked.error(), entry.key));
    }
    return {};
}

std::vector<protocol::StateEntry> StateLoad::next_writes() {
    step_entry_ = written_.entry;
    return take(written_);
}

Refusal StateLoad::explain(Refusal refusal, std::size_t loaded) const {
    const std::size_t index = step_entry_ + loaded;
    refusal = with_key(std::move(refusal), wanted_.entries[index].key);
    refusal.message += fmt::format("; {} of the {} entries of this request are written", index,
                                   wanted_.entries.size());
    return refusal;
}

}  // namespace grapevine::daemon
