#include <algorithm>
#include <fmt/core.h>
#include <map>

#include "render/causes.hpp"
#include "render/handler.hpp"
#include "render/model.hpp"
#include "render/mutant.hpp"
#include "render/problems/due_list.hpp"
#include "render/problems/open_posts.hpp"
#include "render/serf.hpp"

// Handlers on members, services, records and keys. They get the difference between the lists of
// their last run and the present ones, so a burst is one run and no change is lost in a restart.
namespace grapevine::render {
namespace {

/// More than the delay of the next host in the line, and less than that of the one behind it.
constexpr Duration kMissedRunDelay = std::chrono::seconds(15);

json::value compared_row(const Selection& read, const json::value& row) {
    if (!read.is_due_only || row.is_null()) return compared_part(read.kind, row);
    return json::object{{"id", value_at(row, "id")},
                        {"is_critical", value_at(row, "is_critical") == true}};
}

json::value compared_lists(const Selections& reads, json::value lists) {
    for (const Selection& read : reads) {
        if (!value_at(lists, read.name).is_array()) continue;
        for (json::value& row : lists.get_object()[read.name].get_array()) {
            row = compared_row(read, row);
        }
    }
    return lists;
}

json::array differences(const Selections& reads, const json::value& before,
                        const json::value& after) {
    json::array changes;
    for (const Selection& read : reads) {
        const auto add = [&](const char* kind, const json::value& old, const json::value& present) {
            changes.push_back(
                json::object{{"list", read.name}, {"kind", kind}, {"old", old}, {"new", present}});
        };
        std::map<std::string, json::value> left;
        for (const json::value& row : items_at(before, read.name))
            left[id_of(read.kind, row)] = row;
        for (const json::value& row : items_at(after, read.name)) {
            const std::string id = id_of(read.kind, row);
            const json::value& old = left[id];
            if (compared_row(read, old) != compared_row(read, row)) {
                add(old.is_null() ? "added" : "changed", old, row);
            }
            left.erase(id);
        }
        for (const auto& [id, row] : left) add("removed", row, {});
    }
    return changes;
}

/// Equal on hosts that see the same lists.
std::string fingerprint_of(const Selections& reads, const json::value& whole) {
    json::value lists = compared_lists(reads, whole);
    if (!lists.is_object()) return {};
    for (auto& list : lists.get_object()) {
        for (json::value& row : list.value().get_array()) row.get_object()["is_self"] = false;
    }
    return fmt::format("{:016x}", hash_of(to_json(std::move(lists))));
}

/// Daemons see a recovery at different times, and one that has seen a relapse waits a minute
/// longer.
constexpr Duration kDisagreementTime = std::chrono::seconds(90);

/// Any member can write anything to the shared map.
bool has_lists_of(const Selections& reads, const json::value& lists) {
    return lists.is_object() && lists.get_object().size() == reads.size() &&
           std::ranges::all_of(reads, [&](const Selection& read) {
               const json::array* const rows = value_at(lists, read.name).if_array();
               return rows != nullptr && std::ranges::all_of(*rows, &json::value::is_object);
           });
}

std::string_view last_line(std::string_view output) {
    output = output.substr(0, output.find_last_not_of(" \r\n") + 1);
    return output.substr(output.rfind('\n') + 1);
}

class ChangeHandler final : public Handler {
public:
    ChangeHandler(Context& context, const HandlerSpec& spec, Feed& feed, const json::value& saved)
        : Handler(context, spec, feed),
          handled_(value_at(value_at(saved, saved_name()), "lists")),
          posts_(value_at(value_at(saved, saved_name()), "posts")),
          is_start_owed_(spec.is_run_at_start || GV_NAIVE(handle_at_start)) {
        // Serf reports all members as joined at first.
        if (spec.is_serf && handled_.is_null()) handled_.emplace_object();
    }

    void note_view() override {
        watch_posts();
        if (std::ranges::any_of(spec_.reads, &Selection::is_due_only))
            steady_at_ = context_.moment.now + kRediscoveryTime;
        // The daemon may still list our own `render_waiting`, so problems get their quiet time.
        if (reads_problems(spec_.reads)) return pace_.note_change(context_.moment.now);
        pace_.look_at(context_.moment.now);
    }

    void note(const Change& change) override {
        if (!concerns(change, spec_.reads)) return;
        pace_.note_change(context_.moment.now);
        if (change.is_write()) pace_.note_write(context_.moment.now);
        if (change.is_shift()) pace_.hurry();
        causes_.note(change);
    }

