#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/routes.hpp"
#include "base/limits.hpp"

// The keys of an overlay, and what is wiped in it.
namespace grapevine::api {

void add_fields(BodyFields& from, control::RotateKeys& body) {
    from.name("RotateKeys");
    from.add_optional("key", body.secret, {"Base64url of 32 bytes. Default: a new key."});
    from.add_optional("without", body.without,
                      {.about = "Members that the rotation does not wait for, by name or id.",
                       .max = kRotationWithoutMax});
    from.add_operator(body.by, BodyFields::Operator::optional);
}

void add_fields(BodyFields& from, control::Wipe& body) {
    from.name("WipeOrder");
    from.add("part", body.part,
             {.about = "records, events, state, or state:PREFIX.", .example = R"("records")"});
    from.add_operator(body.by);
}

void add_fields(BodyFields& from, control::AdoptDecision& body) {
    from.name("Adoption");
    std::string kind;
    from.add("kind", kind,
             {.one_of = {"rotation", "settings", "wipe", "summary"}, .example = R"("rotation")"});
    if (const auto known = control::parse_decision_kind(kind)) body.kind = *known;
    from.add_optional("name", body.name, {"The part of a wipe, or the name of a statement."});
    from.add_operator(body.by);
}

void add_fields(AnswerFields& to, const control::DecisionView& decision) {
    to.name("Decision");
    to.add("kind", name_of_decision(decision.kind),
           {.one_of = {"rotation", "settings", "wipe", "summary"}});
    to.add("name", decision.name, {"The part of a wipe, or the name of a statement."});
    to.add("epoch", decision.epoch, {"The number of its notice."});
    to.add("signer", decision.signer, {"The public key of the operator or member."});
    to.add("needs_adoption", decision.needs_adoption,
           {"The signer may not decide this any more, so new members refuse it."});
}

void add_fields(AnswerFields& to, const std::vector<control::DecisionView>& decisions) {
    to.name("Decisions");
    to.add("decisions", decisions);
}

void add_fields(AnswerFields& to, const control::KeysView::Member& member) {
    to.add("id", member.id);
    to.add("name", member.name);
    to.add("status", member.status ? to_string(*member.status) : "unknown",
           {.one_of = {"alive", "suspect", "dead", "left", "unknown"}});
    to.add("status_age_ms", member.status_age_ms);
    to.add("step", member.step,
           {.about = "done: confirmed this stage. behind: confirmed an earlier one. silent: "
                     "confirmed none. waived: the rotation does not wait for it.",
            .one_of = {"done", "behind", "silent", "waived"}});
    to.add("holds", member.holds);
    to.add_optional("uses", member.uses,
                    {"The key that it encrypts with, if it has reported one."});
}

void add_fields(AnswerFields& to, const control::KeysView& view) {
    to.name("Keys");
    to.add("epoch", view.epoch, {"The number of the last rotation notice; 0: there was none."});
    to.add("stage", view.stage, {.one_of = {"none", "install", "use", "remove"}});
    to.add("is_complete", view.is_complete, {"Every member has confirmed the last stage."});
    to.add("sealing", view.sealing, {"The id of the key that this daemon encrypts with."});
    to.add("held", view.held, {"The ids of the keys that this daemon can decrypt with."});
    to.add("is_driving", view.is_driving, {"This daemon starts the stages of the rotation."});
    to.add("overruled", view.overruled,
           {"Keys of the configuration file that a rotation has removed."});
    to.add("members", view.members);
}

void add_fields(AnswerFields& to, const control::WipeView& wipe) {
    to.name("Wipe");
    to.add("part", wipe.part);
    to.add("epoch", wipe.epoch);
    to.add("before_ms", wipe.before_ms, {"Everything older was deleted; milliseconds since 1970."});
}

void add_fields(AnswerFields& to, const std::vector<control::WipeView>& wipes) {
    to.name("Wipes");
    to.add("wipes", wipes);
}

namespace {

void handle_show_keys(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayAdmin& overlay) { return overlay.keys(); });
}

void handle_rotate_keys(Service& service, const CallPointer& call) {
    ask_with_body<control::RotateKeys>(
        service, call, [](control::OverlayAdmin& overlay, const control::RotateKeys& wanted) {
            return overlay.rotate_keys(wanted);
        });
}

void handle_list_decisions(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayAdmin& overlay) { return overlay.decisions(); });
}

void handle_adopt_decision(Service& service, const CallPointer& call) {
    ask_with_body<control::AdoptDecision>(
        service, call, [](control::OverlayAdmin& overlay, const control::AdoptDecision& wanted) {
            return overlay.adopt(wanted);
        });
}

void handle_list_wipes(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayAdmin& overlay) { return overlay.wipes(); });
}

void handle_wipe(Service& service, const CallPointer& call) {
    const auto wanted = decode<control::Wipe>(call->request.body);
    if (!wanted) return call->refuse(wanted.error());
    ask(service, call,
        [wipe = *wanted](control::OverlayAdmin& overlay) { return overlay.wipe(wipe); });
}

}  // namespace

Routes keys_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/keys", "getKeys", handle_show_keys)
            .about("Show the valid keys, and the state of a rotation",
                   "The ids of the keys, never the keys; also the keys that each member has.")
            .answers<control::KeysView>(),
        Route("POST /v1/overlays/{overlay}/keys/rotate", "rotateKeys", Access::admin,
              handle_rotate_keys)
            .about("Rotate to a new key",
                   "Starts a rotation and completes it, or continues the current one. Each stage "
                   "(install, use, remove) begins when every member has confirmed the one before. "
                   "The rotation also waits for dead members, until they are forgotten.")
            .takes<control::RotateKeys>()
            .answers<control::KeysView>(202),
        Route("GET /v1/overlays/{overlay}/wipes", "listWipes", handle_list_wipes)
            .about("List past wipes", "The last wipe of each part.")
            .answers<std::vector<control::WipeView>>(),
        Route("POST /v1/overlays/{overlay}/wipes", "wipe", Access::admin, handle_wipe)
            .about("Wipe a part of the data on all members",
                   "All members delete the data of this part that is older than this moment, and "
                   "refuse it from members that still have it. Needs the signature of an operator.")
            .takes<control::Wipe>()
            .answers<control::WipeView>(202),
        Route("GET /v1/overlays/{overlay}/decisions", "listDecisions", handle_list_decisions)
            .about("List the decisions for the whole overlay",
                   "The last one about each subject, and who signed it.")
            .answers<std::vector<control::DecisionView>>(),
        Route("POST /v1/overlays/{overlay}/decisions/adopt", "adoptDecision", Access::admin,
              handle_adopt_decision)
            .about("Sign a decision again",
                   "After a change of the operators, new members accept a decision only when one "
                   "of them has adopted it. Needs the signature of an operator.")
            .takes<control::AdoptDecision>()
            .answers<std::vector<control::DecisionView>>(202),
    };
}

}  // namespace grapevine::api
