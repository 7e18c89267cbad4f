#include "api/auth/logins.hpp"

#include <boost/json/parse.hpp>
#include <gtest/gtest.h>

#include "api/testing/bench.hpp"
#include "base/page_limits.hpp"

namespace grapevine::api::testing::logins_test {
namespace {

using namespace std::chrono_literals;

struct Desk {
    FakeTokens tokens;
    Logins logins{tokens.book, "socket"};
    Instant now{};
};

TEST(Logins, a_code_becomes_a_token_with_the_rights_that_were_offered) {
    Desk desk;
    const std::string code = desk.logins.offer(desk.now, {{Scope::read}, {"a"}, "giver"});
    EXPECT_EQ(code.size(), 43U);
    const auto login = desk.logins.redeem(desk.now, code);
    ASSERT_TRUE(login);
    const TokenEntry* entry = desk.logins.recognise(desk.now, login->token);
    ASSERT_NE(entry, nullptr);
    EXPECT_EQ(entry->scopes, std::vector<Scope>{Scope::read});
    EXPECT_EQ(entry->overlays, std::vector<std::string>{"a"});
    EXPECT_EQ(desk.logins.recognise(desk.now, code), nullptr);
}

TEST(Logins, a_code_is_good_once) {
    Desk desk;
    const std::string code = desk.logins.offer(desk.now, {{Scope::read}, {"*"}});
    ASSERT_TRUE(desk.logins.redeem(desk.now, code));
    EXPECT_EQ(desk.logins.redeem(desk.now, code).error().code, Refusal::Code::not_found);
}

TEST(Logins, a_code_is_good_until_its_life_ends_and_not_longer) {
    Desk desk;
    const std::string early = desk.logins.offer(desk.now, {{Scope::read}, {"*"}});
    const std::string late = desk.logins.offer(desk.now, {{Scope::read}, {"*"}});
    EXPECT_TRUE(desk.logins.redeem(desk.now + kLoginCodeLife - 1ms, early));
    EXPECT_FALSE(desk.logins.redeem(desk.now + kLoginCodeLife, late));
}

TEST(Logins, one_code_more_than_fit_displaces_the_oldest) {
    Desk desk;
    const std::string oldest = desk.logins.offer(desk.now, {{Scope::read}, {"*"}});
    std::string newest;
    for (std::size_t index = 0; index < kLoginCodesMax; ++index) {
        newest = desk.logins.offer(desk.now, {{Scope::read}, {"*"}});
    }
    EXPECT_EQ(desk.logins.code_count(), kLoginCodesMax);
    EXPECT_FALSE(desk.logins.redeem(desk.now, oldest));
    EXPECT_TRUE(desk.logins.redeem(desk.now, newest));
}

TEST(Logins, one_login_more_than_fit_is_refused_and_its_code_stays_good) {
    Desk desk;
    std::string id;
    for (std::size_t index = 0; index < kLoginsMax; ++index) {
        const auto login =
            desk.logins.redeem(desk.now, desk.logins.offer(desk.now, {{Scope::read}, {"*"}}));
        ASSERT_TRUE(login);
        id = login->entry.id;
    }
    const std::string code = desk.logins.offer(desk.now, {{Scope::read}, {"*"}});
    EXPECT_EQ(desk.logins.redeem(desk.now, code).error().code, Refusal::Code::over_limit);
    EXPECT_FALSE(desk.logins.end(id).ended.empty());
    EXPECT_TRUE(desk.logins.redeem(desk.now, code));
}

TEST(Logins, a_login_ends_by_time_and_is_named_then) {
    Desk desk;
    const auto login =
        desk.logins.redeem(desk.now, desk.logins.offer(desk.now, {{Scope::read}, {"*"}}));
    ASSERT_TRUE(login);
    EXPECT_TRUE(desk.logins.expire(desk.now + kLoginLife - 1ms).empty());
    EXPECT_NE(desk.logins.recognise(desk.now + kLoginLife - 1ms, login->token), nullptr);
    EXPECT_EQ(desk.logins.recognise(desk.now + kLoginLife, login->token), nullptr);
    EXPECT_EQ(desk.logins.expire(desk.now + kLoginLife), std::vector<std::string>{login->entry.id});
    EXPECT_EQ(desk.logins.login_count(), 0U);
}

/// A login whose link was made by the token with the id `giver`.
Logins::Login login_given_by(Desk& desk, const std::string& giver) {
    return *desk.logins.redeem(desk.now,
                               desk.logins.offer(desk.now, {{Scope::read}, {"*"}, giver}));
}

TEST(Logins, the_end_of_a_token_ends_logins_made_by_logins_and_their_codes) {
    Desk desk;
    const auto child = login_given_by(desk, "token");
    const auto other = login_given_by(desk, "other");
    const auto grandchild = login_given_by(desk, child.entry.id);
    const auto last = login_given_by(desk, grandchild.entry.id);
    const std::string code =
        desk.logins.offer(desk.now, {{Scope::read}, {"*"}, grandchild.entry.id});
    EXPECT_EQ(desk.logins.end_of_giver("token"),
              (std::vector{child.entry.id, grandchild.entry.id, last.entry.id}));
    EXPECT_EQ(desk.logins.recognise(desk.now, last.token), nullptr);
    EXPECT_FALSE(desk.logins.redeem(desk.now, code));
    EXPECT_NE(desk.logins.recognise(desk.now, other.token), nullptr);
}

TEST(Logins, who_logs_out_ends_the_logins_that_it_made_and_no_others) {
    Desk desk;
    const auto first = login_given_by(desk, "token");
    const auto second = login_given_by(desk, "token");
    const auto child = login_given_by(desk, first.entry.id);
    EXPECT_EQ(desk.logins.end(first.entry.id).ended, (std::vector{first.entry.id, child.entry.id}));
    EXPECT_EQ(desk.logins.recognise(desk.now, child.token), nullptr);
    EXPECT_NE(desk.logins.recognise(desk.now, second.token), nullptr);
    EXPECT_TRUE(desk.logins.end("token").ended.empty());
    EXPECT_NE(desk.logins.recognise(desk.now, second.token), nullptr);
}

TEST(Logins, a_login_made_by_a_login_ends_no_later_than_its_maker) {
    Desk desk;
    const auto parent = login_given_by(desk, "token");
    desk.now += kLoginLife - 1min;
    const auto child = login_given_by(desk, parent.entry.id);
    const std::string code = desk.logins.offer(desk.now, {{Scope::read}, {"*"}, parent.entry.id});
    EXPECT_NE(desk.logins.recognise(desk.now + 59s, child.token), nullptr);
    EXPECT_EQ(desk.logins.recognise(desk.now + 1min, child.token), nullptr);
    EXPECT_FALSE(desk.logins.redeem(desk.now + 1min, code));
}

/// A daemon that can restart. Its clock stands still unless the test moves it.
struct Restarting {
    FakeTokens disk;
    std::vector<StoredLogin> stored;
    WallTime wall{1'000'000};
    std::optional<TokenBook> book;
    std::optional<Logins> logins;

