#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/api.hpp"
#include "api/auth/access.hpp"
#include "api/auth/logins.hpp"
#include "api/json/long_list.hpp"
#include "api/limits.hpp"
#include "api/problem.hpp"
#include "api/routes.hpp"
#include "api/streams/stream.hpp"
#include "api/text.hpp"
#include "control/control.hpp"

namespace grapevine::api {

class Session;

/// One request on its way through a handler, which must answer its exchange once.
struct Call {
    const Route* route = nullptr;
    Request request;
    std::vector<std::pair<std::string_view, std::string>> path;  ///< {name} -> value
    std::vector<std::pair<std::string, std::string>> query;      ///< Only keys of the route.
    Caller caller;
    Instant now;
    std::shared_ptr<Exchange> exchange;

    /// Of the pattern; asserts that it has it.
    [[nodiscard]] const std::string& path_value(std::string_view name) const;
    [[nodiscard]] std::optional<std::string> query_value(std::string_view name) const;
    /// Of a key of the route that is a whole number; refused out of its range.
    [[nodiscard]] Outcome<std::optional<std::uint64_t>> query_number(std::string_view name) const;
    [[nodiscard]] Outcome<bool> query_truth(std::string_view key, bool otherwise) const;
    [[nodiscard]] std::vector<std::string> query_values(std::string_view name) const;
    /// Media type of the body, lower case; empty if none is stated.
    [[nodiscard]] std::string body_type() const;

    /// Answers with the status of the route; `json` empty means no content.
    void reply(std::string json, Headers headers = {}) const;
    /// The same with JSON that other requests get too. It ends with a newline.
    void reply_shared(std::shared_ptr<const std::string> json) const;
    /// Answers with a stream of server-sent events.
    [[nodiscard]] std::shared_ptr<StreamSink> start_events() const;
    void refuse(const Problem& problem) const;
    void refuse(const Refusal& refusal) const;
};

using CallPointer = std::shared_ptr<Call>;

/// What all handlers share, and the open streams.
class Service : public std::enable_shared_from_this<Service> {
public:
    Service(control::Control& control, TokenBook& tokens, Options options)
        : control_(control),
          tokens_(tokens),
          options_(options),
          logins_(tokens, local_rules_of(options)) {}

    [[nodiscard]] control::Control& control() { return control_; }
    [[nodiscard]] TokenBook& tokens() { return tokens_; }
    [[nodiscard]] const Options& options() const { return options_; }
    [[nodiscard]] Logins& logins() { return logins_; }
    [[nodiscard]] AuditLog& audit() { return *audit_; }
    [[nodiscard]] control::LongTasks& long_tasks() { return long_tasks_; }
    /// For the round trips of sessions. No request waits behind these.
    [[nodiscard]] control::LongTasks& distance_tasks() { return distance_tasks_; }
    /// Answers the call with a LongList.
    void reply_list(const CallPointer& call, std::string head, const std::string& tail,
                    LongList::Fill fill);

    // -- Streams --

    /// Refuses above `kApiStreamsMax`, and after `close_streams`.
    [[nodiscard]] Checked<void> check_room_for_stream() const;
    void add_stream(Instant now, std::shared_ptr<Stream> stream);
    void end_streams_of_token(std::string_view token_id);
    /// For a token that is no longer valid: ends its streams, its logins, and their streams.
    void end_uses_of_token(std::string_view token_id);
    /// Ends those whose overlay is gone.
    void end_orphaned_streams();
    void close_streams();
    void reap_streams(Instant now);
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::size_t stream_count() const;
    [[nodiscard]] const GivenUpClients& given_up() const { return given_up_; }
    [[nodiscard]] const std::vector<std::shared_ptr<Stream>>& streams() const { return streams_; }

    /// For a session, or a connection that holds an instance.
    [[nodiscard]] control::ServiceOwner new_owner() { return ++last_owner_; }

    // -- Sessions --

    /// Adds it as a stream, and returns its id.
    [[nodiscard]] std::string add_session(Instant now, const std::shared_ptr<Session>& session);
    /// The open session that the path names, if the caller's token has opened it.
    [[nodiscard]] Outcome<std::shared_ptr<Session>> session_of(const Call& call) const;

private:
    control::Control& control_;
    TokenBook& tokens_;
    Options options_;
    Logins logins_;
    std::shared_ptr<AuditLog> audit_ = std::make_shared<AuditLog>(options_.audit);
    std::vector<std::shared_ptr<Stream>> streams_;
    GivenUpClients given_up_;
    std::map<std::string, std::weak_ptr<Session>> sessions_;
    control::ServiceOwner last_owner_ = control::kUnknownOwner;
    Instant now_{};
    bool is_closing_ = false;
    control::LongTasks long_tasks_{options_.defer, kLongAnswersMax};
    control::LongTasks distance_tasks_{options_.defer, 1};
};

}  // namespace grapevine::api
