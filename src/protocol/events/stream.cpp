#include "protocol/events/stream.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/events/causal.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

/// The event of this fragment as a batch, with a payload of zeros.
Bytes blank_entry(const wire::EventFragment& fragment) {
    const std::size_t size = BatchEntry::kHeadBytes + fragment.topic.size() + fragment.total_bytes;
    Bytes bytes;
    bytes.reserve(size);
    append_batch_head(bytes, fragment.topic, fragment.total_bytes);
    bytes.resize(size);
    return bytes;
}

}  // namespace

std::uint8_t hops_after(std::uint8_t hops) {
    constexpr std::uint8_t kHopsMax = 255;
    return hops == kHopsMax ? hops : static_cast<std::uint8_t>(hops + 1);
}

Stream::Stream(wire::StreamId id, std::uint64_t first, Start start)
    : id_(id),
      next_(first),
      lost_to_(first - 1),
      known_(first - 1),
      run_first_(first),
      is_untold_(start == Start::untold) {
    assert(first > 0);
}

EventSequence Stream::append(std::uint32_t count) {
    assert(!is_behind() && next_ == head());
    known_ = next_ + count - 1;
    is_untold_ = false;
    return EventSequence{std::exchange(next_, known_ + 1)};
}

bool Stream::learn(std::uint64_t sequence) {
    if (sequence > head() && sequence - head() > kSequenceAheadMax) return false;
    known_ = std::max(known_, sequence);
    return true;
}

Stream::Verdict Stream::accept(const wire::EventFragment& fragment, MemberId pushed_by, Load& load,
                               EventPool& pool, Completed& completed) {
    const std::uint64_t sequence = fragment.sequence.value();
    if (sequence < head() || waiting_.contains(sequence)) return Verdict::duplicate;
    assert(sequence <= known_);
    if (fragment.count > 1) return accept_part(fragment, pushed_by, load, pool, completed);
    if (assemblies_.contains(sequence)) return Verdict::conflict;
    if (!has_room(fragment, load)) return Verdict::full;
    completed = {
        keep(fragment, pool.make({fragment.topic, fragment.payload.view()}), fragment.hops, load),
        pushed_by};
    return Verdict::complete;
}

bool Stream::has_room(const wire::EventFragment& fragment, const Load& load) const {
    const bool is_head = fragment.sequence.value() == head();
    // Half of the room is reserved for heads. Otherwise events that wait for a head could take the
    // space that the head needs.
    const std::size_t room = is_head ? kAssemblyBytesMax : kAssemblyBytesMax / 2;
    if (fragment.count > 1 && load.assembly_bytes + assembly_cost(fragment.total_bytes) > room)
        return false;
    return is_head || load.waiting_bytes + fragment.total_bytes <= kWaitingBytesMax;
}

Stream::Verdict Stream::accept_part(const wire::EventFragment& fragment, MemberId pushed_by,
                                    Load& load, EventPool& pool, Completed& completed) {
    const std::uint64_t sequence = fragment.sequence.value();
    auto found = assemblies_.find(sequence);
    if (found == assemblies_.end()) {
        if (!has_room(fragment, load)) return Verdict::full;
        load.assembly_bytes += assembly_cost(fragment.total_bytes);
        Assembly assembly{fragment.published_at,
                          fragment.topic,
                          blank_entry(fragment),
                          std::vector<bool>(fragment.count),
                          0,
                          kNobody,
                          fragment.hops,
                          fragment.has_dependencies,
                          fragment.is_traced};
        found = assemblies_.emplace(sequence, std::move(assembly)).first;
    }
    Assembly& assembly = found->second;
    const std::size_t head_bytes = BatchEntry::kHeadBytes + assembly.topic.size();
    if (assembly.bytes.size() != head_bytes + fragment.total_bytes ||
        assembly.topic != fragment.topic || assembly.published_at != fragment.published_at ||
        assembly.has_dependencies != fragment.has_dependencies ||
        assembly.is_traced != fragment.is_traced) {
        return Verdict::conflict;
    }
    if (assembly.has[fragment.index]) return Verdict::duplicate;
    if (pushed_by != kNobody) {
        assembly.pushed_by = pushed_by;
        assembly.hops = fragment.hops;
    }
    assembly.has[fragment.index] = true;
    ++assembly.has_count;
    // The std::ranges::copy of g++ 12 would copy byte by byte here.
    std::copy_n(fragment.payload.view().data(), fragment.payload.size,
                assembly.bytes.data() + head_bytes + fragment.index * kFragmentBytesMax);
    if (assembly.has_count < assembly.has.size()) return Verdict::partial;

    completed.pushed_by = assembly.pushed_by;
    completed.run = keep(fragment, pool.make(std::move(assembly.bytes), 1), assembly.hops, load);
    assemblies_.erase(found);
    load.assembly_bytes -= assembly_cost(fragment.total_bytes);
    return Verdict::complete;
}

