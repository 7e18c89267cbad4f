#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "control/service_list.hpp"
#include "control/services.hpp"

// What DNS and Consul's API need to know of services and their hosts.
namespace grapevine::control {

/// RFC 1035, section 2.3.4.
inline constexpr std::size_t kDnsLabelBytes = 63;

/// A name or tag as one label of a DNS name: in lower case, cut after kDnsLabelBytes, and with '-'
/// for every byte that is no letter or digit.
[[nodiscard]] std::string dns_label(std::string_view text);

/// Each is never 0 and rises with the changes that it names, also over a restart of the daemon.
struct ServiceIndexes {
    std::uint64_t hosts = 0;
    std::uint64_t registrations = 0;  ///< Hosts, and instances apart from their status.
    std::uint64_t all = 0;
};

/// The answer while `ServiceLookup::is_partial`.
[[nodiscard]] inline Refusal partial_view() {
    return {Refusal::Code::unavailable,
            "this host has not joined its overlay yet, so it knows only its own services and keys",
            "see why with 'grapevine status'; the first host needs no seeds, or itself among them",
            "overlay"};
}

/// Answers from memory, on the thread of the API. `Services::on_change` without a name reports
/// every change of an answer. With or without one, it reports changes of `is_settled`,
/// `is_partial` and `obstacle`.
class ServiceLookup {
public:
    virtual ~ServiceLookup() = default;

    /// Whether the lists may be shown. They are too short in the first moments after the start
    /// (service::Settling), and are not kept up to date while the overlay does not run.
    [[nodiscard]] virtual bool is_settled() const = 0;
    /// This host has seeds, and has never had the data of the overlay. So it must not say that
    /// something does not exist.
    [[nodiscard]] virtual bool is_partial() const = 0;
    /// The lists are settled, and they are complete or this service is available on this host.
    [[nodiscard]] virtual bool knows(const std::string& name) const = 0;
    /// This host asks instances of the service themselves, so it may know better than the list.
    [[nodiscard]] virtual bool is_probing(const std::string& name) const = 0;
    /// Why the lists will not settle: the overlay was left, or could not be started.
    [[nodiscard]] virtual std::optional<Refusal> obstacle() const = 0;
    [[nodiscard]] virtual ServiceIndexes indexes() const = 0;
    /// The index of `Services::find`, without the cost of the instances.
    [[nodiscard]] virtual std::uint64_t index_of(const std::string& name) const = 0;
    /// The names of the services that have this `dns_label`.
    [[nodiscard]] virtual std::vector<std::string> names_like(const std::string& label) const = 0;

    /// Empty if the overlay has no zones.
    [[nodiscard]] virtual const std::string& zone_label() const = 0;
    /// The names of the zones that have listed hosts, sorted.
    [[nodiscard]] virtual const std::vector<std::string>& zones() const = 0;
    /// By id.
    [[nodiscard]] virtual std::vector<ServiceHost> hosts() const = 0;
    /// Names are compared by their `dns_label`.
    [[nodiscard]] virtual std::optional<ServiceHost> host_named(std::string_view name) const = 0;
    [[nodiscard]] virtual std::optional<ServiceHost> own_host() const = 0;
    /// The instances of a host, by id.
    [[nodiscard]] virtual ServiceRows find_on(const std::string& host_id) const = 0;
};

}  // namespace grapevine::control
