#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "control/admission.hpp"
#include "control/allowed.hpp"
#include "control/consul/given.hpp"
#include "control/limits.hpp"
#include "control/members.hpp"
#include "control/overlay_spec.hpp"

// The services of an overlay: what runs where, and whether it works.
namespace grapevine::control {

/// process: the program that registered it over the Unix socket runs. connection: an application
/// holds a connection open. ttl: an application reports in time. The names are stored.
enum class CheckType : std::uint8_t { process, connection, http, tcp, ttl, script, grpc };
inline constexpr std::string_view kCheckTypes[] = {"process", "connection", "http", "tcp",
                                                   "ttl",     "script",     "grpc"};

[[nodiscard]] constexpr std::string_view to_string(CheckType type) {
    return kCheckTypes[static_cast<std::size_t>(type)];
}
[[nodiscard]] Outcome<CheckType> parse_check_type(std::string_view text);

/// How the daemon of the host finds out whether an instance works.
struct ServiceCheck {
    CheckType type = CheckType::ttl;
    std::string name{};  ///< Unique among the checks of the service. Empty: the type.
    /// http: a path, or a URL. tcp: empty, a port, or an address with a port. grpc: as tcp, and
    /// then perhaps "/" and the name of a gRPC service. process: its id, if it is not the caller.
    std::string target{};
    std::string method{};                 ///< http; empty: GET.
    Labels headers{};                     ///< http.
    bool is_certificate_ignored = false;  ///< With TLS.
    std::vector<std::string> command{};   ///< script: the program and its arguments.
    std::uint64_t interval_ms = 0;        ///< 0: kCheckIntervalMs.
    /// At most the interval, except by Consul's rules. 0: kCheckTimeoutMs, or the interval.
    std::uint64_t timeout_ms = 0;
    std::uint64_t ttl_ms = 30'000;  ///< ttl: the longest time between two reports.
    std::uint64_t rise = 2;         ///< Results in a row until it counts as passing.
    std::uint64_t fall = 3;         ///< Results in a row until it counts as critical.
    /// The instance is deregistered when the check has been critical for this time. 0: never.
    std::uint64_t remove_after_ms = 0;
    bool is_tls = false;  ///< grpc.
    std::optional<ConsulCheck> consul{};
    friend bool operator==(const ServiceCheck&, const ServiceCheck&) = default;
};

/// The daemon connects to a server for it.
[[nodiscard]] inline bool is_probe(const ServiceCheck& check) {
    return check.type == CheckType::http || check.type == CheckType::tcp ||
           check.type == CheckType::grpc;
}

/// While a check is in doubt, it runs four times as often.
inline constexpr std::uint64_t kCheckIntervalMs = 2000;
inline constexpr std::uint64_t kCheckTimeoutMs = 1000;

/// An instance of a service on this host.
struct ServiceSpec {
    std::string id;         ///< Unique on the host. Empty: the name.
    std::string name;       ///< Of the service, such as "web": the same for all instances.
    std::string address{};  ///< Empty: that of the host.
    std::uint64_t port = 0;
    std::vector<std::string> tags{};
    Labels metadata{};
    std::uint64_t weight = 1;
    std::vector<ServiceCheck> checks{};  ///< None: it works while its host and listener do.
    std::uint64_t needs = 0;  ///< Available instances that the service needs; 0: it does not say.
    std::string policy{};     ///< See control::Policy. Empty: that of the overlay.
    /// It runs elsewhere, and this host only checks it. Hosts that check the same name, address and
    /// port are listed as one instance.
    bool is_external = false;
    std::optional<ConsulService> consul{};
    /// It is no instance and is not listed. Its one check counts for all instances of the host.
    bool is_host_check = false;
    friend bool operator==(const ServiceSpec&, const ServiceSpec&) = default;
};

/// The id of a check of the host is this and the name of the check.
inline constexpr std::string_view kHostCheckPrefix = "_check:";

/// passing, warning and critical: what the checks say. starting: they have no result yet. flapping:
/// it changed too often and must work for a while before it is listed again. maintenance: taken out
/// by an operator. The numbers are published and stored.
enum class ServiceStatus : std::uint8_t {
    passing,
    warning,
    critical,
    starting,
    flapping,
    maintenance
};
inline constexpr std::string_view kServiceStatuses[] = {"passing",  "warning",  "critical",
                                                        "starting", "flapping", "maintenance"};

[[nodiscard]] constexpr std::string_view to_string(ServiceStatus status) {
    return kServiceStatuses[static_cast<std::size_t>(status)];
}
[[nodiscard]] std::optional<ServiceStatus> parse_service_status(std::string_view text);
/// Refuses all but passing, warning and critical.
[[nodiscard]] Outcome<ServiceStatus> check_result_of(std::string_view text);
/// Requests may go there.
[[nodiscard]] constexpr bool is_available(ServiceStatus status) {
    return status == ServiceStatus::passing || status == ServiceStatus::warning;
}

/// Of the member; nothing if this daemon does not know it.
using HostStatus = std::optional<MemberStatus>;
[[nodiscard]] inline std::string_view host_status_text(HostStatus status) {
    return status ? to_string(*status) : "unknown";
}

/// One instance, as this daemon knows it.
struct ServiceInstance {
    std::string id;
    std::string name;
    std::string address;  ///< That of the host if it has none of its own.
    std::uint64_t port = 0;
    std::vector<std::string> tags{};
    Labels metadata{};
    std::uint64_t weight = 1;
    /// The last that its host reported. Critical if the host is gone, unless it is taken out.
    ServiceStatus status = ServiceStatus::starting;
    std::int64_t status_age_ms = 0;
    /// Requests may go there: it passes (perhaps with a warning), and its host is here, or was here
    /// a moment ago.
    bool is_available = false;
    std::string reason{};  ///< Why it is not available.
    /// Its daemon has just ended and the host has not, so only its readers watch it now.
    bool is_unwatched = false;
    std::string host_id;  ///< Member id.
    std::string host;     ///< Name of the member.
    HostStatus host_status{};
    Labels labels{};  ///< Of the host.
    bool is_own = false;
    std::optional<std::int64_t> rtt_us{};  ///< To the host; only where `near` is asked for.
    bool has_own_address = false;
    std::string policy{};  ///< As in its ServiceSpec, like the next.
    bool is_external = false;
    friend bool operator==(const ServiceInstance&, const ServiceInstance&) = default;
};

struct ServiceSummary {
    std::string name;
    std::uint64_t index = 0;
    std::uint64_t instances = 0;
    std::uint64_t available = 0;
    std::vector<std::string> tags;  ///< Of all instances, sorted.
};

/// The last results of a check: those that changed its status.
struct CheckChange {
    ServiceStatus status = ServiceStatus::starting;
    std::string output;
    std::int64_t age_ms = 0;
};

struct CheckView {
    ServiceCheck check;
    ServiceStatus status = ServiceStatus::starting;  ///< Never flapping or maintenance.
    std::string output;                    ///< Of the last run, at most kCheckOutputBytesMax.
    std::optional<std::int64_t> age_ms{};  ///< Of the last result.
    std::vector<CheckChange> history;      ///< Newest first.
};

/// Who has made a request, as far as that is known.
struct Applicant {
    std::optional<std::uint32_t> user{};  ///< Only over the Unix socket.
    std::string token{};                  ///< Its id.
    friend bool operator==(const Applicant&, const Applicant&) = default;
};

/// An instance of this host, with what only this host knows. That includes the secrets of its
/// checks: see check_secrets.hpp before you show it.
struct OwnService {
    ServiceSpec spec;
    ServiceStatus status = ServiceStatus::starting;
    std::string reason{};
    std::string origin;                        ///< api, file
    std::optional<std::string> maintenance{};  ///< Why, if an operator took it out.
    std::vector<CheckView> checks;
    std::int64_t maintenance_at_ms = 0;  ///< When an operator took it out, since 1970; 0: unknown.
    Applicant registrant{};              ///< Of the origin api.
    bool is_drained_with_host = false;   ///< `maintenance` is that of the whole host.
};

/// An application that holds an instance or reports about it. Later ones have higher numbers.
using ServiceOwner = std::uint64_t;
inline constexpr ServiceOwner kUnknownOwner = 0;

/// What an application says about its own health.
struct HealthReport {
    std::string check;  ///< The name of a check of type ttl; empty: the first.
    ServiceStatus status = ServiceStatus::passing;  ///< passing, warning or critical
    std::string output{};
    ServiceOwner owner = kUnknownOwner;
};

/// The caller of an API who changes services, which decides what it may ask for.
struct Registrar {
    bool is_admin = false;
    std::optional<std::int64_t> process{};  ///< The caller's, if it is known for sure.
    Applicant applicant{};
    Allowed names{};  ///< Patterns of the services that it may change.
    std::string
        address{};         ///< The IP address that the request came from, if no proxy passed it on.
    bool repeats = false;  ///< It registers again whatever the daemon has lost.
};

/// What a caller does to an instance that is registered.
enum class ServiceAct : std::uint8_t {
    touch,       ///< Reports, holds, checks, takes out or puts back.
    replace,     ///< Registers it again, removes it, or says that it stops.
    ask_to_end,  ///< Takes it out with a time.
};

/// The notices sent to an application that holds a connection.
enum class HoldNews : std::uint8_t {
    drain,    ///< An operator has taken the service out, and its time is over: end now.
    removed,  ///< It was deregistered, or registered without such a check.
};

struct Maintenance {
    std::string reason;
    /// Applications are asked to end after this time. Nothing: they are not.
    std::optional<std::uint64_t> drain_ms{};
    /// Nobody is paged for the missing instances in this time. The drain itself stays after it.
    std::optional<std::uint64_t> ends_in_ms{};
};

/// The reason that is shown for an instance that stops.
inline constexpr std::string_view kStoppingReason = "it is being stopped";

class OverlayStatus;
class ServiceLookup;
class ServiceReaders;
struct Outlook;
struct ServiceView;

/// The services of one overlay, and those of this host in it. Lives on the thread of the API.
class Services {
public:
    template <typename T>
    using Reply = std::function<void(Outcome<T>)>;

