#include "admission/comparison.hpp"

#include <array>

namespace grapevine::admission {
namespace {

/// A part with so few slots is sent whole: their rulings fill one datagram.
constexpr std::size_t kWholePartSlots = 6;

template <typename Visit>
void visit_range(const Marks& marks, Range range, Visit visit) {
    for (auto each = marks.all().lower_bound(range.first);
         each != marks.all().end() && each->first <= range.last(); ++each)
        visit(static_cast<std::size_t>((each->first >> range.part_bits()) % Range::kParts), *each);
}

}  // namespace

void Marks::set(std::uint64_t slot, std::uint64_t mark) {
    sum_ += mark - at(slot);
    if (mark == 0) {
        marks_.erase(slot);
    } else {
        marks_[slot] = mark;
    }
}

std::uint64_t Marks::at(std::uint64_t slot) const {
    const auto found = marks_.find(slot);
    return found == marks_.end() ? 0 : found->second;
}

std::vector<std::uint64_t> Comparison::take(Instant now, const Message& message, Messages& answer) {
    if (const auto* const theirs = std::get_if<Sums>(&message)) return repair(now, *theirs, answer);
    if (const auto* const range = std::get_if<Range>(&message))
        answer.emplace_back(sums_of(*range));
    if (const auto* const theirs = std::get_if<Fingerprint>(&message);
        theirs != nullptr && theirs->sum != marks_.sum() && now >= next_) {
        next_ = now + kPause;
        answer.emplace_back(sums_of({}));
    }
    return {};
}

Sums Comparison::sums_of(Range range) const {
    Sums sums{range};
    visit_range(marks_, range,
                [&](std::size_t part, const auto& held) { sums.parts.at(part) += held.second; });
    return sums;
}

std::vector<std::uint64_t> Comparison::repair(Instant now, const Sums& theirs, Messages& answer) {
    const Range range = theirs.range;
    const Sums ours = sums_of(range);
    std::array<std::vector<std::uint64_t>, Range::kParts> differing;
    visit_range(marks_, range, [&](std::size_t part, const auto& held) {
        if (ours.parts.at(part) != theirs.parts.at(part)) differing.at(part).push_back(held.first);
    });
    std::vector<std::uint64_t> slots;
    for (std::size_t part = 0; part < Range::kParts; ++part) {
        const bool lacks_all = theirs.parts.at(part) == 0;
        if (lacks_all || differing.at(part).size() <= kWholePartSlots ||
            range.depth == Range::kDepthMax) {
            for (const std::uint64_t slot : differing.at(part)) {
                if (!budget_.take(now)) return slots;
                slots.push_back(slot);
            }
        } else if (budget_.take(now)) {
            answer.emplace_back(Range{static_cast<std::uint8_t>(range.depth + 1),
                                      range.first | std::uint64_t{part} << range.part_bits()});
        }
    }
    return slots;
}

}  // namespace grapevine::admission
