#pragma once

#include <string>
#include <vector>

#include "base/error.hpp"
#include "control/conditions.hpp"
#include "control/log.hpp"
#include "overlay/overlay.hpp"
#include "service/publication.hpp"
#include "service/selector.hpp"

// What service::Registry needs from its overlay. Both drivers call these on the overlay's thread.
namespace grapevine::overlay {

/// One input. Signs what must be signed. It does not wait for the disk: the death of a service must
/// be published even if the disk is full.
Outcome<void> write_services(Overlay& overlay, Instant now, const service::EntryWrites& entries);
[[nodiscard]] service::EntryPage read_services(const Overlay& overlay, Instant now,
                                               const Endpoint& bound, const std::string& after);
/// The report that this key of a service has changed.
[[nodiscard]] control::LogItem::State service_news(const Overlay& overlay, Instant now,
                                                   const std::string& key);

/// What is wrong with clocks and dates, and so perhaps with the map and the lists of services.
[[nodiscard]] std::vector<control::Condition> clock_conditions(const Overlay& overlay, Instant now);

/// Watches the paths to these hosts, and to no others.
void watch_paths(Overlay& overlay, Instant now, const std::vector<MemberId>& hosts);

/// For service::AddressFinder.
[[nodiscard]] service::AnsweredAddresses try_addresses(Overlay& overlay, Instant now,
                                                       const std::vector<MemberId>& hosts);

}  // namespace grapevine::overlay
