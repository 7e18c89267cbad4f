#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "control/services.hpp"
#include "control/services_lookup.hpp"
#include "control/views.hpp"
#include "service/host_names.hpp"
#include "service/publication.hpp"

namespace grapevine::service {

/// The time of an input: of the daemon, and civil time in milliseconds since 1970.
struct Moment {
    Instant now{};
    std::int64_t unix_ms = 0;
};

/// All services of an overlay: what their hosts publish, joined with the membership status of these
/// hosts.
///
/// The problem: an entry in the shared map outlives its host, and a list with dead instances is
/// worse than a short one. So a host that is dead takes its services with it, at the instant at
/// which its death is known, and without a write of anybody. There are two exceptions, in which the
/// daemon is gone and the services probably are not:
///
/// - Its host refuses datagrams, so the machine lives: kRefusedGrace.
/// - It announced that it restarts: kRestartGrace.
///
/// In that time its instances stay, and are marked: nobody watches them.
///
/// Each name has an index that rises with each change of its instances. It begins with civil time
/// in microseconds, which pass faster than changes arrive, so that it also rises over a restart of
/// this daemon. That is below 2^53, as JavaScript needs it.
///
/// Memory: about 300 bytes an instance, plus its own description. A machine (protocol/machine.hpp),
/// but without randomness.
class Catalogue {
public:
    static constexpr Duration kRefusedGrace = std::chrono::seconds(5);
    static constexpr Duration kRestartGrace = std::chrono::seconds(30);

    /// An instance has appeared, or changed in a way that readers see.
    struct Changed {
        control::ServiceInstance instance;
    };
    struct Removed {
        control::ServiceInstance instance;  ///< As it was.
    };
    /// Something has changed under this name.
    struct Woken {
        std::string name;
    };
    using Action = std::variant<Changed, Removed, Woken>;

    explicit Catalogue(WallTime started);

    /// Which host is ours, for `is_own`.
    void set_self(MemberId self) { self_ = self; }

    /// An entry below kPrefix, or its end. `written_ms`: civil time of its last change. Entries
    /// that are malformed count as absent.
    void take_entry(Moment moment, const EntryName& name, std::optional<ByteView> value,
                    std::int64_t written_ms);
    /// The present state of a member.
    void take_member(Moment moment, const control::MemberView& member);
    void forget_member(Moment moment, MemberId member);

    /// The entries that follow are all that there are. Ends with `end_load`. In between, new
    /// instances are reported by name only: a copy of the map can bring ten thousand.
    void begin_load();
    void end_load(Moment moment);
    /// Whether a load has ended.
    [[nodiscard]] bool is_loaded() const { return is_loaded_; }

    void advance(Moment moment);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll();

    [[nodiscard]] std::vector<control::ServiceSummary> list() const;
    [[nodiscard]] control::ServiceView find(const std::string& name, std::int64_t now_ms) const;
    /// Of this name; of a name without instances the highest that it can have had.
    [[nodiscard]] std::uint64_t index_of(const std::string& name) const;
    /// Calls `visit` with every instance.
    void visit(std::int64_t now_ms,
               const std::function<void(const control::ServiceInstance&)>& visit) const;
    [[nodiscard]] std::size_t size() const { return size_; }
    /// Entries whose hosts have been unknown for kAbandonedAge, at most kAbandonedMax. Only one
    /// host gets them, the living one with the lowest id: it removes them for all.
    [[nodiscard]] std::vector<EntryName> abandoned(Instant now) const;
    static constexpr Duration kAbandonedAge = std::chrono::hours(1);
    static constexpr std::size_t kAbandonedMax = 100;
    /// What one host publishes: its instances by id, encoded, and their statuses.
    [[nodiscard]] std::map<std::string, Bytes> instances_of(MemberId host) const;
    [[nodiscard]] PublishedStatuses statuses_of(MemberId host) const;

    // -- See control::ServiceLookup --
    [[nodiscard]] control::ServiceIndexes indexes() const {
        return {hosts_index_, registrations_index_, index_};
    }
    [[nodiscard]] std::vector<std::string> names_like(const std::string& label) const;
    [[nodiscard]] std::vector<control::ServiceHost> hosts() const;
    [[nodiscard]] std::optional<control::ServiceHost> host(MemberId id) const;
    [[nodiscard]] std::optional<control::ServiceHost> host_named(std::string_view name) const;
    [[nodiscard]] std::vector<control::ServiceInstance> find_on(MemberId id,
                                                                std::int64_t now_ms) const;
    /// Some instances belong to hosts that are no known members.
    [[nodiscard]] bool has_unknown_hosts() const;

private:
    struct Instance {
        Bytes content;  ///< As published: decoded when somebody reads it.
        std::uint32_t number = 0;
        Status status = Status::starting;
        bool is_available = false;
        bool is_unwatched = false;
        bool is_loaded = true;  ///< Was in the load that runs.
        std::int64_t since_ms = 0;
        const std::string* name = nullptr;  ///< A key of `names_`.
    };
    struct Host {
        std::string name;
        std::string address;
        std::vector<Endpoint> addresses;
        std::string status;  ///< Of the member; empty: not known here.
        control::Labels labels;
        PublishedStatuses published;
        std::int64_t published_ms = 0;
        bool is_loaded = true;
        std::optional<Instant> gone_at;  ///< When it died or left, until it returns.
        Instant grace_until{};           ///< Its services stay until then.
        std::optional<Instant> unknown_since;
        std::map<std::string, Instance, std::less<>> instances;
    };
    struct Name {
        std::uint64_t index = 0;
        bool is_woken = false;  ///< A `Woken` waits to be polled.
        /// Host and id; the text belongs to `Host::instances`.
        std::set<std::pair<MemberId, std::string_view>> instances;
    };
    using Hosts = std::map<MemberId, Host>;

    void take_instance(Moment moment, MemberId host, const std::string& id,
                       std::optional<ByteView> value, std::int64_t written_ms);
    void take_statuses(Moment moment, MemberId host, std::optional<ByteView> value,
                       std::int64_t written_ms);
    void remove(MemberId id, Host& host, std::map<std::string, Instance>::iterator found);
    /// Takes over the status that the host publishes, and whether the instance is available.
    void judge(Moment moment, MemberId host_id, const Host& host, const std::string& id,
               Instance& instance);
    void judge_all(Moment moment, MemberId id, Host& host);
    void drop_if_empty(Hosts::iterator found);
    Name& wake(const std::string& name);
    [[nodiscard]] bool is_up(MemberId id, const Host& host) const;
    /// After a change of what `host()` answers, except between alive and suspect.
    void host_changed(MemberId id, const Host& host, std::string_view old_name);
    void wake_namesakes(std::string_view name);
    [[nodiscard]] control::ServiceInstance view_of(MemberId host_id, const Host& host,
                                                   const std::string& id, const Instance& instance,
                                                   std::int64_t now_ms) const;

    MemberId self_ = kNobody;
    std::uint64_t index_;
    /// The highest index of the names that were dropped because they have no instances.
    std::uint64_t dropped_index_;
    std::uint64_t hosts_index_ = index_;
    std::uint64_t registrations_index_ = index_;
    Hosts hosts_;
    HostNames host_names_;
    std::map<std::string, Name, std::less<>> names_;
    std::set<std::pair<std::string, std::string>> labels_;  ///< DNS label and key of `names_`.
    std::size_t size_ = 0;
    std::set<MemberId> in_grace_;
    bool is_loading_ = false;
    bool is_loaded_ = false;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
