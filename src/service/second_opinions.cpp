#include "service/second_opinions.hpp"

#include <algorithm>
#include <utility>

#include "base/text.hpp"

namespace grapevine::service {

using control::Opinion;
using control::WhenSilent;

MemberId host_of(const std::string& id) {
    return MemberId(parse_number<std::uint64_t>(id, 16).value_or(0));
}

bool SecondOpinions::follow_isolation(Instant now) {
    isolated_until_ = catalogue_.host_table().is_isolated(now)
                          ? kNever
                          : std::min(isolated_until_, now + kIsolationEcho);
    const bool was_isolated = std::exchange(is_isolated_, now < isolated_until_);
    return was_isolated != is_isolated_;
}

SecondOpinions::Verdicts SecondOpinions::judge(Instant now, const control::ServiceList& list,
                                               const std::map<MemberId, bool>& paths) {
    Verdicts verdicts;
    if (reserve_time_ == Duration::zero()) return verdicts;
    const bool has_probes = probes_.has_targets(list.name());
    std::size_t watched = 0;
    for (const auto& row : list.rows()) {
        const control::ServiceInstance& instance = row->instance;
        const bool is_lost = row->fallback == control::Fallback::silent_daemon;
        const bool is_alive = instance.host_status == control::MemberStatus::alive;
        if (instance.is_available && is_alive) ++watched;
        if (instance.is_own || (!is_lost && (!instance.is_available || instance.is_external)))
            continue;
        const MemberId id = host_of(instance.host_id);
        const bool is_path_silent = paths.contains(id) && paths.at(id);
        if (is_alive && !is_path_silent && !is_unheard(id) && !has_probes) continue;
        const PortProbes::Key key(instance.host_id, instance.id);
        const Case one{instance,
                       id,
                       catalogue_.host_table().records().at(id),
                       key,
                       probes_.findings(list.name(), key),
                       control::wishes_of(instance.metadata).when_silent,
                       row->fails_checks()};
        if (is_lost) {
            judge_lost(now, one, verdicts);
        } else if (one.can_be_asked()) {
            judge_available(now, one, is_path_silent, verdicts);
        }
    }
    // The only instance is used as long as it accepts, and nothing is gained when it ceases to.
    for (auto& [key, target] : verdicts.targets) {
        const bool is_settled = list.rows().size() == 1 &&
                                probes_.findings(list.name(), key).last == PortAnswer::accepts;
        target.is_urgent = !is_settled && (target.is_urgent || verdicts.targets.size() > watched);
    }
    return verdicts;
}

void SecondOpinions::judge_available(Instant now, const Case& one, bool is_path_silent,
                                     Verdicts& verdicts) const {
    const std::uint32_t number = one.host.instances.at(one.instance.id).number;
    const bool is_announced = std::ranges::count(one.host.statuses.listening, number) > 0;
    // A port of UDP refuses too, although its program works.
    const bool has_ended =
        one.findings.last == PortAnswer::refuses && (one.findings.is_tcp || is_announced);
    const bool is_preferred = one.wish == WhenSilent::prefer;
    const bool is_silent = one.host.status != control::MemberStatus::alive ||
                           is_unheard(one.host_id) || (is_path_silent && is_preferred);
    if (!is_silent && !(has_ended && now < one.host.since + kReturnPatience)) return;
    verdicts.targets[one.key] = {.address = one.instance.address,
                                 .port = one.instance.port,
                                 .is_tcp = is_announced,
                                 .is_urgent = true,
                                 .is_endless = true};
    if (has_ended) {
        verdicts.opinions[one.key] = Opinion::refuses;
    } else if (one.findings.last == PortAnswer::silent) {
        verdicts.opinions[one.key] = Opinion::silent;
    } else if (is_preferred) {
        verdicts.opinions[one.key] = Opinion::vouched;
    }
}

void SecondOpinions::judge_lost(Instant now, const Case& one, Verdicts& verdicts) {
    if (one.wish == WhenSilent::drop || now >= one.host.since + reserve_time_ ||
        catalogue_.host_table().dismissed().contains(one.host_id) || is_superseded(one.host))
        return;
    const bool may_restart =
        one.host.is_seen_going && now < one.host.since + HostRecord::kAnnouncementDelay;
    if (one.host.is_gone_for_good() && !may_restart) return;
    if (!one.can_be_asked()) {
        if (is_isolated_ || one.wish == WhenSilent::keep)
            verdicts.opinions[one.key] = Opinion::unknown;
        return;
    }
    Opinion& opinion = verdicts.opinions[one.key] = opinion_of_lost(now, one);
    // An open port does not outweigh its checks, so it can only be the last resort.
    if (one.fails_checks && opinion < Opinion::refuses) opinion = Opinion::unknown;
    verdicts.targets[one.key] = {.address = one.instance.address,
                                 .port = one.instance.port,
                                 .is_urgent = opinion == Opinion::vouched,
                                 .is_endless = is_isolated_};
}

Opinion SecondOpinions::opinion_of_lost(Instant now, const Case& one) const {
    const PortProbes::Findings& found = one.findings;
    // The news of the death can come before the first answer, and a standby must wait for that.
    if (!found.last && one.wish == WhenSilent::prefer && now < one.host.since + kReturnPatience)
        return Opinion::vouched;
    if (!found.last) return found.is_asked ? Opinion::unknown : Opinion::queued;
    if (found.last == PortAnswer::refuses) return Opinion::refuses;
    if (found.last == PortAnswer::accepts)
        return is_isolated_ || one.wish == WhenSilent::prefer ? Opinion::vouched : Opinion::accepts;
    // One lost packet must not take the last instance away.
    return found.is_repeated && !is_isolated_ ? Opinion::silent : Opinion::unknown;
}

bool SecondOpinions::is_superseded(const HostRecord& host) {
    const std::uint64_t index = catalogue_.indexes().hosts;
    if (std::exchange(addresses_index_, index) != index) {
        living_addresses_.clear();
        for (const auto& [id, each] : catalogue_.host_table().records()) {
            if (each.is_present()) living_addresses_.insert(each.face.description.addresses);
        }
    }
    return living_addresses_.contains(host.face.description.addresses);
}

}  // namespace grapevine::service