    virtual ~Services() = default;

    // -- What all hosts have --
    [[nodiscard]] virtual std::vector<ServiceSummary> list() const = 0;
    /// Also of names that do not exist (yet).
    [[nodiscard]] virtual ServiceView find(const std::string& name) const = 0;
    /// What control::Choice needs beside the list. This host then watches the paths to the
    /// instances for a minute, and for as long as somebody waits for their changes. Call it before
    /// `find`: the index may rise, as it does with each change of the outlook.
    [[nodiscard]] virtual std::shared_ptr<const Outlook> outlook(const std::string& name) = 0;
    /// Calls `wake` (on this thread) after each change of instances of `name` in any case of its
    /// letters, until the handle is destroyed. Empty: of any.
    [[nodiscard]] virtual std::shared_ptr<void> on_change(const std::string& name,
                                                          std::function<void()> wake) = 0;
    /// Lives as long as this object.
    [[nodiscard]] virtual const ServiceLookup& lookup() const = 0;
    [[nodiscard]] virtual ServiceReaders& readers() = 0;
    [[nodiscard]] virtual OverlayStatus& status() = 0;

    // -- What this host has --
    [[nodiscard]] virtual std::vector<OwnService> list_own() const = 0;
    [[nodiscard]] virtual Outcome<OwnService> find_own(const std::string& id) const = 0;
    /// For a person: if another host has the instance that this one lacks, the cure names it. This
    /// looks at every host.
    [[nodiscard]] virtual Refusal with_hint(Refusal refusal, const std::string& id) const = 0;
    [[nodiscard]] virtual OwnRole own_role() const = 0;
    /// Why an operator has taken the whole host out.
    [[nodiscard]] virtual std::optional<std::string> host_drain() const = 0;
    /// The ids of the instances that `id` addresses (see service::LocalServices), with an exact
    /// match first. Returns only `id` if it addresses none.
    [[nodiscard]] virtual std::vector<std::string> ids_of(const std::string& id) const = 0;
    /// The id for a program: that of `spec`, or ID-PORT if a living one has that on another port.
    [[nodiscard]] virtual std::string id_for_program(const ServiceSpec& spec) const = 0;
    /// Whether the caller may do this to all that `id` means. Only `put` asks by itself.
    [[nodiscard]] virtual Outcome<void> permit(const std::string& id, const Registrar& by,
                                               ServiceAct act) const = 0;
    /// Adds an instance, or replaces the one with the same id. Replies when it is stored and
    /// published.
    virtual void put(ServiceSpec spec, const Registrar& by, Reply<OwnService> reply) = 0;
    /// The refusal that `put` would give now. It changes nothing.
    [[nodiscard]] virtual Outcome<void> check_put(const ServiceSpec& spec,
                                                  const Registrar& by) const = 0;
    /// With a known `owner`, the instance stays if another owner holds it.
    virtual void erase(const std::string& id, ServiceOwner owner, Reply<void> reply) = 0;
    /// The holder of this owner is stopping; if that is unknown, the oldest that is not yet.
    virtual void stop(const std::string& id, ServiceOwner owner, Reply<void> reply) = 0;
    /// Why the program of this owner has ended. It is shown when its connection ends.
    virtual Outcome<void> explain_end(const std::string& id, ServiceOwner owner,
                                      const std::string& reason) = 0;
    virtual Outcome<OwnService> report(const std::string& id, const HealthReport& report) = 0;
    /// Calls `then` when the writes that reports have caused so far have ended. One that failed
    /// shows as a condition, and is repeated.
    virtual void when_stored(std::function<void()> then) = 0;
    /// An application holds a connection until the handle is destroyed. `tell` may destroy it.
    using TellHolder = std::function<void(HoldNews)>;
    [[nodiscard]] virtual Outcome<std::shared_ptr<void>> hold(const std::string& id,
                                                              ServiceOwner owner,
                                                              TellHolder tell) = 0;
    /// Runs the checks now, and replies with their results.
    virtual void check_now(const std::string& id, Reply<OwnService> reply) = 0;
    /// Takes an instance out of all lists, or back. Empty `id`: all of this host. The decision
    /// belongs to the id: it outlives the registration, and ends only when it is taken back.
    virtual void maintain(const std::string& id, std::optional<Maintenance> wanted,
                          Reply<void> reply) = 0;
    /// Calls `visit` with the `spec` of each of `list_own`, without a copy. It must change nothing.
    virtual void visit_own(const std::function<void(const ServiceSpec&)>& visit) const = 0;
};

/// "10.0.0.7:80", "[::1]:80"; without a port only the address.
[[nodiscard]] std::string address_of(const ServiceInstance& instance);

/// The registration for a check of the whole host.
[[nodiscard]] ServiceSpec host_check_of(ServiceCheck check);
/// With the nearest times and counts that a native check may have.
[[nodiscard]] ServiceCheck within_native_ranges(ServiceCheck check);
/// What other hosts see of a check, before it has a result.
[[nodiscard]] ListedCheck listing_of(const ServiceCheck& check);

/// Checks texts, ranges and limits, and completes what may be left out.
[[nodiscard]] Outcome<ServiceSpec> completed(ServiceSpec spec);
/// The same for what is read from the store. A stored address can be any text, such as
/// "10.0.0.7:80", and its instance must not vanish.
[[nodiscard]] Outcome<ServiceSpec> completed_as_stored(ServiceSpec spec);

}  // namespace grapevine::control
