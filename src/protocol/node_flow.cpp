#include <algorithm>
#include <cassert>
#include <utility>

#include "base/overloaded.hpp"
#include "protocol/node.hpp"
#include "protocol/records/reserved_keys.hpp"
#include "wire/limits.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {

// -- Between the machines --

void Node::settle(Instant now) {
    bool is_busy = true;
    while (is_busy) {
        // This runs several times for each event, so the code of idle machines is not entered.
        is_busy = membership_.has_actions() && settle_membership(now);
        is_busy |= settle_detector(now);
        is_busy |= (paths_.has_actions() || path_watch_.has_actions()) && settle_paths(now);
        is_busy |= zones_.has_actions() && settle_zones(now);
        is_busy |= records_.has_actions() && settle_records(now);
        const bool has_spread =
            (rumors_.has_actions() || events_.has_actions()) && settle_spread(now);
        is_busy |= channels_.has_actions() && settle_channels(now);
        is_busy |= (state_.has_actions() || state_events_.has_actions()) && settle_state(now);
        is_busy |= clocks_.has_actions() && settle_clocks(now);
        is_busy |= (gather_.has_actions() || !reach_debts_.empty()) && settle_questions(now);
        is_busy |= notices_.has_actions() && settle_notices(now);
        is_busy |= aggregates_.has_actions() && settle_aggregates();
        if (is_busy) slow_deadline_.reset();
        is_busy |= has_spread;
        is_busy |= (feed_client_.has_actions() || feed_server_.has_actions()) && settle_feeds(now);
    }
}

bool Node::settle_membership(Instant now) {
    return drain(membership_,
                 Overloaded{
                     [&](const Membership::Change& change) { apply_change(now, change.change); },
                     [&](const Membership::Spread& spread) {
                         const RumorKey key{RumorKey::Kind::member, spread.member};
                         if (is_worth_telling()) rumors_.add(now, key, told_by_);
                         refresh_entry(spread.member);
                     },
                     [&](const Membership::Tell& message) {
                         if (may_tell(message.to)) tell(message.to, message.member);
                     },
                     [&](const Membership::Confirm& confirm) {
                         if (is_cut_off_from_many(now))
                             return membership_.postpone_verdict(now, confirm.member);
                         if (confirm_outside(now, confirm.member)) return;
                         detector_->confirm(now, confirm.member);
                     },
                     [&](const Membership::Persist& persist) {
                         outbox_.push(PersistIncarnation{persist.incarnation});
                     },
                     [&](const Membership::SelfRefuted&) { detector_->self_refuted(now); },
                     [&](const Membership::AskForOwn& ask) { ask_for_own(ask.from); },
                 });
}

void Node::apply_change(Instant now, const MemberChange& change) {
    const MemberId id = change.member.record->member;
    seat(now, change.member, change.kind);
    if (id == membership_.self()) {
        place(*change.member.record);
    } else {
        if (change.kind != MemberChange::Kind::died) unreached_.erase(id);
        follow_paths(now, change);
        channels_.note_member(now, id, is_peer(id));
        switch (change.kind) {
            case MemberChange::Kind::joined:
            case MemberChange::Kind::returned:
                clocks_.members_changed(now, kNobody);
                if (wall_zero_us_ != 0) clocks_.met(now);
                detector_->note_arrival(now, id);
                path_watch_.note_arrival(now, id);
                if (!zones_.is_on()) {
                    detector_->add(id);
                    link(now, id);
                }
                place(*change.member.record);
                break;
            case MemberChange::Kind::died:
            case MemberChange::Kind::left:
            case MemberChange::Kind::forgotten:
                if (!zones_.is_on()) {
                    detector_->remove(id);
                    unlink(now, id);
                }
                clocks_.members_changed(now, id);
                gather_.peer_left(now, id);
                aggregates_.peer_left(id);
                feed_client_.drop(id);
                feed_server_.drop(id);
                break;
            case MemberChange::Kind::updated:
            case MemberChange::Kind::cleared:
                place(*change.member.record);
                break;
            case MemberChange::Kind::suspected:
                break;
        }
        if (change.kind == MemberChange::Kind::forgotten) {
            rumors_.remove({RumorKey::Kind::member, id});
            rumors_.remove({RumorKey::Kind::state, id});
            records_.forget(id);
            events_.forget_ends(id);
            channels_.forget(now, id);
        }
    }
    refresh_entry(id);
    telling_.changed(now, change);
    tell_changes();
}

