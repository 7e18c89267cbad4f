#include "runtime/net/host_names.hpp"

#include <gtest/gtest.h>

namespace grapevine::runtime::host_names_test {
namespace {

using Names = std::vector<std::string>;

TEST(HostNames, are_those_of_loopback_lines_that_name_this_host) {
    constexpr std::string_view kHosts =
        "# made by the installer\n"
        "127.0.0.1\tlocalhost\n"
        "127.0.1.1\tWeb1.example.com web1  # web2\n"
        "::1 localhost ip6-localhost\n"
        "192.0.2.1 web1 public.example.com\n"
        "127.0.0.1 advertiser.example\n"
        "nonsense\n";
    EXPECT_EQ(loopback_names("web1", kHosts),
              (Names{"ip6-localhost", "localhost", "web1", "web1.example.com"}));
}

TEST(HostNames, without_the_file_are_the_host_name) {
    EXPECT_EQ(loopback_names("Web1", ""), Names{"web1"});
    EXPECT_TRUE(loopback_names("", "").empty());
}

}  // namespace
}  // namespace grapevine::runtime::host_names_test
