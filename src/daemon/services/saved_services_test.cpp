#include "daemon/services/saved_services.hpp"

#include <gtest/gtest.h>

namespace grapevine::daemon::saved_services_test {
namespace {

storage::Entry row_of(std::string_view json) {
    return {"web-1", Bytes(json.begin(), json.end())};
}

constexpr std::string_view kRow = R"({"spec":{"id":"web-1","name":"web","address":"10.0.0.7",
"port":80,"tags":["blue"],"metadata":{"path":"/api"},"weight":3,"checks":[{"type":"http",
"name":"up","target":"https://localhost/","method":"HEAD","headers":{"x":"y"},"insecure":true,
"interval_ms":900,"timeout_ms":800,"ttl_ms":700,"rise":6,"fall":5,"remove_after_ms":4}]},"number":9,
"status":"warning","boot":"first","maintenance":"repairs","pid":42,"started":7})";

TEST(OldServices, a_row_of_the_last_release_is_read_whole) {
    const auto read = parse_old_service(row_of(kRow), "first").value();
    const control::ServiceCheck check{control::CheckType::http,
                                      "up",
                                      "https://localhost/",
                                      "HEAD",
                                      {{"x", "y"}},
                                      true,
                                      {},
                                      900,
                                      800,
                                      700,
                                      6,
                                      5,
                                      4};
    const service::Registration expected{
        .spec = {"web-1", "web", "10.0.0.7", 80, {"blue"}, {{"path", "/api"}}, 3, {check}},
        .number = 9,
        .has_old_row = true,
        .process = service::Process{42, 7, "first"}};
    EXPECT_EQ(read.registration, expected);
    EXPECT_EQ(read.drain.value().reason, "repairs");
    EXPECT_EQ(read.checks.at(0).status, service::Status::warning);
}

TEST(OldServices, a_status_of_another_boot_is_dropped_and_a_damaged_row_is_refused) {
    EXPECT_TRUE(parse_old_service(row_of(kRow), "second").value().checks.empty());
    EXPECT_FALSE(parse_old_service(row_of(kRow.substr(1)), "first"));
}

TEST(OldServices, a_row_with_an_address_that_is_refused_today_is_read) {
    std::string row(kRow);
    row.insert(row.find("10.0.0.7") + 8, ":80");
    EXPECT_TRUE(parse_old_service(row_of(row), "first"));
}

}  // namespace
}  // namespace grapevine::daemon::saved_services_test
