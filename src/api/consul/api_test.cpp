#include <boost/json.hpp>
#include <gtest/gtest.h>

#include "api/consul/recent_events.hpp"
#include "api/consul/testing.hpp"
#include "control/consul/flags.hpp"

namespace grapevine::api::consul::api_test {
namespace {

using namespace std::chrono_literals;

struct Consul : ::testing::Test, testing::Bench {
    Response get(const std::string& path) { return send(make("GET", path))->response.value(); }
    int status_of(Request request) { return send(std::move(request))->response.value().status; }
    /// One field of each entry.
    std::string column(const std::string& path, std::string_view pointer) {
        std::string text;
        const boost::json::value answer = boost::json::parse(get(path).body);
        for (const auto& entry : answer.as_array()) {
            text.append(text.empty() ? "" : " ").append(entry.at_pointer(pointer).as_string());
        }
        return text;
    }
    static std::uint64_t index_of(const Response& response) {
        const std::map headers(response.headers.begin(), response.headers.end());
        return std::stoull(headers.at("x-consul-index"));
    }
    /// `path` has a query.
    auto block(const std::string& path, const std::string& token = {}) {
        auto exchange =
            send(make("GET", fmt::format("{}&index={}", path, index_of(get(path))), token));
        EXPECT_FALSE(exchange->response) << path;
        return exchange;
    }
    void pass(Duration time = {}) {
        now += time;
        if (api.deadline() <= now) api.advance(now);
    }
    void change_key(const std::string& key) {
        daemon.changes->append(now, {0, {}, control::LogItem::State{key, {}}});
        pass();
    }
};

TEST_F(Consul, an_unknown_service_is_an_empty_list_with_an_index) {
    EXPECT_EQ(get("health/service/none").body, "[]");
    EXPECT_GT(index_of(get("health/service/none")), 0U);
}

TEST_F(Consul, a_dead_host_fails_and_one_that_left_is_not_listed) {
    for (const auto& [number, status] :
         {std::pair<std::uint8_t, control::MemberStatus>(2, control::MemberStatus::dead),
          {3, control::MemberStatus::left}}) {
        services.add("web", number).is_available = false;
        services.add_host(number).status = status;
        services.add_host(number).is_up = false;
    }
    services.add("web", 4).status = control::ServiceStatus::warning;
    EXPECT_EQ(column("health/service/web?passing=false", "/Checks/0/Status"),
              "passing critical passing");
    EXPECT_EQ(column("health/checks/web", "/Status"), "passing critical warning");
    EXPECT_EQ(column("health/service/web?passing", "/Node/Node"), "host-1");
    EXPECT_EQ(column("health/state/critical", "/CheckID"), "serfHealth service:web-2");
    EXPECT_EQ(column("catalog/nodes", "/Node"), "host-1 host-2 host-4");
}

TEST_F(Consul, tags_labels_filters_and_distance_select_and_sort) {
    services.add("web", 2).tags = {"Blue", "new"};
    services.add("db", 2);
    services.add("web", 0xaa);
    services.add_host(2).labels = {{"rack", "r:1"}};
    EXPECT_EQ(column("catalog/service/web?tag=blue&tag=new", "/Node"), "host-2");
    EXPECT_EQ(column("catalog/service/web?node-meta=rack:r:1", "/Node"), "host-2");
    EXPECT_EQ(column("health/service/web?filter=new+in+Service.Tags", "/Node/Node"), "host-2");
    EXPECT_EQ(column("catalog/service/web?near=_agent", "/Node"), "host-170 host-1 host-2");
    EXPECT_EQ(get("catalog/services?filter=ServiceName+matches+`^d`").body, R"({"db":[]})");
}

TEST_F(Consul, bytes_of_other_members_cannot_break_a_document) {
    services.add("db", 2).metadata = {{"k", "\"}\n\xff\xc3"}};
    EXPECT_EQ(column("catalog/service/db", "/ServiceMeta/k"), "\"}\n\uFFFD\uFFFD");
}

TEST_F(Consul, a_change_wakes_only_those_who_wait_for_it) {
    const auto web = block("health/service/web?");
    services.add("other", 1);
    change_key("web");
    EXPECT_EQ(wakes, 0);
    const auto db = block("health/service/db?");
    const auto names = block("catalog/services?");
    const auto nodes = block("catalog/nodes?");
    services.touch("web");
    pass();
    EXPECT_EQ(index_of(web->response.value()), services.index_of("web"));
    EXPECT_FALSE(db->response || names->response || nodes->response);
    ++services.present.registrations;
    services.add("db", 1);
    pass();
    EXPECT_TRUE(db->response && names->response && !nodes->response);
}

TEST_F(Consul, equal_requests_share_an_answer_and_others_do_not) {
    const auto one = block("health/service/web?wait=1m");
    const auto two = block("health/service/web?wait=2m");
    const auto red = block("health/service/web?tag=red");
    services.finds = 0;
    services.touch("web");
    pass();
    EXPECT_EQ(services.finds, 2U);
    EXPECT_EQ(one->response.value().body, two->response.value().body);
    EXPECT_EQ(red->response.value().body, "[]");
}

TEST_F(Consul, waits_end_spread_over_a_further_sixteenth) {
    for (const auto& [text, wait] : {std::pair("2m", 120s), {"", 300s}, {"601s", 600s}}) {
        for (int count = 0; count < 50; ++count)
            block(fmt::format("health/service/db?wait={}", text));
        pass(wait - 1ns);
        EXPECT_EQ(api.counters().waiting, 50U);
        pass(Duration(wait) / 32);
        EXPECT_NEAR(static_cast<double>(api.counters().waiting), 25, 15);
        pass(Duration(wait) / 32);
        EXPECT_EQ(api.deadline(), kNever);
    }
}

TEST_F(Consul, any_other_index_is_answered_at_once) {
    for (const std::string index : {"0", "-1", "1", "99999"})
        EXPECT_EQ(get("health/service/web?index=" + index).status, 200);
}

TEST_F(Consul, above_the_limit_a_client_that_has_gone_makes_room) {
    const Request request = make("GET", "health/service/db?index=1");
    for (std::size_t count = 0; count < kConsulWaitingMax; ++count) send(request);
    const Api::Ticket last = ticket.value();
    EXPECT_EQ(status_of(request), 429);
    EXPECT_EQ(get("health/service/db").status, 200);
    api.abandon(last);
    const auto waiting = send(request);
    api.close();
    EXPECT_EQ(waiting->response.value().status, 500);
}

TEST_F(Consul, reads_wait_until_the_daemon_has_settled) {
    services.has_settled = false;
    const auto early = send(make("GET", "health/service/web"));
    pass(15s);
    EXPECT_EQ(early->response.value().status, 503);
    const auto web = send(make("GET", "health/service/web?index=1"));
    const auto key = send(make("GET", "kv/color"));
    services.touch("web");
    pass();
    EXPECT_FALSE(web->response || key->response);
    services.has_settled = true;
    services.touch("other");
    pass();
    EXPECT_TRUE(web->response && key->response);
}

TEST_F(Consul, without_a_token_only_programs_of_this_host_read) {
    EXPECT_EQ(status_of(make("PUT", "kv/a")), 403);
    std::vector<Request> others(4, make("GET", "catalog/services"));
    others[0].peer_is_loopback = false;
    others[1].headers.front().second = "page.example";
    others[2].headers.emplace_back("x-forwarded-for", "192.0.2.1");
    others[3].headers.emplace_back("origin", "http://page.example");
    for (const Request& request : others) EXPECT_EQ(status_of(request), 403);
}

TEST_F(Consul, a_token_counts_in_all_three_places_with_its_scopes) {
    const std::string writer = tokens.make({Scope::publish}, {"a"});
    Request bearer = make("PUT", "kv/a");
    bearer.headers.emplace_back("authorization", "Bearer " + writer);
    for (const Request& request :
         {bearer, make("PUT", "kv/a", writer), make("PUT", "kv/a?token=" + writer)})
        EXPECT_EQ(status_of(request), 200);
    for (const std::string& token : {writer, tokens.make({Scope::read}, {"b"})})
        EXPECT_EQ(status_of(make("GET", "catalog/services", token)), 403);
    EXPECT_EQ(status_of(make("GET", "catalog/services", "unknown")), 200) << "none is needed";
    EXPECT_EQ(status_of(make("PUT", "kv/a", "unknown")), 403);
    EXPECT_EQ(status_of(make("PUT", "agent/maintenance?enable=true", writer)), 403);
}

TEST_F(Consul, a_token_that_was_deleted_meanwhile_gets_no_answer) {
    const auto waiting = block("health/service/web?", tokens.make({Scope::read}));
    ASSERT_TRUE(tokens.book.erase(std::string(tokens.book.entries().back().id)));
    services.touch("web");
    pass();
    EXPECT_EQ(waiting->response.value().status, 403);
}

TEST_F(Consul, each_refusal_has_its_status_a_cause_and_a_cure) {
    services.add_host(2);
    const auto expect = [&](int status, const char* method,
                            std::initializer_list<const char*> paths) {
        for (const char* path : paths) {
            const Response response = send(make(method, path, root))->response.value();
            EXPECT_EQ(response.status, status) << path;
            EXPECT_TRUE(response.body.contains("; ")) << response.body;
        }
    };
    expect(501, "PUT",
           {"kv/a?cas=0", "kv/a?acquire=x", "kv/a?release=x", "txn", "session/create",
            "catalog/register", "acl/token"});
    expect(501, "GET",
           {"query", "agent/metrics", "catalog/nodes?peer=x", "catalog/nodes?near=host-2"});
    expect(400, "GET",
           {"kv/", "kv/a?stale&consistent", "kv/.grapevine/s", "kv/a?index=x", "kv/a?wait=5",
            "kv/a?ns=team", "kv/a?filter=x", "health/service/", "health/service/web?passing=maybe",
            "health/state/fine"});
    expect(400, "DELETE", {"kv/", "kv/?keys"});
    EXPECT_EQ(api.counters().unsupported, 11U);
    EXPECT_EQ(api.counters().refused, 12U);
    expect(405, "GET", {"agent/service/register"});
    expect(500, "GET", {"catalog/nodes?dc=b"});
    EXPECT_EQ(get("catalog/nodes?dc=a&ns=default&partition=&stale=&cached&peer=").status, 200);
}

TEST_F(Consul, a_key_wakes_those_who_wait_for_it_or_its_prefix) {
    daemon.map.values["app/z"];
    const auto key = block("kv/app/a?");
    const auto prefix = block("kv/app/?recurse");
    change_key("other");
    EXPECT_EQ(wakes, 0);
    change_key("app/ab");
    EXPECT_TRUE(prefix->response && !key->response);
    change_key("app/a");
    EXPECT_TRUE(key->response);
}

TEST_F(Consul, all_keys_count_as_changed_when_changes_are_lost_or_too_many) {
    const auto first = block("kv/a?");
    daemon.changes->lose(1);
    pass();
    const auto second = block("kv/a?");
    for (std::size_t count = 0; count < kConsulChangedKeysMax; ++count)
        change_key(std::to_string(count));
    EXPECT_FALSE(second->response);
    change_key("one more");
    EXPECT_GT(index_of(second->response.value()), index_of(first->response.value()));
}

TEST_F(Consul, a_prefix_above_the_limits_is_neither_read_nor_deleted) {
    auto& values = daemon.map.values;
    values["large"].resize(kConsulValuesBytesMax + 1);
    EXPECT_EQ(get("kv/?recurse").status, 413);
    values[".grapevine/own"];
    for (std::size_t count = 1; count < kConsulKeysMax; ++count) values[fmt::format("n/{}", count)];
    EXPECT_EQ(get("kv/?keys&separator=/").body, R"(["large","n/"])");
    values["one more"];
    EXPECT_EQ(status_of(make("DELETE", "kv/?recurse", root)), 413);
    EXPECT_EQ(status_of(make("DELETE", "kv/n/99?recurse", root)), 200);
    EXPECT_EQ(values.size(), kConsulKeysMax + 2 - 111);
}

TEST_F(Consul, any_write_ends_the_wait_for_a_prefix_without_keys) {
    const std::uint64_t known = index_of(get("kv/b/?recurse"));
    const auto waiting = block("kv/a/?recurse");
    change_key("other");
    EXPECT_GT(index_of(waiting->response.value()), known);
    EXPECT_EQ(get(fmt::format("kv/b/?recurse&index={}", known)).status, 404) << "at once";
}

TEST_F(Consul, flags_belong_to_one_version_of_a_key_and_wake_its_readers) {
    for (const std::string& key : {std::string("a"), std::string(256, 'b')}) {
        const auto flags = [&] {
            return boost::json::serialize(
                boost::json::parse(get("kv/" + key).body).at_pointer("/0/Flags"));
        };
        EXPECT_EQ(status_of(make("PUT", "kv/" + key + "?flags=18446744073709551615", root)), 200);
        EXPECT_EQ(flags(), "18446744073709551615");
        const auto waiting = block("kv/" + key + "?consistent");
        change_key(control::flags_key_of(key));
        EXPECT_TRUE(waiting->response);
        ASSERT_TRUE(daemon.map.put_state({key, "of another API"}));
        EXPECT_EQ(flags(), "0");
    }
    EXPECT_EQ(status_of(make("PUT", "kv/a?flags=-1", root)), 400);
    EXPECT_EQ(boost::json::parse(get("kv?keys").body).as_array().size(), 2U);
}

TEST_F(Consul, names_of_services_ignore_case) {
    const auto waiting = block("health/service/WEB?passing");
    services.add("Web", 2);
    pass();
    EXPECT_TRUE(waiting->response);
    EXPECT_EQ(column("catalog/service/wEB", "/ServiceName"), "web Web");
}

TEST_F(Consul, each_check_is_listed_and_filtered_by_itself) {
    using control::ServiceStatus;
    services.listings["web-1"] = {
        .given = {.tags = {"z", "blue"}},
        .checks = {{.id = "a", .type = "http"}, {.id = "b", .type = "ttl"}}};
    services.add_host(1).checks = {{.id = "disk"}};
    EXPECT_EQ(column("health/checks/web", "/CheckID"), "a b");
    EXPECT_EQ(column("health/checks/web?filter=Type==ttl", "/CheckID"), "b");
    EXPECT_EQ(column("health/service/web?filter=Checks.Type==ttl", "/Service/Tags/0"), "z");
    services.instances[0].is_available = false;
    EXPECT_EQ(column("health/state/critical", "/CheckID"), "_service_status:web-1")
        << "no check explains it yet";
    services.add_host(1).drain = "repairs";
    EXPECT_EQ(column("health/node/host-1", "/CheckID"), "serfHealth _node_maintenance disk a b");
    services.add_host(1).is_up = false;
    services.add_host(1).status = control::MemberStatus::dead;
    EXPECT_EQ(column("health/checks/web", "/Status"), "critical critical");
}

TEST_F(Consul, the_last_events_for_this_host_are_listed) {
    std::uint64_t sequence = 0;
    const auto arrive = [&](const std::string& text) {
        daemon.changes->append(
            now, {0,
                  {},
                  control::LogItem::Event{"00000000000000f0",
                                          0,
                                          ++sequence,
                                          {},
                                          SharedBatch::of({kEventTopic, as_bytes(text)})}});
        pass();
    };
    const auto waiting = block("event/list?name=deploy");
    for (const char* other :
         {"[", R"({"Name":"stop"})", R"({"Name":"deploy","NodeFilter":"2$"})",
          R"({"Name":"deploy","NodeFilter":"("})", R"({"Name":"deploy","ServiceFilter":"db"})"})
        arrive(other);
    EXPECT_FALSE(waiting->response);
    arrive(R"({"Name":"deploy","NodeFilter":"1$"})");
    EXPECT_EQ(index_of(waiting->response.value()), 0xf6U);
    EXPECT_EQ(column("event/list?name=deploy", "/ID"), "00000000-0000-00f0-0000-000000000006");
    for (std::size_t count = 1; count < kConsulEventsMax; ++count) arrive(R"({"Name":"a"})");
    EXPECT_EQ(get("event/list?name=stop").body, "[]");
    EXPECT_EQ(column("event/list?name=deploy", "/Name"), "deploy");
    Request large = make("PUT", "event/fire/a", root);
    large.body.resize(kConsulEventBytesMax);
    EXPECT_EQ(status_of(large), 413);
}

}  // namespace
}  // namespace grapevine::api::consul::api_test
