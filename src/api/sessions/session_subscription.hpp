#pragma once

#include <memory>
#include <string>

#include "api/json/decode.hpp"
#include "api/sessions/session.hpp"
#include "api/sessions/session_cursor.hpp"
#include "client/topic_pattern.hpp"

namespace grapevine::api {

/// A reader of the log, in a session. Unlike a `Feed`, it leaves out the events that its cursor has
/// passed, which a restarted daemon fetches again, and reports a gap where a sequence jumps.
///
/// It pauses after `kSubscriptionWindowBytes`, until the client puts it again. So a client can
/// always read its stream with bounded memory, and a slow subscription delays no other part.
class SessionSubscription final : public SessionPart {
public:
    /// Refuses wrong patterns and cursors. To begin now, or at a position without sequences, it
    /// reads the earlier events of the log once.
    [[nodiscard]] static Outcome<std::shared_ptr<SessionSubscription>> open(
        std::shared_ptr<control::Log> log, SubscribeMessage wanted);

    [[nodiscard]] std::string cursor() const { return cursor_.text(); }
    void read(std::string& items, std::size_t bytes_max) override;
    void advance() override { is_position_due_ = cursor_.at.offset != reported_offset_; }

private:
    void skip_to(std::uint64_t offset);
    void take(const control::LogItem& item);
    void take_event(const control::LogItem& item, const control::LogItem::Event& event);
    void add_gap(WallTime seen_at, const control::EventId& last, std::uint64_t first);
    void add(const control::LogItem& item, std::string_view cursor);
    void add_position(std::string_view type);

    std::string name_;
    std::shared_ptr<control::Log> log_;
    std::shared_ptr<void> interest_;
    control::Log::Filter filter_;  ///< Of all topics: sequences count over all of them.
    client::TopicFilter topics_;
    SessionCursor cursor_;
    // Of the running `read`.
    std::string items_;
    control::Log::Page page_;
    control::EventId id_;
    std::size_t sent_bytes_ = 0;
    std::uint64_t reported_offset_ = 0;
    bool is_position_due_ = false;
};

boost::json::object position_item_schema(Schemas& schemas);

}  // namespace grapevine::api
