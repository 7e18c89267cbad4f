#include "daemon/host/invitation_fit.hpp"

#include <gtest/gtest.h>

namespace grapevine::daemon::invitation_fit_test {
namespace {

struct InvitationFit : ::testing::Test {
    InvitationFit() {
        own.spec.cipher = invitation.cipher;
        own.ring = {{2, {2}}};
    }
    /// "seeds", "keys", or the message of the refusal.
    std::string use_of(KeyText key) {
        invitation.overlay = "a";
        invitation.keys = {key};
        const auto use = fit_invitation(invitation, own);
        if (use) return *use == InvitationUse::seeds ? "seeds" : "keys";
        EXPECT_FALSE(use.error().cure.contains("remove")) << "that deletes the identity";
        return use.error().message;
    }

    Invitation invitation;
    OwnOverlay own;
};

TEST_F(InvitationFit, only_a_later_key_is_taken) {
    EXPECT_EQ(use_of({3, {3}}), "keys");
    EXPECT_EQ(use_of({2, {2}}), "seeds");
    EXPECT_EQ(use_of({1, {1}}), "seeds") << "the token in the command line of the daemon";
    EXPECT_EQ(use_of({129, {3}}), "keys");
    EXPECT_EQ(use_of({130, {3}}), "seeds");
    own.ring = {{255, {2}}};
    EXPECT_EQ(use_of({0, {3}}), "keys");
}

TEST_F(InvitationFit, another_overlay_of_the_same_name_is_refused) {
    EXPECT_TRUE(use_of({2, {9}}).ends_with("another key of the same id"));
    invitation.operators = {"theirs"};
    EXPECT_TRUE(use_of({3, {3}}).ends_with("other operators"));
    own.spec.operators = std::vector<std::string>{"ours"};
    EXPECT_TRUE(use_of({3, {3}}).ends_with("other operators"));
    own.spec.cipher = "aes-256-gcm";
    EXPECT_TRUE(use_of({3, {3}}).ends_with("another cipher"));
}

TEST_F(InvitationFit, a_host_with_living_members_needs_a_common_operator) {
    own.is_alone = false;
    EXPECT_TRUE(use_of({3, {3}}).contains("has living members"));
    invitation.operators = {"new", "ours"};
    own.spec.operators = std::vector<std::string>{"ours"};
    EXPECT_EQ(use_of({3, {3}}), "keys");
}

}  // namespace
}  // namespace grapevine::daemon::invitation_fit_test
