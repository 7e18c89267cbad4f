#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.hpp"
#include "client/event_log.hpp"
#include "control/conditions.hpp"
#include "control/control.hpp"
#include "control/services_lookup.hpp"
#include "daemon/services/list_readers.hpp"
#include "daemon/services/prober.hpp"
#include "daemon/services/reader_desk.hpp"
#include "daemon/services/rights.hpp"
#include "daemon/status/status_desk.hpp"
#include "daemon/store_gate.hpp"
#include "runtime/process/process_watch.hpp"
#include "service/registry.hpp"
#include "sql/snapshot.hpp"

namespace grapevine::daemon {

/// Drives the service::Registry of one overlay: requests, news of the overlay and time in; checks,
/// writes and answers out. It decides nothing about services. On the thread of the API.
class ServiceKeeper final : public control::Services, public control::ServiceLookup {
public:
    /// All of these outlive the keeper.
    struct Context {
        runtime::Loop& loop;
        control::Control& control;
        StoreGate& store;
        Prober& prober;
        std::function<Duration()> reader_delay;
        std::function<std::vector<std::string>()> check_networks;
        Duration reader_return_time = service::ReaderBook::kReturnTime;
    };

    /// Reads what is stored. Refused if the disk cannot be read.
    static Outcome<std::shared_ptr<ServiceKeeper>> open(const Context& host,
                                                        const std::string& overlay,
                                                        std::shared_ptr<client::EventLog> log);
    ServiceKeeper(const Context& host, std::string overlay, std::shared_ptr<client::EventLog> log,
                  const service::ServiceStore& layout, const service::StoredServices& stored,
                  const std::vector<storage::Entry>& history);
    ~ServiceKeeper() override;

    // -- See service::Registry and service::Follower --
    void start(MemberId self, bool has_seeds);
    void stop(Refusal reason);
    void announce_restart();
    void announce_leave();
    /// Takes the entries of services out of `items`, which are news of the overlay. `is_whole`:
    /// none were lost after them.
    void take_news(std::vector<control::LogItem>& items, bool is_whole);
    void set_files(const std::vector<control::ServiceSpec>& specs);
    /// Once a second, and when the settings of the overlay have changed.
    void tick(const std::string& zone_label, const control::Policy& policy);
    void take_paths(const std::vector<service::PathVerdict>& verdicts);

    // -- control::Services --
    [[nodiscard]] std::vector<control::ServiceSummary> list() const override {
        return catalogue().list();
    }
    [[nodiscard]] control::ServiceView find(const std::string& name) const override {
        return {.list = catalogue().find(name), .now = host_.loop.now()};
    }
    [[nodiscard]] std::shared_ptr<const control::Outlook> outlook(const std::string& name) override;
    [[nodiscard]] std::shared_ptr<void> on_change(const std::string& name,
                                                  std::function<void()> wake) override {
        return readers_.add(name, std::move(wake));
    }
    [[nodiscard]] const control::ServiceLookup& lookup() const override { return *this; }
    [[nodiscard]] ReaderDesk& readers() override { return desk_; }
    [[nodiscard]] StatusDesk& status() override { return status_; }
    bool forget_host(const std::string& host) override;
    [[nodiscard]] std::vector<control::OwnService> list_own() const override {
        return registry_.local().list(host_.loop.now());
    }
    [[nodiscard]] Outcome<control::OwnService> find_own(const std::string& id) const override;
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

    // -- control::ServiceLookup --
    [[nodiscard]] bool is_settled() const override { return registry_.follower().is_settled(); }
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
    [[nodiscard]] std::vector<control::ServiceHost> hosts() const override {
        return catalogue().hosts();
    }
    [[nodiscard]] std::optional<control::ServiceHost> host_named(
        std::string_view name) const override {
        return catalogue().host_named(name);
    }
    [[nodiscard]] std::optional<control::ServiceHost> own_host() const override {
        return catalogue().host(registry_.self());
    }
    [[nodiscard]] control::ServiceRows find_on(const std::string& host_id) const override;

    void add_conditions(std::vector<control::Condition>& found) const {
        registry_.add_conditions(host_.loop.now(), found);
        status_.add_conditions(found);
    }
    void add_counters(std::vector<std::pair<std::string, std::uint64_t>>& counters) const;
    /// The rows of these tables.
    void add_rows(sql::TableSet tables, sql::Snapshot& rows) const;

private:
    using StoreNumber = service::LocalServices::StoreNumber;
    /// A command that is answered when it is on the disk and, with a version, in the map.
    struct Command {
        std::optional<StoreNumber> storing;
        std::uint64_t version = 0;
        Reply<void> reply;
    };
    /// A request that waits for the results of checks.
    struct Checking {
        std::string id;
        Instant since{};
        Reply<control::OwnService> reply;
    };

    [[nodiscard]] const service::Catalogue& catalogue() const { return registry_.catalogue(); }
    [[nodiscard]] service::Moment moment() const;
    /// If another host has the instance that this one lacks, the cure names it.
    [[nodiscard]] Refusal with_hint(Refusal refusal, const std::string& id) const;
    /// Ends every input: performs the actions, answers what is done, and sets the timer.
    void drain();
    void perform(service::Registry::Action action);
    void store(const service::LocalServices::Store& store);
    void watch(const service::LocalServices::Watch& watch);
    void run_check(const service::Health::Run& run);
    void answer_waiting();

    Context host_;
    std::string overlay_;
    std::shared_ptr<client::EventLog> log_;
    service::Registry registry_;
    ListReaders readers_{host_.loop};
    std::uint64_t woken_index_ = 0;  ///< Of the catalogue, when readers of any name were woken.
    std::map<std::string, runtime::ProcessWatch> watches_;
    std::map<service::LocalServices::HolderId, std::weak_ptr<TellHolder>> holders_;
    std::optional<StoreNumber> last_storing_;  ///< Nothing: no write is under way.
    std::vector<Command> commands_;
    std::vector<Checking> checking_;
    mutable std::vector<std::string> zones_;
    mutable std::uint64_t zones_index_ = 0;  ///< Of the hosts, when `zones_` was made.
    std::uint64_t checks_ = 0;
    std::uint64_t checks_failed_ = 0;
    ReaderDesk desk_{{host_.loop, host_.control, overlay_, registry_, host_.reader_delay,
                      [this] { drain(); }, host_.reader_return_time}};
    StatusDesk status_;
    runtime::Timer timer_{host_.loop, [this] { drain(); }};
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
