#include "service/selector.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace grapevine::service {
namespace {

/// Instances that are not available only break ties.
struct PolicyVotes {
    std::size_t of_available = 0;
    std::size_t of_all = 0;
    auto operator<=>(const PolicyVotes&) const = default;

    void add(const control::ServiceInstance& instance) {
        of_available += instance.is_available ? 1 : 0;
        ++of_all;
    }
};

bool has_vote(const control::ServiceRow& row, const control::Outlook& outlook) {
    return (row.host && row.host->is_listed()) ||
           rank_of(outlook.evidence_of(row)) != control::Rank::out;
}

/// Also while the instance starts or fails, so that a broken link is known before it gets requests.
bool is_path_watched(const control::ServiceRow& row) {
    if (row.is_ordinary) return true;
    const control::ServiceInstance& one = row.instance;
    const bool is_member = one.host_status && control::is_present(*one.host_status);
    return (one.is_available || is_member) && !one.is_own && !one.is_unwatched;
}

bool has_tag_of(const control::Policy& policy, const control::ServiceInstance& instance) {
    return std::ranges::any_of(policy.order, [&](const control::Policy::Tier& tier) {
        return tier.by == control::Policy::Tier::By::tag &&
               std::ranges::count(instance.tags, tier.name) > 0;
    });
}

/// An order that fits no instance, whatever its status, is most likely misspelt.
bool is_unmatched(const control::Outlook& outlook, const control::ServiceRows& rows) {
    if (outlook.policy.kind != control::Policy::Kind::order || rows.empty()) return false;
    return std::ranges::none_of(outlook.policy.order, [&](const control::Policy::Tier& tier) {
        return std::ranges::any_of(rows,
                                   [&](const auto& row) { return outlook.is_in_tier(*row, tier); });
    });
}

}  // namespace

// -- Inputs --

void Selector::start() {
    watched_.clear();
    collector_.take_paths({}, {});
    are_all_old_ = are_hosts_old_ = true;
}

void Selector::configure(const std::string& zone_label, const control::Policy& policy) {
    if (zone_label_ == zone_label && policy_ == policy) return;
    if (std::exchange(zone_label_, zone_label) != zone_label) zone_order_ = {};
    policy_ = policy;
    are_all_old_ = true;
}

void Selector::set_reserve_time(Duration time) {
    if (collector_.set_reserve_time(time)) are_all_old_ = true;
}

void Selector::take_paths(Instant now, const PathReport& report) {
    std::map<std::string, std::vector<Duration>> round_trips;
    for (const PathVerdict& verdict : report.verdicts) {
        const HostDescription* const host = catalogue_.host_table().description_of(verdict.host);
        if (host == nullptr || !verdict.round_trip || zone_label_.empty()) continue;
        round_trips[std::string(control::zone_of(host->labels, zone_label_))].push_back(
            *verdict.round_trip);
    }
    if (const HostDescription* const own = catalogue_.own_description())
        round_trips.erase(std::string(control::zone_of(own->labels, zone_label_)));
    if (zone_order_.take(now, std::move(round_trips))) are_all_old_ = true;
    if (collector_.take_paths(now, report)) are_all_old_ = true;
}

void Selector::take_answer(Instant now, const Probes::Ask& ask, PortAnswer answer) {
    probes_.answered(now, ask, answer);
    collector_.follow_port(now, ask.key.first, answer);
    refresh_soon(now, ask.service);
}

void Selector::take_answer(Instant now, const Probes::Ask& ask, CheckAnswer answer) {
    probes_.answered(ask, answer);
    refresh_soon(now, ask.service);
}

void Selector::refresh_soon(Instant now, const std::string& name) {
    if (const auto found = interests_.find(name); found != interests_.end())
        found->second.renew_from(now + kRefreshPause);
}

std::shared_ptr<const control::Outlook> Selector::read(Instant now, const std::string& name) {
    auto found = interests_.find(name);
    if (found == interests_.end()) {
        // Names that do not exist must not take the room of others.
        const auto list = catalogue_.find(name);
        if (interests_.size() >= kChosenServicesMax || list->rows().empty()) {
            Interest passing;
            return std::make_shared<const control::Outlook>(
                look(now, *list, collector_.collect(now, *list).evidence, passing));
        }
        found = interests_.try_emplace(name).first;
    }
    Interest& interest = found->second;
    interest.until = interest.read_until = now + kReadLife;
    refresh_if_old(now, name, interest);
    return interest.outlook;
}

