#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/error.hpp"
#include "base/outbox.hpp"
#include "control/services.hpp"
#include "service/drains.hpp"
#include "service/health.hpp"
#include "service/notes.hpp"
#include "service/pending_writes.hpp"
#include "service/publication.hpp"
#include "service/stored.hpp"

namespace grapevine::service {

/// The instances of this host and their states. Each state has one owner, and ends with it:
///
///     state                     belongs to     stored  ends
///     taken out by an operator  the id         yes     see Drains
///     stopping                  one holder     by pid  with that holder or process
///     health that is reported   one owner      yes     with its last holder, or at its TTL
///     asked to end              one holder     no      when it is delivered
///     ended unexpectedly        the id         yes     at its return, removal or Health::kEndedMax
///
/// A *holder* is a connection that an application keeps open. Of several owners that report, the
/// newest counts. An instance is stopping when all its holders are.
///
/// A *program* is an instance that a process or a connection keeps alive.
///
/// A *check of the host* is registered, checked and stored like an instance, but only its note is
/// published. No instance has a better status than the worst of these checks.
///
/// Instances of files and of the API are stored alike. A write that fails is repeated until the
/// disk takes it. But a registration of the API is taken back if its write fails, unless its
/// registrant repeats it after a restart, as a session does. Such a one goes on without the disk.
/// Rights are not checked here. A machine (protocol/machine.hpp).
class LocalServices {
public:
    using HolderId = std::uint64_t;
    /// Names a `Store`.
    using StoreNumber = PendingWrites::Number;
    /// Programs register within a second after the daemon has started.
    static constexpr Duration kSuccessorTime = std::chrono::seconds(3);

    /// Write this, and pass the result to `stored`.
    struct Store {
        StoreNumber number = 0;
        storage::Batch batch;
    };
    /// Watch this process from now on, and no other for this id.
    struct Watch {
        std::string id;
        std::optional<Process> process;
        bool is_inherited = false;  ///< It ran when the last daemon ended.
    };
    struct Tell {
        HolderId holder = 0;
        control::HoldNews news = control::HoldNews::drain;
    };
    /// For the log. Without a status it was removed: it has ended, or a file needs its place.
    struct Judged {
        std::string id;
        std::optional<Status> status;
        bool is_displaced = false;
        std::string expired_from{};  ///< Its service, if a check has removed it.
    };
    using Action = std::variant<Store, Watch, Tell, Judged, Health::Run>;

    LocalServices(Instant now, ServiceStore store, const StoredServices& stored,
                  std::uint64_t seed);

    // -- Commands. They are on the disk when the returned `Store` is. A refusal changes nothing. --
    /// `wanted.spec` is complete (control::completed); its number is chosen here.
    Outcome<StoreNumber> put(Moment moment, Registration wanted);
    /// See control::Services::erase.
    Outcome<StoreNumber> erase(Moment moment, const std::string& id,
                               control::ServiceOwner owner = control::kUnknownOwner);
    /// Removes the instances of files, except those with these ids.
    void keep_files(Moment moment, const std::set<std::string>& ids);
    /// See control::Services::maintain.
    Outcome<StoreNumber> maintain(Moment moment, const std::string& id,
                                  const std::optional<control::Maintenance>& wanted);

    // -- Applications --
    Outcome<HolderId> hold(Moment moment, const std::string& id, control::ServiceOwner owner);
    /// after_stall: the application may have given up on a daemon that hung, and connect again.
    enum class Parting : std::uint8_t { plain, after_stall };
    void release(Moment moment, const std::string& id, HolderId holder,
                 Parting parting = Parting::plain);
    /// See control::Services::stop.
    Outcome<void> stop(Moment moment, const std::string& id,
                       control::ServiceOwner owner = control::kUnknownOwner);
    /// See control::Services::explain_end.
    Outcome<void> explain_end(const std::string& id, control::ServiceOwner owner,
                              const std::string& reason);
    Outcome<void> report(Moment moment, const std::string& id, const control::HealthReport& report);

    // -- Evidence; see `Health` --
    /// Nothing: the host could not run it.
    void ran(Moment moment, const Health::Run& run, std::optional<Health::Result> result);
    void process_ended(Moment moment, const std::string& id, std::string output);
    /// Its process ended while no daemon ran. If its port is open, a successor may have
    /// started. The instance then stays listed, as a last resort, until that one should have
    /// registered.
    enum class Port : std::uint8_t { closed, open };
    void process_missing(Moment moment, const std::string& id, Port port);
    /// A program listens at its address and port with TCP. If the instance has no check, it gets
    /// one that asks the kernel for that listener, until it is registered again. That check is
    /// stored, but is no part of the registration. Consul has no such rule for its instances.
    void listener_seen(Moment moment, const std::string& id);
    void run_checks(Moment moment, const std::string& id);
    void stored(Moment moment, StoreNumber number, bool is_written);
    /// The daemon ends. Stores the last reports, and ignores evidence from now on: connections end
    /// with the daemon, not with their applications.
    void freeze(Moment moment);

