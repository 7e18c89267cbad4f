#include "dns/host_addresses.hpp"

#include <gtest/gtest.h>

#include "dns/limits.hpp"

namespace grapevine::dns::host_addresses_test {
namespace {

using Texts = std::vector<std::string>;
constexpr Instant kStart{};
constexpr Duration kTick(1);

struct Hosts : ::testing::Test {
    /// Whether the result is worth a report.
    bool look_up(Instant now, const std::string& name, std::optional<Texts> addresses) {
        (void)hosts.find(now, name);
        EXPECT_EQ(hosts.poll(), name);
        return hosts.finish(now, name, std::move(addresses));
    }
    HostAddresses hosts;
};

TEST_F(Hosts, a_lookup_is_awaited_only_at_its_beginning) {
    EXPECT_EQ(hosts.find(kStart, "a").doubt, Doubt::awaited);
    EXPECT_EQ(hosts.find(kStart + HostAddresses::kPatience - kTick, "a").doubt, Doubt::awaited);
    EXPECT_EQ(hosts.find(kStart + HostAddresses::kPatience, "a").doubt, Doubt::unknown);
    EXPECT_EQ(hosts.poll(), "a");
    EXPECT_EQ(hosts.poll(), std::nullopt);
}

TEST_F(Hosts, a_result_is_renewed_in_the_background_until_it_is_too_old) {
    look_up(kStart, "a", Texts{"1234"});
    EXPECT_EQ(hosts.find(kStart + HostAddresses::kFresh - kTick, "a").all, Texts{"1234"});
    EXPECT_EQ(hosts.poll(), std::nullopt);
    const Instant later = kStart + HostAddresses::kFresh;
    look_up(later, "a", Texts{"1234"});
    EXPECT_EQ(hosts.find(later + HostAddresses::kUsable - kTick, "a").doubt, Doubt::none);
    EXPECT_EQ(hosts.find(later + HostAddresses::kUsable, "a").doubt, Doubt::awaited);
}

TEST_F(Hosts, addresses_outlast_failures_for_a_while_but_not_a_denial) {
    EXPECT_FALSE(look_up(kStart, "a", Texts{"1234"}));
    const Instant end = kStart + HostAddresses::kKept;
    EXPECT_TRUE(look_up(end - kTick, "a", std::nullopt));
    EXPECT_EQ(hosts.find(end - kTick, "a").all, Texts{"1234"});
    EXPECT_EQ(hosts.find(end, "a").all, Texts{});
    EXPECT_EQ(hosts.find(end, "a").doubt, Doubt::unknown);
    EXPECT_FALSE(look_up(end + HostAddresses::kFresh, "a", std::nullopt)) << "reported already";

    look_up(kStart, "b", Texts{"1234"});
    look_up(kStart + HostAddresses::kFresh, "b", Texts{});
    EXPECT_EQ(hosts.find(kStart + HostAddresses::kFresh, "b").all, Texts{});
}

TEST_F(Hosts, lookups_at_the_same_time_have_a_limit) {
    for (std::size_t at = 0; at <= kDnsLookupsMax; ++at) {
        (void)hosts.find(kStart, std::to_string(at));
        EXPECT_EQ(hosts.poll().has_value(), at < kDnsLookupsMax);
    }
    hosts.finish(kStart, "0", Texts{});
    EXPECT_EQ(hosts.poll(), std::to_string(kDnsLookupsMax));
}

TEST_F(Hosts, the_addresses_of_a_name_have_a_limit) {
    look_up(kStart, "a", Texts(kDnsHostAddressesMax + 1, "1234"));
    EXPECT_EQ(hosts.find(kStart, "a").all.size(), kDnsHostAddressesMax);
}

TEST_F(Hosts, at_the_limit_only_unused_names_make_room) {
    for (std::size_t at = 0; at < kDnsHostNamesMax; ++at)
        look_up(kStart, std::to_string(at), Texts{"1234"});
    EXPECT_EQ(hosts.find(kStart, "new").doubt, Doubt::unknown);
    EXPECT_EQ(hosts.poll(), std::nullopt);
    EXPECT_EQ(hosts.find(kStart + HostAddresses::kUsable, "new").doubt, Doubt::awaited);
}

}  // namespace
}  // namespace grapevine::dns::host_addresses_test
