#include "containers/labels.hpp"

#include <gtest/gtest.h>

#include "base/json.hpp"
#include "containers/limits.hpp"

namespace grapevine::containers::labels_test {
namespace {

using control::ServiceSpec;
using Texts = std::vector<std::string>;

const Port kHttp{.number = 80, .host_port = 32768};
const Port kAdmin{.number = 9000, .host_port = 32769};

Container shop(TextMap labels, std::vector<Port> ports = {kHttp}) {
    return {.id = "0123456789abcdef",
            .name = "shop-1",
            .state = State::working,
            .labels = std::move(labels),
            .ports = std::move(ports),
            .addresses = {{"bridge", "172.17.0.2"}}};
}

Container web(TextMap labels, std::vector<Port> ports = {kHttp}) {
    labels.emplace("grapevine.name", "web");
    return shop(std::move(labels), std::move(ports));
}

/// "NAME ID ADDRESS:PORT" of each instance, or the label that is refused.
std::string outline(const Container& container) {
    const auto specs = instances_of(container, "/engine", "prod");
    if (!specs && specs.error().code == Refusal::Code::not_found) return "not listed";
    if (!specs) return specs.error().cure.empty() ? "no cure" : "bad " + specs.error().field;
    std::string text;
    for (const ServiceSpec& spec : *specs) {
        text += (text.empty() ? "" : ", ") + spec.name + " " + spec.id + " " + spec.address + ":" +
                std::to_string(spec.port);
    }
    return text;
}

ServiceSpec first(const Container& container) {
    const auto specs = instances_of(container, "/engine", "prod");
    EXPECT_TRUE(specs) << describe(specs.error());
    return specs ? specs->front() : ServiceSpec();
}

TEST(Labels, a_container_is_listed_only_if_it_asks) {
    EXPECT_EQ(outline(shop({{"traefik.enable", "true"}})), "not listed");
    EXPECT_EQ(outline(web({{"grapevine.ignore", "true"}})), "not listed");
    EXPECT_EQ(outline(web({})), "web shop-1:80 :32768");
}

TEST(Labels, a_container_of_another_overlay_is_not_listed) {
    const auto with_variable = [](const char* overlay, TextMap labels) {
        Container container = web(std::move(labels));
        container.variables["GRAPEVINE_OVERLAY"] = overlay;
        return outline(container);
    };
    const std::string listed = outline(web({}));
    EXPECT_EQ(outline(web({{"grapevine.overlay", "staging"}})), "not listed");
    EXPECT_EQ(outline(web({{"grapevine.overlay", ""}})), "bad grapevine.overlay");
    EXPECT_EQ(with_variable("staging", {}), "bad grapevine.overlay");
    EXPECT_EQ(with_variable("staging", {{"grapevine.ignore", "true"}}), "not listed");
    EXPECT_EQ(with_variable("staging", {{"grapevine.overlay", "prod"}}), listed);
    EXPECT_EQ(with_variable("prod", {}), listed);
    EXPECT_EQ(outline(shop({{"SERVICE_NAME", "web"}, {"grapevine.overlay", "prod"}})), listed);
}

TEST(Labels, each_label_reaches_its_field) {
    const ServiceSpec spec = first(web({{"grapevine.tags", "blue, a\\,b,,"},
                                        {"grapevine.weight", "3"},
                                        {"grapevine.needs", "2"},
                                        {"grapevine.meta.path", "/api"},
                                        {"grapevine.check", "/health"},
                                        {"grapevine.check.interval", "5s"},
                                        {"grapevine.check.timeout", "1.5s"}}));
    EXPECT_EQ(spec.tags, (Texts{"blue", "a,b"}));
    EXPECT_EQ(spec.weight, 3U);
    EXPECT_EQ(spec.needs, 2U);
    EXPECT_EQ(spec.metadata, (control::Labels{{"container", "0123456789ab"},
                                              {"container_engine", "/engine"},
                                              {"path", "/api"}}));
    const control::ServiceCheck check{.type = control::CheckType::http,
                                      .target = "/health",
                                      .interval_ms = 5000,
                                      .timeout_ms = 1500};
    EXPECT_EQ(spec.checks, std::vector{check});
}

TEST(Labels, a_bad_label_is_named_with_a_cure) {
    const std::vector<std::pair<std::string, std::string>> bad = {
        {"grapevine.name", "a b"},         {"grapevine.name", ""},
        {"grapevine.nmae", "web"},         {"grapevine.id", "db"},
        {"grapevine.address", "10.0.0.1"}, {"grapevine.port", "http"},
        {"grapevine.port", "65536"},       {"grapevine.port", "81"},
        {"grapevine.weight", "0"},         {"grapevine.ignore", "yes"},
        {"grapevine.network", "lan"},      {"grapevine.check.interval", "5s"},
        {"grapevine.tags", "a\x01"},       {"grapevine.meta.container_engine", "/other"}};
    for (const auto& [label, value] : bad)
        EXPECT_EQ(outline(web({{label, value}})), "bad " + label) << value;
    EXPECT_EQ(outline(shop({{"grapevine.port", "80"}})), "bad grapevine.port");
    const auto upper = instances_of(shop({{"Grapevine.Name", "web"}}), "/engine", "prod");
    ASSERT_FALSE(upper);
    EXPECT_EQ(upper.error().cure, "write grapevine.name");
}

TEST(Labels, a_check_aims_only_at_its_container) {
    for (const char* target : {"http://db.example/", "https://db.example/", "db.example:5432", "22",
                               "script", "@db.example/", "/a b", "/a\r\nHost: b"})
        EXPECT_EQ(outline(web({{"grapevine.check", target}})), "bad grapevine.check") << target;
    for (const char* label : {"SERVICE_CHECK_SCRIPT", "SERVICE_CHECK_CMD", "SERVICE_80_CHECK_TTL",
                              "SERVICE_CHECK_HTTP", "SERVICE_CHECK_HTTPS"}) {
        EXPECT_EQ(outline(shop({{"SERVICE_NAME", "web"}, {label, ".db.example/"}})),
                  std::string("bad ") + label);
    }
    EXPECT_EQ(first(web({{"grapevine.check", "https:/@db.example"}})).checks.at(0).target,
              "https://127.0.0.1:32768/@db.example");
    // That number of TCP can belong to another container.
    EXPECT_EQ(outline(web({{"grapevine.check", "tcp"}}, {{53, true, 5353}})),
              "bad grapevine.check");
}

TEST(Labels, the_address_is_one_that_other_hosts_reach) {
    EXPECT_EQ(outline(web({}, {{80, false, 8080, "192.0.2.7"}})), "web shop-1:80 192.0.2.7:8080");
    EXPECT_EQ(outline(web({}, {{80, false, 8080, "127.0.0.1"}})), "bad grapevine.name");
    EXPECT_EQ(outline(web({}, {{80}})), "bad grapevine.name");
    EXPECT_EQ(outline(web({{"grapevine.network", "bridge"}})), "web shop-1:80 172.17.0.2:80");
    Container on_host = web({{"grapevine.port", "8080"}}, {});
    on_host.network = Network::host;
    EXPECT_EQ(outline(on_host), "web shop-1:8080 :8080");
}

TEST(Labels, the_port_is_guessed_only_if_there_is_one) {
    EXPECT_EQ(outline(web({}, {})), "bad grapevine.port");
    EXPECT_EQ(outline(web({{"grapevine.port", "0"}}, {})), "web shop-1:0 :0");
    EXPECT_EQ(outline(web({}, {kHttp, {443}})), "web shop-1:80 :32768");
    EXPECT_EQ(outline(web({}, {kHttp, kAdmin})), "bad grapevine.port");
    EXPECT_EQ(outline(web({{"grapevine.port", "9000"}}, {kHttp, kAdmin})),
              "web shop-1:9000 :32769");
}

TEST(Labels, a_container_of_compose_run_is_listed_only_with_the_ports_of_its_service) {
    Container once = web({{"com.docker.compose.oneoff", "True"}}, {{80}});
    EXPECT_EQ(outline(once), "not listed");
    once.publishes = true;
    once.ports = {kHttp};
    EXPECT_EQ(outline(once), "web shop-1:80 :32768");
}

TEST(Labels, a_shared_network_has_the_ports_of_its_owner) {
    Container owner = shop({}, {kHttp, kAdmin});
    EXPECT_EQ(outline(in_network_of(owner, web({}, {{9000}}))), "web shop-1:9000 :32769");
    EXPECT_EQ(outline(in_network_of(owner, web({}, {{81}}))), "bad grapevine.name");
    EXPECT_EQ(outline(in_network_of(owner, web({}, {}))), "bad grapevine.port");
    EXPECT_EQ(outline(in_network_of(owner, shop({{"SERVICE_NAME", "web"}}, {}))), "not listed");
    EXPECT_EQ(outline(in_network_of(owner, shop({{"SERVICE_80_NAME", "web"}}, {}))),
              "web shop-1:80 :32768");
    owner.started_at = {1};
    EXPECT_EQ(outline(in_network_of(owner, web({}, {{80}}))), "bad ");
}

TEST(Container, only_rootless_modes_have_a_network_without_an_address) {
    for (const std::string mode : {"bridge", "none", "pasta", "slirp4netns"}) {
        const Container read = read_container(json_or_null(
            R"({"NetworkSettings": {"SandboxKey": "/n"}, "HostConfig": {"NetworkMode": ")" + mode +
            "\"}}"));
        EXPECT_EQ(read.network == Network::none, mode == "bridge" || mode == "none") << mode;
    }
}

TEST(Container, times_and_signals_are_read_in_each_spelling) {
    const auto time = [](const char* text) {
        return read_container(boost::json::object{{"Created", text}}).created_at.unix_ms;
    };
    EXPECT_EQ(time("2026-12-27T04:59:29.178736377Z"), 1798347569178);
    EXPECT_EQ(time("2026-12-27T10:29:29.1+05:30"), 1798347569100);
    EXPECT_EQ(time("2026-12-26T23:59:29-05:00"), 1798347569000);
    for (const char* bad : {"", "0001-01-01T00:00:00Z", "2026-13-01T00:00:00Z", "2026-12-27"})
        EXPECT_EQ(time(bad), 0) << bad;
    const std::map<std::string, int> signals = {
        {"", 15}, {"3", 3}, {"quit", 3}, {"SIGWINCH", 28}, {"SIGRTMIN+3", 37}};
    for (const auto& [name, number] : signals) {
        const auto inspected = json_or_null(R"({"Config": {"StopSignal": ")" + name + "\"}}");
        EXPECT_EQ(read_container(inspected).stop_signal, number) << name;
    }
}

