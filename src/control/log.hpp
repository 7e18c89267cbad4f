#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/event_batch.hpp"
#include "base/time.hpp"
#include "control/clients.hpp"
#include "control/event_id.hpp"
#include "control/services.hpp"
#include "control/state.hpp"
#include "control/views.hpp"

// What happens in an overlay, for those who follow it.
namespace grapevine::control {

/// One thing that happened in an overlay, in the order in which this daemon saw it.
struct LogItem {
    /// A run of events with consecutive sequences and offsets; often only one.
    struct Event {
        std::string publisher;  ///< Member id.
        std::uint32_t epoch = 0;
        std::uint64_t sequence = 0;  ///< The first one.
        WallTime published_at;
        SharedBatch entries;
        std::uint32_t channel = 0;
        bool is_traced = false;
        /// What it was published after, and: not all of that has been seen before it.
        std::vector<EventId> after{};
        bool is_causal_unknown = false;
        Instant existed_at = kNever;  ///< It was published by then, on the clock of `Log::now`.

        [[nodiscard]] bool is_run() const { return entries.count > 1; }
        /// The topic and the payload of the first event.
        [[nodiscard]] std::string_view topic() const { return entries.front().topic; }
        [[nodiscard]] ByteView payload() const { return entries.front().payload; }
    };
    /// These events of this publisher cannot be had any more.
    struct Gap {
        /// All but the first are marks (protocol/events/stream_marks.hpp). `client::LogReader`
        /// decides for each reader whether a mark is a loss.
        enum class Kind : std::uint8_t { lost, expired, ended, broken };
        std::string publisher;
        std::uint32_t epoch = 0;
        std::uint64_t first = 0;
        std::uint64_t last = 0;
        std::uint32_t channel = 0;
        Kind kind = Kind::lost;
        bool is_by_restart = false;   ///< Of the publisher.
        Instant existed_at = kNever;  ///< As for an event.
    };
    /// Something has happened to one member.
    struct Member {
        MemberEvent kind = MemberEvent::updated;
        MemberView member;
    };
    /// Several members to which the same happened at about the same time: "died".
    struct Members {
        MemberEvent kind = MemberEvent::updated;
        std::vector<MemberView> members;
    };
    /// No member has come or gone for a while: the view as a whole.
    struct View {
        std::size_t size = 0;     ///< Alive and suspect members, ourselves included.
        std::string fingerprint;  ///< 16 hex digits; equal on two daemons that list the same.
    };
    /// A member's record changed; erased keys have no value.
    struct Record {
        MemberId member;
        std::vector<std::pair<std::string, std::optional<std::string>>> changes;
        std::uint64_t version = 0;
    };
    /// A key of the shared map has changed or was erased.
    struct State {
        std::string key;
        std::optional<StateEntryView> entry;
    };
    /// Too many keys of the shared map have changed to list them: read it again.
    struct StateReload {
        std::string reason;       ///< copied, wiped, reset
        std::size_t dropped = 0;  ///< What we held and had to drop, if reset.
    };
    /// An instance of a service has appeared, changed or gone.
    struct Service {
        std::string kind;  ///< changed, removed
        std::shared_ptr<const ServiceInstance> instance;
    };
    std::uint64_t offset = 0;  ///< Position in this daemon's log, from 1.
    WallTime seen_at;
    using What =
        std::variant<Event, Gap, Member, Members, View, Record, State, StateReload, Service>;
    What what;
};

/// A bounded log of what happened, read from a position. Lives on the thread of the API.
class Log {
public:
    struct Filter {
        std::vector<std::string> topics;  ///< Patterns for events; empty: no events and no gaps.
        bool with_members = false;        ///< Alone, in groups, and settled views.
        bool with_records = false;
        std::vector<std::string> state_prefixes{};  ///< Of keys; empty: no changes of the map.
        std::vector<std::string> services{};        ///< Names; "*": all; empty: none.
        /// A page may have whole runs, whatever their topics. Otherwise it has only single events.
        bool with_runs = false;
    };
    struct Page {
        std::vector<std::shared_ptr<const LogItem>> items;
        std::uint64_t next = 0;    ///< Read from here next time.
        std::uint64_t missed = 0;  ///< Items that fell out of the log before they were read.
    };
    /// How far one publisher's stream has come in this log, by events and gaps.
    struct StreamTail {
        EventId last;
        std::uint64_t offset = 0;        ///< Of its newest item.
        std::uint64_t dropped = 0;       ///< The highest sequence that has left the log.
        WallTime seen_at;                ///< Of its newest item.
        std::uint64_t first = 0;         ///< The sequence of the first event that this log has had.
        std::uint64_t first_offset = 0;  ///< The offset of that event; 0 without one.
    };
    /// A reader that is woken only for the items that concern it. It is *idle* from `begin_idle`
    /// until the next such item. Meanwhile the log moves its position, so it cannot fall behind.
    struct Follower {
        Filter filter;
        std::function<void()> wake;          ///< May read, append, and create or destroy followers.
        std::shared_ptr<Backlog> backlog{};  ///< May be null.
        bool has_sequences = false;          ///< The reader counts the events of all topics.

