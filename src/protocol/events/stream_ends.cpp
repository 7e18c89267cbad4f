#include "protocol/events/stream_ends.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <utility>

#include "base/text.hpp"
#include "protocol/events/age.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {
namespace {

/// The ages in a record do not grow by themselves, so it is written again when its newest end has
/// reached these. A subscriber that begins before its daemon has any record gets no notice of an
/// end that is older than its wait. The first covers a usual boot, and the second the retention.
constexpr std::array<Duration, 2> kAnnouncedAges{std::chrono::seconds(10), std::chrono::minutes(5)};

std::string_view take_word(std::string_view& text) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    return word;
}

void add_end(std::vector<StreamEnd>& ends, const StreamEnd& end) {
    if (ends.size() == kStreamEndsMax) ends.erase(ends.begin());
    ends.push_back(end);
}

std::string text_of_ends(Instant now, MemberId publisher, const std::vector<StreamEnd>& ends) {
    std::string text = fmt::format("{:016x}", publisher.value());
    for (const StreamEnd& end : ends) {
        text += fmt::format(" {} {} {}", end.epoch.value(), end.last.value_or(0),
                            age_ms_of(now, end.existed_at));
    }
    return text;
}

}  // namespace

std::vector<StreamEnd> parse_stream_ends(Instant now, MemberId publisher, std::string_view text) {
    if (parse_number<MemberId::rep>(take_word(text), 16) != publisher.value()) return {};
    std::vector<StreamEnd> ends;
    while (!text.empty()) {
        const auto epoch = parse_number<Epoch::rep>(take_word(text));
        const auto last = parse_number<std::uint64_t>(take_word(text));
        const auto age_ms = parse_number<std::uint32_t>(take_word(text));
        if (!epoch || !last || !age_ms) return {};
        add_end(ends, {Epoch(*epoch), *last > 0 ? last : std::nullopt,
                       now - std::chrono::milliseconds(*age_ms)});
    }
    return ends;
}

void OwnStreams::restore(Instant now, std::string_view stored) {
    earlier_ = parse_stream_ends(now, self_, stored);
    announce_at_ = earlier_.empty() ? kNever : now;
}

bool OwnStreams::published(Instant now, Epoch epoch, EventSequence sequence) {
    present_ = {epoch, sequence.value(), now};
    return !std::exchange(is_open_, true);
}

void OwnStreams::supersede() {
    if (!present_) return;
    add_end(earlier_, *present_);
    announce_at_ = present_->existed_at;
    present_.reset();
    is_open_ = false;
}

std::string OwnStreams::to_store(Instant now) const {
    std::vector<StreamEnd> ends = earlier_;
    if (present_)
        add_end(ends, is_open_ ? StreamEnd{present_->epoch, std::nullopt, now} : *present_);
    return text_of_ends(now, self_, ends);
}

std::optional<std::string> OwnStreams::take_announcement(Instant now) {
    if (now < announce_at_) return std::nullopt;
    const Instant newest = earlier_.back().existed_at;
    const auto age = std::ranges::upper_bound(kAnnouncedAges, now - newest);
    announce_at_ = age == kAnnouncedAges.end() ? kNever : newest + *age;
    return text_of_ends(now, self_, earlier_);
}

}  // namespace grapevine::protocol
