#include "service/survey.hpp"

#include <algorithm>
#include <deque>
#include <tuple>

namespace grapevine::service {
namespace {

MemberId host_in_question(const control::ReaderQuestion& question, MemberId self) {
    return question.purpose == control::ReaderQuestion::Purpose::drain ? self : question.evicted;
}

/// Whether a former member with the addresses of this host had the service, as before the loss of
/// a state folder. An old list then leads to the new instances too.
bool was_served_by_predecessor(const HostTable& table, const Inquiry& inquiry) {
    const HostDescription* const host = table.description_of(inquiry.host);
    const auto is_any = [](const InstanceRecord& /*instance*/) { return true; };
    const auto has_served = [&](MemberId id) {
        return id != inquiry.host && table.description_of(id)->addresses == host->addresses &&
               table.are_all_instances(id, inquiry.name, is_any);
    };
    return host != nullptr && std::ranges::any_of(table.hosts_at(host->addresses), has_served);
}

}  // namespace

Survey::Survey(Instant now, const Catalogue& catalogue, MemberId self,
               const control::ReaderQuestion& question, Duration delay)
    : catalogue_(catalogue),
      self_(self),
      inquiry_{question.name, question.purpose, host_in_question(question, self)},
      until_(now + question.patience),
      delay_(delay) {}

void Survey::set_unmet_hosts(UnmetHosts unmet) {
    if (inquiry_.purpose != control::ReaderQuestion::Purpose::drain) return;
    if (std::exchange(unmet_, unmet) != unmet) index_ = 0;
}

Instant Survey::unmet_until() const {
    if (unmet_ != UnmetHosts::certain) return Instant::min();
    const HostRecords& hosts = catalogue_.host_table().records();
    return hosts.contains(self_) ? hosts.at(self_).since + Catalogue::kReaderLife : kNever;
}

void Survey::begin(Instant now) {
    hosts_.clear();
    unreached_.clear();
    for (HostTable::Reading& reading : catalogue_.host_table().hosts_reading(inquiry_.name))
        hosts_.emplace(reading.host, Host{std::move(reading.name)});
    // What this host has published of its own readers may be a moment old.
    if (const auto own = catalogue_.host(self_)) hosts_[self_] = {own->name};
    ask_at_ = now;
    relay_at_ = (is_listing() ? now : now + delay_) + kRelayAfter;
    relay_rounds_ = 0;
}

void Survey::answered(Instant now, MemberId host, std::vector<control::ReaderView> readers) {
    const auto found = hosts_.find(host);
    if (found == hosts_.end()) return;
    if (std::ranges::count(readers, control::ReaderState::confirmed, &control::ReaderView::state) >
        0)
        arrived_at_ = now + kUnderWay;
    found->second.readers = std::move(readers);
}

void Survey::relayed(Instant now, MemberId host, std::vector<control::ReaderView> readers) {
    // Its readers had only the time of one round, unless that was the last.
    const bool is_behind =
        std::ranges::count(readers, control::ReaderState::behind, &control::ReaderView::state) > 0;
    if (!is_behind || relay_at_ >= until_) answered(now, host, std::move(readers));
}

bool Survey::is_present(MemberId id) const {
    const HostRecords& hosts = catalogue_.host_table().records();
    return hosts.contains(id) && hosts.at(id).is_present();
}

bool Survey::may_use_old_list(const HostRecord& silent) const {
    const HostTable& table = catalogue_.host_table();
    const auto is_newer = [&](const InstanceRecord& each) { return each.first_at > silent.since; };
    return inquiry_.purpose != control::ReaderQuestion::Purpose::confirm && silent.statuses.reads &&
           !silent.visible.is_retired && !silent.statuses.has_left && !table.is_replaced(silent) &&
           (!table.are_all_instances(inquiry_.host, inquiry_.name, is_newer) ||
            was_served_by_predecessor(table, inquiry_));
}

Instant Survey::counts_until(MemberId id) const {
    // After that, the others would have told us of a living member.
    constexpr Duration kDiscoveryTime = std::chrono::seconds(5);
    const HostTable& table = catalogue_.host_table();
    const auto found = table.records().find(id);
    if (found == table.records().end()) return Instant::min();
    const HostRecord& host = found->second;
    // Most likely it was scaled in, and its programs with it.
    if (host.statuses.is_ephemeral && !host.is_present()) return Instant::min();
    if (host.visible.is_up) return kNever;
    // Its daemon has lost its state. The readers there need time to get the list from the new one.
    const HostRecord* const heir = table.heir_of(host, host.visible);
    if (heir != nullptr && inquiry_.purpose == control::ReaderQuestion::Purpose::drain &&
        heir->visible.description.name == host.visible.description.name)
        return heir->known_since + kReturnPatience;
    if (!may_use_old_list(host)) return Instant::min();
    if (host.is_gone_for_good()) return host.since + kAnnouncementDelay;
    const bool is_dated = host.is_seen_going || (host.status && !host.is_member);
    if (!is_dated && host.statuses.is_restarting && host.reported)
        return host.reported->written + Catalogue::kReaderLife;
    if (!is_dated && !host.was_present_at_stop && table.has_company())
        return host.since + kDiscoveryTime;
    return host.since + Catalogue::kReaderLife;
}

void Survey::give_up_on(MemberId id, const std::string& name) {
    const HostRecords& hosts = catalogue_.host_table().records();
    const auto found = hosts.find(id);
    // The programs of a machine that was shut down have ended with it.
    if (is_listing() || found == hosts.end() || !may_use_old_list(found->second) ||
        found->second.is_gone_for_good() || found->second.statuses.is_shutting_down)
        return;
    unreached_.insert(name);
}

void Survey::ended(Instant now) {
    ask_at_ = now + kRetryPause;
}

void Survey::advance(Instant now) {
    if (result_) return;
    if (const std::uint64_t index = catalogue_.index_of(inquiry_.name); index != index_) {
        const bool is_first = std::exchange(index_, index) == 0;
        const Inquiry before = inquiry_;
        // Our own list may not have lost an evicted host yet.
        if (!is_listing() && inquiry_.purpose != control::ReaderQuestion::Purpose::evict) {
            const auto list = catalogue_.find(inquiry_.name);
            inquiry_.fingerprint = fingerprint_of(*list, inquiry_.host);
            inquiry_.failing = fingerprint_of_failing(*list, inquiry_.host);
        }
        if (inquiry_ != before || is_first) begin(now);
    }
    for (auto each = hosts_.begin(); each != hosts_.end();) {
        const bool still_counts = each->second.readers || now < counts_until(each->first);
        if (!still_counts) give_up_on(each->first, each->second.name);
        each = still_counts ? std::next(each) : hosts_.erase(each);
    }
    std::vector<MemberId> awaited;
    Instant done_at = std::max(arrived_at_, unmet_until());
    for (auto& [id, host] : hosts_) {
        if (host.readers) continue;
        if (is_present(id)) {
            awaited.push_back(id);
        } else {
            host.is_asked = false;
            if (!is_listing()) done_at = std::max(done_at, counts_until(id));
        }
    }
    deadline_ = awaited.empty() ? std::min(until_, done_at) : until_;
    if (now >= deadline_) return finish(now);
    if (awaited.empty()) return;
    ask(now, awaited);
    if (now >= relay_at_) ask_through_others(now, std::move(awaited));
    deadline_ = std::min({deadline_, ask_at_, relay_at_});
}

void Survey::ask(Instant now, const std::vector<MemberId>& awaited) {
    bool is_due = now >= ask_at_;
    for (const MemberId id : awaited) {
        if (!std::exchange(hosts_.at(id).is_asked, true)) is_due = true;
    }
    if (!is_due) return;
    ask_ = Ask{awaited, inquiry_, until_ - now};
    ask_at_ = kNever;
}

void Survey::ask_through_others(Instant now, std::vector<MemberId> awaited) {
    // The readers there may need longer than ours, so each round has more time.
    const auto round = static_cast<std::int64_t>(++relay_rounds_);
    const Duration patience = std::min(until_ - now, (delay_ + 2 * kRelayAfter) * round);
    relay_at_ = now + patience;
    std::erase(awaited, self_);
    // Those that have answered come first, because we know that we reach them.
    std::deque<MemberId> others;
    for (const auto& [id, host] : catalogue_.host_table().records()) {
        if (id == self_ || !host.is_present() || std::ranges::binary_search(awaited, id)) continue;
        if (hosts_.contains(id)) {
            others.push_front(id);
        } else {
            others.push_back(id);
        }
    }
    if (awaited.empty() || others.empty()) return;
    if (awaited.size() > kRelayedHostsMax) awaited.resize(kRelayedHostsMax);
    Ask& relay = relay_.emplace(Ask{{}, inquiry_, patience});
    relay.inquiry.onward = std::move(awaited);
    for (std::size_t at = 0; at < std::min(kRelaysPerRound, others.size()); ++at)
        relay.hosts.push_back(others[((relay_rounds_ - 1) * kRelaysPerRound + at) % others.size()]);
}

void Survey::finish(Instant now) {
    using enum control::ReaderState;
    control::ReadersView view{inquiry_.name};
    for (auto& [id, host] : hosts_) {
        if (now >= counts_until(id)) continue;
        if (!host.readers && !catalogue_.host_table().is_up(id)) {
            host.readers = {{control::ReaderKind::daemon, "", behind,
                             "it is silent, and its programs may still use the old list"}};
        } else if (!host.readers) {
            host.readers = {{control::ReaderKind::daemon, "", behind, "it does not answer"}};
        }
        for (control::ReaderView& reader : *host.readers)
            view.readers.emplace_back(std::move(reader)).host = host.name;
    }
    for (const std::string& name : unreached_) {
        view.readers.push_back(
            {.kind = control::ReaderKind::daemon,
             .state = assumed,
             .reason = "it is silent, and its programs may still use the old list",
             .host = name});
    }
    if (unmet_ != UnmetHosts::none) {
        view.readers.push_back(
            {.kind = control::ReaderKind::daemon,
             .state = now < unmet_until() ? behind : assumed,
             .reason = "this daemon has not joined yet, and programs there may use an old list; "
                       "see 'grapevine info' here",
             .host = "the rest of the overlay"});
    }
    std::ranges::sort(view.readers, {}, [](const control::ReaderView& one) {
        return std::tie(one.host, one.kind, one.who, one.state);
    });
    result_ = std::move(view);
    deadline_ = kNever;
}

}  // namespace grapevine::service
