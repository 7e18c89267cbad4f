#include "protocol/broadcast/mongering.hpp"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

MongeringSemantics semantics_of(Mongering::Rounds rounds) {
    return rounds == Mongering::Rounds::own ? MongeringSemantics::in_use()
                                            : MongeringSemantics::table_1();
}

}  // namespace

Mongering::Mongering(const MongeringConfig& config, const Peers& peers, std::uint64_t seed,
                     Rounds rounds)
    : config_(config),
      rounds_(rounds),
      rules_(config, semantics_of(rounds)),
      peers_(peers),
      random_(seed) {}

void Mongering::configure(const ProtocolConfig& config) {
    config_ = config.mongering;
    rules_ = MongeringRules(config_, semantics_of(rounds_));
    for (auto position = hot_.begin(); position != hot_.end(); ++position) {
        // Events that have reached the new count are removed at their next useless contact.
        hot_.change(position, [this](Hot& hot) {
            hot.interest.counter = std::min(hot.interest.counter, config_.k);
        });
    }
}

// -- The hot list --------------------------------------------------------------------------------

void Mongering::added(Instant now, const Arrival& arrival) {
    if (arrival.is_repair) return;
    EventKey event = arrival.event;
    for (std::uint32_t index = 0; index < arrival.count; ++index) {
        add_hot(now, event, arrival.from);
        event.sequence = event.sequence.next();
    }
}

void Mongering::add_hot(Instant now, const EventKey& event, MemberId from) {
    assert(!hot_.contains(event));
    if (hot_.size() >= kHotEventsMax) {
        ++counters_.displaced;
        hot_.erase(std::prev(hot_.ranking().end())->second);
    }
    // Members that only pull always have rounds. All others had none while nothing was hot.
    if (hot_.empty() && !asks_when_idle()) {
        next_at_ = rounds_ == Rounds::own ? std::max(next_at_, now) : next_round(now);
    }
    Hot hot;
    hot.order = ++last_order_;
    hot.learned_at = now;
    hot.knowers.add(from);
    hot_.put(event, std::move(hot));
    answer(now, from, event, false, 0);
}

void Mongering::duplicate(Instant now, const Arrival& arrival) {
    const auto found = hot_.find(arrival.event);
    if (found == hot_.end()) {
        answer(now, arrival.from, arrival.event, true, MongeringRules::kIndifferent);
        return;
    }
    Hot& hot = found->second;
    hot.knowers.add(arrival.from);
    const bool was_known = rounds_ == Rounds::own ? rules_.was_known(now - hot.learned_at)
                                                  : !is_of_this_round(now, hot);
    answer(now, arrival.from, arrival.event, was_known, hot.interest.counter);
}

void Mongering::forget(const wire::StreamId& stream) {
    auto hot = hot_.lower_bound(EventKey{stream, EventSequence{}});
    while (hot != hot_.end() && hot->first.stream == stream) hot = hot_.erase(hot);
}

// -- Sending -------------------------------------------------------------------------------------

void Mongering::gossip(Instant now) {
    next_at_ = next_round(now);
    end_round();
    if (hot_.empty() && !asks_when_idle()) return;
    for (const MemberId partner : peers_.pick(random_, rules_.partners())) {
        if (rules_.pushes()) {
            counters_.told += tell(now, partner, Contact::told, kEventsPerContactMax);
        }
        if (rules_.pulls()) {
            outbox_.push(Tell{partner, wire::EventPull{kEventsPerContactMax}});
        }
    }
}

void Mongering::end_round() {
    ++round_;
    answered_.clear();
    for (auto position = hot_.begin(); position != hot_.end();) {
        hot_.change(position, [this](Hot& hot) { rules_.end_round(hot.interest, random_); });
        const Hot& hot = position->second;
        const bool is_unheard = hot.tell_count >= tell_count_max(config_.k, peers_);
        // Without peers, all events are removed.
        if (hot.interest.is_lost || is_unheard || hot.knowers.are_all(peers_, random_)) {
            ++(is_unheard ? counters_.removed_unheard : counters_.removed);
            position = hot_.erase(position);
        } else {
            ++position;
        }
    }
}

std::size_t Mongering::tell(Instant now, MemberId to, Contact contact, std::size_t events_max) {
    const auto is_pending = [&](const Awaited& awaited) {
        return awaited.to == to && awaited.round == round_;
    };
    std::vector<HotList<EventKey, Hot>::Position> chosen;
    for (const auto& [rank, hot] : hot_.ranking()) {
        if (chosen.size() >= events_max) break;
        const Hot& news = hot->second;
        if (rounds_ == Rounds::common && is_of_this_round(now, news)) continue;
        if (news.knowers.contains(to)) continue;
        if (std::ranges::any_of(news.awaited, is_pending)) continue;
        chosen.push_back(hot);
    }
    for (const auto hot : chosen) {
        outbox_.push(Push{to, hot->first});
        hot_.change(hot, [&](Hot& told) {
            ++told.tell_count;
            rules_.sent(told.interest, contact, random_);
        });
        Hot& news = hot->second;
        if (rules_.wants_feedback()) {
            std::erase_if(news.awaited, [&](const Awaited& awaited) { return awaited.to == to; });
            if (news.awaited.size() >= kAnswersAwaitedMax) news.awaited.erase(news.awaited.begin());
            news.awaited.push_back({to, contact, round_});
        }
        if (news.interest.is_lost) {
            ++counters_.removed;
            hot_.erase(hot);
        }
    }
    return chosen.size();
}

