#include "control/event_id.hpp"

#include <algorithm>
#include <charconv>
#include <fmt/core.h>
#include <limits>
#include <optional>

#include "base/text.hpp"

namespace grapevine::control {
namespace {

/// Takes the part before the next '-' off `text`.
std::string_view take_part(std::string_view& text) {
    const std::size_t end = std::min(text.find('-'), text.size());
    const std::string_view part = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    return part;
}

/// A whole number without sign and leading zeros, from `min` to `max`.
std::optional<std::uint64_t> number_of(std::string_view part, std::uint64_t min,
                                       std::uint64_t max) {
    const auto value = parse_number<std::uint64_t>(part);
    if (!value || *value < min || *value > max) return std::nullopt;
    if (part.size() > 1 && part.front() == '0') return std::nullopt;
    return value;
}

bool is_member_id(std::string_view part) {
    const auto is_digit = [](char letter) {
        return (letter >= '0' && letter <= '9') || (letter >= 'a' && letter <= 'f');
    };
    return part.size() == 16 && std::ranges::all_of(part, is_digit);
}

}  // namespace

std::string format_event_id(const EventId& id) {
    return std::string(EventIdText(id).view());
}

EventIdText::EventIdText(std::string_view publisher, std::uint32_t epoch, std::uint64_t sequence,
                         std::uint32_t channel) {
    size_ = publisher.copy(letters_.data(), 16);
    const auto append = [this](std::uint64_t number) {
        letters_[size_] = '-';
        const auto written = std::to_chars(&letters_[size_ + 1], &letters_.back() + 1, number);
        size_ = static_cast<std::size_t>(written.ptr - letters_.data());
    };
    append(epoch);
    append(sequence);
    if (channel != 0) append(channel);
}

Outcome<EventId> parse_event_id(std::string_view text, std::string_view field) {
    constexpr std::uint64_t kMax32 = std::numeric_limits<std::uint32_t>::max();
    std::string_view rest = text;
    const std::string_view publisher = take_part(rest);
    const auto epoch = number_of(take_part(rest), 0, kMax32);
    const bool has_channel = rest.find('-') != rest.npos;
    const auto sequence = number_of(take_part(rest), 1, std::numeric_limits<std::uint64_t>::max());
    const auto channel = has_channel ? number_of(rest, 1, kMax32) : std::optional(std::uint64_t{0});
    if (!is_member_id(publisher) || !epoch || !sequence || !channel ||
        (!has_channel && !rest.empty())) {
        return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not the id of an event", text),
                      "copy it from the event, such as 0123456789abcdef-1-42", field);
    }
    return EventId{std::string(publisher), static_cast<std::uint32_t>(*epoch), *sequence,
                   static_cast<std::uint32_t>(*channel)};
}

}  // namespace grapevine::control
