#include "control/members.hpp"

#include <fmt/core.h>
#include <utility>

#include "base/text.hpp"

namespace grapevine::control {

std::string_view to_string(MemberStatus status) {
    return kMemberStatusNames.at(std::to_underlying(status));
}

std::string_view to_string(MemberEvent event) {
    static constexpr std::array<std::string_view, 9> kNames = {"joined",   "updated",   "suspected",
                                                               "cleared",  "died",      "left",
                                                               "returned", "forgotten", "path"};
    return kNames.at(std::to_underlying(event));
}

std::string_view to_string(MemberPath path) {
    return kMemberPathNames.at(std::to_underlying(path));
}

std::string id_text(MemberId member) {
    std::string text;
    assign_id_text(text, member);
    return text;
}

MemberId member_id_of(std::string_view text) {
    return MemberId(parse_number<std::uint64_t>(text, 16).value_or(0));
}

void assign_id_text(std::string& text, MemberId member) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    text.resize(member == kNobody ? 0 : 16);
    std::uint64_t rest = member.value();
    for (char& digit : text) {
        digit = kDigits[static_cast<std::size_t>(rest >> 60U)];
        rest <<= 4U;
    }
}

}  // namespace grapevine::control
