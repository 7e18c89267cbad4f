#include "runtime/http/answer_reader.hpp"

#include <gtest/gtest.h>

#include "runtime/limits.hpp"

// tests/system/test_checks.py compares many more answers with curl.
namespace grapevine::runtime::answer_reader_test {
namespace {

TEST(AnswerReader, pieces_of_any_size_give_the_same_answer) {
    const std::string_view text =
        "HTTP/1.1 103 Hints\r\nLink: x\r\n\r\nHTTP/1.1 200\nX-A: b\r\n c\r\n"
        "Transfer-Encoding: chunked\n\n2;x\r\nab\r\n1\nc\n0\r\nSum: 1\r\n\r\n";
    for (std::size_t size = 1; size <= text.size(); ++size) {
        AnswerReader reader("GET");
        for (std::size_t at = 0; at < text.size(); at += size) {
            ASSERT_FALSE(reader.may_end());
            ASSERT_TRUE(reader.take(text.substr(at, size)));
        }
        EXPECT_TRUE(reader.is_complete());
        EXPECT_EQ(reader.answer().status, 200U);
        EXPECT_EQ(reader.answer().body, "abc");
        EXPECT_EQ(find_header(reader.answer().headers, "x-a"), "b c");
        EXPECT_EQ(find_header(reader.answer().headers, "link"), "");
    }
}

TEST(AnswerReader, the_header_has_a_limit) {
    const auto head_of = [](std::size_t bytes) {
        std::string text = "HTTP/1.1 200 OK\nX: ";
        text.resize(bytes - 2, 'x');
        return text + "\n\n";
    };
    EXPECT_TRUE(AnswerReader("GET").take(head_of(kHttpAnswerHeadBytesMax)));
    EXPECT_FALSE(AnswerReader("GET").take(head_of(kHttpAnswerHeadBytesMax + 1)));
}

TEST(AnswerReader, interim_answers_count_for_the_limit_and_chunks_do_not) {
    std::string interim;
    std::string chunks = "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n";
    while (interim.size() <= kHttpAnswerHeadBytesMax) interim += "HTTP/1.1 100\n\n";
    for (std::size_t count = 0; count < kHttpAnswerHeadBytesMax; ++count) chunks += "1\nx\n";
    EXPECT_FALSE(AnswerReader("GET").take(interim));
    EXPECT_TRUE(AnswerReader("GET").take(chunks));
}

TEST(AnswerReader, another_protocol_is_refused_before_the_end_of_its_line) {
    EXPECT_FALSE(AnswerReader("GET").take("\x15\x03"));
}

}  // namespace
}  // namespace grapevine::runtime::answer_reader_test
