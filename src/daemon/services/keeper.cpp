#include "daemon/services/keeper.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <unistd.h>
#include <utility>

#include "daemon/pump/interfaces.hpp"
#include "runtime/clock.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

using control::OwnService;
using control::ServiceCheck;
using control::ServiceSpec;
using service::Status;

/// After an entry of ours was changed by somebody else. News of our own writes arrive meanwhile.
constexpr Duration kRepairDelay = std::chrono::milliseconds(200);
bool has_check(const ServiceSpec& spec, std::string_view type) {
    return std::ranges::any_of(spec.checks,
                               [type](const ServiceCheck& check) { return check.type == type; });
}

bool is_own_name(const std::string& name) {
    std::array<char, 256> own{};
    return name == "localhost" ||
           (::gethostname(own.data(), own.size() - 1) == 0 && name == own.data());
}

/// Loopback, an address of an interface, or the name of this host.
bool is_of_this_host(const std::string& address) {
    const auto endpoint = Endpoint::parse(join_port(address, 1));
    if (!endpoint) return is_own_name(address);
    if (endpoint->is_loopback()) return true;
    return std::ranges::any_of(interface_addresses(),
                               [&](const Endpoint& own) { return own.ip == endpoint->ip; });
}

/// The check connects to this host, and to no other. Clients of Consul always name the host.
bool is_own_target(const ServiceCheck& check) {
    if (check.type == "http") {
        if (check.target.starts_with('/')) return true;
        const auto url = runtime::HttpUrl::parse(check.target);
        return url && is_of_this_host(url->host);
    }
    const std::size_t colon = check.target.rfind(':');
    if (colon == std::string::npos) return true;
    const auto endpoint = Endpoint::parse(check.target);
    return endpoint ? is_of_this_host(ip_to_string(*endpoint))
                    : is_own_name(check.target.substr(0, colon));
}

std::unexpected<Refusal> forbidden(std::string field, std::string message, std::string cure) {
    return std::unexpected(
        Refusal{Refusal::Code::forbidden, std::move(message), std::move(cure), std::move(field)});
}

std::size_t published_size(const ServiceSpec& spec) {
    return encode(service::publication_of(spec, 0)).size();
}

}  // namespace

ServiceKeeper::ServiceKeeper(runtime::Loop& loop, control::Control& control, StoreGate& store,
                             Prober& prober, std::string overlay,
                             std::shared_ptr<client::EventLog> log)
    : loop_(loop),
      control_(control),
      store_(store),
      prober_(prober),
      overlay_(std::move(overlay)),
      boot_(runtime::identify_process(::getpid()).boot),
      directory_(loop, control, overlay_, std::move(log)),
      health_(runtime::os_random_seed()),
      timer_(loop, [this] { on_timer(); }),
      repair_timer_(loop, [this] { reconcile(); }),
      clean_up_timer_(loop, [this] { clean_up(); }),
      self_(std::make_shared<ServiceKeeper*>(this)) {
    directory_.on_own_entry([this] { repair_timer_.arm(loop_.now() + kRepairDelay); });
    directory_.on_settled([this] { repeat_statuses(); });
    clean_up();
    load();
}

ServiceKeeper::~ServiceKeeper() {
    *self_ = nullptr;
}

// -- What is stored --

void ServiceKeeper::load() {
    host_maintenance_ = load_maintenance(store_, overlay_);
    const auto entries = store_.list(services_bucket_of(overlay_));
    if (!entries) {
        runtime::log::error("services", "overlay '{}': {}", overlay_, describe(entries.error()));
        return;
    }
    for (const storage::Entry& entry : *entries) {
        auto saved = parse_saved_service(entry);
        if (!saved) {
            runtime::log::error("services", "overlay '{}': the stored service '{}' is damaged",
                                overlay_, entry.key);
            continue;
        }
        next_number_ = std::max(next_number_, saved->number + 1);
        // After a reboot of the machine the saved status is not valid.
        const auto last = saved->boot == boot_ ? std::optional(saved->status) : std::nullopt;
        add(entry.key, Own{*std::move(saved), false, {}, {}, {}}, last);
    }
    drain();
}

