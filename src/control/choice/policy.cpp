#include "control/choice/policy.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>

#include "base/text.hpp"
#include "control/limits.hpp"

namespace grapevine::control {
namespace {

constexpr std::array<std::string_view, 3> kPolicyWords = {"all", "near", "local"};
constexpr std::array<std::string_view, 3> kTierPrefixes = {"zone:", "tag:", "*"};

}  // namespace

Outcome<Policy> Policy::parse(std::string_view text, std::string_view field) {
    if (text.size() > kPolicyBytesMax) {
        return refuse(Refusal::Code::over_limit, fmt::format("it has {} bytes", text.size()),
                      fmt::format("give at most {}", kPolicyBytesMax), std::string(field));
    }
    text = trim(text);
    if (text.empty()) return Policy();
    if (const auto word = std::ranges::find(kPolicyWords, text); word != kPolicyWords.end())
        return Policy{static_cast<Kind>(word - kPolicyWords.begin())};
    Policy policy{Kind::order};
    for (std::size_t begin = 0; begin <= text.size();) {
        const std::size_t end = std::min(text.find(',', begin), text.size());
        const std::string_view part = trim(text.substr(begin, end - begin));
        begin = end + 1;
        const auto prefix = std::ranges::find_if(
            kTierPrefixes, [&](std::string_view each) { return part.starts_with(each); });
        const bool has_prefix = prefix != kTierPrefixes.end();
        const std::string_view name = has_prefix ? trim(part.substr(prefix->size())) : "";
        if (!has_prefix || name.empty() != (*prefix == "*")) {
            return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a policy", part),
                          "write all, near, local, or an order such as zone:fra,zone:ams or "
                          "tag:primary,tag:standby,*",
                          std::string(field));
        }
        policy.order.push_back(
            {static_cast<Tier::By>(prefix - kTierPrefixes.begin()), std::string(name)});
    }
    return policy;
}

std::string to_string(const Policy& policy) {
    if (policy.kind != Policy::Kind::order)
        return std::string(kPolicyWords.at(static_cast<std::size_t>(policy.kind)));
    std::string text;
    for (const Policy::Tier& tier : policy.order) {
        text += fmt::format("{}{}{}", text.empty() ? "" : ",",
                            kTierPrefixes.at(static_cast<std::size_t>(tier.by)), tier.name);
    }
    return text;
}

}  // namespace grapevine::control
