#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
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

/// What can be said of a host without a copy. It is valid during one call.
struct HostBrief {
    MemberId id;
    bool is_known = false;  ///< Otherwise only its entries are, and `host` gives nothing.
    bool is_up = false;
    bool is_listed = false;  ///< As in ServiceHost.
    const std::vector<Endpoint>& addresses;
    const Labels& labels;
};

/// A service that has instances on listed hosts.
struct ListedService {
    std::string name;
    std::vector<std::string> tags;  ///< Of these instances, as Consul's clients have given them.
};

/// Who has one IP address.
struct AddressOwners {
    std::vector<std::string> hosts{};     ///< The names of listed ones.
    std::vector<std::string> services{};  ///< Each has an instance with this address of its own.
};

/// The answer while `ServiceLookup::is_partial`.
[[nodiscard]] inline Refusal partial_view() {
    return {Refusal::Code::unavailable,
            "this host has not joined its overlay yet, so it knows only its own services and keys",
            "see why with 'grapevine status'; the first host needs no seeds, or only itself",
            "overlay"};
}

/// The name under which `Services::on_change` reports a new `ServiceRow::is_failing` of a service.
/// Who waits under this name or the next does not count as a reader. No service has such a name.
[[nodiscard]] inline std::string failing_changes(const std::string& service) {
    return "/failing/" + service;
}
/// The name under which `Services::on_change` reports a new `ServiceLookup::is_service`.
[[nodiscard]] inline std::string existence_changes(const std::string& service) {
    return "/existence/" + service;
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
    /// The lists are settled, and they are complete or this service is available on this host. A
    /// host that only takes itself for the first one knows the services that it has had.
    [[nodiscard]] virtual bool knows(const std::string& name) const = 0;
    /// A service of this name, in any case of its letters, has an instance in any state or is
    /// expected. False proves nothing unless this host `knows` the name.
    [[nodiscard]] virtual bool is_service(const std::string& name) const = 0;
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
    virtual void visit_hosts(const std::function<void(const HostBrief&)>& visit) const = 0;
    [[nodiscard]] virtual std::optional<ServiceHost> host(MemberId id) const = 0;
    /// Names are compared by their `dns_label`.
    [[nodiscard]] virtual std::optional<ServiceHost> host_named(std::string_view name) const = 0;
    [[nodiscard]] virtual std::optional<ServiceHost> own_host() const = 0;
    /// The instances of a host, by id.
    [[nodiscard]] virtual ServiceRows find_on(MemberId host) const = 0;
    /// Those with an instance that has come or changed since `indexes().all` was this.
    [[nodiscard]] virtual std::set<MemberId> hosts_changed_since(std::uint64_t index) const = 0;
    /// By name.
    [[nodiscard]] virtual std::vector<ListedService> listed_services() const = 0;
    /// The port of `address` does not count.
    [[nodiscard]] virtual AddressOwners owners_of(const Endpoint& address) const = 0;
};

}  // namespace grapevine::control
