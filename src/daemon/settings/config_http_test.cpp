// The keys of the HTTP API that say where it listens and who may use it.

#include <gtest/gtest.h>

#include "daemon/settings/config.hpp"
#include "daemon/settings/config_keys.hpp"
#include "runtime/limits.hpp"

namespace grapevine::daemon::config_http_test {
namespace {

using Texts = std::vector<std::string>;

ConfigSources sources() {
    ConfigSources from;
    from.host_name = "web-1";
    from.environment["HOME"] = "/users/ann";
    return from;
}

HttpConfig good(const std::string& keys, const ConfigSources& from = sources()) {
    const auto config = load_config_text(from, "[http]\n" + keys, "/etc/g.toml");
    if (config) return config->http;
    for (const Refusal& refusal : config.error()) ADD_FAILURE() << describe(refusal);
    return {};
}

std::string bad(const std::string& keys) {
    const auto config = load_config_text(sources(), "[http]\n" + keys, "/etc/g.toml");
    return config ? "accepted" : config.error().front().message;
}

TEST(HttpKeys, one_address_or_several_can_be_given_in_every_way) {
    EXPECT_EQ(good("bind = '127.0.0.1:1'").bind, Texts{"127.0.0.1:1"});
    const Texts both = {"127.0.0.1:1", "[::1]:2"};
    EXPECT_EQ(good("bind = ['127.0.0.1:1', '[::1]:2']").bind, both);
    ConfigSources from = sources();
    from.environment["GRAPEVINE_HTTP_BIND"] = "127.0.0.1:1, [::1]:2";
    EXPECT_EQ(good("", from).bind, both);
    from.flags = {{"http.bind", "127.0.0.1:3"}, {"http.bind", "[::1]:4,127.0.0.1:5"}};
    EXPECT_EQ(good("", from).bind, (Texts{"[::1]:4", "127.0.0.1:5"})) << "the last one counts";
}

TEST(HttpKeys, an_address_that_is_none_is_refused) {
    EXPECT_EQ(bad("bind = ['127.0.0.1:1', 'x']"),
              "/etc/g.toml:2:8: http.bind: 'x' is not an address with a port");
    EXPECT_EQ(bad("bind = []"), "/etc/g.toml:2:8: http.bind: is empty");
}

std::string list_of(std::size_t count, const std::string& entry) {
    std::string list;
    for (std::size_t number = 0; number < count; ++number) list += "'" + entry + "',";
    return "[" + list + "]";
}

TEST(HttpKeys, lists_have_limits) {
    EXPECT_EQ(good("bind = " + list_of(kHttpBindsMax, "127.0.0.1:0")).bind.size(), kHttpBindsMax);
    EXPECT_EQ(bad("bind = " + list_of(kHttpBindsMax + 1, "127.0.0.1:0")),
              "/etc/g.toml:2:8: http.bind: 17 entries, more than 16");
    EXPECT_EQ(good("host_names = " + list_of(kHttpHostNamesMax, "a")).host_names.size(),
              kHttpHostNamesMax);
    EXPECT_EQ(bad("host_names = " + list_of(kHttpHostNamesMax + 1, "a")),
              "/etc/g.toml:2:14: http.host_names: 65 entries, more than 64");
}

TEST(HttpKeys, host_names_are_compared_in_lower_case_and_have_no_port) {
    EXPECT_EQ(good("host_names = ['Gossip.Example', '[fd00::1]']").host_names,
              (Texts{"gossip.example", "[fd00::1]"}));
    for (const std::string name : {"", "http://a", "a:80", "a b"}) {
        EXPECT_EQ(bad("host_names = ['" + name + "']"),
                  "/etc/g.toml:2:14: http.host_names: '" + name + "' is not a host name");
    }
}

TEST(HttpKeys, origins_are_kept_as_browsers_send_them) {
    EXPECT_EQ(good("origins = ['https://App.Example:443/', 'http://[::1]:8080']").origins,
              (Texts{"https://app.example", "http://[::1]:8080"}));
    for (const std::string text :
         {"*", "null", "a.example", "http://", "http://a/b", "http://*.a"}) {
        EXPECT_EQ(bad("origins = ['" + text + "']"),
                  "/etc/g.toml:2:11: http.origins: '" + text + "' is not an origin");
    }
    EXPECT_EQ(good("origins = " + list_of(64, "http://a")).origins.size(), 64U);
    EXPECT_EQ(bad("origins = " + list_of(65, "http://a")),
              "/etc/g.toml:2:11: http.origins: 65 entries, more than 64");
}

TEST(HttpKeys, the_socket_is_in_the_folder_of_the_service_or_of_the_state) {
    ConfigSources from = sources();
    EXPECT_EQ(good("", from).socket, "/users/ann/.local/state/grapevine/api.sock");
    from.environment["RUNTIME_DIRECTORY"] = "/run/grapevine";
    EXPECT_EQ(good("", from).socket, "/run/grapevine/api.sock");
    from.environment["RUNTIME_DIRECTORY"] = "/run/another-service";
    EXPECT_EQ(good("", from).socket, "/users/ann/.local/state/grapevine/api.sock");
    from.environment["XDG_STATE_HOME"] = "/" + std::string(90, 'x');
    EXPECT_EQ(good("", from).socket, "") << "the path would be too long";
    EXPECT_EQ(good("socket = 'a.sock'").socket, "/etc/a.sock");
}

TEST(HttpKeys, the_socket_can_be_switched_off) {
    const auto config = load_config_text(sources(), "[http]\nsocket = ''", "/etc/g.toml");
    ASSERT_TRUE(config.has_value());
    EXPECT_EQ(config->http.socket, "");
    EXPECT_NE(describe_config(*config).find("socket = \"\"\n"), std::string::npos);
    EXPECT_EQ(bad("socket = ''\nsocket_group = 'staff'"),
              "/etc/g.toml:3:16: http.socket_group: is set without http.socket");
}

TEST(HttpKeys, a_socket_that_was_asked_for_is_required) {
    EXPECT_FALSE(good("").is_socket_required);
    EXPECT_TRUE(good("socket = '/run/g/api.sock'").is_socket_required);
    EXPECT_TRUE(good("socket_group = 'staff'").is_socket_required);
    const std::string longest = "/" + std::string(kSocketPathBytesMax - 1, 's');
    EXPECT_EQ(good("socket = '" + longest + "'").socket, longest);
    EXPECT_EQ(bad("socket = '" + longest + "s'"), "/etc/g.toml:2:10: http.socket: has 108 bytes");
}

TEST(HttpKeys, the_group_never_gets_the_scope_admin) {
    EXPECT_EQ(good("socket_scopes = ['read']").socket_scopes, Texts{"read"});
    EXPECT_EQ(good("socket_scopes = []").socket_scopes, Texts{});
    EXPECT_EQ(bad("socket_scopes = ['admin']"),
              "/etc/g.toml:2:17: http.socket_scopes: 'admin' is not possible");
}

}  // namespace
}  // namespace grapevine::daemon::config_http_test
