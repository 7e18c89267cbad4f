#include "sim/year/pager.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <iterator>
#include <utility>
#include <vector>

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;

bool is_of_service(control::AlertKind kind) {
    return kind == control::AlertKind::service_down || kind == control::AlertKind::service_short;
}

}  // namespace

void Pager::begin(Need need) {
    need_ = need;
    may_repeat_.clear();
    sources_.clear();
    short_before_.clear();
    for (const auto& [service, since] : short_since_) short_before_.insert(name_of(service));
    // Nothing is scraped while quiet time is skipped, so every scrape may have met some fault.
    std::erase_if(paged_, [&](const auto& each) {
        const Subject& subject = each.first;
        return std::ranges::count(alerts_, subject, &Alert::first) == 0 && !has_cause(subject);
    });
}

std::optional<std::set<Pager::Alert>> Pager::scrape() {
    std::vector<const control::StatusView*> views;
    const Moment now = fleet_.world().now();
    has_problems_ = false;
    for (const HostIndex host : fleet_.world().members()) {
        control::Services* const services = fleet_.api(host);
        if (services == nullptr || fleet_.links().is_unplugged(host)) {
            failed_at_[host] = now;
        } else if (services->lookup().is_settled()) {
            const control::StatusView& view = services->status().view();
            has_problems_ = has_problems_ || !view.problems.empty();
            const auto failed = failed_at_.find(host);
            if (failed == failed_at_.end() || now > failed->second + kReturnTime)
                views.push_back(&view);
        }
    }
    if (views.empty()) return std::nullopt;
    const std::uint64_t most = std::ranges::max(views, {}, &control::StatusView::members)->members;
    std::set<Alert> alerts;
    std::map<Subject, std::set<std::string>> sources;
    for (const control::StatusView* view : views) {
        // Except for testimony, only the daemons that reach the most members raise an alert.
        const bool counts = view->members == most;
        for (const control::CriticalAlert& alert : view->alerts) {
            const Alert critical{{alert.kind, alert.service}, alert.id};
            const bool is_reported = alert.is_due && (counts || alert.is_testified);
            if (is_reported || (2 * view->members > most && alerts_.contains(critical))) {
                alerts.insert(critical);
                sources[critical.first].insert(view->host);
            }
        }
        for (const control::ProblemView& problem : view->problems) {
            if (problem.kind != control::ProblemKind::condition) continue;
            for (const control::ProblemDetail& detail : problem.details)
                sources[{control::AlertKind::condition, problem.id}].insert(detail.host);
        }
        if (2 * view->members > most) keep_warnings(*view, alerts);
        if (counts) add_warnings(*view, alerts);
    }
    for (auto& [subject, hosts] : sources) sources_[subject] = std::move(hosts);
    return alerts;
}

void Pager::keep_warnings(const control::StatusView& view, std::set<Alert>& alerts) const {
    for (const control::ProblemView& problem : view.problems) {
        for (const Alert& open : alerts_) {
            if (open.first.name == problem.id && !problem.alerts.empty()) alerts.insert(open);
        }
    }
}

/// A warning keeps its first kind, and stays while its incident is listed.
void Pager::add_warnings(const control::StatusView& view, std::set<Alert>& alerts) const {
    for (const control::ProblemView& problem : view.problems) {
        const auto is_of_it = [&](const Alert& each) { return each.first.name == problem.id; };
        if (const auto open = std::ranges::find_if(alerts_, is_of_it); open != alerts_.end())
            alerts.insert(*open);
        for (const control::Alert& alert : problem.alerts) {
            if (!is_of_service(alert.kind) && alert.kind != control::AlertKind::partition &&
                std::ranges::none_of(alerts, is_of_it))
                alerts.insert({{alert.kind, problem.id}, problem.id});
        }
    }
}

std::uint64_t Pager::working_instances(Service service, bool must_be_heard) {
    const auto works = [&](HostIndex host) {
        const Program& program = *fleet_.program(host, service);
        if (!must_be_heard) return program.serves() && !program.is_drained;
        return program.state == Program::State::working && !program.is_drained &&
               fleet_.api(host) != nullptr && !fleet_.links().concerns(host) &&
               !fleet_.host(host).computer.is_disk_full;
    };
    return static_cast<std::uint64_t>(std::ranges::count_if(fleet_.hosts_of(service), works));
}

/// A working instance whose daemon may be silent proves nothing, so a page for it has a cause.
bool Pager::has_cause(const Subject& subject) {
    if (subject.kind == control::AlertKind::partition)
        return !fleet_.links().is_sound() || fleet_.answering().size() + 2 <= fleet_.size();
    if (!is_of_service(subject.kind)) return fleet_.has_fault();
    return std::ranges::any_of(kServices, [&](Service service) {
        if (name_of(service) != subject.name) return false;
        const bool is_down = subject.kind == control::AlertKind::service_down;
        return !callers_.outages(service).empty() ||
               working_instances(service, /*must_be_heard=*/true) <
                   (is_down ? 1 : fleet_.plan(service).needs());
    });
}

void Pager::judge_page(const Subject& subject) {
    const std::string page = fmt::format("page '{} {}'", to_string(subject.kind), subject.name);
    ++card_.verdict.pages;
    const bool has_recovered = recovered_.erase(subject) > 0;
    const bool is_repeated = !paged_.try_emplace(subject, kEndOfTime).second && !has_recovered;
    const bool may_repeat = may_repeat_.erase(subject) > 0;
    // A fleet of one host cannot have the instances that a service needs.
    const bool is_old =
        subject.kind == control::AlertKind::service_short && short_before_.contains(subject.name);
    if (need_ == Need::nobody && !is_old) {
        card_.add(Score::needless, 1, page + ", although nobody is needed");
    } else if (is_repeated && may_repeat) {
        card_.excuse(Excuse::repeated, 1);
    } else if (is_repeated) {
        card_.add(Score::needless, 1, page + " for the second time");
    }
    card_.note(page);
}

