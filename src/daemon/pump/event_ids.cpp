#include "daemon/pump/event_ids.hpp"

#include "base/text.hpp"
#include "daemon/pump/views.hpp"

namespace grapevine::daemon {

control::EventId id_of(const protocol::EventKey& key) {
    return {id_text(key.stream.publisher), key.stream.epoch.value(), key.sequence.value(),
            key.stream.channel};
}

Outcome<protocol::EventKey> event_key_of(const control::EventId& id) {
    const auto member = parse_number<std::uint64_t>(id.publisher, 16).value_or(0);
    if (member == 0 || id.sequence == 0) {
        return refuse(Refusal::Code::invalid, "there can be no event with this id",
                      "copy it from the answer to publishing the event", "event");
    }
    return protocol::EventKey{{MemberId(member), Epoch(id.epoch), id.channel},
                              EventSequence(id.sequence)};
}

}  // namespace grapevine::daemon
