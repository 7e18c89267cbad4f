#include <fmt/core.h>
#include <limits>
#include <utility>
#include <vector>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/limits.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/streams/query_stream.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "base/query_names.hpp"
#include "control/limits.hpp"

// Queries to all members, their answers, and estimates by gossip.
namespace grapevine::api {
namespace {

constexpr std::uint64_t kQueryTimeoutMaxMs = 120'000;

struct QueryAnswerBody {
    Bytes payload;
};
void add_fields(BodyFields& from, QueryAnswerBody& body) {
    from.name("QueryAnswerBody", "With either payload or payload_base64.");
    from.add_bytes("payload", body.payload,
                   {.about = "Text; at most 65,535 bytes.", .max = kQueryAnswerBytesMax});
}

struct Serving {
    std::string_view name;
};
void add_fields(AnswerFields& to, const Serving& serving) {
    to.name("QueryServing", "The first item, `serving`.");
    to.add("name", serving.name);
}

}  // namespace

void add_fields(BodyFields& from, control::AskQuery& query) {
    from.name("QueryBody", "With payload, payload_base64, or neither.");
    from.add("name", query.name,
             {.about = "Every daemon answers version, keys, clock, config and reachability.",
              .min = 1,
              .max = kQueryNameBytesMax,
              .example = R"("version")",
              .pattern = "^[A-Za-z0-9._-]+$"});
    if (!is_query_name(query.name)) {
        from.check(refuse(
            Refusal::Code::invalid, fmt::format("\"{}\" cannot be the name of a query", query.name),
            fmt::format("use 1 to {} letters, digits and -._", kQueryNameBytesMax), "name"));
    }
    from.add_optional_bytes("payload", query.payload,
                            {.about = "Text; at most 896 bytes.", .max = kQueryPayloadBytesMax});
    from.add_optional("filter", query.filters,
                      {.about = "The members to ask: KEY=VALUE or KEY!=VALUE; see "
                                "docs/guide/queries.md.",
                       .max = kQueryFiltersMax});
    from.add_optional("timeout_ms", query.patience_ms,
                      {.about = "How long to wait for answers; 2000 when not given.",
                       .min = 1,
                       .max = kQueryTimeoutMaxMs});
}

void add_fields(AnswerFields& to, const control::EstimateView& view) {
    to.name("Estimate");
    to.add("of", view.of, {.one_of = {"count", "mean", "sum", "max", "min"}});
    to.add_optional("key", view.key);
    to.add("method", view.method, {.one_of = {"push-pull", "push-sum", "extrema"}});
    to.add_optional("value", view.value, {"Absent if no member has a number under the key."});
    to.add("expected_error", view.error,
           {"As a share of the value. It covers the truth in at least 95 of 100 runs."});
    to.add("rounds", view.rounds);
    to.add_optional("contributors", view.contributors,
                    {"An estimate of how many members have a number, if it was counted."});
    to.add("took_us", view.took_us);
}

void add_fields(AnswerFields& to, const control::QueryMember& member) {
    add_member_name(to, member.id, member.name);
}

void add_fields(AnswerFields& to, const control::QueryAnswer& answer) {
    to.name("QueryAnswer",
            "The answer of one member; with payload if it is UTF-8, otherwise payload_base64.");
    to.add("member", answer.member);
    to.add_bytes("payload", as_text(answer.payload));
    to.add("after_us", answer.after_us, {"Since the query was asked."});
    to.add_optional("round_trip_us", answer.round_trip_us,
                    {"Absent if the question had to be repeated."});
}

void add_fields(AnswerFields& to, const control::QueryEnd::Without& without) {
    to.name("QueryWithout");
    to.add("id", without.member.id);
    to.add("name", without.member.name);
    to.add("reason", without.reason,
           {.one_of = {"silent", "gone", "abandoned", "busy", "too_large", "unreadable", "filtered",
                       "not_served"}});
}

void add_fields(AnswerFields& to, const control::QueryEnd& end) {
    to.name("QueryEnd");
    to.add("complete", end.missing.empty(), {"No answer is missing."});
    to.add("answered", end.answered);
    to.add("missing", end.missing, {"Members that should have answered, and did not."});
    to.add("not_expected", end.not_expected,
           {"Members that the filter excludes, or where no application answers this query."});
    to.add("took_us", end.took_us);
}

void add_fields(AnswerFields& to, const std::vector<control::QueryAnswer>& answers,
                const control::QueryEnd& end) {
    to.name("QueryResult");
    add_fields(to, end);
    to.add("answers", answers, {"In the order in which they came."});
}

void add_fields(AnswerFields& to, const control::QueryCall& call) {
    to.name("QueryCall", "An item `query`, to be answered under its id.");
    to.add("id", call.id);
    to.add("name", call.name);
    to.add_bytes("payload", as_text(call.payload));
    to.add("from", call.from);
    to.add("timeout_ms", call.patience_ms, {"How long the asking member waits."});
}

namespace {

bool wants_stream(const Request& request) {
    for (const auto& [name, value] : request.headers) {
        if (name != "accept") continue;
        for (const std::string_view element : split_list(value)) {
            if (media_type(element) == "text/event-stream") return true;
        }
    }
    return false;
}

std::shared_ptr<QueryStream> open_stream(Service& service, const Call& call) {
    auto stream = std::make_shared<QueryStream>(service.control(), call.path_value("overlay"),
                                                call.caller.token_id(), call.start_events());
    service.add_stream(call.now, stream);
    stream->start();
    return stream;
}

/// One running query: refused, answered with one document, or sent as a stream. The control keeps
/// it until it ends.
class Asking : public std::enable_shared_from_this<Asking> {
public:
    Asking(std::weak_ptr<Service> service, CallPointer call, bool is_stream)
        : service_(std::move(service)), call_(std::move(call)), is_stream_(is_stream) {}