void Pager::note_end(const Subject& subject) {
    card_.note(fmt::format("the alert '{} {}' ends", to_string(subject.kind), subject.name));
    std::optional<Service> down;
    for (const Service service : kServices) {
        if (subject == Subject{control::AlertKind::service_down, name_of(service)}) down = service;
    }
    if (card_.faults_overlap() && (witnesses_.were_away(down, kOutlastAllowance) ||
                                   witnesses_.were_all_away(sources_[subject], kOutlastAllowance)))
        may_repeat_.insert(subject);
}

void Pager::judge_silence(Service service) {
    const Moment now = fleet_.world().now();
    if (working_instances(service, /*must_be_heard=*/false) >= fleet_.plan(service).needs())
        short_since_.erase(service);
    else
        short_since_.try_emplace(service, now);
    const bool is_named = std::ranges::any_of(alerts_, [&](const Alert& alert) {
        const auto& [kind, name] = alert.first;
        return kind == control::AlertKind::partition ||
               (is_of_service(kind) && name == name_of(service));
    });
    if (is_named || now < jumped_at_ + kJumpAllowance) return;
    const auto miss = [this](const std::string& what) {
        card_.add(Score::missed, kScrapePause / 1s, what + ", and no alert names that");
    };
    bool is_late = false;
    for (const auto& [host, length] : callers_.outages(service)) {
        if (length <= kQuietAllowance) continue;
        is_late = true;
        // All daemons are scraped, so the witness is also the scraped daemon that keeps running.
        if (card_.faults_overlap() && !witnesses_.has_stayed(host, kQuietAllowance)) continue;
        return miss(fmt::format("{}: all requests for {} have failed for {} s",
                                fleet_.host(host).name, name_of(service), length / 1s));
    }
    if (short_since_.contains(service) && now > short_since_.at(service) + kShortageAllowance) {
        is_late = true;
        if (!card_.faults_overlap() || witnesses_.has_any_stayed(kShortageAllowance))
            return miss(name_of(service) + " has too few instances");
    }
    if (is_late) card_.excuse(Excuse::unwatched, kScrapePause / 1s);
}

void Pager::judge_diagnosis(Service service) {
    const auto is_blocked = [&](HostIndex host) {
        return fleet_.program(host, service)->is_blocked;
    };
    if (std::ranges::none_of(fleet_.hosts_of(service), is_blocked)) {
        blocked_since_.erase(service);
        return;
    }
    const Moment now = fleet_.world().now();
    // The fault began after the scrape before.
    const Moment since = blocked_since_.try_emplace(service, now - kScrapePause).first->second;
    if (now <= since + kDiagnosisAllowance) return;
    const std::string id = "condition:port_unreachable:" + name_of(service);
    const auto shows_it = [&](const control::ProblemView& problem) {
        return problem.id == id || std::ranges::count(problem.absorbed, id) > 0;
    };
    for (const HostIndex host : fleet_.answering()) {
        if (std::ranges::any_of(fleet_.api(host)->status().view().problems, shows_it)) continue;
        return card_.add(Score::missed, kScrapePause / 1s,
                         fmt::format("{}: status does not show {}", fleet_.host(host).name, id));
    }
}

void Pager::step() {
    witnesses_.step();
    for (const auto& [subject, since] : paged_) {
        if (card_.faults_overlap() && !has_cause(subject)) recovered_.insert(subject);
    }
    const Moment now = fleet_.world().now();
    if (now < scrape_at_) return;
    if (now > scrape_at_ + 1h) jumped_at_ = now;
    scrape_at_ = now + kScrapePause;
    auto present = scrape();
    if (!present) return;
    const std::set<Alert> before = std::exchange(alerts_, *std::move(present));
    for (const Alert& alert : before) {
        if (!alerts_.contains(alert)) note_end(alert.first);
    }
    std::set<Subject> firing;
    for (const Alert& alert : alerts_) {
        firing.insert(alert.first);
        if (!before.contains(alert)) judge_page(alert.first);
    }
    for (auto each = paged_.begin(); each != paged_.end();) {
        auto& [subject, since] = *each;
        since = has_cause(subject) ? kEndOfTime : std::min(since, now);
        const bool is_firing = firing.contains(subject);
        const bool is_over = since <= now - (is_firing ? kOutlastAllowance : Duration());
        if (is_over && is_firing) {
            card_.add(Score::needless, 1,
                      fmt::format("the alert '{} {}' has no cause", to_string(subject.kind),
                                  subject.name));
        }
        each = is_over ? paged_.erase(each) : std::next(each);
    }
    for (const Service service : kServices) {
        judge_silence(service);
        judge_diagnosis(service);
    }
}

void Pager::clean_up() {
    // A daemon that was away during a fault may not show it, and the page has come from another.
    const HostIndex host = std::ranges::max(fleet_.answering(), {}, [this](HostIndex each) {
        std::uint64_t count = 0;
        for (const control::ProblemView& problem : fleet_.api(each)->status().view().problems)
            count += problem.is_dismissable ? problem.count : 0;
        return count;
    });
    control::OverlayStatus& status = fleet_.api(host)->status();
    const std::vector<control::ProblemView> problems = status.view().problems;
    for (const control::ProblemView& problem : problems) {
        if (problem.is_dismissable && status.dismiss(problem.id, {}))
            card_.note(problem.id + " is dismissed");
    }
}

}  // namespace grapevine::sim::year
