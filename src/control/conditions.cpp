#include "control/conditions.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace grapevine::control {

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
        const ConditionRule& rule = rule_of(condition.kind);
        if (rule.audience == ConditionAudience::nobody) continue;
        if (rule.scope == ConditionScope::daemon || condition.overlay == overlay)
            found.emplace_back(condition).overlay.clear();
    }
    return found;
}

}  // namespace grapevine::control
