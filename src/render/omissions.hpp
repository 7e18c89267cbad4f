#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "render/context.hpp"

namespace grapevine::render {

/// Until instances that a command has refused are offered to it again.
inline constexpr Duration kRefusedInstanceRetry = std::chrono::seconds(30);

/// The instances that the files of a group leave out, so that they do not hold up the others.
///
/// A template finds those whose values it cannot write. Only the program knows the others, such as
/// one whose host name does not resolve: if a command fails and names a line of a file, the
/// instance of that line is left out until it changes, or for kRefusedInstanceRetry.
class Omissions {
public:
    /// Forgets the files of the last plan.
    void begin_plan();
    /// The instances that a command has refused.
    [[nodiscard]] Faults refused(const View& view) const;
    /// The plan has this file, without the instances of `faults`.
    void add_file(const View& view, const TemplateSpec& spec, const Faults& faults,
                  LineOwners lines);

    /// A command has failed. True if that leaves out further instances.
    bool blame(const View& view, const Refusal& failure, Instant now);
    /// True once, when the refused instances are to be tried again.
    bool is_retry_due(Moment& moment);

    /// Names those of the last plan, if there are any.
    [[nodiscard]] std::optional<Refusal> summary() const;

private:
    struct Refused {
        json::value row;
        Refusal why;
    };

    void refuse_line(const View& view, const std::set<std::string>& owners,
                     std::string_view message);

    std::map<std::string, Refused> refused_;  ///< By `id_of`; at most kRefusedInstancesMax.
    Instant retry_at_ = kNever;
    std::vector<std::pair<std::string, LineOwners>> files_;  ///< With their names.
    std::map<std::string, Refusal> left_out_;                ///< By `instance_name`.
};

/// "ID on HOST"
std::string instance_name(const json::value& row);

}  // namespace grapevine::render