    Restarting() { restart(); }

    void restart(Duration later = {}, const std::string& rules = "socket") {
        wall.unix_ms += later / 1ms;
        TokenBook::Environment environment = disk.environment();
        environment.wall_now = [this] { return wall; };
        environment.logins = stored;
        environment.save_logins = [this](const std::vector<StoredLogin>& all) -> Outcome<void> {
            if (disk.disk_refusal) return std::unexpected(*disk.disk_refusal);
            stored = all;
            return {};
        };
        book.emplace(std::move(environment), disk.saved);
        logins.emplace(*book, rules);
    }
    std::string new_token_id() { return book->create("", {Scope::read}, {"*"})->entry.id; }
    Logins::Login enter(const std::string& giver) {
        return *logins->redeem({}, logins->offer({}, {{Scope::read},
                                                      {"a"},
                                                      giver,
                                                      {.services = std::vector<std::string>{"web"},
                                                       .keys = std::vector<std::string>()}}));
    }
    [[nodiscard]] bool knows(const Logins::Login& login, Duration after = {}) const {
        return logins->recognise(Instant{} + after, login.token) != nullptr;
    }
};

TEST(Logins, a_restart_keeps_a_login_with_its_rights_for_the_rest_of_its_life) {
    Restarting daemon;
    const auto login = daemon.enter(daemon.new_token_id());
    daemon.restart(1h);
    ASSERT_TRUE(daemon.knows(login, kLoginLife - 1h - 1ms));
    EXPECT_EQ(*daemon.logins->recognise({}, login.token), login.entry);
    EXPECT_FALSE(daemon.knows(login, kLoginLife - 1h));
    daemon.restart(kLoginLife - 1h);
    EXPECT_EQ(daemon.logins->login_count(), 0U);
}

TEST(Logins, a_clock_that_was_set_back_does_not_prolong_a_login) {
    Restarting daemon;
    const auto login = daemon.enter("");
    daemon.restart(-1ms);
    EXPECT_FALSE(daemon.knows(login));
}

TEST(Logins, a_logout_holds_after_a_restart) {
    Restarting daemon;
    const auto gone = daemon.enter("");
    const auto child = daemon.enter(gone.entry.id);
    const auto other = daemon.enter("");
    EXPECT_TRUE(daemon.logins->end(gone.entry.id).stored);
    daemon.restart();
    EXPECT_FALSE(daemon.knows(gone));
    EXPECT_FALSE(daemon.knows(child));
    EXPECT_TRUE(daemon.knows(other));
}

TEST(Logins, a_restart_ends_the_logins_that_descend_from_a_deleted_token) {
    Restarting daemon;
    const std::string giver = daemon.new_token_id();
    const auto page = daemon.enter(giver);
    const auto child = daemon.enter(page.entry.id);
    daemon.restart();
    EXPECT_TRUE(daemon.knows(child));
    ASSERT_TRUE(daemon.book->erase(giver));
    daemon.restart();
    EXPECT_FALSE(daemon.knows(page));
    EXPECT_FALSE(daemon.knows(child));
}

TEST(Logins, other_rules_for_callers_without_a_token_end_their_logins_only) {
    Restarting daemon;
    const auto of_user = daemon.enter("user-1000");
    const auto of_token = daemon.enter(daemon.new_token_id());
    daemon.restart();
    EXPECT_TRUE(daemon.knows(of_user));
    daemon.restart({}, "socket read");
    EXPECT_FALSE(daemon.knows(of_user));
    EXPECT_TRUE(daemon.knows(of_token));
}

TEST(Logins, with_a_failing_disk_a_page_logs_in_and_a_logout_reports_the_risk) {
    Restarting daemon;
    const auto before = daemon.enter("");
    daemon.disk.disk_refusal = Refusal{Refusal::Code::unavailable, "the disk is full", "", ""};
    EXPECT_TRUE(daemon.knows(daemon.enter("")));
    EXPECT_FALSE(daemon.logins->end(before.entry.id).stored);
    EXPECT_FALSE(daemon.knows(before));
    daemon.disk.disk_refusal.reset();
    daemon.enter("");
    daemon.restart();
    EXPECT_FALSE(daemon.knows(before));
}

TEST(Logins, over_http_a_link_of_the_root_opens_what_the_root_may_and_logs_out) {
    Bench bench;
    const auto offer = bench.ask("POST", "/v1/logins");
    ASSERT_EQ(offer->response->status, 201) << offer->response->body;
    const auto document = boost::json::parse(offer->response->body);
    const std::string code(document.at("code").as_string());
    EXPECT_EQ(document.at("path").as_string(), "/ui/#login=" + code);
    const auto redeemed =
        bench.ask_as("", "POST", "/v1/logins/redeem", R"({"code":")" + code + R"("})");
    ASSERT_EQ(redeemed->response->status, 200) << redeemed->response->body;
    const std::string token(boost::json::parse(redeemed->response->body).at("token").as_string());
    EXPECT_EQ(bench.ask_as(token, "GET", "/v1/tokens")->response->status, 200);
    EXPECT_EQ(bench.ask_as(token, "DELETE", "/v1/logins")->response->status, 204);
    EXPECT_EQ(bench.ask_as(token, "GET", "/v1/tokens")->response->status, 401);
}

TEST(Logins, over_http_a_link_gives_no_more_than_its_maker_has) {
    Bench bench;
    const std::string reader = bench.tokens.make({Scope::read}, {"a"});
    EXPECT_EQ(
        bench.ask_as(reader, "POST", "/v1/logins", R"({"scopes":["admin"]})")->response->status,
        403);
    EXPECT_EQ(bench.ask("POST", "/v1/logins", R"({"scopes":[]})")->response->status, 400);
    const auto offer = bench.ask_as(reader, "POST", "/v1/logins");
    const std::string code(boost::json::parse(offer->response->body).at("code").as_string());
    const auto redeemed =
        bench.ask_as("", "POST", "/v1/logins/redeem", R"({"code":")" + code + R"("})");
    const std::string token(boost::json::parse(redeemed->response->body).at("token").as_string());
    EXPECT_EQ(bench.ask_as(token, "GET", "/v1/overlays/a")->response->status, 200);
    EXPECT_EQ(bench.ask_as(token, "GET", "/v1/tokens")->response->status, 403);
}

/// What a page does with a link that `giver` made.
std::string log_in(Bench& bench, const std::string& giver) {
    const auto offer = bench.ask_as(giver, "POST", "/v1/logins");
    const std::string code(boost::json::parse(offer->response->body).at("code").as_string());
    const auto redeemed =
        bench.ask_as("", "POST", "/v1/logins/redeem", R"({"code":")" + code + R"("})");
    return std::string(boost::json::parse(redeemed->response->body).at("token").as_string());
}

TEST(Logins, over_http_the_end_of_a_token_ends_the_pages_that_descend_from_it) {
    Bench bench;
    const std::string reader = bench.tokens.make({Scope::read});
    const std::string page = log_in(bench, reader);
    const std::string page_of_page = log_in(bench, page);
    const auto stream = bench.ask_as(page_of_page, "GET", "/v1/overlays/a/events");
    ASSERT_TRUE(stream->stream);
    const std::string id = bench.tokens.book.recognise(reader)->id;
    EXPECT_EQ(bench.ask("DELETE", "/v1/tokens/" + id)->response->status, 204);
    EXPECT_EQ(bench.ask_as(page, "GET", "/v1/overlays")->response->status, 401);
    EXPECT_EQ(bench.ask_as(page_of_page, "GET", "/v1/overlays")->response->status, 401);
    EXPECT_TRUE(stream->stream->is_closed);
}

TEST(Logins, over_http_a_page_that_logs_out_ends_the_pages_that_descend_from_it) {
    Bench bench;
    const std::string page = log_in(bench, bench.root);
    const std::string page_of_page = log_in(bench, page);
    EXPECT_EQ(bench.ask_as(page, "DELETE", "/v1/logins")->response->status, 204);
    EXPECT_EQ(bench.ask_as(page_of_page, "GET", "/v1/overlays")->response->status, 401);
    EXPECT_EQ(bench.ask("GET", "/v1/overlays")->response->status, 200);
}

TEST(Logins, over_http_a_page_of_another_site_cannot_redeem) {
    Bench bench;
    Request request = Bench::make("POST", "/v1/logins/redeem", R"({"code":"x"})");
    request.headers.emplace_back("origin", "http://evil.example");
    EXPECT_EQ(bench.send(std::move(request))->response->status, 403);
}

}  // namespace
}  // namespace grapevine::api::testing::logins_test
