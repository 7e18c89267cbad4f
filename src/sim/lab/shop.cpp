#include "sim/lab/shop.hpp"

#include <string>

namespace grapevine::sim::lab {
namespace {

constexpr const char* kShopService = "web";
/// The first value is the longest delay until a changed list is reported. The second is a multiple
/// of it, and so long that a person can count the requests.
constexpr std::int64_t kShopLookMs = 5;
constexpr std::int64_t kShopRequestMs = 250;

constexpr std::string_view kNotListed = "unknown";
constexpr std::string_view kPassing = "passing";

}  // namespace

Shop::Shop(World& world, Film& film) : world_(&world), film_(&film), machines_(world.size()) {
    for (Machine& machine : machines_) machine.listed.assign(world.size(), kNotListed);
    look(0);
}

// -- Daemons and programs ------------------------------------------------------------------------

void Shop::start(HostIndex host) {
    Machine& machine = machines_[host];
    machine.computer.boot(world_->now());
    machine.daemon = std::make_unique<KeeperDriver>(*world_, host, machine.computer);
    start_program(host);
}

void Shop::lose_power(HostIndex host) {
    machines_[host].daemon.reset();
    machines_[host].holder.reset();
}

bool Shop::start_program(HostIndex host) {
    if (!has_crashed(host)) return false;
    Machine& machine = machines_[host];
    control::Services& services = machine.daemon->services();
    // The hold needs no answer to the registration. One instance is within all limits.
    services.put({.id = kShopService,
                  .name = kShopService,
                  .port = 80,
                  .checks = {{.type = control::CheckType::connection}}},
                 {}, [](const auto&) {});
    machine.holder = services.hold(kShopService, ++last_owner_, [](control::HoldNews) {}).value();
    return true;
}

bool Shop::end_program(HostIndex host) {
    Machine& machine = machines_[host];
    if (!machine.holder) return false;
    machine.holder.reset();
    return true;
}

void Shop::take(HostIndex host, const overlay::Overlay::Action& action) {
    if (machines_[host].daemon) machines_[host].daemon->take(action);
}

// -- Lists and requests --------------------------------------------------------------------------

void Shop::look(std::int64_t at_ms) {
    for (HostIndex owner = 0; owner < machines_.size(); ++owner) {
        const std::vector<std::string_view> list = list_of(owner);
        for (HostIndex host = 0; host < list.size(); ++host) {
            if (list[host] != machines_[owner].listed[host])
                film_->tell(Listed{at_ms, owner, host, list[host]});
        }
        machines_[owner].listed = list;
    }
    if (at_ms % kShopRequestMs == 0) send_request(at_ms);
    const std::int64_t next_ms = at_ms + kShopLookMs;
    world_->at(Moment(std::chrono::milliseconds(next_ms)), [this, next_ms] { look(next_ms); });
}

std::vector<std::string_view> Shop::list_of(HostIndex owner) {
    std::vector<std::string_view> list(machines_.size(), kNotListed);
    KeeperDriver* const daemon = machines_[owner].daemon.get();
    if (daemon == nullptr) return list;
    // Only a host that reads a service chooses among its instances.
    const std::string_view available = owner == kClient ? "avoided" : kPassing;
    const auto mark = [&](const control::ServiceInstance& instance, std::string_view status) {
        if (const HostIndex host = host_of(instance); host != kNoHost) list[host] = status;
    };
    bool has_instances = false;
    daemon->services().registry().catalogue().visit(
        {}, [&](const control::ServiceInstance& instance) {
            mark(instance, instance.is_available ? available : "critical");
            has_instances = true;
        });
    if (owner != kClient || !has_instances) return list;
    for (const auto& instance : daemon->choose(kShopService)) mark(instance, kPassing);
    return list;
}

/// kNoHost if the host has lost that identity with its power.
HostIndex Shop::host_of(const control::ServiceInstance& instance) const {
    for (HostIndex host = 0; host < machines_.size(); ++host) {
        if (control::id_text(world_->member_of(host)) == instance.host_id) return host;
    }
    return kNoHost;
}

void Shop::send_request(std::int64_t at_ms) {
    const auto count = static_cast<HostIndex>(machines_.size());
    for (HostIndex step = 1; step <= count; ++step) {
        const HostIndex host = (last_asked_ + step) % count;
        if (machines_[kClient].listed[host] != kPassing) continue;
        last_asked_ = host;
        const bool has_failed = has_crashed(host) || world_->network().is_cut(kClient, host);
        ++requests_;
        if (has_failed) ++failed_requests_;
        film_->tell(Message{at_ms, has_failed ? "failed_request" : "request", kClient, host});
        return;
    }
}

}  // namespace grapevine::sim::lab
