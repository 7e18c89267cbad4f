#include "api/asking.hpp"
#include "api/routes.hpp"
#include "base/text.hpp"
#include "control/service_readers.hpp"

// Who uses a service, and waiting until they have its list.
namespace grapevine::api {

using control::ReaderQuestion;

void add_fields(AnswerFields& to, const control::ReaderView& reader) {
    to.name("ServiceReader", "Readers on one host that are alike.");
    to.add("host", reader.host);
    to.add("kind", control::kReaderKinds[static_cast<std::size_t>(reader.kind)],
           {.about = "query: a request that waits. daemon: its readers are not known.",
            .one_of = control::kReaderKinds});
    to.add("who", reader.who, {"The templates of a renderer; else token or user, and client."});
    to.add("count", reader.count);
    to.add(
        "state", control::kReaderStates[static_cast<std::size_t>(reader.state)],
        {.about = "assumed: it cannot confirm, and its host's reader_delay has passed; or it is a "
                  "silent daemon for which nobody waits any more. behind: "
                  "the time was over. refused: it keeps an older list.",
         .one_of = control::kReaderStates});
    to.add_optional("reason", reader.reason);
}

void add_fields(AnswerFields& to, const control::ReadersView& view) {
    to.name("ServiceReaders");
    to.add("name", view.name);
    to.add("is_confirmed", view.is_confirmed(), {"No reader is behind or has refused."});
    to.add("readers", view.readers);
}

namespace {

constexpr Duration kListPatience = std::chrono::seconds(3);

struct ConfirmBody {
    bool is_drain = false;
    std::string evicted;
    std::uint64_t wait_ms = 30'000;
};
void add_fields(BodyFields& from, ConfirmBody& body) {
    from.name("ConfirmBody");
    from.add_optional("drain", body.is_drain,
                      {"Only the instances of this host count, and renderers skip their default "
                       "quiet time and interval. Needs the scope publish."});
    from.add_optional(
        "evicted", body.evicted,
        {"The id of a host: wait until they have dropped it. Needs the scope admin."});
    from.add_optional("wait_ms", body.wait_ms,
                      {.min = 1, .max = kReaderWaitMsMax, .default_json = "30000"});
}

struct AppliedBody {
    std::string service;
    std::uint64_t reader = 0;
    std::uint64_t index = 0;
    std::string evicted;
    std::string refusal;
};
void add_fields(BodyFields& from, AppliedBody& body) {
    from.name("AppliedBody", "The data of the event `confirm`, and the result.");
    from.add("service", body.service, {.max = kServiceNameBytesMax, .example = R"("web")"});
    from.add("reader", body.reader, {.example = "1"});
    from.add("index", body.index, {.example = "1"});
    from.add_optional("evicted", body.evicted, {"No file names the host with this id any more."});
    from.add_optional("refusal", body.refusal,
                      {.about = "Why it keeps an older list.", .max = kServiceValueBytesMax});
}

/// kNobody for an empty text.
Outcome<MemberId> parse_evicted(const std::string& text) {
    const MemberId id(parse_number<std::uint64_t>(text, 16).value_or(0));
    if (text.empty() || id != kNobody) return id;
    return refuse(Refusal::Code::invalid, "this is not the id of a host",
                  "'grapevine admission' lists the ids", "evicted");
}

void survey(Service& service, const CallPointer& call, ReaderQuestion question) {
    question.name = call->path_value("service");
    const auto services = services_of(service, *call);
    if (!services) return;
    const auto own = services->find_own(services->ids_of(question.name).front());
    if (own && question.purpose == ReaderQuestion::Purpose::drain) question.name = own->spec.name;
    if (const auto fits = check_size("service", question.name.size(), kServiceNameBytesMax); !fits)
        return call->refuse(fits.error());
    services->readers().survey(std::move(question), answer(call));
}

void handle_list_readers(Service& service, const CallPointer& call) {
    survey(service, call, {"", ReaderQuestion::Purpose::list, kListPatience});
}

void handle_confirm(Service& service, const CallPointer& call) {
    using enum ReaderQuestion::Purpose;
    const std::string& text = call->request.body;
    const auto body = text.empty() ? ConfirmBody() : decode<ConfirmBody>(text);
    if (!body) return call->refuse(body.error());
    const auto evicted = parse_evicted(body->evicted);
    if (!evicted) return call->refuse(evicted.error());
    const auto purpose = *evicted != kNobody ? evict : body->is_drain ? drain : confirm;
    if (purpose != confirm) {
        const auto may = authorize(call->caller, purpose == evict ? Scope::admin : Scope::publish,
                                   call->path_value("overlay"));
        if (!may) return call->refuse(may.error());
    }
    survey(service, call, {"", purpose, std::chrono::milliseconds(body->wait_ms), *evicted});
}

void handle_applied(Service& service, const CallPointer& call) {
    const auto body = decode<AppliedBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    const auto evicted = parse_evicted(body->evicted);
    if (!evicted) return call->refuse(evicted.error());
    const auto services = services_of(service, *call);
    if (!services) return;
    if (*evicted == kNobody) {
        services->readers().has_list(body->reader, body->service, body->index, body->refusal);
    } else {
        services->readers().has_dropped(body->reader, body->service, *evicted, body->refusal);
    }
    call->reply({});
}

}  // namespace

Routes reader_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/services/{service}/readers", "listServiceReaders",
              handle_list_readers)
            .about("List who uses a service", "By its name. Asks the hosts that have readers.")
            .answers<control::ReadersView>()
            .fails_with({ProblemKind::busy}),
        Route("POST /v1/overlays/{overlay}/services/{service}/confirm", "confirmService",
              Access::any, handle_confirm)
            .about("Wait until the readers of a service have its present list",
                   "By its name; for a drain also by the id of an instance. Answers when they "
                   "have, or when the time is over.")
            .takes<ConfirmBody>(Body::optional_json)
            .answers<control::ReadersView>()
            .fails_with({ProblemKind::busy, ProblemKind::conflict}),
        Route("POST /v1/overlays/{overlay}/applied", "reportApplied", Access::read, handle_applied)
            .about("Say that a renderer has applied a list",
                   "An event stream that is opened with the header Grapevine-Renderer gets the "
                   "event `confirm` when somebody waits for it. It answers here when all earlier "
                   "events have had their effect.")
            .takes<AppliedBody>(),
    };
}

}  // namespace grapevine::api
