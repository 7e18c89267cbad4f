// Sends the events of `Events` to the members that the `Spreader` chooses. See events.hpp.

#include <utility>

#include "base/overloaded.hpp"
#include "protocol/events/events.hpp"
#include "protocol/limits.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {

void Events::spread(Instant now, Duration gather) {
    drain(*spreader_,
          Overloaded{
              [&](const Spreader::Push& push) { this->push(now, gather, push); },
              [this](const Spreader::Announce& news) { announce(news.to, news.streams); },
              [this](Spreader::Tell& word) { tell(word.to, std::move(word.section)); },
          });
}

void Events::push(Instant now, Duration gather, const Spreader::Push& events) {
    if (is_fed_by_us(events.to, events.event.stream)) return;
    if (gather > Duration::zero() && gathered_count_ < kGatheredMax) {
        if (gathered_.empty()) gathered_at_ = now + gather;
        gathered_[events.to].push_back(events);
        ++gathered_count_;
        return;
    }
    push_now(events);
}

void Events::push_gathered() {
    for (const auto& [to, pushes] : gathered_) {
        for (const Spreader::Push& events : pushes) push_now(events);
    }
    gathered_.clear();
    gathered_count_ = 0;
    gathered_at_ = kNever;
}

void Events::push_now(const Spreader::Push& events) {
    const Run* const run = retention_.find(events.event);
    if (run == nullptr) return;
    EventSequence sequence = events.event.sequence;
    ByteView rest = run->entries.view_from(run->index_of(sequence));
    for (std::uint32_t index = 0; index < events.count && !rest.empty(); ++index) {
        const BatchEntry entry = pop_entry(rest);
        const std::uint16_t count = fragment_count_of(entry.payload.size());
        std::size_t left = count > kEagerFragmentsMax ? 1 : count;
        counters_.pushed += left;
        send_parts(events.to, *run, sequence, entry, 0, count, left);
        sequence = sequence.next();
    }
}

void Events::announce(MemberId to, const std::vector<wire::StreamId>& streams) {
    wire::EventFrontier frontier;
    frontier.items.reserve(streams.size());
    std::size_t bytes = 0;
    for (const wire::StreamId& stream : streams) {
        const Flow* flow = find(stream);
        if (flow == nullptr) continue;
        const Frontier item = frontier_of(*flow);
        const std::size_t size = wire::encoded_size(item);
        if (bytes + size > kFrontierPageBytes) {
            outbox_.push(Send{to, std::exchange(frontier, {})});
            bytes = 0;
        }
        bytes += size;
        ++counters_.announced;
        frontier.items.push_back(item);
    }
    if (!frontier.items.empty()) outbox_.push(Send{to, std::move(frontier)});
}

void Events::tell(MemberId to, wire::Section section) {
    if (const auto* link = std::get_if<wire::EventLink>(&section)) {
        ++(link->is_eager ? counters_.grafted : counters_.pruned);
    }
    outbox_.push(Send{to, std::move(section)});
}

}  // namespace grapevine::protocol
