#pragma once

#include <cstdint>

#include "base/event_batch.hpp"
#include "control/log.hpp"

// A run of events is one item of the log. Each of its events costs 5 bytes besides its topic and
// payload, and no allocation.
namespace grapevine::client {

/// The offsets that the item takes in a log.
std::uint32_t count_of(const control::LogItem& item);

/// Adds the event that follows `run`, which may be a single event so far. No other thread holds its
/// bytes. False if it has no room; then nothing has changed.
bool extend_run(control::LogItem::Event& run, const BatchEntry& next);

/// The event with this index and entry as an item of its own.
control::LogItem event_of_run(const control::LogItem& run, std::uint32_t index,
                              const BatchEntry& entry);

/// Removes the first `count` events of a run that has more.
void shorten_run(control::LogItem& run, std::uint32_t count);

}  // namespace grapevine::client
