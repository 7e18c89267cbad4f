#include "daemon/gossiperl/passed_events.hpp"

#include <algorithm>
#include <cstdint>
#include <fmt/core.h>
#include <sstream>

namespace grapevine::daemon {

std::optional<PassedEvents> PassedEvents::parse(std::string_view text) {
    std::istringstream numbers{std::string(text)};
    PassedEvents read(WallTime{});
    numbers >> read.since_.unix_ms;
    while (numbers.good() && read.streams_.size() < kPassedStreamsMax) {
        MemberId::rep publisher = 0;
        Epoch::rep epoch = 0;
        std::uint32_t channel = 0;
        EventSequence::rep sequence = 0;
        WallTime published_at;
        numbers >> publisher >> epoch >> channel >> sequence >> published_at.unix_ms;
        read.streams_[{MemberId(publisher), Epoch(epoch), channel}] = {EventSequence(sequence),
                                                                       published_at};
    }
    if (numbers.fail() || !numbers.eof()) return std::nullopt;
    return read;
}

bool PassedEvents::pass(const protocol::Event& event) {
    if (streams_.size() == kPassedStreamsMax && !streams_.contains(event.stream)) {
        const auto oldest = std::ranges::min_element(
            streams_, {}, [](const auto& entry) { return entry.second.published_at; });
        since_ = std::max(since_, WallTime{oldest->second.published_at.unix_ms + 1});
        streams_.erase(oldest);
    }
    Last& last = streams_[event.stream];
    if (event.sequence <= last.sequence) return false;
    last = {event.sequence, event.published_at};
    return true;
}

std::string PassedEvents::to_text() const {
    std::string text = std::to_string(since_.unix_ms);
    for (const auto& [stream, last] : streams_) {
        text += fmt::format(" {} {} {} {} {}", stream.publisher.value(), stream.epoch.value(),
                            stream.channel, last.sequence.value(), last.published_at.unix_ms);
    }
    return text;
}

}  // namespace grapevine::daemon