void ServiceKeeper::store(const std::string& id, storage::Durability durability, Reply<void> done) {
    const auto found = own_.find(id);
    if (found == own_.end()) return write(save_service(overlay_, id, {}), durability, done);
    if (found->second.is_file) return done({});
    found->second.saved.status = health_.status_of(id);
    found->second.saved.boot = boot_;
    write(save_service(overlay_, id, found->second.saved), durability, std::move(done));
}

void ServiceKeeper::write(const storage::Write& write, storage::Durability durability,
                          Reply<void> done) {
    store_.write({{write}, durability},
                 [&loop = loop_, self = self_, done = std::move(done)](Outcome<void> written) {
                     loop.post([self, done, written = std::move(written)] {
                         if (*self != nullptr) done(written);
                     });
                 });
}

// -- Registering --

void ServiceKeeper::add(const std::string& id, Own own, std::optional<Status> last) {
    const ServiceSpec& spec = own.saved.spec;
    health_.add(loop_.now(), id, spec.checks, last);
    if (!own.holders.empty()) health_.connected(loop_.now(), id);
    own_.insert_or_assign(id, std::move(own));
    watch_process(id);
    unpublished_.insert(id);
    are_statuses_unpublished_ = true;
}

void ServiceKeeper::watch_process(const std::string& id) {
    Own& own = own_.at(id);
    if (!own.saved.process || !has_check(own.saved.spec, "process")) return;
    const std::int64_t pid = own.saved.process->pid;
    auto watch = runtime::ProcessWatch::open(loop_, *own.saved.process, [this, id, pid] {
        health_.process_ended(loop_.now(), id, fmt::format("process {} has ended", pid));
        drain();
    });
    if (watch) {
        own.watch = std::move(*watch);
    } else {
        health_.process_ended(loop_.now(), id, watch.error().message);
    }
}

void ServiceKeeper::remove(const std::string& id) {
    health_.remove(id);
    const auto gone = own_.extract(id);
    tell(gone.mapped().holders, control::HoldNews::removed);
    unpublished_.insert(id);
    are_statuses_unpublished_ = true;
}

Outcome<void> ServiceKeeper::check_rights(const ServiceSpec& spec,
                                          const control::Registrar& by) const {
    if (by.is_file) {
        if (!has_check(spec, "process")) return {};
        return forbidden("checks", "a file cannot name the process of a service",
                         "use another check, or 'grapevine service run'");
    }
    if (has_check(spec, "script")) {
        return forbidden("checks", "programs are run for services of files only",
                         "define the service in a file of the folder services.d on the host");
    }
    if (has_check(spec, "process") && !by.process) {
        return forbidden("checks", "the daemon does not know which process asks",
                         "register over the Unix socket, or use the check \"connection\"");
    }
    if (by.is_admin) return {};
    const bool is_ours = spec.address.empty() || is_of_this_host(spec.address);
    for (const ServiceCheck& check : spec.checks) {
        const bool is_active = check.type == "http" || check.type == "tcp";
        if (!is_active || (is_ours && is_own_target(check))) continue;
        return forbidden("checks", "only this host may be checked",
                         "leave the host out of the target, or ask with a token with scope admin");
    }
    return {};
}