void Mongering::give(Instant now, MemberId to, const wire::EventPull& pull) {
    if (hot_.empty()) return;
    if (answered_.size() >= kPullsAnsweredMax || !answered_.insert(to).second)
        return drop_input(counters_.pulls_refused);
    // Our pending answers to this member go into the same packet.
    if (const auto owed = answers_.find(to); owed != answers_.end()) {
        send_answers(to, owed->second);
    }
    counters_.given +=
        tell(now, to, Contact::asked, std::min<std::size_t>(pull.events_max, kEventsPerContactMax));
}

// -- Answers -------------------------------------------------------------------------------------

void Mongering::handle(Instant now, MemberId from, const wire::Section& section) {
    if (const auto* feedback = std::get_if<wire::EventFeedback>(&section)) handle(from, *feedback);
    if (const auto* pull = std::get_if<wire::EventPull>(&section)) give(now, from, *pull);
}

void Mongering::handle(MemberId from, const wire::EventFeedback& feedback) {
    if (!rules_.wants_feedback()) return;
    for (const wire::EventFeedback::Item& item : feedback.items) {
        const auto found = hot_.find({item.stream, item.sequence});
        if (found == hot_.end()) continue;  // We have lost interest meanwhile.
        Hot& hot = found->second;
        const auto awaited = std::ranges::find(hot.awaited, from, &Awaited::to);
        if (awaited == hot.awaited.end()) {
            ++counters_.dropped_unexpected;
            continue;
        }
        ++(item.was_known ? counters_.useless : counters_.useful);
        const Contact contact = awaited->contact;
        hot.awaited.erase(awaited);
        hot_.change(found, [&](Hot& told) {
            told.knowers.add(from);
            rules_.answered(told.interest, contact, item.was_known, item.counter, random_);
        });
        if (hot.interest.is_lost || hot.knowers.are_all(peers_, random_)) {
            ++counters_.removed;
            hot_.erase(found);
        }
    }
}

void Mongering::answer(Instant now, MemberId to, const EventKey& event, bool was_known,
                       std::uint8_t counter) {
    if (!rules_.wants_feedback() || to == kNobody) return;
    std::vector<wire::EventFeedback::Item>& items = answers_[to];
    // Several fragments of an event can be duplicates. One answer is enough.
    const auto is_said = [&](const wire::EventFeedback::Item& item) {
        return item.stream == event.stream && item.sequence == event.sequence;
    };
    if (std::ranges::any_of(items, is_said)) return;
    items.push_back({event.stream, event.sequence, was_known, counter});
    if (items.size() >= kEventFeedbackMax) send_answers(to, items);
    if (answers_at_ == kNever) answers_at_ = now + config_.interval / 8;
}

void Mongering::send_answers(MemberId to, std::vector<wire::EventFeedback::Item>& items) {
    if (!items.empty()) outbox_.push(Tell{to, wire::EventFeedback{std::move(items)}});
    items.clear();
}

// -- Rounds --------------------------------------------------------------------------------------

bool Mongering::asks_when_idle() const {
    return rounds_ == Rounds::own ? rules_.pulls_when_idle() : rules_.pulls();
}

Instant Mongering::round_began(Instant now) const {
    return Instant(now.time_since_epoch() / config_.interval * config_.interval);
}

Instant Mongering::next_round(Instant now) {
    return rounds_ == Rounds::own ? now + rumor_pause(random_, config_.interval)
                                  : round_began(now) + config_.interval;
}

bool Mongering::is_of_this_round(Instant now, const Hot& hot) const {
    return hot.learned_at >= round_began(now);
}

void Mongering::advance(Instant now) {
    if (now >= answers_at_) {
        for (auto& [to, items] : answers_) send_answers(to, items);
        answers_.clear();
        answers_at_ = kNever;
    }
    if (now < next_at_) return;
    if (!hot_.empty() || asks_when_idle()) gossip(now);
}

Instant Mongering::deadline() const {
    const bool is_silent = hot_.empty() && !asks_when_idle();
    return std::min(answers_at_, is_silent ? kNever : next_at_);
}

void Mongering::check_invariants() const {
    assert(hot_.size() <= kHotEventsMax && hot_.ranking().size() == hot_.size());
    for (const auto& [event, hot] : hot_.items()) {
        assert(!hot.interest.is_lost && hot.interest.counter <= config_.k);
        assert(hot.knowers.size() <= kKnowersMax && hot.awaited.size() <= kAnswersAwaitedMax);
        assert(hot.order <= last_order_);
        assert(hot_.ranking().contains(hot.rank()));
    }
    assert(answered_.size() <= kPullsAnsweredMax);
    for (const auto& [to, items] : answers_) assert(items.size() < kEventFeedbackMax);
    assert(answers_.empty() || answers_at_ != kNever);
}

}  // namespace grapevine::protocol