void Selector::inspect(Instant now, const std::string& name) {
    if (!interests_.contains(name) &&
        (interests_.size() >= kChosenServicesMax / 2 || catalogue_.find(name)->rows().empty()))
        return;
    Interest& interest = interests_[name];
    interest.until = now + kReadLife;
    refresh_if_old(now, name, interest);
}

std::shared_ptr<const control::Outlook> Selector::outlook_of(Instant now, const std::string& name) {
    const auto found = interests_.find(name);
    if (found == interests_.end()) return nullptr;
    refresh_if_old(now, name, found->second);
    return found->second.outlook;
}

void Selector::refresh_if_old(Instant now, const std::string& name, Interest& interest) {
    if (interest.index == catalogue_.index_of(name) &&
        interest.is_read == (now < interest.read_until))
        return;
    refresh(now, name, interest);
    has_news_ = true;
}

// -- One service --

/// The one that most instances name, so that a deploy can change it. If only one instance names it,
/// those without a policy vote for that of the overlay, which wins a tie. They abstain if it has
/// one of their tags: a standby must not get the requests of its primary.
control::Policy Selector::policy_of(const control::ServiceRows& rows,
                                    const control::Outlook& outlook) const {
    std::map<std::string_view, PolicyVotes> votes;
    for (const auto& row : rows) {
        if (!row->is_ordinary && !row->instance.policy.empty() && has_vote(*row, outlook))
            votes[row->instance.policy].add(row->instance);
    }
    if (votes.empty()) return policy_;
    const auto most =
        std::ranges::max_element(votes, {}, [](const auto& vote) { return vote.second; });
    // A later release may know more policies.
    control::Policy leading = control::Policy::parse(most->first, "policy").value_or(policy_);
    if (most->second.of_all > 1) return leading;
    const std::string of_overlay = to_string(policy_);
    PolicyVotes against;
    for (const auto& row : rows) {
        const control::ServiceInstance& one = row->instance;
        const bool objects =
            one.policy.empty() ? !has_tag_of(leading, one) : one.policy == of_overlay;
        if (objects && has_vote(*row, outlook)) against.add(one);
    }
    return most->second > against ? leading : policy_;
}

/// A zone that loses its ephemeral hosts is short of instances, until they retire.
bool Selector::is_missed(const control::ServiceRow& broken) const {
    const HostTable& table = catalogue_.host_table();
    const MemberId id = broken.host_id;
    const HostRecord& host = table.records().at(id);
    const bool has_ended = host.presence() >= Presence::left || table.is_replaced(host);
    return (!has_ended || host.statuses.is_ephemeral) && !table.is_excused(id, broken.instance.id);
}

/// A zone whose dead hosts have successors is not short of instances.
std::set<control::Outlook::Key> Selector::made_up_for(const control::ServiceRows& rows) const {
    const auto is_lost = [](const auto& row) {
        return !row->is_ordinary && row->instance.host_status == control::MemberStatus::dead &&
               !row->instance.is_available;
    };
    if (zone_label_.empty() || std::ranges::none_of(rows, is_lost)) return {};
    struct Zone {
        std::multimap<Instant, control::Outlook::Key> losses;
        std::multiset<Instant> additions;
    };
    std::map<std::string_view, Zone> zones;
    for (const auto& row : rows) {
        const control::ServiceInstance& one = row->instance;
        const HostRecord& host = catalogue_.host_table().records().at(row->host_id);
        Zone& zone = zones[control::zone_of(one.labels, zone_label_)];
        if (is_lost(row)) zone.losses.emplace(host.since, row->key());
        if (one.status != Status::starting)
            zone.additions.insert(host.instances.at(one.id).added_at);
    }
    std::set<control::Outlook::Key> found;
    for (auto& [name, zone] : zones) {
        for (const auto& [at, key] : zone.losses) {
            const auto successor = zone.additions.upper_bound(at);
            if (successor == zone.additions.end()) break;
            zone.additions.erase(successor);
            found.insert(key);
        }
    }
    return found;
}

