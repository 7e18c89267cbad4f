#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.hpp"

namespace grapevine::control {

/// Names an event, everywhere and for ever: "publisher-epoch-sequence", with "-channel" behind it
/// if that is not 0.
struct EventId {
    std::string publisher;  ///< Member id, 16 hexadecimal digits.
    std::uint32_t epoch = 0;
    std::uint64_t sequence = 0;
    std::uint32_t channel = 0;
    friend auto operator<=>(const EventId&, const EventId&) = default;
};

std::string format_event_id(const EventId& id);

/// The same text in a buffer of its own, for what has the fields of an `EventId`.
class EventIdText {
public:
    template <typename Event>
    explicit EventIdText(const Event& event)
        : EventIdText(event.publisher, event.epoch, event.sequence, event.channel) {}
    [[nodiscard]] std::string_view view() const { return {letters_.data(), size_}; }

private:
    EventIdText(std::string_view publisher, std::uint32_t epoch, std::uint64_t sequence,
                std::uint32_t channel);

    std::array<char, 16 + 11 + 21 + 11> letters_{};
    std::size_t size_ = 0;
};

/// Refuses what `format_event_id` does not make; `field` is named in the refusal.
Outcome<EventId> parse_event_id(std::string_view text, std::string_view field);

}  // namespace grapevine::control
