#include "overlay/admin/administration.hpp"

#include <gtest/gtest.h>

#include "overlay/testing.hpp"
#include "protocol/testing.hpp"

namespace grapevine::overlay::administration_test {
namespace {

using protocol::testing::only;

/// The administration of one member whose driver writes later.
struct Administered {
    crypto::Identity identity = crypto::Identity::from_seed(testing::boot_seed(Boot(1)));
    Settings settings{.name = "web",
                      .keys = {testing::key(1)},
                      .protocol = protocol::profile_config(protocol::Profile::lan),
                      .is_written_later = true};
    protocol::Node node{*protocol::testing::record_of(identity.member(), 1),
                        {},
                        Epoch(1),
                        settings.protocol,
                        1,
                        {},
                        {},
                        [this](const wire::Notice& notice) { return judge(settings, notice); }};
    Random random{1};
    Gates gates{settings, identity, node, random, {}, 1};
    Administration admin{settings, identity, node, gates, {}};

    std::vector<Administration::Action> follow() {
        for (const auto& taken : only<protocol::Node::NoticeTaken>(protocol::testing::drain(node)))
            admin.obey({}, *taken.notice);
        admin.follow({}, 0);
        return protocol::testing::drain(admin);
    }
};

TEST(Administration, a_new_ring_is_used_at_once_and_confirmed_when_it_is_stored) {
    Administered member;
    ASSERT_TRUE(member.admin.rotate_keys({}, {.fresh = testing::key(9).secret}));
    const auto before = member.follow();
    EXPECT_EQ(only<Administration::RingChanged>(before).size(), 1U);
    EXPECT_TRUE(only<Administration::KeysChanged>(before).empty());
    ASSERT_TRUE(member.admin.stored());
    const auto changes = only<Administration::KeysChanged>(member.follow());
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].sealing, KeyId(1));
    EXPECT_EQ(changes[0].held.size(), 2U);
}

TEST(Administration, only_an_operator_may_wipe) {
    Administered member;
    const auto wipe = [&] { return member.admin.wipe({}, {1000}, "events", member.identity); };
    EXPECT_EQ(wipe().error().code, Refusal::Code::forbidden);
    member.settings.operators = {member.identity.public_key()};
    EXPECT_TRUE(wipe());
}

}  // namespace
}  // namespace grapevine::overlay::administration_test