control::Outlook Selector::look(Instant now, const control::ServiceList& list,
                                std::map<Probes::Key, control::Evidence> evidence,
                                Interest& interest) const {
    control::Outlook outlook{
        .zone_label = zone_label_, .zones = zone_order_.names(), .evidence = std::move(evidence)};
    outlook.policy = policy_of(list.rows(), outlook);
    if (outlook.policy.kind == control::Policy::Kind::near)
        outlook.retired = made_up_for(list.rows());
    if (const HostDescription* const own = catalogue_.own_description())
        outlook.own_zone = control::zone_of(own->labels, zone_label_);
    std::map<control::Outlook::Key, Instant> troubles;
    interest.hosts.clear();
    interest.renew_at = kNever;
    for (const auto& row : list.rows()) {
        const control::ServiceInstance& one = row->instance;
        const MemberId host = row->host_id;
        const bool is_new_host = interest.hosts.empty() || interest.hosts.back() != host;
        if (is_new_host && is_path_watched(*row)) interest.hosts.push_back(host);
        if (outlook.is_steady(*row) && !control::has_host(interest.troubles, host)) continue;
        const auto key = [&] { return row->key(); };
        const control::Rank rank = rank_of(outlook.evidence_of(*row));
        if (one.is_external)
            outlook.external_zones[key()] =
                catalogue_.lists().zones_checking(host, one.id, zone_label_);
        const bool is_usable = rank == control::Rank::available;
        // It serves although its daemon is silent, so it will need no time to recover.
        if (is_usable && !one.is_available) continue;
        const bool is_broken = one.status == Status::critical || one.status == Status::flapping;
        if (is_broken && !is_missed(*row)) {
            outlook.retired.insert(key());
        } else if (is_broken || (one.is_available && !is_usable && !one.is_unwatched)) {
            troubles.emplace(key(), kNever);
        } else if (!interest.troubles.empty()) {
            const auto before = interest.troubles.find(key());
            if (before == interest.troubles.end() || before->second <= now) continue;
            const Instant calm_at =
                one.is_available ? std::min(before->second, now + kFailbackCalm) : kNever;
            troubles.emplace(key(), calm_at);
            interest.renew_at = std::min(interest.renew_at, calm_at);
            outlook.recovering.insert(key());
        }
    }
    interest.troubles = std::move(troubles);
    return outlook;
}

void Selector::refresh(Instant now, const std::string& name, Interest& interest) {
    const auto list = catalogue_.find(name);
    const std::vector<MemberId> hosts = interest.hosts;
    EvidenceCollector::Collected collected = collector_.collect(now, *list);
    probes_.want(now, name, collected.targets);
    auto outlook = std::make_shared<const control::Outlook>(
        look(now, *list, std::move(collected.evidence), interest));
    interest.renew_at = std::min(interest.renew_at, collected.valid_until);
    // Ten times the work for each instance that is in doubt. Few of them delay nothing.
    constexpr Duration kRestPerInstance = std::chrono::microseconds(250);
    interest.rest_until = now + kRestPerInstance * std::ssize(outlook->evidence) - kRefreshPause;
    interest.misaddressed = std::move(collected.misaddressed);
    interest.list = list;
    are_hosts_old_ = are_hosts_old_ || hosts != interest.hosts;
    std::vector<const control::ServiceRow*> rows;
    rows.reserve(list->rows().size());
    for (const auto& row : list->rows()) rows.push_back(row.get());
    interest.is_read = now < interest.read_until;
    if (!interest.is_read) rows.clear();
    const control::Choice choice(*outlook, outlook->policy, rows);
    follow_failover(now, name, interest, choice.failover());
    follow_reserve(now, interest, choice);
    interest.is_unmatched = interest.is_read && is_unmatched(*outlook, list->rows());
    interest.proven.clear();
    for (const auto& [key, evidence] : outlook->evidence) {
        const HostRecord& host = catalogue_.host_table().records().at(key.first);
        if (!host.visible.is_up && is_proven(evidence, host.has_daemon_ended()))
            interest.proven.push_back(key);
    }
    // Somebody may have an answer with this index and another choice.
    const bool is_outdated = interest.outlook
                                 ? interest.index == list->index() && *outlook != *interest.outlook
                                 : !outlook->evidence.empty();
    if (is_outdated) catalogue_.renew_index(name);
    if (!interest.outlook || *outlook != *interest.outlook) interest.outlook = std::move(outlook);
    interest.index = catalogue_.index_of(name);
}

