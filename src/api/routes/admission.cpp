#include "control/admission.hpp"

#include <algorithm>

#include "api/asking.hpp"
#include "api/routes.hpp"
#include "control/limits.hpp"

// Which hosts belong to an overlay.
namespace grapevine::api {

void add_fields(BodyFields& from, control::AdmissionOrder& order) {
    constexpr auto& kNames = control::AdmissionOrder::kActionNames;
    from.name("AdmissionOrder");
    std::string action;
    from.add("action", action, {.one_of = kNames, .example = R"("report")"});
    if (const auto* const found = std::ranges::find(kNames, action); found != kNames.end())
        order.action = static_cast<control::AdmissionOrder::Action>(found - kNames.begin());
    from.add_optional("targets", order.targets,
                      {.about = "Hosts by name or id; for withdraw, invitations; for enforce, the "
                                "hosts that may be refused.",
                       .max = kOrderItemsMax});
    from.add_optional("role", order.role.name, {"For admit and role."});
    from.add_optional("services", order.role.services,
                      {.about = "The patterns of the role.", .max = kOrderItemsMax});
    from.add_optional("keys", order.role.keys,
                      {.about = "The key prefixes of the role.", .max = kOrderItemsMax});
    from.add_optional("force", order.is_forced,
                      {"Also if the role takes published services out of the lists."});
    from.add("operator", order.signer,
             {.about = "The public key of the operator who will sign.", .example = R"("KEY")"});
}

void add_fields(BodyFields& from, control::Rulings& body) {
    from.name("SignedRulings");
    from.add("rulings", body.rulings,
             {.about = "As base64url.", .max = kRulingsPerRequestMax, .example = "[]"});
}

void add_fields(AnswerFields& to, const control::EvictedHost& host) {
    to.add("id", host.id);
    to.add("services", host.services, {"Those that it still publishes."});
}

void add_fields(AnswerFields& to, const control::Rulings& draft) {
    to.name("DraftedRulings");
    to.add("rulings", draft.rulings, {"As base64url, with zeros for author and signature."});
    to.add("warnings", draft.warnings);
    to.add("evicted", draft.evicted, {"The hosts that these rulings evict."});
}

void add_fields(AnswerFields& to, const control::Role& role) {
    to.add("name", role.name);
    to.add("services", role.services, {"Patterns of those that its hosts may publish."});
    to.add("keys", role.keys, {"Prefixes of those that its hosts may change; none: all."});
}

void add_fields(AnswerFields& to, const control::AdmissionView::Host& host) {
    to.add("id", host.id);
    to.add("name", host.name);
    to.add("public_key", host.public_key);
    to.add(
        "status", host.status,
        {.about = "away: it is no member now. knocking: it has asked this daemon, and was refused.",
         .one_of = {"alive", "suspect", "dead", "left", "away", "knocking", "evicted"}});
    to.add_optional("role", host.role, {"Only an admitted host has one."});
    to.add_optional("invitation", host.invitation, {"The id of the one that it has used."});
    to.add_optional("problem", host.problem, {"What the mode enforce refuses of it."});
}

void add_fields(AnswerFields& to, const control::AdmissionView& view) {
    to.name("Admission");
    to.add("mode", view.mode, {.one_of = control::kAdmissionModeNames});
    to.add("epoch", view.epoch, {"Rises with each ruling about the mode; 0 before the first."});
    to.add("now_ms", view.now_ms, {"The time of the overlay, since 1970."});
    to.add("self", view.self, {"The id of this host."});
    to.add_optional("refusal", view.refusal, {"Why this host is not admitted."});
    to.add_optional("cure", view.cure);
    to.add("roles", view.roles);
    to.add("hosts", view.hosts);
}

namespace {

void handle_show_admission(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayAdmin& overlay) { return overlay.admission(); });
}

void handle_draft_rulings(Service& service, const CallPointer& call) {
    ask_with_body<control::AdmissionOrder>(
        service, call, [](const control::OverlayAdmin& overlay, const auto& order) {
            return overlay.draft_rulings(order);
        });
}

void handle_submit_rulings(Service& service, const CallPointer& call) {
    ask_with_body<control::Rulings>(service, call,
                                    [](control::OverlayAdmin& overlay, const auto& rulings) {
                                        return overlay.take_rulings(rulings);
                                    });
}

}  // namespace

Routes admission_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/admission", "getAdmission", handle_show_admission)
            .about("Show which hosts are admitted",
                   "The mode, the roles, and each host that this daemon knows.")
            .answers<control::AdmissionView>(),
        Route("POST /v1/overlays/{overlay}/admission/draft", "draftRulings", Access::admin,
              handle_draft_rulings)
            .about(
                "Draft the rulings for an order",
                "Changes nothing. The operator signs the rulings, and submits them in this order.")
            .takes<control::AdmissionOrder>()
            .answers<control::Rulings>(),
        Route("POST /v1/overlays/{overlay}/admission/rulings", "submitRulings", Access::admin,
              handle_submit_rulings)
            .about("Submit signed rulings",
                   "Answers when they are on the disk of this host. The members pass them on.")
            .takes<control::Rulings>(),
    };
}

}  // namespace grapevine::api
