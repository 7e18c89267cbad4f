#include "service/offer/evidence_collector.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace grapevine::service {
namespace {

using control::Evidence;

Evidence::Port port_in(const Probes::Findings& found) {
    using enum Evidence::Port;
    if (!found.port) return found.is_asked ? pending : queued;
    if (found.port == PortAnswer::accepts) return accepts;
    if (found.port == PortAnswer::refuses) return refuses;
    return found.silences > 1 ? silent_twice : silent;
}

Evidence::Check check_in(const Probes::Findings& found, const PublishedCheck& check) {
    using enum Evidence::Check;
    if (!found.check) return pending;
    if (found.check == CheckAnswer::passes) return check.identifies() ? identifies : passes;
    if (found.check == CheckAnswer::forbidden && !found.has_break) return none;
    return found.check == CheckAnswer::not_found && check.port == 0 ? not_found : fails;
}

bool has_failing_host_check(const control::ServiceRow& row) {
    return row.host && !std::ranges::all_of(row.host->checks, control::is_available,
                                            &control::ListedCheck::status);
}

/// A link leads to an address, so it stays broken when a new member takes that address.
void inherit_broken_link(const HostTable& table, MemberId heir, std::set<MemberId>& unreached) {
    const HostRecord& host = table.records().at(heir);
    const std::vector<Endpoint>& addresses = host.visible.description.addresses;
    if (!host.is_present() || heir == table.self()) return;
    for (const MemberId id : table.hosts_at(addresses)) {
        if (id == heir || !unreached.contains(id)) continue;
        const HostRecord& former = table.records().at(id);
        if (former.visible.description.addresses != addresses) continue;
        unreached.insert(heir);
        // From now on, the answers of the heir show whether the link works.
        if (!former.is_present()) unreached.erase(id);
    }
}

/// A daemon that answers checks its instances itself. Their probes may have ended before that, by a
/// drain or for lack of readers. Probes that still run keep their own findings.
void forget_breaks(Catalogue& catalogue, MemberId id) {
    const auto found = catalogue.host_table().records().find(id);
    if (found == catalogue.host_table().records().end()) return;
    const HostRecord& host = found->second;
    if (host.status != control::MemberStatus::alive) return;
    while (!host.breaks.empty()) catalogue.set_break(id, *host.breaks.begin(), /*has_break=*/false);
}

/// After a break, an answer of a port does not confirm what others say: that the member is there.
bool needs_answer_of_daemon(const HostTable& table, MemberId id) {
    const auto found = table.records().find(id);
    if (found == table.records().end() || !found->second.is_present()) return false;
    const HostRecord& host = found->second;
    return std::ranges::any_of(host.instances, [&](const auto& each) {
        return host.breaks.contains(each.second.number) && host.has_tcp_port(each.first);
    });
}

}  // namespace

// -- Facts about hosts --

bool EvidenceCollector::take_paths(Instant now, const PathReport& report) {
    std::map<MemberId, Path> paths;
    for (const PathVerdict& verdict : report.verdicts) {
        paths[verdict.host] = verdict.is_silent    ? Path::silent
                              : verdict.is_overdue ? Path::overdue
                                                   : Path::answers;
        if (!verdict.is_silent && !verdict.is_overdue) forget_breaks(catalogue_, verdict.host);
    }
    const std::size_t reached = std::erase_if(unreached_, [&](MemberId id) {
        return (paths.contains(id) && paths.at(id) == Path::answers) ||
               !catalogue_.host_table().records().contains(id);
    });
    last_answer_.reset();
    if (const auto time = report.unanswered_for)
        last_answer_ = time == Duration::max() ? Instant::min() : now - *time;
    // A living host answers as far as is known, so its first answer is no news. In a large service
    // those come ten times a second, and would have every service derived again.
    const auto has_news = [&](const auto& some, const auto& others) {
        return std::ranges::any_of(some, [&](const auto& each) {
            const auto& [id, path] = each;
            if (others.contains(id)) return others.at(id) != path;
            const auto host = catalogue_.host_table().records().find(id);
            return path != Path::answers || (host != catalogue_.host_table().records().end() &&
                                             host->second.status == control::MemberStatus::suspect);
        });
    };
    const bool is_same = reached == 0 && !has_news(paths, paths_) && !has_news(paths_, paths) &&
                         translated_ == report.translated;
    paths_ = std::move(paths);
    has_troubled_path_ =
        std::ranges::any_of(paths_, [](const auto& each) { return each.second != Path::answers; });
    translated_ = report.translated;
    return follow_cut_off() || !is_same;
}

bool EvidenceCollector::follow_cut_off() {
    constexpr std::size_t kLostMin = 2;
    std::set<MemberId> lost;
    if (last_answer_) {
        lost = catalogue_.host_table().hosts_there_since(*last_answer_, kLostMin);
        // Machines whose daemons went earlier are lost too if no port answers any more.
        lost.merge(probes_.hosts_if_all_are_silent());
    }
    const bool is_cut_off = lost.size() >= kLostMin;
    probes_.set_cut_off(is_cut_off);
    return std::exchange(is_cut_off_, is_cut_off) != is_cut_off;
}

