#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"

// DNS messages as a server without recursion needs them: RFC 1035, with EDNS of RFC 6891.
namespace grapevine::dns {

/// Its labels, in lower case, without the root.
using Name = std::vector<std::string>;
using NameView = std::span<const std::string>;

/// "web.example.com", with or without a final dot. Nothing unless each label has 1 to 63 letters,
/// digits, '-' and '_', and the name fits a message.
[[nodiscard]] std::optional<Name> parse_name(std::string_view text);
[[nodiscard]] std::string to_text(NameView name);
/// Without compression.
[[nodiscard]] std::string to_wire(NameView name);

/// A question can have any other value.
enum class Type : std::uint16_t {
    a = 1,
    ns = 2,
    cname = 5,
    soa = 6,
    ptr = 12,
    txt = 16,
    aaaa = 28,
    srv = 33,
    opt = 41,
    ixfr = 251,
    axfr = 252,
    any = 255,
};

enum class Code : std::uint8_t {
    no_error = 0,
    format_error = 1,
    server_failure = 2,
    no_such_name = 3,
    not_implemented = 4,
    refused = 5,
    bad_version = 16,
};

inline constexpr std::size_t kHeaderBytes = 12;
/// Before the domain: the name of the zone's name server.
inline constexpr std::string_view kServerLabel = "ns";
/// What every client accepts over UDP.
inline constexpr std::size_t kPlainDatagramBytes = 512;

struct Question {
    std::uint16_t id = 0;
    std::uint16_t flags = 0;
    Code error = Code::no_error;  ///< The answer, if the question itself is wrong.
    Name name{};
    Type type{};
    /// Name, type and class as they were sent: resolvers compare the case of each letter. A view
    /// into the message; empty if they cannot be read.
    ByteView spelling{};
    bool has_edns = false;
    bool accepts_dnssec = false;  ///< The DO bit, which an answer repeats (RFC 3225).
    std::size_t datagram_bytes = kPlainDatagramBytes;  ///< What the client accepts.
};

/// Nothing for what gets no answer: less than a header, or an answer.
[[nodiscard]] std::optional<Question> read_question(ByteView message);

struct Record {
    Type type{};
    std::string data;
    /// Of an SRV record: the addresses of its target, 4 or 16 bytes each.
    std::vector<std::string> addresses{};
};

/// 4 or 16 bytes.
[[nodiscard]] Record address_record(std::string address);
/// Any bytes; split into strings of 255.
[[nodiscard]] Record text_record(std::string_view text);
[[nodiscard]] Record service_record(std::uint16_t weight, std::uint16_t port, NameView target);

/// Builds one answer of at most `bytes_max`, which must not be less than the question. Call the
/// functions in the order in which they are declared.
class AnswerWriter {
public:
    AnswerWriter(const Question& question, std::size_t bytes_max, std::uint32_t ttl_seconds);

    /// Gives the records the TTL 0.
    void forbid_caching() { ttl_seconds_ = 0; }
    /// A record of the name in question; it must live until `finish`. False if it does not fit: the
    /// answer is then marked as truncated.
    bool add(const Record& record);
    enum class Section : std::uint8_t { answer, authority, additional };
    /// The SOA record of the zone that consists of the last `labels` labels of the question.
    void add_soa(Section section, std::size_t labels);
    /// Adds the addresses of SRV targets as far as they fit (RFC 2181, section 9).
    [[nodiscard]] Bytes finish(Code code);

    [[nodiscard]] bool is_truncated() const { return is_truncated_; }

private:
    bool append(Section section, std::string_view owner, Type type, std::uint32_t ttl_seconds,
                std::string_view data);
    void add_addresses();

    const Question& question_;
    std::size_t bytes_max_;
    std::uint32_t ttl_seconds_;
    std::string out_;
    std::uint16_t counts_[3] = {};  ///< By section.
    bool is_truncated_ = false;
    struct Target {
        const Record* record;
        std::size_t offset;  ///< Of its name in the answer.
    };
    std::vector<Target> targets_;
};

}  // namespace grapevine::dns
