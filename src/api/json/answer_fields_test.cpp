#include "api/json/answer_fields.hpp"

#include <cstdint>
#include <gtest/gtest.h>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace grapevine::api::answer_fields_test {
namespace {

void add_all_kinds(AnswerFields& to, const std::string& text) {
    to.add_constant("type", "event");
    to.add("text", text);
    to.add_bytes("bytes", text);
    to.add("list", std::vector{text, text});
    to.add("lowest", std::numeric_limits<std::int64_t>::min());
    to.add("highest", std::numeric_limits<std::uint64_t>::max());
    to.add("fraction", 0.5);
    to.add("truth", true);
    to.add("null", std::optional<int>());
    to.add_optional("perhaps", text);
}

TEST(AnswerFields, a_line_has_the_same_text_as_a_serialized_object) {
    std::vector<std::string> texts{"", "plain", "gr\xc3\xbc\xc3\x9f", std::string(5000, '"'),
                                   std::string(5000, '\xff')};
    for (int byte = 0; byte < 256; ++byte) texts.push_back({'a', static_cast<char>(byte), '{'});
    for (const std::string& text : texts) {
        AnswerFields object;
        add_all_kinds(object, text);
        std::string line = "{";
        AnswerFields direct(line);
        add_all_kinds(direct, text);
        EXPECT_EQ(line + "}", object.text());
    }
}

}  // namespace
}  // namespace grapevine::api::answer_fields_test
