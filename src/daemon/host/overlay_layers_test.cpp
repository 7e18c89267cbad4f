#include "daemon/host/overlay_layers.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/limits.hpp"
#include "control/limits.hpp"
#include "daemon/host/definitions.hpp"
#include "wire/limits.hpp"

namespace grapevine::daemon::overlay_layers_test {
namespace {

using Texts = std::vector<std::string>;

control::OverlaySpec named() {
    control::OverlaySpec spec;
    spec.name = "prod";
    return spec;
}

control::OverlaySpec stored() {
    control::OverlaySpec spec = named();
    spec.keys = {"open"};
    spec.seeds = {"old:1"};
    spec.zone_label = "rack";
    return completed(spec, "alpha");
}

TEST(OverlayLayers, a_decision_overrides_the_table_which_overrides_the_stored_overlay) {
    control::OverlaySpec table = named();
    OverlayLayers layers{.host_name = "alpha", .stored = stored(), .table = table};
    EXPECT_EQ(layers.spec().zone_label, "rack");
    table.zone_label = "dc";
    layers.table = table;
    EXPECT_EQ(layers.spec().zone_label, "dc");
    EXPECT_EQ(layers.spec().keys, stored().keys);
    layers.decided = {{"zone_label", "region"}};
    EXPECT_EQ(layers.spec().zone_label, "region");
    layers.decided = {{"zone_label", ""}};
    EXPECT_EQ(layers.spec().zone_label, std::nullopt);
}

TEST(OverlayLayers, a_table_with_keys_hides_the_stored_overlay) {
    control::OverlaySpec table = named();
    table.keys = {fresh_key()};
    const OverlayLayers layers{.host_name = "alpha", .stored = stored(), .table = table};
    EXPECT_EQ(layers.spec().keys, table.keys);
    EXPECT_EQ(layers.spec().zone_label, std::nullopt);
    EXPECT_EQ(layers.spec().seeds, Texts());
}

TEST(OverlayLayers, seeds_and_labels_add_up_within_their_limits) {
    control::OverlaySpec table = named();
    Texts seeds = {"new:1"};
    control::Labels labels = {{"dc", "ams"}};
    OverlayLayers layers{
        .host_name = "alpha", .host_labels = {{"dc", "fra"}, {"rack", "1"}}, .stored = stored()};
    const auto spec = [&] {
        table.seeds = seeds;
        table.labels = labels;
        layers.table = table;
        return layers.spec();
    };
    EXPECT_EQ(spec().seeds, (Texts{"new:1", "old:1"}));
    EXPECT_EQ(spec().labels, (control::Labels{{"dc", "ams"}, {"rack", "1"}}));
    while (seeds.size() < kSeedsMax) seeds.push_back(fmt::format("new:{}", seeds.size() + 1));
    while (labels.size() < kLabelsMax)
        labels.emplace_back(fmt::format("l{:02}", labels.size()), "");
    EXPECT_EQ(spec().seeds, seeds);
    EXPECT_EQ(spec().labels, labels);
}

TEST(CommonSettings, members_compare_only_what_has_an_effect) {
    control::OverlaySpec spec = completed(named(), "alpha");
    spec.detector = "rings";
    spec.ring_pause_ms = 0;
    spec.zone_representatives = 5;
    spec.rumor_feedback = "off";
    EXPECT_EQ(describe_common_settings(spec), "");
    spec.ring_pause_ms = 5000;
    spec.zone_label = "dc";
    EXPECT_EQ(describe_common_settings(spec), "ring_pause=5s zone_label=dc zone_representatives=5");
}

TEST(CommonSettings, the_longest_values_fit_a_notice) {
    const std::string label(kLabelKeyBytesMax, 'l');
    std::string path = label;
    for (std::size_t level = 2; level < kSummaryLevelsMax; ++level) path += "/" + label;
    const auto all = changed_common_settings({}, {{"detector", "heartbeat"},
                                                  {"ring_pause", "3599999ms"},
                                                  {"heartbeat_subnet_label", label},
                                                  {"zone_label", label},
                                                  {"zone_representatives", "8"},
                                                  {"summary_path", path},
                                                  {"dissemination", "rumor"},
                                                  {"rumor_feedback", "off"}});
    ASSERT_TRUE(all) << all.error().message;
    EXPECT_LE(encode_common_settings(*all).size(), kNoticeBodyBytesMax);
    EXPECT_EQ(decode_common_settings(encode_common_settings(*all)), *all);
    EXPECT_EQ(to_hex(encode_common_settings({{"a", "b"}})), "0101610162");
}

}  // namespace
}  // namespace grapevine::daemon::overlay_layers_test
