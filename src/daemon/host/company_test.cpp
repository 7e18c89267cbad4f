#include "daemon/host/company.hpp"

#include <gtest/gtest.h>

namespace grapevine::daemon::company_test {
namespace {

control::LogItem item(std::uint64_t id, control::MemberStatus status) {
    control::MemberView member;
    member.id = MemberId(id);
    member.status = status;
    return {0, {}, control::LogItem::Member{control::MemberEvent::joined, std::move(member)}};
}

TEST(Company, is_complete_when_so_many_were_alive_at_once) {
    Company company;
    EXPECT_TRUE(company.is_complete()) << "nobody is waited for by default";
    company.expect(3);
    company.note(item(1, control::MemberStatus::alive));
    company.note(item(1, control::MemberStatus::dead));
    company.note(item(2, control::MemberStatus::alive));
    EXPECT_FALSE(company.is_complete()) << "one of the two has died meanwhile";
    company.note(item(3, control::MemberStatus::suspect));
    EXPECT_TRUE(company.is_complete());
    company.note(item(3, control::MemberStatus::dead));
    EXPECT_TRUE(company.is_complete()) << "a later death changes nothing";
}

TEST(Company, refuses_with_the_numbers_until_fewer_are_expected) {
    Company company;
    company.expect(3);
    company.note(item(1, control::MemberStatus::alive));
    ASSERT_FALSE(company.check());
    EXPECT_TRUE(company.check().error().message.contains("2 of the 3 members"));
    company.expect(2);
    EXPECT_TRUE(company.check());
}

}  // namespace
}  // namespace grapevine::daemon::company_test
