#include "keeper/rights.hpp"

#include <gtest/gtest.h>

#include "daemon/services/keeper_driver.hpp"

namespace grapevine::daemon::rights_test {
namespace {

TEST(Rights, an_application_has_its_own_address_and_the_configured_networks_checked) {
    const service::LocalServices local({}, {"demo", {}}, {}, 1);
    const auto is_allowed = [&](control::CheckType type, const std::string& target,
                                const std::string& address = "") {
        const control::ServiceSpec spec{.id = "web",
                                        .name = "web",
                                        .address = address,
                                        .port = 80,
                                        .checks = {{.type = type, .target = target}}};
        return keeper::check_rights(local, spec, {.address = "198.51.100.7"},
                                    check_scope_of({"203.0.113.0/24", "2001:db8::/32"}))
            .has_value();
    };
    EXPECT_TRUE(is_allowed(control::CheckType::http, "http://198.51.100.7/health"));
    EXPECT_TRUE(is_allowed(control::CheckType::http, "http://[2001:db8::1]:80/"));
    EXPECT_TRUE(is_allowed(control::CheckType::grpc, "/orders", "198.51.100.7"));
    EXPECT_TRUE(is_allowed(control::CheckType::tcp, "203.0.113.9:80"));
    EXPECT_TRUE(is_allowed(control::CheckType::tcp, "localhost:80", "db.example"));
    EXPECT_FALSE(is_allowed(control::CheckType::http, "http://198.51.100.8/", "198.51.100.7"));
    EXPECT_FALSE(is_allowed(control::CheckType::http, "/", "198.51.100.8"));
    EXPECT_FALSE(is_allowed(control::CheckType::grpc, "198.51.100.8:1/localhost:1"));
    EXPECT_FALSE(is_allowed(control::CheckType::tcp, "80", "db.example"));
}

TEST(Rights, a_token_for_some_services_registers_no_check_of_the_host) {
    const service::LocalServices local({}, {"demo", {}}, {}, 1);
    const control::ServiceSpec spec =
        control::host_check_of({.type = control::CheckType::ttl, .name = "disk"});
    EXPECT_TRUE(keeper::check_rights(local, spec, {}, {}));
    EXPECT_FALSE(
        keeper::check_rights(local, spec, {.names = std::vector<std::string>{"*check"}}, {}));
}

}  // namespace
}  // namespace grapevine::daemon::rights_test
