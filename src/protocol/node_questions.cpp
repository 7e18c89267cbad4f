// Questions to other members, theirs to us, and estimates. See query/gather.hpp.

#include <cmath>

#include "base/overloaded.hpp"
#include "base/text.hpp"
#include "protocol/node.hpp"
#include "protocol/traces/trace_bodies.hpp"

namespace grapevine::protocol {

Outcome<std::uint64_t> Node::ask(Instant now, const std::vector<MemberId>& targets,
                                 QuestionKind kind, Bytes body, Duration patience,
                                 Gather::Telling telling) {
    const auto number = gather_.ask(now, targets, kind, std::move(body), now + patience, telling);
    if (number) {
        // Nothing can be sent to members that are gone, so they are reported as silent without a
        // wait for an answer.
        for (const MemberId member : targets) {
            if (member != membership_.self() && !membership_.is_peer(member)) {
                gather_.peer_left(now, member);
            }
        }
    }
    finish(now);
    return number;
}

bool Node::settle_questions(Instant now) {
    bool is_busy = drain(
        gather_, Overloaded{
                     [&](Gather::Send& send) { post_to_peer(send.to, std::move(send.section)); },
                     [&](Gather::Asked& asked) { answer(now, asked); },
                     [&](Gather::Answered& answered) { outbox_.push(std::move(answered)); },
                     [&](Gather::Gathered& gathered) {
                         if (take_fetched(now, gathered) || clock_.handle(now, gathered)) return;
                         learn_from(now, gathered);
                         outbox_.push(std::move(gathered));
                     },
                 });
    is_busy |= pay_reach_debts(now);
    return is_busy;
}

/// Does not answer unknown kinds of questions, or questions that cannot be decoded.
void Node::answer(Instant now, Gather::Asked& asked) {
    switch (static_cast<QuestionKind>(asked.kind)) {
        case QuestionKind::reachability:
            asked_reachability(now, asked);
            break;
        case QuestionKind::state_cell:
            gather_.answer(now, asked.from, asked.number, state_.answer_fetch(asked.body));
            break;
        case QuestionKind::trace:
            // In an overload, a question can have waited so long that its clock seems to be behind.
            if (slowdown_ == 1) clock_.hear(now, asked);
            if (auto body = answer_trace(now, asked.body)) {
                gather_.answer(now, asked.from, asked.number, std::move(*body));
            }
            break;
        case QuestionKind::query:
        case QuestionKind::zone_offer:
        case QuestionKind::zone_rows:
            outbox_.push(std::move(asked));
            break;
    }
}

std::optional<Bytes> Node::answer_trace(Instant now, ByteView question) const {
    const auto event = decode_trace_question(question);
    if (!event) return std::nullopt;
    const auto microseconds = [](Duration duration) {
        return std::chrono::duration_cast<std::chrono::microseconds>(duration).count();
    };
    TraceAnswer answer;
    if (clock_.zero_us() != 0)
        answer.wall_us = clock_.zero_us() + microseconds(now.time_since_epoch());
    const Events* bus = bus_.find(event->stream.channel);
    if (bus == nullptr) return encode_trace_answer(answer);
    answer.has_event = bus->retains(*event);
    if (const TraceNote* note = bus->traces().find(now, *event)) {
        answer.has_event = true;
        answer.note =
            TraceAnswer::Note{note->from, note->hops, note->repair, note->duplicates,
                              static_cast<std::uint64_t>(microseconds(now - note->learned_at))};
    }
    return encode_trace_answer(answer);
}

bool Node::settle_aggregates() {
    return drain(aggregates_,
                 Overloaded{
                     [&](Aggregates::Send& send) { post_to_peer(send.to, std::move(send.step)); },
                     [&](const Aggregates::Estimate& told) { outbox_.push(told); },
                 });
}

/// The value of this key in our own record, if it is only a number.
std::optional<double> Node::own_number(std::string_view key) const {
    const std::string* text = records_.value(membership_.self(), key);
    const auto number = text == nullptr ? std::nullopt : parse_number<double>(*text);
    return number && std::isfinite(*number) ? number : std::nullopt;
}

}  // namespace grapevine::protocol