void Selector::follow_reserve(Instant now, Interest& interest, const control::Choice& choice) {
    std::set<MemberId> hosts;
    for (std::size_t at = 0; at < choice.rows().size(); ++at) {
        const control::ServiceRow& row = *choice.rows()[at];
        if (row.is_ordinary || row.fallback != control::Fallback::silent_daemon ||
            !is_used(choice.pick(at)))
            continue;
        hosts.insert(row.host_id);
        // It has served all the time, so it needs no time to recover.
        if (choice.is_reserve(at)) interest.troubles.erase(row.key());
    }
    interest.reserve_since = hosts.empty() ? kNever : std::min(interest.reserve_since, now);
    are_hosts_old_ = are_hosts_old_ || hosts != interest.reserve_hosts;
    interest.reserve_hosts = std::move(hosts);
}

void Selector::follow_failover(Instant now, const std::string& name, Interest& interest,
                               std::string reason) {
    if (reason.empty()) {
        if (std::exchange(interest.failover, std::nullopt)) outbox_.push(Shift{name, false, ""});
    } else if (interest.failover) {
        interest.failover->reason = std::move(reason);
    } else {
        ++failovers_begun_;
        interest.failover = Failover{name, reason, now};
        outbox_.push(Shift{name, true, std::move(reason)});
    }
}

// -- All services --

void Selector::advance(Instant now) {
    const bool is_look = now >= look_at_;
    if (collector_.follow_cut_off()) are_all_old_ = true;
    std::multimap<Instant, decltype(interests_)::iterator> due;
    for (auto each = interests_.begin(); each != interests_.end();) {
        auto& [name, interest] = *each;
        if (now >= interest.until) {
            if (interest.failover)
                outbox_.push(Shift{name, false, "it is no longer looked up here"});
            are_hosts_old_ = true;
            probes_.want(now, name, {});
            each = interests_.erase(each);
            continue;
        }
        const bool is_old =
            is_look && !catalogue_.lists().is_current(name, interest.list.lock().get());
        if (is_old || are_all_old_) interest.renew_from(now);
        if (now >= interest.renew_at) due.emplace(interest.renew_at, each);
        ++each;
    }
    // An outage concerns hundreds of services at once. The others stay due for the next turn.
    for (std::size_t rows = 0; const auto& [since, each] : due) {
        if (rows >= kRefreshedRowsMax) break;
        refresh(now, each->first, each->second);
        rows += catalogue_.find(each->first)->rows().size();
    }
    are_all_old_ = has_news_ = false;
    if (now >= look_at_) look_at_ = kNever;
    const std::uint64_t index = catalogue_.indexes().all + catalogue_.members_version();
    if (std::exchange(looked_index_, index) != index && !is_look && !interests_.empty())
        look_at_ = std::min(look_at_, now + kRefreshPause);
    for (Probes::Ask& ask : probes_.advance(now)) outbox_.push(std::move(ask));
    if (std::exchange(are_hosts_old_, false)) follow_hosts();
}

void Selector::follow_hosts() {
    std::vector<MemberId> hosts;
    std::set<MemberId> in_reserve;
    for (const auto& [name, interest] : interests_) {
        hosts.insert(hosts.end(), interest.hosts.begin(), interest.hosts.end());
        in_reserve.insert(interest.reserve_hosts.begin(), interest.reserve_hosts.end());
    }
    reserve_hosts_.insert(in_reserve.begin(), in_reserve.end());
    for (const MemberId id : std::exchange(reserve_hosts_, in_reserve))
        catalogue_.set_has_reserve(id, in_reserve.contains(id));
    std::ranges::sort(hosts);
    hosts.erase(std::ranges::unique(hosts).begin(), hosts.end());
    if (hosts == watched_) return;
    watched_ = std::move(hosts);
    outbox_.push(WatchPaths{watched_});
}

