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
    to.add("state", control::kReaderStates[static_cast<std::size_t>(reader.state)],
           {.about = "assumed: it cannot confirm, and its host's reader_delay has passed. behind: "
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
    std::string without_host;
    std::uint64_t wait_ms = 30'000;
};
void add_fields(BodyFields& from, ConfirmBody& body) {
    from.name("ConfirmBody");
    from.add_optional("drain", body.is_drain,
                      {"Only the instances of this host count, and renderers skip their default "
                       "quiet time and interval. Needs the scope publish."});
    from.add_optional("without_host", body.without_host,
                      {"The id of an evicted host. Like a drain, but it waits until no reader has "
                       "an instance of that host."});
    from.add_optional("wait_ms", body.wait_ms,
                      {.min = 1, .max = kReaderWaitMsMax, .default_json = "30000"});
}

struct AppliedBody {
    std::string service;
    std::uint64_t reader = 0;
    std::uint64_t index = 0;
    std::string refusal;
};
void add_fields(BodyFields& from, AppliedBody& body) {
    from.name("AppliedBody", "The data of the event `confirm`, and the result.");
    from.add("service", body.service, {.max = kServiceNameBytesMax, .example = R"("web")"});
    from.add("reader", body.reader, {.example = "1"});
    from.add("index", body.index, {.example = "1"});
    from.add_optional("refusal", body.refusal,
                      {.about = "Why it keeps an older list.", .max = kServiceValueBytesMax});
}

void survey(Service& service, const CallPointer& call, ReaderQuestion::Purpose purpose,
            Duration patience, MemberId without_host = kNobody) {
    std::string name = call->path_value("service");
    const auto services = services_of(service, *call);
    if (!services) return;
    const auto own = services->find_own(services->ids_of(name).front());
    if (own && purpose == ReaderQuestion::Purpose::drain && without_host == kNobody)
        name = own->spec.name;
    if (const auto fits = check_size("service", name.size(), kServiceNameBytesMax); !fits)
        return call->refuse(fits.error());
    services->readers().survey({name, purpose, patience, without_host}, answer(call));
}

void handle_list_readers(Service& service, const CallPointer& call) {
    survey(service, call, ReaderQuestion::Purpose::list, kListPatience);
}

void handle_confirm(Service& service, const CallPointer& call) {
    const std::string& text = call->request.body;
    const auto body = text.empty() ? ConfirmBody() : decode<ConfirmBody>(text);
    if (!body) return call->refuse(body.error());
    const MemberId without_host(parse_number<std::uint64_t>(body->without_host, 16).value_or(0));
    if (!body->without_host.empty() && without_host == kNobody) {
        return call->refuse(refuse(Refusal::Code::invalid, "this is not the id of a host",
                                   "'grapevine admission' lists the ids", "without_host")
                                .error());
    }
    const bool is_drain = body->is_drain || without_host != kNobody;
    if (is_drain) {
        const auto may = authorize(call->caller, Scope::publish, call->path_value("overlay"));
        if (!may) return call->refuse(may.error());
    }
    survey(service, call,
           is_drain ? ReaderQuestion::Purpose::drain : ReaderQuestion::Purpose::confirm,
           std::chrono::milliseconds(body->wait_ms), without_host);
}

void handle_applied(Service& service, const CallPointer& call) {
    const auto body = decode<AppliedBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    const auto services = services_of(service, *call);
    if (!services) return;
    services->readers().has_list(body->reader, body->service, body->index, body->refusal);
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
            .fails_with({ProblemKind::busy}),
        Route("POST /v1/overlays/{overlay}/applied", "reportApplied", Access::read, handle_applied)
            .about("Say that a renderer has applied a list",
                   "An event stream that is opened with the header Grapevine-Renderer gets the "
                   "event `confirm` when somebody waits for it. It answers here when all earlier "
                   "events have had their effect.")
            .takes<AppliedBody>(),
    };
}

}  // namespace grapevine::api
