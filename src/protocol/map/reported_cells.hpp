#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include "base/time.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// The cells that a condition is about, by their encoded ids. A cell leaves when it changes, and
/// all leave a fixed time after the last one was added. Bounds: kReportedCellsMax.
class ReportedCells {
public:
    explicit ReportedCells(Duration life) : life_(life) {}

    /// False if the cell is only counted: its id is empty, or there is no room.
    bool add(Instant now, std::string id) {
        end_ = now + life_;
        if (id.empty() || ids_.size() == kReportedCellsMax) {
            ++unnamed_count_;
            return false;
        }
        ids_.insert(std::move(id));
        return true;
    }
    void erase(const std::string& id) { ids_.erase(id); }
    /// At the deadline, ends the report and returns what was still in it.
    std::set<std::string> advance(Instant now) {
        if (now < end_) return {};
        end_ = kNever;
        unnamed_count_ = 0;
        return std::exchange(ids_, {});
    }

    [[nodiscard]] Instant deadline() const { return end_; }
    [[nodiscard]] const std::set<std::string>& ids() const { return ids_; }
    [[nodiscard]] std::size_t count() const { return ids_.size() + unnamed_count_; }

private:
    Duration life_;
    Instant end_ = kNever;
    std::set<std::string> ids_;
    std::size_t unnamed_count_ = 0;
};

}  // namespace grapevine::protocol
