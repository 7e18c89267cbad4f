// The inputs of the registry, and what is read from it. See keeper.hpp.

#include "daemon/services/keeper.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "base/text.hpp"
#include "control/check_secrets.hpp"
#include "daemon/services/saved_services.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {

using control::OwnService;

namespace {

/// The process that a check names in the place of the caller.
std::optional<std::int64_t> named_process(const control::ServiceSpec& spec) {
    const auto check = std::ranges::find(spec.checks, "process", &control::ServiceCheck::type);
    return check == spec.checks.end() ? std::nullopt : parse_number<std::int32_t>(check->target);
}

}  // namespace

Outcome<std::shared_ptr<ServiceKeeper>> ServiceKeeper::open(const Context& host,
                                                            const std::string& overlay,
                                                            std::shared_ptr<client::EventLog> log) {
    const service::ServiceStore layout = service_store_of(overlay, host.loop.now());
    const service::StoredServices stored =
        GV_TRY(load_services(host.store, layout, {host.loop.now(), runtime::wall_now()}));
    const auto history = GV_TRY(host.store.list(status::History::bucket_of(overlay)));
    return std::make_shared<ServiceKeeper>(host, overlay, std::move(log), layout, stored, history);
}

ServiceKeeper::ServiceKeeper(const Context& host, std::string overlay,
                             std::shared_ptr<client::EventLog> log,
                             const service::ServiceStore& layout,
                             const service::StoredServices& stored,
                             const std::vector<storage::Entry>& history)
    : host_(host),
      overlay_(std::move(overlay)),
      log_(std::move(log)),
      registry_(moment(), overlay_, layout, stored, runtime::os_random_seed()),
      status_({host_.loop, host_.store, overlay_, registry_, [this] { drain(); },
               [this] { readers_.wake(std::string(control::kStatusChanges)); }},
              history) {}

ServiceKeeper::~ServiceKeeper() {
    lifetime_.end();
    readers_.wake_all_now();
    const Refusal removed{Refusal::Code::unavailable, "the overlay has ended",
                          "ask again when it is running", "overlay"};
    for (const Command& command : commands_) command.reply(std::unexpected(removed));
    for (const Checking& checking : checking_) checking.reply(std::unexpected(removed));
}

service::Moment ServiceKeeper::moment() const {
    return {host_.loop.now(), runtime::wall_now()};
}

// -- The overlay and the daemon --

void ServiceKeeper::start(MemberId self, bool has_seeds) {
    registry_.start(host_.loop.now(), self, has_seeds);
    drain();
}

void ServiceKeeper::stop(Refusal reason) {
    registry_.follower().stop(std::move(reason));
    drain();
}

void ServiceKeeper::announce_restart() {
    status_.close();
    registry_.announce_restart(moment());
    drain();
}

void ServiceKeeper::announce_leave() {
    registry_.announce_leave(moment());
    drain();
}

void ServiceKeeper::take_news(std::vector<control::LogItem>& items, bool is_whole) {
    const Instant now = host_.loop.now();
    const auto is_event = [](const control::LogItem& item) {
        return std::holds_alternative<control::LogItem::Event>(item.what);
    };
    for (const control::LogItem& item : items) {
        if (const auto* const event = std::get_if<control::LogItem::Event>(&item.what))
            status_.note(*event);
    }
    // Most news are events, and they must not pay for the services.
    if (is_whole && std::ranges::all_of(items, is_event)) return;
    std::erase_if(items, [&](const control::LogItem& item) {
        return registry_.follower().note(now, item.what);
    });
    if (!is_whole) registry_.follower().read_again();
    drain();
}

void ServiceKeeper::set_files(const std::vector<control::ServiceSpec>& specs) {
    for (const auto& [id, refusal] : registry_.set_files(moment(), specs))
        runtime::log::error("services", "'{}' is not registered: {}", id, describe(refusal));
    drain();
}

void ServiceKeeper::tick(const std::string& zone_label, const control::Policy& policy) {
    service::Selector& selector = registry_.selector();
    if (zone_label != selector.zone_label()) zones_index_ = 0;
    selector.configure(zone_label, policy);
    for (const std::string& name : selector.names()) {
        if (readers_.has(name)) (void)selector.read(host_.loop.now(), name);
    }
    drain();
}

void ServiceKeeper::take_paths(const std::vector<service::PathVerdict>& verdicts) {
    registry_.selector().take_verdicts(host_.loop.now(), verdicts);
    drain();
}

