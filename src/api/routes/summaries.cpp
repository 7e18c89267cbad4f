#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/routes.hpp"
#include "api/text.hpp"

// Summaries of zones within zones.
namespace grapevine::api {
namespace {

/// Ten years. A statement that should live longer does not need an end.
constexpr std::uint64_t kStatementLifeMaxMs = 10ULL * 365 * 24 * 3600 * 1000;

struct SummaryRemoval {
    control::OperatorWord by;
};
void add_fields(BodyFields& from, SummaryRemoval& body) {
    from.name("SummaryRemoval");
    from.add_operator(body.by);
}

}  // namespace

void add_fields(BodyFields& from, control::SetSummary& body) {
    from.name("SummaryOrder");
    from.add("sql", body.sql,
             {.example = R"("select sum(record_number('load')) as load from members")"});
    if (body.sql.empty()) {
        from.check(refuse(Refusal::Code::invalid, "the statement is empty",
                          "write one SELECT, or remove it with DELETE", "sql"));
    }
    from.add_optional("expires_in_ms", body.expires_in_ms,
                      {.about = "After this time the statement does not run. Default: never.",
                       .max = kStatementLifeMaxMs,
                       .is_max_unstated = true});
    from.add_operator(body.by);
}

void add_fields(AnswerFields& to, const control::SummaryView::Row& row) {
    to.add("name", row.name, {"The name of a zone, or the member id of a host."});
    to.add_optional("member_name", row.display);
    to.add("members", row.members);
    to.add("age_ms", row.age_ms, {"The age of its newest data."});
    to.add("is_own", row.is_own);
    to.add("representatives", row.representatives);
    to.add("attributes", row.attributes);
}

void add_fields(AnswerFields& to, const control::SummaryView::Level& level) {
    to.add("label", level.label, {"The label that names the parts; member: they are hosts."});
    to.add("zone", level.zone, {"Such as eu/fra. Empty: the whole overlay."});
    to.add("is_spoken_for", level.is_spoken_for,
           {"This member exchanges these rows with other zones."});
    to.add("rows", level.rows);
}

void add_fields(AnswerFields& to, const control::SummaryView::Statement& statement) {
    to.add("name", statement.name);
    to.add("sql", statement.sql);
    to.add("epoch", statement.epoch);
    to.add_optional("expires_at", statement.expires_at, {"Milliseconds since 1970."});
    to.add("state", statement.state,
           {.about = "waiting: for the next round, or because there are too many statements.",
            .one_of = {"running", "failed", "expired", "waiting"}});
    to.add_optional("error", statement.error);
}

void add_fields(AnswerFields& to, const control::SummaryView& view) {
    to.name("Summary");
    to.add("is_on", view.is_on, {"The overlay has a summary_path."});
    to.add("levels", view.levels, {"From the top. Empty before the first round."});
    to.add("statements", view.statements);
    to.add("values", view.values, {"Values of this member that only its zone receives."});
}

namespace {

void handle_show_summary(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayAdmin& overlay) { return overlay.summary(); });
}

void order_summary(Service& service, const CallPointer& call, control::SetSummary wanted) {
    wanted.name = call->path_value("name");
    ask(service, call,
        [wanted = std::move(wanted)](control::OverlayAdmin& overlay,
                                     control::Reply<control::Decided<control::SummaryView>> reply) {
            overlay.set_summary(wanted, std::move(reply));
        });
}

void handle_set_summary(Service& service, const CallPointer& call) {
    auto wanted = decode<control::SetSummary>(call->request.body);
    if (!wanted) return call->refuse(wanted.error());
    order_summary(service, call, *std::move(wanted));
}

void handle_remove_summary(Service& service, const CallPointer& call) {
    auto removal = decode<SummaryRemoval>(call->request.body);
    if (!removal) return call->refuse(removal.error());
    order_summary(service, call, {.by = std::move(removal->by)});
}

void set_zone_value(Service& service, const CallPointer& call, std::optional<std::string> value) {
    ask(service, call,
        [key = call->path_value("key"), value = std::move(value)](control::OverlayAdmin& overlay) {
            return overlay.set_zone_value(key, value);
        });
}

void handle_set_zone_value(Service& service, const CallPointer& call) {
    if (const auto allowed = call->caller.limits().permit_record_key(call->path_value("key"));
        !allowed)
        return call->refuse(allowed.error());
    auto value = decode_record_value(call->body_type(), call->request.body);
    if (!value) return call->refuse(value.error());
    set_zone_value(service, call, *std::move(value));
}

void handle_erase_zone_value(Service& service, const CallPointer& call) {
    if (const auto allowed = call->caller.limits().permit_record_key(call->path_value("key"));
        !allowed)
        return call->refuse(allowed.error());
    set_zone_value(service, call, std::nullopt);
}

}  // namespace

Routes summary_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/summary", "getSummary", handle_show_summary)
            .about("Show the summaries of zones",
                   "For every zone that contains this member a row for each of its parts; the "
                   "statements that compute the rows; and this member's values.")
            .answers<control::SummaryView>(),
        Route("PUT /v1/overlays/{overlay}/summary/statements/{name}", "setSummaryStatement",
              Access::admin, handle_set_summary)
            .about("Set a statement that summarises zones, on all members",
                   "One SELECT over the rows of a zone, as if they were members. Its columns "
                   "become the attributes of the zone. Needs the signature of an operator.")
            .takes<control::SetSummary>()
            .answers<control::SummaryView>(202),
        Route("DELETE /v1/overlays/{overlay}/summary/statements/{name}", "removeSummaryStatement",
              Access::admin, handle_remove_summary)
            .about("Remove a statement from all members", "Needs the signature of an operator.")
            .takes<SummaryRemoval>()
            .answers<control::SummaryView>(202),
        Route("PUT /v1/overlays/{overlay}/summary/values/{key}", "setZoneValue", Access::publish,
              handle_set_zone_value)
            .about("Set a value for this member's zone",
                   "Unlike a record, only the members of the zone receive it, and the daemon does "
                   "not keep it when it stops. Statements read it like a key of the record.")
            .takes<RecordValue>(Body::record)
            .answers<control::SummaryView>(),
        Route("DELETE /v1/overlays/{overlay}/summary/values/{key}", "eraseZoneValue",
              Access::publish, handle_erase_zone_value)
            .about("Remove a value for this member's zone",
                   "The next round removes it from the row of this member.")
            .answers<control::SummaryView>(),
    };
}

}  // namespace grapevine::api
