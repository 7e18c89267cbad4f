#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "api/http.hpp"
#include "api/json/schema.hpp"
#include "api/streams/buffered_stream.hpp"
#include "client/cursor.hpp"

namespace grapevine::api {

/// A library takes its lists for stale after three of these.
inline constexpr std::chrono::milliseconds kSessionHeartbeatPeriod(2000);

/// One thing that a session carries: a subscription, a lookup, a registration, a query handler, a
/// worker or a will.
class SessionPart {
public:
    virtual ~SessionPart() = default;
    /// Puts about `bytes_max` bytes of waiting items, formatted by `session_item`, into `items`,
    /// which is empty.
    virtual void read(std::string& /*items*/, std::size_t /*bytes_max*/) {}
    /// Whether a new item of the log can give the part something to send.
    [[nodiscard]] virtual bool awaits_log() const { return true; }
    /// Called once in each `kHeartbeatPeriod`.
    virtual void advance() {}
    /// What its client should still get when the daemon ends the session.
    [[nodiscard]] virtual std::string last_items() { return {}; }
    /// The connection has ended, and the daemon has not ended the session before.
    virtual void on_disconnected() {}
    /// Its client has ended this part.
    virtual void on_erased() {}
    /// Its client may be too busy to read, so a full socket does not end the session.
    [[nodiscard]] virtual bool excuses_reader() const { return false; }
    /// The session is about to end, because its client does not read.
    virtual void on_not_reading() {}
    /// Its application has taken the items before this position.
    virtual void read_to(const client::Cursor& /*position*/) {}
    /// Null unless it is a subscription.
    [[nodiscard]] virtual std::shared_ptr<const control::Backlog> backlog() const {
        return nullptr;
    }
    /// The prefix of the keys that it follows.
    [[nodiscard]] virtual std::optional<std::string> followed_prefix() const {
        return std::nullopt;
    }
    /// The id of the instance that it holds; or empty.
    [[nodiscard]] virtual std::string_view held_instance() const { return {}; }
};

[[nodiscard]] boost::json::object job_item_schema(Schemas& schemas);

/// One line of JSON as a server-sent event.
[[nodiscard]] std::string session_item(std::string_view json);

/// The one stream of an application (docs/reference/sessions.md). Requests add and remove its
/// parts while it stays open, because to open it again would look like a crash of the application.
/// All parts end with the connection.
///
/// Bounds: `kSessionPartsMax`. Parts are read in turns while the outlet has room. The session ends
/// if more than `kSocketUnsentBytesMax` wait when `send` is called.
class Session final : public HttpStream {
public:
    Session(control::Control& control, std::shared_ptr<control::Log> log, std::string overlay,
            std::string token_id, std::shared_ptr<StreamSink> sink);

    /// Once, after construction.
    void start();

    [[nodiscard]] const std::shared_ptr<control::Log>& log() const { return log_; }
    /// The `wake` of a part that follows the log. It may outlive the session.
    [[nodiscard]] std::function<void()> log_waker();
    [[nodiscard]] bool holds(std::string_view instance) const;

    [[nodiscard]] bool has_part(const std::string& name) const { return parts_.contains(name); }
    /// Null if there is no such part.
    [[nodiscard]] std::shared_ptr<SessionPart> part(const std::string& name) const {
        return has_part(name) ? parts_.at(name) : nullptr;
    }
    /// Null unless a subscription has this name.
    [[nodiscard]] const control::Backlog* backlog_of(const std::string& name) const;
    /// Does nothing without such a part, because a report can be overtaken by the part's end.
    void read_to(const std::string& name, const client::Cursor& position);
    /// Refuses a new name at the limit.
    [[nodiscard]] Outcome<void> check_room(const std::string& name) const;
    /// A part with the same name ends after the new one has begun.
    void put(const std::string& name, std::shared_ptr<SessionPart> part);
    /// Null if there is no such part.
    std::shared_ptr<SessionPart> take_out(const std::string& name);

    /// Sends an item that cannot be read later.
    void send(std::string_view json);

    void advance() override;
    [[nodiscard]] Duration heartbeat_period() const override { return kSessionHeartbeatPeriod; }
    void end(std::string_view reason) override;
    /// A failed write closes the session before the sink reports the end, which a will needs.
    [[nodiscard]] bool can_be_freed() const override { return is_closed_ && parts_.empty(); }
    [[nodiscard]] std::optional<control::ClientView> client() const override;

    control::ServiceOwner number = control::kUnknownOwner;  ///< Set by the service.

private:
    [[nodiscard]] std::size_t source_count() const override { return parts_.size(); }
    bool read_next_source(std::size_t room_bytes) override;
    [[nodiscard]] std::vector<std::shared_ptr<const control::Backlog>> backlogs() const override;
    void give_up_client();

    control::Control& control_;
    std::shared_ptr<control::Log> log_;
    std::shared_ptr<control::Log::Follower> follower_;
    std::map<std::string, std::shared_ptr<SessionPart>> parts_;
    std::int64_t heartbeats_ = 0;
    bool is_woken_by_log_ = false;
    std::string items_;      ///< Of one read.
    std::string last_read_;  ///< The name of the part that had the last turn.
};

}  // namespace grapevine::api
