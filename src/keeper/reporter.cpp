#include "keeper/reporter.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/json.hpp"
#include "base/overloaded.hpp"
#include "base/text.hpp"

namespace grapevine::keeper {
namespace {

void log_change(Driver& driver, const std::string& overlay, const control::HistoryEntry& entry) {
    using Event = control::HistoryEvent;
    const Event event = entry.event;
    const bool is_bad =
        event == Event::died || event == Event::crashed || event == Event::failed_over;
    if (!is_bad && event != Event::returned && event != Event::failed_back) return;
    const bool has_reason = !entry.reason.empty() && event != Event::returned;
    driver.log(is_bad ? control::Severity::warning : control::Severity::info,
               event == Event::died || event == Event::returned ? "members" : "services",
               fmt::format("overlay '{}': {}{}", overlay, entry.text,
                           has_reason ? ": " + entry.reason : ""));
}

}  // namespace

Reporter::Reporter(Driver& driver, std::string overlay, service::Registry& registry,
                   Readers& readers, const std::vector<storage::Entry>& stored,
                   Driver::Task advance_all, Driver::Task on_change)
    : driver_(driver),
      overlay_(std::move(overlay)),
      registry_(registry),
      readers_(readers),
      advance_all_(std::move(advance_all)),
      on_change_(std::move(on_change)),
      watch_(driver_.moment(), overlay_, registry_, stored) {
    if (const std::size_t damaged = watch_.history().damaged(); damaged > 0) {
        driver_.log(control::Severity::error, "store",
                    fmt::format("overlay '{}': {} damaged entries of the history were left out",
                                overlay_, damaged));
    }
}

void Reporter::tick(const Surroundings& surroundings) {
    registry_.time().correct(surroundings.clock_correction_ms);
    auto conditions = control::conditions_of_overlay(surroundings.conditions, overlay_);
    const auto& obstacle = registry_.follower().obstacle();
    const bool is_explained = std::ranges::count(conditions, control::ConditionKind::overlay_failed,
                                                 &control::Condition::kind) > 0;
    if (obstacle && !is_explained) {
        conditions.push_back({control::ConditionKind::overlay_stopped,
                              {},
                              "nothing is known about the other hosts: " + obstacle->message,
                              obstacle->cure});
    }
    watch_.tick(driver_.moment(), {surroundings.host_name, surroundings.zone_label,
                                   std::move(conditions), readers_.testimonies()});
}

void Reporter::note(const control::LogItem::Event& event, const BatchEntry& content) {
    const std::string_view topic = content.topic;
    const bool is_announcement =
        topic.starts_with("render.template.") || topic.starts_with("render.handler.");
    if (!is_announcement) return;
    const boost::json::value announced = json_or_null(as_text(content.payload));
    // Everybody can publish anything to these topics.
    if (string_at(announced, "action").empty()) return;
    watch_.add(driver_.now(),
               MemberId(parse_number<std::uint64_t>(event.publisher, 16).value_or(0)),
               {.name = std::string(topic.substr(topic.rfind('.') + 1)),
                .action = string_at(announced, "action"),
                .cause = string_at(announced, "cause"),
                .at_ms = event.published_at.unix_ms});
    perform_all();
}

void Reporter::advance() {
    watch_.advance(driver_.now());
    perform_all();
}

void Reporter::close() {
    watch_.close(driver_.now());
    perform_all();
}

const control::StatusView& Reporter::view() {
    watch_.note_reading(driver_.now());
    const control::StatusView& present = watch_.view(driver_.now());
    perform_all();
    return present;
}

control::ServiceDiagnosis Reporter::diagnose(const std::string& service) {
    watch_.note_reading(driver_.now());
    control::ServiceDiagnosis found = watch_.diagnose(driver_.now(), service);
    const auto& hosts = registry_.catalogue().host_table().records();
    for (control::InstanceDiagnosis& each : found.instances) {
        const auto host =
            hosts.find(MemberId(parse_number<std::uint64_t>(each.detail.host_id, 16).value_or(0)));
        each.is_tcp = host != hosts.end() && host->second.has_tcp_port(each.detail.instance);
    }
    return found;
}

Outcome<std::vector<std::string>> Reporter::dismiss(const std::string& problem,
                                                    const control::Remit& remit) {
    auto dismissed = watch_.dismiss(driver_.now(), problem, remit);
    if (dismissed) {
        for (const std::string& name : dismissed->unserved) readers_.withdraw_testimony(name);
    }
    advance_all_();
    if (!dismissed) return std::unexpected(dismissed.error());
    return std::move(dismissed->ids);
}

void Reporter::retire(const control::RetireRequest& request,
                      std::function<void(Outcome<control::RetiredView>)> reply) {
    auto plan = watch_.retire(driver_.now(), request);
    if (!plan) return reply(std::unexpected(plan.error()));
    if (plan->writes.empty()) return reply(plan->view);
    const auto show = lifetime_.guard([this] {
        watch_.end_dealt_with(driver_.now());
        advance_all_();
    });
    driver_.write_entries(
        std::move(plan->writes),
        [show, reply = std::move(reply), view = plan->view](const Outcome<void>& written) {
            if (!written) return reply(std::unexpected(written.error()));
            show();
            reply(view);
        });
}

void Reporter::perform_all() {
    const auto saved = lifetime_.guard(
        [this](const Outcome<void>& done) { watch_.saved(driver_.now(), done.has_value()); });
    while (const auto action = watch_.poll()) {
        std::visit(Overloaded{
                       [&](const status::Watch::Save& save) {
                           // A failure also shows as the condition disk_failing.
                           driver_.store(save.batch, saved);
                       },
                       [&](const status::Watch::Recorded& recorded) {
                           log_change(driver_, overlay_, recorded.entry);
                       },
                       [&](const status::Watch::Expect& expect) {
                           // The clerk writes again what does not show.
                           driver_.write_entries(expect.entries, [](const Outcome<void>&) {});
                       },
                       [&](const status::Watch::Changed&) { on_change_(); },
                   },
                   *action);
    }
}

}  // namespace grapevine::keeper
