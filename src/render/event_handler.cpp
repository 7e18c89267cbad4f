#include <fmt/core.h>

#include "render/handler.hpp"
#include "render/limits.hpp"
#include "render/serf.hpp"

// Handlers on events. The daemon's log is their queue: after a failure they read again from their
// cursor, and the daemon reports what it no longer has. A cursor ends with the daemon, so they also
// keep the last sequence of each publisher, and skip what a restarted daemon delivers again.
namespace grapevine::render {
namespace {

std::string publisher_of(const Item& item) {
    return fmt::format("{}-{}-{}", string_at(item.data, "publisher"), number_at(item.data, "epoch"),
                       number_at(item.data, "channel"));
}

std::int64_t sequence_of(const Item& item) {
    return number_at(item.data, item.kind == "gap" ? "last" : "sequence");
}

bool is_behind(const Item& item, const json::value& positions) {
    return item.kind != "missed" && sequence_of(item) <= number_at(positions, publisher_of(item));
}

class EventHandler final : public Handler {
public:
    EventHandler(Context& context, const HandlerSpec& spec, Feed& feed, const json::value& saved)
        : Handler(context, spec, feed) {
        const json::value& state = value_at(saved, saved_name());
        cursor_ = read_cursor_ = string_at(state, "cursor");
        first_start_ms_ = number_at(state, "first_start_ms");
        positions_ = table_at(state, "positions");
    }

private:
    struct Waiting {
        Item item;
        Instant since;
    };

    void listen() override {
        if (has_failed_) {
            if (!context_.moment.has_come(retry_at_)) return;
            has_failed_ = false;
            stream_.reset();
            waiting_.clear();
            read_cursor_ = cursor_;
        }
        while (stream_ && waiting_.size() < kHandlerEventsMax) {
            auto item = stream_->next();
            if (!item) break;
            take(*std::move(item));
        }
        Request request{"GET", "/events"};
        for (const std::string& topic : spec_.topics) request.query.push_back({"topic", topic});
        if (!read_cursor_.empty()) request.query.push_back({"cursor", read_cursor_});
        is_opening_ |= !stream_;
        keep_stream(request);
    }

    void take(Item item) {
        if (cursor_.empty()) {
            cursor_ = read_cursor_ = item.cursor;
            first_start_ms_ = context_.moment.wall.unix_ms;
            keep();
        }
        // The cursor that opens a stream is already behind the `missed` that may follow it.
        if (std::exchange(is_opening_, false) || item.kind == "ended") return;
        read_cursor_ = item.cursor;
        // Only a restarted daemon delivers events that are older than this handler.
        if (value_at(item.data, "reason") == "unknown_position") has_daemon_restarted_ = true;
        const bool is_before_us = has_daemon_restarted_ && item.kind == "event" &&
                                  number_at(item.data, "published_at_ms") < first_start_ms_;
        if (!item.kind.empty() && !is_before_us && !is_behind(item, positions_)) {
            waiting_.push_back({std::move(item), context_.moment.now});
            pace_.note_change(context_.moment.now);
        } else if (waiting_.empty() && cursor_ != read_cursor_) {
            // Other items leave the log too, and must not count as missed after a restart.
            cursor_ = read_cursor_;
            keep();
        }
    }

    void look() override {
        if (has_failed_ || waiting_.empty()) return;
        const json::value done = json_or_null(done_anywhere());
        batch_ = 0;
        for (const Waiting& each : waiting_) {
            if (!is_behind(each.item, done)) break;
            ++batch_;
        }
        if (batch_ > 0) {
            context_.reports.clear(control::ConditionKind::handler_failing, spec_.id);
            return accept();
        }
        if (!is_due() || !is_ours(waiting_.front().since)) return;
        const auto present = lists();
        if (!present) return;
        pace_.clear();
        const Item& first = waiting_.front().item;
        const bool is_missed = first.kind != "event";
        json::array events;
        for (const Waiting& each : waiting_) {
            if ((each.item.kind != "event") != is_missed || (spec_.is_serf && batch_ == 1)) break;
            if (!is_missed && !is_behind(each.item, done)) events.push_back(each.item.data);
            ++batch_;
        }
        if (is_missed) context_.system.warn(fmt::format("{}: events may be lost", spec_.id));
        if (!spec_.is_serf) {
            run({command_for(is_missed ? "missed" : "events",
                             {{"events", std::move(events)}, {"new", *present}})});
        } else if (is_missed) {
            accept();
        } else {
            run({serf_event_command(spec_, context_.view.self(), first.data)});
        }
    }

    void finish(const Outcome<std::string>& result) override {
        has_failed_ = !result;
        failures_ = result ? 0 : failures_ + 1;
        retry_at_ = context_.moment.now + back_off(failures_);
        if (has_failed_) return;
        accept();
        announce_done(to_json(positions_));
    }

    /// The first `batch_` items are done.
    void accept() {
        for (; batch_ > 0; --batch_) {
            const Item& item = waiting_.front().item;
            cursor_ = item.cursor;
            if (item.kind != "missed") note_position(publisher_of(item), sequence_of(item));
            waiting_.pop_front();
        }
        keep();
        if (waiting_.empty()) {
            pace_.clear();
        } else {
            pace_.look_at(context_.moment.now);
        }
        context_.moment.wake_at(context_.moment.now);
    }

    void note_position(const std::string& publisher, std::int64_t sequence) {
        json::object& positions = positions_.get_object();
        positions.stable_erase(publisher);
        if (positions.size() >= kHandlerPositionsMax) positions.stable_erase(positions.begin());
        positions[publisher] = sequence;
    }

    void keep() {
        save({{"cursor", cursor_}, {"first_start_ms", first_start_ms_}, {"positions", positions_}});
    }

    std::string cursor_;       ///< Behind what is done.
    std::string read_cursor_;  ///< Behind what waits.
    std::int64_t first_start_ms_ = 0;
    json::value positions_;  ///< The latest publisher is the last.
    std::list<Waiting> waiting_;
    std::size_t batch_ = 0;
    bool is_opening_ = false;
    bool has_failed_ = false;
    unsigned failures_ = 0;
    Instant retry_at_{};  ///< Not from `pace_`: new events must not shorten this wait.
    bool has_daemon_restarted_ = false;
};

}  // namespace

std::unique_ptr<Handler> make_event_handler(Context& context, const HandlerSpec& spec, Feed& feed,
                                            const json::value& saved) {
    return std::make_unique<EventHandler>(context, spec, feed, saved);
}

}  // namespace grapevine::render
