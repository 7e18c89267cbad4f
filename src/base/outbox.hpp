#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

namespace grapevine {

/// The actions of a machine, in order, until its driver fetches them with `poll`. It has no limit
/// of its own: the driver empties it after every input, and the machine limits the actions per
/// input. It keeps its memory for the next input, unless it has held a burst.
template <typename Action>
class Outbox {
public:
    template <typename Alternative>
    void push(Alternative&& action) {
        actions_.emplace_back(std::forward<Alternative>(action));
    }

    /// The next action; nothing when drained.
    [[nodiscard]] std::optional<Action> pop() {
        if (actions_.empty()) return std::nullopt;
        return take_next();
    }

    [[nodiscard]] bool is_empty() const { return actions_.empty(); }

private:
    /// Room for the copies of one event to 64 members, and for its delivery.
    static constexpr std::size_t kKeptActions = 128;

    std::optional<Action> take_next() {
        // Moves the alternative, not the variant: g++ 12 warns that the storage of a moved variant
        // with vectors is uninitialised.
        auto next = std::visit(
            []<typename T>(T& action) {
                return std::optional<Action>(std::in_place, std::in_place_type<T>,
                                             std::move(action));
            },
            actions_[next_]);
        if (++next_ == actions_.size()) {
            next_ = 0;
            actions_.clear();
            if (actions_.capacity() > kKeptActions) actions_ = std::vector<Action>();
        }
        return next;
    }

    std::vector<Action> actions_;  ///< Empty when all were fetched.
    std::size_t next_ = 0;
};

}  // namespace grapevine
