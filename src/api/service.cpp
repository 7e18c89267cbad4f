#include "api/service.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>

#include "api/headers.hpp"
#include "api/limits.hpp"
#include "api/sessions/session.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"

namespace grapevine::api {

// The server must accept at least the sizes that the API promises to accept, and must be able to
// buffer all that the API lets wait for a reader.
static_assert(kTargetBytesMax < kHttpHeaderBytesMax);
static_assert(kRequestBodyBytesMax <= kHttpBodyBytesMax);
static_assert(kStreamPendingBytesMax <= kHttpPendingBytesMax);

const std::string& Call::path_value(std::string_view name) const {
    const auto entry = std::ranges::find_if(path, [&](const auto& e) { return e.first == name; });
    assert(entry != path.end() && "the pattern of the route has this name");
    return entry->second;
}

std::optional<std::string> Call::query_value(std::string_view name) const {
    for (const auto& [key, value] : query) {
        if (key == name) return value;
    }
    return std::nullopt;
}

Outcome<std::optional<std::uint64_t>> Call::query_number(std::string_view name) const {
    const auto text = query_value(name);
    if (!text) return std::nullopt;
    const auto parameter = std::ranges::find(route->query, name, &QueryParameter::name);
    assert(parameter != route->query.end() && parameter->type == QueryParameter::Type::whole);
    const auto number = parse_whole(*text);
    if (number && *number >= parameter->min && *number <= parameter->max) return number;
    return grapevine::refuse(Refusal::Code::invalid,
                             fmt::format("\"{}\" is not a number in its range", *text),
                             fmt::format("give {} to {}", parameter->min, parameter->max), name);
}

Outcome<bool> Call::query_truth(std::string_view key, bool otherwise) const {
    const auto value = query_value(key);
    if (!value) return otherwise;
    if (*value == "1" || *value == "true") return true;
    if (*value == "0" || *value == "false") return false;
    return grapevine::refuse(Refusal::Code::invalid,
                             fmt::format("\"{}\" is neither 1 nor 0", *value), "give 1 or 0", key);
}

std::vector<std::string> Call::query_values(std::string_view name) const {
    std::vector<std::string> values;
    for (const auto& [key, value] : query) {
        if (key == name) values.push_back(value);
    }
    return values;
}

std::string Call::body_type() const {
    for (const auto& [name, value] : request.headers) {
        if (name == "content-type") return media_type(value);
    }
    return {};
}

void Call::reply(std::string json, Headers headers) const {
    Response response;
    response.status = route->status;
    response.headers = std::move(headers);
    for (auto& [name, value] : response.headers) {
        if (name == "location" && is_forwarded(request)) value = relative_reference(request, value);
    }
    response.headers.emplace_back("cache-control", "no-store");
    if (!json.empty()) {
        response.headers.emplace_back("content-type", "application/json");
        // The newline is for people with curl.
        response.body = std::move(json) + "\n";
    }
    exchange->reply(std::move(response));
}

void Call::reply_shared(std::shared_ptr<const std::string> json) const {
    exchange->reply(
        {.status = route->status,
         .headers = {{"cache-control", "no-store"}, {"content-type", "application/json"}},
         .body = {},
         .shared_body = std::move(json)});
}

void Call::refuse(const Problem& problem) const {
    exchange->reply(to_response(problem));
}

std::shared_ptr<StreamSink> Call::start_events() const {
    Response head;
    head.headers.emplace_back("content-type", "text/event-stream");
    head.headers.emplace_back("cache-control", "no-store");
    // nginx would otherwise hold items back until its buffer is full.
    head.headers.emplace_back("x-accel-buffering", "no");
    return exchange->start_stream(std::move(head));
}

void Call::refuse(const Refusal& refusal) const {
    refuse(to_problem(refusal));
}

Checked<void> Service::check_room_for_stream() const {
    if (is_closing_) {
        return std::unexpected(
            to_problem({Refusal::Code::unavailable, "the daemon is shutting down",
                        "try again when it has started", ""}));
    }
    if (stream_count() < kApiStreamsMax) return {};
    return std::unexpected(
        to_problem({Refusal::Code::unavailable, fmt::format("{} streams are open", kApiStreamsMax),
                    "close one, or follow several topics with one", ""}));
}

void Service::add_stream(Instant now, std::shared_ptr<Stream> stream) {
    stream->heartbeat_at = now + stream->heartbeat_period();
    streams_.push_back(std::move(stream));
}

void Service::end_streams_of_token(std::string_view token_id) {
    for (const auto& stream : streams_) {
        if (stream->token_id() == token_id) stream->end("token_deleted");
    }
}

void Service::end_uses_of_token(std::string_view token_id) {
    end_streams_of_token(token_id);
    for (const std::string& login : logins_.end_of_giver(token_id)) end_streams_of_token(login);
}

void Service::end_orphaned_streams() {
    for (const auto& stream : streams_) {
        const bool has_overlay = !stream->overlay().empty();
        if (has_overlay && !control_.log(stream->overlay())) stream->end("overlay_removed");
    }
}

void Service::close_streams() {
    is_closing_ = true;
    for (const auto& stream : streams_) stream->end("shutting_down");
}

void Service::reap_streams(Instant now) {
    std::erase_if(streams_, [&](const auto& stream) {
        if (!stream->can_be_freed()) return false;
        if (const auto& client = stream->given_up_client())
            given_up_.add(now, stream->overlay(), *client);
        return true;
    });
}

void Service::reply_list(const CallPointer& call, std::string head, const std::string& tail,
                         LongList::Fill fill) {
    LongList::make(long_tasks_, std::move(head), tail + '\n', std::move(fill),
                   [call](Outcome<LongList::Text> text) {
                       text ? call->reply_shared(*std::move(text)) : call->refuse(text.error());
                   });
}

void Service::advance(Instant now) {
    now_ = now;
    given_up_.advance(now, options().is_running);
    for (const std::string& login : logins_.expire(now)) end_streams_of_token(login);
    reap_streams(now);
    for (const auto& stream : streams_) {
        if (stream->heartbeat_at > now) continue;
        stream->advance();
        stream->heartbeat_at = now + stream->heartbeat_period();
    }
    reap_streams(now);
}

Instant Service::deadline() const {
    Instant earliest = given_up_.awaits_process() ? now_ + kSessionHeartbeatPeriod : kNever;
    for (const auto& stream : streams_) {
        // A closed stream is freed at the next input, so request one now.
        earliest = std::min(earliest, stream->can_be_freed() ? now_ : stream->heartbeat_at);
    }
    return earliest;
}

std::size_t Service::stream_count() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(streams_, [](const auto& stream) { return !stream->is_closed(); }));
}

std::string Service::add_session(Instant now, const std::shared_ptr<Session>& session) {
    std::erase_if(sessions_, [](const auto& entry) { return entry.second.expired(); });
    // Random, so that no id of before a restart names the session of another application.
    std::string id = to_hex(tokens_.environment().random(16));
    sessions_[id] = session;
    session->number = new_owner();
    given_up_.note_return(session->overlay(), session->program.pid);
    add_stream(now, session);
    return id;
}

Outcome<std::shared_ptr<Session>> Service::session_of(const Call& call) const {
    const auto found = sessions_.find(call.path_value("session"));
    auto session = found == sessions_.end() ? nullptr : found->second.lock();
    if (session && session->is_open() && session->overlay() == call.path_value("overlay") &&
        session->token_id() == call.caller.token_id()) {
        return session;
    }
    return refuse(Refusal::Code::not_found, "this session has ended, or belongs to another token",
                  "open a new one, and put its parts again", "session");
}

}  // namespace grapevine::api
