#include "service/port_probes.hpp"

#include <algorithm>
#include <tuple>

namespace grapevine::service {

Instant PortProbes::Probe::due() const {
    if (running != 0) return kNever;
    if (!findings.is_asked) return began;
    if (!target.is_endless && failing_since <= asked_at - kGiveUp) return kNever;
    const Duration age = asked_at - began;
    // An urgent one has the shortest pause for a minute.
    return asked_at + (target.is_urgent ? std::clamp(age / 120, kPauseMin, kUrgentPauseMax)
                                        : std::clamp(age / 4, kPauseMin, kPauseMax));
}

void PortProbes::want(Instant now, const std::string& service,
                      const std::map<Key, Target>& targets) {
    if (targets.empty()) {
        services_.erase(service);
        return;
    }
    std::map<Key, Probe>& probes = services_[service];
    std::erase_if(probes, [&](const auto& known) {
        const auto wanted = targets.find(known.first);
        return wanted == targets.end() || wanted->second.port != known.second.target.port ||
               wanted->second.address != known.second.target.address;
    });
    for (const auto& [key, target] : targets) {
        Probe& probe = probes.try_emplace(key, Probe{target, now}).first->second;
        probe.target = target;
        probe.findings.is_tcp = probe.findings.is_tcp || target.is_tcp;
        due_ = std::min(due_, probe.due());
    }
}

void PortProbes::answered(Instant now, const Connect& connect, std::optional<PortAnswer> answer) {
    const auto service = services_.find(connect.service);
    if (service == services_.end()) return;
    const auto found = service->second.find(connect.key);
    if (found == service->second.end() || found->second.running != connect.number) return;
    Probe& probe = found->second;
    probe.running = 0;
    if (answer) {
        const bool accepts = answer == PortAnswer::accepts;
        probe.findings.is_repeated = std::exchange(probe.findings.last, answer) == answer;
        probe.findings.is_tcp = probe.findings.is_tcp || accepts;
        probe.failing_since = accepts ? kNever : std::min(probe.failing_since, now);
    }
    due_ = std::min(due_, probe.due());
}

Instant PortProbes::deadline() const {
    if (recent_.size() < kPortProbesPerSecondMax) return due_;
    return std::max(due_, recent_.front() + std::chrono::seconds(1));
}

std::vector<PortProbes::Connect> PortProbes::advance(Instant now) {
    std::vector<Connect> starting;
    if (now < deadline()) return starting;
    // Those that have waited longest are first.
    std::multimap<Instant, std::tuple<const std::string&, const Key&, Probe&>> waiting;
    for (auto& [service, probes] : services_) {
        for (auto& [key, probe] : probes)
            waiting.emplace(probe.due(), std::tie(service, key, probe));
    }
    for (const auto& [due, entry] : waiting) {
        due_ = due;
        if (now < deadline()) return starting;
        const auto& [service, key, probe] = entry;
        probe.running = ++last_number_;
        probe.asked_at = now;
        probe.findings.is_asked = true;
        starting.push_back({service, key, probe.running, probe.target.address, probe.target.port});
        recent_.push_back(now);
        if (recent_.size() > kPortProbesPerSecondMax) recent_.pop_front();
    }
    due_ = kNever;
    return starting;
}

PortProbes::Findings PortProbes::findings(const std::string& service, const Key& key) const {
    const auto probes = services_.find(service);
    if (probes == services_.end()) return {};
    const auto found = probes->second.find(key);
    return found == probes->second.end() ? Findings() : found->second.findings;
}

bool PortProbes::is_off(const std::string& host_id) const {
    bool has_tcp = false;
    for (const auto& [service, probes] : services_) {
        for (auto each = probes.lower_bound({host_id, ""});
             each != probes.end() && each->first.first == host_id; ++each) {
            const Findings& found = each->second.findings;
            if (found.last != PortAnswer::silent || !found.is_repeated) return false;
            has_tcp = has_tcp || found.is_tcp;
        }
    }
    return has_tcp;
}

}  // namespace grapevine::service
