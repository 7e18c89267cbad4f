#include "service/manifest.hpp"

#include <gtest/gtest.h>

#include "crypto/signed_bytes.hpp"
#include "service/follower.hpp"

namespace grapevine::service::manifest_test {
namespace {

/// The instances are signed by another member, so only a manifest can get them listed.
struct Manifest : ::testing::Test {
    crypto::Identity host = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{1});
    crypto::Identity other = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{2});
    Catalogue catalogue{WallTime{1'000'000'000}};
    Follower follower{"demo", catalogue};
    Entries instances;
    std::vector<control::LogItem> news;

    Manifest() {
        follower.start({}, /*has_seeds=*/false);
        for (const char* id : {"a", "b", "c"}) add(id);
    }
    void write(const crypto::Identity& signer, const EntryName& name, const Bytes& content) {
        control::StateEntryView entry;
        entry.key = key_of(name);
        entry.value = as_text(crypto::sign_bytes(signer, signed_place("demo", entry.key), content));
        news.push_back({0, {}, control::LogItem::State{entry.key, entry}});
    }
    void add(const std::string& id, const std::string& service = "web") {
        const EntryName name{host.member(), EntryKind::instance, id};
        instances[name] = encode(publication_of({.name = service}, 0)).value();
        write(other, name, instances[name]);
    }
    void describe(const crypto::Identity& signer) {
        write(signer, {host.member(), EntryKind::host},
              encode(HostDescription{"host"}, manifest_of(instances)).value());
    }
    std::size_t listed() {
        follower.take_news({}, news);
        return catalogue.size();
    }
};

TEST_F(Manifest, proves_new_instances_beside_held_and_removed_ones) {
    describe(host);
    EXPECT_EQ(listed(), 3U);
    news.push_back({0, {}, control::LogItem::State{key_of(instances.begin()->first), {}}});
    instances.erase(instances.begin());
    add("d");
    add("e");
    describe(host);
    EXPECT_EQ(listed(), 4U);
}

TEST_F(Manifest, of_another_member_proves_nothing) {
    describe(other);
    EXPECT_EQ(listed(), 0U);
}

TEST_F(Manifest, proves_no_changed_instance) {
    describe(host);
    add("b", "db");
    EXPECT_EQ(listed(), 0U);
}

TEST_F(Manifest, proves_no_further_instance) {
    describe(host);
    add("d");
    EXPECT_EQ(listed(), 0U);
}

TEST_F(Manifest, proves_no_earlier_value_that_arrives_with_it) {
    catalogue.settle({});
    add("b", "forged");
    add("b");
    describe(host);
    EXPECT_EQ(listed(), 3U);
    while (const auto action = catalogue.poll()) {
        const auto* const changed = std::get_if<Catalogue::Changed>(&*action);
        EXPECT_TRUE(changed == nullptr || changed->instance.name == "web");
    }
}

TEST_F(Manifest, that_does_not_fit_leaves_each_instance_to_its_own_signature) {
    describe(host);
    add("d");
    for (const auto& [name, content] : instances) write(host, name, content);
    EXPECT_EQ(listed(), 4U);
}

TEST_F(Manifest, does_not_hide_a_damaged_signature_from_its_own_host) {
    catalogue.set_self(host.member());
    describe(host);
    EXPECT_EQ(listed(), 0U);
}

}  // namespace
}  // namespace grapevine::service::manifest_test
