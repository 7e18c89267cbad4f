#include "control/services.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "control/services_lookup.hpp"

namespace grapevine::control::services_test {
namespace {

ServiceSpec web() {
    ServiceSpec spec;
    spec.name = "web";
    spec.port = 8080;
    return spec;
}

std::string refusal_of(const ServiceSpec& spec) {
    const auto outcome = completed(spec);
    return outcome ? "" : outcome.error().field;
}

TEST(ServiceSpec, needs_only_a_name) {
    ServiceSpec spec;
    spec.name = "web";
    const auto complete = completed(spec);
    ASSERT_TRUE(complete);
    EXPECT_EQ(complete->id, "web");
}

TEST(ServiceSpec, checks_get_names_and_times) {
    ServiceSpec spec = web();
    spec.checks.resize(3);
    spec.checks[0].type = CheckType::http;
    spec.checks[1].type = CheckType::tcp;
    spec.checks[2].type = CheckType::http;
    spec.checks[2].interval_ms = 500;
    const auto complete = completed(spec);
    ASSERT_TRUE(complete) << describe(complete.error());
    EXPECT_EQ(complete->checks[0].name, "http");
    EXPECT_EQ(complete->checks[0].target, "/");
    EXPECT_EQ(complete->checks[0].interval_ms, kCheckIntervalMs);
    EXPECT_EQ(complete->checks[2].name, "http-2");
    EXPECT_EQ(complete->checks[2].timeout_ms, 500U);
    EXPECT_EQ(*completed(*complete), *complete);
}

TEST(ServiceSpec, refuses_what_would_surprise_later) {
    const auto with = [](auto change) {
        ServiceSpec spec = web();
        change(spec);
        return refusal_of(spec);
    };
    const auto check = [&](auto change) {
        return with([&](ServiceSpec& spec) {
            spec.checks.resize(1);
            spec.checks[0].type = CheckType::http;
            change(spec.checks[0]);
        });
    };
    EXPECT_EQ(with([](auto& spec) { spec.name = ""; }), "name");
    EXPECT_EQ(with([](auto& spec) { spec.name = "a;b"; }), "name");
    EXPECT_EQ(with([](auto& spec) { spec.name = "-web"; }), "name");
    EXPECT_EQ(with([](auto& spec) { spec.address = "10.0.0.7 or so"; }), "address");
    EXPECT_EQ(with([](auto& spec) { spec.id = ".."; }), "id");
    EXPECT_EQ(with([](auto& spec) { spec.port = 65'536; }), "port");
    EXPECT_EQ(with([](auto& spec) { spec.weight = 0; }), "weight");
    EXPECT_EQ(with([](auto& spec) { spec.tags = {"a\nb"}; }), "tags");
    EXPECT_EQ(parse_check_type("htp").error().field, "type");
    EXPECT_EQ(check([](auto& each) { each.target = "health"; }), "checks[0].target");
    EXPECT_EQ(check([](auto& each) { each.timeout_ms = 3000; }), "checks[0].timeout_ms");
    EXPECT_EQ(check([](auto& each) { each.rise = 0; }), "checks[0].rise");
    EXPECT_EQ(check([](auto& each) { each.type = CheckType::script; }), "checks[0].command");
    EXPECT_EQ(with([](auto& spec) {
                  spec.port = 0;
                  spec.checks.resize(1);
                  spec.checks[0].type = CheckType::tcp;
              }),
              "checks[0].target");
}

TEST(ServiceSpec, has_limits) {
    const auto with = [](auto change) {
        ServiceSpec spec = web();
        change(spec);
        return refusal_of(spec);
    };
    const auto tags = [](std::size_t count) {
        std::vector<std::string> made;
        for (std::size_t index = 0; index < count; ++index)
            made.push_back(fmt::format("{}", index));
        return made;
    };
    const auto checks = [](std::size_t count) {
        std::vector<ServiceCheck> made(count);
        for (ServiceCheck& check : made) check.type = CheckType::http;
        return made;
    };
    EXPECT_EQ(with([&](auto& spec) { spec.tags = tags(kServiceTagsMax); }), "");
    EXPECT_EQ(with([&](auto& spec) { spec.tags = tags(kServiceTagsMax + 1); }), "tags");
    EXPECT_EQ(with([&](auto& spec) { spec.checks = checks(kServiceChecksMax); }), "");
    EXPECT_EQ(with([&](auto& spec) { spec.checks = checks(kServiceChecksMax + 1); }), "checks");
    EXPECT_EQ(with([&](auto& spec) { spec.needs = kServiceNeedsMax + 1; }), "needs");
    EXPECT_EQ(with([](auto& spec) { spec.name = std::string(kServiceNameBytesMax, 'a'); }), "");
    EXPECT_EQ(with([](auto& spec) { spec.name = std::string(kServiceNameBytesMax + 1, 'a'); }),
              "name");
    EXPECT_EQ(with([](auto& spec) { spec.id = std::string(kServiceTextBytesMax, 'a'); }), "");
    EXPECT_EQ(with([](auto& spec) { spec.id = std::string(kServiceTextBytesMax + 1, 'a'); }), "id");
    EXPECT_EQ(with([](auto& spec) {
                  spec.metadata = {{"a", std::string(kServiceValueBytesMax + 1, 'a')}};
              }),
              "metadata.a");
}

TEST(ServiceSpec, an_address_is_an_ip_address_or_a_host_name) {
    ServiceSpec spec = web();
    for (const char* address : {"10.0.0.7", "fd00::7", "::1", "fe80::1%eth0", "::ffff:10.0.0.7",
                                "db", "db.example.", "shop_db_1", "1password.example"}) {
        spec.address = address;
        EXPECT_EQ(refusal_of(spec), "") << address;
    }
    spec.address = std::string(kDnsLabelBytes, 'a');
    EXPECT_EQ(refusal_of(spec), "");
    spec.address += 'a';
    EXPECT_EQ(refusal_of(spec), "address");
}

TEST(ServiceSpec, a_target_that_no_run_could_reach_is_refused_unless_it_is_stored) {
    ServiceSpec spec = web();
    const auto set = [&](const std::string& target) {
        spec.checks = {{.type = target.starts_with("http") ? CheckType::http : CheckType::tcp,
                        .target = target}};
    };
    for (const char* target : {"80", "db:80", "[::1]:80", "http://db", "http://[::1]/a:b",
                               "https://a:b%2F@db:8443?c", "http://db:/"}) {
        set(target);
        EXPECT_EQ(refusal_of(spec), "") << target;
    }
    for (const char* target : {"db", "99999", "tcp://db:80", "::1:80", "http://db:99999/",
                               "http://db:80a/", "http://a:b/c@db/", "http:///a"}) {
        set(target);
        EXPECT_EQ(refusal_of(spec), "checks[0].target") << target;
        EXPECT_TRUE(completed_as_stored(spec)) << target;
    }
}

TEST(ServiceSpec, what_is_no_address_is_refused_with_its_cause_unless_it_is_stored) {
    const std::pair<const char*, const char*> cases[] = {
        {"10.0.0.7:80", "give the address 10.0.0.7 and the port 80"},
        {"db:80", "give the address db and the port 80"},
        {"[fd00::7]:80", "give the address fd00::7 and the port 80"},
        {"[fd00::7]", "has brackets"},
        {"http://db", "is a URL"},
        {"db ", "has a blank"},
        {"10.0.0.256", "neither"},
        {"0.0.0.0", "no address to connect to"},
        {"8080", "neither"},
        {":80", "neither"},
        {"db..example", "neither"},
        {"-db", "neither"},
        {"db%eth0", "neither"},
        {"fd00:::7", "neither"}};
    ServiceSpec spec = web();
    for (const auto& [address, cause] : cases) {
        spec.address = address;
        const auto refused = completed(spec);
        ASSERT_FALSE(refused) << address;
        EXPECT_TRUE(describe(refused.error()).contains(cause)) << describe(refused.error());
        EXPECT_TRUE(completed_as_stored(spec)) << address;
    }
}

TEST(ServiceSpec, a_client_of_consul_has_its_rules_and_limits) {
    const auto with = [](const auto& change) {
        ServiceSpec spec = web();
        spec.name = "_app:v1";
        spec.consul.emplace();
        spec.checks = {{.type = CheckType::http,
                        .interval_ms = 1,
                        .timeout_ms = 3000,
                        .fall = 1000,
                        .consul = ConsulCheck()}};
        change(spec, *spec.checks.front().consul);
        return refusal_of(spec);
    };
    const auto text = [](std::size_t size) { return std::string(size, 'a'); };
    EXPECT_EQ(with([](auto& spec, auto&) { spec.consul.reset(); }), "name");
    EXPECT_EQ(with([](auto& spec, auto&) { spec.checks[0].consul.reset(); }),
              "checks[0].interval_ms");
    EXPECT_EQ(with([](auto& spec, auto&) { spec.id = "_check:disk"; }), "id");
    for (const std::size_t more : {0U, 1U}) {
        const auto expect = [&](const char* field, const auto& change) {
            EXPECT_EQ(with(change), more == 0 ? "" : field);
        };
        expect("id", [&](auto& spec, auto&) { spec.id = text(kServiceConsulIdBytesMax + more); });
        expect("tags",
               [&](auto& spec, auto&) { spec.consul->tags = {text(kServiceTagBytesMax + more)}; });
        expect("tags",
               [&](auto& spec, auto&) { spec.consul->tags.resize(kServiceTagsMax + more); });
        expect("TaggedAddresses",
               [&](auto& spec, auto&) { spec.consul->addresses.resize(kServiceTagsMax + more); });
        expect("checks[0].Name",
               [&](auto&, auto& check) { check.title = text(kCheckNameBytesMax + more); });
        expect("checks[0].Notes",
               [&](auto&, auto& check) { check.notes = text(kCheckNotesBytesMax + more); });
        expect("checks[0].Body",
               [&](auto&, auto& check) { check.body = text(kCheckNotesBytesMax + more); });
    }
}

TEST(ServiceSpec, a_grpc_check_has_a_place_and_perhaps_a_service) {
    const auto with = [](const std::string& target, std::uint64_t port) {
        ServiceSpec spec = web();
        spec.port = port;
        spec.checks = {{.type = CheckType::grpc, .target = target, .is_tls = true}};
        return refusal_of(spec);
    };
    for (const char* target : {"", "/orders", "7000", "7000/orders", "[::1]:7000/a.B"})
        EXPECT_EQ(with(target, 80), "") << target;
    for (const char* target : {"", "/orders", "db", "http://db:1"})
        EXPECT_EQ(with(target, 0), "checks[0].target") << target;
}

}  // namespace
}  // namespace grapevine::control::services_test
