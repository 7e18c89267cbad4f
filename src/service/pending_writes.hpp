#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "service/stored.hpp"

namespace grapevine::service {

/// Which rows of this host's services are dirty, which writes are in flight, and how to undo a
/// registration whose write fails. A row is named by its id; the empty id is the drain of the host.
///
/// The rows of a failed write are dirty again, and lazy writes then wait for kRetryPause.
class PendingWrites {
public:
    using Number = std::uint64_t;
    static constexpr Duration kRetryPause = std::chrono::seconds(1);

    /// An instance as it was before a registration replaced or removed it.
    struct Former {
        Registration registration;
        std::vector<Health::Memory> checks{};
        std::vector<Process> earlier{};
        bool is_stopping = false;
    };
    /// Takes back a registration that is not on the disk yet.
    struct Undo {
        std::string id;
        std::optional<Former> replaced{};
        std::vector<Former> displaced{};  ///< These instances had ended.
    };
    struct Write {
        Number number = 0;
        std::set<std::string> ids;
        std::optional<Undo> undo{};
    };

    void mark_dirty(const std::string& id) { dirty_.insert(id); }
    void mark_dirty(std::set<std::string> ids) { dirty_.merge(ids); }
    /// Puts all dirty rows in flight. Null if a lazy write has no rows, or must wait.
    [[nodiscard]] const Write* begin(storage::Durability durability) {
        // While the disk fails, only users' commands try it before the pause is over.
        if (durability == storage::Durability::lazy && (dirty_.empty() || retry_at_ != kNever))
            return nullptr;
        retry_at_ = kNever;
        const Number number = ++last_number_;
        return &(in_flight_[number] = {number, std::exchange(dirty_, {})});
    }
    void set_undo(Number number, Undo undo) { in_flight_.at(number).undo = std::move(undo); }
    /// What has happened to this id since stands, whatever becomes of earlier writes.
    void drop_undos(const std::string& id) {
        for (auto& [number, write] : in_flight_) {
            if (write.undo && write.undo->id == id) write.undo.reset();
        }
    }
    /// Returns what the caller must undo. If a later write in flight replaces the same
    /// registration, that write inherits the undo.
    [[nodiscard]] std::optional<Undo> complete(Instant now, Number number, bool is_written) {
        const auto ended = in_flight_.extract(number);
        if (is_written || !ended) return std::nullopt;
        dirty_.merge(ended.mapped().ids);
        retry_at_ = std::min(retry_at_, now + kRetryPause);
        std::optional<Undo>& undo = ended.mapped().undo;
        for (auto later = in_flight_.upper_bound(number); undo && later != in_flight_.end();
             ++later) {
            std::optional<Undo>& next = later->second.undo;
            if (!next || next->id != undo->id) continue;
            next->replaced = std::move(undo->replaced);
            std::ranges::move(undo->displaced, std::back_inserter(next->displaced));
            return std::nullopt;
        }
        return std::move(undo);
    }

    [[nodiscard]] bool has_dirty() const { return !dirty_.empty(); }
    /// When to begin a flushed write, because one has failed.
    [[nodiscard]] Instant retry_at() const { return retry_at_; }

private:
    std::set<std::string> dirty_;
    std::map<Number, Write> in_flight_;
    Number last_number_ = 0;
    Instant retry_at_ = kNever;
};

}  // namespace grapevine::service
