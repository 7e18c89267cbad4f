#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/conditions.hpp"
#include "control/services.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/services/directory.hpp"
#include "daemon/services/prober.hpp"
#include "daemon/services/saved_services.hpp"
#include "daemon/store_gate.hpp"
#include "runtime/process/process_watch.hpp"
#include "service/health.hpp"
#include "sql/snapshot.hpp"

namespace grapevine::daemon {

/// The services of one overlay: those that this host registers, with their checks, and the
/// directory of all. On the thread of the API.
///
/// What is published is compared with what should be: when the overlay starts, and when an entry of
/// this host changes that we did not write. So a member that alters our entries does not succeed
/// for long, and a restart writes nothing that is there already.
class ServiceKeeper final : public control::Services {
public:
    /// All outlive us. Reads what is stored.
    ServiceKeeper(runtime::Loop& loop, control::Control& control, StoreGate& store, Prober& prober,
                  std::string overlay, std::shared_ptr<client::EventLog> log);
    ~ServiceKeeper() override;

    /// The overlay runs (again).
    void start(const control::OverlayView& overlay);
    /// The daemon will end now and be started again: other hosts keep our services meanwhile. What
    /// happens here from now on, such as the end of connections, does not affect their status.
    void announce_restart();
    /// Handles a log item of the overlay. True: it is an entry of services, and only used here.
    bool note(const control::LogItem& item) { return directory_.note(item); }
    /// Some of what the overlay reported was lost.
    void read_again() { directory_.read_again(); }
    /// The services that files define; others of files are removed.
    void set_files(const std::vector<control::ServiceSpec>& specs);

    // -- control::Services --
    [[nodiscard]] std::vector<control::ServiceSummary> list() const override;
    [[nodiscard]] control::ServiceView find(const std::string& name) const override;
    [[nodiscard]] std::shared_ptr<void> on_change(const std::string& name,
                                                  std::function<void()> wake) override;
    [[nodiscard]] const control::ServiceLookup& lookup() const override { return directory_; }
    [[nodiscard]] std::vector<control::OwnService> list_own() const override;
    [[nodiscard]] Outcome<control::OwnService> find_own(const std::string& id) const override;
    void put(control::ServiceSpec spec, const control::Registrar& by,
             Reply<control::OwnService> reply) override;
    void erase(const std::string& id, Reply<void> reply) override;
    Outcome<control::OwnService> report(const std::string& id, const std::string& check,
                                        const std::string& status,
                                        const std::string& output) override;
    [[nodiscard]] Outcome<std::shared_ptr<void>> hold(const std::string& id,
                                                      TellHolder tell) override;
    void check_now(const std::string& id, Reply<control::OwnService> reply) override;
    void maintain(const std::string& id, std::optional<control::Maintenance> wanted,
                  Reply<void> reply) override;

    /// What is wrong with the services of this host.
    void add_conditions(std::vector<control::Condition>& found) const;
    /// The rows of these tables.
    void add_rows(sql::TableSet tables, sql::Snapshot& rows) const;

    struct Counters {
        std::uint64_t checks = 0;
        std::uint64_t checks_failed = 0;
        std::uint64_t publications = 0;
        std::uint64_t repairs = 0;  ///< Entries of ours that somebody else had changed.
    };
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::size_t own_count() const { return own_.size(); }
    [[nodiscard]] const service::Catalogue& catalogue() const { return directory_.catalogue(); }

private:
    using Holder = std::weak_ptr<TellHolder>;
    struct Own {
        SavedService saved;
        bool is_file = false;
        std::optional<runtime::ProcessWatch> watch;
        std::vector<Holder> holders;
        /// When its application is asked to end.
        std::optional<Instant> drain_at;
    };
    using Instances = std::map<std::string, Own>;

    void load();
    void add(const std::string& id, Own own, std::optional<service::Status> last);
    void remove(const std::string& id);
    /// Refuses what this registrar may not ask for.
    [[nodiscard]] Outcome<void> check_rights(const control::ServiceSpec& spec,
                                             const control::Registrar& by) const;
    [[nodiscard]] Outcome<void> make_room(const control::ServiceSpec& spec);
    void watch_process(const std::string& id);
    /// Writes what is known of a service, or that it is gone.
    void store(const std::string& id, storage::Durability durability, Reply<void> done);
    void write(const storage::Write& write, storage::Durability durability, Reply<void> done);
    [[nodiscard]] Outcome<Instances::iterator> find_here(const std::string& id);
    [[nodiscard]] service::Status status_of(const std::string& id, const Own& own) const;
    [[nodiscard]] control::OwnService view_of(const std::string& id, const Own& own) const;

    // -- Checks --
    void drain();
    void run(const service::Health::Run& run);
    void answer_checks();
    void ask_to_end();
    static void tell(const std::vector<Holder>& holders, control::HoldNews news);
    [[nodiscard]] Instant deadline() const;
    void on_timer();

    // -- Publishing --
    /// Publishes what has changed, in one go after the present input; `reply` when it is done.
    void publish(Reply<void> reply = {});
    void repeat_statuses();
    void send_publication();
    [[nodiscard]] OverlayPump::ServiceEntries take_unpublished();
    [[nodiscard]] static Bytes published(const Own& own);
    void reconcile();
    /// Removes the entries of hosts that do not exist any more.
    void clean_up();
    [[nodiscard]] service::PublishedStatuses statuses() const;

    runtime::Loop& loop_;
    control::Control& control_;
    StoreGate& store_;
    Prober& prober_;
    std::string overlay_;
    std::string boot_;
    ServiceDirectory directory_;
    service::Health health_;
    Instances own_;
    std::uint32_t next_number_ = 1;
    std::optional<std::string> host_maintenance_;
    bool is_running_ = false;
    bool is_stopping_ = false;

    std::set<std::string> unpublished_;  ///< Ids whose instance has changed or gone.
    bool are_statuses_unpublished_ = false;
    bool must_repeat_statuses_ = false;  ///< Although the overlay has them.
    bool is_publishing_ = false;
    std::vector<Reply<void>> publish_replies_;

    /// A request that waits for the results of checks.
    struct Waiting {
        std::string id;
        Instant since{};
        Reply<control::OwnService> reply;
    };
    std::vector<Waiting> waiting_;
    Counters counters_;
    runtime::Timer timer_;
    runtime::Timer repair_timer_;
    runtime::Timer clean_up_timer_;
    std::shared_ptr<ServiceKeeper*> self_;
};

}  // namespace grapevine::daemon
