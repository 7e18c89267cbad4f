#include "protocol/events/event_pool.hpp"

#include <utility>

namespace grapevine::protocol {

std::shared_ptr<Event> EventPool::make(ByteView payload) {
    Blank blank = take();
    // The retention counts sizes, so a payload must not keep much more memory than it needs.
    constexpr std::size_t kSlackBytes = 64;
    if (blank.payload.capacity() > payload.size() + payload.size() / 4 + kSlackBytes)
        blank.payload = Bytes();
    blank.payload.assign(payload.begin(), payload.end());
    return std::move(blank.event);
}

std::shared_ptr<Event> EventPool::make(Bytes&& payload) {
    Blank blank = take();
    blank.payload = std::move(payload);
    return std::move(blank.event);
}

EventPool::Blank EventPool::take() {
    std::shared_ptr<Event> event;
    if (spares_.empty()) {
        event = std::make_shared<Event>();
        event->payload = std::make_shared<Bytes>();
    } else {
        event = std::move(spares_.back());
        spares_.pop_back();
        event->topic.clear();
        *event = Event{.topic = std::move(event->topic), .payload = std::move(event->payload)};
    }
    Bytes& payload = *std::const_pointer_cast<Bytes>(event->payload);
    return {std::move(event), payload};
}

void EventPool::give_back(SharedEvent event) {
    const bool is_unused = event.use_count() == 1 && event->payload.use_count() == 1;
    if (!is_unused || event->payload->size() > kReusedBytesMax || spares_.size() == kSparesMax)
        return;
    spares_.push_back(std::const_pointer_cast<Event>(std::move(event)));
}

}  // namespace grapevine::protocol
