#pragma once

#include <memory>
#include <set>
#include <string>

#include "render/context.hpp"

namespace grapevine::render {

/// The hosts that the files of a group name, and which of them are evicted. A list that is too
/// short keeps its old file, but not if that would send requests to a stolen host.
///
/// Without admission it stores and asks nothing.
class ListedHosts {
public:
    /// `saved`: from `System::load`.
    ListedHosts(Context& context, const GroupSpec& group, const json::value& saved);

    /// Those of `spec`, without a minimum where the old file names an evicted host.
    [[nodiscard]] Selections reads_of(const TemplateSpec& spec) const;
    /// `lists`: from `lists_of`.
    void plan(const TemplateSpec& spec, const json::object& lists);
    /// The planned files are in place.
    Outcome<void> commit();

    /// A member or an instance has gone, or may have.
    void note_removal() { has_news_ = true; }
    /// These two are for a group with a list that is too short.
    [[nodiscard]] bool is_question_due() const;
    /// Asks the daemon for the evictions if that is due. True: the plan may be outdated.
    bool ask();

private:
    Context& context_;
    std::string name_;    ///< For `System::save`.
    json::value listed_;  ///< By list, a table whose keys are the ids.
    json::object planned_;
    std::set<std::string> evicted_;
    std::unique_ptr<Job> asking_;
    Instant answered_at_ = Instant::min();
    bool has_news_ = false;
};

}  // namespace grapevine::render