void EvidenceCollector::follow_port(Instant now, MemberId host, PortAnswer answer) {
    if (answer != PortAnswer::silent) {
        if (!needs_answer_of_daemon(catalogue_.host_table(), host)) unreached_.erase(host);
        return;
    }
    // The pings begin again when that host returns or our overlay restarts, without their verdict.
    if (paths_.contains(host) && paths_.at(host) == Path::silent) unreached_.insert(host);
    const Probes::Machine machine = probes_.machine_of(host);
    // A firewall may drop connections to a port of UDP, which must not cut a grace short.
    if (machine.is_silent && machine.has_tcp) catalogue_.end_grace(now, host);
    if (!machine.is_silent || catalogue_.host_table().is_up(host)) return;
    unreached_.insert(host);
    if (machine.silent_for >= kOffAfter) catalogue_.note_off(now, host);
}

std::size_t EvidenceCollector::silent_paths() const {
    return static_cast<std::size_t>(std::ranges::count(paths_ | std::views::values, Path::silent));
}

// -- Facts about instances --

Evidence::Daemon EvidenceCollector::daemon_of(const control::ServiceRow& row, MemberId id) const {
    using enum Evidence::Daemon;
    const control::ServiceInstance& instance = row.instance;
    if (row.fallback == control::Fallback::silent_daemon) return silent;
    // The host of an external instance only checks it.
    if (instance.is_own || instance.is_external) return answers;
    if (instance.is_unwatched) return in_grace;
    const bool is_suspect = instance.host_status == control::MemberStatus::suspect;
    // Our own pings know better than the suspicion of others whether we reach it.
    const auto path = paths_.find(id);
    if (path == paths_.end() ? is_suspect : path->second == Path::silent) return in_doubt;
    if (unreached_.contains(id)) return in_doubt;
    const bool is_overdue = path != paths_.end() && path->second == Path::overdue;
    return is_suspect || is_overdue || is_cut_off_ ? in_grace : answers;
}

Instant EvidenceCollector::gone_at(const Subject& one) const {
    const bool is_off = one.host.is_off() && !one.row.instance.is_external;
    if (is_off) return Instant::min();
    const HostTable& table = catalogue_.host_table();
    if (table.is_replaced(one.host)) return table.hand_over_until(one.host, one.host.visible);
    return std::min(one.host.since + reserve_time_, one.host.gone_for_good_at());
}

EvidenceCollector::Collected EvidenceCollector::collect(Instant now,
                                                        const control::ServiceList& list) {
    Collected collected;
    const bool is_calm = !probes_.has_targets(list.name()) && translated_.empty();
    const bool do_members_answer = !has_troubled_path_ && unreached_.empty() && !is_cut_off_;
    for (const auto& row : list.rows()) {
        if (row->is_ordinary && is_calm && do_members_answer) continue;
        const control::ServiceInstance& instance = row->instance;
        if (!instance.is_available && row->fallback == control::Fallback::none) continue;
        const MemberId id = row->host_id;
        if (!unreached_.empty() && (!paths_.contains(id) || paths_.at(id) == Path::overdue))
            inherit_broken_link(catalogue_.host_table(), id, unreached_);
        const Evidence::Daemon daemon = daemon_of(*row, id);
        if (daemon == Evidence::Daemon::answers && translated_.empty() &&
            !probes_.has_targets(list.name(), id))
            continue;
        const HostRecord& host = catalogue_.host_table().records().at(id);
        const Probes::Key key = row->key();
        const Subject one{*row,
                          key,
                          id,
                          host,
                          host.instances.at(instance.id),
                          probes_.findings(list.name(), key)};
        if (daemon == Evidence::Daemon::answers) {
            collect_heard(now, one, collected);
        } else {
            collect_unheard(now, one, daemon, collected);
        }
    }
    space_probes(list.name(), collected);
    return collected;
}

void EvidenceCollector::collect_heard(Instant now, const Subject& one, Collected& collected) {
    const control::ServiceInstance& instance = one.row.instance;
    catalogue_.set_break(one.host_id, one.instance.number, /*has_break=*/false);
    Evidence evidence{.report = control::evidence_in(one.row).report,
                      .wishes = control::wishes_of(instance.metadata)};
    const bool has_ended = one.findings.has_refused && one.findings.is_tcp;
    const bool fails_check =
        one.findings.check == CheckAnswer::fails || one.findings.check == CheckAnswer::not_found;
    // A daemon that has just returned does not know yet what its program has done meanwhile.
    const bool knows_better = instance.is_available ? has_ended || fails_check
                                                    : one.findings.check == CheckAnswer::passes;
    const Instant trusted_at = one.findings.unheard_at + kReturnPatience;
    if (knows_better && now < trusted_at) {
        if (!has_ended || !instance.is_available) evidence.daemon = Evidence::Daemon::in_grace;
        collected.valid_until = std::min(collected.valid_until, trusted_at);
        add_probes(one, evidence, collected);
        evidence.has_break = has_ended;
    } else if (!instance.is_available) {
        return;
    } else if (std::ranges::binary_search(translated_, one.host_id) && !instance.has_own_address &&
               instance.port != 0 && reserve_time_ != Duration::zero() &&
               evidence.wishes.when_silent <= control::WhenSilent::prefer) {
        // Its daemon has not answered at this address. Any answer of the port proves the address.
        collected.targets[one.key] = {
            .address = instance.address, .port = instance.port, .pause = Probes::kNoMore};
        evidence.port = port_in(one.findings);
        if (one.findings.port.value_or(PortAnswer::silent) != PortAnswer::silent) return;
        evidence.daemon = Evidence::Daemon::in_doubt;
        if (one.findings.silences > 1) collected.misaddressed.insert(one.host_id);
    }
    if (rank_of(evidence) != control::Rank::available) collected.evidence[one.key] = evidence;
}

