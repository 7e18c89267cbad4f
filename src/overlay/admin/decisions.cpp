#include "overlay/admin/decisions.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <map>

#include "overlay/admission/reports.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::overlay {

std::vector<control::DecisionView> decisions_of(const Overlay& overlay) {
    std::vector<control::DecisionView> decisions;
    for (const wire::SharedNotice& notice : overlay.node().notices().all()) {
        if (notice->kind > control::kDecisionKindNames.size()) continue;
        decisions.push_back({.kind = static_cast<control::DecisionKind>(notice->kind),
                             .name = notice->name,
                             .epoch = notice->epoch,
                             .signer = to_base64url(notice->author),
                             .needs_adoption = !is_authorised(overlay.settings(), *notice)});
    }
    return decisions;
}

std::vector<control::Condition> decision_conditions(const Overlay& overlay) {
    const std::string& name = overlay.settings().name;
    std::vector<control::Condition> found;
    const auto unadopted =
        std::ranges::count_if(decisions_of(overlay), &control::DecisionView::needs_adoption) +
        static_cast<std::ptrdiff_t>(unadopted_count(overlay));
    if (unadopted > 0) {
        found.push_back({control::ConditionKind::decisions_unadopted,
                         {name},
                         fmt::format("no present operator has signed {} of the overlay's "
                                     "decisions; this host obeys them, but new members do not",
                                     unadopted),
                         "name the same operators on all hosts; then run on a host with this "
                         "condition: grapevine operator adopt --operator-key FILE"});
    }
    if (const auto id = overlay.admin().rotation().ignored_first_key()) {
        found.push_back(
            {control::ConditionKind::key_overruled,
             {name},
             fmt::format("key {} is the first of the configuration, but key {} of the last "
                         "rotation encrypts, and every host that has it stays a member",
                         id->value(), overlay.admin().rotation().ring().front().id.value()),
             "change to it with 'grapevine keys rotate --key KEY', or take it out of the "
             "configuration; to exclude a stolen host, use 'grapevine evict'"});
    }
    if (overlay.admin().rotation().has_no_valid_key()) {
        found.push_back({control::ConditionKind::key_missing,
                         {name},
                         "the key of the last rotation is not in the state folder any more, and "
                         "rotations have removed the configured keys",
                         "give this host a new invitation: grapevine invite, and grapevine join"});
    }
    return found;
}

std::optional<control::Condition> settings_condition(const Overlay& overlay) {
    const protocol::Membership& membership = overlay.node().membership();
    const auto ours = native::settings_mark_of(*membership.self_record());
    if (!ours) return std::nullopt;
    struct Party {
        std::size_t size = 0;
        std::string_view first_name;
    };
    std::map<std::uint32_t, Party> parties;
    membership.for_each([&](const protocol::Member& member) {
        const auto mark = native::settings_mark_of(*member.record);
        if (!mark || !member.is_present()) return;
        Party& party = parties[*mark];
        if (party.size++ == 0 || member.record->name < party.first_name)
            party.first_name = member.record->name;
    });
    const std::size_t our_size = parties[*ours].size;
    parties.erase(*ours);
    const auto largest =
        std::ranges::max_element(parties, {}, [](const auto& each) { return each.second.size; });
    if (largest == parties.end() || largest->second.size < our_size) return std::nullopt;
    const std::string text = overlay.settings().common.value_or("");
    return control::Condition{
        control::ConditionKind::settings_differ,
        {overlay.settings().name},
        fmt::format("settings that must be equal on all members differ from those of '{}'; this "
                    "host has {}",
                    largest->second.first_name, text.empty() ? "the defaults" : text),
        "compare 'grapevine info' on both hosts, then set them for all: grapevine config propose "
        "SETTING=VALUE"};
}

std::optional<control::Condition> refusal_condition(Instant now, const Overlay& overlay) {
    const wire::Notice* const refused = overlay.node().notices().refused(now);
    const auto author =
        refused != nullptr ? refused->author : overlay.gates().exchange().refused_author(now);
    if (!author) return std::nullopt;
    const std::string& name = overlay.settings().name;
    return control::Condition{
        control::ConditionKind::decisions_refused,
        {name},
        fmt::format("this host ignores decisions of the overlay, such as rotations and evictions, "
                    "because their signer {} is not one of its operators",
                    to_base64url(*author)),
        fmt::format(
            "if that is a present operator, name it in the configuration, in a new invitation for "
            "--join, or with 'grapevine "
            "overlay change {} "
            "--operator KEY'; if a former one, run 'grapevine operator adopt' on an older member",
            name)};
}

}  // namespace grapevine::overlay