std::shared_ptr<Run> Stream::keep(const wire::EventFragment& fragment, std::shared_ptr<Run> run,
                                  std::uint8_t sender_hops, Load& load) {
    if (GV_MUTANT(mix_up_payloads) && fragment.sequence.value() % 4 == 0) {
        const ByteView payload = run->entries.front().payload;
        Bytes mixed_up(payload.begin(), payload.end());
        mixed_up.push_back(0);
        run->entries = SharedBatch::of({fragment.topic, mixed_up});
    }
    run->stream = id_;
    run->sequence = fragment.sequence;
    run->published_at = fragment.published_at;
    run->has_dependencies = fragment.has_dependencies;
    run->is_traced = fragment.is_traced;
    run->hops = hops_after(sender_hops);
    read_dependencies(*run);
    add_waiting(run, load);
    return run;
}

void Stream::accept(SharedRun run, Load& load) {
    assert(run->sequence.value() == head() && run->last().value() <= hole_end());
    drop_assemblies(run->last().value(), load);
    add_waiting(std::move(run), load);
}

void Stream::add_waiting(SharedRun run, Load& load) {
    const std::uint64_t sequence = run->sequence.value();
    load.waiting_bytes += cost_of(*run);
    if (spare_.empty()) {
        waiting_.emplace(sequence, std::move(run));
        return;
    }
    spare_.key() = sequence;
    spare_.mapped() = std::move(run);
    waiting_.insert(std::move(spare_));
}

void Stream::give_up(std::uint64_t last, Load& load) {
    assert(is_behind() && last >= head() && last <= hole_end());
    lost_to_ = last;
    drop_assemblies(last, load);
}

void Stream::drop_assemblies(std::uint64_t last, Load& load) {
    const auto end = assemblies_.upper_bound(last);
    for (auto each = assemblies_.begin(); each != end; ++each) {
        const Assembly& assembly = each->second;
        load.assembly_bytes -=
            assembly_cost(assembly.bytes.size() - BatchEntry::kHeadBytes - assembly.topic.size());
    }
    assemblies_.erase(assemblies_.begin(), end);
}

std::optional<Stream::Ready> Stream::take(Load& load) {
    const auto first = waiting_.begin();
    const bool is_ready = has_head() || (!waiting_.empty() && GV_MUTANT(deliver_out_of_order));
    if (lost_to_ >= next_ && (is_ready || lost_to_ >= known_)) {
        const Lost lost{next_, lost_to_};
        next_ = lost_to_ + 1;
        run_first_ = next_;
        if (!is_untold_) return lost;
    }
    if (!is_ready) return std::nullopt;
    SharedRun run = std::move(first->second);
    load.waiting_bytes -= cost_of(*run);
    spare_ = waiting_.extract(first);
    next_ += run->entries.count;
    is_untold_ = false;
    return run;
}

void Stream::withdrawn(std::uint64_t sequence) {
    // Events are withdrawn in the order of arrival, which can differ from that of the stream.
    // Events below a withdrawn one are still sent on request, but no longer offered.
    run_first_ = std::max(run_first_, sequence + 1);
}

void Stream::release(Load& load) {
    drop_assemblies(UINT64_MAX, load);
    for (const auto& [sequence, event] : waiting_) load.waiting_bytes -= cost_of(*event);
    waiting_.clear();
}

std::uint64_t Stream::hole_end() const {
    assert(is_behind());
    return waiting_.empty() ? known_ : waiting_.begin()->first - 1;
}

std::vector<Part> Stream::missing(std::uint64_t last, std::size_t max,
                                  const std::map<Part, Instant>& skip) const {
    std::vector<Part> parts;
    auto waiting = waiting_.begin();
    auto assembly = assemblies_.begin();
    last = std::min(last, known_);
    for (std::uint64_t sequence = head(); sequence <= last && parts.size() < max; ++sequence) {
        if (waiting != waiting_.end() && waiting->first == sequence) {
            ++waiting;
            continue;
        }
        if (assembly == assemblies_.end() || assembly->first != sequence) {
            if (!skip.contains({sequence, 0})) parts.push_back({sequence, 0});
            continue;
        }
        const std::vector<bool>& has = assembly->second.has;
        for (std::size_t index = 0; index < has.size() && parts.size() < max; ++index) {
            const Part part{sequence, static_cast<std::uint16_t>(index)};
            if (!has[index] && !skip.contains(part)) parts.push_back(part);
        }
        ++assembly;
    }
    return parts;
}

void Stream::check_invariants() const {
    assert(next_ > 0 && known_ + 1 >= next_ && lost_to_ <= std::max(known_, next_ - 1));
    assert(lowest() <= next_);
    assert(waiting_.empty() || waiting_.begin()->first >= head());
    assert(waiting_.empty() || waiting_.rbegin()->first <= known_);
    assert(assemblies_.empty() || assemblies_.begin()->first >= head());
    for (const auto& [sequence, assembly] : assemblies_) {
        assert(!waiting_.contains(sequence));
        assert(assembly.has_count > 0 && assembly.has_count < assembly.has.size());
    }
}

}  // namespace grapevine::protocol
