#pragma once

#include <algorithm>
#include <fmt/core.h>
#include <map>

#include "base/subnet.hpp"
#include "base/text.hpp"
#include "control/choice/choice.hpp"
#include "control/service_readers.hpp"
#include "control/services_lookup.hpp"
#include "control/status.hpp"

namespace grapevine::control::testing {

/// Hosts and instances as a test lists them, for the tests of those who read them. Host N is
/// "host-N" at 10.0.0.N, and host 1 is ours. It refuses all changes.
class ListedServices : public Services,
                       public ServiceLookup,
                       public ServiceReaders,
                       public OverlayStatus {
public:
    ServiceHost& add_host(std::uint8_t number) {
        const std::string id = fmt::format("{:016x}", number);
        const ServiceHost made{id,   fmt::format("host-{}", number),         MemberStatus::alive,
                               true, {Endpoint::v4(10, 0, 0, number, 9471)}, {}};
        return all_hosts.try_emplace(id, made).first->second;
    }
    /// A passing one. The reference is valid until the next call.
    ServiceInstance& add(const std::string& name, std::uint8_t host_number,
                         std::string address = {}) {
        ServiceInstance& instance = instances.emplace_back();
        instance.id = fmt::format("{}-{}", name, instances.size());
        instance.name = name;
        instance.has_own_address = !address.empty();
        instance.address = std::move(address);
        instance.port = 80;
        instance.status = ServiceStatus::passing;
        instance.is_available = true;
        instance.host_id = add_host(host_number).id;
        touch(name);
        return instance;
    }
    /// Reports a change of this name.
    void touch(const std::string& name) {
        name_indexes_[name] = ++present.all;
        for (const auto& [followed, weak] : wakes_) {
            const auto wake = weak.lock();
            if (wake && (followed.empty() || to_lower(followed) == to_lower(name))) (*wake)();
        }
    }

    OwnRole role;
    OwnRole own_role() const override { return role; }
    bool is_settled() const override { return has_settled; }
    bool is_partial() const override { return false; }
    bool is_probing(const std::string&) const override { return false; }
    bool knows(const std::string&) const override { return has_settled; }
    bool is_service(const std::string& name) const override {
        return !find(name).list->rows().empty();
    }
    std::optional<Refusal> obstacle() const override { return stopped_by; }
    ServiceIndexes indexes() const override { return present; }
    std::uint64_t index_of(const std::string& name) const override {
        return name_indexes_.contains(name) ? name_indexes_.at(name) : 1;
    }
    std::vector<std::string> names_like(const std::string& label) const override {
        std::vector<std::string> names;
        for (const auto& [name, index] : name_indexes_) {
            if (dns_label(name) == label) names.push_back(name);
        }
        return names;
    }
    void visit_hosts(const std::function<void(const HostBrief&)>& visit) const override {
        for (const auto& [id, each] : all_hosts) {
            visit({each.member(), true, each.is_up, each.is_listed(), each.addresses, each.labels});
        }
    }
    std::optional<ServiceHost> host(MemberId id) const override { return host(id_text(id)); }
    std::optional<ServiceHost> host(const std::string& id) const {
        return all_hosts.contains(id) ? std::optional(all_hosts.at(id)) : std::nullopt;
    }
    std::optional<ServiceHost> host_named(std::string_view name) const override {
        for (const auto& [id, each] : all_hosts) {
            if (dns_label(each.name) == dns_label(name)) return each;
        }
        return std::nullopt;
    }
    std::optional<ServiceHost> own_host() const override { return host("0000000000000001"); }
    ServiceRows find_on(MemberId id) const override {
        const auto listed = having(&ServiceInstance::host_id, id_text(id));
        return view_of("", present.all, listed).list->rows();
    }
    std::set<MemberId> hosts_changed_since(std::uint64_t index) const override {
        std::set<MemberId> changed;
        for (const ServiceInstance& each : instances) {
            if (index_of(each.name) > index) changed.insert(all_hosts.at(each.host_id).member());
        }
        return changed;
    }
    std::vector<ListedService> listed_services() const override {
        std::map<std::string, std::vector<std::string>> tags;
        for (const ServiceInstance& each : instances) {
            if (!host(each.host_id).value_or(ServiceHost()).is_listed()) continue;
            std::ranges::copy(
                listings.contains(each.id) ? listings.at(each.id).given.tags : each.tags,
                std::back_inserter(tags[each.name]));
        }
        std::vector<ListedService> all;
        for (const auto& [name, its_tags] : tags) all.push_back({name, its_tags});
        return all;
    }
    AddressOwners owners_of(const Endpoint& address) const override {
        AddressOwners owners;
        for (const auto& [id, each] : all_hosts) {
            if (each.is_listed() && std::ranges::count(each.addresses, address.ip, &Endpoint::ip))
                owners.hosts.push_back(each.name);
        }
        for (const ServiceInstance& each : instances) {
            const auto own = parse_address(each.address);
            if (each.has_own_address && own && own->ip == address.ip)
                owners.services.push_back(each.name);
        }
        return owners;
    }

    const ServiceLookup& lookup() const override { return *this; }
    std::vector<ServiceSummary> list() const override { return {}; }
    ServiceView find(const std::string& name) const override {
        ++finds;
        return view_of(name, index_of(name), having(&ServiceInstance::name, name));
    }
    std::shared_ptr<const Outlook> outlook(const std::string&) override { return present_outlook; }
    const std::string& zone_label() const override { return present_outlook->zone_label; }
    const std::vector<std::string>& zones() const override { return all_zones; }
    std::shared_ptr<const Outlook> present_outlook = std::make_shared<Outlook>();
    std::vector<std::string> all_zones;
    std::shared_ptr<void> on_change(const std::string& name, std::function<void()> wake) override {
        auto handle = std::make_shared<std::function<void()>>(std::move(wake));
        wakes_.emplace_back(name, handle);
        return handle;
    }
    std::vector<OwnService> list_own() const override { return {}; }
    void visit_own(const std::function<void(const ServiceSpec&)>& visit) const override {
        for (const OwnService& own : list_own()) visit(own.spec);
    }
    std::optional<std::string> host_drain() const override { return std::nullopt; }
    Outcome<OwnService> find_own(const std::string&) const override { return refused(); }
    Refusal with_hint(Refusal refusal, const std::string&) const override { return refusal; }
    void put(ServiceSpec, const Registrar&, Reply<OwnService> reply) override { reply(refused()); }
    Outcome<void> check_put(const ServiceSpec&, const Registrar&) const override { return {}; }
    std::vector<std::string> ids_of(const std::string& id) const override { return {id}; }
    std::string id_for_program(const ServiceSpec& spec) const override {
        return spec.id.empty() ? spec.name : spec.id;
    }
    Outcome<void> permit(const std::string&, const Registrar&, ServiceAct) const override {
        return {};
    }
    void erase(const std::string&, ServiceOwner, Reply<void> reply) override { reply(refused()); }
    void stop(const std::string&, ServiceOwner, Reply<void> reply) override { reply(refused()); }
    Outcome<void> explain_end(const std::string&, ServiceOwner, const std::string&) override {
        return {};
    }
    OverlayStatus& status() override { return *this; }
    std::int64_t now_ms() const override { return 1; }
    const StatusView& view() override { return status_; }
    ServiceDiagnosis diagnose(const std::string& name) override {
        return {.tally = {.name = name}};
    }
    HistoryView history(const HistoryQuestion&) const override { return {}; }
    Outcome<std::vector<std::string>> dismiss(const std::string& id, const Remit& remit) override {
        GV_TRY_VOID(id.starts_with("crashed:") ? remit.permit_service(id.substr(id.find(':') + 1))
                                               : remit.permit_group());
        return std::vector{id};
    }
    void retire(const RetireRequest& request, Reply<RetiredView> reply) override {
        if (const auto permitted = request.remit.permit_group(); !permitted)
            return reply(std::unexpected(permitted.error()));
        reply(RetiredView{request.patterns});
    }
    void when_stored(std::function<void()> then) override { then(); }
    Outcome<OwnService> report(const std::string&, const HealthReport&) override {
        return refused();
    }
    Outcome<std::shared_ptr<void>> hold(const std::string&, ServiceOwner, TellHolder) override {
        return refused();
    }
    void check_now(const std::string&, Reply<OwnService> reply) override { reply(refused()); }
    void maintain(const std::string&, std::optional<Maintenance>, Reply<void> reply) override {
        reply(refused());
    }

    ServiceReaders& readers() override { return *this; }
    Attachment attach(AttachedReader, std::function<void(const ListDemand&)> demand) override {
        demand_list = std::move(demand);
        return {7};
    }
    void has_list(Number, const std::string&, std::uint64_t, const std::string&) override {}
    void has_dropped(Number, const std::string&, MemberId, const std::string&) override {}
    void note(const PassingReader& reader) override {
        index_of_readers = std::max(index_of_readers.value_or(0), reader.index);
    }
    std::optional<std::uint64_t> index_of_readers;  ///< The highest that was noted.
    void note_caller(const std::string& name, CallerWish wish, Asking, Duration) override {
        callers.emplace_back(name, std::move(wish));
    }
    std::vector<std::pair<std::string, CallerWish>> callers;
    void survey(ReaderQuestion question, Reply<ReadersView> reply) override {
        reply(ReadersView{question.name, {{.who = "curl", .host = "host-1"}}});
    }

    std::function<void(const ListDemand&)> demand_list;  ///< Of the last attached reader.
    std::map<std::string, ServiceHost> all_hosts;
    std::vector<ServiceInstance> instances;
    std::map<std::string, ConsulListing> listings;  ///< By the id of the instance.
    std::set<std::string> failing;                  ///< The ids of instances.
    ServiceIndexes present{1, 1, 1};
    bool has_settled = true;
    std::optional<Refusal> stopped_by;
    mutable std::size_t finds = 0;

protected:
    ServiceView view_of(const std::string& name, std::uint64_t index,
                        const std::vector<ServiceInstance>& listed) const {
        ServiceRows rows;
        for (const ServiceInstance& instance : listed) {
            const auto known = host(instance.host_id);
            rows.push_back(std::make_shared<ServiceRow>(
                ServiceRow{.host_id = known ? known->member() : kNobody,
                           .instance = instance,
                           .host = known ? std::make_shared<ServiceHost>(*known) : nullptr,
                           .index = index,
                           .consul = listings.contains(instance.id)
                                         ? std::make_shared<ConsulListing>(listings.at(instance.id))
                                         : nullptr,
                           .is_failing = failing.contains(instance.id)}));
        }
        return {std::make_shared<ServiceList>(name, index, std::move(rows))};
    }

private:
    StatusView status_;
    static std::unexpected<Refusal> refused() {
        return refuse(Refusal::Code::not_found, "only a list", "");
    }
    std::vector<ServiceInstance> having(std::string ServiceInstance::* field,
                                        const std::string& value) const {
        std::vector<ServiceInstance> found = instances;
        std::erase_if(found, [&](const ServiceInstance& each) { return each.*field != value; });
        return found;
    }

    std::map<std::string, std::uint64_t> name_indexes_;
    std::vector<std::pair<std::string, std::weak_ptr<std::function<void()>>>> wakes_;
};

}  // namespace grapevine::control::testing
