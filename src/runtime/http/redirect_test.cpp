#include "runtime/http/redirect.hpp"

#include <gtest/gtest.h>

namespace grapevine::runtime::redirect_test {
namespace {

HttpResponse moved(unsigned status, const std::string& location) {
    return {status, {{"location", location}}, ""};
}

HttpProbe posted() {
    return {.url = HttpUrl::parse("http://me:secret@web:81/b/c/d?q").value(),
            .method = "POST",
            .headers = {{"Authorization", "a"}, {"Cookie", "c"}, {"Host", "h"}, {"X-Own", "x"}},
            .body = "sent"};
}

std::string fields_after(const std::string& location) {
    const HttpProbe next = redirected(posted(), moved(307, location)).value();
    std::string all = next.url.credentials;
    for (const HttpHeader& field : next.headers) all += " " + field.name;
    return all;
}

TEST(Redirect, a_location_is_resolved_as_in_rfc_3986) {
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"g", "web:81/b/c/g"},
        {"./g/", "web:81/b/c/g/"},
        {"/g#top", "web:81/g"},
        {"?y", "web:81/b/c/d?y"},
        {"#top", "web:81/b/c/d?q"},
        {"..", "web:81/b/"},
        {"../../../g?a/../b", "web:81/g?a/../b"},
        {"/a b\r?u=http://x", "web:81/a%20b%0D?u=http://x"},
        {"/../..?a", "web:81/?a"},
        {"g|{}[%]/caf\xc3\xa9?%#a#b", "web:81/b/c/g|{}[%]/caf%C3%A9?%"},
        {"%41/%2e%2e/%2f", "web:81/b/c/%41/%2e%2e/%2f"},
        {"//[fe80::1%eth0]:82/a@b", "[fe80::1%eth0]:82/a@b"},
        {"//other", "other:80/"},
        {"HTTPS://other/x/../y", "other:443/y"}};
    for (const auto& [location, wanted] : cases) {
        const HttpUrl url = redirected(posted(), moved(302, location)).value().url;
        EXPECT_EQ(url.host_and_port() + url.target, wanted) << location;
    }
    for (const char* location :
         {"ftp://web/", "mailto:me", "http://", "http://web:x/", "//web:x", "http:g", "a:?"})
        EXPECT_FALSE(redirected(posted(), moved(302, location))) << location;
}

TEST(Redirect, only_307_and_308_keep_method_and_body) {
    for (const unsigned status : {301U, 302U, 303U, 307U, 308U}) {
        ASSERT_TRUE(is_redirect(moved(status, "/")));
        const HttpProbe next = redirected(posted(), moved(status, "/")).value();
        EXPECT_EQ(next.method + next.body, status < 307 ? "GET" : "POSTsent") << status;
    }
    EXPECT_FALSE(is_redirect(moved(304, "/")));
    EXPECT_FALSE(is_redirect(moved(302, "")));
}

TEST(Redirect, secrets_go_to_no_other_host) {
    EXPECT_EQ(fields_after("/g"), "me:secret Authorization Cookie Host X-Own");
    EXPECT_EQ(fields_after("https://WEB/g"), " Authorization Cookie X-Own");
    EXPECT_EQ(fields_after("//other/g"), " X-Own");
}

}  // namespace
}  // namespace grapevine::runtime::redirect_test
