#include "render/model.hpp"

#include <gtest/gtest.h>

#include "render/limits.hpp"
#include "render/omissions.hpp"
#include "render/testing.hpp"

namespace grapevine::render::model_test {
namespace {

using namespace std::chrono_literals;
using testing::World;

/// The file /a lists the endpoints of "web" for nginx.
struct Upstream : World, ::testing::Test {
    Upstream() {
        file() = make_template("/a", "{{#web}}{{endpoint}};{{/web}}");
        file().format = Format::nginx;
        put_instance("a", "10.0.0.1", 80);
    }
    void put_instance(const std::string& on, const std::string& address, int port,
                      const std::string& name = "web") {
        json::value& instance = instances[on];
        instance = {{"id", name},         {"name", name}, {"host", on},          {"host_id", on},
                    {"address", address}, {"port", port}, {"is_available", true}};
        tell({"service", "", json::object{{"instance", instance}}});
    }
};

TEST_F(Upstream, an_instance_that_cannot_be_written_is_left_out_and_named) {
    start();
    put_instance("b", "10.0.0.2", 0);
    put_instance("c", "10.0.0.3:80", 80);
    put_instance("d", "10.0.0.4", 80);
    run(10s);
    EXPECT_EQ(host.text(), "10.0.0.1:80;10.0.0.4:80;");
    EXPECT_TRUE(host.has_condition("template_incomplete"));
    EXPECT_TRUE(host.has_condition("web on b is left out")) << host.conditions;
    EXPECT_TRUE(host.has_condition("has no port; also left out: web on c"));
    put_instance("b", "10.0.0.2", 80);
    set_web("c", false);
    run(10s);
    EXPECT_EQ(host.text(), "10.0.0.1:80;10.0.0.2:80;10.0.0.4:80;");
    EXPECT_FALSE(host.has_condition("template_"));
}

TEST_F(Upstream, the_file_stays_if_no_instance_fits) {
    file().reads.front().minimum = 0;
    start();
    put_instance("a", "10.0.0.1", 0);
    run(10s);
    EXPECT_EQ(host.text(), "10.0.0.1:80;");
    EXPECT_TRUE(host.has_condition("template_failing"));
    EXPECT_TRUE(host.has_condition("web on a cannot be written"));
    demand(true);
    run(2s);
    ASSERT_EQ(host.confirmed.size(), 1U);
    EXPECT_TRUE(string_at(host.confirmed.front(), "refusal").contains("web on a"));
}

TEST_F(Upstream, a_key_that_cannot_be_written_is_not_the_fault_of_an_instance) {
    put("k", "a");
    put_instance("b", "10.0.0.2", 80);
    file().text =
        Template::parse("{{#web}}{{host}}{{#first}}{{keys.k.value}}{{/first}}{{/web}}").value();
    file().reads.push_back({.name = "keys", .kind = Kind::keys});
    start();
    put("k", "a b");
    run(10s);
    EXPECT_EQ(host.text(), "aab");
    EXPECT_TRUE(host.has_condition("template_failing"));
}

/// Its check fails as nginx does, at the first line with a host name that ends in ".gone".
struct CheckedUpstream : Upstream {
    CheckedUpstream() {
        file().text = Template::parse("\n{{#web}}{{endpoint}}\n{{/web}}").value();
        file().check = {"check"};
        host.succeeds = [this](const Command&) {
            const std::string text = host.text();
            const std::string before = text.substr(0, text.find(".gone"));
            host.failure = fmt::format("[warn] in /a:2\n[emerg] host not found in /a:{}",
                                       1 + std::ranges::count(before, '\n'));
            return is_resolved || before == text;
        };
        start();
    }
    bool is_resolved = false;
};

TEST_F(CheckedUpstream, an_instance_whose_line_is_refused_is_left_out_until_it_passes) {
    put_instance("b", "b.gone", 80);
    put_instance("c", "c.gone", 80);
    put_instance("d", "d", 80);
    run(2s);
    EXPECT_EQ(host.text(), "\n10.0.0.1:80\nd:80\n");
    EXPECT_TRUE(host.has_condition("web on b is left out: [emerg] host not")) << host.conditions;
    host.runs.clear();
    run(3 * kRefusedInstanceRetry);
    for (const auto& each : host.runs) EXPECT_EQ(each.command.arguments.front(), "check");
    put_instance("b", "b", 80);
    run(10s);
    EXPECT_EQ(host.text(), "\n10.0.0.1:80\nb:80\nd:80\n");
    is_resolved = true;
    run(kRefusedInstanceRetry + 10s);
    EXPECT_EQ(host.text(), "\n10.0.0.1:80\nb:80\nc.gone:80\nd:80\n");
    EXPECT_FALSE(host.has_condition("template_"));
}

TEST_F(CheckedUpstream, a_failure_that_names_no_line_costs_no_instance) {
    bool has_failed = false;
    host.succeeds = [&](const Command&) { return std::exchange(has_failed, true); };
    host.failure = "container cart is restarting, see /data:3";
    put_instance("b", "cart", 80);
    run(10s);
    EXPECT_EQ(host.text(), "\n10.0.0.1:80\ncart:80\n");
}

TEST_F(CheckedUpstream, the_number_of_refused_instances_is_limited) {
    for (std::size_t count = 0; count < kRefusedInstancesMax; ++count)
        put_instance(fmt::format("h{}", count), "h.gone", 80);
    run(10s);
    EXPECT_FALSE(host.has_condition("template_failing"));
    put_instance("z", "h.gone", 80);
    run(10s);
    EXPECT_TRUE(host.has_condition("template_failing"));
}

TEST_F(Upstream, a_list_can_be_grouped_by_service) {
    file() = make_template("/a", "{{#all}}{{name}}={{#instances}}{{host}}{{/instances}} {{/all}}",
                           {.name = "all", .subject = "*", .is_grouped = true});
    start();
    put_instance("c", "10.0.0.3", 80);
    put_instance("b", "10.0.0.2", 80, "db");
    run(10s);
    EXPECT_EQ(host.text(), "db=b web=ac ");
}

std::string checked(std::string_view text) {
    TemplateSpec spec = World::make_template("/a", text);
    spec.reads.push_back(
        {.name = "all", .subject = "*", .records = {"load"}, .numbers = "n", .is_grouped = true});
    spec.reads.push_back({.name = "hosts", .kind = Kind::members, .slots = 2});
    spec.reads.push_back({.name = "keys", .kind = Kind::keys});
    spec.environment.emplace();
    const auto outcome = check_tags(spec);
    return outcome ? "" : describe(outcome.error());
}

TEST(Tags, those_that_can_have_a_value_pass) {
    for (
        const char* text :
        {"{{#web}}{{endpoint}}{{^last}}{{self.labels.a.b}}{{/last}}{{#tags}}{{.}}{{/tags}}{{/web}}",
         "{{#web}}{{#has_tag.x}}{{port}}{{/has_tag.x}}{{#metadata}}{{x}}{{/metadata}}{{/web}}",
         "{{#all}}{{instances.count}}{{#instances}}{{number}}{{record.load}}{{/instances}}{{/all}}",
         "{{#hosts}}{{slot}}{{#is_free}}{{#addresses}}{{.}}{{/addresses}}{{/is_free}}{{/hosts}}",
         "{{keys.a.name.value}}{{#keys.a.name}}{{value}}{{/keys.a.name}}{{{keys}}}{{env.A}}",
         "{{#self.labels.*}}{{key}}={{value}}{{/self.labels.*}}{{web.web.metadata.x}}",
         "{{#keys}}{{name}}{{value_base64}}{{#elements}}{{.}}{{/elements}}{{/keys}}"}) {
        EXPECT_EQ(checked(text), "") << text;
    }
}

TEST(Tags, a_misspelt_one_is_found_also_where_nothing_is_written) {
    EXPECT_EQ(checked("{{#web}}\n{{^is_self}}{{prot}}{{/is_self}}{{/web}}"),
              "line 2: 'prot' is not known here; did you mean port?");
    for (const char* text :
         {"{{#wbe}}{{/wbe}}", "{{^web}}{{port}}{{/web}}", "{{self.nmae}}", "{{keys.a.vlaue}}",
          "{{keys.a}}", "{{#web}}{{number}}{{/web}}", "{{#web}}{{tags}}{{/web}}", "{{self.name.x}}",
          "{{#web.first}}{{/web.first}}", "{{#web}}{{#tags.a}}{{/tags.a}}{{/web}}", "{{last}}"}) {
        EXPECT_TRUE(checked(text).starts_with("line 1: ")) << text;
    }
}

TEST(Serf, a_script_keeps_a_host_that_was_replaced_under_its_name) {
    World world;
    world.set_member("web", "alive", "old");
    HandlerSpec& handler = world.handler();
    handler.is_serf = true;
    handler.serf_events = {"member-join", "member-failed", "member-reap"};
    handler.reads = {{.name = "members", .kind = Kind::members, .statuses = {"alive", "dead"}}};
    world.start();
    Texts events;
    for (const auto& [id, status] :
         {std::pair("new", "alive"), {"old", "dead"}, {"old", "left"}, {"new", "dead"}}) {
        world.set_member("web", status, id);
        world.run(10s);
        for (const auto& run : std::exchange(world.host.runs, {}))
            events.push_back(fmt::format("{} {}", id, run.command.environment.front().second));
    }
    EXPECT_EQ(events, (Texts{"new member-join", "new member-failed"}));
}

}  // namespace
}  // namespace grapevine::render::model_test
