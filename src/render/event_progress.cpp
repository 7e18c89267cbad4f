#include "render/event_progress.hpp"

#include <fmt/core.h>

#include "render/limits.hpp"

namespace grapevine::render {
namespace {

std::string stream_of(const Item& item) {
    return fmt::format("{}-{}-{}", string_at(item.data, "publisher"), number_at(item.data, "epoch"),
                       number_at(item.data, "channel"));
}

/// 0 for an item of no stream.
std::int64_t sequence_of(const Item& item) {
    return number_at(item.data, item.kind == "gap" ? "last" : "sequence");
}

}  // namespace

EventProgress::EventProgress(const json::value& table) : table_(table) {
    if (!table_.is_object()) table_.emplace_object();
}

void EventProgress::add(const Item& item) {
    raise(stream_of(item), sequence_of(item));
}

bool EventProgress::has(const Item& item) const {
    return sequence_of(item) > 0 && sequence_of(item) <= number_at(table_, stream_of(item));
}

void EventProgress::raise(const std::string& stream, std::int64_t sequence) {
    if (sequence <= number_at(table_, stream)) return;
    json::object& table = table_.get_object();
    table.stable_erase(stream);
    if (table.size() >= kHandlerPositionsMax) table.stable_erase(table.begin());
    table[stream] = sequence;
}

}  // namespace grapevine::render
