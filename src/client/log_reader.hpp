#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/gap_notice.hpp"
#include "client/session_cursor.hpp"
#include "client/topic_pattern.hpp"
#include "control/log.hpp"

namespace grapevine::client {

/// Where a reader begins.
struct ReaderStart {
    enum class From : std::uint8_t { oldest, now };
    From from = From::now;
    std::optional<SessionCursor> cursor;  ///< If set, `from` is not used.
};

/// A notice that items may be lost, which cannot name them.
struct Missed {
    enum class Cause : std::uint8_t {
        overrun,            ///< They left the log before they were read.
        daemon_restart,     ///< The cursor is of another life of the log.
        publisher_restart,  ///< A publisher does not know what it has published last.
        late_contact,       ///< The daemon met its first member later than events are retained.
    };
    Cause cause = Cause::overrun;
    std::optional<std::uint64_t> count{};  ///< Of an overrun, whatever the filter.
    /// No event is lost so far. One that turns out to be lost gives a gap, or a doubtful position.
    bool is_covered = false;
};

/// Reads a log for one subscriber: it gets each event that was published after it began, once and
/// in its publisher's order, or a notice in its place. Sessions, plain streams, pages and
/// WebSockets all read through this class, and handlers through a session.
///
/// *Now.* A daemon that has just started fetches events that are minutes old. A reader that began
/// "now" does not get those that provably existed before. In doubt it gets them.
///
/// *Restarts.* A cursor is the position after its item. If it is of another life of the log, the
/// reader gets `missed`, and then the log from its oldest item. With `Memory::sequences`, the
/// events that it has had are left out, and those that it can no longer get are a gap.
///
/// *Marks* (protocol/events/stream_marks.hpp) are events that this daemon will never have.
/// `notice_for` in gap_notice.hpp decides whether a mark or a gap is a loss for this reader.
class LogReader {
public:
    /// What its cursors contain besides the position.
    enum class Memory : std::uint8_t { nothing, sequences };
    using Position = ReaderPosition;
    /// The arguments are valid during the call. With sequences, `cursor` has only what has changed.
    class Sink {
    public:
        virtual ~Sink() = default;
        virtual void take(const control::LogItem& item, std::string_view cursor) = 0;
        virtual void take(const Missed& missed, std::string_view cursor) = 0;
        /// With sequences, the sink may get runs and large events by `take_batch`.
        [[nodiscard]] virtual bool wants_batches() const { return false; }
        /// `item` describes the first entry of `batch`, and `cursor` is the position before it.
        /// Entries of other topics are empty.
        virtual void take_batch(const control::LogItem& /*item*/, ByteView /*batch*/,
                                std::string_view /*cursor*/) {}
    };

    /// Invalid patterns of topics match nothing, so check those of users before.
    LogReader(const std::shared_ptr<control::Log>& log, control::Log::Filter filter,
              const ReaderStart& start, Memory memory);

    /// Lets the log count what this subscriber loses. `earlier` is the backlog of a subscription
    /// that this one continues, or null.
    void account(control::ClientProgram program, const control::Backlog* earlier = nullptr);
    [[nodiscard]] std::shared_ptr<const control::Backlog> backlog() const { return backlog_; }
    /// From now on, events count as waiting until `read_to` passes them. Only with sequences.
    void expect_progress(const control::Backlog* earlier);
    /// The application has taken the items before this position.
    void read_to(const Cursor& position);

    /// Calls `wake` when the log has something for this reader. It then need not read other items,
    /// and its position moves over them at the next `read` or `catch_up`.
    void wake_with(std::function<void()> wake);
    void catch_up();

    /// Gives `sink` the next items, out of at most `items_max` and about `bytes_max` of the log.
    /// False if there was none.
    bool read(std::size_t items_max, std::size_t bytes_max, Sink& sink);
    [[nodiscard]] Position take_position() { return std::exchange(position_, Position::told); }

    /// The whole cursor after the last item.
    [[nodiscard]] std::string cursor() const;
    /// It has passed events since its last item.
    [[nodiscard]] bool has_untold_sequences() const { return cursor_.has_held_back(); }
    [[nodiscard]] const std::string& life() const { return log_->life(); }
    [[nodiscard]] std::uint64_t offset() const { return cursor_.at.offset; }
    [[nodiscard]] bool is_at_end() const { return !has_lost_position_ && offset() >= log_->next(); }

private:
    using Gap = control::LogItem::Gap;

    [[nodiscard]] bool has_sequences() const { return memory_ == Memory::sequences; }
    void skip_to(std::uint64_t offset);
    void begin_idle();
    void resume();
    void take_overrun();
    void pass_dropped_streams();
    /// The first sequence that the reader has not had in the stream of `id`, in which it had passed
    /// `before`. 0 if that is unknown.
    std::uint64_t first_unread(const control::EventId& id, std::uint64_t before);
    void take(const control::LogItem& item);
    void take_event(const control::LogItem& item, const control::LogItem::Event& event);
    void take_events(const control::LogItem& item, const control::LogItem::Event& event);
    bool take_together(const control::LogItem& item, const control::LogItem::Event& event);
    void take_gap(WallTime seen_at, Gap gap);
    void note_sent(std::uint64_t offset, std::uint64_t count);
    void withhold(const control::EventId& id, Position position);
    void emit(const control::LogItem& item, const control::EventId* id = nullptr);
    void emit(const Missed& missed);
    void emit_gap(WallTime seen_at, const Gap& gap);
    [[nodiscard]] std::string_view cursor_of_item(const control::EventId* id);

    std::shared_ptr<control::Log> log_;
    std::shared_ptr<void> interest_;
    std::shared_ptr<control::Backlog> backlog_;
    std::shared_ptr<control::Log::Follower> follower_;
    Memory memory_;
    control::Log::Filter filter_;  ///< With sequences, of all topics: they count over all of them.
    TopicFilter topics_;           ///< Only with sequences.
    SessionCursor cursor_;
    /// The first sequences of the streams that began among the items of an overrun, by publisher
    /// and epoch. The cursor does not name them yet. At most kCursorStreamsMax.
    std::map<std::pair<std::string, std::uint32_t>, std::uint64_t> unmet_;
    bool has_lost_position_ = false;
    /// After its start or an overrun, its sequence in a stream can be below the log's last one.
    bool may_be_behind_ = true;
    Position position_ = Position::told;
    Instant began_at_ = Instant::min();  ///< If it began "now".
    Instant noticed_until_;              ///< Marks of earlier events need no notice.
    // Of the running `read`. Only their memory is kept.
    Sink* sink_ = nullptr;
    bool has_items_ = false;
    control::Log::Page page_;
    control::EventId id_;
    std::string position_text_;
};

}  // namespace grapevine::client
