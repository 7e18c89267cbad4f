#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <gtest/gtest.h>

#include "api/testing/bench.hpp"

namespace grapevine::api::testing::services_test {
namespace {

namespace json = boost::json;
using namespace std::chrono_literals;

constexpr std::string_view kWeb = "/v1/overlays/a/services/web";

json::value body_of(const FakeExchange& exchange) {
    return json::parse(exchange.response->body);
}
std::string at(const FakeExchange& exchange, const char* pointer) {
    return json::serialize(body_of(exchange).at_pointer(pointer));
}

TEST(Services, those_that_are_not_available_are_missing_with_a_reason) {
    Bench bench;
    const auto answer = bench.ask("GET", std::string(kWeb));
    EXPECT_EQ(at(*answer, "/instances/0/id"), R"("web-1")");
    EXPECT_EQ(body_of(*answer).at("instances").as_array().size(), 1U);
    EXPECT_EQ(at(*answer, "/missing/0/reason"), R"("its checks fail")");
}

TEST(Services, filters_must_all_match) {
    Bench bench;
    const auto count = [&](const std::string& query) {
        const auto answer = bench.ask("GET", std::string(kWeb) + "?" + query);
        return body_of(*answer).at("instances").as_array().size();
    };
    EXPECT_EQ(count("tag=blue&label=rack=r1"), 1U);
    EXPECT_EQ(count("tag=blue&tag=green"), 0U);
    EXPECT_EQ(count("label=rack=r2"), 0U);
    EXPECT_EQ(count("status=critical"), 1U);
    EXPECT_EQ(count("status=critical&status=passing"), 2U);
    EXPECT_EQ(count("status=critical&status=passing&limit=1"), 1U);
}

TEST(Services, the_nearest_host_comes_first) {
    Bench bench;
    const auto answer =
        bench.ask("GET", std::string(kWeb) + "?near=1&status=passing&status=critical");
    EXPECT_EQ(at(*answer, "/instances/0/host"), R"("alpha")");
    EXPECT_EQ(at(*answer, "/instances/0/rtt_us"), "300");
}

TEST(Services, a_request_waits_for_a_change) {
    Bench bench;
    const auto answer = bench.ask("GET", std::string(kWeb) + "?after=7&wait_ms=1000");
    EXPECT_FALSE(answer->response);
    bench.control.current_services->change();
    ASSERT_TRUE(answer->response);
    EXPECT_EQ(at(*answer, "/index"), "8");
    EXPECT_TRUE(bench.ask("GET", std::string(kWeb) + "?after=7")->response);
}

TEST(Services, a_request_waits_for_a_number_of_instances) {
    Bench bench;
    const auto answer = bench.ask("GET", std::string(kWeb) + "?want=2");
    bench.control.current_services->change();
    EXPECT_FALSE(answer->response);
    bench.control.current_services->view.instances[1].is_available = true;
    bench.control.current_services->change();
    ASSERT_TRUE(answer->response);
    EXPECT_EQ(body_of(*answer).at("instances").as_array().size(), 2U);
}

TEST(Services, a_request_that_waits_is_answered_when_its_time_is_over) {
    Bench bench;
    const auto answer = bench.ask("GET", std::string(kWeb) + "?after=7&wait_ms=1000");
    bench.api.advance(bench.now += 999ms);
    EXPECT_FALSE(answer->response);
    bench.api.advance(bench.now += 1ms);
    ASSERT_TRUE(answer->response);
    EXPECT_EQ(at(*answer, "/index"), "7");
}

TEST(Services, the_path_names_what_the_body_leaves_out) {
    Bench bench;
    const auto answer = bench.ask(
        "PUT", std::string(kWeb),
        R"({"port":8080,"checks":[{"type":"http","target":"/health","interval_ms":500}]})");
    EXPECT_EQ(answer->response->status, 200);
    const auto& spec = bench.control.current_services->registered;
    ASSERT_TRUE(spec);
    EXPECT_EQ(spec->id, "web");
    EXPECT_EQ(spec->name, "web");
    EXPECT_EQ(spec->checks.front().interval_ms, 500U);
    EXPECT_TRUE(bench.control.current_services->registrar.is_admin);
}

TEST(Services, refusals_name_the_place) {
    Bench bench;
    const auto field = [&](const std::string& body) {
        const auto answer = bench.ask("PUT", std::string(kWeb), body);
        return at(*answer, "/field");
    };
    EXPECT_EQ(field(R"({"checks":[{"type":"http"},{"type":"http","intervall":1}]})"),
              R"("checks[1].intervall")");
    EXPECT_EQ(field(R"({"checks":[{"type":"htp"}]})"), R"("checks[0].type")");
    EXPECT_EQ(field(R"({"checks":[7]})"), R"("checks[0]")");
    EXPECT_EQ(field(R"({"id":"other"})"), R"("id")");
}

TEST(Services, a_held_connection_ends_with_its_client) {
    Bench bench;
    const auto held = bench.ask("GET", "/v1/overlays/a/services/web-1/hold");
    ASSERT_TRUE(held->stream);
    EXPECT_EQ(bench.control.current_services->holders, 1);
    EXPECT_NE(held->stream->text.find("event: held"), std::string::npos);
    bench.control.current_services->tell_holder(control::HoldNews::drain);
    EXPECT_NE(held->stream->text.find("event: drain"), std::string::npos);
    held->stream->disconnect();
    EXPECT_EQ(bench.control.current_services->holders, 0);
}

TEST(Services, a_held_connection_ends_with_its_service) {
    Bench bench;
    const auto held = bench.ask("GET", "/v1/overlays/a/services/web-1/hold");
    bench.control.current_services->tell_holder(control::HoldNews::removed);
    EXPECT_NE(held->stream->text.find("service_removed"), std::string::npos);
    held->stream->drain();
    EXPECT_TRUE(held->stream->is_closed);
    EXPECT_EQ(bench.control.current_services->holders, 0);
}

TEST(Services, an_application_reports_without_a_body) {
    Bench bench;
    bench.ask("POST", "/v1/overlays/a/services/web-1/report");
    EXPECT_EQ(bench.control.current_services->reported, "passing");
}

TEST(Services, prometheus_gets_targets_with_labels) {
    Bench bench;
    const auto answer = bench.ask("GET", "/v1/overlays/a/prometheus-sd");
    EXPECT_EQ(at(*answer, "/0/targets/0"), R"("10.0.0.1:8080")");
    EXPECT_EQ(at(*answer, "/0/labels/__meta_grapevine_tags"), R"(",blue,")");
    EXPECT_EQ(at(*answer, "/0/labels/__meta_grapevine_metadata_path"), R"("/api")");
    EXPECT_EQ(at(*answer, "/1/labels/__meta_grapevine_status"), R"("critical")");
    EXPECT_EQ(body_of(*bench.ask("GET", "/v1/overlays/a/prometheus-sd?service=db")), json::array());
}

TEST(Services, instances_own_keys) {
    Bench bench;
    const auto answer = bench.ask("GET", "/v1/overlays/a/owners?key=k&service=web");
    EXPECT_EQ(at(*answer, "/owners/0/name"), R"("web-1")");
    EXPECT_EQ(at(*answer, "/owners/0/address"), R"("10.0.0.1:8080")");
}

TEST(Services, no_list_is_shown_before_it_has_settled_or_after_the_overlay_was_left) {
    for (const std::string path :
         {"services", "services/web", "prometheus-sd", "owners?key=k&service=web"}) {
        Bench bench;
        FakeServices& services = *bench.control.current_services;
        services.has_settled = false;
        const auto early = bench.ask("GET", "/v1/overlays/a/" + path);
        EXPECT_FALSE(early->response) << path;
        services.has_settled = true;
        services.change();
        EXPECT_EQ(early->response.value().status, 200) << path;
        services.stopped_by = Refusal{Refusal::Code::unavailable, "it has left", "", ""};
        EXPECT_EQ(bench.ask("GET", "/v1/overlays/a/" + path)->response.value().status, 503) << path;
    }
}

TEST(Services, texts_of_users_that_look_like_fields_stay_texts) {
    Bench bench;
    const std::string text = R"(,"status_age_ms":0,"instances":[])";
    control::ServiceInstance& instance = bench.control.current_services->view.instances[0];
    instance.id = text;
    instance.metadata = {{"a", "b"}, {"status_age_ms", "0"}};
    const json::value answer = body_of(*bench.ask("GET", std::string(kWeb)));
    EXPECT_EQ(answer.at_pointer("/instances/0/id").as_string(), text);
    EXPECT_EQ(answer.at_pointer("/instances/0/metadata/status_age_ms"), "0");
    EXPECT_EQ(answer.at_pointer("/instances/0/status_age_ms"), 0);
}

}  // namespace
}  // namespace grapevine::api::testing::services_test
