#pragma once

#include <algorithm>
#include <cmath>
#include <memory>
#include <utility>

#include "base/limits.hpp"
#include "base/size.hpp"
#include "wire/limits.hpp"
#include "wire/native/member_fields.hpp"

// The fields of rumors, events, questions and aggregates: FORMAT.md, 6.5, 6.6, 6.10 to 6.17, 6.22,
// 6.23 and 6.32. See base/fields.hpp.
namespace grapevine::wire {

// -- Rumors --

void fields(auto& coder, Of<Accusation> auto& accusation) {
    coder.fixed("accusation.member", accusation.member);
    coder.require("accusation.member", accusation.member != kNobody);
    coder.fixed("accusation.incarnation", accusation.incarnation);
    coder.fixed("accusation.status", accusation.status);
    coder.require("accusation.status",
                  accusation.status == Status::suspect || accusation.status == Status::dead);
    coder.fixed("accusation.accuser", accusation.accuser);
    coder.require("accusation.accuser", accusation.accuser != kNobody);
    const auto& votes = accusation.votes;
    coder.list("accusation.votes", accusation.votes, kVotesMax, [&](auto& vote) {
        vote_fields(coder, vote, accusation.member, "accusation.vote");
        coder.require("accusation.vote",
                      &*std::ranges::find(votes, vote.voter, &Vote::voter) == &vote);
    });
}

void fields(auto& coder, Of<StateItem> auto& item) {
    coder.varint("state_item.version", item.version);
    coder.sized("state_item.key", item.key, kRecordKeyBytesMax, is_plain_name);
    // 0 is a tombstone, n + 1 a value of n bytes: an empty value is not a deleted one.
    std::uint64_t mark = item.is_tombstone ? 0 : item.value.size() + 1;
    coder.varint("state_item.value", mark, kRecordValueBytesMax + 1);
    coder.store(item.is_tombstone, mark == 0);
    coder.bytes("state_item.value", item.value, mark == 0 ? 0 : to_size(mark - 1));
}

void fields(auto& coder, Of<StateDelta> auto& delta) {
    coder.fixed("state_delta.member", delta.member);
    coder.require("state_delta.member", delta.member != kNobody);
    coder.flag("state_delta.flags", delta.is_reset);
    coder.varint("state_delta.from", delta.from);
    coder.varint("state_delta.to", delta.to);
    coder.require("state_delta.to", delta.from <= delta.to);
    coder.varint("state_delta.collected", delta.collected);
    Version previous = delta.from;
    coder.long_list("state_delta.items", delta.items, kNoCountMax, [&](auto& item) {
        fields(coder, item);
        coder.require("state_item.version", previous < item.version && item.version <= delta.to);
        previous = item.version;
    });
}

/// Passes the records of a packet to its `RecordIntern`. `body` lies in `buffer`.
class SectionReader : public FieldReader {
public:
    SectionReader(ByteView body, const std::shared_ptr<const Bytes>& buffer,
                  native::RecordIntern& records)
        : FieldReader(body), buffer_(buffer), records_(records) {}

    /// All bytes that follow, without a copy.
    Slice rest_slice(std::string_view field) {
        const ByteView view = rest_view(field);
        if (view.empty()) return {};
        return {buffer_, static_cast<std::size_t>(view.data() - buffer_->data()), view.size()};
    }

