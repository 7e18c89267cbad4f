#include "runtime/http/answer_reader.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <optional>
#include <utility>

#include "base/text.hpp"
#include "runtime/limits.hpp"

namespace grapevine::runtime {
namespace {

constexpr std::string_view kStatusLineStart = "HTTP/";
constexpr const char* kNoStatusLine = "it does not begin with a status line";

/// The digits at the start of `text`.
std::optional<std::uint64_t> leading_number(std::string_view text, int base) {
    const std::string_view digits = base == 16 ? "0123456789abcdefABCDEF" : "0123456789";
    return parse_number<std::uint64_t>(text.substr(0, text.find_first_not_of(digits)), base);
}

}  // namespace

AnswerReader::Read AnswerReader::take(std::string_view bytes) {
    while (!bytes.empty() && !is_complete()) {
        if (state_ == State::body_until_end || state_ == State::body || state_ == State::chunk) {
            take_body(bytes);
            continue;
        }
        const std::size_t count = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
        head_bytes_ += count;
        if (head_bytes_ > kHttpAnswerHeadBytesMax) {
            return std::unexpected(
                fmt::format("its header has more than {} bytes", kHttpAnswerHeadBytesMax));
        }
        line_ += bytes.substr(0, count);
        bytes.remove_prefix(count);
        // Another protocol may never send the end of a line.
        if (state_ == State::status &&
            !kStatusLineStart.starts_with(line_.substr(0, kStatusLineStart.size()))) {
            return std::unexpected(kNoStatusLine);
        }
        if (!line_.ends_with('\n')) break;
        std::string line = std::exchange(line_, {});
        line.resize(line.size() - (line.ends_with("\r\n") ? 2 : 1));
        if (auto taken = take_line(line); !taken) return taken;
    }
    return {};
}

void AnswerReader::take_body(std::string_view& bytes) {
    const bool has_length = state_ != State::body_until_end;
    const std::size_t count =
        has_length && left_ < bytes.size() ? static_cast<std::size_t>(left_) : bytes.size();
    answer_.body += bytes.substr(0, count);
    bytes.remove_prefix(count);
    if (!has_length) return;
    left_ -= count;
    if (left_ > 0) return;
    head_bytes_ = 0;
    state_ = state_ == State::chunk ? State::chunk_end : State::complete;
}

AnswerReader::Read AnswerReader::take_line(std::string_view line) {
    switch (state_) {
        case State::status:
            return take_status(line);
        case State::fields:
            return line.empty() ? end_head() : take_field(line);
        case State::chunk_size:
            return take_chunk_size(line);
        case State::chunk_end:
            if (!line.empty()) return std::unexpected("a chunk is longer than its size");
            state_ = State::chunk_size;
            return {};
        default:
            if (line.empty()) state_ = State::complete;
            return {};
    }
}

AnswerReader::Read AnswerReader::take_status(std::string_view line) {
    const std::string_view version = line.substr(0, line.find(' '));
    if (version != "HTTP/1.1" && version != "HTTP/1.0" && version != "HTTP/2")
        return std::unexpected("its version of HTTP is not known");
    const auto status = leading_number(trim(line.substr(version.size())), 10);
    if (!status || *status < 100 || *status > 999) return std::unexpected(kNoStatusLine);
    answer_.status = static_cast<unsigned>(*status);
    answer_.headers.clear();
    state_ = State::fields;
    return {};
}

AnswerReader::Read AnswerReader::take_field(std::string_view line) {
    if (line.contains('\0')) return std::unexpected("its header has a zero byte");
    if (kBlanks.contains(line.front()) && !answer_.headers.empty()) {
        std::string& value = answer_.headers.back().value;
        if (!value.empty()) value += ' ';
        value += trim(line);
        return {};
    }
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos)
        return std::unexpected("a line of its header has no colon");
    answer_.headers.push_back(
        {to_lower(line.substr(0, colon)), std::string(trim(line.substr(colon + 1)))});
    return {};
}

AnswerReader::Read AnswerReader::end_head() {
    const unsigned status = answer_.status;
    if (status < 200 && status != 101) {
        state_ = State::status;
        return {};
    }
    if (!is_body_wanted_ || status == 101 || status == 204 || status == 304) {
        state_ = State::complete;
        return {};
    }
    std::optional<std::string_view> length;
    for (const HttpHeader& field : answer_.headers) {
        if (field.name == "content-length") length = field.value;
        if (field.name == "transfer-encoding" && to_lower(field.value).contains("chunked")) {
            head_bytes_ = 0;
            state_ = State::chunk_size;
            return {};
        }
    }
    if (!length) {
        state_ = State::body_until_end;
        return {};
    }
    const auto bytes = leading_number(*length, 10);
    if (!bytes) return std::unexpected("its Content-Length is no number");
    left_ = *bytes;
    state_ = left_ == 0 ? State::complete : State::body;
    return {};
}

AnswerReader::Read AnswerReader::take_chunk_size(std::string_view line) {
    const auto bytes = leading_number(line, 16);
    if (!bytes) return std::unexpected("the size of a chunk is no number");
    left_ = *bytes;
    state_ = left_ == 0 ? State::trailer : State::chunk;
    return {};
}

}  // namespace grapevine::runtime
