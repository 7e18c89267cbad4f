#include <fmt/core.h>
#include <tuple>

#include "api/asking.hpp"
#include "api/audit/audited_calls.hpp"
#include "api/sessions/limits.hpp"
#include "api/sessions/session.hpp"
#include "api/sessions/session_existence.hpp"
#include "api/sessions/session_keys.hpp"
#include "api/sessions/session_lookup.hpp"
#include "api/sessions/session_subscription.hpp"
#include "control/services_lookup.hpp"

// Sessions: one stream for all that an application follows and holds.
namespace grapevine::api {

void add_fields(BodyFields& from, SessionLookup::Wanted& wanted) {
    from.name("LookupBody");
    from.add("name", wanted.name, {.about = "Of the service.", .example = R"("web")"});
    from.check(check_size("name", wanted.name.size(), kServiceTextBytesMax));
    from.add_optional("tags", wanted.tags, {.about = "All must match.", .max = kServiceTagsMax});
    for (const std::string& tag : wanted.tags) {
        from.check(check_size("tags", tag.size(), kServiceTextBytesMax));
    }
    from.add_optional("with_failing", wanted.with_failing,
                      {"Also follow which instances fail their checks."});
    from.add_optional(
        "only_existence", wanted.only_existence,
        {"Follow only whether the name is that of a service, and count as no reader."});
    if (wanted.only_existence && (wanted.with_failing || !wanted.tags.empty())) {
        from.check(refuse(Refusal::Code::invalid, "with only_existence, a lookup has no instances",
                          "leave out tags and with_failing", "only_existence"));
    }
}

namespace {

/// The check that has the health which the application reports.
constexpr const char* kApplicationCheck = "application";
/// The session repeats the report with each heartbeat. Only a stopped daemon is this late.
constexpr std::uint64_t kApplicationTtlMs = 3'600'000;

// -- Bodies and items --

struct SubscriptionBody {
    SubscribeMessage wanted;
    bool is_adapter = false;
    bool reports_progress = false;
};
void add_fields(BodyFields& from, SubscriptionBody& body) {
    api::add_fields(from, body.wanted);
    from.add_optional("is_adapter", body.is_adapter,
                      {"The subscriber is the adapter of a web framework. If its daemon stops, the "
                       "host is expected to return."});
    from.add_optional("reports_progress", body.reports_progress,
                      {"Its events count as waiting until reportProgress passes them."});
}

struct ProgressBody {
    control::Labels positions;
};
void add_fields(BodyFields& from, ProgressBody& body) {
    from.name("ProgressBody");
    from.add("positions", body.positions,
             {.about = "By name of the subscription: the entry `at` of its application's cursor.",
              .max = kSessionPartsMax,
              .example = R"({"orders":"7059ffb2068026ce-12"})"});
}

struct RegistrationBody {
    control::ServiceSpec spec;
    std::string status = "passing";
    std::string output;
};
void add_fields(BodyFields& from, RegistrationBody& body) {
    from.name("RegistrationBody", "The name is required. The id is NAME-PORT when not given.");
    api::add_fields(from, body.spec);
    from.add_optional("status", body.status, {.one_of = {"passing", "warning", "critical"}});
    from.add_optional("output", body.output, {"An explanation of the status for people."});
    if (body.output.size() > kCheckOutputBytesMax) body.output.resize(kCheckOutputBytesMax);
}

struct HandlerBody {
    std::string name;
};
void add_fields(BodyFields& from, HandlerBody& body) {
    from.name("HandlerBody");
    from.add("name", body.name, {.about = "Of the queries to answer.", .example = R"("disk")"});
}

struct WillBody {
    std::string topic;
    std::string payload;
};
void add_fields(BodyFields& from, WillBody& body) {
    from.name("WillBody");
    from.add("topic", body.topic, {.min = 1, .max = kTopicBytesMax, .example = R"("web.gone")"});
    from.check(check_topic(body.topic, "topic"));
    from.add_optional("payload", body.payload, {.about = "Text; at most 1 KiB."});
    from.check(check_size("payload", body.payload.size(), kWillBytesMax));
}

struct FollowBody {
    std::string prefix;
};
void add_fields(BodyFields& from, FollowBody& body) {
    from.name("FollowBody");
    from.add("prefix", body.prefix,
             {.about = "Of the keys; may be empty.", .example = R"("flags/")"});
    from.check(check_size("prefix", body.prefix.size(), kTokenKeyPrefixBytesMax));
}

struct SubscriptionStart {
    std::string cursor;
};
void add_fields(AnswerFields& to, const SubscriptionStart& start) {
    to.name("SubscriptionStart");
    to.add("cursor", start.cursor, {"The position before its first item."});
    to.add_optional("names_all_streams", true,
                    {"A cursor that begins now names all streams that the daemon knows."});
}

struct SessionNotice {
    std::string_view type;
    std::string_view subscription{};
    std::string_view id{};
    std::optional<control::QueryCall> query{};
    std::optional<std::uint64_t> heartbeat_ms{};
    bool has_batches = false;
};
void add_fields(AnswerFields& to, const SessionNotice& notice) {
    to.name("SessionNotice");
    to.add("type", notice.type, {.one_of = {"session", "query", "drain", "removed"}});
    to.add_optional("subscription", notice.subscription, {"The name of the part."});
    to.add_optional("id", notice.id, {"Of the session, in its first item."});
    to.add_optional("heartbeat_ms", notice.heartbeat_ms,
                    {"In the first item: the longest pause between two lines of the stream."});
    to.add_optional("has_batches", notice.has_batches,
                    {"In the first item: subscriptions take the key `batches`."});
    to.add_optional("query", notice.query);
}

boost::json::object session_item_schema(Schemas& schemas) {
    boost::json::array kinds{schema_of_answer<SessionNotice>(schemas),
                             stream_item_schema(schemas),
                             position_item_schema(schemas),
                             batch_item_schema(schemas),
                             instances_item_schema(schemas),
                             failing_item_schema(schemas),
                             existence_item_schema(schemas),
                             keys_item_schema(schemas),
                             stale_item_schema(schemas),
                             job_item_schema(schemas)};
    return schemas.add("SessionItem", {{"oneOf", std::move(kinds)}});
}

// -- Parts without items to read --

struct HandlerPart final : SessionPart {
    std::shared_ptr<void> serving;
};

/// An event that reports the end of a program, as the will of MQTT does. A session that the daemon
/// ends publishes none. That covers a stop of the daemon, and a token that has lost its rights.
struct WillPart final : SessionPart {
    WillPart(control::Control& its_control, std::string its_overlay, control::Publish its_event)
        : control(its_control), overlay(std::move(its_overlay)), event(std::move(its_event)) {}