void Node::tell_changes() {
    drain(telling_, Overloaded{
                        [&](const Telling::Settled& view) {
                            if (!has_left_) outbox_.push(view);
                        },
                        [&](Telling::Changes& told) {
                            if (told.changes.size() == 1) {
                                outbox_.push(Changed{std::move(told.changes.front())});
                            } else {
                                outbox_.push(ChangedTogether{std::move(told.changes)});
                            }
                        },
                    });
}

void Node::place(const wire::MemberRecord& record) {
    if (config_.heartbeat_subnet_label.empty()) return;
    const auto label =
        std::ranges::find(record.labels, config_.heartbeat_subnet_label, &wire::Label::key);
    detector_->place(record.member,
                     label == record.labels.end() ? std::string_view() : label->value);
}

void Node::send_probe(MemberId to, ProbeMessage& message) {
    const wire::Summary summary = {view_fingerprint(), events_.summary(), state_.summary()};
    auto* const ping = std::get_if<wire::Ping>(&message);
    auto* const beats = std::get_if<wire::Heartbeats>(&message);
    if (ping != nullptr) ping->summary = summary;
    if (beats != nullptr) beats->summary = summary;
    is_awaiting_answer_ |= ping != nullptr || beats != nullptr;
    std::visit([&](auto& probe) { waiting_for(to).probes.emplace_back(std::move(probe)); },
               message);
}

bool Node::settle_detector(Instant now) {
    const Overloaded visitor{
        [&](Detector::SendProbe& probe) {
            if (auto* request = std::get_if<wire::BurstRequest>(&probe.message)) {
                request->incarnation = incarnation_of(request->target);
            } else if (auto* verdict = std::get_if<wire::BurstVerdict>(&probe.message)) {
                // The incarnation that we know, not the one that the asker named.
                verdict->incarnation = incarnation_of(verdict->target);
            }
            send_probe(probe.to, probe.message);
        },
        [&](const Detector::Missed& missed) {
            if (is_cut_off_from_many(now)) return;
            membership_.missed(now, missed.member);
            paths_.missed(now, missed.member);
            // The silence of the only other member says nothing more.
            if (membership_.peer_count() > 1 && slowdown_ == 1) roll_call_.missed(now, config_);
        },
        [&](const Detector::Answered& answer) { answered(now, answer); },
        [&](const Detector::Declared& declared) {
            membership_.declared(now, declared.member, declared.incarnation, declared.votes);
        },
        [&](const Detector::Confirmed& confirmed) {
            membership_.confirmed(now, confirmed.member, confirmed.is_alive);
        },
    };
    return drain(*detector_, [&](auto& action) {
        visitor(action);
        settle_membership(now);
    });
}

bool Node::settle_records(Instant now) {
    return drain(records_, Overloaded{
                               [&](Records::Persist& persist) { outbox_.push(std::move(persist)); },
                               [&](Records::Changed& changed) { follow_record(now, changed); },
                           });
}

void Node::follow_record(Instant now, Records::Changed& changed) {
    refresh_entry(changed.member);
    note_reserved_keys(now, changed);
    for (const wire::StateItem& item : changed.items) {
        if (item.key != kStreamsKey) continue;
        events_.take_ends(now, changed.member, parse_stream_ends(now, changed.member, item.value));
    }
    if (is_worth_telling()) rumors_.add(now, {RumorKey::Kind::state, changed.member}, told_by_);
    const Record* record = records_.find(changed.member);
    outbox_.push(RecordChanged{changed.member, std::move(changed.items),
                               record != nullptr ? record->version : Version{}});
}

