#pragma once

#include <cstddef>

#include "base/time.hpp"

// Limits of the page in the browser and of its logins. The others are in limits.hpp.
namespace grapevine {

/// One-time codes that wait to be redeemed; the oldest makes room.
/// At the limit: the oldest code is displaced; expired codes are refused.
inline constexpr std::size_t kLoginCodesMax = 16;
/// How long one can be redeemed.
/// At the limit: the oldest code is displaced; expired codes are refused.
inline constexpr Duration kLoginCodeLife = std::chrono::minutes(5);
/// Pages that are logged in; one more is refused.
/// At the limit: refused; the page logs in again.
inline constexpr std::size_t kLoginsMax = 64;
/// A little more than a working day. A user who keeps the page open longer logs in again.
/// At the limit: refused; the page logs in again.
inline constexpr Duration kLoginLife = std::chrono::hours(12);

/// Links between members in one answer about the topology; beyond, those of the last members are
/// left out, and the answer says so. 10,000 members have 30,000 with three rings.
/// At the limit: left out and counted in the answer.
inline constexpr std::size_t kTopologyLinksMax = 40'000;

}  // namespace grapevine
