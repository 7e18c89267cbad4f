#include <algorithm>
#include <fmt/core.h>

#include "render/event_place.hpp"
#include "render/event_progress.hpp"
#include "render/handler.hpp"
#include "render/limits.hpp"
#include "render/serf.hpp"

// Handlers on events. The daemon's log is their queue: after a failure they subscribe again with
// their cursor, and the daemon leaves out what they have had and reports what it no longer has.
namespace grapevine::render {
namespace {

/// Of the progress of one host in the shared map: far longer than events are retained.
constexpr Duration kProgressLifetime = std::chrono::hours(24);

class EventHandler final : public Handler {
public:
    EventHandler(Context& context, const HandlerSpec& spec, Feed& feed, const json::value& saved)
        : Handler(context, spec, feed),
          done_(value_at(saved, saved_name())),
          read_(done_.save()),
          progress_(value_at(value_at(saved, saved_name()), "positions")),
          has_channels_(truth_at(value_at(saved, saved_name()), "has_channels")) {}

private:
    enum class Work : std::uint8_t { nothing, event, missed };
    struct Waiting {
        Item item;
        Work work = Work::nothing;
        Instant since;
    };

    void listen() override {
        watch_line();
        if (has_failed_) {
            if (!context_.moment.has_come(retry_at_)) return;
            has_failed_ = false;
            stream_.reset();
            waiting_.clear();
            read_ = EventPlace(done_.save());
        }
        bool has_moved = false;
        while (stream_ && waiting_.size() < kHandlerEventsMax) {
            auto item = stream_->next();
            if (!item) break;
            if (item->kind == "ended") continue;
            if (item->kind == "paused") stream_.reset();
            const Work work = work_of(*item);
            if (work != Work::nothing) pace_.note_change(context_.moment.now);
            if (work != Work::nothing || !waiting_.empty()) {
                waiting_.push_back({*std::move(item), work, context_.moment.now});
            } else {
                done_.pass(*item, context_.moment.wall);
                has_moved = true;
            }
        }
        if (has_moved) keep();
        if (!needs_stream()) return;
        json::object wanted{{"topics", json::array(spec_.topics.begin(), spec_.topics.end())}};
        if (const std::string cursor = read_.cursor(); !cursor.empty()) wanted["cursor"] = cursor;
        stream_ = context_.system.subscribe(wanted);
    }

    Work work_of(const Item& item) {
        Loss loss = read_.pass(item, context_.moment.wall);
        const bool is_of_channel = number_at(item.data, "channel") != 0;
        if (item.kind == "event") {
            has_channels_ |= is_of_channel;
            return read_.is_before_start(item) ? Work::nothing : Work::event;
        }
        if (loss == Loss::none) return Work::nothing;
        // The events of `subscriber_topics` are not fetched again, and their streams jump whenever
        // any subscriber of this host returns. That concerns only a handler that gets such events.
        const bool is_restart = value_at(item.data, "cause") == "daemon_restart";
        if (is_restart && has_channels_) loss = Loss::likely;
        if (is_of_channel && !has_channels_) loss = Loss::doubt;
        if (loss == Loss::likely) {
            context_.system.warn(fmt::format("{}: events may be lost", spec_.id));
        } else if (!truth_at(item.data, "is_covered") && !is_of_channel) {
            context_.system.warn(fmt::format(
                "{}: a publisher has restarted, and its last events may be lost", spec_.id));
        }
        const bool is_wanted = spec_.on_missed == OnMissed::always ||
                               (spec_.on_missed == OnMissed::automatic && loss == Loss::likely);
        return is_wanted && !spec_.is_serf ? Work::missed : Work::nothing;
    }

    /// A host that has just gone may be restarting with a run that it could not report, so the
    /// others wait for it. One that has returned needs as long until its view has settled.
    void watch_line() {
        if (!spec_.is_on_one_host) return;
        if (!context_.may_begin) return ahead_.reset();
        const int ahead = hosts_ahead();
        const Instant now = context_.moment.now;
        if (ahead != ahead_.value_or(0)) line_settled_at_ = ahead_ ? now + kNextHostDelay : now;
        ahead_ = ahead;
    }