    void advance(Moment moment);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

    /// The instances that `put` would remove so that `wanted` fits the limits, or its refusal:
    /// those that ended first, and for a file also the newest of the API.
    [[nodiscard]] Outcome<std::vector<std::string>> room_for(const Registration& wanted) const;
    /// Null if this host has no such instance.
    [[nodiscard]] const Registration* find(const std::string& id) const;
    /// See control::Services::id_for_program.
    [[nodiscard]] std::string id_for_program(const control::ServiceSpec& spec) const;
    /// An instance was restored, and waits for the result of a check.
    [[nodiscard]] bool is_restoring() const;
    [[nodiscard]] bool is_living_program(const std::string& id) const;
    [[nodiscard]] Outcome<control::OwnService> view_of(Instant now, const std::string& id) const;
    [[nodiscard]] std::vector<control::OwnService> list(Instant now) const;
    void visit(const std::function<void(const control::ServiceSpec&)>& each) const {
        for (const auto& [id, instance] : instances_) each(instance.registration.spec);
    }
    [[nodiscard]] std::size_t size() const { return instances_.size(); }
    /// It is one of the first kServicesMax services that were registered since the start.
    [[nodiscard]] bool has_had(const std::string& name) const { return names_had_.contains(name); }
    [[nodiscard]] const Drains& drains() const { return drains_; }
    [[nodiscard]] const Health& health() const { return health_; }
    /// What this host must publish about each instance. Valid until the next input.
    [[nodiscard]] InstanceContents contents() const;
    [[nodiscard]] PublishedStatuses statuses() const;
    /// The instances and checks of the host that may need a note, which has no time and no text
    /// yet.
    [[nodiscard]] std::vector<std::pair<std::string, InstanceNote>> troubles(Instant now) const;
    /// See control::role_check_of.
    [[nodiscard]] bool is_standby(const std::string& id) const;
    /// The text for the note of such an instance, without secrets.
    [[nodiscard]] std::string reason_of(Instant now, const std::string& id) const;
    /// Rises whenever `contents`, `statuses` or `troubles` may have changed.
    [[nodiscard]] std::uint64_t version() const { return version_; }

private:
    struct Holder {
        control::ServiceOwner owner = control::kUnknownOwner;
        bool is_stopping = false;
        Instant ask_to_end_at = kNever;
        std::string why_ended{};
    };
    struct Instance {
        Registration registration;
        Bytes published{};
        std::map<HolderId, Holder> holders{};
        /// It began to stop while nobody held it. That ends with its registration or process.
        bool is_stopping = false;
        /// The last report of each owner that is known.
        std::map<control::ServiceOwner, control::HealthReport> reports{};
        std::map<std::string, Instant> report_stored_at{};  ///< By check.
        /// Registered it before the present process, and may outlive it. The newest is last.
        std::vector<Process> earlier{};
        Instant awaits_successor_until = kNever;
    };
    using Former = PendingWrites::Former;

    [[nodiscard]] Outcome<Instance*> known(const std::string& id);
    void add(Instant now, Registration registration, const std::vector<Health::Memory>& memories);
    void remove(const std::string& id);
    [[nodiscard]] Former former_of(const std::string& id) const;
    void bring_back(Instant now, Former former);
    void take_back(Instant now, PendingWrites::Undo undo);
    void tell(const Instance& instance, control::HoldNews news);
    [[nodiscard]] std::optional<std::string> predecessor_of(const Registration& wanted) const;
    [[nodiscard]] static bool is_stopping(const Instance& instance);
    [[nodiscard]] std::optional<Drain> drain_of(const Instance& instance) const;
    /// Its role check does not pass.
    [[nodiscard]] bool lacks_role(const std::string& id) const;
    [[nodiscard]] Status status_of(const std::string& id, const Instance& instance) const;
    /// The checks of the host, and the instances of which there may be more to say than that they
    /// pass. The ids are sorted.
    [[nodiscard]] std::vector<std::string> ids_in_doubt() const;
    /// The id of the one with the worst status; null if all pass.
    [[nodiscard]] const std::string* worst_host_check() const;
    /// Of one that is not available: only damping or timeouts keep it out.
    [[nodiscard]] bool may_work(const std::string& id) const;
    void renew_due();
    /// Ends an input: passes on what the checks say, and stores what has changed.
    StoreNumber finish(Moment moment, storage::Durability durability = storage::Durability::lazy);

    ServiceStore store_;
    Health health_;
    std::map<std::string, Instance> instances_;
    Drains drains_;
    PendingWrites writes_;
    std::uint32_t next_number_ = 1;
    std::set<std::string> names_had_;
    HolderId last_holder_ = 0;
    std::uint64_t version_ = 1;
    bool is_frozen_ = false;
    /// The earliest timer of the instances and their checks. Drivers ask for the deadline after
    /// every input of any machine, so each input of this one computes it once.
    Instant due_ = kNever;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