    void begin(control::Control& control, control::AskQuery wanted) {
        auto source = control.query(call_->path_value("overlay"), std::move(wanted),
                                    [self = shared_from_this()](Outcome<control::QueryItem> item) {
                                        self->take(std::move(item));
                                    });
        if (is_over_) return;
        // Without a stream we do not notice that the client disconnects: the query runs to its end.
        if (stream_) {
            stream_->hold(std::move(source));
        } else {
            source_ = std::move(source);
        }
    }

private:
    void take(Outcome<control::QueryItem> item) {
        if (is_over_) return;
        if (!item) {
            is_over_ = true;
            refuse(item.error());
        } else if (is_stream_ && !stream_ && !open()) {
            is_over_ = true;
        } else {
            std::visit(Overloaded{
                           [this](control::QueryAnswer& answer) { take(std::move(answer)); },
                           [this](const control::QueryEnd& end) { take(end); },
                       },
                       *item);
        }
        if (is_over_) const auto source = std::exchange(source_, nullptr);
    }

    void take(control::QueryAnswer answer) {
        if (is_stream_) {
            stream_->tell("answer", encode(answer));
        } else {
            answers_.push_back(std::move(answer));
        }
    }

    void take(const control::QueryEnd& end) {
        is_over_ = true;
        if (is_stream_) {
            stream_->tell("end", encode(end));
            stream_->finish();
        } else {
            call_->reply(encode(answers_, end));
        }
    }

    /// The stream opens only with its first item, so that a refusal can still set the HTTP status.
    bool open() {
        const auto service = service_.lock();
        if (!service) return false;
        if (const auto room = service->check_room_for_stream(); !room) {
            call_->refuse(room.error());
            return false;
        }
        stream_ = open_stream(*service, *call_);
        stream_->hold(std::exchange(source_, nullptr));
        return true;
    }

    void refuse(const Refusal& refusal) {
        if (!stream_) return call_->refuse(refusal);
        stream_->end(refusal.code == Refusal::Code::unavailable ? "unavailable" : "refused");
    }