void EvidenceCollector::collect_unheard(Instant now, const Subject& one, Evidence::Daemon daemon,
                                        Collected& collected) {
    const control::ServiceInstance& instance = one.row.instance;
    if (daemon == Evidence::Daemon::silent) {
        // The daemon before this one may have found that, and such a machine gets no more probes.
        if (one.host.was_found_off && !unreached_.contains(one.host_id) &&
            catalogue_.host_table().heir_of(one.host, one.host.visible) == nullptr)
            unreached_.insert(one.host_id);
        const Instant end = gone_at(one);
        if (now >= end) return;
        collected.valid_until = std::min(collected.valid_until, end);
    }
    Evidence evidence{.report = control::evidence_in(one.row).report,
                      .daemon = daemon,
                      .is_cut_off = is_cut_off_,
                      .wishes = control::wishes_of(instance.metadata)};
    if (instance.port != 0 && reserve_time_ != Duration::zero() &&
        evidence.wishes.when_silent <= control::WhenSilent::prefer) {
        add_probes(one, evidence, collected);
        collected.targets.at(one.key).unheard_at = now;
        if (one.findings.has_break || evidence.check == Evidence::Check::not_found)
            catalogue_.set_break(one.host_id, one.instance.number, /*has_break=*/true);
    }
    // Readers are not woken for probes that change nothing.
    if (!instance.is_available || rank_of(evidence) != control::Rank::available)
        collected.evidence[one.key] = evidence;
}

void EvidenceCollector::add_probes(const Subject& one, Evidence& evidence, Collected& collected) {
    const control::ServiceInstance& instance = one.row.instance;
    const PublishedInstance published = decode_instance(one.instance.held.content).value();
    Probes::Target& target = collected.targets[one.key] = {
        .address = instance.address,
        .port = instance.port,
        .is_of_host = !instance.is_external,
        .is_tcp = published.is_tcp ||
                  std::ranges::count(one.host.statuses.listening, published.number) > 0,
        .has_break = one.host.breaks.contains(published.number)};
    // A port of UDP refuses too, although its program works.
    const bool is_tcp = target.is_tcp || one.findings.is_tcp;
    const bool was_silent = !one.findings.port && unreached_.contains(one.host_id);
    evidence.port = was_silent ? Evidence::Port::silent : port_in(one.findings);
    evidence.has_break = is_tcp && (target.has_break || one.findings.has_break);
    if (evidence.port == Evidence::Port::refuses && !is_tcp &&
        evidence.daemon != Evidence::Daemon::silent) {
        evidence.port = Evidence::Port::unasked;
        // A daemon that has crashed has not named its ports of TCP, and may have taken the program
        // with it.
        if (instance.is_unwatched && !one.host.may_be_restarting())
            evidence.daemon = Evidence::Daemon::in_doubt;
    }
    if (published.check) target.check = runnable(*published.check, one.row);
    if (!published.check || !target.check) return;
    target.check_pause = std::chrono::milliseconds(target.check->interval_ms);
    // Most restarts are over before its own daemon would have run the next check.
    if (instance.is_unwatched && !evidence.has_break)
        target.check_from = one.host.since + target.check_pause;
    evidence.check = check_in(one.findings, *published.check);
    const bool has_passed = one.findings.check == CheckAnswer::passes;
    const bool can_overrule = published.check->is_only && !has_failing_host_check(one.row);
    if (has_passed && evidence.report != Evidence::Report::passing && !can_overrule)
        evidence.check = Evidence::Check::none;
}

/// Each reader has a turn of its own, so the load on an instance does not grow with their number.
void EvidenceCollector::space_probes(const std::string& service, Collected& collected) const {
    if (collected.targets.empty()) return;
    const HostTable::Turn turn = catalogue_.host_table().turn_among_readers(service);
    for (Probes::Target& target : collected.targets | std::views::values) {
        target.pause = std::max(target.pause, turn.count * kProbeSpacing);
        target.check_delay = turn.place * kCheckSpacing;
        target.check_pause = std::max(target.check_pause, turn.count * kCheckSpacing);
    }
}

}  // namespace grapevine::service
