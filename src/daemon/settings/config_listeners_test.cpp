#include <gtest/gtest.h>

#include "daemon/settings/config.hpp"
#include "dns/limits.hpp"
#include "runtime/limits.hpp"

namespace grapevine::daemon::config_listeners_test {
namespace {

auto load(const std::string& text) {
    ConfigSources sources;
    sources.host_name = "web-1";
    sources.is_root = true;
    return load_config_text(sources, text, "/etc/g.toml");
}

/// Empty if the text is accepted.
std::string refused_key(const std::string& text) {
    const auto config = load(text);
    if (config) return {};
    EXPECT_NE(config.error().front().cure, "") << text;
    return config.error().front().field;
}

TEST(ListenerKeys, both_are_off_until_they_have_an_address) {
    EXPECT_TRUE(load("").value().consul.bind.empty() && load("").value().dns.bind.empty());
    const Config config =
        load("consul.bind = '0.0.0.0:8500'\ndns.bind = ['10.0.0.1:53']\ndns.ttl = '1m'").value();
    EXPECT_EQ(config.dns.ttl_seconds, 60U);
    EXPECT_EQ(config.warnings.size(), 2U) << "both are beyond loopback";
}

TEST(ListenerKeys, invalid_values_are_refused_with_their_key) {
    for (const std::string line :
         {"consul.bind = '8500'", "consul.overlay = 'A B'", "consul.anonymous = 'all'",
          "dns.bind = '[::]:53'", "dns.domain = ''", "dns.second_domain = '.consul'",
          "dns.networks = ['10.0.0.1']", "dns.ttl = '2h'", "dns.addresses_max = 4001",
          "dns.only_passing = 'maybe'", "xds.bind = '0.0.0.0:8502'", "xds.overlay = 'A B'",
          "xds.networks = ['10.0.0.1']", "xds.connections_max = 20001"}) {
        EXPECT_EQ(refused_key(line), line.substr(0, line.find(' ')));
    }
    const std::string two =
        "dns.bind = '127.0.0.1:53'\n[overlay.a]\nbind = '0.0.0.0:1'\n[overlay.b]\nbind = "
        "'0.0.0.0:2'";
    EXPECT_EQ(refused_key(two), "dns.overlay");
    EXPECT_EQ(refused_key("dns.overlay = 'b'\n" + two), "");
}

TEST(ListenerKeys, lists_and_domains_have_limits) {
    for (const std::size_t above : {0U, 1U}) {
        const auto expect = [&](const std::string& key, const std::string& value) {
            EXPECT_EQ(refused_key(key + " = " + value), above == 0 ? "" : key);
        };
        const auto list = [&](std::size_t count, const char* entry) {
            std::string text = "[";
            for (std::size_t done = 0; done < count + above; ++done) text += entry;
            return text + "]";
        };
        expect("consul.bind", list(kHttpBindsMax, "'127.0.0.1:0',"));
        expect("dns.bind", list(kDnsBindsMax, "'127.0.0.1:0',"));
        expect("dns.networks", list(kDnsNetworksMax, "'::/0',"));
        expect("xds.bind", list(kDnsBindsMax, "'127.0.0.1:0',"));
        expect("xds.networks", list(kDnsNetworksMax, "'::/0',"));
        expect("dns.domain",
               "'" + std::string(kDnsDomainBytesMax + above, 'a').replace(50, 1, ".") + "'");
    }
}

}  // namespace
}  // namespace grapevine::daemon::config_listeners_test