/// Checks that a new instance fits the limits. Removes permanently ended ones to make room.
Outcome<void> ServiceKeeper::make_room(const ServiceSpec& spec) {
    const std::size_t size = published_size(spec);
    if (size > kServiceBytesMax) {
        return std::unexpected(
            Refusal{Refusal::Code::over_limit, fmt::format("the service has {} bytes", size),
                    fmt::format("it may have {}: shorten its tags and metadata", kServiceBytesMax),
                    "metadata"});
    }
    for (;;) {
        std::size_t bytes = size;
        std::size_t count = 1;
        std::optional<std::pair<Instant, std::string>> oldest;
        for (const auto& [id, own] : own_) {
            if (id == spec.id) continue;
            ++count;
            bytes += published_size(own.saved.spec);
            const auto ended = health_.ended_at(id);
            if (ended && (!oldest || *ended < oldest->first)) oldest.emplace(*ended, id);
        }
        if (count <= kServicesMax && bytes <= kServicesBytesMax) return {};
        if (!oldest) {
            return std::unexpected(Refusal{
                Refusal::Code::over_limit,
                count > kServicesMax
                    ? fmt::format("this host has {} services already", kServicesMax)
                    : fmt::format("the services of this host have more than {} bytes",
                                  kServicesBytesMax),
                "remove some that are no longer needed: grapevine service deregister ID", "id"});
        }
        remove(oldest->second);
        store(oldest->second, storage::Durability::lazy, [](const Outcome<void>&) {});
    }
}

void ServiceKeeper::put(ServiceSpec spec, const control::Registrar& by, Reply<OwnService> reply) {
    const auto prepared = [&]() -> Outcome<void> {
        spec = GV_TRY(control::completed(std::move(spec)));
        GV_TRY_VOID(check_rights(spec, by));
        const auto found = own_.find(spec.id);
        if (found != own_.end() && found->second.is_file && !by.is_file) {
            return std::unexpected(Refusal{Refusal::Code::conflict,
                                           fmt::format("a file defines the service '{}'", spec.id),
                                           "change it there, or choose another id", "id"});
        }
        return make_room(spec);
    }();
    if (!prepared) return reply(std::unexpected(prepared.error()));
    const std::string id = spec.id;
    Own own;
    own.is_file = by.is_file;
    if (by.process) own.saved.process = runtime::identify_process(*by.process);
    if (const auto found = own_.find(id); found != own_.end()) {
        own.saved.number = found->second.saved.number;
        own.saved.maintenance = found->second.saved.maintenance;
        own.holders = std::move(found->second.holders);
    } else {
        own.saved.number = next_number_++;
    }
    own.saved.spec = std::move(spec);
    add(id, std::move(own), std::nullopt);
    // Published even if the write to the disk fails, but then the caller gets the error.
    drain();
    store(id, storage::Durability::flush,
          [this, id, reply = std::move(reply)](const Outcome<void>& stored) {
              if (!stored) return reply(std::unexpected(stored.error()));
              publish([this, id, reply](const Outcome<void>& published) {
                  if (!published) return reply(std::unexpected(published.error()));
                  reply(find_own(id));
              });
          });
}

void ServiceKeeper::erase(const std::string& id, Reply<void> reply) {
    const auto found = find_here(id);
    if (!found) return reply(std::unexpected(found.error()));
    if ((*found)->second.is_file) {
        return reply(std::unexpected(Refusal{Refusal::Code::conflict,
                                             fmt::format("a file defines the service '{}'", id),
                                             "remove it there, and reload the daemon", "id"}));
    }
    remove(id);
    drain();
    store(id, storage::Durability::flush,
          [this, reply = std::move(reply)](const Outcome<void>& stored) {
              if (!stored) return reply(stored);
              publish(reply);
          });
}

void ServiceKeeper::set_files(const std::vector<ServiceSpec>& specs) {
    std::set<std::string> wanted;
    for (const ServiceSpec& spec : specs) {
        const std::string id = spec.id.empty() ? spec.name : spec.id;
        wanted.insert(id);
        const auto found = own_.find(id);
        const auto complete = control::completed(spec);
        const bool is_same = found != own_.end() && found->second.is_file && complete &&
                             found->second.saved.spec == *complete;
        if (is_same) continue;
        put(spec, {.is_file = true, .is_admin = true}, [id](const Outcome<OwnService>& put) {
            if (put || put.error().code == Refusal::Code::unavailable) return;
            runtime::log::error("services", "'{}' is not registered: {}", id,
                                describe(put.error()));
        });
    }
    std::vector<std::string> gone;
    for (const auto& [id, own] : own_) {
        if (own.is_file && !wanted.contains(id)) gone.push_back(id);
    }
    for (const std::string& id : gone) remove(id);
    publish();
}

