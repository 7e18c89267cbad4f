#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.hpp"
#include "control/conditions.hpp"
#include "keeper/driver.hpp"
#include "keeper/list_readers.hpp"
#include "keeper/lookup.hpp"
#include "keeper/readers.hpp"
#include "keeper/reporter.hpp"
#include "keeper/rights.hpp"
#include "service/own_ports.hpp"
#include "service/registry.hpp"

namespace grapevine::keeper {

/// The one machine for the services of an overlay on this host: registrations, checks, lists, the
/// choice of instances, readers, drains and status. The daemon and the simulator run it.
///
/// Its inputs are the requests of control::Services, the calls below, and the callbacks that it
/// gives its Driver. It has no other way to the outside, so the same inputs at the same times give
/// the same results.
class Keeper final : public control::Services {
public:
    struct Start {
        std::string overlay;
        service::ServiceStore layout;
        service::StoredServices stored;
        std::vector<storage::Entry> history;
        std::uint64_t seed = 0;
        Duration reader_return_time = service::ReaderBook::kReturnTime;
    };

    /// `driver` outlives it.
    Keeper(Driver& driver, const Start& start);
    /// Refuses the requests that still wait.
    ~Keeper() override;

    // -- See service::Registry and service::Follower --
    void start(MemberId self, bool has_seeds);
    void stop(Refusal reason);
    void note_recent_use() { registry_.note_recent_use(); }
    void announce_restart(service::Ending ending = service::Ending::daemon);
    void announce_leave();
    /// Takes the entries of services out of `items`, which are news of the overlay. `is_whole`:
    /// none were lost after them.
    void take_news(std::vector<control::LogItem>& items, bool is_whole);
    void set_files(const std::vector<control::ServiceSpec>& specs, service::Registry::Files files);
    /// Once a second, and when the overlay starts, fails or gets other settings.
    void tick(const Surroundings& surroundings);
    void take_paths(const service::PathReport& report);
    /// Ends every input: performs the actions of the parts, and answers what is done.
    void advance();

    // -- control::Services --
    [[nodiscard]] std::vector<control::ServiceSummary> list() const override {
        return catalogue().list();
    }
    [[nodiscard]] control::ServiceView find(const std::string& name) const override {
        return {.list = catalogue().find(name), .now = driver_.now()};
    }
    [[nodiscard]] std::shared_ptr<const control::Outlook> outlook(const std::string& name) override;
    [[nodiscard]] std::shared_ptr<void> on_change(const std::string& name,
                                                  std::function<void()> wake) override {
        return waiting_.add(name, std::move(wake));
    }
    [[nodiscard]] const control::ServiceLookup& lookup() const override { return lookup_; }
    [[nodiscard]] Readers& readers() override { return readers_; }
    [[nodiscard]] Reporter& status() override { return status_; }
    [[nodiscard]] control::OwnRole own_role() const override {
        return registry_.follower().own_role();
    }
    [[nodiscard]] std::vector<control::OwnService> list_own() const override {
        return registry_.local().list(driver_.now());
    }
    void visit_own(const std::function<void(const control::ServiceSpec&)>& visit) const override {
        registry_.local().visit(visit);
    }
    [[nodiscard]] Outcome<control::OwnService> find_own(const std::string& id) const override;
    [[nodiscard]] Refusal with_hint(Refusal refusal, const std::string& id) const override;
    [[nodiscard]] std::optional<std::string> host_drain() const override;
    [[nodiscard]] std::vector<std::string> ids_of(const std::string& id) const override;
    [[nodiscard]] std::string id_for_program(const control::ServiceSpec& spec) const override {
        return registry_.local().id_for_program(spec);
    }
    [[nodiscard]] Outcome<void> permit(const std::string& id, const control::Registrar& by,
                                       control::ServiceAct act) const override {
        return check_rights(registry_.local(), id, by, act);
    }
    void put(control::ServiceSpec spec, const control::Registrar& by,
             Reply<control::OwnService> reply) override;
    [[nodiscard]] Outcome<void> check_put(const control::ServiceSpec& spec,
                                          const control::Registrar& by) const override;
    void erase(const std::string& id, control::ServiceOwner owner, Reply<void> reply) override;
    void stop(const std::string& id, control::ServiceOwner owner, Reply<void> reply) override;
    Outcome<void> explain_end(const std::string& id, control::ServiceOwner owner,
                              const std::string& reason) override {
        return registry_.local().explain_end(id, owner, reason);
    }
    Outcome<control::OwnService> report(const std::string& id,
                                        const control::HealthReport& report) override;
    void when_stored(std::function<void()> then) override;
    [[nodiscard]] Outcome<std::shared_ptr<void>> hold(const std::string& id,
                                                      control::ServiceOwner owner,
                                                      TellHolder tell) override;
    void check_now(const std::string& id, Reply<control::OwnService> reply) override;
    void maintain(const std::string& id, std::optional<control::Maintenance> wanted,
                  Reply<void> reply) override;

