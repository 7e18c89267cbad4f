#include "render/group.hpp"

#include <fmt/core.h>

#include "render/formats/block.hpp"
#include "render/limits.hpp"
#include "render/model.hpp"
#include "render/mutant.hpp"
#include "render/program.hpp"

namespace grapevine::render {
namespace {

Selections all_reads(const GroupSpec& group) {
    Selections reads;
    for (const TemplateSpec& each : group.templates) {
        for (const Selection& read : each.reads) reads.push_back(read);
    }
    return reads;
}

template <typename Value>
Outcome<Value> in_file(const std::string& path, Outcome<Value> made) {
    if (!made) made.error().message = fmt::format("{}: {}", path, made.error().message);
    return made;
}

}  // namespace

Group::Group(Context& context, const GroupSpec& spec, Feed& feed, const json::value& saved)
    : context_(context),
      spec_(spec),
      reads_(all_reads(spec)),
      pace_(spec.timing, context.options.show ? Selections() : reads_),
      installer_(context, spec, value_at(saved, std::string(kJournalPrefix) + spec.name)),
      listed_(context, spec, saved),
      slots_(table_at(saved, fmt::format("slots.{}", spec.name))) {
    feed.want(reads_);
    if (context.options.show) return;
    if (const auto restored = installer_.restore(); !restored) {
        context.reports.raise(control::ConditionKind::template_failing, spec.name,
                              restored.error());
    }
    if (spec.turns.empty() || context.options.is_once) return;
    feed.want_keys(turn_.emplace(context, spec).prefix());
    feed.want_service(spec.turns);
}

bool Group::lacks_a_file() const {
    return std::ranges::any_of(spec_.templates, [&](const TemplateSpec& each) {
        return !context_.system.read(each.target.path).value_or(std::nullopt);
    });
}

void Group::note_view() {
    if (turn_) turn_->resume();
    listed_.note_removal();
    const Instant now = context_.moment.now;
    if (outcome_ || GV_NAIVE(wait_at_first_start)) return pace_.note_change(now);
    // A new template reaches many hosts at once, so the splay holds unless somebody waits for it.
    const Options& options = context_.options;
    const bool is_awaited = options.is_once || options.show ||
                            (options.program && !options.program->has_begun()) || lacks_a_file();
    pace_.look_at(is_awaited ? now : now + pace_.splay(context_.view.self_id()));
}

void Group::note(const Change& change) {
    const bool is_self = change.kind == Kind::members && change.record_key.empty() &&
                         value_at(change.after, "is_self") == true;
    const bool is_isolated = context_.view.lost_count() > 0 && context_.view.is_isolated();
    if (std::exchange(was_isolated_, is_isolated) != is_isolated)
        pace_.note_change(context_.moment.now);
    if (change.kind != Kind::keys && change.after.is_null()) listed_.note_removal();
    if (!is_self && !concerns(change, reads_)) return;
    pace_.note_change(context_.moment.now);
    if (change.is_write()) pace_.note_write(context_.moment.now);
    if (change.is_shift() || listed_.is_urgent(change)) pace_.hurry();
    causes_.note(change);
}

void Group::note_eviction() {
    listed_.note_eviction();
    if (is_short_) pace_.look_at(context_.moment.now);
    pace_.hurry();
}

bool Group::may_name(std::string_view host) const {
    if (is_busy() || !outcome_) return true;
    // A file that has been held since the start can name anybody.
    return listed_.knows_hosts() ? listed_.names(host) : !*outcome_ && has_files_;
}

Outcome<std::string> Group::text_of(const TemplateSpec& spec, const Frame& frame) {
    const View& view = context_.view;
    Faults left_out = omissions_.refused(view);
    // Each round leaves out at least one more instance.
    for (;;) {
        json::object slots = table_at(slots_, spec.target.path);
        auto lists = listed_.plan(spec, slots, left_out);
        if (!lists && lists.error().code == Refusal::Code::conflict) {
            // If the list is too short only without these, their fault is the cause to name.
            const auto first = std::ranges::find_if(left_out, [&](const auto& fault) {
                return selects_instance(spec.reads, view.find(Kind::service, fault.first));
            });
            is_short_ = true;
            is_held_ = first == left_out.end() || !listed_.plan(spec, slots, {});
            if (!is_held_) {
                return refuse(Refusal::Code::invalid,
                              fmt::format("{} cannot be written, and without such instances {}: {}",
                                          instance_name(view.find(Kind::service, first->first)),
                                          lists.error().message, first->second.message),
                              first->second.cure);
            }
        }
        Findings found;
        auto text = spec.text.render(model_of(spec, GV_TRY(std::move(lists)), view), spec.format,
                                     frame, found);
        if (text && !slots.empty()) planned_slots_[spec.target.path] = std::move(slots);
        if (text) omissions_.add_file(view, spec, left_out, std::move(found.lines));
        const auto is_known = [&](const auto& fault) { return left_out.contains(fault.first); };
        if (std::ranges::all_of(found.faults, is_known))
            return in_file(spec.source, std::move(text));
        for (auto& [id, why] : found.faults)
            why.message = fmt::format("{}: {}", spec.source, why.message);
        left_out.merge(found.faults);
    }
}

Outcome<Replacement> Group::plan_file(const TemplateSpec& spec) {
    const Target& target = spec.target;
    Replacement replacement{&spec};
    if (!target.path.empty()) replacement.before = GV_TRY(context_.system.read(target.path));
    File& file = replacement.after;
    file.mode = context_.system.new_file_mode();
    if (replacement.before && !GV_NAIVE(forget_attributes)) file = *replacement.before;
    Frame frame;
    if (!target.block.empty())
        frame = GV_TRY(in_file(target.path, frame_of(file.content, target.block)));
    std::string text = GV_TRY(text_of(spec, frame));
    if (!target.block.empty()) {
        text = GV_TRY(in_file(target.path, with_block(file.content, target.block, text)));
    }
    file.content = std::move(text);
    file.mode = spec.mode.value_or(file.mode);
    if (spec.user_id) file.user_id = spec.user_id;
    if (spec.group_id) file.group_id = spec.group_id;
    return replacement;
}

Outcome<std::vector<Replacement>> Group::plan() {
    is_held_ = is_short_ = false;
    planned_slots_.clear();
    omissions_.begin_plan();
    listed_.begin_plan();
    if (!context_.options.show) GV_TRY_VOID(installer_.restore());
    std::vector<Replacement> replacements;
    for (const TemplateSpec& each : spec_.templates) {
        Replacement replacement = GV_TRY(plan_file(each));
        if (replacement.before == replacement.after && !GV_NAIVE(reload_at_start)) continue;
        replacements.push_back(std::move(replacement));
    }
    return replacements;
}

void Group::show(const std::vector<Replacement>& replacements) {
    std::uint64_t hash = 0;
    for (const Replacement& each : replacements) hash += hash_of(each.after.content);
    if (std::exchange(shown_, hash) == hash) return;
    for (const Replacement& each : replacements) {
        context_.options.show(each.spec->target, each.before, each.after);
    }
}

void Group::attempt() {
    const Instant now = context_.moment.now;
    pace_.clear();
    is_repeated_ = false;
    auto planned = plan();
    if (!planned && planned.error().code == Refusal::Code::busy)
        return pace_.look_at(now + kModelRetry);
    const bool keeps_old_entries = planned ? listed_.plans_to_keep() : is_short_;
    if (keeps_old_entries && listed_.ask()) return pace_.look_at(now + kModelRetry);
    cause_ = causes_.take();
    if (!planned) return finish(std::unexpected(planned.error()));
    if (context_.options.show) show(*planned);
    if (context_.options.show || (planned->empty() && !installer_.owes_reload())) return finish({});
    if (turn_ && !turn_->take()) return pace_.look_at(now);
    written_.clear();
    for (const Replacement& each : *planned) written_.push_back(each.spec->target.path);
    installer_.begin(*std::move(planned));
    ++context_.installing;
}

void Group::end_installation(const Outcome<void>& installed) {
    const Instant now = context_.moment.now;
    is_repeated_ = !installed && omissions_.blame(context_.view, installed.error(), now);
    if (is_repeated_) return;
    if (installed) report_success();
    pace_.note_run(now);
    finish(installed);
}

void Group::report_success() {
    std::string logged = written_.empty() ? "reloaded" : "wrote";
    std::string action = logged;
    for (const std::string& path : written_) {
        logged += ' ' + path;
        action += ' ' + path.substr(path.rfind('/') + 1);
    }
    if (!cause_.empty()) logged += fmt::format(" ({})", cause_);
    context_.system.inform(fmt::format("{}: {}", spec_.name, logged));
    if (!spec_.is_announced) return;
    if (!written_.empty() && !spec_.reload.arguments.empty()) action += " and reloaded";
    const Program* const program = context_.options.program;
    if (program != nullptr && program->has_begun() && spec_.program != "none") {
        action += spec_.program == "restart" ? " and restarted" : " and sent " + spec_.program;
    }
    context_.reports.announce(fmt::format("render.template.{}", spec_.name), context_.view.self(),
                              action, cause_);
}

void Group::report_omissions() {
    const std::optional<Refusal> summary = omissions_.summary();
    if (!summary)
        return context_.reports.clear(control::ConditionKind::template_incomplete, spec_.name);
    if (context_.options.show_omission) return context_.options.show_omission(*summary);
    context_.reports.raise(control::ConditionKind::template_incomplete, spec_.name, *summary);
}

Outcome<void> Group::note_listed_hosts(Outcome<void> outcome) {
    if (const auto kept = outcome ? listed_.commit() : std::nullopt) {
        is_held_ = is_short_ = true;
        outcome = std::unexpected(*kept);
    }
    if (!outcome && listed_.names_evicted_host()) {
        is_held_ = false;
        outcome.error().message.insert(0, "the old file still names an evicted host: ");
    }
    if (auto saved = listed_.save(); !saved && (outcome || is_held_)) {
        is_held_ = is_short_ = false;
        return saved;
    }
    return outcome;
}

void Group::finish(Outcome<void> outcome) {
    if (outcome && slots_.get_object() != planned_slots_ && !context_.options.show) {
        outcome = context_.system.save(fmt::format("slots.{}", spec_.name), planned_slots_);
        if (outcome) slots_ = planned_slots_;
    }
    const bool is_written = outcome.has_value();
    if (!context_.options.show) outcome = note_listed_hosts(std::move(outcome));
    Reports& reports = context_.reports;
    if (outcome || is_held_) reports.clear(control::ConditionKind::template_failing, spec_.name);
    if (!is_held_) reports.clear(control::ConditionKind::template_held, spec_.name);
    if (outcome) {
        report_omissions();
        pace_.note_success();
        pace_.note_done();
        causes_.forget_taken();
    } else {
        reports.raise(is_held_ ? control::ConditionKind::template_held
                               : control::ConditionKind::template_failing,
                      spec_.name, outcome.error());
        if (is_short_) {
            pace_.note_done(fmt::format("{}: {}", spec_.name, outcome.error().message),
                            is_written ? listed_.kept_lists() : Selections());
        } else {
            pace_.note_failure(context_.moment.now);
        }
    }
    if (turn_) turn_->give_back();
    has_files_ = outcome || !lacks_a_file();
    outcome_ = std::move(outcome);
}

void Group::advance() {
    Moment& moment = context_.moment;
    if (!is_busy() && omissions_.is_retry_due(moment)) pace_.look_at(moment.now);
    if (is_short_ && listed_.is_question_due()) pace_.look_at(moment.now);
    const auto is_due = [&] {
        const bool is_over = context_.options.is_once && outcome_;
        return !is_busy() && !is_over && context_.may_begin &&
               (is_repeated_ || moment.has_come(pace_.due(context_.view.self_id()))) &&
               std::max(context_.installing, context_.attempts) < kGroupsAtOnceMax;
    };
    if (is_due() && (!turn_ || !turn_->is_waiting() || turn_->take())) {
        ++context_.attempts;
        attempt();
        moment.wake_at(moment.now);
    }
    if (const auto installed = is_busy() ? installer_.advance() : std::nullopt) {
        --context_.installing;
        end_installation(*installed);
        moment.wake_at(moment.now);
    }
    if (turn_) turn_->advance();
    context_.reports.watch_for_loop(moment, pace_, spec_.name);
}

}  // namespace grapevine::render