Outcome<ServiceKeeper::Instances::iterator> ServiceKeeper::find_here(const std::string& id) {
    const auto found = own_.find(id);
    if (found != own_.end()) return found;
    std::string cure = "list them with: grapevine service list --here";
    directory_.catalogue().visit(0, [&](const control::ServiceInstance& instance) {
        if (instance.id == id) cure = fmt::format("'{}' has it: ask there", instance.host);
    });
    return std::unexpected(Refusal{Refusal::Code::not_found,
                                   fmt::format("this host has no service with the id '{}'", id),
                                   std::move(cure), "service"});
}

// -- Reading --

std::vector<control::ServiceSummary> ServiceKeeper::list() const {
    return directory_.catalogue().list();
}

control::ServiceView ServiceKeeper::find(const std::string& name) const {
    return directory_.catalogue().find(name, runtime::wall_now().unix_ms);
}

std::shared_ptr<void> ServiceKeeper::on_change(const std::string& name,
                                               std::function<void()> wake) {
    return directory_.on_change(name, std::move(wake));
}

Status ServiceKeeper::status_of(const std::string& id, const Own& own) const {
    const bool is_out = own.saved.maintenance || host_maintenance_;
    return is_out ? Status::maintenance : health_.status_of(id);
}

OwnService ServiceKeeper::view_of(const std::string& id, const Own& own) const {
    OwnService view;
    view.spec = own.saved.spec;
    view.status = to_string(status_of(id, own));
    view.origin = own.is_file ? "file" : "api";
    view.maintenance = own.saved.maintenance ? own.saved.maintenance : host_maintenance_;
    view.checks = health_.checks_of(loop_.now(), id);
    return view;
}

std::vector<OwnService> ServiceKeeper::list_own() const {
    std::vector<OwnService> views;
    for (const auto& [id, own] : own_) views.push_back(view_of(id, own));
    return views;
}

Outcome<OwnService> ServiceKeeper::find_own(const std::string& id) const {
    const auto found = const_cast<ServiceKeeper*>(this)->find_here(id);
    if (!found) return std::unexpected(found.error());
    return view_of(id, (*found)->second);
}

void ServiceKeeper::add_conditions(std::vector<control::Condition>& found) const {
    if (host_maintenance_) {
        found.push_back(
            {"host_in_maintenance", overlay_, "warning",
             "an operator has taken all services of this host out: " + *host_maintenance_,
             "grapevine service restore"});
    }
    for (const auto& [id, own] : own_) {
        const Status status = status_of(id, own);
        if (status != Status::critical && status != Status::flapping) continue;
        std::string text = fmt::format("the service is {}", to_string(status));
        for (const control::CheckView& view : health_.checks_of(loop_.now(), id)) {
            if (view.status != "critical") continue;
            text += fmt::format(": {}", view.output.substr(0, view.output.find('\n')));
            break;
        }
        found.push_back({"service_failing", overlay_ + "/" + id, "warning", std::move(text),
                         fmt::format("grapevine service check {}", id)});
    }
}

void ServiceKeeper::add_rows(sql::TableSet tables, sql::Snapshot& rows) const {
    if (tables.has(sql::Table::services)) {
        directory_.catalogue().visit(
            runtime::wall_now().unix_ms, [&](const control::ServiceInstance& instance) {
                rows.services.push_back({instance.name, instance.id, instance.host_id,
                                         instance.address, static_cast<std::int64_t>(instance.port),
                                         instance.status, instance.is_available,
                                         instance.status_age_ms,
                                         static_cast<std::int64_t>(instance.weight),
                                         fmt::format("{}", fmt::join(instance.tags, ","))});
            });
    }
    if (!tables.has(sql::Table::checks)) return;
    for (const auto& [id, own] : own_) {
        for (const control::CheckView& view : health_.checks_of(loop_.now(), id)) {
            rows.checks.push_back(
                {id, view.check.name, view.check.type, view.status, view.output, view.age_ms});
        }
    }
}

}  // namespace grapevine::daemon