    void add_conditions(std::vector<control::Condition>& found) const {
        registry_.add_conditions(driver_.now(), found);
        status_.add_conditions(found);
        readers_.add_conditions(overlay_, found);
        own_ports_.add_conditions(overlay_, found);
    }
    void add_counters(std::vector<std::pair<std::string, std::uint64_t>>& counters) const;
    /// For reports, and for the checkers of the simulator.
    [[nodiscard]] const service::Registry& registry() const { return registry_; }
    [[nodiscard]] const status::Watch& status_watch() const { return status_.watch(); }
    void check_invariants() const;

private:
    using StoreNumber = service::LocalServices::StoreNumber;
    /// A command that is answered when it is on the disk and, with a version, in the map.
    struct Command {
        std::optional<StoreNumber> storing;
        std::uint64_t version = 0;
        Reply<void> reply;
        bool is_restore = false;  ///< It also waits for the checks of restored instances.
        bool needs_disk = true;   ///< Otherwise it succeeds although its write has failed.
    };
    /// A request that waits for the results of checks.
    struct Checking {
        std::string id;
        Instant since{};
        Reply<control::OwnService> reply;
    };

    [[nodiscard]] const service::Catalogue& catalogue() const { return registry_.catalogue(); }
    [[nodiscard]] service::Moment moment() const { return driver_.moment(); }
    [[nodiscard]] Outcome<void> permit_put(const control::ServiceSpec& spec,
                                           const control::Registrar& by) const;
    void perform(service::Registry::Action action);
    void store(const service::LocalServices::Store& store);
    void watch(const service::LocalServices::Watch& watch);
    void run_check(const service::Health::Run& run);
    void probe(const service::Probes::Ask& ask);
    void run_slow_probes();
    void look_at_own_ports();
    /// One run of the check of an instance that has none; see LocalServices::listener_seen.
    [[nodiscard]] std::optional<service::Health::Result> look_at_listener(
        const control::ServiceSpec& spec) const;
    [[nodiscard]] std::string address_of(const control::ServiceSpec& spec) const;
    void log(const service::LocalServices::Judged& judged);
    [[nodiscard]] std::map<std::string, Instant> last_reads();
    void ask_unwatched_ports();
    /// It has hung until a moment ago. Programs may have given up on it, or restarted unseen.
    [[nodiscard]] bool has_just_woken() const;
    void answer_waiting();

    Driver& driver_;
    std::string overlay_;
    service::Registry registry_;
    Lookup lookup_{registry_};
    ListReaders waiting_{[this](Driver::Task task) { driver_.defer(std::move(task)); }};
    std::uint64_t woken_index_ = 0;  ///< Of the catalogue, when readers of any name were woken.
    std::map<std::string, Driver::Handle> watches_;
    std::map<service::LocalServices::HolderId, std::weak_ptr<TellHolder>> holders_;
    std::optional<StoreNumber> last_storing_;  ///< Nothing: no write is under way.
    std::vector<Command> commands_;
    std::vector<Checking> checking_;
    Instant ticked_at_ = driver_.now();
    Instant woke_at_ = Instant::min();
    std::uint64_t checks_ = 0;
    std::uint64_t checks_failed_ = 0;
    service::OwnPorts own_ports_;
    Readers readers_;
    Reporter status_;
    Lifetime lifetime_;
};

}  // namespace grapevine::keeper