Instant Selector::deadline() const {
    if (has_news_) return Instant();
    Instant due = std::min(look_at_, probes_.deadline());
    for (const auto& [name, interest] : interests_)
        due = std::min({due, interest.until, interest.renew_at});
    return due;
}

// -- Reading --

std::vector<std::string> Selector::names() const {
    std::vector<std::string> all;
    all.reserve(interests_.size());
    for (const auto& [name, interest] : interests_) all.push_back(name);
    return all;
}

std::vector<Selector::Failover> Selector::failovers() const {
    std::vector<Failover> all;
    for (const auto& [name, interest] : interests_) {
        if (interest.failover) all.push_back(*interest.failover);
    }
    return all;
}

std::vector<std::pair<std::string, control::Policy>> Selector::unmatched() const {
    std::vector<std::pair<std::string, control::Policy>> all;
    for (const auto& [name, interest] : interests_) {
        if (interest.is_unmatched) all.emplace_back(name, interest.outlook->policy);
    }
    return all;
}

std::map<std::string, Selector::Dispute> Selector::disputes(Instant now) const {
    std::map<std::string, Dispute> found;
    const HostRecords& hosts = catalogue_.host_table().records();
    const auto self = hosts.find(catalogue_.host_table().self());
    if (self == hosts.end()) return found;
    const auto has_lasted = [now](const InstanceRecord& instance) {
        return !instance.is_hidden && is_available(instance.standing.status) &&
               now >= instance.held.written + kDisputePatience;
    };
    const std::string of_overlay = to_string(policy_);
    for (const auto& [id, own] : self->second.instances) {
        if (own.policy.empty() || !has_lasted(own)) continue;
        for (const auto& [place, other] : catalogue_.lists().instances_of(*own.name)) {
            const std::string& theirs = other->policy.empty() ? of_overlay : other->policy;
            if (theirs == own.policy || !has_lasted(*other)) continue;
            found[*own.name] = {own.policy, theirs, hosts.at(place.first).visible.description.name};
            break;
        }
    }
    return found;
}

std::vector<std::string> Selector::reserves_in_use(Instant now) const {
    std::vector<std::string> all;
    for (const auto& [name, interest] : interests_) {
        if (interest.reserve_since <= now - kReservePatience) all.push_back(name);
    }
    return all;
}

std::set<Probes::Key> Selector::proven() const {
    std::set<Probes::Key> all;
    for (const auto& [name, interest] : interests_)
        all.insert(interest.proven.begin(), interest.proven.end());
    return all;
}

std::set<Probes::Key> Selector::still_open() const {
    std::set<Probes::Key> all;
    for (const auto& [name, interest] : interests_) {
        for (const auto& [key, evidence] : interest.outlook->evidence) {
            if (evidence.daemon == control::Evidence::Daemon::silent &&
                evidence.port == control::Evidence::Port::accepts && !evidence.has_break)
                all.insert(key);
        }
    }
    return all;
}

std::set<MemberId> Selector::misaddressed() const {
    std::set<MemberId> all;
    for (const auto& [name, interest] : interests_)
        all.insert(interest.misaddressed.begin(), interest.misaddressed.end());
    return all;
}

void Selector::check_invariants() const {
    probes_.check_invariants();
    assert(interests_.size() <= kChosenServicesMax && std::ranges::is_sorted(watched_));
    for (const auto& [name, interest] : interests_) {
        assert(interest.outlook != nullptr && interest.index <= catalogue_.index_of(name));
        assert(interest.reserve_hosts.empty() == (interest.reserve_since == kNever));
        for (const auto& [key, evidence] : interest.outlook->evidence) {
            const bool is_asked = evidence.port != control::Evidence::Port::unasked;
            assert((!is_asked || probes_.has_targets(name)) && "evidence that nothing renews");
            assert(!evidence.is_gone && evidence.report != control::Evidence::Report::withdrawn);
        }
    }
}

}  // namespace grapevine::service
