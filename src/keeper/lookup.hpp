#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "control/services_lookup.hpp"
#include "service/registry.hpp"

namespace grapevine::keeper {

/// The part of a Keeper that answers questions about names, hosts and zones.
class Lookup final : public control::ServiceLookup {
public:
    explicit Lookup(const service::Registry& registry) : registry_(registry) {}

    [[nodiscard]] bool is_settled() const override { return registry_.follower().is_settled(); }
    [[nodiscard]] bool is_partial() const override { return registry_.follower().is_partial(); }
    [[nodiscard]] bool knows(const std::string& name) const override;
    [[nodiscard]] bool is_service(const std::string& name) const override {
        return catalogue().is_service(name);
    }
    [[nodiscard]] bool is_probing(const std::string& name) const override {
        return registry_.selector().is_probing(name);
    }
    [[nodiscard]] std::optional<Refusal> obstacle() const override {
        return registry_.follower().obstacle();
    }
    [[nodiscard]] control::ServiceIndexes indexes() const override { return catalogue().indexes(); }
    [[nodiscard]] std::uint64_t index_of(const std::string& name) const override {
        return catalogue().index_of(name);
    }
    [[nodiscard]] std::vector<std::string> names_like(const std::string& label) const override {
        return catalogue().names_like(label);
    }
    [[nodiscard]] const std::string& zone_label() const override {
        return registry_.selector().zone_label();
    }
    [[nodiscard]] const std::vector<std::string>& zones() const override;
    void visit_hosts(const std::function<void(const control::HostBrief&)>& visit) const override {
        catalogue().host_table().visit_hosts(visit);
    }
    [[nodiscard]] std::optional<control::ServiceHost> host(MemberId id) const override {
        return catalogue().host(id);
    }
    [[nodiscard]] std::optional<control::ServiceHost> host_named(
        std::string_view name) const override {
        return catalogue().host_named(name);
    }
    [[nodiscard]] std::optional<control::ServiceHost> own_host() const override {
        return catalogue().host(registry_.self());
    }
    [[nodiscard]] control::ServiceRows find_on(MemberId host) const override {
        return catalogue().rows_on(host);
    }
    [[nodiscard]] std::set<MemberId> hosts_changed_since(std::uint64_t index) const override {
        return catalogue().lists().hosts_changed_since(index);
    }
    [[nodiscard]] std::vector<control::ListedService> listed_services() const override {
        return catalogue().lists().listed_services();
    }
    [[nodiscard]] control::AddressOwners owners_of(const Endpoint& address) const override {
        return catalogue().lists().owners_of(address);
    }

private:
    [[nodiscard]] const service::Catalogue& catalogue() const { return registry_.catalogue(); }

    const service::Registry& registry_;
    mutable std::vector<std::string> zones_;
    /// The index of the hosts and the zone label that `zones_` was made from.
    mutable std::pair<std::uint64_t, std::string> zones_source_;
};

}  // namespace grapevine::keeper
