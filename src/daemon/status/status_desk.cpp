#include "daemon/status/status_desk.hpp"

#include <algorithm>

#include "base/json.hpp"
#include "base/overloaded.hpp"
#include "base/text.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

void log_change(const std::string& overlay, const control::HistoryEntry& entry) {
    using enum control::HistoryEvent;
    const std::string reason = entry.reason.empty() ? "" : ": " + entry.reason;
    if (entry.event == died) {
        runtime::log::warn("members", "overlay '{}': {}{}", overlay, entry.text, reason);
    } else if (entry.event == returned) {
        runtime::log::info("members", "overlay '{}': {}", overlay, entry.text);
    } else if (entry.event == failed_back) {
        runtime::log::info("services", "overlay '{}': {}{}", overlay, entry.text, reason);
    } else if (entry.event == crashed || entry.event == failed_over) {
        runtime::log::warn("services", "overlay '{}': {}{}", overlay, entry.text, reason);
    }
}

}  // namespace

StatusDesk::StatusDesk(Context context, const std::vector<storage::Entry>& stored)
    : context_(std::move(context)),
      watch_({context_.loop.now(), runtime::wall_now()}, context_.overlay, context_.registry,
             stored) {
    if (const std::size_t damaged = watch_.history().damaged(); damaged > 0) {
        runtime::log::error("store",
                            "overlay '{}': {} damaged entries of the history were left out",
                            context_.overlay, damaged);
    }
}

void StatusDesk::tick(Surroundings surroundings) {
    context_.registry.time().correct(surroundings.clock_correction_ms);
    const auto& obstacle = context_.registry.follower().obstacle();
    const bool is_explained = std::ranges::count(surroundings.conditions, "overlay_failed",
                                                 &control::Condition::name) > 0;
    if (obstacle && !is_explained) {
        surroundings.conditions.push_back(
            {"overlay_stopped", "", "error",
             "nothing is known about the other hosts: " + obstacle->message, obstacle->cure});
    }
    watch_.tick({context_.loop.now(), runtime::wall_now()},
                {std::move(surroundings.host_name), std::move(surroundings.zone_label),
                 std::move(surroundings.conditions)});
    context_.drain();
}

void StatusDesk::note(const control::LogItem::Event& event) {
    const std::string_view topic = event.topic;
    const bool is_announcement =
        topic.starts_with("render.template.") || topic.starts_with("render.handler.");
    if (!is_announcement || !event.payload) return;
    const boost::json::value announced = json_or_null(as_text(*event.payload));
    // Everybody can publish anything to these topics.
    if (string_at(announced, "action").empty()) return;
    watch_.add(context_.loop.now(),
               MemberId(parse_number<std::uint64_t>(event.publisher, 16).value_or(0)),
               {.name = std::string(topic.substr(topic.rfind('.') + 1)),
                .action = string_at(announced, "action"),
                .cause = string_at(announced, "cause"),
                .at_ms = event.published_at.unix_ms});
    perform_all();
}

void StatusDesk::advance() {
    watch_.advance(context_.loop.now());
    perform_all();
}

void StatusDesk::close() {
    watch_.close(context_.loop.now());
    perform_all();
}

const control::StatusView& StatusDesk::view() {
    const control::StatusView& present = watch_.view(context_.loop.now());
    perform_all();
    return present;
}

Outcome<std::vector<std::string>> StatusDesk::dismiss(const std::string& problem) {
    auto ids = watch_.dismiss(context_.loop.now(), problem);
    context_.drain();
    return ids;
}

void StatusDesk::perform_all() {
    const auto saved =
        lifetime_.guard([this](bool is_written) { watch_.saved(context_.loop.now(), is_written); });
    while (const auto action = watch_.poll()) {
        std::visit(Overloaded{
                       [&](const status::Watch::Save& save) {
                           // A failure also shows as the condition disk_failing.
                           context_.store.write(save.batch, [&loop = context_.loop,
                                                             saved](const Outcome<void>& done) {
                               loop.post([saved, is_done = done.has_value()] { saved(is_done); });
                           });
                       },
                       [&](const status::Watch::Recorded& recorded) {
                           log_change(context_.overlay, recorded.entry);
                       },
                       [&](const status::Watch::Changed&) { context_.on_change(); },
                   },
                   *action);
    }
}

std::vector<control::Condition> conditions_of_overlay(const std::vector<control::Condition>& all,
                                                      const std::string& overlay) {
    // The subjects of these are no overlays.
    const auto is_of_the_daemon = [](const std::string& name) {
        return name == "service_file_failing" || name == "overlay_ambiguous" ||
               name.starts_with("xds_");
    };
    std::vector<control::Condition> found;
    for (control::Condition condition : all) {
        if (condition.name == "service_failing" || condition.name == "host_in_maintenance")
            continue;
        std::string& subject = condition.subject;
        if (!subject.empty() && !is_of_the_daemon(condition.name)) {
            if (subject != overlay && !subject.starts_with(overlay + '/')) continue;
            subject.erase(0, overlay.size() + 1);
        }
        found.push_back(std::move(condition));
    }
    return found;
}

}  // namespace grapevine::daemon
