#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "maelstrom/limits.hpp"

namespace grapevine::maelstrom {

/// One line of Maelstrom's protocol: `{"src": "c1", "dest": "n1", "body": {"type": "echo", ...}}`.
struct Message {
    std::string source;
    std::string target;
    std::string type;
    std::optional<std::int64_t> id;  ///< "msg_id"; the answer has it as "in_reply_to".
    bool is_answer = false;
    boost::json::object body;  ///< With all fields.
};

/// Why a request was refused, with the numbers of Maelstrom's table of errors.
struct Failure {
    enum class Code : std::uint8_t {
        not_supported = 10,
        temporarily_unavailable = 11,
        malformed_request = 12,
        precondition_failed = 22,
    };
    Code code;
    std::string text;
};

/// Nothing if the line is longer than kMaelstromLineBytesMax, is not JSON, or has a wrong source,
/// target, body, type or id.
std::optional<Message> parse_message(std::string_view line);

/// The line, without its line feed.
std::string print_message(std::string_view source, std::string_view target,
                          const boost::json::object& body);

}  // namespace grapevine::maelstrom
