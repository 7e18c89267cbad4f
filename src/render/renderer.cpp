#include "render/renderer.hpp"

#include <fmt/core.h>

#include "control/limits.hpp"
#include "render/limits.hpp"
#include "render/program.hpp"

namespace grapevine::render {
namespace {

/// The groups and handlers that read services.
std::string names_of_readers(const Config& config) {
    std::string names;
    const auto add = [&](const std::string& name, const Selections& reads) {
        const bool is_reader = std::ranges::count(reads, Kind::service, &Selection::kind) > 0;
        if (is_reader && names.size() < kServiceTextBytesMax)
            names += (names.empty() ? "" : " ") + name;
        return is_reader;
    };
    for (const GroupSpec& group : config.groups) {
        for (const TemplateSpec& each : group.templates) {
            if (add(group.name, each.reads)) break;
        }
    }
    for (const HandlerSpec& handler : config.handlers) add(handler.id, handler.reads);
    return names;
}

}  // namespace

Renderer::Renderer(System& system, Config config, Options options)
    : config_(std::move(config)), context_{system, std::move(options)} {}

Outcome<std::unique_ptr<Renderer>> Renderer::open(System& system, Config config, Options options) {
    const json::value saved = GV_TRY(system.load());
    std::unique_ptr<Renderer> made(new Renderer(system, std::move(config), std::move(options)));
    Context& context = made->context_;
    for (const GroupSpec& spec : made->config_.groups) {
        made->groups_.emplace_back(context, spec, made->feed_, saved);
    }
    if (context.options.show) return made;
    GV_TRY_VOID(made->restore_removed_groups(saved.get_object()));
    if (context.options.is_once) return made;
    made->feed_.read_as(names_of_readers(made->config_));
    for (const HandlerSpec& spec : made->config_.handlers) {
        MakeHandler* const make = !spec.query.empty()    ? make_query_handler
                                  : !spec.topics.empty() ? make_event_handler
                                                         : make_change_handler;
        made->handlers_.push_back(make(context, spec, made->feed_, saved));
    }
    return made;
}

Outcome<void> Renderer::restore_removed_groups(const json::object& saved) {
    for (const auto& entry : saved) {
        const std::string name = entry.key();
        if (!name.starts_with(kJournalPrefix)) continue;
        const GroupSpec spec{.name = name.substr(kJournalPrefix.size())};
        if (std::ranges::count(config_.groups, spec.name, &GroupSpec::name) > 0) continue;
        GV_TRY_VOID(Installer(context_, spec, entry.value()).restore());
        GV_TRY_VOID(context_.system.save(name, {}));
    }
    return {};
}

void Renderer::follow() {
    const bool was_settled = feed_.is_settled();
    for (const Change& change : feed_.advance()) {
        for (Group& group : groups_) group.note(change);
        for (const auto& handler : handlers_) handler->note(change);
    }
    context_.may_begin = feed_.is_settled() && !is_ending_;
    if (was_settled || !feed_.is_settled()) return;
    context_.system.inform(
        fmt::format("the view has settled; members: {}", context_.view.count(Kind::members)));
    for (Group& group : groups_) group.note_view();
    for (const auto& handler : handlers_) handler->note_view();
}

void Renderer::await(json::value demand) {
    if (awaited_.size() >= kDemandsMax) return;
    const std::string service = string_at(demand, "service");
    const bool is_urgent = value_at(demand, "is_urgent") == true;
    Awaited& awaited = awaited_.emplace_back(Awaited{std::move(demand)});
    const auto add = [&](Pace* pace) {
        if (pace != nullptr) awaited.paces.emplace_back(pace, pace->await(is_urgent));
    };
    for (Group& group : groups_) {
        if (value_at(awaited.demand, "evicted").is_null()) {
            add(group.pace_for(service));
        } else {
            group.note_eviction();
        }
    }
    for (const auto& handler : handlers_) add(handler->pace_for(service));
}

void Renderer::confirm() {
    std::erase_if(awaited_, [&](const Awaited& awaited) {
        const std::string evicted = string_at(awaited.demand, "evicted");
        const auto may_name_it = [&](const Group& group) { return group.may_name(evicted); };
        if (!evicted.empty() && std::ranges::any_of(groups_, may_name_it)) return false;
        std::string refusal;
        for (const auto& [pace, changes] : awaited.paces) {
            if (!pace->has_done(changes)) return false;
            if (refusal.empty()) refusal = pace->refusal_of(string_at(awaited.demand, "service"));
        }
        context_.reports.confirm(awaited.demand, refusal);
        return true;
    });
}

Instant Renderer::advance(Instant now, WallTime wall) {
    context_.moment = {now, wall};
    context_.attempts = 0;
    follow();
    for (json::value& demand : feed_.take_demands()) await(std::move(demand));
    for (Group& group : groups_) group.advance();
    for (const auto& handler : handlers_) handler->advance();
    if (Program* const program = context_.options.program) {
        if (context_.may_begin && context_.installing == 0 &&
            std::ranges::all_of(groups_, &Group::has_files)) {
            program->begin();
        }
        program->advance(context_);
    }
    confirm();
    context_.reports.advance(context_.moment);
    return context_.moment.deadline;
}

bool Renderer::is_busy() const {
    return context_.installing > 0 || !context_.handling.empty() ||
           (!context_.reports.is_idle() && !context_.reports.is_failing());
}

std::optional<Outcome<void>> Renderer::outcome() const {
    if (feed_.failure()) return std::unexpected(*feed_.failure());
    Outcome<void> first;
    for (const Group& group : groups_) {
        if (!group.outcome()) return std::nullopt;
        if (first) first = *group.outcome();
    }
    return first;
}

}  // namespace grapevine::render
