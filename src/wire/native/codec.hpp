#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "base/bytes.hpp"
#include "base/containers/spares.hpp"
#include "base/error.hpp"
#include "base/reader.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"
#include "wire/native/handshake.hpp"

// Packets and records as bytes. Specification: FORMAT.md, sections 5 to 7. The format is canonical:
// a value has one encoding, and the decoder refuses every other, so that whatever it accepts (and
// has skipped nothing in) encodes to the same bytes again. Two functions rely on that: the
// signature of a record, and the comparison of what two members hold.
namespace grapevine::wire::native {

/// The number in front of every section. A member skips unknown types from 0x80 on, and refuses a
/// packet with an unknown type below.
enum class SectionType : std::uint8_t {
    ping = 1,
    ack = 2,
    ping_req = 3,
    nack = 4,
    rumor_push = 5,
    rumor_feedback = 6,
    sync_digest = 7,
    sync_entries = 8,
    sync_pull = 9,
    state_delta = 10,
    event_fragment = 11,
    event_frontier = 12,
    event_request = 13,
    event_link = 14,
    event_pressure = 15,
    event_feedback = 16,
    event_pull = 17,
    burst_request = 18,
    burst_verdict = 19,
    coordinate = 20,
    heartbeats = 21,
    question = 22,
    answer_part = 23,
    state_ranges = 24,
    state_want = 25,
    state_hello = 26,
    state_cells = 27,
    notice_digest = 28,
    aggregate_step = 29,
    job_note = 30,
    job_request = 31,
    job_part = 32,
    job_backlog = 33,
    job_stored = 34,
    job_failure = 35,
    job_failure_request = 36,
    job_overdue = 37,
    padding = 0x80,
    admission = 0x82,
    introduction = 0x83,
    host_register = 0x84,
    event_age = 0x85,
};

/// The first byte of a record: its format. The signature covers it, so that nothing else that the
/// same identity signs can be taken for a record.
inline constexpr std::uint8_t kRecordTag = 1;

/// The first byte of the signed part of a vote. (2 is that of an announcement.)
inline constexpr std::uint8_t kVoteTag = 3;

/// The first byte of the signed part of a notice.
inline constexpr std::uint8_t kNoticeTag = 4;

/// Decodes records. The implementation of the overlay verifies the signature and returns the same
/// object for the same bytes. An error refuses the whole packet.
class RecordIntern {
public:
    virtual ~RecordIntern() = default;
    virtual Result<SharedRecord> intern(ByteView encoded_record) = 0;
};

/// Does not verify signatures: for tests, and for records that were verified before.
class DecodingIntern final : public RecordIntern {
public:
    Result<SharedRecord> intern(ByteView encoded_record) override;
};

struct Decoded {
    Packet packet;
    std::uint32_t skipped_count = 0;  ///< Sections of unknown types that may be skipped.
    std::uint32_t padding_bytes = 0;  ///< Frames of the padding included.
    Spares<std::string, kSectionsMax, 2 * kTopicBytesMax> topics{};
    Bytes admission{};      ///< The body of the last such section, which counts as skipped.
    Bytes host_register{};  ///< The same.

    /// Empties the packet, and keeps its memory for the next one.
    void clear();
};

/// The sections of one datagram, in order; an empty packet has no bytes. Every section keeps the
/// rules of the format (`wire::check`), there are at most kSectionsMax, and they take at most
/// kPacketBytesMax. Asserts all that.
Bytes encode(const Packet& packet);
/// The same, appended to `out`.
void append(Bytes& out, const Packet& packet);

/// Fills `out` up to `size` bytes with sections that every receiver skips. A section takes at least
/// two bytes, so that one missing byte makes `out` one byte longer than `size`.
void pad_to(Bytes& out, std::size_t size);

/// Errors: truncated, malformed (not canonical, or against a rule),
/// unsupported (a section, item or enumerator we do not know and may not skip), over_limit (more
/// than kSectionsMax sections, skipped ones counted, or kPingsPerDatagramMax pings, or a list, text
/// or packet above its limit), and those of `records`. `detail` is the offset at
/// which the decoder noticed the error. Nothing is kept of a refused packet. Memory: in proportion
/// to the input; a list is not allocated before as many bytes are there.
Result<Decoded> decode(ByteView bytes, RecordIntern& records);

/// The same into `decoded`, which is empty and whose memory is reused; after an error it holds a
/// part of the packet. `bytes` lie in `buffer`, and the payloads of events are slices of it.
Result<void> decode_into(Decoded& decoded, ByteView bytes,
                         const std::shared_ptr<const Bytes>& buffer, RecordIntern& records);

/// `decode` with `DecodingIntern`.
Result<Decoded> decode(ByteView bytes);

/// The whole body of a data datagram: prefix, sections, and padding up to `size_min` bytes (see
/// `pad_to`; 0 for none). At most kPacketBytesMax in all.
Bytes encode_body(const std::optional<Proof>& proof, const Packet& packet,
                  std::size_t size_min = 0);

struct DecodedBody {
    std::optional<Proof> proof;
    Decoded sections;
};

/// Errors of `decode_data_body` and `decode`. If the sender must still prove its address, call
/// `decode_data_body` first, and check the proof before the sections cost processor time.
Result<DecodedBody> decode_body(ByteView body, RecordIntern& records);

/// What `record.signature` covers: the whole record without the signature.
Bytes encode_record_signed_part(const MemberRecord& record);

/// The signed part, then the signature.
Bytes encode_record(const MemberRecord& record);

/// Checks the format. The caller checks the signature, and that `member` is the hash of the key.
/// Unsupported for another tag than kRecordTag.
Result<MemberRecord> decode_record(ByteView bytes);

/// What the signature of a vote about `member` in this incarnation covers. It does not contain the
/// name of the overlay, because a node has one key pair per overlay: neither member nor voter
/// exists in another.
Bytes encode_vote_signed_part(MemberId member, Incarnation incarnation, const Vote& vote);

/// What the signature of a notice covers. It contains the name of the overlay, because an operator
/// may use one key for several.
Bytes encode_notice_signed_part(std::string_view overlay, const Notice& notice);

/// The format for datagrams and for the disk, with signature.
Bytes encode_notice(const Notice& notice);

/// Checks the format. The caller checks the signature.
Result<Notice> decode_notice(ByteView bytes);

/// The two parts of an encoded record, for `verify`. Truncated if it is shorter than a signature.
struct RecordParts {
    ByteView signed_part;
    Signature signature{};
};
Result<RecordParts> split_record(ByteView bytes);

}  // namespace grapevine::wire::native
