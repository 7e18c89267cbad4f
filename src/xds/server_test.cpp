#include "xds/server.hpp"

#include <gtest/gtest.h>

#include "xds/limits.hpp"
#include "xds/testing.hpp"

namespace grapevine::xds::server_test {
namespace {

using namespace std::chrono_literals;
using namespace testing;

struct Xds : ::testing::Test, Bench {
    /// On host N, at 10.0.0.N.
    control::ServiceInstance& add(std::uint8_t host, const std::string& name = "web") {
        return services->add(name, host, fmt::format("10.0.0.{}", host));
    }
    void drain(std::size_t instance) {
        services->instances.at(instance).is_available = false;
        services->touch("web");
    }
    void set_outlook(const control::Outlook& outlook) {
        services->present_outlook = std::make_shared<control::Outlook>(outlook);
        services->touch("web");
    }
    Response subscribe() { return send(request_of(Type::assignment, {"web"})).at(0); }
    std::vector<Response> answer(const Response& to, const std::string& rejection = "") {
        return send(request_of(Type::assignment, to.names, to.nonce, rejection));
    }
    /// As a new client gets them.
    Texts addresses(const std::string& name) {
        send(request_of(Type::assignment, {}));
        return send(request_of(Type::assignment, {name})).at(0).addresses;
    }
    /// Subject and text of each.
    Texts conditions(const std::string& name) const {
        std::vector<control::Condition> all;
        server.add_conditions(all);
        Texts texts;
        for (const control::Condition& one : all) {
            if (one.name == name) texts.push_back(one.subject + ": " + one.text);
        }
        return texts;
    }
    const ReadServices::Reader& reader() const { return services->all_readers->begin()->second; }
    bool has_confirmed() const { return reader().index == services->index_of("web"); }
};

Texts numbered(std::size_t count, std::size_t first = 0) {
    Texts names(count);
    for (std::string& name : names) name = fmt::format("s{}", first++);
    return names;
}

TEST_F(Xds, each_response_has_all_listeners_or_clusters_and_an_answer_draws_none) {
    for (const Type type : {Type::listener, Type::cluster}) {
        const Response first = send(request_of(type, {"web"})).at(0);
        EXPECT_EQ(first.names, Texts{"web"});
        EXPECT_TRUE(send(request_of(type, {"web"}, first.nonce)).empty());
        const Response second = send(request_of(type, {"web", "db", "db"}, first.nonce)).at(0);
        EXPECT_EQ(second.names, (Texts{"db", "web"}));
        EXPECT_TRUE(send(request_of(type, {"db"}, second.nonce, "no")).empty());
    }
    EXPECT_EQ(server.counters().rejections, 2U);
    EXPECT_EQ(server.deadline(), kNever);
}

TEST_F(Xds, a_change_is_sent_at_once_and_only_if_the_addresses_differ) {
    add(1);
    EXPECT_TRUE(answer(subscribe()).empty());
    add(2);
    EXPECT_EQ(wakes, 1);
    const Response next = pass().at(0);
    EXPECT_EQ(next.addresses, (Texts{"10.0.0.1 80", "10.0.0.2 80"}));
    answer(next);
    services->touch("web");
    EXPECT_TRUE(pass(1h).empty());
    EXPECT_TRUE(has_confirmed()) << "a list with the same addresses needs no acknowledgement";
}

TEST_F(Xds, only_an_acknowledgement_confirms_and_a_slow_client_skips_lists) {
    for (std::uint8_t host = 1; host <= 3; ++host) add(host);
    const Response first = subscribe();
    EXPECT_EQ(reader().attached.who, "xDS client shop");
    EXPECT_FALSE(has_confirmed());
    const std::uint64_t first_index = services->index_of("web");
    for (const std::size_t instance : {0U, 1U}) {
        drain(instance);
        EXPECT_TRUE(pass().empty());
    }
    const Response last = answer(first).at(0);
    EXPECT_EQ(last.addresses, Texts{"10.0.0.3 80"});
    answer(first);
    EXPECT_EQ(reader().index, first_index) << "an old nonce confirms nothing new";
    answer(last);
    EXPECT_TRUE(has_confirmed());
    server.close(1);
    EXPECT_TRUE(services->all_readers->empty());
    EXPECT_EQ(server.targets(), 0U);
}

TEST_F(Xds, a_rejection_is_a_condition_until_the_client_takes_a_list) {
    add(1);
    const Response first = subscribe();
    EXPECT_TRUE(answer(first, "bad\n" + std::string(kXdsRejectionBytesMax - 3, 'x')).empty());
    answer(first);
    const std::string said = "it says: bad?" + std::string(kXdsRejectionBytesMax - 4, 'x');
    EXPECT_EQ(conditions("xds_update_rejected"),
              Texts{"web: xDS client shop has rejected an update; " + said});
    EXPECT_EQ(reader().refusal, said);
    add(2);
    answer(pass().at(0));
    EXPECT_EQ(conditions("xds_update_rejected"), Texts());
    EXPECT_EQ(reader().refusal, "");
}

TEST_F(Xds, no_list_is_sent_while_the_catalogue_is_incomplete) {
    services->has_settled = false;
    EXPECT_TRUE(send(request_of(Type::assignment, {"web"})).empty());
    EXPECT_TRUE(pass(Target::kPatience - 1ms).empty());
    EXPECT_EQ(conditions("xds_name_unresolved"), Texts());
    EXPECT_TRUE(pass(1h).empty());
    EXPECT_EQ(conditions("xds_name_unresolved").size(), 1U);
    add(1);
    services->has_settled = true;
    const Response first = pass(Server::kLookPause).at(0);
    EXPECT_EQ(first.addresses, Texts{"10.0.0.1 80"});
    EXPECT_EQ(conditions("xds_name_unresolved"), Texts());
    answer(first);
    services->has_settled = false;
    drain(0);
    EXPECT_TRUE(pass(1h).empty()) << "the client keeps its list while the overlay does not run";
}

TEST_F(Xds, an_unknown_service_is_empty_at_once_and_an_unknown_overlay_after_a_while) {
    const auto responses = send(request_of(Type::assignment, {"web", "web.service.prod"}));
    ASSERT_EQ(responses.size(), 1U);
    EXPECT_EQ(responses[0].addresses, Texts());
    EXPECT_TRUE(pass(Target::kPatience - Server::kWaitingLookPause).empty());
    const Response empty = pass(Server::kWaitingLookPause).at(0);
    EXPECT_EQ(empty.addresses, Texts());
    EXPECT_EQ(conditions("xds_name_unresolved").size(), 2U);
    answer(empty);
    (overlays["prod"] = std::make_shared<ReadServices>())->add("web", 1, "fd00::1");
    EXPECT_EQ(pass(Server::kLookPause).at(0).addresses, Texts{"fd00::1 80"});
    EXPECT_EQ(overlays["prod"]->all_readers->size(), 1U);
}

TEST_F(Xds, names_choose_as_those_of_dns_do) {
    add(1).labels = {{"dc", "fra"}};
    add(2).labels = {{"dc", "ams"}};
    services->instances.back().tags = {"blue"};
    add(3, "shop.api");
    services->all_zones = {"ams", "fra"};
    control::Outlook outlook{{control::Policy::Kind::near}, "dc", "fra", {"ams"}};
    set_outlook(outlook);
    const Texts fra = {"10.0.0.1 80"};
    const Texts ams = {"10.0.0.2 80"};
    for (const char* name : {"web", "WEB", "web.service.demo", "web.query.grapevine.internal"})
        EXPECT_EQ(addresses(name), fra) << name;
    for (const char* name : {"web.service.ams", "blue.web.service", "web.service.ams.demo"})
        EXPECT_EQ(addresses(name), ams) << name;
    EXPECT_EQ(addresses("web.all").size(), 2U);
    for (const char* name : {"shop.api", "shop-api.service"})
        EXPECT_EQ(addresses(name), Texts{"10.0.0.3 80"}) << name;
    for (const char* name : {"", "web:80", "x.service.host-1.node"})
        EXPECT_EQ(addresses(name), Texts()) << name;
    outlook.evidence[services->find(services->instances[0].name).list->rows().at(0)->key()] = {
        .daemon = control::Evidence::Daemon::in_doubt};
    set_outlook(outlook);
    EXPECT_EQ(addresses("web"), ams);
    outlook.evidence.clear();
    services->instances[0].port = 0;
    set_outlook(outlook);
    EXPECT_EQ(addresses("web"), ams) << "an instance that cannot be used does not hold its tier";
}

TEST_F(Xds, a_service_with_a_similar_name_does_not_stop_the_updates_of_the_first) {
    add(1, "a.b");
    answer(send(request_of(Type::assignment, {"a-b"})).at(0));
    add(2, "a_b");
    add(3, "a.b");
    EXPECT_EQ(pass(Server::kLookPause).at(0).addresses, (Texts{"10.0.0.1 80", "10.0.0.3 80"}));
}

TEST_F(Xds, each_weight_is_a_locality_that_weighs_the_sum_of_its_instances) {
    add(1);
    add(2).weight = 65'535;
    add(3).weight = 65'535;
    EXPECT_EQ(subscribe().weights, (Texts{"1", "131070"}));
}

TEST_F(Xds, an_unfit_instance_is_named_and_does_not_spoil_the_list) {
    add(1);
    const auto expect = [&](const std::string& flaw) {
        services->touch("web");
        EXPECT_EQ(addresses("web"), Texts{"10.0.0.1 80"}) << flaw;
        EXPECT_TRUE(conditions("xds_instance_unfit").at(0).contains(flaw)) << flaw;
    };
    control::ServiceInstance& odd = add(2);
    for (const auto& [address, flaw] :
         std::map<std::string, std::string>{{"db.example", "no IP address"},
                                            {"0.0.0.0", "wildcard"},
                                            {"::", "wildcard"},
                                            {"fe80::1%2", "link-local"},
                                            {"10.0.0.1", "another instance"},
                                            {"::ffff:10.0.0.1", "another instance"}}) {
        odd.address = address;
        expect(flaw);
    }
    odd.address = "10.0.0.2";
    odd.port = 0;
    expect("no port");
    drain(1);
    pass();
    EXPECT_EQ(conditions("xds_instance_unfit"), Texts());
    services->instances[0].weight = 0;
    expect("weight 0");
    send(request_of(Type::assignment, {}));
    EXPECT_EQ(subscribe().weights, Texts{"1"});
}

TEST_F(Xds, a_malformed_message_is_refused_and_another_type_is_ignored) {
    EXPECT_TRUE(send("\x22\x03rds\x1a\x03web").empty());
    EXPECT_EQ(refusals, 0);
    const std::string request = request_of(Type::listener, {"web"}, "1");
    EXPECT_TRUE(send(request.substr(0, request.size() - 1)).empty());
    EXPECT_EQ(refusals, 1);
}

TEST_F(Xds, a_name_has_a_limit) {
    const std::string longest(kXdsNameBytesMax, 'a');
    EXPECT_EQ(send(request_of(Type::listener, {longest, longest + 'a'})).at(0).names,
              Texts{longest});
    EXPECT_EQ(conditions("xds_limit_reached").size(), 1U);
    send(request_of(Type::listener, {longest}));
    EXPECT_EQ(conditions("xds_limit_reached"), Texts());
}

TEST_F(Xds, names_of_a_stream_targets_and_conditions_have_limits) {
    for (std::size_t done = 0; done <= kXdsTargetsMax; done += kXdsStreamNamesMax) {
        server.open(done + 2, {});
        const auto request = request_of(Type::assignment, numbered(kXdsStreamNamesMax + 1, done));
        EXPECT_EQ(send(request, done + 2).size(), done < kXdsTargetsMax ? kXdsStreamNamesMax : 0);
    }
    EXPECT_EQ(server.targets(), kXdsTargetsMax);
    EXPECT_EQ(conditions("xds_name_unresolved").size(), kXdsConditionsMax);
    EXPECT_EQ(send(request_of(Type::assignment, {"s0"})).size(), 1U);
}

TEST_F(Xds, subscriptions_have_a_limit) {
    const std::string request = request_of(Type::cluster, numbered(kXdsStreamNamesMax));
    for (std::size_t done = 0; done < kXdsSubscriptionsMax; done += kXdsStreamNamesMax) {
        server.open(done + 2, {});
        server.receive(now, done + 2, request);
        ASSERT_TRUE(server.poll());
    }
    EXPECT_EQ(conditions("xds_limit_reached"), Texts());
    EXPECT_TRUE(send(request_of(Type::cluster, {"web"})).empty());
    server.close(2);
    EXPECT_EQ(send(request_of(Type::cluster, {"web"})).size(), 1U);
}

TEST_F(Xds, endpoints_have_a_limit) {
    for (std::size_t port = 1; port <= kXdsEndpointsMax + 1; ++port) add(1).port = port;
    EXPECT_EQ(subscribe().addresses.size(), kXdsEndpointsMax);
    EXPECT_TRUE(conditions("xds_instance_unfit").at(0).contains("too many"));
}

TEST_F(Xds, a_locality_that_returns_has_a_new_name) {
    add(1);
    Target target("web", {}, [] {});
    const auto resource = [&] {
        target.refresh(now, [this](const std::string& name) { return find(name); });
        return *target.resource();
    };
    const std::string first = resource();
    const control::Outlook outlook{.policy = control::Policy::of_zone("none")};
    set_outlook(outlook);
    EXPECT_FALSE(resource().contains("weight"));
    set_outlook({});
    EXPECT_FALSE(first.contains("weight-1-"));
    EXPECT_TRUE(resource().contains("weight-1-"));
}

}  // namespace
}  // namespace grapevine::xds::server_test