bool Node::settle_spread(Instant now) {
    bool is_busy =
        drain(rumors_, Overloaded{
                           // The push itself is added when the packet is made.
                           [&](const Rumors::Gossip& gossip) { waiting_for(gossip.to); },
                           [&](const Rumors::Answer& answer) { post(answer.to, answer.feedback); },
                       });
    while (const auto mark = events_.poll_mark()) outbox_.push(*mark);
    is_busy |= drain(events_, [&](auto& action) { pass(now, action); });
    return is_busy;
}

Incarnation Node::incarnation_of(MemberId member) const {
    const Member* held = membership_.find(member);
    return held != nullptr ? held->incarnation : Incarnation{};
}

wire::SyncEntry Node::entry_of(const Member& member) const {
    const Record* record = records_.find(member.record->member);
    wire::SyncEntry entry{member.record->member, member.record->incarnation, {}, {}};
    if (record != nullptr) {
        entry.collected = record->collected;
        entry.version = record->version;
    }
    return entry;
}

void Node::refresh_entry(MemberId id) {
    // Compare only live members, so that a digest does not grow with dead ones. A peer that
    // believes that a dead member is alive sends its record, and learns that it is dead.
    const Member* member = membership_.find(id);
    if (member != nullptr && member->is_present()) {
        reconciler_.set(entry_of(*member));
    } else {
        reconciler_.erase(id);
    }
}

void Node::repair(MemberId to, MemberId member) {
    if (auto item = item_for(to, member)) {
        ++counters_.records_pushed;
        waiting_for(to).repairs.push_back(std::move(*item));
    }
}

void Node::tell(MemberId to, MemberId member) {
    if (to == membership_.self()) return;
    if (auto item = item_for(to, member)) {
        ++counters_.records_pushed;
        waiting_for(to).items.push_back(std::move(*item));
    }
}

std::optional<wire::RumorItem> Node::render(const RumorKey& key) const {
    if (key.kind == RumorKey::Kind::member) return item_for(kNobody, key.subject);
    if (key.kind == RumorKey::Kind::notice) {
        const wire::SharedNotice notice = notices_.in_slot(key.subject.value());
        if (notice == nullptr) return std::nullopt;
        return wire::RumorItem(notice);
    }
    auto delta = records_.newest(key.subject);
    if (!delta) return std::nullopt;
    return wire::RumorItem(std::move(*delta));
}

// -- The packetiser --

Node::Waiting& Node::waiting_for(MemberId to) {
    const auto found = std::ranges::find(waiting_, to, &Waiting::to);
    if (found != waiting_.end()) return *found;
    waiting_.push_back({to, {}, {}, {}, packets_.take()});
    return waiting_.back();
}

void Node::post(MemberId to, wire::Section&& section) {
    waiting_for(to).sections.push_back(std::move(section));
}

void Node::post_to_peer(MemberId to, wire::Section section) {
    if (is_peer(to)) post(to, std::move(section));
}

void Node::finish(Instant now) {
    finish_events(now);
    slow_deadline_.reset();
}

void Node::finish_events(Instant now) {
    settle(now);
    const bool is_anybody_in_doubt = membership_.suspect_count() > 0 || detector_->is_confirming();
    telling_.advance(now, is_anybody_in_doubt, [this] {
        return Settled{membership_.alive_count(), membership_.fingerprint()};
    });
    tell_changes();
    for (std::size_t index = 0; index < waiting_.size(); ++index) flush(now, waiting_[index]);
    waiting_.clear();
}

void Node::flush(Instant now, Waiting& waiting) {
    add_coordinate(now, waiting);
    wire::Packet packet;
    std::size_t room = kBudget;
    std::size_t section_count = 0;
    const auto emit = [&] {
        if (packet.empty()) return;
        ++counters_.packets_sent;
        outbox_.push(Send{waiting.to, std::move(packet)});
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
