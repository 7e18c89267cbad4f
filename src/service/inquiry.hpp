#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "control/service_list.hpp"
#include "control/service_readers.hpp"

// The payload of the query kReadersQuery, and its answer. Later releases may add fields at the end.
namespace grapevine::service {

/// Asks a host about its readers of one service.
///
/// Indexes of lists mean nothing on another host, so the list is named by its fingerprint. The host
/// first waits until its own list has that fingerprint, and then until its readers have its list.
struct Inquiry {
    std::string name;
    control::ReaderQuestion::Purpose purpose = control::ReaderQuestion::Purpose::list;
    MemberId host = kNobody;  ///< Whose instances count; kNobody: all.
    std::uint64_t fingerprint = 0;
    std::uint64_t failing = 0;  ///< See `fingerprint_of_failing`.
    /// Ask these hosts in turn, which the asker does not reach, and answer with RelayedAnswers.
    std::vector<MemberId> onward{};
    friend bool operator==(const Inquiry&, const Inquiry&) = default;
};

/// Of the available instances on `host`, or on all. Equal on daemons that agree about them.
/// Those of `host` also count while its daemon is silent, because readers may use them then.
[[nodiscard]] std::uint64_t fingerprint_of(const control::ServiceList& list, MemberId host);
/// Of the instances on `host` that readers may use because they fail open.
[[nodiscard]] std::uint64_t fingerprint_of_failing(const control::ServiceList& list, MemberId host);

/// The encoded answers of other hosts.
using RelayedAnswers = std::vector<std::pair<MemberId, Bytes>>;
[[nodiscard]] Result<Bytes> encode(const RelayedAnswers& answers);
Result<RelayedAnswers> decode_relayed(ByteView bytes);

[[nodiscard]] Result<Bytes> encode(const Inquiry& inquiry);
Result<Inquiry> decode_inquiry(ByteView bytes);
/// At most kReadersNamedMax, without their host.
[[nodiscard]] Result<Bytes> encode(const std::vector<control::ReaderView>& readers);
Result<std::vector<control::ReaderView>> decode_readers(ByteView bytes);

}  // namespace grapevine::service