        // The log writes the rest.
        std::uint64_t offset = 0;  ///< Earlier items are read, or need no reading.
        /// With sequences: the last event of each stream among the items that it need not read.
        /// The reader empties this list.
        std::vector<EventId> passed{};
        bool is_idle = false;
        bool is_due = false;  ///< The log has yet to call `wake`.
        std::weak_ptr<Follower> self{};
    };

    virtual ~Log() = default;
    /// Items at or after `offset` that pass, at most `items_max` and about `bytes_max`.
    [[nodiscard]] Page read(std::uint64_t offset, const Filter& filter, std::size_t items_max,
                            std::size_t bytes_max) const {
        Page page;
        read_into(page, offset, filter, items_max, bytes_max);
        return page;
    }
    /// The same for a reader that keeps one page, and clears its items when it has used them.
    virtual void read_into(Page& page, std::uint64_t offset, const Filter& filter,
                           std::size_t items_max, std::size_t bytes_max) const = 0;
    [[nodiscard]] virtual std::uint64_t oldest() const = 0;  ///< First offset still held.
    [[nodiscard]] virtual std::uint64_t next() const = 0;    ///< The offset of the next item.
    /// Which life of the log offsets belong to: a cursor is "<life>-<offset>".
    [[nodiscard]] virtual const std::string& life() const = 0;
    /// A monotonic time, and its value when this life began.
    [[nodiscard]] virtual Instant now() const = 0;
    [[nodiscard]] virtual Instant born_at() const = 0;
    /// Also of the streams whose items have left the log. Only for channel 0.
    [[nodiscard]] virtual std::vector<StreamTail> tails() const = 0;
    /// No event or gap from this offset on has left the log.
    [[nodiscard]] virtual std::uint64_t events_whole_from() const = 0;
    /// A subscriber has read too slowly, and has missed so many items.
    virtual void note_overrun(std::uint64_t /*count*/) {}
    /// Counts the events that this subscription loses, until it is destroyed.
    virtual void watch(const std::shared_ptr<Backlog>& /*backlog*/) {}
    /// When the first item at or after `offset` was appended; nothing if there is none.
    [[nodiscard]] virtual std::optional<Instant> appended_at(std::uint64_t /*offset*/) const {
        return std::nullopt;
    }
    /// Calls `wake` (on this thread) after items were appended, until the handle is destroyed.
    [[nodiscard]] virtual std::shared_ptr<void> on_append(std::function<void()> wake) = 0;
    /// The follower ends with the last pointer, which must not outlive the log.
    [[nodiscard]] virtual std::shared_ptr<Follower> follow(Follower wanted) = 0;
    /// The follower has read the whole log.
    virtual void begin_idle(Follower& follower) = 0;
    /// `is_behind` gets the last event of each stream. Where it is true, the next event concerns
    /// all followers with sequences, because it shows a gap to one of them.
    virtual void expect_gaps(const std::function<bool(const EventId&)>& /*is_behind*/) {}
    /// Brings `offset` and `passed` of an idle follower up to date.
    virtual void catch_up(Follower& follower) const = 0;
    /// Declares a reader of events of these topics until the handle is destroyed. Events that are
    /// sent to subscribers only come here while there is such a reader.
    [[nodiscard]] virtual std::shared_ptr<void> want(const std::vector<std::string>& topics) {
        (void)topics;
        return nullptr;
    }
    /// Declares a program whose host is expected back if the daemon stops: a worker, or the adapter
    /// of a web framework. It counts until the handle is destroyed.
    [[nodiscard]] virtual std::shared_ptr<void> declare_dependent() { return nullptr; }
    /// Declares that a reader gets no changes of the keys that it follows, because they are too
    /// many, until the handle is destroyed.
    [[nodiscard]] virtual std::shared_ptr<void> declare_too_large(const std::string& /*prefix*/) {
        return nullptr;
    }
};

}  // namespace grapevine::control
