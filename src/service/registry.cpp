#include "service/registry.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>
#include <set>
#include <utility>

#include "control/check_secrets.hpp"
#include "control/reported_conditions.hpp"
#include "service/manifest.hpp"

namespace grapevine::service {
namespace {

bool has_unfollowed_container(const LocalServices& local, Instant now) {
    // The clock starts with the daemon, and nobody could renew a lease before that.
    if (now < Instant(control::kContainerSilenceMax)) return false;
    return std::ranges::any_of(local.list(now), [&](const control::OwnService& own) {
        const auto& checks = own.spec.checks;
        const auto lease =
            std::ranges::find(checks, control::kContainerLease, &control::ServiceCheck::name);
        if (lease == checks.end()) return false;
        const Instant expires_at = local.health()
                                       .memories_of(own.spec.id)
                                       .at(static_cast<std::size_t>(lease - checks.begin()))
                                       .expires_at;
        return expires_at == kNever || now >= expires_at -
                                                  std::chrono::milliseconds(lease->ttl_ms) +
                                                  control::kContainerSilenceMax;
    });
}

void add_forbidden(const OwnRole& own, const std::string& overlay, const control::ServiceSpec& spec,
                   std::vector<control::Condition>& found) {
    if (!own.role || own.mode == control::AdmissionMode::off || spec.is_host_check) return;
    const auto permitted = own.role->check_service(spec.name);
    if (permitted) return;
    found.push_back(
        {control::ConditionKind::service_forbidden,
         {overlay, spec.id},
         permitted.error().message +
             (own.binding() != nullptr ? ", so it is in no list" : " once admission is enforced"),
         permitted.error().cure});
}

/// Adds the instances in which `own` and the map differ, each to the side that has it.
void add_differing(const InstanceContents& own, MemberId self, const HostRecord& record,
                   Entries& wanted, Entries& published) {
    const auto add = [self](Entries& entries, std::string_view id, ByteView content) {
        entries[{self, EntryKind::instance, std::string(id)}].assign(content.begin(),
                                                                     content.end());
    };
    auto next = own.begin();
    for (const auto& [id, instance] : record.instances) {
        for (; next != own.end() && next->first < id; ++next)
            add(wanted, next->first, next->second);
        if (next != own.end() && next->first == id) {
            const ByteView content = (next++)->second;
            if (as_text(content) == as_text(instance.held.content)) continue;
            add(wanted, id, content);
        }
        add(published, id, instance.held.content);
    }
    for (; next != own.end(); ++next) add(wanted, next->first, next->second);
}

}  // namespace

Registry::Registry(Moment moment, std::string overlay, const ServiceStore& store,
                   const StoredServices& stored, std::uint64_t seed)
    : overlay_(std::move(overlay)),
      store_(store),
      damaged_(stored.damaged),
      surplus_(stored.surplus),
      local_(moment.now, store, stored, seed),
      time_(moment),
      notes_(local_, time_, seed + 1),
      catalogue_(moment.wall, stored.hosts) {
    for (const auto& [id, instance] : stored.instances) {
        if (instance.registration && instance.registration->is_file) unclaimed_.insert(id);
        loaded_.insert(id);
    }
}

void Registry::start(Instant now, MemberId self, bool has_seeds) {
    if (std::exchange(self_, self) != self) unregistered_.clear();
    // The overlay may have ended before it answered the last write.
    if (std::exchange(has_left_, false)) publisher_.written(now, {});
    // First, because it knows the members of an earlier run by the identity that we had then.
    follower_.start(now, has_seeds);
    catalogue_.set_self(self);
    selector_.start();
    published_at_start_ = publisher_.counters().publications;
}

void Registry::announce_restart(Moment moment, std::vector<std::uint32_t> listening,
                                Ending ending) {
    if (std::exchange(is_restarting_, true)) return;
    listening_ = std::move(listening);
    ending_ = ending;
    local_.freeze(moment);
    // The overlay ends before a write that is under way can be answered. Writes keep their order.
    publisher_.written(moment.now, {});
    save_hosts(moment);
}

void Registry::announce_leave(Moment moment) {
    if (is_restarting_ || std::exchange(has_left_, true)) return;
    publisher_.written(moment.now, {});
}

std::vector<std::pair<std::string, Refusal>> Registry::set_files(
    Moment moment, const std::vector<control::ServiceSpec>& specs, Files files) {
    std::vector<std::pair<std::string, Refusal>> refused;
    std::set<std::string> ids;
    for (const control::ServiceSpec& spec : specs)
        ids.insert(spec.id.empty() ? spec.name : spec.id);
    std::erase_if(unclaimed_,
                  [&](const std::string& id) { return files == Files::all || ids.contains(id); });
    ids.insert(unclaimed_.begin(), unclaimed_.end());
    local_.keep_files(moment, ids);
    for (const control::ServiceSpec& spec : specs) {
        const auto put = [&]() -> Outcome<LocalServices::StoreNumber> {
            if (std::ranges::count(spec.checks, control::CheckType::process,
                                   &control::ServiceCheck::type) > 0) {
                return refuse(Refusal::Code::forbidden,
                              "a file cannot name the process of a service",
                              "use another check, or 'grapevine service run'", "checks");
            }
            return local_.put(moment, {.spec = GV_TRY(control::completed(spec)), .is_file = true});
        }();
        if (!put) refused.emplace_back(spec.id.empty() ? spec.name : spec.id, put.error());
    }
    return refused;
}

void Registry::advance(Moment moment) {
    if (moment.now >= local_.deadline()) local_.advance(moment);
    std::erase_if(damaged_, [&](const std::string& id) { return local_.find(id) != nullptr; });
    std::erase_if(surplus_, [&](const std::string& id) { return local_.find(id) != nullptr; });
    follower_.advance(moment.now);
    // What was published before the other members were known has reached only some of them. The
    // rest would list a program that ended during our restart until their next comparison of the
    // map.
    if (published_at_start_ && follower_.is_current()) {
        if (publisher_.counters().publications > *published_at_start_) publisher_.repeat();
        published_at_start_.reset();
    }
    addresses_.advance(moment.now);
    selector_.advance(moment.now);
    time_.follow(moment);
    if (follower_.is_loaded() && !fed_.is_loaded) {
        const HostTable& table = catalogue_.host_table();
        const Entries published = table.own_entries();
        notes_.adopt(moment.now, published);
        for (const auto& [name, content] : published) loaded_.insert(name.id);
        if (const auto own = table.records().find(self_); own != table.records().end()) {
            for (const auto& [id, instance] : own->second.instances) loaded_.insert(id);
        }
        // A server may have ended or recovered while the daemon was away, or since a backup of the
        // state folder. Only now is its address known.
        for (const control::OwnService& own : local_.list(moment.now))
            local_.run_checks(moment, own.spec.id);
    }
    notes_.advance(moment.now);
    find_unregistered(moment.now);
    feed_publisher();
    publisher_.advance(moment.now);
    if (moment.now >= save_at_ || is_restarting_) save_hosts(moment);
    if (save_at_ == kNever && catalogue_.has_unsaved()) save_at_ = moment.now + kSavePause;
}

/// The members notice an old state folder only if its daemon meets them before it has changed its
/// own record. Its lost services show it in any case.
void Registry::find_unregistered(Instant now) {
    // As long as for the condition that the members raise.
    constexpr Duration kLife = std::chrono::hours(1);
    std::erase_if(unregistered_, [&](const auto& each) {
        return local_.find(each.first) != nullptr || now >= each.second + kLife;
    });
    if (!fed_.is_loaded || fed_.own_entries == catalogue_.own_version()) return;
    const auto own = catalogue_.host_table().records().find(self_);
    if (own == catalogue_.host_table().records().end()) return;
    for (const auto& [id, instance] : own->second.instances) {
        const bool is_older_than_daemon = instance.held.written < Instant();
        if (is_older_than_daemon && !loaded_.contains(id) && local_.find(id) == nullptr &&
            unregistered_.size() < kServicesMax)
            unregistered_.try_emplace(id, now);
    }
}

void Registry::feed_publisher() {
    // Members that meet agree fastest on their map if they have not written to it alone.
    const HostTable& table = catalogue_.host_table();
    const auto own = table.records().find(self_);
    const bool has_joined =
        (own != table.records().end() && own->second.described) ||
        (follower_.is_loaded() && !follower_.is_partial() && table.has_company());
    const bool should_return = was_in_use_ && is_restarting_ && !has_left_ && !is_ephemeral_;
    has_services_ = has_services_ || should_return || (is_ephemeral_ && has_joined) ||
                    local_.size() > 0 || catalogue_.size() > 0;
    if (!reads_ && follower_.is_loaded()) reads_ = catalogue_.own_reads();
    const Versions present{local_.version(),
                           notes_.version(),
                           catalogue_.own_version(),
                           follower_.is_loaded(),
                           is_restarting_,
                           has_left_,
                           is_ephemeral_,
                           has_services_ ? reads_ : std::nullopt,
                           has_joined,
                           follower_.role_version(),
                           tcp_version_};
    if (std::exchange(fed_, present) == present) return;
    const HostDescription* const description = catalogue_.own_description();
    if (!present.is_loaded || description == nullptr) return publisher_.see(std::nullopt);
    InstanceContents instances = local_.contents();
    // They stay registered, so a wider role needs no new registration.
    if (const control::Role* const role = follower_.own_role().binding()) {
        std::erase_if(instances, [&](const auto& each) {
            return !role->permits_service(local_.find(std::string(each.first))->spec.name);
        });
    }
    const auto digest =
        instances.empty() ? std::nullopt : std::optional(digest_of_instances(instances));
    const auto manifest = instances.size() < kManifestInstancesMin ? std::nullopt : digest;
    EncodedEntries encoded;
    const bool is_missed = is_in_use() || should_return;
    // The description also says that this host is expected, to those that start after its death.
    if (is_missed || ((has_joined || has_services_) && !has_left_ && !is_restarting_))
        encoded[{self_, EntryKind::host}] = encode(*description, manifest);
    notes_.add_entries(self_, encoded);
    if (has_services_) {
        PublishedStatuses statuses = local_.statuses();
        statuses.reads = reads_;
        statuses.is_ephemeral = is_ephemeral_;
        statuses.has_left = has_left_ && is_missed;
        statuses.is_restarting = is_restarting_ && is_missed;
        statuses.is_shutting_down = statuses.is_restarting && ending_ == Ending::machine;
        statuses.listening = listening_;
        statuses.tcp = tcp_;
        encoded[{self_, EntryKind::statuses}] = encode(statuses);
    }
    Entries wanted;
    Entries published = table.own_entries();
    add_differing(instances, self_, own->second, wanted, published);
    unencoded_.reset();
    for (auto& [name, content] : encoded) {
        if (content) {
            wanted.emplace(name, *std::move(content));
            continue;
        }
        unencoded_ = content.error();
        // Without the entry, other hosts would conclude that there is nothing to report.
        if (const auto last = published.find(name); last != published.end()) wanted.insert(*last);
    }
    publisher_.want(std::move(wanted), digest, present.local);
    publisher_.see(std::move(published));
}

void Registry::save_hosts(Moment moment) {
    // So many take a millisecond. Others follow after a pause in which the thread serves requests.
    constexpr std::size_t kHostsAtOnce = 200;
    constexpr Duration kPause = std::chrono::milliseconds(20);
    for (const auto& [id, host] : catalogue_.take_unsaved(is_restarting_ ? SIZE_MAX : kHostsAtOnce))
        store_.save(moment, id, host, to_remember_);
    save_at_ = catalogue_.has_unsaved() ? moment.now + kPause : kNever;
}

Instant Registry::deadline() const {
    return std::min({local_.deadline(), follower_.deadline(), publisher_.deadline(),
                     notes_.deadline(), selector_.deadline(), addresses_.deadline(), save_at_});
}

std::optional<Registry::Action> Registry::poll() {
    const auto widen = [](auto action) {
        return std::visit([](auto& one) { return Action(std::move(one)); }, action);
    };
    // First what other hosts wait for.
    if (auto write = publisher_.poll()) return *std::move(write);
    if (auto action = local_.poll()) return widen(*std::move(action));
    if (auto action = catalogue_.poll()) return widen(*std::move(action));
    if (auto action = follower_.poll()) return widen(*std::move(action));
    if (auto action = selector_.poll()) return widen(*std::move(action));
    if (auto wanted = addresses_.poll()) return *std::move(wanted);
    if (!to_remember_.writes.empty()) return Remember{std::exchange(to_remember_, {})};
    return std::nullopt;
}

std::optional<Outcome<void>> Registry::publication_of(std::uint64_t version) const {
    if (publisher_.published_version() >= version) return Outcome<void>();
    const auto& refusal = follower_.obstacle() ? follower_.obstacle() : publisher_.failure();
    if (refusal && (follower_.obstacle() || !publisher_.is_writing()))
        return Outcome<void>(std::unexpected(*refusal));
    return std::nullopt;
}

void Registry::add_conditions(Instant now, std::vector<control::Condition>& found) const {
    if (const auto& drain = local_.drains().of_host()) {
        found.push_back({control::ConditionKind::host_in_maintenance,
                         {overlay_},
                         "an operator has taken all services of this host out: " + drain->reason,
                         "grapevine service restore"});
    }
    if (const auto& failure = publisher_.failure(); failure && follower_.is_loaded()) {
        found.push_back(
            {control::ConditionKind::services_unpublished,
             {overlay_},
             "other hosts do not see the services of this host as they are: " + failure->message,
             failure->cure});
    } else if (unencoded_) {
        found.push_back({control::ConditionKind::services_unpublished,
                         {overlay_},
                         "other hosts see an earlier state of this host: " + describe(*unencoded_),
                         "shorten or remove what is named here"});
    }
    if (has_unfollowed_container(local_, now)) {
        found.push_back(
            {control::ConditionKind::container_engine_failing,
             {overlay_},
             "'grapevine containers' is not running, so the lists do not follow the containers",
             "run 'systemctl start grapevine-containers', or deregister its instances"});
    }
    for (const auto& [name, policy] : selector_.unmatched()) {
        found.push_back({control::ConditionKind::policy_unmatched,
                         {overlay_, name},
                         fmt::format("lookups are empty, because no instance fits the policy {}",
                                     to_string(policy)),
                         "correct its zones or tags; see: grapevine service show " + name});
    }
    for (const std::string& name : selector_.reserves_in_use(now)) {
        found.push_back(
            {control::ConditionKind::reserve_in_use,
             {overlay_, name},
             "its requests go to instances whose daemon is silent",
             "repair those daemons or their gossip; see: grapevine service show " + name});
    }
    for (const MemberId id : selector_.misaddressed()) {
        const auto host = catalogue_.host(id);
        if (!host || host->addresses.empty()) continue;
        found.push_back({control::ConditionKind::address_unreachable,
                         {overlay_, host->name},
                         fmt::format("its daemon answers from another address than {}, and its "
                                     "instances cannot be reached there",
                                     ip_to_string(host->addresses.front())),
                         "set 'advertise' on that host to an address that the others reach"});
    }
    for (const auto& [name, dispute] : selector_.disputes(now)) {
        found.push_back(
            {control::ConditionKind::policy_disputed,
             {overlay_, name},
             fmt::format("an instance of this host has the policy {}, and one on {} has {}",
                         dispute.own_policy, dispute.other_host, dispute.other_policy),
             "register all instances with the same policy; see: grapevine service show " + name});
    }
    const HostDescription* const self = catalogue_.own_description();
    if (const auto other = catalogue_.host_table().own_namesake(now);
        other && self != nullptr && follower_.is_settled()) {
        found.push_back({control::ConditionKind::name_shared,
                         {overlay_, self->name},
                         fmt::format("another living host has this name, so it does not resolve; "
                                     "DNS knows the two as {} and {}",
                                     catalogue_.host(self_).value().name, other->name),
                         "give one of them another 'name', and restart its daemon"});
    }
    const bool is_restore_known = std::ranges::any_of(found, [&](const control::Condition& each) {
        return each.kind == control::ConditionKind::state_restored && each.overlay == overlay_;
    });
    if (!unregistered_.empty() && !is_restore_known) {
        found.push_back({control::ConditionKind::state_restored,
                         {overlay_},
                         fmt::format("other members had services of this host that its state "
                                     "folder lacks, so that is an old copy; lost are: {}",
                                     fmt::join(unregistered_ | std::views::keys, ", ")),
                         "register them again, and repeat other changes that came after the copy"});
    }
    for (const std::string& id : damaged_) {
        found.push_back({control::ConditionKind::service_damaged,
                         {overlay_, id},
                         "what was stored about this service is damaged, so it is not registered",
                         "register it again; deregister it then if it is no longer needed"});
    }
    for (const std::string& id : surplus_) {
        found.push_back(
            {control::ConditionKind::service_damaged,
             {overlay_, id},
             fmt::format("more than {} services are stored, so this one is not registered",
                         kServicesMax),
             "deregister others, then register it again or restart the daemon"});
    }
    for (control::OwnService& own : local_.list(now)) {
        add_forbidden(follower_.own_role(), overlay_, own.spec, found);
        if (own.status != Status::critical && own.status != Status::flapping) continue;
        if (local_.is_standby(own.spec.id)) continue;
        own = control::without_secrets(std::move(own));
        std::string text =
            fmt::format("the {} is {}", own.spec.is_host_check ? "check of the host" : "service",
                        to_string(own.status));
        if (!own.reason.empty()) text = own.reason;
        const auto check =
            std::ranges::find(own.checks, Status::critical, &control::CheckView::status);
        if (check != own.checks.end())
            text += fmt::format(": {}", check->output.substr(0, check->output.find('\n')));
        found.push_back({own.spec.is_host_check ? control::ConditionKind::host_check_failing
                                                : control::ConditionKind::service_failing,
                         {overlay_, own.spec.id},
                         std::move(text),
                         fmt::format("grapevine service check {}", own.spec.id)});
    }
}

}  // namespace grapevine::service
