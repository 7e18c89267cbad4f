#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <string>

#include "control/services.hpp"
#include "dns/message.hpp"
#include "dns/zone.hpp"

// Which overlay and zone a name means. xDS has the same names.
namespace grapevine::dns {

/// The services of an overlay, or of the default one if the name is empty.
using Source = std::function<Outcome<std::shared_ptr<control::Services>>(const std::string&)>;

/// A name below a domain, and where its records come from.
struct Place {
    Subject subject;
    std::shared_ptr<control::Services> services{};
    std::string service{};  ///< The one that the subject means, if it is of that kind.
    std::shared_ptr<const control::Outlook> outlook{};  ///< Of that service.
};

/// The subject of a name and the services of its overlay. The last `labels` labels are the domain.
/// Fails with no_such_name or server_failure.
[[nodiscard]] std::expected<Place, Code> overlay_of(const Source& source, const Name& name,
                                                    std::size_t labels);

}  // namespace grapevine::dns