bool ServiceKeeper::forget_host(const std::string& host) {
    const bool was_known = registry_.forget_host(host_.loop.now(), host);
    drain();
    return was_known;
}

// -- Requests about the instances of this host --

Refusal ServiceKeeper::with_hint(Refusal refusal, const std::string& id) const {
    if (registry_.local().find(id) != nullptr) return refusal;
    catalogue().visit(host_.loop.now(), [&](const control::ServiceInstance& instance) {
        if (instance.id == id && !instance.is_own)
            refusal.cure = fmt::format("'{}' has it: ask there", instance.host);
    });
    return refusal;
}

Outcome<OwnService> ServiceKeeper::find_own(const std::string& id) const {
    auto view = registry_.local().view_of(host_.loop.now(), id);
    if (!view) return std::unexpected(with_hint(view.error(), id));
    return view;
}

std::optional<std::string> ServiceKeeper::host_drain() const {
    const auto& drain = registry_.local().host_drain();
    return drain ? std::optional(drain->reason) : std::nullopt;
}

std::vector<std::string> ServiceKeeper::ids_of(const std::string& id) const {
    std::vector<std::string> ids = registry_.local().ids_of(id);
    if (ids.empty()) ids.push_back(id);
    return ids;
}

void ServiceKeeper::put(control::ServiceSpec spec, const control::Registrar& by,
                        Reply<OwnService> reply) {
    const std::string id = spec.id.empty() ? spec.name : spec.id;
    const auto storing = [&]() -> Outcome<StoreNumber> {
        service::Registration wanted{.spec = GV_TRY(control::completed(std::move(spec)))};
        wanted.by = by.applicant;
        GV_TRY_VOID(check_rights(registry_.local(), wanted.spec, by, host_.check_networks()));
        if (by.process) {
            const runtime::ProcessIdentity process =
                runtime::identify_process(named_process(wanted.spec).value_or(*by.process));
            wanted.process = {.pid = process.pid, .started = process.started, .boot = process.boot};
        }
        return registry_.local().put(moment(), std::move(wanted));
    }();
    if (!storing) return reply(std::unexpected(storing.error()));
    // It is published while the disk writes, and only the answer waits for both.
    commands_.push_back({*storing, registry_.local().version(),
                         [this, id, reply = std::move(reply)](const Outcome<void>& done) {
                             reply(done ? find_own(id) : std::unexpected(done.error()));
                         }});
    drain();
}

Outcome<void> ServiceKeeper::check_put(const control::ServiceSpec& spec,
                                       const control::Registrar& by) const {
    const service::Registration wanted{.spec = GV_TRY(control::completed(spec))};
    GV_TRY_VOID(check_rights(registry_.local(), wanted.spec, by, host_.check_networks()));
    GV_TRY_VOID(registry_.local().room_for(wanted));
    return {};
}

void ServiceKeeper::erase(const std::string& id, control::ServiceOwner owner, Reply<void> reply) {
    const auto storing = registry_.local().erase(moment(), id, owner);
    if (!storing) return reply(std::unexpected(with_hint(storing.error(), id)));
    commands_.push_back({*storing, registry_.local().version(), std::move(reply)});
    drain();
}

void ServiceKeeper::stop(const std::string& id, control::ServiceOwner owner, Reply<void> reply) {
    const auto stopped = registry_.local().stop(moment(), id, owner);
    if (!stopped) return reply(std::unexpected(with_hint(stopped.error(), id)));
    drain();
    when_stored([reply = std::move(reply)] { reply({}); });
}

void ServiceKeeper::maintain(const std::string& id, std::optional<control::Maintenance> wanted,
                             Reply<void> reply) {
    const auto storing = registry_.local().maintain(moment(), id, wanted);
    if (!storing) return reply(std::unexpected(with_hint(storing.error(), id)));
    commands_.push_back({*storing, 0, std::move(reply)});
    drain();
}

Outcome<OwnService> ServiceKeeper::report(const std::string& id,
                                          const control::HealthReport& report) {
    const auto reported = registry_.local().report(moment(), id, report);
    if (!reported) return std::unexpected(with_hint(reported.error(), id));
    drain();
    return find_own(id);
}

void ServiceKeeper::when_stored(std::function<void()> then) {
    if (!last_storing_) return then();
    commands_.push_back(
        {last_storing_, 0, [then = std::move(then)](const Outcome<void>&) { then(); }});
}

