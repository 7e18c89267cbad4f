#pragma once

#include <string_view>

#include "base/bytes.hpp"
#include "control/log.hpp"

// A change of a service in a fifth of the memory of its `LogItem`. A rollout puts thousands into
// the log of every daemon, and most are never read. The bytes never leave the process.
namespace grapevine::client {

/// `item` is a `LogItem::Service`.
[[nodiscard]] Bytes pack_change(const control::LogItem& item);
[[nodiscard]] control::LogItem unpack_change(ByteView packed);
/// The name of the service, as a view into `packed`.
[[nodiscard]] std::string_view service_of(ByteView packed);

}  // namespace grapevine::client