    /// The daemon may have stopped before it took the report of our last run.
    void note_view() override {
        if (spec_.is_on_one_host && !progress_.table().get_object().empty()) share_progress();
    }

    bool is_our_turn() {
        const Instant since = waiting_.front().since;
        // The turns count from the end of that wait, or two hosts would begin together. A host that
        // flaps must not stop the work.
        return is_ours(std::clamp(line_settled_at_, since, since + 3 * kNextHostDelay));
    }

    /// Each host writes a key of its own, so that a late write cannot undo that of another host.
    void drop_what_is_done() {
        const auto drop = [this](const EventProgress& done) {
            for (Waiting& each : waiting_) {
                if (each.work == Work::nothing || !done.has(each.item)) continue;
                each.work = Work::nothing;
            }
        };
        drop(progress_);
        if (!spec_.is_on_one_host) return;
        for (const json::value* row : context_.view.rows(Kind::keys, key("done")))
            drop(EventProgress(json_or_null(string_at(*row, "value"))));
    }

    void share_progress() {
        context_.reports.put(key("done/") + context_.view.self_id(), to_json(progress_.table()),
                             kProgressLifetime);
    }

    void look() override {
        if (has_failed_ || waiting_.empty()) return;
        drop_what_is_done();
        batch_ = 0;
        const Waiting& first = waiting_.front();
        if (first.work == Work::nothing) {
            context_.reports.clear(control::ConditionKind::handler_failing, spec_.id);
            return accept();
        }
        if (!is_due() || !is_our_turn()) return;
        const auto present = lists();
        if (!present) return;
        pace_.clear();
        json::array events;
        for (const Waiting& each : waiting_) {
            if (each.work != Work::nothing && each.work != first.work) break;
            if (each.work == Work::event) events.push_back(each.item.data);
            ++batch_;
            if (spec_.is_serf)
                return run({serf_event_command(spec_, context_.view.self(), first.item.data)});
        }
        run({command_for(first.work == Work::missed ? "missed" : "events",
                         {{"events", std::move(events)}, {"new", *present}})});
    }

    void finish(const Outcome<std::string>& result) override {
        has_failed_ = !result;
        failures_ = result ? 0 : failures_ + 1;
        retry_at_ = context_.moment.now + back_off(failures_);
        if (has_failed_) return;
        accept();
        if (spec_.is_on_one_host) share_progress();
    }

    /// The first `batch_` items are done, and so are those after them that need no work.
    void accept() {
        while (!waiting_.empty() && (batch_ > 0 || waiting_.front().work == Work::nothing)) {
            const Waiting& first = waiting_.front();
            done_.pass(first.item, context_.moment.wall);
            if (first.work != Work::nothing || first.item.kind == "event")
                progress_.add(first.item);
            waiting_.pop_front();
            if (batch_ > 0) --batch_;
        }
        keep();
        if (waiting_.empty()) {
            pace_.clear();
        } else {
            pace_.look_at(context_.moment.now);
        }
        context_.moment.wake_at(context_.moment.now);
    }

    void keep() {
        json::object state = done_.save();
        state["positions"] = progress_.table();
        state["has_channels"] = has_channels_;
        save(state);
    }

    EventPlace done_;  ///< Behind what is done.
    EventPlace read_;  ///< Behind what waits.
    EventProgress progress_;
    bool has_channels_;  ///< It has had an event of `subscriber_topics`.
    std::list<Waiting> waiting_;
    std::size_t batch_ = 0;
    bool has_failed_ = false;
    unsigned failures_ = 0;
    Instant retry_at_{};  ///< Not from `pace_`: new events must not shorten this wait.
    std::optional<int> ahead_;
    Instant line_settled_at_ = Instant::min();
};

}  // namespace

std::unique_ptr<Handler> make_event_handler(Context& context, const HandlerSpec& spec, Feed& feed,
                                            const json::value& saved) {
    return std::make_unique<EventHandler>(context, spec, feed, saved);
}

}  // namespace grapevine::render