    std::weak_ptr<Service> service_;
    CallPointer call_;
    bool is_stream_;
    bool is_over_ = false;
    std::shared_ptr<QueryStream> stream_;
    std::shared_ptr<void> source_;
    std::vector<control::QueryAnswer> answers_;
};

Outcome<Bytes> read_answer(const Call& call) {
    if (call.body_type() == "application/json") {
        return GV_TRY(decode<QueryAnswerBody>(call.request.body)).payload;
    }
    const ByteView bytes = as_bytes(call.request.body);
    return Bytes(bytes.begin(), bytes.end());
}

void handle_ask_query(Service& service, const CallPointer& call) {
    auto wanted = decode<control::AskQuery>(call->request.body);
    if (!wanted) return call->refuse(wanted.error());
    if (const auto allowed = call->caller.limits().permit_query(wanted->name); !allowed)
        return call->refuse(allowed.error());
    std::make_shared<Asking>(service.weak_from_this(), call, wants_stream(call->request))
        ->begin(service.control(), *std::move(wanted));
}

void handle_serve_queries(Service& service, const CallPointer& call) {
    const auto name = call->query_value("name");
    if (!name) {
        return call->refuse(Refusal{Refusal::Code::invalid, "is missing",
                                    "give ?name=, the queries that are answered", "name"});
    }
    if (const auto allowed = call->caller.limits().permit_query(*name); !allowed)
        return call->refuse(allowed.error());
    if (const auto room = service.check_room_for_stream(); !room) {
        return call->refuse(room.error());
    }
    // The desk checks the name before the stream exists. Queries go to the stream once it exists.
    const auto slot = std::make_shared<std::weak_ptr<QueryStream>>();
    auto source = service.control().serve(call->path_value("overlay"), *name,
                                          [slot](const control::QueryCall& query) {
                                              const auto stream = slot->lock();
                                              if (!stream) return;
                                              stream->tell("query", encode(query));
                                              if (stream->unsent_bytes() > kSocketUnsentBytesMax)
                                                  stream->end("not_reading");
                                          });
    if (!source) return call->refuse(source.error());
    const auto stream = open_stream(service, *call);
    *slot = stream;
    stream->tell("serving", encode(Serving{*name}));
    stream->hold(*std::move(source));
}

void handle_answer_query(Service& service, const CallPointer& call) {
    if (const auto allowed = call->caller.limits().permit_answer(); !allowed)
        return call->refuse(allowed.error());
    auto payload = read_answer(*call);
    if (!payload) return call->refuse(payload.error());
    if (payload->size() > kQueryAnswerBytesMax) {
        return call->refuse(
            Refusal{Refusal::Code::over_limit, fmt::format("has {} bytes", payload->size()),
                    fmt::format("at most {} are possible", kQueryAnswerBytesMax), "payload"});
    }
    const auto answered = service.control().answer_query(
        call->path_value("overlay"), call->path_value("query"), *std::move(payload));
    if (!answered) return call->refuse(answered.error());
    call->reply({});
}

void handle_estimate(Service& service, const CallPointer& call) {
    control::Estimate wanted{call->query_value("of").value_or("count"),
                             call->query_value("key").value_or(""),
                             call->query_value("method").value_or("")};
    if (wanted.key.size() > kRecordKeyBytesMax) {
        return call->refuse(
            Refusal{Refusal::Code::over_limit, fmt::format("has {} bytes", wanted.key.size()),
                    fmt::format("keys have at most {}", kRecordKeyBytesMax), "key"});
    }
    ask(service, call,
        [wanted = std::move(wanted)](control::OverlayQueries& overlay,
                                     control::Reply<control::EstimateView> reply) {
            overlay.estimate(wanted, std::move(reply));
        });
}

}  // namespace

Routes query_routes() {
    const SchemaSource item_schema = [](Schemas& schemas) {
        return schemas.add(
            "QueryItem",
            {{"description", "An item `answer`, or the last one, `end` or `ended`."},
             {"oneOf", boost::json::array{schema_of_answer<control::QueryAnswer>(schemas),
                                          schema_of_answer<control::QueryEnd>(schemas),
                                          ended_item_schema(schemas)}}});
    };
    const SchemaSource served_schema = [](Schemas& schemas) {
        return schemas.add(
            "ServedItem",
            {{"oneOf", boost::json::array{schema_of_answer<Serving>(schemas),
                                          schema_of_answer<control::QueryCall>(schemas),
                                          ended_item_schema(schemas)}}});
    };
    return {
        Route("POST /v1/overlays/{overlay}/queries", "askQuery", Access::publish, handle_ask_query)
            .about("Ask all members",
                   "Sends the query to every living member that matches the filter, and collects "
                   "the answers of their applications in one document. With \"Accept: "
                   "text/event-stream\" it sends each answer when it comes (`answer`), and then "
                   "which members answered, which did not, and which were not asked (`end`).")
            .takes<control::AskQuery>()
            .answers<std::vector<control::QueryAnswer>, control::QueryEnd>()
            .answers_as("text/event-stream", item_schema),
        Route("GET /v1/overlays/{overlay}/queries/serve", "serveQueries", Access::publish,
              handle_serve_queries)
            .never_ends()
            .about("Answer queries",
                   "Server-sent events: first `serving`, then each query of this name (`query`). "
                   "Answer it with answerQuery. If several applications serve a name, all receive "
                   "the query, and the first answer counts. At the end of the stream the open "
                   "queries are reported as abandoned.")
            .key("name", "The name of the queries to answer.")
            .answers_as("text/event-stream", served_schema),
        Route("POST /v1/overlays/{overlay}/queries/{query}/answer", "answerQuery", Access::publish,
              handle_answer_query)
            .about("Answer one query",
                   "The body is JSON with the payload, or the payload itself with any other "
                   "content type. 404: the query has an answer already, or the asking member "
                   "stopped waiting.")
            .takes<QueryAnswerBody>(Body::event),
        Route("GET /v1/overlays/{overlay}/estimate", "getEstimate", handle_estimate)
            .about("Estimate a value over all members",
                   "All members compute it together by gossip, which takes some seconds. Each "
                   "member sends one datagram per round. 503: members died, joined, restarted or "
                   "were not reached during the run; ask again.")
            .key("of", "count (the default), mean, sum, max or min.")
            .key("key", "A key of the members' records. Without it, count counts all members.")
            .key("method",
                 "push-pull (count, mean, sum), push-sum (mean) or extrema (count, sum, max, min). "
                 "Default: the first that fits.")
            .answers<control::EstimateView>(),
    };
}

}  // namespace grapevine::api