    Pace* pace_for(const std::string& service) override {
        return reads_service(spec_.reads, service) ? &pace_ : nullptr;
    }

private:
    void look() override {
        // Another host has reported them.
        if (!undelivered_.is_null() && done_anywhere() != last_done_) undelivered_ = nullptr;
        if (steady_at_ && context_.moment.has_come(*steady_at_)) {
            steady_at_.reset();
            pace_.look_at(context_.moment.now);
        }
        const auto is_over = [&](const auto& each) {
            return context_.moment.has_come(each.second);
        };
        if (std::erase_if(ended_elsewhere_, is_over) > 0) pace_.look_at(context_.moment.now);
        if (adopt_last_run()) {
            waits_since_ = kNever;
            pace_.look_at(context_.moment.now);
        }
        if (restore_at_ && context_.moment.has_come(*restore_at_)) restore_posts();
        if (is_due() && !read_lists()) return;
        if (waits_since_ == kNever) return;
        const std::string done = done_anywhere();
        if (done == fingerprint_ && !is_end_owed_) {
            context_.reports.clear(control::ConditionKind::handler_failing, spec_.id);
            return accept();
        }
        // Another host is at work, though it is not up to date yet.
        if (std::exchange(last_done_, done) != done) waits_since_ = context_.moment.now;
        if (!is_ours(waits_since_ + (has_missed(done) ? kMissedRunDelay : Duration()))) return;
        const json::array changes = differences(spec_.reads, handled_, present_);
        if (spec_.is_serf) {
            return run(serf_member_commands(spec_, context_.view.self(),
                                            items_at(present_, "members"), changes));
        }
        run({command_for(is_start_owed_ ? "start" : "change",
                         {{"old", handled_}, {"new", present_}, {"changes", changes}})});
    }

    [[nodiscard]] bool shares_lists() const {
        return spec_.is_on_one_host && !spec_.reads.empty() &&
               std::ranges::all_of(spec_.reads, &Selection::is_due_only);
    }

    /// Goes on from what another host has posted, so that a host which returns or is new repeats
    /// nothing. Returns whether that differs from what this host knew.
    bool adopt_last_run() {
        if (!shares_lists()) return false;
        const std::string done = done_anywhere();
        if (done.empty() || done == adopted_) return false;
        json::value lists = json_or_null(lists_anywhere());
        // The two keys arrive one after the other.
        if (!has_lists_of(spec_.reads, lists) || fingerprint_of(spec_.reads, lists) != done)
            return false;
        adopted_ = done;
        if (done == fingerprint_of(spec_.reads, handled_)) return false;
        for (auto& list : lists.get_object()) {
            for (const json::value& row : items_at(handled_, list.key()))
                ended_elsewhere_[string_at(row, "id")] = context_.moment.now + kDisagreementTime;
            for (json::value& row : list.value().get_array()) {
                ended_elsewhere_.erase(string_at(row, "id"));
                // Our own rows have all fields.
                for (const json::value& own : items_at(present_, list.key())) {
                    if (string_at(own, "id") != string_at(row, "id")) continue;
                    json::object whole = own.as_object();
                    for (const auto& field : row.get_object()) whole[field.key()] = field.value();
                    row = std::move(whole);
                }
            }
        }
        handled_ = std::move(lists);
        is_end_owed_ = false;
        save_lists();
        return true;
    }

    void save_lists() {
        json::object state{{"lists", handled_}};
        if (shares_lists()) state["posts"] = posts_.saved();
        save(state);
        watch_posts();
    }

    void watch_posts() {
        restore_at_.reset();
        if (!shares_lists() || !posts_.are_missing_in(handled_)) return;
        restore_at_ = context_.moment.now + OpenPosts::kNewsTime;
        context_.moment.wake_at(*restore_at_);
    }

    /// Takes back the rows that this host has posted, and that the others never knew.
    void restore_posts() {
        std::vector<json::value> ends;
        for (const json::value* row : context_.view.rows(Kind::keys, key("ends/")))
            ends.push_back(json_or_null(string_at(*row, "value")));
        for (const std::string& id : posts_.restore(handled_.as_object(), ends)) {
            ended_elsewhere_.erase(id);
            is_end_owed_ = true;
            waits_since_ = kNever;
            pace_.look_at(context_.moment.now);
        }
        save_lists();
    }