TEST(Labels, those_of_traefik_become_tags_with_the_published_port) {
    const std::string port = "traefik.http.services.web.loadbalancer.server.port";
    const Container container =
        web({{"traefik.http.routers.web.rule", "Host(`a`,`b`) ||\nX\n"}, {port, "9000"}},
            {kHttp, kAdmin});
    EXPECT_EQ(outline(container), "web shop-1:9000 :32769");
    EXPECT_EQ(first(container).tags,
              (Texts{"traefik.http.routers.web.rule=Host(`a`,`b`) || X", port + "=32769"}));
    const Container two = shop({{"SERVICE_NAME", "web"}, {port, "80"}}, {kHttp, kAdmin});
    EXPECT_EQ(instances_of(two, "", "").value().back().tags, Texts());
    EXPECT_EQ(outline(web({{"grapevine.port", "80"}, {port, "22"}})), "bad " + port);
}

TEST(Labels, those_of_registrator_work_as_labels_and_variables) {
    Container container = shop({{"SERVICE_TAGS", "label"}, {"SERVICE_REGION", "eu"}},
                               {kHttp, {443}, kAdmin, {53, true, 5353}});
    container.variables = {{"SERVICE_NAME", "shop"},        {"SERVICE_80_NAME", "web"},
                           {"SERVICE_TAGS", "variable"},    {"SERVICE_ID", "db"},
                           {"SERVICE_CHECK_TCP", "true"},   {"SERVICE_80_CHECK_HTTP", "/up"},
                           {"SERVICE_CHECK_TIMEOUT", "3s"}, {"SERVICE_PASSWORD", "secret"}};
    EXPECT_EQ(outline(container),
              "web shop-1:80 :32768, shop-9000 shop-1:9000 :32769, shop-53 shop-1:53:udp :5353");
    const auto specs = instances_of(container, "", "").value();
    EXPECT_EQ(specs[0].tags, Texts{"label"});
    EXPECT_EQ(specs[0].metadata.size(), 3U);
    EXPECT_EQ(specs[0].metadata.back().first, "region");
    EXPECT_EQ(specs[0].checks.at(0).target, "/up");
    EXPECT_EQ(specs[0].checks.at(0).timeout_ms, 3000U);
    EXPECT_EQ(specs[1].checks.at(0).type, control::CheckType::tcp);
    EXPECT_EQ(specs[2].tags, (Texts{"label", "udp"}));
    EXPECT_TRUE(specs[2].checks.empty());

    container.labels["SERVICE_9000_IGNORE"] = container.labels["SERVICE_53_IGNORE"] = "1";
    EXPECT_EQ(outline(container), "web shop-1:80 :32768");
    container.labels["SERVICE_IGNORE"] = "yes";
    EXPECT_EQ(outline(container), "not listed");
    container.labels = {{"grapevine.name", "ours"}, {"grapevine.port", "80"}};
    EXPECT_EQ(outline(container), "ours shop-1:80 :32768");
}

