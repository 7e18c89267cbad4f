#include <algorithm>
#include <utility>

#include "base/overloaded.hpp"
#include "protocol/node.hpp"

namespace grapevine::protocol {

// -- Between the machines --

void Node::settle(Instant now, Origin origin) {
    if (bus_.has_persist()) outbox_.push(bus_.take_persist());
    bool is_busy = true;
    while (is_busy) {
        // This runs several times for each event, so the code of idle machines is not entered.
        is_busy = membership_.has_actions() && settle_membership(now, origin);
        is_busy |= settle_detector(now, origin);
        is_busy |= (paths_.has_actions() || path_watch_.has_actions()) && settle_paths(now);
        is_busy |= zones_.has_actions() && settle_zones(now, origin);
        is_busy |= records_.has_actions() && settle_records(now, origin);
        const bool has_spread =
            (rumors_.has_actions() || bus_.events().has_actions()) && settle_spread(now);
        is_busy |= bus_.channels().has_actions() && bus_.drain_channels(now, outbox_);
        is_busy |= (state_.has_actions() || state_events_.has_actions()) && settle_state(now);
        is_busy |= clock_.clocks().has_actions() && clock_.ask(now);
        is_busy |= (gather_.has_actions() || !reach_debts_.empty()) && settle_questions(now);
        is_busy |= notices_.has_actions() && settle_notices(now, origin);
        is_busy |= aggregates_.has_actions() && settle_aggregates();
        if (is_busy) slow_deadline_.reset();
        is_busy |= has_spread;
        is_busy |= (bus_.feed_client().has_actions() || bus_.feed_server().has_actions()) &&
                   bus_.drain_feeds(now, outbox_);
    }
}

bool Node::settle_membership(Instant now, Origin origin) {
    return drain(membership_,
                 Overloaded{
                     [&](const Membership::Change& change) { apply_change(now, change.change); },
                     [&](const Membership::Spread& spread) {
                         const RumorKey key{RumorKey::Kind::member, spread.member};
                         if (is_worth_telling(origin)) rumors_.add(now, key, origin.from);
                         sync_.refresh_entry(spread.member);
                     },
                     [&](const Membership::Tell& message) {
                         if (may_tell(message.to, origin)) sync_.tell(message.to, message.member);
                     },
                     [&](const Membership::Confirm& confirm) {
                         if (connectivity_.is_cut_off_from_many(now))
                             return membership_.postpone_verdict(now, confirm.member);
                         if (confirm_outside(now, confirm.member)) return;
                         detector_->confirm(now, confirm.member);
                     },
                     [&](const Membership::Persist& persist) {
                         outbox_.push(PersistIncarnation{persist.incarnation});
                     },
                     [&](const Membership::SelfRefuted&) { detector_->self_refuted(now); },
                     [&](const Membership::AskForOwn& ask) { sync_.ask_for_own(ask.from); },
                 });
}

void Node::apply_change(Instant now, const MemberChange& change) {
    const MemberId id = change.member.record->member;
    seat(now, change.member, change.kind);
    if (id == membership_.self()) {
        place(*change.member.record);
    } else {
        if (change.kind != MemberChange::Kind::died) connectivity_.forget(id);
        follow_paths(now, change);
        bus_.channels().note_member(now, id, membership_.is_peer(id));
        switch (change.kind) {
            case MemberChange::Kind::joined:
            case MemberChange::Kind::returned:
                clock_.clocks().members_changed(now, kNobody);
                if (clock_.zero_us() != 0) clock_.clocks().met(now);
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
                clock_.clocks().members_changed(now, id);
                gather_.peer_left(now, id);
                aggregates_.peer_left(id);
                bus_.feed_client().drop(id);
                bus_.feed_server().drop(id);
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
            bus_.events().forget_ends(id);
            bus_.channels().forget(now, id);
        }
    }
    sync_.refresh_entry(id);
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
    const wire::Summary summary = {sync_.fingerprint(), bus_.events().summary(), state_.summary()};
    auto* const ping = std::get_if<wire::Ping>(&message);
    auto* const beats = std::get_if<wire::Heartbeats>(&message);
    if (ping != nullptr) ping->summary = summary;
    if (beats != nullptr) beats->summary = summary;
    if (ping != nullptr || beats != nullptr) connectivity_.probed();
    std::visit([&](auto& probe) { packer_.add_probe(to, std::move(probe)); }, message);
}

bool Node::settle_detector(Instant now, Origin origin) {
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
            if (connectivity_.is_cut_off_from_many(now)) return;
            membership_.missed(now, missed.member);
            paths_.missed(now, missed.member);
            // The silence of the only other member says nothing more.
            if (membership_.peer_count() > 1 && slowdown_ == 1)
                connectivity_.roll_call().missed(now, config_);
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
        settle_membership(now, origin);
    });
}

bool Node::settle_records(Instant now, Origin origin) {
    return drain(records_,
                 Overloaded{
                     [&](Records::Persist& persist) { outbox_.push(std::move(persist)); },
                     [&](Records::Changed& changed) { follow_record(now, origin, changed); },
                 });
}

void Node::follow_record(Instant now, Origin origin, Records::Changed& changed) {
    sync_.refresh_entry(changed.member);
    bus_.follow_record(now, changed);
    groups_.follow_record(changed.member);
    if (is_worth_telling(origin))
        rumors_.add(now, {RumorKey::Kind::state, changed.member}, origin.from);
    const Record* record = records_.find(changed.member);
    outbox_.push(RecordChanged{changed.member, std::move(changed.items),
                               record != nullptr ? record->version : Version{}});
}

bool Node::settle_spread(Instant now) {
    const bool is_busy = drain(
        rumors_, Overloaded{
                     // The push itself is added when the packet is made.
                     [&](const Rumors::Gossip& gossip) { packer_.open(gossip.to); },
                     [&](const Rumors::Answer& answer) { packer_.add(answer.to, answer.feedback); },
                 });
    return bus_.drain_events(now, outbox_) || is_busy;
}

Incarnation Node::incarnation_of(MemberId member) const {
    const Member* held = membership_.find(member);
    return held != nullptr ? held->incarnation : Incarnation{};
}

std::optional<wire::RumorItem> Node::render(const RumorKey& key) const {
    if (key.kind == RumorKey::Kind::member) return connectivity_.item_for(kNobody, key.subject);
    if (key.kind == RumorKey::Kind::notice) {
        const wire::SharedNotice notice = notices_.in_slot(key.subject.value());
        if (notice == nullptr) return std::nullopt;
        return wire::RumorItem(notice);
    }
    auto delta = records_.newest(key.subject);
    if (!delta) return std::nullopt;
    return wire::RumorItem(std::move(*delta));
}

void Node::post_to_peer(MemberId to, wire::Section section) {
    if (membership_.is_peer(to)) packer_.add(to, std::move(section));
}

void Node::finish(Instant now) {
    finish_events(now);
    slow_deadline_.reset();
}

void Node::finish_events(Instant now) {
    settle(now);
    groups_.settle(now);
    drain(groups_, [&](auto& action) { outbox_.push(std::move(action)); });
    const bool is_anybody_in_doubt = membership_.suspect_count() > 0 || detector_->is_confirming();
    telling_.advance(now, is_anybody_in_doubt, [this] {
        return Settled{membership_.alive_count(), membership_.fingerprint()};
    });
    tell_changes();
    if (packer_.is_empty()) return;
    packer_.flush(now, [this](Send&& send) {
        ++counters_.packets_sent;
        outbox_.push(std::move(send));
    });
}

}  // namespace grapevine::protocol