    void share_run() {
        const std::string own = key("ends/") + context_.view.self_id();
        const std::string ends =
            posts_.note_run(context_.moment.wall, differences(spec_.reads, handled_, present_),
                            json_or_null(string_at(context_.view.find(Kind::keys, own), "value")));
        if (!ends.empty()) context_.reports.put(own, ends, OpenPosts::kEndsLifetime);
        announce_lists(shared_form(present_));
    }

    /// Another host has reported problems while this one was away. Our `changes` would repeat some
    /// and omit the end of others, such as our own death, so a host that is up to date goes first.
    [[nodiscard]] bool has_missed(const std::string& done) const {
        return reads_problems(spec_.reads) && !done.empty() && !is_end_owed_ &&
               done != fingerprint_of(spec_.reads, handled_);
    }

    /// Returns whether there is work.
    bool read_lists() {
        const Instant since = std::exchange(waits_since_, kNever);
        auto found = lists();
        if (!found) {
            // Reaching the minimum is a change, also at the first start.
            if (handled_.is_null() && is_held()) handled_.emplace_object();
            return false;
        }
        pace_.clear();
        cause_ = causes_.take();
        for (const Selection& read : spec_.reads) {
            if (!read.is_due_only) continue;
            json::array& list = (*found)[read.name].get_array();
            const auto is_ended = [&](const json::value& row) {
                return ended_elsewhere_.contains(string_at(row, "id"));
            };
            list.erase(std::ranges::remove_if(list, is_ended).begin(), list.end());
            list = context_.view.due().with_unfinished(
                list, items_at(handled_, read.name), steady_at_ ? Contact::fresh : Contact::steady);
            add_undelivered(list, items_at(undelivered_, read.name), items_at(handled_, read.name));
        }
        present_ = *std::move(found);
        fingerprint_ = fingerprint_of(spec_.reads, present_);
        const bool is_same =
            compared_lists(spec_.reads, handled_) == compared_lists(spec_.reads, present_);
        if (!is_start_owed_ && (handled_.is_null() || is_same)) {
            if (is_same && !spec_.is_serf) {
                context_.reports.clear(control::ConditionKind::handler_failing, spec_.id);
            }
            accept();
            return false;
        }
        waits_since_ = std::min(since, context_.moment.now);
        return true;
    }

    void finish(const Outcome<std::string>& result) override {
        waits_since_ = kNever;
        if (!result) {
            if (std::ranges::any_of(spec_.reads, &Selection::is_due_only)) undelivered_ = present_;
            return;
        }
        if (shares_lists()) share_run();
        announce_done(adopted_ = fingerprint_);
        if (const auto action = last_line(*result); spec_.is_announced && !action.empty()) {
            context_.reports.announce(fmt::format("render.handler.{}", spec_.name),
                                      context_.view.self(), action, cause_);
        }
        accept();
    }

    void accept() {
        waits_since_ = kNever;
        is_start_owed_ = is_end_owed_ = false;
        pace_.note_done();
        causes_.forget_taken();
        // They may be over by now.
        if (!std::exchange(undelivered_, nullptr).is_null()) pace_.look_at(context_.moment.now);
        if (handled_ == present_) return;
        handled_ = present_;
        save_lists();
    }

    json::value handled_;  ///< Null before the first start.
    OpenPosts posts_;
    std::optional<Instant> restore_at_;  ///< While `handled_` lacks some of `posts_`.
    bool is_end_owed_ = false;  ///< `handled_` has rows whose end no other host would post.
    json::value present_;
    json::value undelivered_;  ///< The lists of a failed run that had due problems, or null.
    std::string fingerprint_;  ///< Of `present_`.
    Causes causes_;
    std::string cause_;  ///< Of `present_`.
    std::string last_done_;
    std::string adopted_;  ///< The fingerprint of the last run that `handled_` has followed.
    /// The rows whose end another host has posted, and until when we do not contradict it.
    std::map<std::string, Instant> ended_elsewhere_;
    Instant waits_since_ = kNever;
    std::optional<Instant> steady_at_;  ///< While the contact to the daemon is fresh.
    bool is_start_owed_;
};

}  // namespace

std::unique_ptr<Handler> make_change_handler(Context& context, const HandlerSpec& spec, Feed& feed,
                                             const json::value& saved) {
    return std::make_unique<ChangeHandler>(context, spec, feed, saved);
}

}  // namespace grapevine::render
