// The inputs of the registry, and what is read from it. See keeper.hpp.

#include "keeper/keeper.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/format.h>
#include <utility>

#include "base/text.hpp"
#include "service/offer/off_hosts.hpp"

namespace grapevine::keeper {

using control::OwnService;

namespace {

/// The process that a check names in the place of the caller.
std::optional<std::int64_t> named_process(const control::ServiceSpec& spec) {
    const auto check =
        std::ranges::find(spec.checks, control::CheckType::process, &control::ServiceCheck::type);
    return check == spec.checks.end() ? std::nullopt : parse_number<std::int32_t>(check->target);
}

}  // namespace

Keeper::Keeper(Driver& driver, const Start& start)
    : driver_(driver),
      overlay_(start.overlay),
      registry_(moment(), overlay_, start.layout, start.stored, start.seed),
      readers_(
          driver_, registry_, [this] { advance(); }, start.reader_return_time,
          start.stored.readers),
      status_(
          driver_, overlay_, registry_, readers_, start.history, [this] { advance(); },
          [this] { waiting_.wake(std::string(control::kStatusChanges)); }) {}

Keeper::~Keeper() {
    lifetime_.end();
    waiting_.wake_all_now();
    const Refusal removed{Refusal::Code::unavailable, "the overlay has ended",
                          "ask again when it is running", "overlay"};
    for (const Command& command : commands_) command.reply(std::unexpected(removed));
    for (const Checking& checking : checking_) checking.reply(std::unexpected(removed));
}

// -- The overlay and the daemon --

void Keeper::start(MemberId self, bool has_seeds) {
    registry_.start(driver_.now(), self, has_seeds);
    advance();
}

void Keeper::stop(Refusal reason) {
    registry_.follower().stop(std::move(reason));
    advance();
}

void Keeper::announce_restart(service::Ending ending) {
    status_.close();
    readers_.close();
    std::vector<std::uint32_t> listening;
    for (const OwnService& own : list_own()) {
        const control::ServiceSpec& spec = own.spec;
        if (spec.port != 0 && (service::has_check_of_port(spec) ||
                               driver_.is_listening(address_of(spec), spec.port) == true))
            listening.push_back(registry_.local().find(spec.id)->number);
    }
    registry_.announce_restart(moment(), std::move(listening), ending);
    advance();
}

void Keeper::announce_leave() {
    registry_.announce_leave(moment());
    advance();
}

void Keeper::take_news(std::vector<control::LogItem>& items, bool is_whole) {
    const Instant now = driver_.now();
    const auto is_event = [](const control::LogItem& item) {
        return std::holds_alternative<control::LogItem::Event>(item.what);
    };
    for (const control::LogItem& item : items) {
        const auto* const event = std::get_if<control::LogItem::Event>(&item.what);
        if (event == nullptr) continue;
        event->entries.for_each([&](const BatchEntry& entry) { status_.note(*event, entry); });
    }
    // Most news are events, and they must not pay for the services.
    if (is_whole && std::ranges::all_of(items, is_event)) return;
    registry_.follower().take_news(now, items);
    if (!is_whole) registry_.follower().read_again();
    advance();
}

void Keeper::set_files(const std::vector<control::ServiceSpec>& specs,
                       service::Registry::Files files) {
    for (const auto& [id, refusal] : registry_.set_files(moment(), specs, files))
        driver_.log(control::Severity::error, "services",
                    fmt::format("'{}' is not registered: {}", id, describe(refusal)));
    advance();
}

void Keeper::tick(const Surroundings& surroundings) {
    if (driver_.now() - std::exchange(ticked_at_, driver_.now()) > status::Watch::kStallMin)
        woke_at_ = driver_.now();
    service::Selector& selector = registry_.selector();
    selector.configure(surroundings.zone_label, surroundings.policy);
    selector.set_reserve_time(surroundings.reserve_time);
    registry_.follower().set_expects_others(
        std::ranges::any_of(surroundings.conditions, [&](const control::Condition& each) {
            return each.overlay == overlay_ &&
                   (each.kind == control::ConditionKind::members_missing ||
                    each.kind == control::ConditionKind::seeds_command_failing);
        }));
    registry_.set_ephemeral(surroundings.is_ephemeral);
    readers_.save();
    for (const std::string& name : selector.names()) {
        // A request that waits for any change, such as Consul's health/state, reads them all.
        const bool is_awaited =
            waiting_.has(name) || (waiting_.has({}) && selector.is_probing(name));
        if (is_awaited) (void)selector.read(driver_.now(), name);
    }
    ask_unwatched_ports();
    for (const Endpoint& address : off_hosts_to_greet(driver_.now(), catalogue(), selector))
        driver_.contact(address);
    // First, so that the status has the choices of this moment.
    advance();
    readers_.slow_probes().set_enabled(surroundings.has_slow_probe &&
                                       surroundings.reserve_time != Duration::zero() &&
                                       !registry_.follower().obstacle());
    run_slow_probes();
    look_at_own_ports();
    readers_.tick(status_.absent(), [this](const std::string& name) { return waiting_.has(name); });
    status_.tick(surroundings);
    advance();
}

bool Keeper::has_just_woken() const {
    // What has happened meanwhile is read in the first turns of the loop, before or after the tick.
    constexpr Duration kBacklogTime = std::chrono::milliseconds(500);
    const Instant now = driver_.now();
    return now - ticked_at_ > status::Watch::kStallMin || now < woke_at_ + kBacklogTime;
}

void Keeper::check_invariants() const {
    registry_.check_invariants();
    readers_.check_invariants();
    status_.check_invariants();
    for (const auto& [number, holder] : holders_) assert(!holder.expired());
}

std::map<std::string, Instant> Keeper::last_reads() {
    return readers_.book().last_reads(
        driver_.now(), [this](const std::string& name) { return waiting_.has(name); });
}

/// Readers of whole lists ask for no choice, but must learn of a host that was shut down too.
void Keeper::ask_unwatched_ports() {
    const Instant now = driver_.now();
    if (catalogue().deadline() > now + service::kRestartGrace) return;
    for (const auto& [name, read_at] : last_reads()) {
        const auto is_unwatched = [](const auto& row) { return row->instance.is_unwatched; };
        if (std::ranges::any_of(catalogue().find(name)->rows(), is_unwatched))
            (void)registry_.selector().read(now, name);
    }
}

void Keeper::take_paths(const service::PathReport& report) {
    registry_.selector().take_paths(driver_.now(), report);
    advance();
}

// -- Requests about the instances of this host --

Refusal Keeper::with_hint(Refusal refusal, const std::string& id) const {
    if (registry_.local().find(id) != nullptr) return refusal;
    for (const auto& [host_id, host] : catalogue().host_table().records()) {
        const auto found = host.instances.find(id);
        if (found == host.instances.end() || found->second.is_hidden || host_id == registry_.self())
            continue;
        refusal.cure = fmt::format("'{}' has it: ask there", host.visible.description.name);
        break;
    }
    return refusal;
}

Outcome<OwnService> Keeper::find_own(const std::string& id) const {
    return registry_.local().view_of(driver_.now(), id);
}

std::optional<std::string> Keeper::host_drain() const {
    const auto& drain = registry_.local().drains().of_host();
    return drain ? std::optional(drain->reason) : std::nullopt;
}

std::vector<std::string> Keeper::ids_of(const std::string& id) const {
    std::vector<std::string> ids = registry_.local().drains().ids_of(id);
    if (ids.empty()) ids.push_back(id);
    return ids;
}

Outcome<void> Keeper::permit_put(const control::ServiceSpec& spec,
                                 const control::Registrar& by) const {
    const control::OwnRole& own = registry_.follower().own_role();
    if (own.refusal) return std::unexpected(*own.refusal);
    const control::Role* const role = own.binding();
    if (role != nullptr && !spec.is_host_check) GV_TRY_VOID(role->check_service(spec.name));
    if (by.process && named_process(spec) && !driver_.shares_process_ids(*by.process)) {
        return refuse(Refusal::Code::invalid,
                      "the caller is in another pid namespace than the daemon, so that id means "
                      "another process here",
                      "start the program with 'grapevine service run', or check its port instead",
                      "checks");
    }
    return check_rights(registry_.local(), spec, by, driver_.check_scope());
}

void Keeper::put(control::ServiceSpec spec, const control::Registrar& by, Reply<OwnService> reply) {
    const std::string id = spec.id.empty() ? spec.name : spec.id;
    const auto storing = [&]() -> Outcome<StoreNumber> {
        service::Registration wanted{.spec = GV_TRY(control::completed(std::move(spec)))};
        wanted.by = by.applicant;
        wanted.is_repeated = by.repeats;
        GV_TRY_VOID(permit_put(wanted.spec, by));
        if (by.process) {
            wanted.process =
                driver_.identify_process(named_process(wanted.spec).value_or(*by.process));
        }
        return registry_.local().put(moment(), std::move(wanted));
    }();
    if (!storing) return reply(std::unexpected(storing.error()));
    // It is published while the disk writes, and only the answer waits for both.
    commands_.push_back({.storing = *storing,
                         .version = registry_.local().version(),
                         .reply =
                             [this, id, reply = std::move(reply)](const Outcome<void>& done) {
                                 reply(done ? find_own(id) : std::unexpected(done.error()));
                             },
                         .needs_disk = registry_.local().find(id)->needs_disk()});
    advance();
}

Outcome<void> Keeper::check_put(const control::ServiceSpec& spec,
                                const control::Registrar& by) const {
    const service::Registration wanted{.spec = GV_TRY(control::completed(spec))};
    GV_TRY_VOID(permit_put(wanted.spec, by));
    GV_TRY_VOID(registry_.local().room_for(wanted));
    return {};
}

void Keeper::erase(const std::string& id, control::ServiceOwner owner, Reply<void> reply) {
    const auto storing = registry_.local().erase(moment(), id, owner);
    if (!storing) return reply(std::unexpected(with_hint(storing.error(), id)));
    commands_.push_back({*storing, registry_.local().version(), std::move(reply)});
    advance();
}

void Keeper::stop(const std::string& id, control::ServiceOwner owner, Reply<void> reply) {
    const auto stopped = registry_.local().stop(moment(), id, owner);
    if (!stopped) return reply(std::unexpected(with_hint(stopped.error(), id)));
    advance();
    // The caller reads the list next, to see whether another instance is left. The stop holds even
    // if it cannot be stored or published.
    commands_.push_back({last_storing_, registry_.local().version(),
                         [reply = std::move(reply)](const Outcome<void>&) { reply({}); }});
    advance();
}

void Keeper::maintain(const std::string& id, std::optional<control::Maintenance> wanted,
                      Reply<void> reply) {
    const auto storing = registry_.local().maintain(moment(), id, wanted);
    if (!storing) return reply(std::unexpected(with_hint(storing.error(), id)));
    const auto explain = [reply = std::move(reply)](Outcome<void> done) {
        if (!done) done.error().message += "; it is in effect, but may not outlast the daemon";
        reply(done);
    };
    commands_.push_back({*storing, 0, explain, !wanted});
    advance();
}

Outcome<OwnService> Keeper::report(const std::string& id, const control::HealthReport& report) {
    const auto reported = registry_.local().report(moment(), id, report);
    if (!reported) return std::unexpected(with_hint(reported.error(), id));
    advance();
    return find_own(id);
}

void Keeper::when_stored(std::function<void()> then) {
    if (!last_storing_) return then();
    commands_.push_back(
        {last_storing_, 0, [then = std::move(then)](const Outcome<void>&) { then(); }});
}

Outcome<std::shared_ptr<void>> Keeper::hold(const std::string& id, control::ServiceOwner owner,
                                            TellHolder tell) {
    const auto holder = registry_.local().hold(moment(), id, owner);
    if (!holder) return std::unexpected(with_hint(holder.error(), id));
    const auto release = lifetime_.guard([this, id, holder = *holder] {
        holders_.erase(holder);
        using enum service::LocalServices::Parting;
        registry_.local().release(moment(), id, holder, has_just_woken() ? after_stall : plain);
        advance();
    });
    std::shared_ptr<TellHolder> handle(new TellHolder(std::move(tell)),
                                       [release](TellHolder* ended) {
                                           const std::unique_ptr<TellHolder> owned(ended);
                                           release();
                                       });
    holders_[*holder] = handle;
    advance();
    return handle;
}

void Keeper::check_now(const std::string& id, Reply<OwnService> reply) {
    if (const auto found = find_own(id); !found)
        return reply(std::unexpected(with_hint(found.error(), id)));
    checking_.push_back({id, driver_.now(), std::move(reply)});
    registry_.local().run_checks(moment(), id);
    advance();
}

// -- Reading --

std::shared_ptr<const control::Outlook> Keeper::outlook(const std::string& name) {
    auto outlook = registry_.selector().read(driver_.now(), name);
    // Not at once: readers call this from within `advance`.
    if (registry_.selector().has_news()) driver_.wake_at(driver_.now());
    return outlook;
}

void Keeper::add_counters(std::vector<std::pair<std::string, std::uint64_t>>& counters) const {
    const service::Publisher::Counters& publisher = registry_.publisher().counters();
    counters.emplace_back("service_instances", catalogue().size());
    counters.emplace_back("service_instances_own", registry_.local().size());
    counters.emplace_back("service_checks_total", checks_);
    counters.emplace_back("service_checks_failed_total", checks_failed_);
    counters.emplace_back("service_publications_total", publisher.publications);
    counters.emplace_back("service_repairs_total", publisher.repairs);
    counters.emplace_back("service_catalogue_repairs_total", registry_.follower().repairs());
    counters.emplace_back("service_failovers_total", registry_.selector().failovers_begun());
    counters.emplace_back("service_port_probes_total", registry_.selector().probes_begun());
    counters.emplace_back("service_slow_probes_total", readers_.slow_probes().begun());
    counters.emplace_back("paths_silent", registry_.selector().silent_hosts());
    counters.emplace_back("history_entries", status_.stored().size());
    counters.emplace_back("history_bytes", status_.stored().bytes());
}

}  // namespace grapevine::keeper
