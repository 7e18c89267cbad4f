#include "protocol/events/event_pool.hpp"

#include <utility>

namespace grapevine::protocol {

std::shared_ptr<Run> EventPool::make(const BatchEntry& entry) {
    Blank blank = take();
    // The retention counts sizes, so a run must not keep much more memory than it needs.
    constexpr std::size_t kSlackBytes = 64;
    if (blank.entries.capacity() > entry.size() + entry.size() / 4 + kSlackBytes)
        blank.entries = Bytes();
    blank.entries.clear();
    blank.entries.reserve(entry.size());
    append_batch_entry(blank.entries, entry);
    return std::move(blank.run);
}

std::shared_ptr<Run> EventPool::make(Bytes&& entries, std::uint32_t count) {
    Blank blank = take();
    blank.entries = std::move(entries);
    blank.run->entries.count = count;
    return std::move(blank.run);
}

EventPool::Blank EventPool::take() {
    std::shared_ptr<Run> run;
    if (spares_.empty()) {
        run = std::make_shared<Run>();
        run->entries.bytes = std::make_shared<Bytes>();
    } else {
        run = std::move(spares_.back());
        spares_.pop_back();
        *run = Run{.entries = {std::move(run->entries.bytes)}};
    }
    Bytes& entries = *std::const_pointer_cast<Bytes>(run->entries.bytes);
    return {std::move(run), entries};
}

void EventPool::give_back(SharedRun run) {
    const bool is_unused = run.use_count() == 1 && run->entries.bytes.use_count() == 1;
    if (!is_unused || run->entries.view().size() > kReusedBytesMax || spares_.size() == kSparesMax)
        return;
    spares_.push_back(std::const_pointer_cast<Run>(std::move(run)));
}

}  // namespace grapevine::protocol
