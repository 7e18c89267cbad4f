#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <vector>

#include "control/overlay.hpp"
#include "daemon/pump/map/key_recorder.hpp"
#include "daemon/pump/map/state_copy.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/pump/pump_context.hpp"

namespace grapevine::daemon {

/// Reads and changes the shared map of a native overlay for its users, reports its changes to the
/// log, and exchanges full copies with other members. The map itself is protocol::SharedMap.
///
/// While writes to the disk fail, users' changes are refused.
class MapRequests final : public control::OverlayMap {
public:
    MapRequests(const PumpContext& pump, KeyRecorder& recorder)
        : pump_(pump), recorder_(recorder) {}

    [[nodiscard]] Outcome<control::StateEntryView> state(
        const std::string& key, const std::string& elements_after) override;
    void list_state(const control::ListState& wanted,
                    control::Reply<control::StatePage> reply) override;
    [[nodiscard]] Outcome<control::KeyHistoryView> key_history(const std::string& key) override {
        return recorder_.history_of(key);
    }
    [[nodiscard]] std::vector<control::HistoryEntry> key_changes(
        const control::HistoryQuestion& question) override {
        return recorder_.changes(question);
    }
    Outcome<control::StateEntryView> put_state(const control::PutState& wanted) override;
    void load_state(control::LoadState wanted, control::Reply<void> reply) override;
    Outcome<void> erase_state(const std::string& key, std::optional<Stamp> expected) override;
    Outcome<control::StateEntryView> count_state(const control::CountState& wanted) override;
    void await_disk(control::Reply<void> reply) override;
    void change_state_set(control::ChangeStateSet wanted,
                          control::Reply<control::StateEntryView> reply) override;

    /// As control::Overlay::when_written. Completes the deletion of a large set first.
    void when_written(control::LongTasks::Done done);
    Outcome<void> write_services(const service::EntryWrites& entries);
    /// Steps that pass entries of the shared map to `take`, until it returns false.
    control::LongTasks::Step map_reader(control::ListState wanted,
                                        std::function<bool(control::StateEntryView)> take);
    /// Steps that pass the entries of these keys to `take`. Missing keys are skipped.
    control::LongTasks::Step keys_reader(std::vector<std::string> keys,
                                         std::function<bool(control::StateEntryView)> take);

    /// Serves copies on the TCP port of `bound`. Call once, before the overlay's first input.
    /// Returns the listener of the TCP port; null if the port was taken.
    runtime::PskListener* open_copies(const Endpoint& bound);
    void fetch_copy(const overlay::Overlay::CopyWanted& wanted);
    /// See StateCopies::interrupt.
    void interrupt_copies();

    void note_state(const overlay::Overlay::StateChanged& changed);
    void note_reload(const overlay::Overlay::StateReloaded& reloaded);

private:
    using Progress = control::LongTasks::Progress;
    using WriteStep = std::move_only_function<Outcome<Progress>(Instant)>;

    Outcome<void> check_store();
    /// Changes the shared map, unless writes to the disk are failing.
    template <typename Write>
    std::invoke_result_t<Write, Instant> write_state(Write write);
    /// The same in several turns. Calls `done` when all steps are on the disk.
    void write_in_steps(WriteStep step, control::LongTasks::Done done);
    void note_entry(const std::string& key);
    void note_large_set();

    const PumpContext& pump_;
    KeyRecorder& recorder_;
    overlay::Overlay& overlay_ = pump_.overlay;
    WriteStep rest_of_change_;            ///< For the `when_written` that follows the change.
    std::set<std::string> changed_sets_;  ///< Large sets with changes not yet reported.
    std::string noted_set_;               ///< The last one of this pass through them.
    runtime::Timer changed_sets_timer_{pump_.loop, [this] { note_large_set(); }};
    std::optional<StateCopies> copies_;
};

}  // namespace grapevine::daemon
