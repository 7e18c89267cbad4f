#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "control/service_readers.hpp"
#include "control/services.hpp"
#include "service/health.hpp"
#include "service/publication.hpp"
#include "storage/batch.hpp"

// What a daemon stores about the services of one overlay, and its encoding:
//
//     instances/OVERLAY      by id: an instance of this host, or an operator's decision about an id
//     service-hosts/OVERLAY  by member: a host that has instances or is dead
//     readers/OVERLAY        who on this host holds a list of which service, or an evicted host
//     maintenance/OVERLAY    why and for which time all instances of this host are taken out
//
// The first three have a checksum and begin with the number of their format. Later releases may add
// fields at the end.
namespace grapevine::service {

/// The time of an input: of the daemon, and the civil time of its host.
struct Moment {
    Instant now{};
    WallTime wall{};
};

/// Relates the instants of one run of the daemon to those of another. Within one boot of the
/// machine that needs no civil time, so a step of the clock changes no age.
struct TimeBase {
    std::string boot;   ///< Names the boot of the machine.
    Duration uptime{};  ///< Of the machine at instant zero.
};

/// Names a process also after a restart of the daemon; see runtime::ProcessIdentity.
struct Process {
    std::int64_t pid = 0;
    std::uint64_t started = 0;
    std::string boot{};
    friend bool operator==(const Process&, const Process&) = default;
};

/// An operator has taken something out of the lists.
struct Drain {
    std::string reason;
    WallTime at{};  ///< Zero if it is not known.
    /// The service that its id belongs to. Empty for the whole host, or if it is not known.
    std::string service{};
    /// The id that its program shared with others, so that `restore` finds it after its end.
    std::string part_of{};
    WallTime until{};  ///< Its announced end; zero: it has none.
    /// Of a whole host with an end: the service of each instance that it had then.
    std::vector<std::string> services{};
    friend bool operator==(const Drain&, const Drain&) = default;
};

struct Registration {
    control::ServiceSpec spec;
    std::uint32_t number = 0;  ///< See PublishedInstance.
    bool is_file = false;
    /// Set only in rows of schema 1, for daemon/migration.hpp.
    bool has_old_row = false;
    std::optional<Process> process{};
    control::Applicant by{};
    bool is_repeated = false;  ///< See control::Registrar::repeats. It is not stored.
    friend bool operator==(const Registration&, const Registration&) = default;

    /// A process or a connection keeps it alive.
    [[nodiscard]] bool is_program() const;
    /// Nobody would register it again after a restart of the daemon.
    [[nodiscard]] bool needs_disk() const;
};

/// All that belongs to one id on this host.
struct StoredInstance {
    std::optional<Registration> registration{};
    std::optional<Drain> drain{};
    /// After a reboot of the machine, only those of checks that have ended, and of a listener.
    std::vector<Health::Memory> checks{};
    bool is_stopping = false;  ///< Its process is; never without one.
    friend bool operator==(const StoredInstance&, const StoredInstance&) = default;
};

/// How an instance is shown, and since when.
struct Standing {
    Status status = Status::starting;
    Instant since{};
    friend bool operator==(const Standing&, const Standing&) = default;
};

struct StoredHost {
    HostDescription description;
    control::HostStatus status{};
    Instant since{};
    std::vector<std::pair<std::uint32_t, Standing>> instances{};  ///< By number.
    std::optional<Endpoint> detour{};
    bool was_found_off = false;  ///< See HostRecord, also for the next.
    std::vector<std::uint32_t> breaks{};
    friend bool operator==(const StoredHost&, const StoredHost&) = default;
};

/// Readers that are alike, and that keep their list while the daemon is away.
struct StoredReader {
    std::string name;  ///< Of the service, or "*".
    control::ReaderKind kind = control::ReaderKind::session;
    std::string who{};
    std::uint64_t count = 1;
    friend bool operator==(const StoredReader&, const StoredReader&) = default;
};

/// A renderer whose files may still name evicted hosts.
struct OverdueRenderer {
    struct Eviction {
        MemberId host;
        std::string service;  ///< To name in the demand.
        friend bool operator==(const Eviction&, const Eviction&) = default;
    };
    std::string who;
    Instant until = kNever;
    std::vector<Eviction> evictions{};  ///< At most kInquiriesMax.
    friend bool operator==(const OverdueRenderer&, const OverdueRenderer&) = default;
};

/// The instances of one service that the files of one renderer name.
struct RenderedList {
    std::string renderer;  ///< Its id.
    std::string service;
    std::string who{};
    std::vector<std::uint32_t> marks{};  ///< Of their addresses with ports; sorted.
    friend bool operator==(const RenderedList&, const RenderedList&) = default;
};

struct StoredReaders {
    /// After a reboot of the machine only renderers, whose files stay.
    std::vector<StoredReader> holders{};
    std::vector<std::pair<std::string, std::string>> renderers{};  ///< The last name of each id.
    std::vector<OverdueRenderer> overdue{};
    std::vector<RenderedList> rendered{};
    friend bool operator==(const StoredReaders&, const StoredReaders&) = default;
};

/// All instants are in the time of this run, and can be negative.
struct StoredServices {
    std::map<std::string, StoredInstance> instances;
    std::map<MemberId, StoredHost> hosts;
    std::optional<Drain> host_drain;
    std::vector<std::string> damaged;    ///< Ids of instances that cannot be read.
    std::vector<std::string> surplus{};  ///< Ids of those above kServicesMax. Their rows stay.
    StoredReaders readers{};
};

/// Makes the writes for one overlay, and reads them.
class ServiceStore {
public:
    ServiceStore(std::string overlay, TimeBase base)
        : overlay_(std::move(overlay)), base_(std::move(base)) {}

    [[nodiscard]] std::string instances_bucket() const { return "instances/" + overlay_; }
    [[nodiscard]] std::string hosts_bucket() const { return "service-hosts/" + overlay_; }
    [[nodiscard]] std::string drain_bucket() const { return "maintenance/" + overlay_; }
    [[nodiscard]] std::string readers_bucket() const { return "readers/" + overlay_; }
    [[nodiscard]] const TimeBase& base() const { return base_; }

    void save(Moment moment, const std::string& id, const StoredInstance& instance,
              storage::Batch& batch) const;
    /// Nothing: it is removed.
    void save(Moment moment, MemberId id, const std::optional<StoredHost>& host,
              storage::Batch& batch) const;
    void save(const std::optional<Drain>& host_drain, storage::Batch& batch) const;
    void save(Moment moment, const StoredReaders& readers, storage::Batch& batch) const;

    struct Buckets {
        std::vector<storage::Entry> instances{};
        std::vector<storage::Entry> hosts{};
        std::vector<storage::Entry> drain{};
        std::vector<storage::Entry> readers{};
    };
    /// Damaged hosts are left out: other members know them. The result keeps the limits, whatever
    /// the rows hold: long reasons of drains are cut.
    [[nodiscard]] StoredServices load(Moment moment, const Buckets& buckets) const;
    /// One row of the instances, as it is. Nothing if it is damaged.
    [[nodiscard]] std::optional<StoredInstance> read(Moment moment,
                                                     const storage::Entry& entry) const;

private:
    std::string overlay_;
    TimeBase base_;
};

}  // namespace grapevine::service
