#include "control/owners.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <fmt/core.h>
#include <set>
#include <tuple>

#include "base/checksum.hpp"
#include "base/mutant.hpp"
#include "base/nearest.hpp"

namespace grapevine::control {
namespace {

constexpr std::size_t kTooHeavy = kOwnerWeightSumMax + 1;

/// A member, or an instance of a service.
struct Participant {
    OwnersView::Owner owner;  ///< Scores are made from the text of its id.
    std::size_t weight = 1;
};

struct Candidate {
    std::uint64_t score = 0;
    OwnersView::Owner owner;
};

std::string label_of(const Labels& labels, std::string_view key) {
    const auto found = std::ranges::find(labels, key, &Labels::value_type::first);
    return found == labels.end() ? std::string() : found->second;
}

std::size_t weight_of(const MemberView& member) {
    const std::string text = label_of(member.labels, "weight");
    std::size_t weight = 0;
    const char* const last = text.data() + text.size();
    const auto [end, failure] = std::from_chars(text.data(), last, weight);
    if (failure == std::errc::result_out_of_range) return kTooHeavy;
    const bool is_number = failure == std::errc() && end == last;
    return is_number ? std::min(weight, kTooHeavy) : 1;
}

/// The best of as many draws as the member has weight: its chance to win is proportional to that.
std::uint64_t score_of(std::uint64_t key, std::uint64_t member, std::size_t weight) {
    std::uint64_t best = 0;
    for (std::size_t draw = 0; draw < weight; ++draw) {
        best = std::max(best, scatter(key ^ scatter(member + draw)));
    }
    return best;
}

OwnersView choose_owners(const OwnersQuestion& question, std::vector<Participant> participants) {
    OwnersView view;
    view.key = question.key;
    const std::uint64_t key = scatter(fnv1a(as_bytes(question.key)));
    std::uint64_t fingerprint = 0;
    std::vector<Candidate> candidates;
    for (auto& [owner, weight] : participants) {
        if (weight == 0) continue;
        const std::uint64_t id = scatter(fnv1a(as_bytes(owner.id)));
        // A sum does not depend on the order of the members.
        fingerprint += scatter(id ^ scatter(weight) ^ fnv1a(as_bytes(owner.zone)));
        if (GV_MUTANT(constant_fingerprint)) fingerprint = 0;
        candidates.push_back({score_of(key, id, weight), std::move(owner)});
    }
    view.fingerprint = fmt::format("{:016x}", fingerprint);
    std::ranges::sort(candidates, std::greater<>(), [](const Candidate& candidate) {
        return std::tie(candidate.score, candidate.owner.id);
    });
    // Round by round, each zone gives its best member that is left.
    while (view.owners.size() < question.count && !candidates.empty()) {
        std::set<std::string> zones;
        std::erase_if(candidates, [&](Candidate& candidate) {
            if (view.owners.size() == question.count) return false;
            const bool is_spread = !question.spread_label.empty();
            if (is_spread && !zones.insert(candidate.owner.zone).second) return false;
            view.owners.push_back(std::move(candidate.owner));
            return true;
        });
    }
    return view;
}

/// `holders`: members or instances, also those that take no part now. So the death of the last
/// member with a label does not make the question invalid.
template <typename Holder>
Outcome<void> check_spread(const std::string& label, const std::vector<Holder>& holders,
                           std::string_view kind) {
    if (label.empty() || holders.empty()) return {};
    std::set<std::string_view> known;
    for (const Holder& holder : holders) {
        for (const auto& [key, value] : holder.labels) {
            if (key == label) return {};
            if (known.size() < kSpreadHintsMax) known.insert(key);
        }
    }
    const std::vector<std::string_view> names(known.begin(), known.end());
    return refuse(Refusal::Code::invalid, fmt::format("no {} has the label '{}'", kind, label),
                  names.empty() ? "give the hosts this label, or do not spread the owners"
                                : nearest_cure(label, names),
                  "spread");
}

Outcome<void> check_weights(const std::vector<Participant>& participants) {
    std::uint64_t sum = 0;
    for (const Participant& participant : participants) sum += participant.weight;
    if (sum <= kOwnerWeightSumMax) return {};
    return refuse(
        Refusal::Code::over_limit,
        fmt::format("the weights add up to more than {}; '{}' has the largest", kOwnerWeightSumMax,
                    std::ranges::max(participants, {}, &Participant::weight).owner.name),
        "use smaller weights: only their ratios matter");
}

std::vector<Participant> participants_of(const OwnersQuestion& question,
                                         const std::vector<MemberView>& members) {
    std::vector<Participant> participants;
    for (const MemberView& member : members) {
        if (!is_present(member.status) && !GV_MUTANT(dead_own_keys)) continue;
        participants.push_back(
            {{id_text(member.id), member.name, label_of(member.labels, question.spread_label)},
             weight_of(member)});
    }
    return participants;
}

std::vector<Participant> participants_of(const OwnersQuestion& question,
                                         const std::vector<ServiceInstance>& instances) {
    std::vector<Participant> participants;
    for (const ServiceInstance& instance : instances) {
        if (!instance.is_available) continue;
        // The weight of an instance replaces the label "weight" of its host.
        const std::string zone = question.spread_label == "weight"
                                     ? std::to_string(instance.weight)
                                     : label_of(instance.labels, question.spread_label);
        participants.push_back(
            {{instance.host_id + '/' + instance.id, instance.id, zone, address_of(instance)},
             static_cast<std::size_t>(std::min<std::uint64_t>(instance.weight, kTooHeavy))});
    }
    return participants;
}

}  // namespace

OwnersView owners_of(const OwnersQuestion& question, const std::vector<MemberView>& members) {
    return choose_owners(question, participants_of(question, members));
}

OwnersView owners_of(const OwnersQuestion& question,
                     const std::vector<ServiceInstance>& instances) {
    return choose_owners(question, participants_of(question, instances));
}

Outcome<OwnersView> checked_owners_of(const OwnersQuestion& question,
                                      const std::vector<MemberView>& members) {
    GV_TRY_VOID(check_spread(question.spread_label, members, "member"));
    auto participants = participants_of(question, members);
    GV_TRY_VOID(check_weights(participants));
    return choose_owners(question, std::move(participants));
}

Outcome<OwnersView> checked_owners_of(const OwnersQuestion& question,
                                      const std::vector<ServiceInstance>& instances) {
    if (question.spread_label != "weight") {
        GV_TRY_VOID(check_spread(question.spread_label, instances, "host of this service"));
    }
    auto participants = participants_of(question, instances);
    GV_TRY_VOID(check_weights(participants));
    return choose_owners(question, std::move(participants));
}

}  // namespace grapevine::control
