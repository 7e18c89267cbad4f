#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/coordinates/paths.hpp"
#include "protocol/limits.hpp"
#include "wire/messages.hpp"

// Which members reach each other: the bodies of questions of kind 1 and of their answers
// (FORMAT.md, section 10.1), and the diagnosis from all answers.
namespace grapevine::protocol {

/// Asks a member which members it reaches, and how.
struct ReachQuestion {
    /// The member checks older paths again before it answers.
    std::chrono::milliseconds age_max{0};
    /// Only the path to this member, without a new check; kNobody: all paths.
    MemberId subject;
    friend bool operator==(const ReachQuestion&, const ReachQuestion&) = default;
};

struct ReachAnswer {
    struct Row {
        MemberId member;
        Path path = Path::unknown;
        std::chrono::milliseconds age{0};  ///< Since the path was last checked; 0 if unknown.
        /// In steps of 20 us, at least one; nothing if it was never measured.
        std::optional<std::uint32_t> round_trip;
        friend bool operator==(const Row&, const Row&) = default;
    };
    wire::Coordinate place;  ///< Of the answering member.
    std::vector<Row> rows;   ///< In ascending order; at most kReachRowsMax.
    friend bool operator==(const ReachAnswer&, const ReachAnswer&) = default;
};

Bytes encode(const ReachQuestion& question);
Bytes encode(const ReachAnswer& answer);
Result<ReachQuestion> decode_reach_question(ByteView body);
Result<ReachAnswer> decode_reach_answer(ByteView body);

inline constexpr Duration kReachStep = std::chrono::microseconds(20);

/// A problem between two members, derived from both answers.
struct ReachTrouble {
    enum class Kind : std::uint8_t {
        one_way,    ///< No datagram from `from` reaches `to`; the other direction works.
        both_ways,  ///< Neither reaches the other.
        doubtful,   ///< Only one of the two reports a problem, or the answers conflict.
    };
    Kind kind = Kind::doubtful;
    MemberId from;
    MemberId to;
    friend bool operator==(const ReachTrouble&, const ReachTrouble&) = default;
};

/// The answer of one member, for `troubles_of`.
struct ReachReport {
    MemberId member;
    ReachAnswer answer;
};

/// Changes a path to *out only* if the other member reports that it receives our datagrams, but we
/// receive none from it.
void complete(std::vector<ReachReport>& reports);

/// Each pair at most once, by ids. For a member that has not answered, the reports of the others
/// count. O(n^2 log n).
std::vector<ReachTrouble> troubles_of(const std::vector<ReachReport>& reports);

}  // namespace grapevine::protocol