TEST(Labels, limits_hold_at_one_more) {
    const std::string rule = "traefik.http.routers.web.rule";
    const std::string longest(kServiceTagBytesMax - rule.size() - 1, 'x');
    EXPECT_EQ(first(web({{rule, longest}})).tags.size(), 1U);
    EXPECT_EQ(outline(web({{rule, longest + "x"}})), "bad " + rule);

    Container tagged = web({});
    for (std::size_t each = 0; each < kServiceTagsMax; ++each)
        tagged.labels["traefik." + std::to_string(each)] = "1";
    EXPECT_EQ(first(tagged).tags.size(), kServiceTagsMax);
    tagged.labels["traefik.last"] = "1";
    EXPECT_EQ(outline(tagged), "bad traefik.last");

    Container many = shop({{"SERVICE_NAME", "web"}}, {});
    for (std::uint16_t port = 1; port <= kContainerInstancesMax; ++port)
        many.ports.push_back({port, false, port});
    EXPECT_EQ(instances_of(many, "", "").value().size(), kContainerInstancesMax);
    many.ports.push_back(kHttp);
    EXPECT_EQ(outline(many), "bad SERVICE_NAME");

    Container named = web({});
    named.name.assign(kServiceTextBytesMax - 3, 'x');
    EXPECT_EQ(first(named).id.size(), kServiceTextBytesMax);
    named.name += 'x';
    EXPECT_EQ(outline(named), "bad ");
}

