#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "control/long_tasks.hpp"

// Answers that grow with the fleet. They are made in steps, because their thread also answers DNS.
namespace grapevine::api {

/// One step encodes about so many instances, hosts or services, which takes a millisecond.
inline constexpr std::size_t kStepEntries = 100;

/// The JSON text of a list, in parts. One text that grows would be copied as a whole.
class LongList {
public:
    using Text = std::shared_ptr<const std::string>;
    using Progress = control::LongTasks::Progress;
    /// Adds the entries of one step.
    using Fill = std::move_only_function<Outcome<Progress>(LongList&)>;

    /// Passes on `head`, the entries with commas between them, and `tail`. A short list is done
    /// within this call.
    static void make(control::LongTasks& tasks, std::string head, std::string tail, Fill fill,
                     std::move_only_function<void(Outcome<Text>)> done);
    /// For a list whose entry number N is `encode(N)`.
    [[nodiscard]] static Fill each_of(std::size_t count,
                                      std::move_only_function<std::string(std::size_t)> encode);

    /// One entry, several with commas between them, or none.
    void add(std::string entries);

private:
    [[nodiscard]] Progress join_some();

    std::deque<std::string> parts_;
    std::size_t bytes_ = 0;  ///< Of the parts, each with a comma.
    std::string text_;
    bool has_entries_ = false;  ///< In `text_`.
};

}  // namespace grapevine::api