Outcome<std::shared_ptr<void>> ServiceKeeper::hold(const std::string& id,
                                                   control::ServiceOwner owner, TellHolder tell) {
    const auto holder = registry_.local().hold(moment(), id, owner);
    if (!holder) return std::unexpected(with_hint(holder.error(), id));
    const auto release = lifetime_.guard([this, id, holder = *holder] {
        holders_.erase(holder);
        registry_.local().release(moment(), id, holder);
        drain();
    });
    std::shared_ptr<TellHolder> handle(new TellHolder(std::move(tell)),
                                       [release](TellHolder* ended) {
                                           const std::unique_ptr<TellHolder> owned(ended);
                                           release();
                                       });
    holders_[*holder] = handle;
    drain();
    return handle;
}

void ServiceKeeper::check_now(const std::string& id, Reply<OwnService> reply) {
    if (const auto found = find_own(id); !found) return reply(found);
    checking_.push_back({id, host_.loop.now(), std::move(reply)});
    registry_.local().run_checks(moment(), id);
    drain();
}

// -- Reading --

std::shared_ptr<const control::Outlook> ServiceKeeper::outlook(const std::string& name) {
    auto outlook = registry_.selector().read(host_.loop.now(), name);
    // Not at once: readers call this from within `drain`.
    if (registry_.selector().has_news()) timer_.arm(host_.loop.now());
    return outlook;
}

const std::vector<std::string>& ServiceKeeper::zones() const {
    if (std::exchange(zones_index_, indexes().hosts) == indexes().hosts) return zones_;
    std::set<std::string> names;
    for (const control::ServiceHost& host : hosts()) {
        if (host.is_listed()) names.emplace(control::zone_of(host.labels, zone_label()));
    }
    names.erase("");
    return zones_ = {names.begin(), names.end()};
}

control::ServiceRows ServiceKeeper::find_on(const std::string& host_id) const {
    const MemberId host(parse_number<std::uint64_t>(host_id, 16).value_or(0));
    return catalogue().rows_on(host);
}

void ServiceKeeper::add_counters(
    std::vector<std::pair<std::string, std::uint64_t>>& counters) const {
    const service::Publisher::Counters& publisher = registry_.publisher().counters();
    counters.emplace_back("service_instances", catalogue().size());
    counters.emplace_back("service_instances_own", registry_.local().size());
    counters.emplace_back("service_checks_total", checks_);
    counters.emplace_back("service_checks_failed_total", checks_failed_);
    counters.emplace_back("service_publications_total", publisher.publications);
    counters.emplace_back("service_repairs_total", publisher.repairs);
    counters.emplace_back("service_catalogue_repairs_total", registry_.follower().repairs());
    counters.emplace_back("service_failovers_total", registry_.selector().failovers_begun());
    counters.emplace_back("paths_silent", registry_.selector().silent_hosts());
    counters.emplace_back("history_entries", status_.stored().size());
    counters.emplace_back("history_bytes", status_.stored().bytes());
}

void ServiceKeeper::add_rows(sql::TableSet tables, sql::Snapshot& rows) const {
    if (tables.has(sql::Table::services)) {
        catalogue().visit(host_.loop.now(), [&](const control::ServiceInstance& instance) {
            rows.services.push_back({instance.name, instance.id, instance.host_id, instance.address,
                                     static_cast<std::int64_t>(instance.port),
                                     std::string(to_string(instance.status)), instance.is_available,
                                     instance.status_age_ms,
                                     static_cast<std::int64_t>(instance.weight),
                                     fmt::format("{}", fmt::join(instance.tags, ","))});
        });
    }
    if (tables.has(sql::Table::history)) {
        for (control::HistoryEntry& entry : status_.history({}).entries) {
            rows.history.push_back({entry.at_ms, kind_of(entry.event), to_string(entry.event),
                                    to_string(entry.severity), std::move(entry.host),
                                    std::move(entry.zone), std::move(entry.service),
                                    std::move(entry.name), std::move(entry.text),
                                    std::move(entry.reason), static_cast<std::int64_t>(entry.count),
                                    entry.last_at_ms});
        }
    }
    if (!tables.has(sql::Table::checks)) return;
    for (OwnService& own : list_own()) {
        own = control::without_secrets(std::move(own));
        for (const control::CheckView& view : own.checks) {
            rows.checks.push_back({own.spec.id, view.check.name, view.check.type,
                                   std::string(to_string(view.status)), view.output, view.age_ms});
        }
    }
}

}  // namespace grapevine::daemon
