#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "control/control.hpp"
#include "overlay/overlay.hpp"
#include "protocol/membership/membership.hpp"
#include "protocol/records/records.hpp"

// Converts the state of the protocol to the views that users see. The only place that uses the
// terms of both.
namespace grapevine::daemon {

using control::id_text;

control::MemberStatus view_of(wire::Status status);
control::MemberPath view_of(protocol::Path path);
control::MemberEvent view_of(protocol::MemberChange::Kind kind);

/// Which member is meant if a living and a dead or left one have the same name.
enum class Prefer : std::uint8_t { present, gone };
/// `member` is an id, or a name that only one member has.
Outcome<MemberId> find_member(const protocol::Membership& membership, const std::string& member,
                              Prefer prefer = Prefer::present);
/// The alive and suspect ones, ourselves included.
std::vector<MemberId> present_members(const protocol::Membership& membership);

control::MemberView view_of(const overlay::Overlay& overlay, const protocol::Member& member,
                            Instant now);
control::RecordView view_of(MemberId member, const protocol::Record* record);

/// Every counter and gauge of one overlay by the name it has in /metrics, in a fixed order. Names
/// of counters end in "_total", of gauges in their unit.
std::vector<std::pair<std::string, std::uint64_t>> counters_of(const overlay::Overlay& overlay);

/// The member that slows down our publishing; nothing while all keep up.
std::optional<control::PressureView> pressure_of(const overlay::Overlay& overlay, Instant now);

/// The fields of an OverlayView that the overlay itself knows; the host fills in the rest.
control::OverlayView view_of(const overlay::Overlay& overlay);

}  // namespace grapevine::daemon