    void on_disconnected() override {
        // No client is left to get a refusal. A will is also lost with its host, so its readers
        // need another sign of the end anyway.
        control.publish(overlay, std::move(event), [](const Outcome<control::PublishReceipt>&) {});
    }

    control::Control& control;
    std::string overlay;
    control::Publish event;
};

struct RegistrationPart final : SessionPart {
    std::shared_ptr<control::Services> services;
    RegistrationBody body;
    std::shared_ptr<void> hold;
    control::ServiceOwner owner = control::kUnknownOwner;
    bool is_removed = false;

    Outcome<control::OwnService> report() const {
        const auto status = GV_TRY(control::check_result_of(body.status));
        return services->report(body.spec.id, {kApplicationCheck, status, body.output, owner});
    }
    void advance() override {
        // Refused: another registration has replaced the instance, and it is not ours any more.
        if (!is_removed && !report()) is_removed = true;
    }
    void on_not_reading() override {
        // Refused: another registration has replaced the instance.
        std::ignore = services->explain_end(
            body.spec.id, owner,
            "its application does not read from the daemon, and may be frozen");
    }
    std::string_view held_instance() const override {
        return is_removed ? std::string_view() : body.spec.id;
    }
};

// -- Handlers --

void handle_open_session(Service& service, const CallPointer& call) {
    const std::string& overlay = call->path_value("overlay");
    auto log = service.control().log(overlay);
    if (!log) return call->refuse(no_overlay(overlay));
    if (const auto room = service.check_room_for_stream(); !room) return call->refuse(room.error());
    const auto session = std::make_shared<Session>(service.control(), std::move(log), overlay,
                                                   call->caller.token_id(), call->start_events());
    session->program = program_of(*call);
    const std::string id = service.add_session(call->now, session);
    session->start();
    session->send(encode(SessionNotice{.type = "session",
                                       .id = id,
                                       .heartbeat_ms = kSessionHeartbeatPeriod.count(),
                                       .has_batches = true}));
}

/// The session of the path, if it has room for the part of the path.
Outcome<std::shared_ptr<Session>> session_with_room(const Service& service, const Call& call) {
    auto session = GV_TRY(service.session_of(call));
    GV_TRY_VOID(session->check_room(call.path_value("part")));
    return session;
}

Outcome<SubscriptionStart> put_subscription(Service& service, const Call& call) {
    auto [wanted, is_adapter, reports_progress] =
        GV_TRY(decode<SubscriptionBody>(call.request.body));
    const auto session = GV_TRY(session_with_room(service, call));
    wanted.id = call.path_value("part");
    const auto part = GV_TRY(SessionSubscription::open(session->log(), std::move(wanted)));
    if (GV_TRY(call.query_truth("batches", false))) {
        part->send_batches();
        if (session->has_part(call.path_value("part"))) part->widen_window();
    }
    if (is_adapter) part->declare_adapter(*session->log());
    const control::Backlog* const earlier = session->backlog_of(call.path_value("part"));
    part->account(session->program, earlier);
    if (reports_progress) part->expect_progress(earlier);
    part->wake_with(session->log_waker());
    SubscriptionStart start{part->cursor()};
    session->put(call.path_value("part"), part);
    return start;
}

Outcome<void> put_progress(Service& service, const Call& call) {
    const auto body = GV_TRY(decode<ProgressBody>(call.request.body));
    const auto session = GV_TRY(service.session_of(call));
    for (const auto& [name, position] : body.positions)
        session->read_to(name, GV_TRY(client::parse_cursor(position, "positions")));
    return {};
}

Outcome<void> put_lookup(Service& service, const Call& call) {
    auto wanted = GV_TRY(decode<SessionLookup::Wanted>(call.request.body));
    const auto session = GV_TRY(session_with_room(service, call));
    auto services = GV_TRY(service.control().services(session->overlay()));
    if (const auto obstacle = services->lookup().obstacle()) return std::unexpected(*obstacle);
    const std::string& name = call.path_value("part");
    if (wanted.only_existence) {
        session->put(name,
                     std::make_shared<SessionExistence>(service.control(), std::move(services),
                                                        *session, name, std::move(wanted.name)));
        return {};
    }
    wanted.who = reader_of(call).value_or("");
    session->put(name, std::make_shared<SessionLookup>(service.control(), std::move(services),
                                                       service.distance_tasks(), *session, name,
                                                       std::move(wanted)));
    return {};
}

Outcome<void> put_followed_keys(Service& service, const Call& call) {
    auto body = GV_TRY(decode<FollowBody>(call.request.body));
    // The log does not report all changes of these.
    if (body.prefix.starts_with(".grapevine/")) {
        return refuse(Refusal::Code::invalid, "the daemon's own keys cannot be followed",
                      "choose another prefix", "prefix");
    }
    const auto session = GV_TRY(session_with_room(service, call));
    auto services = GV_TRY(service.control().services(session->overlay()));
    const std::string& name = call.path_value("part");
    session->put(name, std::make_shared<SessionKeys>(service.control(), std::move(services),
                                                     *session, name, std::move(body.prefix)));
    return {};
}

Outcome<void> put_handler(Service& service, const Call& call) {
    const auto body = GV_TRY(decode<HandlerBody>(call.request.body));
    GV_TRY_VOID(call.caller.limits().permit_query(body.name));
    const auto session = GV_TRY(session_with_room(service, call));
    const std::string& name = call.path_value("part");
    const auto pass_on = [weak = std::weak_ptr(session), name](const control::QueryCall& query) {
        if (const auto open = weak.lock())
            open->send(encode(SessionNotice{"query", name, {}, query}));
    };
    const auto part = std::make_shared<HandlerPart>();
    part->serving = GV_TRY(service.control().serve(session->overlay(), body.name, pass_on));
    session->put(name, part);
    return {};
}

Outcome<void> put_will(Service& service, const Call& call) {
    auto body = GV_TRY(decode<WillBody>(call.request.body));
    GV_TRY_VOID(call.caller.limits().permit_topic(body.topic));
    const auto session = GV_TRY(session_with_room(service, call));
    control::Publish event{std::move(body.topic), Bytes(body.payload.begin(), body.payload.end())};
    session->put(
        call.path_value("part"),
        std::make_shared<WillPart>(service.control(), session->overlay(), std::move(event)));
    return {};
}

template <auto Put>
void handle_put_part(Service& service, const CallPointer& call) {
    answer(call)(Put(service, *call));
}

Outcome<std::shared_ptr<RegistrationPart>> read_registration(Service& service, const Call& call) {
    auto part = std::make_shared<RegistrationPart>();
    part->body = GV_TRY(decode<RegistrationBody>(call.request.body));
    const auto session = GV_TRY(session_with_room(service, call));
    part->services = GV_TRY(service.control().services(session->overlay()));
    part->owner = session->number;
    control::ServiceSpec& spec = part->body.spec;
    if (spec.id.empty()) {
        spec.id = spec.port == 0 ? spec.name : fmt::format("{}-{}", spec.name, spec.port);
    }
    if (!session->holds(spec.id)) spec.id = part->services->id_for_program(spec);
    spec.checks.push_back({.type = control::CheckType::connection});
    spec.checks.push_back(
        {.type = control::CheckType::ttl, .name = kApplicationCheck, .ttl_ms = kApplicationTtlMs});
    return part;
}

Outcome<void> hold_registration(const Service& service, const Call& call,
                                const std::shared_ptr<RegistrationPart>& part) {
    // Again, because the session may have ended while the registration was stored.
    const auto session = GV_TRY(session_with_room(service, call));
    const std::string& name = call.path_value("part");
    const auto pass_on = [weak = std::weak_ptr(session), weak_part = std::weak_ptr(part),
                          name](control::HoldNews news) {
        const auto open = weak.lock();
        const auto held = weak_part.lock();
        if (!open || !held) return;
        if (news == control::HoldNews::removed) held->is_removed = true;
        open->send(encode(SessionNotice{held->is_removed ? "removed" : "drain", name}));
    };
    // The report first, so that an instance that is critical is never listed.
    GV_TRY(part->report());
    part->hold = GV_TRY(part->services->hold(part->body.spec.id, part->owner, pass_on));
    session->put(name, part);
    return {};
}

void handle_put_registration(Service& service, const CallPointer& call) {
    const auto read = read_registration(service, *call);
    if (!read) return call->refuse(read.error());
    const auto registered = [weak = service.weak_from_this(), call,
                             part = *read](const Outcome<control::OwnService>& own) {
        // It works without the disk, and the application registers again after a restart.
        const bool is_in_memory = own || own.error().code == Refusal::Code::internal ||
                                  own.error().code == Refusal::Code::unavailable;
        if (!is_in_memory) return call->refuse(own.error());
        if (const auto api = weak.lock()) return answer(call)(hold_registration(*api, *call, part));
        call->refuse(Refusal{Refusal::Code::unavailable, "the daemon is shutting down",
                             "try again when it has started", ""});
    };
    const RegistrationPart& part = **read;
    const auto own = part.services->find_own(part.body.spec.id);
    const auto spec = control::completed(part.body.spec);
    // A report of health alone needs no write to the disk.
    const bool is_known =
        own && spec && own->spec == *spec && (*service.session_of(*call))->holds(spec->id);
    if (is_known) return registered(own);
    part.services->put(part.body.spec, registrar_of(*call), registered);
}

void handle_erase_part(Service& service, const CallPointer& call) {
    const auto session = service.session_of(*call);
    if (!session) return call->refuse(session.error());
    // Kept until the instance is erased, which would otherwise be critical for a moment.
    const auto part = (*session)->take_out(call->path_value("part"));
    if (part) part->on_erased();
    const std::string instance(part ? part->held_instance() : "");
    // Another part may have the same id, and `erase` spares what a successor holds.
    if (instance.empty() || (*session)->holds(instance)) return call->reply({});
    const auto services = services_of(service, *call);
    if (!services) return;
    const auto failure = call->query_value("failure");
    if (!failure) {
        audit_deregistration(service, *call, instance);
        return services->erase(instance, (*session)->number, answer(call));
    }
    // The instance fails when `part` is destroyed. If it is not ours any more, nothing is to do.
    const auto explained = services->explain_end(instance, (*session)->number, *failure);
    if (explained || explained.error().code == Refusal::Code::not_found) return call->reply({});
    call->refuse(explained.error());
}

}  // namespace

Routes session_routes() {
    return {
        Route("POST /v1/overlays/{overlay}/sessions", "openSession", Access::any,
              handle_open_session)
            .never_ends()
            .on_both_protocols()
            .about("Open a session",
                   "Server-sent events with the items of all its parts. The first has the id of "
                   "the session. It ends with the connection. See docs/reference/sessions.md.")
            .answers_as("text/event-stream", session_item_schema),
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/subscriptions/{part}",
              "putSubscription", Access::read, handle_put_part<put_subscription>)
            .on_both_protocols()
            .about("Follow events and changes in a session",
                   "Its cursor is valid after restarts, and overrides `from`. After the item "
                   "`paused`, put it again with its cursor.")
            .flag("batches", "1: events may come as raw batches.")
            .takes<SubscriptionBody>()
            .answers<SubscriptionStart>(),
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/progress", "reportProgress",
              Access::read, handle_put_part<put_progress>)
            .on_both_protocols()
            .about("Report how far the application has read its subscriptions",
                   "For listClients and the warning subscriber_stuck. Unknown parts are ignored.")
            .takes<ProgressBody>(),
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/lookups/{part}", "putLookup",
              Access::read, handle_put_part<put_lookup>)
            .about("Follow the available instances of a service in a session",
                   "First all of them, then the differences.")
            .takes<SessionLookup::Wanted>(),
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/keys/{part}", "putFollowedKeys",
              Access::read, handle_put_part<put_followed_keys>)
            .about("Follow the keys below a prefix of the key-value store in a session",
                   "First all of them, then the differences.")
            .takes<FollowBody>(),
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/registrations/{part}",
              "putRegistration", Access::publish, handle_put_registration)
            .about("Register an instance that a session holds",
                   "It fails when the session ends. Put it again to report another status.")
            .takes<RegistrationBody>(),
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/handlers/{part}", "putHandler",
              Access::publish, handle_put_part<put_handler>)
            .about("Receive queries in a session", "Answer them with answerQuery.")
            .takes<HandlerBody>(),
        Route("PUT /v1/overlays/{overlay}/sessions/{session}/wills/{part}", "putWill",
              Access::publish, handle_put_part<put_will>)
            .about("Leave an event for the end of a session",
                   "The daemon publishes it when the connection ends, but not if it has ended the "
                   "session itself. Withdraw it with erasePart.")
            .takes<WillBody>(),
        Route("DELETE /v1/overlays/{overlay}/sessions/{session}/parts/{part}", "erasePart",
              Access::any, handle_erase_part)
            .about("End a part of a session",
                   "Deregisters the instance of a registration, unless another one holds it.")
            .key("failure", "Why the application has failed. The instance then stays, as crashed."),
    };
}

}  // namespace grapevine::api
