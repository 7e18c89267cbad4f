#include "render/template.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"
#include "render/formats/block.hpp"
#include "render/limits.hpp"

namespace grapevine::render::template_test {
namespace {

const json::value kModel =
    json_or_null(R"({"none": [], "odd": "a \"$b\\", "two": "a\nb", "u": "ü😀",
    "web": [{"name": "x.y", "port": 1, "labels": {"a.b": "c"}},
            {"name": "z", "port": 2, "labels": {}}]})");

std::string made(std::string_view source, Format format = Format::text,
                 const json::value& model = kModel) {
    const auto parsed = Template::parse(source);
    if (!parsed) return describe(parsed.error());
    Findings findings;
    const auto text = parsed->render(model, format, {}, findings);
    return text ? *text : describe(text.error());
}

TEST(Template, has_lists_joins_and_optional_values) {
    EXPECT_EQ(made("{{#web}}{{name}}:{{ port }}{{^last}},{{/last}}{{/web}}"), "x.y:1,z:2");
    EXPECT_EQ(made("{{#web}}{{#first}}{{name}}{{/first}}{{/web}} {{web.count}}"), "x.y 2");
    EXPECT_EQ(made("{{#web}}{{#labels.a.b}}{{.}}{{/labels.a.b}};{{/web}}"), "c;;");
    EXPECT_EQ(made("{{#web.x.y.labels.*}}{{key}}={{value}}{{/web.x.y.labels.*}}"), "a.b=c");
    EXPECT_EQ(made("{{^none}}no{{/none}}{{! note }} {{{none}}}"), "no []");
    EXPECT_EQ(made("{{=<% %>=}}{{<%web.z.port%>}}"), "{{2}}");
}

std::string made_of_key(std::string_view source, const json::value& value) {
    const json::object key{{"key", "f/a"}, {"name", "a"}, {"value", value}, {"elements", nullptr}};
    return made(source, Format::text, json::object{{"f", json::array{key}}});
}

TEST(Template, a_section_that_only_tests_a_key_is_left_out_if_the_key_is_off) {
    for (const char* source : {"{{#f.a.value}}on{{/f.a.value}}{{^f.a.value}}off{{/f.a.value}}",
                               "{{#f}}{{#value}}on{{/value}}{{^value}}off{{/value}}{{/f}}"}) {
        for (const char* value : {"false", "OFF", "No", "0", "false\n", ""})
            EXPECT_EQ(made_of_key(source, value), "off") << value;
        for (const char* value : {"true", "on", "1", "none", "00"})
            EXPECT_EQ(made_of_key(source, value), "on") << value;
        EXPECT_EQ(made_of_key(source, 0), "off");
    }
}

TEST(Template, a_section_that_prints_a_key_is_written_in_the_place_of_its_inverse) {
    for (const char* source :
         {"{{#f.a.value}}{{.}}{{/f.a.value}}{{^f.a.value}}3{{/f.a.value}}",
          "{{^f.a.value}}3{{/f.a.value}}{{#f.a.value}}{{f.a.value}}{{/f.a.value}}",
          "{{#f}}{{^value}}3{{/value}}{{#value}}{{value}}{{/value}}{{/f}}"}) {
        EXPECT_EQ(made_of_key(source, "0"), "0") << source;
        EXPECT_EQ(made_of_key(source, ""), "3") << source;
    }
}

TEST(Template, lines_of_sections_vanish_also_with_bom_and_crlf) {
    EXPECT_EQ(made("\xEF\xBB\xBF{{#web}}\r\n {{port}}\r\n  {{/web}} \r\n\r\n"), " 1\n 2\n\n");
}

TEST(Template, mistakes_are_errors_with_their_line) {
    EXPECT_EQ(made("{{#web}}\n{{prot}}{{/web}}"),
              "line 2: 'prot' is not known here; did you mean port?");
    for (const char* wrong :
         {"{{#wbe}}{{/wbe}}", "{{web}}", "{{web.q}}", "{{#web}}", "{{/web}}", "{{", "{{}}",
          "{{>x}}", "{{=}}", "{{range x}}", "{{#web}}{{/none}}"}) {
        EXPECT_TRUE(made(wrong).starts_with("line 1: ")) << wrong;
    }
}

TEST(Template, escapes_for_each_format) {
    EXPECT_EQ(made(R"("{{odd}}")", Format::shell), R"("a \"\$b\\")");
    EXPECT_EQ(made(R"("{{odd}}")", Format::haproxy), R"("a \"\$b\\")");
    EXPECT_EQ(made(R"(k="{{two}}{{u}}")", Format::toml), "k=\"a\\u000abü😀\"");
    EXPECT_EQ(made("{{odd}}{{u}}", Format::properties), "a\\ \"$b\\\\\\u00fc\\ud83d\\ude00");
    EXPECT_TRUE(made(R"("{{odd}}")", Format::nginx).contains("no escape"));
    EXPECT_TRUE(made(R"("{{odd}}")", Format::words).contains("plain word"));
    EXPECT_TRUE(made("{{two}}").contains("line break"));
}

TEST(Template, outside_of_double_quotes_only_words_pass) {
    for (const char* place : {"{{odd}}", "'{{odd}}'", "\"\" {{odd}}", "'\"' {{odd}}", "\\\"{{odd}}",
                              "\"\\{{odd}}\"", "# \"\n{{odd}}"}) {
        EXPECT_TRUE(made(place, Format::shell).contains("between double quotes")) << place;
    }
    EXPECT_EQ(made("{{.}}", Format::nginx, "[fd00::1]:80"), "[fd00::1]:80");
}

TEST(Template, depth_size_and_work_are_limited) {
    std::string nested = "x";
    for (std::size_t depth = 0; depth < kSectionDepthMax; ++depth) {
        nested.insert(0, "{{#u}}").append("{{/u}}");
    }
    EXPECT_EQ(made(nested), "x");
    EXPECT_TRUE(made("{{#u}}" + nested + "{{/u}}").contains("too deeply"));
    const json::value large = json::string(kRenderedBytesMax, 'x');
    EXPECT_EQ(made("{{{.}}}", Format::text, large).size(), kRenderedBytesMax);
    EXPECT_TRUE(made("{{{.}}}x", Format::text, large).starts_with("line 1: the file needs more"));
    const json::value many = json::array(kRenderStepsMax - 1);
    EXPECT_EQ(made("{{#.}}{{/.}}", Format::text, many), "");
    EXPECT_TRUE(made("{{#.}}{{/.}}x", Format::text, many).contains("steps"));
}

TEST(Template, any_text_is_rendered_or_refused_with_a_line) {
    const Texts pieces = {"{{", "}}", "{{#web}}", "{{/web}}", "{", "=",
                          " ",  "\n", "!",        ".",        "*", "web"};
    Random random(1);
    for (int round = 0; round < 5000; ++round) {
        std::string source;
        while (random.below(10) != 0) source += pieces[random.below(pieces.size())];
        const auto parsed = Template::parse(source);
        Findings findings;
        const auto text = parsed ? parsed->render(kModel, Format::json, {}, findings)
                                 : std::unexpected(parsed.error());
        ASSERT_TRUE(text || text.error().message.starts_with("line ")) << source;
    }
}

TEST(Block, leaves_the_lines_of_others_alone) {
    const std::string first = with_block("top", "b", "1").value();
    EXPECT_EQ(first, "top\n# BEGIN grapevine b #\n1\n# END grapevine b #\n");
    const std::string second = with_block(first + "end\n", "b", "2\n").value();
    EXPECT_EQ(second, "top\n# BEGIN grapevine b #\n2\n# END grapevine b #\nend\n");
    EXPECT_EQ(with_block_of(second, "b", first).value(), first + "end\n");
    EXPECT_EQ(with_block_of(second, "b", "").value(), "top\nend\n");
    EXPECT_FALSE(with_block("# BEGIN grapevine b #\nmine\n", "b", ""));
    EXPECT_FALSE(with_block("", "b", "# END grapevine b #"));
}

}  // namespace
}  // namespace grapevine::render::template_test
