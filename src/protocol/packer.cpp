#include "protocol/packer.hpp"

#include <algorithm>
#include <cassert>

#include "wire/limits.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {

Packer::Waiting& Packer::waiting_for(MemberId to) {
    const auto found = std::ranges::find(waiting_, to, &Waiting::to);
    if (found != waiting_.end()) return *found;
    waiting_.push_back({to, {}, {}, {}, packets_.take()});
    return waiting_.back();
}

void Packer::flush(Instant now, const Sink& sink) {
    for (Waiting& waiting : waiting_) {
        add_coordinate(now, waiting);
        pack(waiting, sink);
    }
    waiting_.clear();
}

void Packer::add_coordinate(Instant now, Waiting& waiting) {
    const bool has_ack = std::ranges::any_of(waiting.probes, [](const wire::Section& section) {
        return std::holds_alternative<wire::Ack>(section);
    });
    if (!has_ack) return;
    // Before the ack, so that the peer has the coordinate when it handles the ack.
    if (const auto place = coordinates_.to_tell(now, waiting.to)) {
        waiting.probes.insert(waiting.probes.begin(), *place);
    }
}

void Packer::pack(Waiting& waiting, const Sink& sink) {
    wire::Packet packet;
    std::size_t room = kBudget;
    std::size_t section_count = 0;
    const auto emit = [&] {
        if (packet.empty()) return;
        sink(Send{waiting.to, std::move(packet)});
        packet.clear();
        room = kBudget;
        section_count = 0;
    };
    const auto put = [&](wire::Section&& section) {
        const std::size_t size = wire::encoded_size(section);
        assert(size <= kBudget);
        const std::size_t count = wire::age_after(section) > 0 ? 2 : 1;
        // One section less than the maximum, because the overlay may add one of its own.
        if (size > room || section_count + count >= kSectionsMax) emit();
        if (packet.empty()) {
            packet = packets_.take();
            packet.reserve(std::min(waiting.sections.size(), kBudget / size));
        }
        room -= size;
        section_count += count;
        packet.push_back(std::move(section));
    };

    for (wire::Section& probe : waiting.probes) put(std::move(probe));

    const auto put_items = [&](std::vector<wire::RumorItem>& items, std::uint32_t number) {
        wire::RumorPush push{number, {}};
        std::size_t bytes = wire::kSectionFrameBytesMax;
        for (wire::RumorItem& item : items) {
            const std::size_t size = wire::encoded_size(item);
            if (bytes + size > room || push.items.size() == wire::kRumorsPerPushMax) {
                if (!push.items.empty()) put(std::move(push));
                emit();
                push = {number, {}};
                bytes = wire::kSectionFrameBytesMax;
            }
            bytes += size;
            push.items.push_back(std::move(item));
        }
        if (!push.items.empty()) put(std::move(push));
    };
    put_items(waiting.items, wire::kToldDirectly);
    put_items(waiting.repairs, wire::kToldOnRequest);

    if (auto push = rumors_.fill(waiting.to, room)) put(std::move(*push));
    for (wire::Section& section : waiting.sections) put(std::move(section));
    emit();
    packets_.give_back(std::move(waiting.sections));
}

}  // namespace grapevine::protocol
