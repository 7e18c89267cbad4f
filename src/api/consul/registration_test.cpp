#include "api/consul/registration.hpp"

#include <gtest/gtest.h>

namespace grapevine::api::consul::registration_test {
namespace {

Attempt<Registration> web_with(const std::string& fields) {
    return read_service_registration(R"({"name":"web",)" + fields + "}");
}

TEST(ConsulRegistration, takes_any_spelling_and_has_the_defaults_of_consul) {
    const auto read = web_with(R"("ID":"w1","port":80,"Meta":{"k":""},"Weights":{"Passing":3},
        "check":{"http":"https://localhost/","interval":30000000000,"tls_skip_verify":true,
                 "Header":{"A":["1","2"]},"deregister_critical_service_after":"5s"},
        "Checks":[{"TTL":"1m30s","Status":"passing"},{"CheckID":"c","TCP":":80","Interval":"1s"}])")
                          .value();
    EXPECT_EQ(read.spec.weight, 3U);
    EXPECT_EQ(read.spec.metadata, (control::Labels{{"k", ""}}));
    EXPECT_EQ(read.spec.consul->warning_weight, 0U);
    const std::string title = "Service 'web' check";
    const std::vector<control::ServiceCheck> checks = {
        {.type = control::CheckType::http,
         .name = "service:w1:1",
         .target = "https://localhost/",
         .headers = {{"A", "1, 2"}},
         .is_certificate_ignored = true,
         .interval_ms = 30'000,
         .timeout_ms = 10'000,
         .rise = 1,
         .fall = 1,
         .remove_after_ms = 60'000,
         .consul = control::ConsulCheck{.title = title}},
        {.type = control::CheckType::ttl,
         .name = "service:w1:2",
         .ttl_ms = 90'000,
         .rise = 1,
         .fall = 1,
         .consul = control::ConsulCheck{.title = title, .first_status = "passing"}},
        {.type = control::CheckType::tcp,
         .name = "c",
         .target = "127.0.0.1:80",
         .interval_ms = 1000,
         .timeout_ms = 10'000,
         .rise = 1,
         .fall = 1,
         .consul = control::ConsulCheck{.title = title}}};
    EXPECT_EQ(read.spec.checks, checks);
}

TEST(ConsulRegistration, empty_fields_count_as_absent) {
    const auto read = web_with(R"("Check":{},"Checks":[{"TTL":"1s","Args":[]}],"Kind":"",
                                  "Connect":{"Native":false},"Tags":[""],"Proxy":null)")
                          .value();
    EXPECT_EQ(read.spec.checks.at(0).name, "service:web");
    EXPECT_EQ(read.spec.consul, (control::ConsulService{.tags = {""}}));
}

TEST(ConsulRegistration, refuses_what_is_wrong_or_cannot_be_obeyed) {
    const auto status = [](const auto& read) { return read ? 200 : read.error().status; };
    for (const char* fields :
         {R"("Prot":80)", R"("Port":"80")", R"("Port":-1)", R"("Name":"db")", R"("Tags":[1])",
          R"("Address":"0.0.0.0")", R"("Namespace":"team")", R"("Check":{"HTTP":"/"})",
          R"("Check":{"TTL":"1s","TCP":":1","Interval":"1s"})", R"("TaggedAddresses":[1])",
          R"("TaggedAddresses":{"a":{"Port":65536}})", R"("Check":{"TTL":"soon"})",
          R"("Check":{"TTL":"1s","Status":"fine"})", R"("Check":7)", ""}) {
        EXPECT_EQ(status(web_with(fields)), 400) << fields;
    }
    for (const char* fields : {R"("Check":{"script_args":["ls"]})", R"("Check":{"UDP":"a:1"})",
                               R"("Connect":{"Native":true})", R"("Connect":{"SidecarService":{}})",
                               R"("Kind":"mesh-gateway")"}) {
        EXPECT_EQ(status(web_with(fields)), 501) << fields;
    }
    EXPECT_EQ(status(read_service_registration("{}")), 400);
    EXPECT_EQ(status(read_check_registration(R"({"TTL":"1s"})")), 400);
}

}  // namespace
}  // namespace grapevine::api::consul::registration_test
