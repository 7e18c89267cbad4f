#include "status/watch.hpp"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <fmt/core.h>
#include <tuple>
#include <utility>

#include "base/containers/most_frequent.hpp"
#include "control/limits.hpp"

namespace grapevine::status {
namespace {

std::vector<std::string> served_in(const control::StatusView& view) {
    std::vector<std::string> names;
    for (const control::ServiceTally& tally : view.services) {
        if (tally.available > 0 && !tally.is_optional) names.push_back(tally.name);
    }
    return names;
}

}  // namespace

Watch::Watch(service::Moment moment, std::string overlay, service::Registry& registry,
             const std::vector<storage::Entry>& stored)
    : overlay_(std::move(overlay)),
      registry_(registry),
      history_(overlay_, stored),
      ticked_at_(moment.now),
      sweep_at_(moment.now + kSweepPause) {
    clerk_.recall(history_.served());
    // As the indexes of the catalogue, it also rises over a restart.
    view_.index = static_cast<std::uint64_t>(std::max<std::int64_t>(moment.wall.unix_ms, 1)) * 1000;
}

// -- Hosts --

std::optional<HostView> Watch::host_of(MemberId id) const {
    auto facts = registry_.catalogue().host_table().facts_of(id);
    if (!facts) return std::nullopt;
    return view_of(*std::move(facts), registry_.time(), zone_label_);
}

void Watch::count_all() {
    const service::Catalogue& catalogue = registry_.catalogue();
    census_ = std::make_unique<Census>(registry_.self(), zone_label_);
    for (const auto& [id, unused] : catalogue.host_table().records())
        census_->take(catalogue.lists().merged(catalogue.host_table().facts_of(id).value()));
}

std::vector<HostView> Watch::hosts(const std::string& named) const {
    std::vector<HostView> all;
    if (!is_settled_) all.push_back({.id = registry_.self(), .name = host_name_});
    if (is_settled_) {
        const service::Catalogue& catalogue = registry_.catalogue();
        std::set<MemberId> ids = census_->listed();
        if (catalogue.lists().contains(named)) {
            for (const auto& [place, unused] : catalogue.lists().instances_of(named))
                ids.insert(place.first);
        }
        all.reserve(ids.size());
        for (const MemberId id : ids) {
            auto known = catalogue.host_table().facts_of(id);
            if (!known) continue;
            auto facts = Census::without_calm(catalogue.lists().merged(*std::move(known)), named);
            all.push_back(view_of(std::move(facts), registry_.time(), zone_label_));
        }
    }
    for (HostView& host : all) {
        if (host.id != registry_.self()) continue;
        host.bulletin.conditions = conditions_;
        host.bulletin.dismissals = registry_.notes().dismissals();
        host.bulletin.testimonies = testimonies_;
    }
    return all;
}

// -- Problems --

std::multiset<std::string> Watch::first_calm_names() const {
    std::multiset<std::string> names;
    for (const auto& [id, host] : registry_.catalogue().host_table().records()) {
        const std::string& name = host.visible.description.name;
        if ((names.size() == kNamedHosts && name >= *names.rbegin()) ||
            census_->listed().contains(id))
            continue;
        names.insert(name);
        if (names.size() > kNamedHosts) names.erase(std::prev(names.end()));
    }
    return names;
}

Overview Watch::overview(Instant now, const std::string& named) const {
    Overview made{registry_.self(), hosts(named), {}, ms_of(now), is_cut_off_};
    if (is_settled_) {
        made.expected = registry_.catalogue().expected();
        made.calm = census_->calm(registry_.time());
        std::erase_if(made.calm.services, [&](const auto& each) { return each.name == named; });
        if (is_cut_off_) made.calm.first_names = first_calm_names();
    }
    std::erase_if(made.hosts, [&](const HostView& host) {
        return host.presence == service::Presence::missing && host.instances.empty() &&
               now < settled_at_ + kCatchUpTime;
    });
    apply_dismissals(made.hosts);
    for (HostView& host : made.hosts) {
        if (host.is_up || (proven_.empty() && open_ports_.empty())) continue;
        for (InstanceView& instance : host.instances) {
            instance.is_proven = proven_.contains({host.id, instance.id});
            instance.is_port_open = open_ports_.contains({host.id, instance.id});
        }
    }
    return made;
}

std::int64_t Watch::last_change_ms(Instant now, const std::string& service) const {
    const auto last =
        history_.read(ms_of(now), {.name = service, .kinds = {"instance", "drain"}, .limit = 1});
    return last.entries.empty() ? 0 : last.entries.front().last_at_ms;
}

void Watch::resume(Instant now, control::StatusView& first) {
    // Shortages that began before this daemon did, began with the last change of their service.
    for (control::ProblemView& problem : first.problems) {
        if (problem.kind == control::ProblemKind::service_short)
            problem.since_ms = last_change_ms(now, problem.service);
    }
    for (const auto& [id, entry] : incident_log_.open_incidents())
        incidents_.resume(ms_of(now), id, entry.service, entry.at_ms);
}

void Watch::testify(Instant now, const Tallies& tallies) {
    const std::vector<service::Testimony>& published = registry_.notes().testimonies();
    std::vector<service::Testimony> own = testimonies_;
    std::erase_if(own, [&](const service::Testimony& ours) {
        const bool stands =
            std::ranges::count(published, ours.service, &service::Testimony::service) > 0;
        const auto tally = tallies.find(ours.service);
        // Of two that stand, that of the lower id stays.
        return tally == tallies.end() || tally->second.witnesses.empty() ||
               std::ranges::any_of(tally->second.witnesses, [&](const Witness& other) {
                   if (other.host_id == registry_.self()) return false;
                   if (other.testimony.is_insistent != ours.is_insistent)
                       return other.testimony.is_insistent;
                   return !stands || other.host_id < registry_.self();
               });
    });
    registry_.notes().set_testimonies(now, std::move(own));
}

/// Returns whether this host is catching up. When the small side of a partition rejoins, its view
/// counts for the pager again, so what it has seen alone must not linger.
bool Watch::follow_contact(Instant now, const control::StatusView& next) {
    const bool has_rejoined = view_.members_dead > view_.members && next.members > view_.members;
    if (has_rejoined || now - ticked_at_ > kStallMin) caught_up_at_ = now + kCatchUpTime;
    return now < caught_up_at_;
}

void Watch::note_troubles(Instant now, const Overview& all) {
    constexpr std::size_t kCommonHosts = service::NoteWriter::kCommonHosts;
    std::map<std::string_view, std::set<MemberId>> hosts_with;
    std::size_t size = all.hosts.size();
    in_doubt_.clear();
    for (const HostView& host : all.hosts) {
        size += host.instances.size();
        for (const InstanceView& instance : host.instances) {
            if (instance.state == control::InstanceState::lost && !host.is_off)
                in_doubt_.insert(instance.service);
        }
        for (const control::Condition& each : host.bulletin.conditions) {
            std::set<MemberId>& hosts = hosts_with[each.name];
            if (host.is_present() && hosts.size() < kCommonHosts) hosts.insert(host.id);
        }
    }
    common_conditions_.clear();
    for (const auto& [name, hosts] : hosts_with) {
        if (hosts.size() == kCommonHosts) common_conditions_.emplace(name);
    }
    // A view takes some microseconds for each of these, and a large outage changes every second.
    rest_until_ = now + std::min<Duration>(std::chrono::seconds(size / 500), kReviewPause / 2);
}

const control::StatusView& Watch::view(Instant now) {
    // The census must not be older than the listed hosts, also in the middle of an input.
    if (is_settled_) advance(now);
    if (!std::exchange(is_view_old_, false)) return view_;
    const Overview all = overview(now);
    const Tallies tallies = tally_services(all);
    note_troubles(now, all);
    const auto known_dates = std::exchange(shortage_dates_, {});
    control::StatusView next = find_problems(all, tallies, [&](const std::string& service) {
        const auto [date, is_new] = shortage_dates_.try_emplace(service);
        if (is_new) {
            date->second = known_dates.contains(service) ? known_dates.at(service)
                                                         : last_change_ms(now, service);
        }
        return date->second;
    });
    if (is_settled_ && !std::exchange(has_first_view_, true)) resume(now, next);
    const bool is_catching_up = follow_contact(now, next);
    if (is_settled_) alerts_.follow(now, tallies, is_catching_up, next);
    if (is_settled_ && !registry_.follower().is_partial()) {
        if (auto entries = clerk_.follow(all, next); !entries.empty())
            outbox_.push(Expect{std::move(entries)});
        testify(now, tallies);
        if (history_.set_served(served_in(next), alerts_.stored()))
            save_at_ = std::min(save_at_, now + kSavePause);
    }
    incidents_.follow(all.now_ms, tallies, is_catching_up, next);
    if (is_settled_) {
        using enum IncidentLog::Lists;
        const IncidentLog::Lists lists = registry_.follower().is_partial() ? partial : whole;
        for (control::HistoryEntry& entry :
             incident_log_.follow(all.now_ms, tallies, next, lists)) {
            save_at_ = std::min(save_at_, now + kSavePause);
            outbox_.push(Recorded{std::move(entry)});
        }
    }
    review_at_ = clerk_.is_waiting() || is_catching_up
                     ? now
                     : std::min(now + kReviewPause, alerts_.deadline());
    for (const service::Selector::Failover& each : registry_.selector().failovers())
        next.failovers.push_back({each.service, each.reason, ms_of(each.since)});
    next.overlay = overlay_;
    next.host = host_name_;
    next.zone_label = zone_label_;
    next.index = view_.index;
    if (next == view_) return view_;
    view_ = std::move(next);
    ++view_.index;
    outbox_.push(Changed{});
    return view_;
}

control::ServiceDiagnosis Watch::diagnose(Instant now, const std::string& service) const {
    return status::diagnose(overview(now, service), service);
}

void Watch::note_expiry(Instant now, const std::string& service) {
    clerk_.note_expiry(service);
    is_view_old_ = true;
    (void)view(now);
}

void Watch::add_dismissals(const std::vector<service::Dismissal>& more) {
    std::vector<service::Dismissal> all = registry_.notes().dismissals();
    all.insert(all.end(), more.begin(), more.end());
    registry_.notes().set_dismissals(std::move(all));
    are_dismissals_old_ = true;
}

void Watch::end_dealt_with(Instant now) {
    is_view_old_ = true;
    (void)view(now);
    alerts_.drop_calm(now);
    incidents_.drop_calm();
    is_view_old_ = true;
}

Outcome<RetirementPlan> Watch::retire(Instant now, const control::RetireRequest& request) {
    Overview all = overview(now);
    // The refusal for a calm host must say that it is alive.
    for (const auto& [id, host] : registry_.catalogue().host_table().records()) {
        if (is_settled_ && !census_->listed().contains(id))
            all.hosts.push_back({.id = id, .name = host.visible.description.name});
    }
    RetirementPlan plan = GV_TRY(plan_retirement(all, request));
    if (!plan.view.hosts.empty()) GV_TRY_VOID(request.remit.permit_group());
    for (const std::string& name : plan.view.services)
        GV_TRY_VOID(request.remit.permit_service(name));
    if (request.is_dry_run) {
        plan.writes.clear();
    } else {
        add_dismissals(plan.dismissals);
    }
    return plan;
}

Outcome<Dismissed> Watch::dismiss(Instant now, const std::string& problem,
                                  const control::Remit& remit) {
    const control::StatusView& listed = view(now);
    Dismissed dismissed = GV_TRY(status::dismiss(overview(now), listed, problem, ms_of(now)));
    if (dismissed.has_hosts) GV_TRY_VOID(remit.permit_group());
    for (const std::string& name : dismissed.services) GV_TRY_VOID(remit.permit_service(name));
    add_dismissals(dismissed.dismissals);
    std::erase_if(testimonies_, [&](const service::Testimony& each) {
        return std::ranges::count(dismissed.unserved, each.service) > 0;
    });
    end_dealt_with(now);
    return dismissed;
}

/// Withdraws the dismissals of this host that have done their job, dismisses replaced hosts, and
/// removes its instances whose crash any host has dismissed.
void Watch::follow_dismissals(service::Moment moment) {
    const std::vector<HostView> all = hosts();
    std::vector<service::Dismissal> own = registry_.notes().dismissals();
    std::erase_if(own, [&](const service::Dismissal& each) { return !is_in_force(each, all); });
    for (service::Dismissal& each : dismissals_of_replaced(all)) {
        if (own.size() < kDismissalsMax) own.push_back(std::move(each));
    }
    registry_.notes().set_dismissals(std::move(own));
    for (const HostView& host : all) {
        for (const service::Dismissal& each : host.bulletin.dismissals) {
            const bool is_ours = each.host == registry_.self() && !each.instance.empty();
            if (!is_ours || !is_in_force(each, all)) continue;
            // Refused for an instance of a file, which stays dismissed until it returns.
            if (!registry_.local().is_living_program(each.instance))
                std::ignore = registry_.local().erase(moment, each.instance);
        }
    }
}

// -- History --

void Watch::add_conditions(Instant now, std::vector<control::Condition>& found) const {
    for (const std::string& service : history_.crowding(ms_of(now), registry_.self())) {
        found.push_back(
            {control::ConditionKind::history_crowded,
             {overlay_, service},
             fmt::format(
                 "{} changes so often that the history is full, and loses its older entries",
                 service.empty() ? "this host" : "the service '" + service + "'"),
             "stop the loop that 'grapevine history' shows, or let the program keep its id"});
    }
}

void Watch::follow_use(Instant now) {
    const bool was_in_use = std::exchange(is_in_use_, registry_.is_in_use());
    if (was_in_use || is_in_use_) history_.set_used(ms_of(now));
    if (was_in_use && !is_in_use_) save_at_ = std::min(save_at_, now + kSavePause);
}

void Watch::begin(Instant now) {
    is_recording_ = true;
    const auto self = host_of(registry_.self());
    if (const auto& run = history_.run(); run && self) {
        using enum control::HistoryEvent;
        chronicle_.add_absence(*self, run->is_closed ? stopped : vanished, run->written_ms,
                               ms_of(now));
        if (registry_.selector().failovers().empty()) chronicle_.end_failovers(ms_of(now), *self);
    }
    take_changes(now);
    save(now);
}

void Watch::settle(Instant now) {
    is_settled_ = is_view_old_ = are_dismissals_old_ = true;
    settled_at_ = now;
    caught_up_at_ = now + kCatchUpTime;
    alerts_.start(now, history_.alerts().value_or(incident_log_.open_outages()));
    std::set<MemberId> known;
    for (const auto& [id, unused] : registry_.catalogue().host_table().records()) {
        known.insert(id);
        chronicle_.compare(ms_of(now), host_of(id).value(), Chronicle::Look::first);
        if (chronicle_.is_catching_up(ms_of(now), id)) catching_up_.insert(id);
    }
    count_all();
    chronicle_.keep(known);
    for (auto& [publisher, announced] : std::exchange(early_, {}))
        add(now, publisher, std::move(announced));
}

void Watch::end(Instant now) {
    is_recording_ = is_settled_ = false;
    census_.reset();
    is_view_old_ = true;
    save(now);
}

void Watch::advance(Instant now) {
    service::Catalogue::Touched touched = registry_.take_touched();
    if (is_closed_) return;
    const service::Follower& follower = registry_.follower();
    if (!follower.is_loaded() && !follower.is_settled()) {
        if (is_recording_) end(now);
        return;
    }
    follow_use(now);
    if (!is_recording_) begin(now);
    if (!is_settled_ && follower.is_settled()) settle(now);
    if (is_settled_ && !census_->is_for(registry_.self(), zone_label_)) count_all();
    for (auto& [id, scope] : touched) look_at(now, id, std::move(scope));
    take_changes(now);
}

void Watch::look_at(Instant now, MemberId id, service::InstanceScope scope) {
    // The last comparison of such a host may have left its instances out.
    if (!is_settled_ || catching_up_.contains(id)) scope.reset();
    const service::Catalogue& catalogue = registry_.catalogue();
    auto facts = catalogue.host_table().facts_of(id, scope);
    if (is_settled_ && facts) census_->take(catalogue.lists().merged(*facts), scope);
    if (is_settled_ && !facts) census_->forget(id);
    std::optional<HostView> host;
    if (facts) host = view_of(*std::move(facts), registry_.time(), zone_label_);
    if (!is_settled_) {
        // A host that is unknown may only not have been found yet.
        if (host && (host->is_present() || host->is_seen_going))
            chronicle_.compare(ms_of(now), *host, Chronicle::Look::first);
        return;
    }
    is_view_old_ = true;
    are_dismissals_old_ = are_dismissals_old_ || !registry_.notes().dismissals().empty() ||
                          (host && !host->bulletin.dismissals.empty());
    if (!host) return chronicle_.forget(id);
    if (registry_.catalogue().host_table().names().namesakes(host->name).size() > 1)
        are_dismissals_old_ = true;
    chronicle_.compare(ms_of(now), *host, Chronicle::Look::later, scope);
    if (chronicle_.is_catching_up(ms_of(now), id)) catching_up_.insert(id);
}

void Watch::add(Instant now, MemberId publisher, Chronicle::Reconfiguration reconfiguration) {
    if (!is_settled_) {
        early_.emplace_back(publisher, std::move(reconfiguration));
        trim_most_frequent(early_, kProblemsMax, [](const auto& each) { return each.first; });
        return;
    }
    const auto host = host_of(publisher);
    if (!host) return;
    // The event has the time of its publisher's clock, which may be wrong.
    const bool has_wrong_clock =
        std::ranges::count(host->bulletin.conditions, control::ConditionKind::clock_wrong,
                           &control::Condition::kind) > 0;
    if (has_wrong_clock || reconfiguration.at_ms > ms_of(now) + kClockToleranceMs)
        reconfiguration.at_ms = ms_of(now);
    chronicle_.add(ms_of(now), *host, reconfiguration);
    take_changes(now);
}

void Watch::add(Instant now, const service::Selector::Shift& shift) {
    is_view_old_ = true;
    const auto self = is_recording_ ? host_of(registry_.self()) : std::nullopt;
    if (!self) return;
    chronicle_.add(ms_of(now), *self, shift);
    take_changes(now);
}

void Watch::add(Instant now, const control::Eviction& eviction) {
    chronicle_.add(ms_of(now), eviction);
    take_changes(now);
}

void Watch::take_changes(Instant now) {
    for (Chronicle::Change& change : chronicle_.take_changes()) {
        save_at_ = std::min(save_at_, now + (change.is_folded ? kFoldedSavePause : kSavePause));
        outbox_.push(Recorded{std::move(change.entry)});
    }
}

void Watch::save(Instant now) {
    save_at_ = kNever;
    is_saving_ = true;
    outbox_.push(Save{history_.save(ms_of(now), /*is_closed=*/!is_recording_)});
}

void Watch::saved(Instant now, bool is_written) {
    is_saving_ = false;
    history_.saved(is_written);
    if (!is_written) save_at_ = std::min(save_at_, now + kFoldedSavePause);
}

void Watch::close(Instant now) {
    is_closed_ = true;
    follow_use(now);
    const std::int64_t used_ms = history_.used_ms();
    if (used_ms != 0 && used_ms > ms_of(now - kRecentUseTime)) registry_.note_recent_use();
    if (is_recording_) end(now);
}

void Watch::check_invariants() const {
    alerts_.check_invariants();
    incidents_.check_invariants();
    assert(is_recording_ || !is_settled_);
    assert(view_.alerts.size() <= kAlertsMax && early_.size() <= kProblemsMax);
}

// -- Time --

void Watch::tick(service::Moment moment, const Surroundings& surroundings) {
    const Instant now = moment.now;
    const Instant before = std::exchange(ticked_at_, now);
    if (is_closed_) return;
    registry_.time().follow(moment);
    registry_.notes().set_conditions(now, surroundings.conditions,
                                     registry_.catalogue().host_table().records().size(),
                                     common_conditions_);
    const auto take = [this](auto& kept, const auto& present) {
        if (std::exchange(kept, present) != present) is_view_old_ = true;
    };
    take(conditions_, registry_.notes().conditions());
    take(host_name_, surroundings.host_name);
    take(zone_label_, surroundings.zone_label);
    if (is_settled_ && !census_->is_for(registry_.self(), zone_label_)) count_all();
    // The reason of a failover changes with its numbers.
    is_view_old_ = is_view_old_ || !view_.failovers.empty();
    // After a jump of the clock the incidents begin again. Those that have paged are resumed.
    if (zero_ms_ != 0 && std::abs(zero_ms_ - ms_of(Instant())) > kClockToleranceMs) {
        incidents_ = {};
        has_first_view_ = false;
    }
    take(zero_ms_, ms_of(Instant()));
    take(testimonies_, surroundings.testimonies);
    if (is_settled_ && now < read_at_ + service::Catalogue::kReaderLife) {
        // The first inspection of a service makes its list. All begin long before an alert is due.
        constexpr std::size_t kFirstInspections = 16;
        service::Selector& selector = registry_.selector();
        for (std::size_t begun = 0; const std::string& name : in_doubt_) {
            if (selector.has(name) || ++begun <= kFirstInspections) selector.inspect(now, name);
        }
    }
    take(proven_, registry_.selector().proven());
    take(open_ports_, registry_.selector().still_open());
    if (is_cut_off_ != registry_.selector().is_cut_off()) rest_until_ = now;
    take(is_cut_off_, registry_.selector().is_cut_off());
    if (now - before > kStallMin) caught_up_at_ = now + kCatchUpTime;
    if (now >= review_at_ || ms_of(now) >= incidents_.deadline_ms()) is_view_old_ = true;
    if (is_settled_) {
        const auto self = now - before > kStallMin ? host_of(registry_.self()) : std::nullopt;
        if (self) {
            chronicle_.add_absence(*self, control::HistoryEvent::stopped, ms_of(before),
                                   ms_of(now));
            take_changes(now);
        }
        // After the return of a rack, the history gets its instances over some seconds.
        constexpr std::size_t kLooksMax = 50;
        for (std::size_t looks = 0; const MemberId id : std::exchange(catching_up_, {})) {
            if (chronicle_.is_catching_up(ms_of(now), id) || ++looks > kLooksMax) {
                catching_up_.insert(id);
            } else {
                look_at(now, id);
            }
        }
        take_changes(now);
        if (std::exchange(are_dismissals_old_, false)) follow_dismissals(moment);
    }
    if (now >= save_at_ && is_recording_ && !is_saving_) save(now);
    if (now >= sweep_at_) {
        sweep_at_ = now + kSweepPause;
        history_.expire(ms_of(now));
        chronicle_.sweep(ms_of(now));
    }
    if (now >= rest_until_) (void)view(now);
}

}  // namespace grapevine::status
