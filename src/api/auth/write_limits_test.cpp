#include "api/auth/write_limits.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "api/consul/testing.hpp"
#include "api/testing/bench.hpp"
#include "base/json.hpp"
#include "control/remit.hpp"

namespace grapevine::api::testing::write_limits_test {
namespace {

using Texts = std::vector<std::string>;

std::string field_of(const std::shared_ptr<FakeExchange>& exchange, std::string_view name) {
    return string_at(json_or_null(exchange->response->body), name);
}

struct Limited : Bench {
    int status(const std::string& method, const std::string& path, const std::string& body = {}) {
        return ask_as(token, method, "/v1/overlays/a/" + path, body)->response->status;
    }
    std::string token =
        field_of(ask("POST", "/v1/tokens",
                     R"({"scopes":["read","publish"],"keys":["x","web/"],"topics":["web.>"]})"),
                 "token");
};

TEST(WriteLimits, only_keys_with_a_prefix_can_be_changed_and_all_can_be_read) {
    Limited bench;
    for (const char* body : {R"({"value":"1"})", R"({"add":1})", R"({"elements_add":["e"]})"}) {
        EXPECT_EQ(bench.status("PUT", "state/web%2Fa", body), 200);
        EXPECT_EQ(bench.status("PUT", "state/web", body), 403);
    }
    EXPECT_EQ(bench.status("DELETE", "state/web%2Fa"), 204);
    EXPECT_EQ(bench.status("DELETE", "state/db"), 403);
    EXPECT_EQ(bench.status("POST", "state", R"({"values":{"web/a":"1"}})"), 204);
    EXPECT_EQ(bench.status("POST", "state", R"({"values":{"web/a":"1","z":"1"}})"), 403);
    EXPECT_EQ(bench.status("GET", "state/db"), 200);
}

TEST(WriteLimits, topics_limit_events) {
    Limited bench;
    EXPECT_EQ(bench.status("POST", "events", R"({"topic":"db.up","payload":""})"), 403);
    EXPECT_TRUE(bench.control.asked.empty());
    EXPECT_LT(bench.status("POST", "events", R"({"topic":"web.up","payload":""})"), 300);
}

TEST(WriteLimits, a_worker_needs_the_right_to_all_topics_of_its_pattern) {
    const WriteLimits limits{.topics = Texts{"a.b", "c.*", "d.>"}};
    for (const char* pattern : {"a.b", "c.x", "c.*", "d.*.x", "d.>", "d.x.>"})
        EXPECT_TRUE(limits.permit_pattern(pattern)) << pattern;
    for (const char* pattern : {"a.*", "c.>", "*.b", "*.>", ">"})
        EXPECT_FALSE(limits.permit_pattern(pattern)) << pattern;
}

TEST(WriteLimits, topics_limit_a_websocket) {
    Limited bench;
    Request request = Bench::make("GET", "/v1/overlays/a/stream");
    request.headers.emplace_back("authorization", "Bearer " + bench.token);
    request.headers.emplace_back("upgrade", "websocket");
    const auto socket = bench.send(request)->socket;
    socket->receive(R"({"type":"publish","topic":"db.up","payload":""})");
    EXPECT_TRUE(socket->take().at(0).contains("--topic includes 'db.up'"));
    EXPECT_TRUE(bench.control.asked.empty());
    socket->receive(R"({"type":"publish","topic":"web.up","payload":""})");
    EXPECT_TRUE(socket->take().at(0).contains("published"));
}

TEST(WriteLimits, topics_limit_the_asking_and_serving_of_queries) {
    Limited bench;
    EXPECT_EQ(bench.status("POST", "queries", R"({"name":"db.stop"})"), 403);
    EXPECT_EQ(bench.status("POST", "queries", R"({"name":"web.stop"})"), 200);
    EXPECT_EQ(bench.status("GET", "queries/serve?name=db.stop"), 403);
    EXPECT_EQ(bench.status("GET", "queries/serve?name=web.stop"), 200);
    EXPECT_EQ(bench.status("PUT", "sessions/s/handlers/h", R"({"name":"db.stop"})"), 403);
}

TEST(WriteLimits, a_limited_token_cannot_make_a_wider_one) {
    Limited bench;
    EXPECT_EQ(bench.ask_as(bench.token, "POST", "/v1/tokens", R"({"scopes":["publish"]})")
                  ->response->status,
              403);
    const std::string code = field_of(bench.ask_as(bench.token, "POST", "/v1/logins"), "code");
    bench.token = field_of(
        bench.ask_as("", "POST", "/v1/logins/redeem", R"({"code":")" + code + "\"}"), "token");
    EXPECT_EQ(bench.status("DELETE", "state/db"), 403);
    EXPECT_EQ(bench.status("DELETE", "state/x"), 204);
}

TEST(WriteLimits, a_limit_that_would_not_work_is_refused) {
    Bench bench;
    for (const char* body :
         {R"({"scopes":["admin"],"keys":["a"]})", R"({"scopes":["admin"],"topics":["a"]})",
          R"({"scopes":["publish"],"keys":[]})", R"({"scopes":["publish"],"topics":[]})",
          R"({"scopes":["publish"],"keys":[""]})", R"({"scopes":["publish"],"keys":["a*"]})",
          R"({"scopes":["publish"],"services":[]})", R"({"scopes":["admin"],"services":["a"]})",
          R"({"scopes":["read"],"services":["a"]})", R"({"scopes":["read"],"keys":["a"]})",
          R"({"scopes":["read"],"topics":["order.>"]})",
          R"({"scopes":["publish"],"services":["a","*"]})",
          R"({"scopes":["publish"],"keys":["a","*"]})",
          R"({"scopes":["publish"],"topics":["a",">"]})",
          R"({"scopes":["publish"],"topics":["a*"]})"}) {
        EXPECT_EQ(bench.ask("POST", "/v1/tokens", body)->response->status, 400) << body;
    }
}

TEST(WriteLimits, a_token_with_one_limit_writes_only_that_kind_and_each_has_a_spelling_for_all) {
    struct Write {
        std::string kind, method, path, body;
    };
    const std::vector<Write> writes = {
        {"keys", "PUT", "state/web", R"({"value":"1"})"},
        {"keys", "POST", "state", R"({"values":{"web":"1"}})"},
        {"keys", "DELETE", "state/web", ""},
        {"keys", "PUT", "record/web", R"({"value":"1"})"},
        {"keys", "DELETE", "record/web", ""},
        {"keys", "PUT", "summary/values/web", R"({"value":"1"})"},
        {"keys", "DELETE", "summary/values/web", ""},
        {"topics", "POST", "events", R"({"topic":"web","payload":""})"},
        {"topics", "POST", "queries", R"({"name":"web"})"},
        {"topics", "GET", "queries/serve?name=web", ""},
        {"topics", "POST", "queries/1/answer", R"({"payload":""})"},
        {"topics", "PUT", "sessions/s/handlers/h", R"({"name":"web"})"},
        {"topics", "PUT", "sessions/s/wills/w", R"({"topic":"web","payload":""})"},
    };
    using Limit = std::pair<std::string, std::string>;
    for (const auto& [kind, entry] :
         {Limit("services", "web"), Limit("keys", "web"), Limit("topics", "web"),
          Limit("keys", "*"), Limit("topics", ">"), Limit("services", "*")}) {
        Limited bench;
        bench.token = field_of(
            bench.ask("POST", "/v1/tokens",
                      fmt::format(R"({{"scopes":["read","publish"],"{}":["{}"]}})", kind, entry)),
            "token");
        for (const Write& write : writes) {
            EXPECT_EQ(bench.status(write.method, write.path, write.body) == 403, write.kind != kind)
                << kind << " " << entry << ": " << write.method << " " << write.path;
        }
        const control::Allowed& services =
            bench.tokens.book.recognise(bench.token)->limits.services;
        EXPECT_EQ(control::permit_service(services, "web").has_value(), kind == "services");
        EXPECT_FALSE(control::Remit{services}.permit_group());
    }
}

TEST(WriteLimits, conditions_need_the_right_to_the_whole_record) {
    Limited bench;
    const auto report = [&] {
        return bench.status("PUT", "conditions", R"({"reporter":"r","conditions":[]})");
    };
    using Case = std::pair<std::string, int>;
    for (const auto& [limit, status] :
         {Case(R"("services":["*"])", 403), Case(R"("keys":["web"])", 403),
          Case(R"("topics":[">"])", 403), Case(R"("keys":["*"])", 204),
          Case(R"("name":"unlimited")", 204)}) {
        bench.token = field_of(
            bench.ask("POST", "/v1/tokens", R"({"scopes":["publish"],)" + limit + "}"), "token");
        EXPECT_EQ(report(), status) << limit;
    }
    // A stored token can have limits that leave the record open.
    EXPECT_TRUE((WriteLimits{.services = Texts{"web"}, .keys = Texts{"web/"}}.permit_conditions()));
}

TEST(WriteLimits, the_lists_are_bounded) {
    for (const std::size_t more : {0U, 1U}) {
        for (const WriteLimits& limits :
             {WriteLimits{.keys = Texts(kTokenKeysMax + more, "a")},
              WriteLimits{.keys = Texts{std::string(kTokenKeyPrefixBytesMax + more, 'a')}},
              WriteLimits{.topics = Texts(kTokenTopicsMax + more, "a")}}) {
            EXPECT_EQ(limits.completed().has_value(), more == 0);
        }
    }
}

TEST(WriteLimits, they_apply_to_clients_of_consul) {
    consul::testing::Bench bench;
    const auto made = bench.tokens.book.create("", {Scope::read, Scope::publish}, {"*"},
                                               {.keys = Texts{"web/"}, .topics = Texts{"web.>"}});
    const auto status = [&](const char* method, const char* path) {
        return bench.send(bench.make(method, path, made->token))->response->status;
    };
    bench.daemon.map.values["db"] = "1";
    EXPECT_EQ(status("PUT", "kv/web/a"), 200);
    EXPECT_EQ(status("GET", "kv/db"), 200);
    const auto before = bench.daemon.map.values;
    for (const char* path : {"kv/db", "event/fire/web.up"})
        EXPECT_EQ(status("PUT", path), 403) << path;
    for (const char* path : {"kv/db", "kv/?recurse", "kv/web?recurse"})
        EXPECT_EQ(status("DELETE", path), 403) << path;
    EXPECT_EQ(bench.daemon.map.values, before);
    EXPECT_EQ(status("DELETE", "kv/web/?recurse"), 200);
    EXPECT_EQ(bench.daemon.map.values.size(), 1U);
}

TEST(ConsulWithoutToken, services_and_members_are_open_and_keys_and_events_are_forbidden) {
    consul::testing::Bench bench(consul::Anonymous::services);
    for (const char* token : {"", "one-of-consul"}) {
        const auto get = [&](const char* path) {
            return bench.send(bench.make("GET", path, token))->response.value();
        };
        for (const char* path : {"catalog/services", "health/service/web", "catalog/nodes"})
            EXPECT_EQ(get(path).status, 200) << path;
        for (const char* path :
             {"kv/a", "kv/?keys", "kv/?recurse", "kv/a?index=1&wait=5s", "event/list"}) {
            EXPECT_EQ(get(path).status, 403) << path;
            EXPECT_TRUE(get(path).body.contains(R"(consul.anonymous = "read")")) << path;
        }
    }
}

}  // namespace
}  // namespace grapevine::api::testing::write_limits_test
