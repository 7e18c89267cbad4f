#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "render/context.hpp"
#include "render/last_entries.hpp"
#include "render/model.hpp"

namespace grapevine::render {

/// The hosts that the files of a group name, and which of them are evicted. A list that is too
/// short keeps its entries or its old file, but not if that would send requests to a stolen host.
///
/// Without admission it stores no hosts and asks nothing.
class ListedHosts {
public:
    /// `saved`: from `System::load`.
    ListedHosts(Context& context, const GroupSpec& group, const json::value& saved);

    void begin_plan() {
        planned_ = {};
        entries_.begin_plan();
    }
    /// Like `lists_of`, with `WhenEmpty::last_entries`. From an eviction until all lists are within
    /// their bounds again, no list holds the group: it goes below its minimum, or keeps entries.
    Outcome<json::object> plan(const TemplateSpec& spec, json::object& slots,
                               const Faults& left_out);
    [[nodiscard]] bool plans_to_keep() const { return planned_.kept.has_value(); }
    /// The planned files are in place. Returns why a list has kept its entries, if one has.
    [[nodiscard]] std::optional<Refusal> commit();
    [[nodiscard]] const Selections& kept_lists() const { return written_.kept_lists; }
    Outcome<void> save();

    [[nodiscard]] bool knows_hosts() const { return !written_.hosts.get_object().empty(); }
    [[nodiscard]] bool names(std::string_view host) const;
    [[nodiscard]] bool names_evicted_host() const;
    /// Whether it concerns a list that an eviction has left too short.
    [[nodiscard]] bool is_urgent(const Change& change) const;

    /// A member or an instance has gone, or may have.
    void note_removal() { has_news_ = true; }
    /// The next question is due at once.
    void note_eviction() {
        note_removal();
        answered_at_ = Instant::min();
    }
    /// These two are for a group with a list that is too short.
    [[nodiscard]] bool is_question_due() const;
    /// Asks the daemon for the evictions if that is due. True: the plan may be outdated.
    bool ask();

private:
    struct Files {
        /// By list, a table whose keys are the ids; and the lists below their minimum.
        json::value hosts = json::object();
        bool follows_eviction = false;  ///< A list has kept its entries for the sake of one.
        std::optional<Refusal> kept{};
        Selections kept_lists{};
    };

    /// For a list that is too short.
    [[nodiscard]] std::size_t lowest_minimum(const TemplateSpec& spec, const Selection& read) const;
    [[nodiscard]] bool is_just_empty(Selection read, const Faults& left_out) const;
    [[nodiscard]] bool is_below_minimum(const std::string& list) const;
    [[nodiscard]] bool is_in_use() const;
    [[nodiscard]] bool names_evicted_host(std::string_view list) const;

    Context& context_;
    const GroupSpec& group_;
    std::string name_;  ///< For `System::save`.
    json::value saved_;
    LastEntries entries_;
    Files written_;
    Files planned_;
    std::set<std::string> evicted_;
    std::unique_ptr<Job> asking_;
    Instant answered_at_ = Instant::min();
    unsigned failures_ = 0;
    bool has_news_ = false;
};

}  // namespace grapevine::render
