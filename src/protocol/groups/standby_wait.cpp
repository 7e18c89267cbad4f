#include "protocol/groups/standby_wait.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"

namespace grapevine::protocol {

void StandbyWait::handle(const wire::JobStored& confirmation) {
    if (confirmation.stream == stream_ && waiting_from_ >= confirmation.first)
        confirmed_to_ = std::max(confirmed_to_, confirmation.last);
}

void StandbyWait::settle() {
    const JobSettings& settings = context_.disk.settings();
    if (!settings.is_ephemeral || settings.ack != JobSettings::Ack::disk) return;
    const wire::StreamId current{context_.membership.self(), context_.bus.epoch()};
    if (std::exchange(stream_, current) != current) confirmed_to_ = asked_to_ = 0;
    waiting_from_ = 0;
    const GroupStream* const stream = streams_.find(stream_);
    if (stream == nullptr) return;
    const JobStream::Range known = stream->state.known();
    const std::uint64_t first =
        stream->state.unfinished_from(std::max(confirmed_to_ + 1, known.first));
    if (first > known.last) return;
    const MemberId standby = context_.standbys.first_alive();
    if (standby == kNobody || GV_MUTANT(accept_without_standby)) {
        confirmed_to_ = known.last;
        return;
    }
    waiting_from_ = first;
    if (std::exchange(standby_, standby) == standby && asked_to_ == known.last) return;
    asked_to_ = known.last;
    context_.packer.add(standby, wire::JobStored{terms_.id, stream_, first, known.last, true});
}

bool StandbyWait::is_over(const EventKey& event) const {
    return waiting_from_ == 0 || event.stream != stream_ || event.sequence.value() < waiting_from_;
}

}  // namespace grapevine::protocol
