// tests/system/test_formats.py asks the real parsers.
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "render/formats/block.hpp"
#include "render/limits.hpp"
#include "render/template.hpp"
#include "toml/parse.hpp"

namespace grapevine::render::places_test {
namespace {

/// Each '@' in `source` is a tag for `value`.
Outcome<std::string> made(Format format, std::string_view source, std::string_view value,
                          Frame frame = {}) {
    std::string text;
    for (const char letter : source) text += letter == '@' ? "{{.}}" : std::string(1, letter);
    Findings findings;
    return Template::parse(text).value().render(json::string(value), format, std::move(frame),
                                                findings);
}

using Sources = std::initializer_list<std::string_view>;

void expect_escaped(Format format, Sources sources) {
    for (const std::string_view source : sources) {
        const auto text = made(format, source, "a \"b");
        ASSERT_TRUE(text) << source << ": " << text.error().message;
        EXPECT_TRUE(text->contains("a \\\"b")) << source;
    }
}

void expect_words_only(Format format, Sources sources) {
    for (const std::string_view source : sources) {
        const auto text = made(format, source, "a \"b");
        ASSERT_FALSE(text) << source;
        EXPECT_TRUE(text.error().message.contains("not one plain word")) << source;
        EXPECT_TRUE(made(format, source, "a.b")) << source;
    }
}

TEST(Places, a_shell_escapes_between_double_quotes_of_commands) {
    expect_escaped(
        Format::shell,
        {R"(A="@")", R"x(A="$(basename "@")")x", "A=\"a\nb @\"", "# it's \"@\"\nA=\"@\"",
         R"(A=${B:-"@"})", R"(A="${B:-"@"}")", R"("${A:-'b'}@")", R"x("$(grep case a)@")x",
         R"(A="${B}@")", R"([ "$A" = "@" ])", R"([[ $A = "@" ]])", "cat <<'E'\n\"\nE\nA=\"@\"",
         "cat <<<\"@\"", "A=$((1 << (2)))\nB=\"@\"", "case $A in a) B=\"@\";; esac",
         R"(A=`a "`"@")", R"(a#"@")", R"(A=(a "@"))"});
}

TEST(Places, elsewhere_a_shell_takes_only_words) {
    expect_words_only(
        Format::shell,
        {R"x("$(basename @)")x", R"("`basename @`")", R"(`basename "@"`)", "A=\"a\nb\" @ \"\"",
         R"("$@")", R"("$A@")", R"("${A:-@}")", R"(${A:"@"})", R"x($(("@")))x", R"x((("@")))x",
         R"(A["@"]=1)", R"(A=(["@"]=1))", "cat <<E\n\"@\"\nE", "cat <<-E\n E\n\"@\"\n\tE",
         "'\n\"@\"'", R"($'\'"@"')", R"x("$(case a in a) b @;; esac)")x", "\"$\\\n@\""});
}

TEST(Places, a_refusal_names_the_line_that_a_shell_might_read_otherwise) {
    for (const std::string line :
         {"$(if a; then case a in a) ;; esac; fi)", "\"${A:-'}'}\"", "$[1]"}) {
        const auto text = made(Format::shell, "a\n" + line + "\nA=\"@\"", "a b");
        ASSERT_FALSE(text) << line;
        EXPECT_TRUE(text.error().cure.contains("after line 2 ")) << text.error().cure;
    }
}

TEST(Places, no_empty_value_ends_a_line_of_haproxy) {
    for (const char* source : {R"(a "@" b)", R"(a "@@")", "a \"@\"\n", R"(a "@"# b)"})
        EXPECT_FALSE(made(Format::haproxy, source, "")) << source;
    EXPECT_EQ(made(Format::haproxy, R"(a "@b" c"@" # "@")", "").value(), R"(a "b" c"" # "")");
}

TEST(Places, no_value_ends_a_here_document) {
    EXPECT_TRUE(made(Format::shell, "cat <<END\n@\nEND\n", "web"));
    EXPECT_FALSE(made(Format::shell, "cat <<END\n@\nEND\n", "END"));
}

TEST(Places, the_depth_of_expansions_is_limited) {
    std::string nested = R"("@")";
    for (std::size_t depth = 0; depth < kShellDepthMax; ++depth) nested.insert(0, "$(a ") += ")";
    expect_escaped(Format::shell, {nested});
    expect_words_only(Format::shell, {"$(a " + nested + ")"});
}

TEST(Places, quotes_of_nginx_count_only_at_the_start_of_an_argument) {
    expect_escaped(Format::nginx, {R"(a "@";)", "a \"b\n@\";", R"(a{b "${c}@";})", R"(a b#c "@";)",
                                   "# \"\na \"@\";", R"(a b'c "@";)"});
    expect_words_only(Format::nginx, {R"(a b="@";)", R"(a '"@"';)", R"(a "$@";)", R"(a "${b@}";)",
                                      "a \"b\nc\" @ \"\";", R"(a\ "@";)"});
}

TEST(Places, haproxy_gets_no_value_in_an_expression) {
    expect_escaped(Format::haproxy, {R"(a "@")", R"(a b="@")", R"(a %[b] "${C}@")"});
    expect_words_only(Format::haproxy, {R"(a "%[str(@)]")", R"(acl a str("@"))", R"(a "%@")",
                                        R"(a "$@")", "a \"b\n@\"", R"(a '"@"')"});
    EXPECT_FALSE(made(Format::haproxy, R"(http-request set-header a "@")", "%[env(A)]"));
    EXPECT_TRUE(made(Format::haproxy, R"(  description "@")", "100 %"));
}

TEST(Places, yaml_escapes_in_scalars_that_begin_with_a_double_quote) {
    expect_escaped(Format::yaml, {R"(a: "@")", R"({"ü😀": ["@"], it's: "@"})", "a: \"b\n  c @ d\"",
                                  "a: 1 # @", "\xEF\xBB\xBF- !t &b \"@\"", "a: |\n \"\nb: \"@\""});
    expect_words_only(Format::yaml, {R"({a: b"@"})", R"(a: b "@")", "a: |\n  \"@\"", R"(a: '"@"')",
                                     "a: \"b\n  @\""});
}

TEST(Places, no_word_is_an_indicator_of_yaml) {
    for (const char* word : {"[fd00::1]:80", "fd00::", "---", "..."})
        EXPECT_FALSE(made(Format::yaml, "@\n", word)) << word;
}

TEST(Places, toml_and_json_escape_in_their_strings) {
    expect_escaped(Format::toml, {R"(a = "@")", "a = \"\"\"\n\"@\"\n\"\"\"", "a = '\\' # @",
                                  R"(a = ['"', "@"])"});
    expect_words_only(Format::toml,
                      {R"(a = '"@"')", "a = '''\n\"@\"'''", "@ = 1", "a = \"\"\"\\\n @\"\"\""});
    expect_escaped(Format::json, {R"(["\\", "@"])", "/* \" */ [\"@\"] // @\n", "\"@\"\n\"@\"\n"});
    expect_words_only(Format::json, {"/* \"@\" */ 1"});
}

TEST(Places, no_value_continues_an_escape) {
    for (const Format format :
         {Format::json, Format::yaml, Format::nginx, Format::haproxy, Format::properties}) {
        EXPECT_FALSE(made(format, R"("\@")", "n"));
        EXPECT_TRUE(made(format, R"("\\@")", "n"));
    }
}

TEST(Places, a_result_must_parse) {
    EXPECT_EQ(made(Format::json, "{\"a\":\n@ }", "5").value(), "{\"a\":\n5 }");
    for (const auto& [format, source] : {std::pair(Format::json, "{\"a\":\n@ }"),
                                         {Format::json, "1\n2 3"},
                                         {Format::json, "\n"},
                                         {Format::toml, "\na = @"},
                                         {Format::yaml, "a: 1\n- @"}}) {
        const auto text = made(format, source, "many");
        ASSERT_FALSE(text) << source;
        EXPECT_TRUE(text.error().message.starts_with("line 2 of the result is not ")) << source;
    }
}

TEST(Places, the_depth_of_a_result_is_limited) {
    const std::string deep =
        std::string(kJsonResultDepthMax, '[') + std::string(kJsonResultDepthMax, ']');
    EXPECT_TRUE(made(Format::json, deep, ""));
    EXPECT_FALSE(made(Format::json, "[" + deep + "]", ""));
    std::string key = "a";
    for (std::size_t part = 1; part < kTomlKeyPartsMax; ++part) key += ".a";
    EXPECT_TRUE(made(Format::toml, "[@]", key));
    EXPECT_FALSE(made(Format::toml, "[@]", key + ".a"));
}

TEST(Places, a_block_stands_where_its_file_puts_it) {
    const std::string file = "cat <<E\n" + with_block("", "b", "").value() + "E\n";
    EXPECT_FALSE(made(Format::shell, R"("@")", "a b", frame_of(file, "b").value()));
    EXPECT_TRUE(made(Format::yaml, R"(- "@")", "a b", frame_of("- a\n", "b").value()));
    EXPECT_FALSE(made(Format::yaml, R"(b: "@")", "a b", frame_of("- a\n", "b").value()));
}

TEST(Places, any_text_has_one_for_each_byte) {
    const Texts pieces = {"\"", "'", "\\", "$", "(", ")", "{",  "}",  "[", "]", "`",      "#",
                          "<<", "E", "\n", " ", "_", "ü", "- ", ": ", "/", "*", "\"\"\"", "\xff"};
    Random random(1);
    for (int round = 0; round < 3000; ++round) {
        std::string text;
        while (random.below(12) != 0) text += pieces[random.below(pieces.size())];
        for (std::size_t format = 0; format < kFormatNames.size(); ++format) {
            const auto places = places_of(text, static_cast<Format>(format));
            ASSERT_TRUE(!places || places->size() == text.size()) << text;
            const auto parsed = check_syntax(text, static_cast<Format>(format));
            ASSERT_TRUE(parsed || parsed.error().message.starts_with("line ")) << text;
        }
    }
}

}  // namespace
}  // namespace grapevine::render::places_test
