#pragma once

#include <map>
#include <optional>
#include <string>

#include "render/context.hpp"

namespace grapevine::render {

/// Until host names that a command has refused are offered to it again.
inline constexpr Duration kRefusedNameRetry = std::chrono::seconds(30);

/// The instances that the files of a group leave out, so that they do not hold up the others.
///
/// A template finds those whose values it cannot write. Only the program knows whether it needs to
/// resolve a host name: if a command fails and names the host name of an instance, the instances
/// with that name are left out, and tried again after kRefusedNameRetry.
class Omissions {
public:
    /// Forgets those of the last plan.
    void begin_plan() { left_out_.clear(); }
    /// The instances whose host names a command has refused.
    [[nodiscard]] Faults refused(const View& view) const;
    /// Notes which of `faults` the lists of a file would have had.
    void add(const View& view, const Selections& reads, const Faults& faults);

    /// A command has failed. True if it names host names that are not left out yet.
    bool blame(const View& view, const Selections& reads, const Refusal& failure, Instant now);
    /// True once, when the refused names are to be tried again.
    bool is_retry_due(Moment& moment);

    /// Names those of the last plan, if there are any.
    [[nodiscard]] std::optional<Refusal> summary() const;

private:
    std::map<std::string, Refusal> refused_names_;
    Instant retry_at_ = kNever;
    std::map<std::string, Refusal> left_out_;  ///< By "ID on HOST".
};

}  // namespace grapevine::render
