#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/routes.hpp"

// Settings for a whole overlay, and their roll-out.
namespace grapevine::api {

void add_fields(BodyFields& from, control::ProposeRollout& body) {
    from.name("ConfigOrder");
    from.add("settings", body.settings,
             {.about = "As in the configuration file. Empty: each member uses its own value again.",
              .min = 1,
              .max = control::kRolloutSettingsMax,
              .example = R"({"retention_age": "10m"})"});
    from.add_optional("canary_permille", body.canary_permille,
                      {.min = 1, .max = 1000, .default_json = "100"});
    from.add_optional("health_interval_ms", body.health_interval_ms,
                      {.min = 1000, .max = 3'600'000, .default_json = "10000"});
    from.add_optional(
        "is_traffic_allowed", body.is_traffic_allowed,
        {"The roll-out goes on although canaries send over four times as much as before."});
    from.add_operator(body.by);
}

void add_fields(AnswerFields& to, const control::RolloutView::Setting& setting) {
    to.add("name", setting.name);
    to.add("before", setting.before, {"Empty: the value in the configuration of each member."});
    to.add("value", setting.value, {"The same."});
}

void add_fields(AnswerFields& to, const control::RolloutView::Member& member) {
    to.add("id", member.id);
    to.add("name", member.name);
    to.add("status", member.status);
    to.add("status_age_ms", member.status_age_ms);
    to.add("is_canary", member.is_canary);
    to.add("health", member.health, {.one_of = {"steady", "well", "unwell", "refused", "silent"}});
    to.add("reason", member.reason,
           {.one_of = {"none", "slow", "suspects", "deaths", "suspected", "lost-events",
                       "restarted", "unknown", "vanished", "stuck", "traffic"}});
    to.add_optional("running", member.running);
    to.add("intervals", member.intervals,
           {"The number of health intervals in which this canary was well."});
}

void add_fields(AnswerFields& to, const control::RolloutView& view) {
    to.name("Config");
    to.add("epoch", view.epoch, {"The number of the last roll-out; 0: there was none."});
    to.add("stage", view.stage,
           {.about = "unread: it comes from a later release, and was not applied here.",
            .one_of = {"none", "canary", "everywhere", "returned", "unread"}});
    to.add("running", view.running,
           {"The roll-out whose settings this member uses; 0: its own configuration."});
    to.add("canary_permille", view.canary_permille);
    to.add("health_interval_ms", view.health_interval_ms);
    to.add("is_overruled", view.is_overruled,
           {"A roll-out that was proposed here at the same time was dropped for this one."});
    to.add("settings", view.settings);
    to.add("members", view.members);
    to.add_optional(
        "common", view.common,
        {.about = "The common settings that an operator has decided. Empty: the default.",
         .schema = "Labels"});
}

namespace {

void handle_show_rollout(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayAdmin& overlay) { return overlay.rollout(); });
}

void handle_propose_rollout(Service& service, const CallPointer& call) {
    ask_with_body<control::ProposeRollout>(
        service, call, [](control::OverlayAdmin& overlay, const control::ProposeRollout& wanted) {
            return overlay.propose_rollout(wanted);
        });
}

void handle_return_rollout(Service& service, const CallPointer& call) {
    ask(service, call, [](control::OverlayAdmin& overlay) { return overlay.return_rollout(); });
}

}  // namespace

Routes rollout_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/config", "getConfig", handle_show_rollout)
            .about("Show the settings for the whole overlay",
                   "The settings of the last roll-out; and for every member its settings and its "
                   "health.")
            .answers<control::RolloutView>(),
        Route("POST /v1/overlays/{overlay}/config", "proposeConfig", Access::admin,
              handle_propose_rollout)
            .about("Roll settings out to the whole overlay",
                   "A few members, the canaries, apply them first and watch their own health. If "
                   "all canaries are well for three health intervals, all members apply them. If "
                   "one is unwell, dies or restarts, all return to the settings before. Common "
                   "settings, such as zone_label, are applied by all members without a trial. "
                   "Needs the signature of an operator.")
            .takes<control::ProposeRollout>()
            .answers<control::RolloutView>(202),
        Route("POST /v1/overlays/{overlay}/config/return", "returnConfig", Access::admin,
              handle_return_rollout)
            .about("Undo the last roll-out",
                   "All members return to the settings before it, in every stage of the roll-out.")
            .answers<control::RolloutView>(202),
    };
}

}  // namespace grapevine::api
