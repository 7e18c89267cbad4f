#pragma once

#include "render/causes.hpp"
#include "render/feed.hpp"
#include "render/installer.hpp"
#include "render/listed_hosts.hpp"
#include "render/omissions.hpp"
#include "render/turn.hpp"

namespace grapevine::render {

/// Keeps the files of one group equal to what their templates make of the view.
class Group {
public:
    /// Puts back files that a crash left half replaced. `saved`: from `System::load`.
    Group(Context& context, const GroupSpec& spec, Feed& feed, const json::value& saved);

    /// The view has become settled.
    void note_view();
    void note(const Change& change);
    /// Somebody waits until an evicted host is out of the files.
    void note_eviction();
    void advance();

    /// Null unless it reads this service.
    [[nodiscard]] Pace* pace_for(const std::string& service) {
        return reads_service(reads_, service) ? &pace_ : nullptr;
    }
    [[nodiscard]] bool is_busy() const { return installer_.is_busy(); }
    /// False only if it is known that no file names the host with this id.
    [[nodiscard]] bool may_name(std::string_view host) const;
    /// Of the last attempt; empty before the first.
    [[nodiscard]] const std::optional<Outcome<void>>& outcome() const { return outcome_; }
    /// All files exist after an attempt, though perhaps old ones.
    [[nodiscard]] bool has_files() const { return has_files_; }

private:
    void attempt();
    Outcome<std::vector<Replacement>> plan();
    Outcome<std::string> text_of(const TemplateSpec& spec, const Frame& frame);
    Outcome<Replacement> plan_file(const TemplateSpec& spec);
    void show(const std::vector<Replacement>& replacements);
    void end_installation(const Outcome<void>& installed);
    void report_success();
    void report_omissions();
    Outcome<void> note_listed_hosts(Outcome<void> outcome);
    void finish(Outcome<void> outcome);
    [[nodiscard]] bool lacks_a_file() const;

    Context& context_;
    const GroupSpec& spec_;
    Selections reads_;  ///< Of all templates.
    Pace pace_;
    Installer installer_;
    ListedHosts listed_;
    std::optional<Turn> turn_;
    json::value slots_;  ///< By target, as in the files.
    json::object planned_slots_;
    bool was_isolated_ = false;
    bool is_held_ = false;   ///< A list is too short or too long.
    bool is_short_ = false;  ///< The same, perhaps only without the instances that are left out.
    Omissions omissions_;
    bool is_repeated_ =
        false;  ///< The attempt goes on without the instances that a command refused.
    Causes causes_;
    std::string cause_;  ///< Of the present attempt.
    Texts written_;      ///< Its files.
    std::optional<std::uint64_t> shown_;
    std::optional<Outcome<void>> outcome_;
    bool has_files_ = false;
};

}  // namespace grapevine::render
