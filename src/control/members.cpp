#include "control/members.hpp"

#include <fmt/core.h>
#include <utility>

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
    return member == kNobody ? std::string() : fmt::format("{:016x}", member.value());
}

}  // namespace grapevine::control
