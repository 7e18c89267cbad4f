#include "service/publication.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace grapevine::service::publication_test {
namespace {

constexpr MemberId kHost{0x0123456789abcdef};

PublishedInstance sample() {
    return {300, "web", "10.0.0.7", 8080, 5, {"blue", "v2"}, {{"path", "/api"}}};
}

TEST(Publication, instances_survive_encoding) {
    const auto decoded = decode_instance(encode(sample()).value());
    ASSERT_TRUE(decoded);
    EXPECT_EQ(*decoded, sample());
}

TEST(Publication, statuses_survive_encoding_and_are_small) {
    PublishedStatuses published;
    published.is_restarting = true;
    for (std::uint32_t number = 10; number > 0; --number) {
        published.add(number, number % 5 == 0 ? Status::critical : Status::passing);
    }
    EXPECT_EQ(published.status_of(5), Status::critical);
    EXPECT_EQ(published.status_of(6), Status::passing);
    EXPECT_EQ(published.status_of(11), Status::starting) << "not included yet";
    const Bytes bytes = encode(published).value();
    EXPECT_LE(bytes.size(), 8U);
    const auto decoded = decode_statuses(bytes);
    ASSERT_TRUE(decoded);
    EXPECT_EQ(*decoded, published);
}

TEST(Publication, a_status_of_a_later_release_is_critical) {
    PublishedStatuses published;
    published.add(1, Status::warning);
    Bytes bytes = encode(published).value();
    bytes.back() = 200;
    const auto decoded = decode_statuses(bytes);
    ASSERT_TRUE(decoded);
    EXPECT_EQ(decoded->status_of(1), Status::critical);
}

TEST(Publication, fields_of_a_later_release_are_ignored) {
    PublishedInstance all = sample();
    all.needs = 2;
    all.policy = "near";
    all.is_external = true;
    all.consul.emplace();
    all.check.emplace();
    Bytes bytes = encode(all).value();
    bytes.push_back(7);
    ASSERT_TRUE(decode_instance(bytes));
    EXPECT_EQ(*decode_instance(bytes), all);
}

TEST(Publication, truncated_entries_are_refused) {
    const Bytes bytes = encode(sample()).value();
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        EXPECT_FALSE(decode_instance(ByteView(bytes).first(size))) << size;
    }
}

TEST(Publication, keys_name_host_and_instance) {
    const std::string key = key_of({kHost, EntryKind::instance, "web/1"});
    EXPECT_EQ(key, ".grapevine/s/ASNFZ4mrze8/web/1");
    const auto name = parse_key(key);
    ASSERT_TRUE(name);
    EXPECT_EQ(name->host, kHost);
    EXPECT_EQ(name->id, "web/1");
    for (const EntryKind kind : {EntryKind::statuses, EntryKind::host})
        EXPECT_EQ(parse_key(key_of({kHost, kind})), (EntryName{kHost, kind}));
}

TEST(Publication, other_keys_are_none) {
    for (const char* const key :
         {"web", ".grapevine/s/", ".grapevine/s/0123", ".grapevine/aggregates/a",
          ".grapevine/s/ASNFZ4mrze8/", ".grapevine/s/ASNFZ4mrze.", ".grapevine/s/ASNFZ4mrze8web"}) {
        EXPECT_FALSE(parse_key(key)) << key;
    }
}

/// With more and longer tags, and more metadata, than the first lists of an entry hold.
control::ServiceSpec large_spec() {
    control::ServiceSpec spec{.id = "", .name = "app:v1"};
    spec.consul = {.tags = {"z", "", "m" + std::string(200, 'x'), "z"},
                   .warning_weight = 0,
                   .addresses = {{"wan", "192.0.2.1", 80}}};
    for (int count = 99; spec.consul->tags.size() < kServiceTagsMax; --count) {
        spec.consul->tags.push_back(std::to_string(count));
        spec.metadata.emplace_back(std::to_string(count), "v");
    }
    spec.checks = {{.type = control::CheckType::ttl,
                    .consul = control::ConsulCheck{.title = "ready", .notes = "a\nb"}}};
    return control::completed(spec).value();
}

TEST(Publication, what_a_client_of_consul_gave_survives_encoding) {
    const PublishedInstance instance = publication_of(large_spec(), 1);
    EXPECT_EQ(instance.consul->given, large_spec().consul);
    EXPECT_EQ(decode_instance(encode(instance).value()).value(), instance);
}

TEST(Publication, a_large_instance_begins_with_one_that_older_daemons_take) {
    const PublishedInstance large = publication_of(large_spec(), 1);
    PublishedInstance small = large;
    small.consul.reset();
    std::erase_if(small.tags, [](const std::string& tag) { return tag.size() > 128; });
    small.tags.resize(32);
    small.metadata.resize(32);
    const Bytes beginning = encode(small).value();
    EXPECT_TRUE(
        std::ranges::equal(ByteView(encode(large).value()).first(beginning.size()), beginning));
}

}  // namespace
}  // namespace grapevine::service::publication_test
