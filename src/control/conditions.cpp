#include "control/conditions.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace grapevine::control {
namespace {

/// The refusal of a file can quote any part of it, such as a key in the wrong place.
void withhold_quotes(Condition& condition) {
    if (condition.kind == ConditionKind::reload_failed) {
        condition.text = "the last reload was refused";
    } else if (condition.kind == ConditionKind::service_file_failing) {
        condition.text = "the file is left out, or keeps its previous definition";
    } else if (condition.kind == ConditionKind::render_file_failing) {
        condition.text = "the renderer cannot use the file";
    } else {
        return;
    }
    condition.cure = "run 'grapevine info' on that host to see the cause and its cure";
}

bool concerns(const Condition& condition, const std::string& overlay) {
    if (rule_of(condition.kind).scope != ConditionScope::daemon)
        return condition.overlay == overlay;
    return condition.only_in.empty() || std::ranges::count(condition.only_in, overlay) > 0;
}

}  // namespace

const ConditionRule& rule_of(ConditionKind kind) {
    assert(kind < ConditionKind::unknown);
    return condition_table()[static_cast<std::size_t>(kind)];
}

ConditionKind condition_kind_of(std::string_view name) {
    const auto table = condition_table();
    const auto found = std::ranges::find(table, name, &ConditionRule::name);
    return found == table.end() ? ConditionKind::unknown : found->kind;
}

Condition::Condition(ConditionKind of_kind, ConditionPlace place, std::string what,
                     std::string how_to_cure, std::int64_t began_ms)
    : kind(of_kind),
      name(rule_of(kind).name),
      overlay(std::move(place.overlay)),
      subject(std::move(place.item)),
      severity(rule_of(kind).severity),
      text(std::move(what)),
      cure(std::move(how_to_cure)),
      since_ms(began_ms) {}

std::string Condition::full_subject() const {
    return overlay.empty() || subject.empty() ? overlay + subject : overlay + '/' + subject;
}

ConditionAudience Condition::audience() const {
    return kind == ConditionKind::unknown ? ConditionAudience::all_hosts : rule_of(kind).audience;
}

std::vector<Condition> conditions_of_overlay(const std::vector<Condition>& all,
                                             const std::string& overlay) {
    std::vector<Condition> found;
    for (const Condition& condition : all) {
        if (condition.audience() == ConditionAudience::nobody || !concerns(condition, overlay))
            continue;
        Condition& own = found.emplace_back(condition);
        own.overlay.clear();
        own.only_in.clear();
        withhold_quotes(own);
    }
    return found;
}

}  // namespace grapevine::control
