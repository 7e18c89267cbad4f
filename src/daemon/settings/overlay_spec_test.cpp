#include "daemon/settings/overlay_spec.hpp"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <gtest/gtest.h>

#include "api/json/decode.hpp"
#include "api/json/openapi.hpp"

namespace grapevine::daemon::overlay_spec_test {
namespace {

TEST(OverlaySpec, seeds_as_people_write_them_are_accepted) {
    for (const char* seed : {"10.0.0.5:9471", "[::1]:1", "seed.example.org:65535", "host:9471"}) {
        EXPECT_TRUE(check_seed(seed)) << seed;
    }
}

TEST(OverlaySpec, what_cannot_be_a_seed_is_refused_with_the_form_that_can) {
    for (const char* seed : {"", "host", "host:", ":9471", "host:0", "host:65536", "host:94x",
                             "::1:9471", "[::1:9471", "ho st:1", "http://host:1", "10.0.0:1"}) {
        const auto outcome = check_seed(seed);
        ASSERT_FALSE(outcome) << seed;
        EXPECT_EQ(outcome.error().field, "seeds");
        EXPECT_NE(outcome.error().cure.find("HOST:PORT"), std::string::npos);
    }
}

TEST(OverlaySpec, what_is_no_host_or_may_have_a_port_gets_none) {
    for (const std::string& seed : std::vector<std::string>{
             "", "host:", "http://host", "fd00::7:9471", "gv1.ABCD", std::string(64, 'a')}) {
        EXPECT_EQ(with_seed_port(seed), seed);
    }
    EXPECT_EQ(with_seed_port("fd00::9471"), "[fd00::9471]:9471");
    EXPECT_EQ(with_seed_port("fe80::1%eth0"), "[fe80::1%eth0]:9471");
}

TEST(OverlaySpec, a_seed_is_as_long_as_a_host_name_can_be_and_no_longer) {
    EXPECT_TRUE(check_seed(std::string(256, 'a') + ":65535"));
    EXPECT_FALSE(check_seed(std::string(257, 'a') + ":65535"));
}

/// Whether a request with this one setting gets as far as the overlay.
bool is_taken(std::string_view name, std::int64_t value) {
    const boost::json::object body{{"name", "a"}, {name, value}};
    const auto spec =
        api::decode_overlay_spec(boost::json::serialize(body), api::OverlayName::required);
    return spec && check_overlay_spec(*spec).empty();
}

TEST(OverlaySpec, takes_the_numbers_that_the_document_of_the_api_promises_and_no_others) {
    const auto document = boost::json::parse(api::openapi_document());
    for (const char* schema : {"OverlaySpec", "OverlayChange"}) {
        const auto& properties =
            document.at("components").at("schemas").at(schema).at("properties");
        std::size_t numbers = 0;
        for (const auto& [name, property] : properties.as_object()) {
            const auto* const type = property.as_object().if_contains("type");
            if (type == nullptr || *type != "integer") continue;
            ++numbers;
            const std::int64_t min = property.at("minimum").to_number<std::int64_t>();
            const std::int64_t max = property.at("maximum").to_number<std::int64_t>();
            EXPECT_TRUE(is_taken(name, min) && is_taken(name, max)) << name;
            EXPECT_FALSE(is_taken(name, min - 1)) << name << " " << min - 1;
            EXPECT_FALSE(is_taken(name, max + 1)) << name << " " << max + 1;
        }
        EXPECT_EQ(numbers, 17U);
    }
}

}  // namespace
}  // namespace grapevine::daemon::overlay_spec_test
