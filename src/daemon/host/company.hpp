#pragma once

#include <cstddef>
#include <fmt/core.h>
#include <set>
#include <variant>

#include "base/error.hpp"
#include "control/log.hpp"

namespace grapevine::daemon {

/// Whether as many members as the setting `wait_for` requires have been alive at the same time
/// since the overlay started. It stays so when some leave or die later.
class Company {
public:
    /// `members` includes this one.
    void expect(std::size_t members) { expected_ = members; }

    void note(const control::LogItem& item) {
        if (is_complete_) return;
        if (const auto* const one = std::get_if<control::LogItem::Member>(&item.what)) {
            note(one->member);
        } else if (const auto* const some = std::get_if<control::LogItem::Members>(&item.what)) {
            for (const control::MemberView& member : some->members) note(member);
        }
        is_complete_ = others_.size() + 1 >= expected_;
    }

    [[nodiscard]] bool is_complete() const {
        return is_complete_ || others_.size() + 1 >= expected_;
    }

    /// See control::Control::check_view.
    [[nodiscard]] Outcome<void> check() const {
        if (is_complete()) return {};
        return refuse(Refusal::Code::unavailable,
                      fmt::format("this daemon has found {} of the {} members that wait_for asks "
                                  "for, so it cannot answer for the whole overlay",
                                  others_.size() + 1, expected_),
                      "ask another host, or see why the others are missing: grapevine info; if "
                      "they will not return, lower wait_for");
    }

private:
    void note(const control::MemberView& member) {
        if (member.is_self) return;
        if (is_present(member.status)) {
            others_.insert(member.id);
        } else {
            others_.erase(member.id);
        }
    }

    std::size_t expected_ = 1;
    std::set<MemberId> others_;
    bool is_complete_ = false;
};

}  // namespace grapevine::daemon
