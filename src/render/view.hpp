#pragma once

#include <array>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "render/problems/due_list.hpp"
#include "render/system.hpp"

namespace grapevine::render {

/// One member, instance, key or problem before and after. Null: it is not there.
struct Change {
    Kind kind;
    json::value before;
    json::value after;
    std::string record_key;  ///< Not empty: only this key of the member's record has changed.
    std::optional<Choice> choice{};  ///< Present: only lists with this choice have changed.
    bool was_choice_empty = false;

    /// This host begins or ceases to avoid the instance, or has one to use after it had none.
    [[nodiscard]] bool is_shift() const;
    /// It is of a key or a record, which the command of a group or handler may have written.
    [[nodiscard]] bool is_write() const { return kind == Kind::keys || !record_key.empty(); }
};

/// The renderer's copy of what its daemon knows, in the form that templates see. It leaves out what
/// changes without a meaning for them: ages, round trips, suspicions.
class View {
public:
    using Rows = std::vector<const json::value*>;

    /// These take documents of the API.
    void put_member(const json::value& member);
    void put_instance(const json::value& instance);
    void put_key(const json::value& entry);
    void put_record(const std::string& member_id, const json::array& entries);
    void apply(const Item& item);
    /// Replaces all problems and alerts by those of the daemon's status. Another reason, cure, time
    /// or consequence is no change.
    void put_problems(const json::value& status);
    [[nodiscard]] const DueList& due() const { return due_; }
    /// This is a change without rows, so that the readers of the problems report the failure.
    void lose_problems(Refusal why);
    /// Refuses as `busy` before the first answer of the daemon, and after a failure with that.
    [[nodiscard]] const Outcome<void>& problems_known() const { return problems_known_; }

    /// Replaces the rows of a choice with those of the daemon's answer; the first is no change.
    /// They are kept apart from the agreed ones, because the stream can report that the last chosen
    /// instance has failed before an answer names its successor. An avoided instance has the status
    /// "avoided", and is not available.
    void put_choice(const Choice& choice, const json::value& answer);
    /// This is a change without rows, and so is the next `put_choice`.
    void lose_choice(const Choice& choice, Refusal why);
    /// Refuses as `busy` before the first answer of the daemon, and after a failure with that.
    [[nodiscard]] Outcome<Rows> rows_of(const Choice& choice) const;

    /// The instances whose hosts have died since `forget_lost`.
    [[nodiscard]] std::size_t lost_count() const { return lost_.size(); }
    void forget_lost() { lost_.clear(); }
    /// No other member lives, and two or more are dead. Then the fault is more likely ours.
    [[nodiscard]] bool is_isolated() const;
    /// The row of an instance as it was before it was lost, or else `row`.
    [[nodiscard]] const json::value& before_loss(const json::value& row) const;

    /// Since the last call.
    std::vector<Change> take_changes() { return std::exchange(changes_, {}); }

    /// By id of the member or problem, by "service/host id/id", or by key. Null if there is none.
    [[nodiscard]] const json::value& find(Kind kind, const std::string& id) const;
    /// Sorted by these ids.
    [[nodiscard]] Rows rows(Kind kind, const std::string& prefix = {}) const;
    [[nodiscard]] std::size_t count(Kind kind) const { return table(kind).size(); }
    [[nodiscard]] const json::value& record(const std::string& member_id) const {
        return value_at(records_, member_id);
    }

    [[nodiscard]] const std::string& self_id() const { return self_id_; }
    [[nodiscard]] const json::value& self() const { return find(Kind::members, self_id_); }
    [[nodiscard]] bool is_alive(const std::string& member_id) const;
    /// Whether the member has left only because its daemon stopped.
    [[nodiscard]] bool may_be_restarting(const std::string& member_id) const {
        return restarting_.contains(member_id);
    }

private:
    using Table = std::map<std::string, json::value>;
    [[nodiscard]] const Table& table(Kind kind) const { return tables_[std::to_underlying(kind)]; }
    void set(Kind kind, const std::string& id, json::value row);
    [[nodiscard]] json::value with_status(json::value row) const;
    void set_instance(json::value row);

    std::array<Table, 4> tables_;
    Table lost_;
    std::set<std::string> restarting_;
    std::map<Choice, Outcome<Table>> choices_;
    Outcome<void> problems_known_ =
        refuse(Refusal::Code::busy, "the problems are not read yet", "");
    DueList due_;
    json::value records_ = json::object();
    std::string self_id_;
    std::vector<Change> changes_;
};

/// What `View::find` finds this row by.
std::string id_of(Kind kind, const json::value& row);

/// What decides whether a row has changed. Of a problem that is only what all hosts agree on: each
/// host has its own time for a death, and the output of a check can differ with each run. An
/// instance that is not external is equal to its row in a saved list that lacks `is_external`.
json::value compared_part(Kind kind, const json::value& row);

}  // namespace grapevine::render
