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
    from.add_optional(
        "targets", order.targets,
        {.about = "Hosts by name or id; for withdraw, invitations, or * for all; for enforce, the "
                  "hosts that may be refused.",
         .max = kOrderItemsMax});
    from.add_optional("role", order.role.name, {"For admit and role."});
    from.add_optional("services", order.role.services,
                      {.about = "The patterns of the role.", .max = kOrderItemsMax});
    from.add_optional("keys", order.role.keys,
                      {.about = "The key prefixes of the role.", .max = kOrderItemsMax});
    from.add_optional("force", order.is_forced,
                      {"Also if the role takes published services out of the lists."});
    from.add_optional("name", order.name, {"For admit: the name that the host is about to take."});
    bool is_dry_run = false;
    from.add_optional("dry_run", is_dry_run,
                      {"The rulings will not be submitted. For the audit log."});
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
    to.add("name", host.name);
}

void add_fields(AnswerFields& to, const control::Withdrawal& withdrawal) {
    to.add("invitations", withdrawal.invitations, {"The ids of those that are withdrawn."});
    to.add("kept", withdrawal.kept, {"The hosts that depend on them, and that get rulings."});
    to.add("dropped", withdrawal.dropped, {"The hosts that are gone, and that lose their passes."});
}

void add_fields(AnswerFields& to, const control::EvictionHolders& holders) {
    to.name("EvictionHolders");
    to.add("count", holders.count, {"The members that have confirmed, with this host."});
    to.add("pending", holders.pending, {"Living members that have not confirmed yet."});
    to.add("stopped", holders.stopped, {"Members that have left."});
    to.add("unreached", holders.unreached, {"Dead members, and admitted hosts that are away."});
}

void add_fields(AnswerFields& to, const control::Rulings& draft) {
    to.name("DraftedRulings");
    to.add("rulings", draft.rulings, {"As base64url, with zeros for author and signature."});
    to.add("warnings", draft.warnings);
    to.add("evicted", draft.evicted, {"The hosts that these rulings evict."});
    to.add("withdrawal", draft.withdrawal);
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
    to.add_optional("since_ms", host.since_ms, {"When it was admitted, as the members report it."});
    to.add_optional("is_gone", host.is_gone, {"It is away, and ephemeral or retired."});
}

void add_fields(AnswerFields& to, const control::AdmissionView::Sponsor& sponsor) {
    to.add("id", sponsor.id);
    to.add("name", sponsor.name);
    to.add("is_alive", sponsor.is_alive);
}

void add_fields(AnswerFields& to, const control::AdmissionView::Invitation& invitation) {
    to.add("id", invitation.id);
    to.add("role", invitation.role);
    to.add("names", invitation.names, {"The pattern that the name of a host must fit."});
    to.add("expires_ms", invitation.expires_ms);
    to.add("is_open", invitation.is_open, {"It has not expired, and has uses left."});
    to.add("uses_left", invitation.uses_left, {"At most, over all sponsors."});
    to.add("hosts", invitation.hosts, {"How many can return with its passes."});
    to.add("gone", invitation.gone, {"How many of these are gone."});
    to.add("sponsors", invitation.sponsors);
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
    to.add("invitations", view.invitations, {"Those that are open or have hosts."});
}

namespace {

void handle_show_admission(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayAdmin& overlay) { return overlay.admission(); });
}

struct TicketBody {
    std::string ticket;
};
void add_fields(BodyFields& from, TicketBody& body) {
    from.name("TicketBody");
    from.add("ticket", body.ticket,
             {.about = "As base64url, without its secret.", .example = R"("TICKET")"});
}

void handle_add_invitation(Service& service, const CallPointer& call) {
    ask_with_body<TicketBody>(service, call, [](control::OverlayAdmin& overlay, const auto& body) {
        return overlay.take_invitation(body.ticket);
    });
}

void handle_eviction_holders(Service& service, const CallPointer& call) {
    ask(service, call,
        [](const control::OverlayAdmin& overlay) { return overlay.eviction_holders(); });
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
                   "The mode, the roles, each host that can return, and the invitations.")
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
        Route("GET /v1/overlays/{overlay}/admission/holders", "getEvictionHolders",
              handle_eviction_holders)
            .about("Show which members hold an eviction",
                   "Of the evictions that were last submitted to this daemon. It asks the members "
                   "for two minutes.")
            .answers<control::EvictionHolders>(),
        Route("POST /v1/overlays/{overlay}/admission/invitations", "addInvitation", Access::admin,
              handle_add_invitation)
            .about("Enter an invitation into the register",
                   "Answers when it is on the disk of this host. The members pass it on.")
            .takes<TicketBody>(),
    };
}

}  // namespace grapevine::api
