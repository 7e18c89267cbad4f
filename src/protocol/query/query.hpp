#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"

// Queries to the applications of another member, and their answers: the bodies of
// QuestionKind::query (wire/native/FORMAT.md, section 10.3). The daemon selects the members and
// processes the answers.
namespace grapevine::protocol {

/// The longest time that the sender waits for answers, as in `Gather`.
inline constexpr std::chrono::milliseconds kQueryPatienceMax{120'000};

struct Query {
    /// How long the sender waits. Later answers are useless.
    std::chrono::milliseconds patience{};
    std::string name;  ///< 1 .. kQueryNameBytesMax letters of `is_query_name`.
    Bytes payload;     ///< At most kQueryPayloadBytesMax.
    friend bool operator==(const Query&, const Query&) = default;
};

struct QueryReply {
    enum class State : std::uint8_t {
        answered = 0,
        not_served = 1,  ///< No application serves this name.
        abandoned = 2,   ///< The applications that serve it disconnected without an answer.
        busy = 3,        ///< Too many queries are waiting for applications.
    };
    State state = State::answered;
    Bytes payload;  ///< Only if answered; at most kQueryAnswerBytesMax.
    friend bool operator==(const QueryReply&, const QueryReply&) = default;
};

[[nodiscard]] Result<Bytes> encode(const Query& query);
[[nodiscard]] Result<Query> decode_query(ByteView bytes);
[[nodiscard]] Result<Bytes> encode(const QueryReply& reply);
[[nodiscard]] Result<QueryReply> decode_query_reply(ByteView bytes);

}  // namespace grapevine::protocol
