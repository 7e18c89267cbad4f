#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "control/admission.hpp"
#include "control/estimate.hpp"
#include "control/event_id.hpp"
#include "control/gossiperl.hpp"
#include "control/groups.hpp"
#include "control/keys.hpp"
#include "control/operator.hpp"
#include "control/rollout.hpp"
#include "control/state.hpp"
#include "control/status.hpp"
#include "control/summary.hpp"
#include "control/topology.hpp"
#include "control/trace.hpp"
#include "control/views.hpp"

// One running overlay, as users may question and change it: a function per question. To add a
// question, add its function here, implement it in daemon/pump, and call it from a route of the API
// through `Control::on`.
namespace grapevine::control {

/// Takes the answer to one question, once, now or later.
template <typename T>
using Reply = std::function<void(Outcome<T>)>;

/// A decision for the whole overlay: its result, or what the operator has to sign first.
template <typename T>
using Decided = std::variant<T, ToSign>;

struct Publish {
    std::string topic;
    Bytes payload;
    bool is_traced = false;  ///< Members keep a note of how they learned of it.
    /// Events that subscribers shall see before this one; at most kDependenciesMax.
    std::vector<EventId> after{};
};
/// Events that are published together: a well-formed batch (base/event_batch.hpp).
struct PublishBatch {
    Bytes entries;
};
using Publication = std::variant<Publish, PublishBatch>;

class NativeOverlay;
class GossiperlOverlay;

/// What overlays of both protocols answer. Called on the thread of the overlay.
class Overlay {
public:
    virtual ~Overlay() = default;

    [[nodiscard]] virtual OverlayView view() const = 0;
    [[nodiscard]] virtual std::vector<MemberView> members() const = 0;
    /// The same in several turns, so not of one instant. For requests of clients.
    virtual void list_members(Reply<std::vector<MemberView>> reply) { reply(members()); }
    /// `member`, here and below, is an id, or a name that only one member has.
    [[nodiscard]] virtual Outcome<MemberView> member(const std::string& member) const = 0;
    /// Replies when the event is published, which waits until all members can keep up.
    virtual void publish(Publication wanted, Reply<PublishReceipt> reply) = 0;
    /// `window`: one of gossiperl::kWindows.
    [[nodiscard]] virtual Outcome<gossiperl::StatisticsView> statistics(
        const std::string& window) const = 0;

    /// Calls `done` when the last change that a user asked for is on the disk, or with the reason
    /// why it is not; at once if there was none since the last call.
    virtual void when_written(std::move_only_function<void(Outcome<void>)> done) { done({}); }

    /// What only one of the protocols has; null in an overlay of the other.
    [[nodiscard]] virtual NativeOverlay* native() { return nullptr; }
    [[nodiscard]] virtual GossiperlOverlay* gossiperl() { return nullptr; }
};

/// A question for `Control::on`.
inline constexpr auto kListMembers = [](Overlay& overlay, Reply<std::vector<MemberView>> reply) {
    overlay.list_members(std::move(reply));
};

/// The shared map of a native overlay. Large requests take several turns, between which the map can
/// change.
class OverlayMap {
public:
    virtual ~OverlayMap() = default;

    /// Of a set it lists the elements above `elements_after`.
    [[nodiscard]] virtual Outcome<StateEntryView> state(const std::string& key,
                                                        const std::string& elements_after) = 0;
    virtual void list_state(const ListState& wanted, Reply<StatePage> reply) = 0;
    /// Refuses (not found) a key that is not recorded, or of which this daemon has seen no value.
    [[nodiscard]] virtual Outcome<KeyHistoryView> key_history(const std::string& key) = 0;
    /// The changes of all recorded keys, the newest first. `name` is a key or a host.
    [[nodiscard]] virtual std::vector<HistoryEntry> key_changes(
        const HistoryQuestion& question) = 0;
    virtual Outcome<StateEntryView> put_state(const PutState& wanted) = 0;
    /// Checks all entries before it writes one. A later refusal says how many are written.
    virtual void load_state(LoadState wanted, Reply<void> reply) = 0;
    /// `expected`: the version that the key must have here. `when_written` deletes a large set.
    virtual Outcome<void> erase_state(const std::string& key, std::optional<Stamp> expected) = 0;
    virtual Outcome<StateEntryView> count_state(const CountState& wanted) = 0;
    /// Replies when the disk has just taken a write. A refusal has changed nothing.
    virtual void await_disk(Reply<void> reply) = 0;
    virtual void change_state_set(ChangeStateSet wanted, Reply<StateEntryView> reply) = 0;
};

/// What a native overlay finds out by asking its members.
class OverlayQueries {
public:
    virtual ~OverlayQueries() = default;

