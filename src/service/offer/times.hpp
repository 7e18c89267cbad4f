#pragma once

#include <chrono>

#include "base/time.hpp"

// All times that decide whether an instance is offered. Two belong to the protocol: when a daemon
// counts as dead, and when no member answers this host (protocol::Connectivity).
// Users set a third, reserve_time. When a new case fails, look for the wrong row in
// control/choice/rank.cpp or for a missing fact before you add one here.
namespace grapevine::service {

// -- How long the instances of a daemon that has gone stay in the agreed lists --

/// It has announced a restart. Long enough for the upgrade of a package.
inline constexpr Duration kRestartGrace = std::chrono::seconds(30);
/// Its port refuses datagrams, so it has crashed and its machine runs. systemd restarts it in 2 s.
inline constexpr Duration kRefusedGrace = std::chrono::seconds(5);
/// It has lost its state and returned as another member, at which its programs register again.
/// Libraries try that every second. No drain reaches the old instances, so this is short.
inline constexpr Duration kHandOverGrace = std::chrono::seconds(3);
/// The news that a member has left can arrive this long before the entry that says it restarts.
inline constexpr Duration kAnnouncementDelay = std::chrono::seconds(2);

// -- Probes of the instances of a daemon that does not answer --

/// Linux repeats a lost SYN after a second, and so does the next probe.
inline constexpr Duration kProbeTimeout = std::chrono::seconds(1);
/// Between the beginnings of two probes of one port. A program that ends gets requests that long.
inline constexpr Duration kProbePause = std::chrono::milliseconds(500);
/// Between the health checks that all readers together send to one instance.
inline constexpr Duration kCheckSpacing = std::chrono::milliseconds(250);
/// The same for probes. A probe costs the kernel one packet, and a check costs the program a
/// request.
inline constexpr Duration kProbeSpacing = kCheckSpacing / 50;
/// A machine that has answered no probe for this long is off, and its address may be given to
/// another. Clouds and DHCP take longer for that, and a lost packet or a moved VM takes less.
inline constexpr Duration kOffAfter = std::chrono::seconds(5);
/// A refusal still counts for this long after the daemon has returned, because the daemon needs up
/// to Health::kReconnectMax to notice the end of a program.
inline constexpr Duration kReturnPatience = std::chrono::seconds(15);

// -- Slow probes and listeners, which only report --

/// Between two probes of a port that accepts.
inline constexpr Duration kSlowProbePause = std::chrono::seconds(30);
/// Between two probes of a port that fails.
inline constexpr Duration kFailedProbePause = std::chrono::seconds(2);
/// A port that has failed for this long is reported. By then its own daemon has noticed the end of
/// a program, and the members that of a machine.
inline constexpr Duration kBlockedAfter = std::chrono::seconds(30);
/// Between two questions to the kernel about the listener of an instance of this host. Two of them
/// take less than kBlockedAfter, so the host that knows the cause reports first.
inline constexpr Duration kListenerPause = std::chrono::seconds(5);

// -- The choice among instances --

/// A service counts as read for this long after a lookup. Only then are its hosts pinged and its
/// ports probed.
inline constexpr Duration kReadLife = std::chrono::minutes(1);
/// An instance that was broken or in doubt must work for this long to end a failover.
inline constexpr Duration kFailbackCalm = std::chrono::seconds(10);
/// Answers and changes that arrive within this time wake the readers once.
inline constexpr Duration kRefreshPause = std::chrono::milliseconds(50);

}  // namespace grapevine::service