TEST(Container, of_several_publications_the_most_reachable_counts) {
    const Container read = read_container(json_or_null(R"({"NetworkSettings": {"Ports": {
        "53/udp": [{"HostIp": "", "HostPort": "5353"}], "443/tcp": null, "9/sctp": [],
        "80/tcp": [{"HostIp": "127.0.0.1", "HostPort": "1"}, {"HostIp": "::", "HostPort": "2"},
                   {"HostIp": "0.0.0.0", "HostPort": "3"}]}}})"));
    EXPECT_EQ(read.ports, (std::vector<Port>{{80, false, 3}, {443}, {53, true, 5353}}));
}

TEST(Container, only_the_status_and_the_health_decide_its_state) {
    const auto state = [](const std::string& fields) {
        return read_container(json_or_null(R"({"State": {"Running": true, )" + fields + "}}"))
            .state;
    };
    EXPECT_EQ(state(R"("Status": "restarting")"), State::ended);
    EXPECT_EQ(state(R"("Status": "paused", "Health": {"Status": "healthy"})"), State::paused);
    EXPECT_EQ(state(R"("Status": "running", "Health": {"Status": "starting"})"), State::starting);
    EXPECT_EQ(state(R"("Status": "running", "Health": {"Status": "unhealthy"})"), State::unhealthy);
    EXPECT_EQ(state(R"("Status": "running", "Health": {"Status": ""})"), State::working);
    EXPECT_EQ(state(R"("Status": 7)"), State::ended);
}

}  // namespace
}  // namespace grapevine::containers::labels_test