    /// Empty names: this member.
    virtual void round_trip(const std::string& from, const std::string& to,
                            Reply<RoundTripView> reply) = 0;
    /// Asks all members which members they reach. Members measure again what is older than
    /// `age_max`.
    virtual void reachability(std::chrono::milliseconds age_max, Reply<ReachabilityView> reply) = 0;
    [[nodiscard]] virtual Outcome<TopologyView> topology() const = 0;
    virtual void trace(const TraceEvent& wanted, Reply<TraceView> reply) = 0;
    virtual void estimate(const Estimate& wanted, Reply<EstimateView> reply) = 0;
};

/// What is decided for all members of a native overlay.
class OverlayAdmin {
public:
    virtual ~OverlayAdmin() = default;

    [[nodiscard]] virtual KeysView keys() const = 0;
    virtual Outcome<Decided<KeysView>> rotate_keys(const RotateKeys& wanted) = 0;
    [[nodiscard]] virtual std::vector<WipeView> wipes() const = 0;
    virtual Outcome<Decided<WipeView>> wipe(const Wipe& wanted) = 0;
    [[nodiscard]] virtual std::vector<DecisionView> decisions() const = 0;
    virtual Outcome<Decided<std::vector<DecisionView>>> adopt(const AdoptDecision& wanted) = 0;
    [[nodiscard]] virtual AdmissionView admission() const = 0;
    [[nodiscard]] virtual Outcome<Rulings> draft_rulings(const AdmissionOrder& order) const = 0;
    virtual Outcome<void> take_rulings(const Rulings& signed_rulings) = 0;
    /// `ticket`: as base64url, without its secret.
    virtual Outcome<void> take_invitation(const std::string& ticket) = 0;
    [[nodiscard]] virtual EvictionHolders eviction_holders() const = 0;
    [[nodiscard]] virtual RolloutView rollout() const = 0;
    virtual Outcome<Decided<RolloutView>> propose_rollout(const ProposeRollout& wanted) = 0;
    virtual Outcome<RolloutView> return_rollout() = 0;
    [[nodiscard]] virtual SummaryView summary() const = 0;
    virtual void set_summary(const SetSummary& wanted, Reply<Decided<SummaryView>> reply) = 0;
    /// A value of this host for the summary of its zone; nothing: remove it.
    virtual Outcome<SummaryView> set_zone_value(const std::string& key,
                                                const std::optional<std::string>& value) = 0;
};

class NativeOverlay {
public:
    virtual ~NativeOverlay() = default;

    [[nodiscard]] virtual OverlayMap& map() = 0;
    [[nodiscard]] virtual OverlayQueries& queries() = 0;
    [[nodiscard]] virtual OverlayAdmin& admin() = 0;
    [[nodiscard]] virtual OverlayGroups& groups() = 0;
    [[nodiscard]] virtual OverlayJobs& jobs() = 0;

    // -- Records of members --
    [[nodiscard]] virtual Outcome<RecordView> record(const std::string& member) const = 0;
    virtual Outcome<KeyValue> set_record(const std::string& key, const std::string& value) = 0;
    virtual Outcome<void> erase_record(const std::string& key) = 0;

    // -- Members --
    /// Removes a dead or left member from the view.
    virtual Outcome<void> forget(const std::string& member) = 0;
    /// Contacts these seeds now.
    virtual Outcome<void> join(const std::vector<std::string>& seeds) = 0;
};

class GossiperlOverlay {
public:
    virtual ~GossiperlOverlay() = default;

    /// As effective: member_name and local_port as they are.
    [[nodiscard]] virtual gossiperl::Settings gossiperl_settings() const = 0;
    /// Ourselves first.
    [[nodiscard]] virtual std::vector<gossiperl::MemberView> gossiperl_members() const = 0;
    [[nodiscard]] virtual std::vector<gossiperl::SubscriptionView> subscriptions() const = 0;
    virtual Outcome<void> send_digest(gossiperl::Digest digest) = 0;
};

}  // namespace grapevine::control
