#include "daemon/host/network_watcher.hpp"

#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "daemon/host/definitions.hpp"
#include "runtime/testing.hpp"

namespace grapevine::daemon::network_watcher_test {
namespace {

class NetworkWatcherTest : public ::testing::Test {
protected:
    void locate(const std::string& bind) {
        watcher_->start();
        watcher_->locate(completed({.name = "a", .bind = bind}, "here"), {},
                         [this](const Outcome<Location>& found) { bind_ = found.value().bind; });
    }

    runtime::Loop loop_;
    runtime::Resolver resolver_;
    std::unique_ptr<NetworkWatcher> watcher_ =
        std::make_unique<NetworkWatcher>(loop_, resolver_, [] {});
    Endpoint bind_;
};

TEST_F(NetworkWatcherTest, finds_the_address_of_an_interface_at_once) {
    locate("lo:9471");
    EXPECT_TRUE(bind_.is_loopback());
    EXPECT_EQ(bind_.port, 9471);
}

TEST_F(NetworkWatcherTest, replies_when_a_name_has_been_looked_up) {
    locate("localhost:9471");
    ASSERT_TRUE(runtime::run_until(loop_, [&] { return bind_.port != 0; }));
    EXPECT_TRUE(bind_.is_loopback());
}

}  // namespace
}  // namespace grapevine::daemon::network_watcher_test
