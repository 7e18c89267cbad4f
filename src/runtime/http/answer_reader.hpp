#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "runtime/http/http_types.hpp"

namespace grapevine::runtime {

/// Reads the answer to one HTTP/1 request from pieces of any size.
///
/// Source: RFC 9112.
/// Deviation: it accepts what curl accepts, because users compare with curl: lines that end with a
/// bare LF, a status line without a phrase, folded fields, and any bytes in a field.
///
/// Interim answers (1xx but 101) are skipped. All that is no body has at most
/// `kHttpAnswerHeadBytesMax`; the caller limits the body, and may take from it at any time.
class AnswerReader {
public:
    /// The error says what is wrong without quoting the server. Nothing may be read after it.
    using Read = std::expected<void, std::string>;

    /// `method`: of the request.
    explicit AnswerReader(std::string_view method) : is_body_wanted_(method != "HEAD") {}

    /// Ignores what follows the answer.
    Read take(std::string_view bytes);

    [[nodiscard]] bool has_head() const { return state_ > State::fields; }
    [[nodiscard]] bool is_complete() const { return state_ == State::complete; }
    /// The end of the connection now would be the proper end of the answer.
    [[nodiscard]] bool may_end() const { return is_complete() || state_ == State::body_until_end; }
    [[nodiscard]] HttpResponse& answer() { return answer_; }

private:
    enum class State : std::uint8_t {
        status,
        fields,
        body_until_end,
        body,
        chunk_size,
        chunk,
        chunk_end,
        trailer,
        complete
    };

    void take_body(std::string_view& bytes);
    Read take_line(std::string_view line);
    Read take_status(std::string_view line);
    Read take_field(std::string_view line);
    Read end_head();
    Read take_chunk_size(std::string_view line);

    bool is_body_wanted_;
    State state_ = State::status;
    std::string line_;            ///< Until its end arrives.
    std::size_t head_bytes_ = 0;  ///< Since the start, or since the last chunk.
    std::uint64_t left_ = 0;      ///< Bytes of the body or of the chunk.
    HttpResponse answer_;
};

}  // namespace grapevine::runtime
