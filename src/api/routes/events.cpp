#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <limits>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/limits.hpp"
#include "api/reading.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/streams/event_stream.hpp"
#include "api/streams/feed.hpp"
#include "api/streams/socket_session.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"
#include "base/size.hpp"

// Publishing, following and tracing events.
namespace grapevine::api {
namespace {

/// How one member passed the event to another.
struct TraceEdge {
    std::string_view from;
    std::string_view to;
    std::optional<std::int64_t> hop_us;
};
void add_fields(AnswerFields& to, const TraceEdge& edge) {
    to.add("from", edge.from);
    to.add("to", edge.to);
    to.add_optional("hop_us", edge.hop_us);
}

}  // namespace

void add_fields(BodyFields& from, EventBody& event) {
    from.name("EventBody", "With either payload or payload_base64.");
    from.add("topic", event.topic, {.min = 1, .max = kTopicBytesMax, .example = R"("build.done")"});
    from.check(check_topic(event.topic, "topic"));
    add_content(from, event);
}

void add_content(BodyFields& from, EventBody& event) {
    from.add_bytes("payload", event.payload,
                   {.about = "Text; at most 1 MiB.", .max = kEventPayloadBytesMax});
    from.add_optional("trace", event.is_traced,
                      {"Members record how they received the event, for traceEvent."});
    std::vector<std::string> after;
    from.add_optional("after", after,
                      {.about = "Ids of events that subscribers must receive before this one.",
                       .max = kDependenciesMax});
    from.set(event.after, read_event_ids(after, "after"));
}

Outcome<std::vector<control::EventId>> read_event_ids(const std::vector<std::string>& texts,
                                                      std::string_view field) {
    if (texts.size() > kDependenciesMax) {
        return refuse(Refusal::Code::over_limit, fmt::format("has {} events", texts.size()),
                      fmt::format("give the newest {}: they imply the others", kDependenciesMax),
                      field);
    }
    std::vector<control::EventId> ids;
    for (const std::string& text : texts) {
        ids.push_back(GV_TRY(control::parse_event_id(text, field)));
    }
    return ids;
}

Outcome<void> check_topic(std::string_view topic, std::string_view field) {
    if (topic.empty()) {
        return refuse(Refusal::Code::invalid, "is empty", "give a topic, such as build.done",
                      field);
    }
    GV_TRY_VOID(check_size(field, topic.size(), kTopicBytesMax));
    if (!is_utf8(topic) || has_control_character(topic) || topic.find(' ') != topic.npos) {
        return refuse(Refusal::Code::invalid,
                      "has a blank or a control character, or is not valid UTF-8",
                      "write words separated by dots, such as build.done", field);
    }
    return {};
}

Outcome<void> check_payload(std::size_t bytes, std::string_view field) {
    return check_size(field, bytes, kEventPayloadBytesMax);
}

void add_fields(AnswerFields& to, const control::PublishReceipt& receipt) {
    to.name("PublishReceipt");
    to.add("publisher", receipt.publisher);
    to.add("epoch", receipt.epoch);
    to.add("sequence", receipt.sequence);
    to.add_optional("channel", receipt.channel, {"Only of events that go to subscribers only."});
    to.add("id", event_id(receipt),
           {"publisher-epoch-sequence, and -channel if there is one. Equal ids: the same event."});
}

void add_fields(AnswerFields& to, const control::TraceView::Member& member) {
    add_member_name(to, member.id, member.name);
}

void add_fields(AnswerFields& to, const control::TraceView::Node& node) {
    to.name("TraceNode", "How one member received the event.");
    add_member_name(to, node.member.id, node.member.name);
    to.add_optional("from", node.from, {"The member that sent it. Absent for the publisher."});
    to.add("hops", node.hops, {"Members between the publisher and this one, and this one."});
    to.add("repair", node.repair,
           {.about = "none: the event was pushed. asked: the member missed it behind a later one. "
                     "frontier: another member announced it.",
            .one_of = {"none", "asked", "frontier"}});
    to.add("duplicates", node.duplicates, {"Parts of the event that it received again."});
    to.add("learned_at_us", node.learned_at_us,
           {"Microseconds since 1970, by the clock of this daemon."});
    to.add_optional("after_us", node.after_us, {"Since the publisher had it, if that answered."});
    to.add_optional("hop_us", node.hop_us, {"Since `from` had it, if that answered."});
    to.add("is_skewed", node.is_skewed, {"hop_us is negative: the clocks disagree."});
    to.add("clock", node.clock,
           {.about = "How exact learned_at_us is; see docs/internals/traces.md.",
            .one_of = {"agreed", "corrected", "unchecked", "estimated"}});
    to.add("skew_us", node.skew_us, {"How far its clock seems to be ahead of this daemon's."});
    to.add_optional("round_trip_us", node.round_trip_us);
}

void add_fields(AnswerFields& to, const control::TraceView& view) {
    std::vector<TraceEdge> edges;
    for (const control::TraceView::Node& node : view.nodes) {
        if (!node.from.empty()) edges.push_back({node.from, node.member.id, node.hop_us});
    }
    to.name("Trace");
    to.add("id", control::format_event_id(view.event));
    to.add("publisher", view.event.publisher);
    to.add("nodes", view.nodes, {"In the order in which they received it, the publisher first."});
    to.add("edges", edges);
    to.add("untraced", view.untraced,
           {"Members that have the event, but no record of how it arrived."});
    to.add("lacking", view.lacking, {"Answered that they do not have it."});
    to.add("silent", view.silent, {"Did not answer in time."});
    to.add("duplicates", view.duplicates);
    to.add("repairs", view.repairs);
}

namespace {

constexpr std::size_t kPageItemsDefault = 100;

/// "1", "true", "0", "false"; `otherwise` when the key is absent.
Outcome<EventBody> read_event(const Call& call) {
    const auto topic = call.query_value("topic");
    if (call.body_type() == "application/json") {
        const bool has_more = call.query_value("trace") || call.query_value("after");
        if (!topic && !has_more) return decode<EventBody>(call.request.body);
        if (!topic) {
            return refuse(Refusal::Code::invalid,
                          "a JSON body cannot be combined with this parameter",
                          "put \"trace\" and \"after\" into the JSON",
                          call.query_value("trace") ? "trace" : "after");
        }
        return refuse(Refusal::Code::invalid, "a JSON body names its topic itself",
                      "to publish the JSON as it is, send it as application/octet-stream", "topic");
    }
    if (!topic) {
        return refuse(Refusal::Code::invalid, "is missing",
                      "give ?topic=, or send {\"topic\", \"payload\"} as application/json",
                      "topic");
    }
    GV_TRY_VOID(check_topic(*topic, "topic"));
    GV_TRY_VOID(check_payload(call.request.body.size(), "payload"));
    const ByteView bytes = as_bytes(call.request.body);
    const bool is_traced = GV_TRY(call.query_truth("trace", false));
    auto after = GV_TRY(read_event_ids(call.query_values("after"), "after"));
    return EventBody{*topic, Bytes(bytes.begin(), bytes.end()), is_traced, std::move(after)};
}

struct FollowRequest {
    control::Log::Filter filter;
    client::ReaderStart start;
};

Outcome<FollowRequest> read_follow(const Call& call) {
    FollowRequest follow;
    const Events events =
        GV_TRY(call.query_truth("events", true)) ? Events::wanted : Events::unwanted;
    follow.filter.topics = GV_TRY(check_topics(call.query_values("topic"), events, "topic"));
    follow.filter.with_members = GV_TRY(call.query_truth("members", false));
    follow.filter.with_records = GV_TRY(call.query_truth("records", false));
    follow.filter.state_prefixes = call.query_values("state");
    if (follow.filter.state_prefixes.size() > kStreamTopicsMax) {
        return refuse(Refusal::Code::over_limit, "there are too many prefixes of keys",
                      fmt::format("give at most {}", kStreamTopicsMax), "state");
    }
    follow.filter.services = call.query_values("service");
    if (follow.filter.services.size() > kStreamTopicsMax) {
        return refuse(Refusal::Code::over_limit, "there are too many services",
                      fmt::format("give at most {}, or *", kStreamTopicsMax), "service");
    }
    GV_TRY_VOID(check_followed_services(follow.filter.services, "service"));
    auto cursor = call.query_value("cursor");
    auto from = call.query_value("from");
    // A browser that reconnects repeats its first target, and adds what it saw last: that is newer.
    for (const auto& [name, value] : call.request.headers) {
        if (name != "last-event-id" || value.empty()) continue;
        cursor = value;
        from = std::nullopt;
    }
    follow.start = GV_TRY(parse_feed_start(cursor, from, "cursor"));
    return follow;
}

enum class Wanted : std::uint8_t { stream, page, neither };

/// What the client accepts; a stream when it accepts both or states no preference.
Wanted wanted(const Request& request) {
    bool has_accept = false;
    bool takes_page = false;
    for (const auto& [name, value] : request.headers) {
        if (name != "accept") continue;
        has_accept = true;
        for (const std::string_view element : split_list(value)) {
            const std::string type = media_type(element);
            if (type == "text/event-stream" || type == "text/*" || type == "*/*") {
                // An explicit wish for JSON takes precedence over a wildcard.
                if (type != "*/*" || !takes_page) return Wanted::stream;
            }
            takes_page = takes_page || type == "application/json" || type == "application/*";
        }
    }
    if (!has_accept) return Wanted::stream;
    return takes_page ? Wanted::page : Wanted::neither;
}

void reply_page(const Call& call, Feed feed) {
    const auto limit = call.query_number("limit");
    if (!limit) return call.refuse(limit.error());
    const auto items = feed.read(to_size(limit->value_or(kPageItemsDefault)), kPageBytesMax);
    call.reply(encode_page(items, feed.cursor()));
}

void handle_publish(Service& service, const CallPointer& call) {
    auto event = read_event(*call);
    if (!event) return call->refuse(event.error());
    if (const auto allowed = call->caller.limits().permit_topic(event->topic); !allowed)
        return call->refuse(allowed.error());
    service.control().publish(call->path_value("overlay"),
                              control::Publish{std::move(event->topic), std::move(event->payload),
                                               event->is_traced, std::move(event->after)},
                              answer(call));
}

void handle_events(Service& service, const CallPointer& call) {
    const Wanted want = wanted(call->request);
    if (want == Wanted::neither) {
        Problem problem;
        problem.kind = ProblemKind::not_acceptable;
        problem.detail = "the Accept header allows neither of the types that are available";
        problem.cure = "accept text/event-stream for a stream, application/json for one page";
        problem.field = "accept";
        return call->refuse(problem);
    }
    if (want == Wanted::stream && call->query_value("limit")) {
        return call->refuse(Refusal{Refusal::Code::invalid, "a stream has no limit",
                                    "for one page, send \"Accept: application/json\"", "limit"});
    }
    auto follow = read_follow(*call);
    if (!follow) return call->refuse(follow.error());
    const std::string& overlay = call->path_value("overlay");
    auto log = service.control().log(overlay);
    if (!log) return call->refuse(no_overlay(overlay));
    std::vector<std::string> names = follow->filter.services;
    Feed feed(log, std::move(follow->filter), follow->start, std::nullopt);
    if (want == Wanted::page) return reply_page(*call, std::move(feed));

    const auto room = service.check_room_for_stream();
    if (!room) return call->refuse(room.error());
    auto stream = std::make_shared<EventStream>(service.control(), std::move(log), overlay,
                                                call->caller.token_id(), std::move(feed),
                                                call->start_events());
    stream->program = program_of(*call);
    service.add_stream(call->now, stream);
    const auto renderer = renderer_of(call->request);
    const auto who = renderer ? renderer : reader_of(*call);
    if (who && !names.empty()) {
        const auto kind = renderer ? control::ReaderKind::renderer : control::ReaderKind::stream;
        // A gossiperl overlay has no services.
        if (const auto services = service.control().services(overlay)) {
            stream->attach((*services)->readers(),
                           {kind, *who, std::move(names), {}, renderer_id_of(call->request)});
        }
    }
    stream->start();
}

void handle_socket(Service& service, const CallPointer& call) {
    const auto subprotocol = check_websocket(call->request, "GET .../events for a plain stream");
    if (!subprotocol) return call->refuse(subprotocol.error());
    const std::string& overlay = call->path_value("overlay");
    auto log = service.control().log(overlay);
    if (!log) return call->refuse(no_overlay(overlay));
    const auto room = service.check_room_for_stream();
    if (!room) return call->refuse(room.error());
    auto session =
        std::make_shared<SocketSession>(service.control(), std::move(log), overlay, call->caller,
                                        call->exchange->accept_websocket(*subprotocol));
    session->program = program_of(*call);
    service.add_stream(call->now, session);
    session->start();
}

constexpr std::uint64_t kPatienceDefaultMs = 2000;

/// The event that the path names. Read as its id is, so that both have the same rules.
Outcome<control::EventId> read_event_id(const Call& call) {
    std::string text = fmt::format("{}-{}-{}", call.path_value("publisher"),
                                   call.path_value("epoch"), call.path_value("sequence"));
    if (const auto channel = call.query_value("channel"); channel && *channel != "0") {
        text += "-" + *channel;
    }
    return control::parse_event_id(text, "event");
}

void handle_trace(Service& service, const CallPointer& call) {
    auto event = read_event_id(*call);
    if (!event) return call->refuse(event.error());
    const auto patience = call->query_number("patience_ms");
    if (!patience) return call->refuse(patience.error());
    ask(service, call,
        [wanted =
             control::TraceEvent{std::move(*event), static_cast<std::int64_t>(
                                                        patience->value_or(kPatienceDefaultMs))}](
            control::OverlayQueries& overlay, control::Reply<control::TraceView> reply) {
            overlay.trace(wanted, std::move(reply));
        });
}

}  // namespace

Routes event_routes() {
    return {
        Route("POST /v1/overlays/{overlay}/events", "publishEvent", Access::publish, handle_publish)
            .about("Publish an event",
                   "Answers when the event is in this daemon's log; then the members receive it. "
                   "The body is JSON with topic and payload, or the payload itself with any other "
                   "content type.")
            .key("topic", "The topic, if the body is the payload itself.")
            .flag("trace", "1: as the key of the JSON body.")
            .keys("after", "As the key of the JSON body; at most 8 times.")
            .takes<EventBody>(Body::event)
            .answers<control::PublishReceipt>(202)
            .fails_with({ProblemKind::unsupported_media_type, ProblemKind::busy}),
        batch_route(),
        Route("GET /v1/overlays/{overlay}/events", "followEvents", handle_events)
            .never_ends()
            .about("Follow an overlay",
                   "Server-sent events: each has `id` (a cursor), `event` (event, gap, member, "
                   "record, missed or ended) and `data` (a StreamItem). At least every 15 seconds "
                   "a comment is sent. With \"Accept: application/json\" it answers one page: "
                   "ask again with its `next` as the cursor.")
            .on_both_protocols()
            .keys("topic", "A topic pattern of events; all (\">\") when none is given.")
            .flag("members", "1: also changes of members.")
            .flag("records", "1: also changes of records.")
            .keys("state", "Also changes of the key-value store, of keys that begin with this.")
            .keys("service", "Also changes of this service's instances; * for all services.")
            .flag("events", "0: no events and no gaps.")
            .key("cursor",
                 "Continue after the item with this cursor. The header Last-Event-ID does the "
                 "same, and overrides it.")
            .key("from", "Where to begin without a cursor: oldest or now (the default).")
            .number("limit", 1, kPageItemsMax, "Maximum length of a page; 100 when not given.")
            .answers_as("text/event-stream", stream_item_schema)
            .answers_as("application/json", event_page_schema)
            .fails_with({ProblemKind::not_acceptable}),
        Route("GET /v1/overlays/{overlay}/stream", "openSocket", Access::any, handle_socket)
            .never_ends()
            .about("Open a WebSocket",
                   "Text messages, each with one JSON object: SocketRequest from the client, "
                   "SocketReply and StreamItem from the daemon. Browsers cannot set headers: they "
                   "offer the subprotocols \"grapevine.v1\" and \"grapevine.token.TOKEN\".")
            .on_both_protocols()
            .exchanges({socket_request_schema, socket_reply_schema}),
        Route("GET /v1/overlays/{overlay}/events/{publisher}/{epoch}/{sequence}/trace",
              "traceEvent", handle_trace)
            .about("How an event spread",
                   "Asks every living member from which member and when it received an event that "
                   "was published with a trace. Times are those of the members' clocks. A clock "
                   "that is certainly wrong is corrected, which `clock` shows.")
            .number("channel", 0, UINT32_MAX, "The last part of the event's id, if it has four.")
            .number("patience_ms", 1, 30'000,
                    "How long to wait for members; 2000 when not given. `silent` lists those that "
                    "did not answer.")
            .answers<control::TraceView>(),
    };
}

}  // namespace grapevine::api
