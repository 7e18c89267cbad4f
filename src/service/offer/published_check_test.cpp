#include "service/offer/published_check.hpp"

#include <gtest/gtest.h>

#include "service/publication.hpp"

namespace grapevine::service::published_check_test {
namespace {

using enum control::CheckType;

/// What another host asks after the way through the map. The instance's host has 10.0.0.2.
std::string asked_for(const control::ServiceCheck& check, const std::string& address = "") {
    const control::ServiceSpec spec{
        .id = "web", .name = "web", .address = address, .port = 80, .checks = {check}};
    const auto read = decode_instance(encode(publication_of(spec, 1)).value()).value();
    EXPECT_EQ(read, publication_of(spec, 1));
    control::ServiceRow row;
    row.host = std::make_shared<const control::ServiceHost>(
        control::ServiceHost{.addresses = {Endpoint::parse("10.0.0.2:9471").value()}});
    row.instance.has_own_address = !address.empty();
    row.instance.address = address.empty() ? "10.0.0.2" : address;
    row.instance.port = spec.port;
    const auto made = read.check ? runnable(*read.check, row) : std::nullopt;
    return made ? made->target : "nothing";
}

TEST(PublishedCheck, other_hosts_ask_what_its_own_daemon_asks) {
    EXPECT_EQ(asked_for({.type = http, .target = "/health"}), "http://10.0.0.2:80/health");
    EXPECT_EQ(asked_for({.type = http, .target = "https://10.0.0.2/up"}),
              "https://10.0.0.2:443/up");
    EXPECT_EQ(asked_for({.type = http, .target = "/"}, "fd00::5"), "http://[fd00::5]:80/");
    EXPECT_EQ(asked_for({.type = grpc, .target = ""}), "10.0.0.2:80");
    EXPECT_EQ(asked_for({.type = grpc, .target = "81/shop.Cart"}), "10.0.0.2:81/shop.Cart");
}

TEST(PublishedCheck, no_secret_leaves_its_host_and_no_other_server_is_asked) {
    for (const char* target : {"/health?key=secret", "http://user:secret@10.0.0.2/", "http://db/",
                               "http://localhost/", "http://127.0.0.1/", "http://10.0.0.3/"})
        EXPECT_EQ(asked_for({.type = http, .target = target}), "nothing") << target;
    EXPECT_EQ(asked_for({.type = http, .target = "/", .headers = {{"Key", "secret"}}}), "nothing");
    EXPECT_EQ(asked_for({.type = http, .target = "/", .method = "POST"}), "nothing");
    EXPECT_EQ(asked_for({.type = tcp}), "nothing");
    for (const char* address : {"127.0.0.1", "::1", "0.0.0.0", "169.254.1.1", "localhost"})
        EXPECT_EQ(asked_for({.type = http, .target = "/"}, address), "nothing") << address;
}

TEST(PublishedCheck, a_path_above_the_limit_is_not_published) {
    const std::string path = "/" + std::string(kPublishedCheckBytesMax - 1, 'x');
    EXPECT_EQ(asked_for({.type = http, .target = path}), "http://10.0.0.2:80" + path);
    EXPECT_EQ(asked_for({.type = http, .target = path + "x"}), "nothing");
}

TEST(PublishedCheck, times_above_the_limit_are_cut) {
    control::ServiceRow row;
    row.host = std::make_shared<const control::ServiceHost>();
    row.instance.address = "10.0.0.2";
    const PublishedCheck slow{.interval_ms = kPublishedCheckMsMax + 1,
                              .timeout_ms = kPublishedCheckMsMax + 1};
    const auto made = runnable(slow, row).value_or(control::ServiceCheck());
    EXPECT_EQ(made.interval_ms, kPublishedCheckMsMax);
    EXPECT_EQ(made.timeout_ms, kPublishedCheckMsMax);
}

}  // namespace
}  // namespace grapevine::service::published_check_test
