#include "sim/year/pager.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;

void add_alerts(const control::StatusView& status, std::map<std::string, Duration>& alerts) {
    for (const control::ProblemView& problem : status.problems) {
        for (const control::Alert& alert : problem.alerts)
            alerts[fmt::format("{} {} {}", to_string(alert.kind), alert.service, problem.id)] = 0s;
    }
}

}  // namespace

std::map<std::string, Duration> Pager::scrape() {
    std::map<std::string, Duration> alerts{{"unwatched", 5min}};
    has_problems_ = false;
    std::uint64_t most = 0;
    // Only the daemons that reach the most members count.
    for (const HostIndex host : fleet_.answering()) {
        control::Services& services = *fleet_.api(host);
        if (fleet_.host(host).is_unplugged || !services.lookup().is_settled()) continue;
        const control::StatusView& status = services.status().view();
        has_problems_ = has_problems_ || !status.problems.empty();
        if (status.members < most) continue;
        if (status.members > std::exchange(most, status.members)) alerts.clear();
        add_alerts(status, alerts);
    }
    return alerts;
}

void Pager::step() {
    const Moment now = fleet_.world().now();
    if (now < scrape_at_) return;
    scrape_at_ = now + kScrapePause;
    const auto present = scrape();
    std::erase_if(alerts_, [&](const auto& alert) { return !present.contains(alert.first); });
    bool is_quiet = true;
    for (const auto& [name, patience] : present) {
        Alert& alert = alerts_.try_emplace(name, Alert{now + patience}).first->second;
        if (now < alert.due) continue;
        is_quiet = false;
        if (std::exchange(alert.is_firing, true)) continue;
        ++card_.verdict.pages;
        if (std::exchange(has_paged_, true) || need_ == Need::nobody) {
            card_.add(Score::needless, 1,
                      fmt::format("page '{}', {}", name,
                                  need_ == Need::nobody ? "although nobody is needed"
                                                        : "after another for this fault"));
        }
        card_.note(fmt::format("page '{}'", name));
    }
    const Callers::Outage outage = callers_.longest_outage();
    if (is_quiet && outage.length > kQuietAllowance)
        card_.add(Score::missed, kScrapePause / 1s, outage.text + ", and the pager is quiet");
}

void Pager::clean_up() {
    control::OverlayStatus& status = fleet_.api(fleet_.answering().front())->status();
    const std::vector<control::ProblemView> problems = status.view().problems;
    for (const control::ProblemView& problem : problems) {
        if (problem.is_dismissable && status.dismiss(problem.id))
            card_.note(problem.id + " is dismissed");
    }
}

}  // namespace grapevine::sim::year