    void record(SharedRecord& record) {
        const ByteView encoded = sized_view("rumor_push.record", kEncodedRecordBytesMax);
        if (!is_sound()) return;
        auto interned = records_.intern(encoded);
        if (interned) {
            record = *std::move(interned);
            return;
        }
        Error error = interned.error();
        error.detail += position() - static_cast<std::uint32_t>(encoded.size());
        refuse(error);
    }

private:
    const std::shared_ptr<const Bytes>& buffer_;
    native::RecordIntern& records_;
};

inline void fields(SectionReader& reader, SharedRecord& record) {
    reader.record(record);
}
void fields(auto& writer, const SharedRecord& record) {
    writer.sized_fields("rumor_push.record", *record);
}

inline void fields(SectionReader& reader, SharedNotice& shared) {
    Notice notice;
    fields(reader, notice);
    shared = std::make_shared<const Notice>(std::move(notice));
}
void fields(auto& writer, const SharedNotice& notice) {
    fields(writer, *notice);
}

void fields(auto& coder, Of<RumorItem> auto& item) {
    // Alternatives are numbered from 1, in order. Feedback refers to items by position, so an
    // unknown item cannot be skipped.
    auto type = static_cast<std::uint8_t>(item.index() + 1);
    coder.fixed("rumor_push.item", type);
    coder.require("rumor_push.item", type >= 1 && type <= std::variant_size_v<RumorItem>,
                  Error::Code::unsupported);
    coder.choose(item, type - 1U);
    std::visit([&](auto& alternative) { fields(coder, alternative); }, item);
}

void fields(auto& coder, Of<RumorPush> auto& push) {
    coder.fixed("rumor_push.number", push.number);
    coder.rest_list("rumor_push.items", push.items, kRumorsPerPushMax,
                    [&](auto& item) { fields(coder, item); });
    coder.require("rumor_push.items", !push.items.empty());
}

void fields(auto& coder, Of<RumorFeedback> auto& feedback) {
    coder.fixed("rumor_feedback.number", feedback.number);
    coder.fixed("rumor_feedback.known", feedback.known);
}

// -- Events --

inline void payload_fields(SectionReader& reader, Slice& payload) {
    payload = reader.rest_slice("event.payload");
}
void payload_fields(auto& writer, const Slice& payload) {
    writer.rest("event.payload", payload.view());
}

void fields(auto& coder, Of<EventFragment> auto& fragment) {
    constexpr std::uint8_t kHasDependencies = 1;
    constexpr std::uint8_t kIsTraced = 2;
    stream_fields(coder, fragment.stream, "event.stream", "event.publisher");
    coder.varint("event.sequence", fragment.sequence);
    coder.require("event.sequence", fragment.sequence != EventSequence{});
    coder.fixed("event.published_at", fragment.published_at.unix_ms);
    coder.sized("event.topic", fragment.topic, kTopicBytesMax, is_plain_name);
    auto flags = static_cast<std::uint8_t>((fragment.has_dependencies ? kHasDependencies : 0) |
                                           (fragment.is_traced ? kIsTraced : 0));
    coder.fixed("event.flags", flags);
    coder.require("event.flags", flags <= (kHasDependencies | kIsTraced), Error::Code::unsupported);
    coder.store(fragment.has_dependencies, (flags & kHasDependencies) != 0);
    coder.store(fragment.is_traced, (flags & kIsTraced) != 0);
    coder.fixed("event.hops", fragment.hops);
    coder.varint("event.total_bytes", fragment.total_bytes,
                 fragment.has_dependencies ? kEventBytesMax : kEventPayloadBytesMax);
    coder.varint("event.index", fragment.index, kFragmentsMax - 1);
    payload_fields(coder, fragment.payload);
    if (!coder.wants_rules()) return;
    // The count follows from the total, so it is not encoded.
    const std::uint16_t count = fragment_count(fragment.total_bytes);
    coder.store(fragment.count, count);
    coder.require("event.count", fragment.count == count);
    coder.require("event.index", fragment.index < count);
    coder.require("event.payload", fragment.index >= count ||
                                       fragment.payload.size ==
                                           fragment_bytes(fragment.total_bytes, fragment.index));
}

void fields(auto& coder, Of<EventFrontier::Item> auto& item) {
    stream_fields(coder, item.stream, "event_frontier.stream", "event_frontier.publisher");
    coder.varint("event_frontier.lowest", item.lowest);
    coder.varint("event_frontier.highest", item.highest);
    // lowest <= highest + 1, written so that nothing overflows.
    coder.require("event_frontier.lowest", item.lowest != EventSequence{} &&
                                               item.lowest.value() - 1 <= item.highest.value());
}

void fields(auto& coder, Of<EventFrontier> auto& frontier) {
    coder.flag("event_frontier.flags", frontier.wants_reply);
    coder.rest_list("event_frontier.items", frontier.items, kNoCountMax,
                    [&](auto& item) { fields(coder, item); });
}

void fields(auto& coder, Of<EventRequest::Range> auto& range) {
    coder.varint("event_request.first", range.first);
    coder.require("event_request.first", range.first != EventSequence{});
    coder.varint("event_request.last", range.last);
    coder.require("event_request.last", range.first <= range.last);
    coder.varint("event_request.fragment_first", range.fragment_first, kFragmentsMax);
    coder.varint("event_request.fragment_count", range.fragment_count, kFragmentsMax);
    if (range.fragment_count == 0) {
        coder.require("event_request.fragment_first", range.fragment_first == 0);
        return;
    }
    coder.require("event_request.last", range.first == range.last);
    coder.require("event_request.fragment_count",
                  std::size_t{range.fragment_first} + range.fragment_count <= kFragmentsMax,
                  Error::Code::over_limit);
}

void fields(auto& coder, Of<EventRequest> auto& request) {
    stream_fields(coder, request.stream, "event_request.stream", "event_request.publisher");
    coder.rest_list("event_request.ranges", request.ranges, kRequestRangesMax,
                    [&](auto& range) { fields(coder, range); });
    coder.require("event_request.ranges", !request.ranges.empty());
}

void fields(auto& coder, Of<EventLink> auto& link) {
    stream_fields(coder, link.stream, "event_link.stream", "event_link.publisher");
    coder.flag("event_link.flags", link.is_eager);
}

void fields(auto& coder, Of<EventPressure> auto& pressure) {
    stream_fields(coder, pressure.stream, "event_pressure.stream", "event_pressure.publisher");
    coder.fixed("event_pressure.slowest", pressure.slowest);
    coder.require("event_pressure.slowest", pressure.slowest != kNobody);
    coder.varint("event_pressure.backlog", pressure.backlog);
    coder.varint("event_pressure.rate", pressure.rate);
}

void fields(auto& coder, Of<EventFeedback> auto& feedback) {
    coder.rest_list("event_feedback.items", feedback.items, kEventFeedbackMax, [&](auto& item) {
        stream_fields(coder, item.stream, "event_feedback.stream", "event_feedback.publisher");
        coder.varint("event_feedback.sequence", item.sequence);
        coder.require("event_feedback.sequence", item.sequence != EventSequence{});
        coder.flag("event_feedback.flags", item.was_known);
        coder.fixed("event_feedback.counter", item.counter);
    });
    coder.require("event_feedback.items", !feedback.items.empty());
}

void fields(auto& coder, Of<EventPull> auto& pull) {
    coder.fixed("event_pull.events_max", pull.events_max);
}

// -- Questions --

void fields(auto& coder, Of<Question> auto& question) {
    coder.fixed("question.number", question.number);
    coder.fixed("question.kind", question.kind);
    coder.fixed("question.parts", question.parts);
    coder.require("question.parts", question.parts != 0);
    coder.rest("question.body", question.body);
    coder.require("question.body", question.body.size() <= kQuestionBytesMax,
                  Error::Code::over_limit);
}

void fields(auto& coder, Of<AnswerPart> auto& part) {
    coder.fixed("answer_part.number", part.number);
    coder.varint("answer_part.index", part.index, kAnswerPartsMax - 1);
    coder.varint("answer_part.count", part.count, kAnswerPartsMax);
    coder.require("answer_part.index", part.index < part.count);
    coder.rest("answer_part.body", part.body);
    const std::size_t size = part.body.size();
    const bool is_last = part.index + 1 == part.count;
    // An answer has one form: a last part without bytes would be one part too many.
    const bool has_bytes = size > 0 || part.count == 1;
    coder.require("answer_part.body",
                  is_last ? has_bytes && size <= kAnswerPartBytes : size == kAnswerPartBytes);
}

// -- Aggregates --

void fields(auto& coder, Of<AggregateStep> auto& step) {
    const auto is_named = [](auto value, auto last) { return to_bits(value) - 1U < to_bits(last); };
    coder.fixed("aggregate.starter", step.starter);
    coder.require("aggregate.starter", step.starter != kNobody);
    coder.fixed("aggregate.run", step.run);
    coder.fixed("aggregate.method", step.method);
    coder.require("aggregate.method", is_named(step.method, AggregateStep::Method::extrema));
    coder.fixed("aggregate.of", step.of);
    coder.require("aggregate.of", is_named(step.of, AggregateStep::Of::min));
    coder.sized("aggregate.key", step.key, kRecordKeyBytesMax, is_plain);
    coder.fixed("aggregate.rounds", step.rounds);
    coder.require("aggregate.rounds", step.rounds >= 1);
    coder.require("aggregate.rounds", step.rounds <= kAggregateRoundsMax, Error::Code::over_limit);
    coder.fixed("aggregate.round", step.round);
    coder.require("aggregate.round", step.round <= step.rounds);
    coder.fixed("aggregate.part", step.part);
    coder.require("aggregate.part", is_named(step.part, AggregateStep::Part::reply));
    coder.varint("aggregate.sequence", step.sequence);
    coder.list("aggregate.values", step.values, kAggregateValuesMax, [&](auto& value) {
        coder.fixed("aggregate.value", value);
        coder.require("aggregate.value", std::isfinite(value));
    });
    MemberId previous = kNobody;
    coder.list("aggregate.instances", step.instances, kAggregateInstancesMax, [&](auto& instance) {
        coder.fixed("aggregate.instance", instance.starter);
        coder.fixed("aggregate.instance", instance.amount);
        coder.require("aggregate.instance",
                      previous < instance.starter && std::isfinite(instance.amount));
        previous = instance.starter;
    });
    if (!coder.has_rest(!step.minima.empty())) return;
    coder.store(step.minima, std::vector<float>(kAggregateMinima));
    coder.require("aggregate.minima", step.minima.size() == kAggregateMinima &&
                                          step.values.empty() && step.instances.empty());
    for (auto& minimum : step.minima) {
        coder.fixed("aggregate.minimum", minimum);
        // False for NaN.
        coder.require("aggregate.minimum", minimum >= 0 && !std::signbit(minimum));
    }
}

}  // namespace grapevine::wire
