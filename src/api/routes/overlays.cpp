#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <ranges>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/json/openapi.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "base/limits.hpp"
#include "base/nearest.hpp"
#include "base/overloaded.hpp"
#include "base/text/percent.hpp"
#include "control/settings.hpp"

// The overlays of this daemon: their settings, seeds and invitations.
namespace grapevine::api {
namespace {

using control::OverlaySpec;
using control::Setting;
using Kind = ProblemKind;

/// One field for each row of `overlay_settings`. `Fields` are AnswerFields or BodyFields.
template <typename Fields, typename Spec>
void add_settings(Fields& fields, Spec& spec) {
    for (const Setting& setting : control::overlay_settings()) {
        if (setting.where != Setting::Where::everywhere) continue;
        // Out of its range a setting is refused with the message that the configuration file has.
        Rules rules{.about = setting.description,
                    .min = static_cast<double>(setting.min),
                    .max = static_cast<double>(setting.max),
                    .is_checked_later = true};
        const auto add = Overloaded{
            [](std::monostate) {},
            [&]<typename T>(std::optional<T> OverlaySpec::* field) {
                if constexpr (std::same_as<T, std::string>) rules.one_of = setting.choices;
                if constexpr (kIsMap<T>) rules.schema = "Labels";
                fields.add_optional(setting.json_name(), spec.*field, rules);
            },
        };
        std::visit(add, setting.field);
    }
}

struct CreationBody {
    OverlaySpec spec;
};
void add_fields(BodyFields& from, CreationBody& body) {
    from.name("OverlaySpec", "An overlay to create. A missing key has the default value.");
    from.add("name", body.spec.name, {.max = kOverlayNameBytesMax, .example = R"("backend")"});
    add_settings(from, body.spec);
}

struct ChangeBody {
    OverlaySpec spec;
};
void add_fields(BodyFields& from, ChangeBody& body) {
    from.name("OverlayChange",
              "The settings to change. The name must be that of the path, if it is given. The "
              "protocol cannot be changed.");
    from.add_optional("name", body.spec.name, {.max = kOverlayNameBytesMax});
    add_settings(from, body.spec);
}

constexpr std::string_view kSeedsExample = R"(["10.0.0.1:9471"])";

struct SeedList {
    std::vector<std::string> seeds;
};
void add_fields(BodyFields& from, SeedList& body) {
    from.name("SeedList");
    from.add("seeds", body.seeds, {.min = 1, .max = kSeedsMax, .example = kSeedsExample});
}

struct InviteSeeds {
    std::vector<std::string> seeds;
};
void add_fields(BodyFields& from, InviteSeeds& body) {
    from.name("InviteSeeds", "Seeds for the invitation, instead of the addresses of this daemon.");
    from.add_optional("seeds", body.seeds, {.max = kSeedsMax});
}

struct InvitationToken {
    std::string token;
};
void add_fields(BodyFields& from, InvitationToken& body) {
    from.name("InvitationToken");
    from.add("token", body.token, {.about = "The invitation.", .example = R"("gv1....")"});
}

struct Invitation {
    std::string_view token;
};
void add_fields(AnswerFields& to, const Invitation& invitation) {
    to.name("Invitation");
    to.add("token", invitation.token);
    to.add_constant("expires", nullptr,
                    {"An invitation contains the key of the overlay, and is valid as long as it."});
}

}  // namespace

void add_fields(AnswerFields& to, const OverlaySpec& spec) {
    to.add_optional("name", spec.name);
    add_settings(to, spec);
}

void add_fields(AnswerFields& to, const control::PressureView& pressure) {
    to.name("Pressure",
            "The member that slows down what this daemon publishes. Absent while all keep up.");
    to.add("member", pressure.member, {"The id of the slowest member."});
    to.add("member_name", pressure.member_name);
    to.add("backlog", pressure.backlog, {"Events that this member still has to receive."});
    to.add("rate", pressure.rate, {"Events per second that it receives."});
    to.add("limit", pressure.limit, {"Events per second that this daemon publishes at most."});
    to.add("since_ms", pressure.since_ms, {"How long the limit has been in force."});
}

void add_fields(AnswerFields& to, const control::SeedReport& report) {
    to.name("SeedReport",
            "The result of contacting a seed. A member that knows others rarely contacts seeds.");
    to.add("seed", report.seed);
    to.add("result", report.result,
           {.one_of = {"answered", "silent", "resolving", "unknown_name", "port_closed",
                       "unreachable", "prohibited", "other_version", "self"}});
    to.add("text", report.text, {"An explanation for people."});
    to.add("cure", report.cure);
}

void add_fields(AnswerFields& to, const control::SettingView& setting) {
    to.name("OverlaySetting", "A setting that does not have its default.");
    to.add("name", setting.name);
    to.add("value", setting.value, {"As in the configuration file. Empty if it is a secret."});
    to.add("source", setting.source,
           {.about = "stored: by creating, joining or changing it. configuration: the file, a flag "
                     "or a variable. overlay: an operator has set it for all members.",
            .one_of = {"stored", "configuration", "overlay"}});
}

void add_fields(AnswerFields& to, const control::OverlayView& overlay) {
    to.name("Overlay");
    to.add("name", overlay.name);
    to.add("protocol", overlay.protocol,
           {.about = "Empty while the overlay starts.", .one_of = {"grapevine", "gossiperl", ""}});
    to.add("id", overlay.id, {"The member id of this daemon in the overlay."});
    to.add("member_name", overlay.member_name);
    to.add("incarnation", overlay.incarnation);
    to.add("bind", overlay.bind, {"The bound address, with the real port."});
    to.add("advertise", overlay.advertise);
    to.add("seeds", overlay.seeds);
    to.add_if(!overlay.seed_reports.empty(), "seed_reports", overlay.seed_reports,
              {"Absent without seeds."});
    to.add("key_ids", overlay.key_ids, {"The ids of the keys, never the keys."});
    to.add_optional("operators", overlay.operators,
                    {"Public keys. Absent: every member may rotate the keys."});
    to.add("profile", overlay.profile);
    to.add("detector", overlay.detector,
           {.about = "Empty in a gossiperl overlay.",
            .one_of = {"rings", "swim", "heartbeat", "phi", ""}});
    to.add("dissemination", overlay.dissemination,
           {.about = "Empty in a gossiperl overlay.", .one_of = {"tree", "rumor", ""}});
    to.add_optional("zone_label", overlay.zone_label);
    to.add_optional("history_prefixes", overlay.history_prefixes,
                    {"This daemon records the values of the keys below these."});
    to.add_optional("service_policy", overlay.service_policy);
    to.add_optional("subscriber_topics", overlay.subscriber_topics,
                    {"Absent if all members receive all events."});
    to.add("cipher", overlay.cipher);
    to.add("labels", overlay.labels, {.schema = "Labels"});
    to.add("origin", overlay.origin,
           {.about = "Where it is defined, and therefore where its settings are changed.",
            .one_of = {"file", "api", "session"}});
    to.add("state", overlay.state,
           {.about = "left: this daemon sends nothing until it rejoins. failed: it could "
                     "not start; its condition says why.",
            .one_of = {"starting", "running", "left", "failed"}});
    to.add("view_fingerprint", overlay.view_fingerprint,
           {"Equal on two members that see the same members."});
    to.add("members_alive", overlay.members_alive);
    to.add("members_suspect", overlay.members_suspect);
    to.add("members_dead", overlay.members_dead);
    to.add("members_left", overlay.members_left);
    to.add("local_health", overlay.local_health, {"0 is healthy; a higher number is slower."});
    to.add_optional("pressure", overlay.pressure);
    to.add("counters", overlay.counters);
    to.add_if(!overlay.settings.empty(), "settings", overlay.settings);
}

void add_fields(AnswerFields& to, const std::vector<control::OverlayView>& overlays) {
    to.name("OverlayList");
    to.add("overlays", overlays);
}

Outcome<OverlaySpec> decode_overlay_spec(std::string_view json, OverlayName name) {
    if (name == OverlayName::required) return GV_TRY(decode<CreationBody>(json)).spec;
    return GV_TRY(decode<ChangeBody>(json)).spec;
}

Outcome<std::vector<std::string>> decode_seeds(std::string_view json, Seeds seeds) {
    if (seeds == Seeds::optional) return GV_TRY(decode<InviteSeeds>(json)).seeds;
    auto list = GV_TRY(decode<SeedList>(json)).seeds;
    if (!list.empty()) return list;
    return refuse(Refusal::Code::invalid, "no seed is given",
                  fmt::format("give at least one, as in {}", kSeedsExample), "seeds");
}

namespace {

void handle_list_overlays(Service& service, const CallPointer& call) {
    using Overlays = std::vector<control::OverlayView>;
    service.control().list_overlays(answer(call, [](const Call& asked, Overlays& list) {
        std::erase_if(list, [&](const control::OverlayView& overlay) {
            return !asked.caller.may(Scope::read, overlay.name);
        });
        std::ranges::sort(list, {}, &control::OverlayView::name);
        asked.reply(encode(list));
    }));
}

void handle_create_overlay(Service& service, const CallPointer& call) {
    auto spec = decode_overlay_spec(call->request.body, OverlayName::required);
    if (!spec) return call->refuse(spec.error());
    const auto allowed = authorize(call->caller, Scope::admin, spec->name);
    if (!allowed) return call->refuse(allowed.error());
    const auto created = [](const Call& asked, const control::OverlayView& overlay) {
        const std::string place = "/v1/overlays/" + percent_encoded(overlay.name);
        asked.reply(encode(overlay), {{"location", place}});
    };
    service.control().create_overlay(*std::move(spec), answer(call, created));
}

void handle_show_overlay(Service& service, const CallPointer& call) {
    service.control().show_overlay(call->path_value("overlay"), answer(call));
}

void handle_change_overlay(Service& service, const CallPointer& call) {
    auto spec = decode_overlay_spec(call->request.body, OverlayName::optional);
    if (!spec) return call->refuse(spec.error());
    if (!spec->name.empty() && spec->name != call->path_value("overlay")) {
        return call->refuse(Refusal{Refusal::Code::invalid,
                                    "an overlay cannot be renamed: its name is part of its keys",
                                    "leave the name out, or create another overlay", "name"});
    }
    spec->name = call->path_value("overlay");
    service.control().change_overlay(*std::move(spec), answer(call));
}

void handle_remove_overlay(Service& service, const CallPointer& call) {
    service.control().remove_overlay(
        call->path_value("overlay"),
        answer(call, [weak = service.weak_from_this()](const Call& asked) {
            asked.reply({});
            if (const auto alive = weak.lock()) alive->end_orphaned_streams();
        }));
}

void handle_join_seeds(Service& service, const CallPointer& call) {
    const auto seeds = decode_seeds(call->request.body, Seeds::required);
    if (!seeds) return call->refuse(seeds.error());
    service.control().add_seeds(call->path_value("overlay"), *seeds, answer(call));
}

void handle_join_token(Service& service, const CallPointer& call) {
    const auto token = decode<InvitationToken>(call->request.body);
    if (!token) return call->refuse(token.error());
    service.control().join(token->token, answer(call));
}

void handle_leave(Service& service, const CallPointer& call) {
    service.control().leave_overlay(call->path_value("overlay"), answer(call));
}

void handle_leave_for_good(Service& service, const CallPointer& call) {
    service.control().leave_for_good(call->path_value("overlay"), answer(call));
}

void handle_rejoin(Service& service, const CallPointer& call) {
    service.control().rejoin_overlay(call->path_value("overlay"), answer(call));
}

void handle_invite(Service& service, const CallPointer& call) {
    std::vector<std::string> seeds;
    if (!call->request.body.empty()) {
        auto given = decode_seeds(call->request.body, Seeds::optional);
        if (!given) return call->refuse(given.error());
        seeds = *std::move(given);
    }
    service.control().invite(call->path_value("overlay"), std::move(seeds),
                             answer(call, [](const Call& asked, const std::string& token) {
                                 asked.reply(encode(Invitation{token}));
                             }));
}

}  // namespace

Routes overlay_routes() {
    return {
        Route("GET /v1/overlays", "listOverlays", handle_list_overlays)
            .about("List overlays", "The overlays that the token gives access to, by name.")
            .on(Reach::any_overlay)
            .answers<std::vector<control::OverlayView>>()
            .fails_with({Kind::unavailable}),
        Route("POST /v1/overlays", "createOverlay", Access::admin, handle_create_overlay)
            .about("Create an overlay", "Starts the overlay at once, and keeps its definition.")
            .on(Reach::body)
            .takes<CreationBody>()
            .answers<control::OverlayView>(201)
            .fails_with({Kind::not_found, Kind::conflict, Kind::unavailable}),
        Route("GET /v1/overlays/{overlay}", "getOverlay", handle_show_overlay)
            .about("Show an overlay", "Its settings, numbers of members, and counters.")
            .on_both_protocols()
            .answers<control::OverlayView>(),
        Route("PATCH /v1/overlays/{overlay}", "changeOverlay", Access::admin, handle_change_overlay)
            .about("Change an overlay",
                   "Changes the given settings only. Change an overlay of the configuration file "
                   "in that file.")
            .takes<ChangeBody>()
            .answers<control::OverlayView>(),
        Route("DELETE /v1/overlays/{overlay}", "removeOverlay", Access::admin,
              handle_remove_overlay)
            .about("Remove an overlay",
                   "Leaves the overlay, and deletes its definition, identity and records. Its "
                   "streams end."),
        Route("POST /v1/overlays/{overlay}/join", "joinSeeds", Access::admin, handle_join_seeds)
            .about("Contact seeds",
                   "Contacts these seeds now, and keeps them. `seed_reports` of the overlay says "
                   "whether they answer.")
            .takes<SeedList>(),
        Route("POST /v1/overlays/{overlay}/leave", "leaveOverlay", Access::admin, handle_leave)
            .about("Leave an overlay",
                   "Tells the other members, and keeps the definition. The daemon joins again with "
                   "rejoinOverlay, or at its next start."),
        Route("POST /v1/overlays/{overlay}/leave-for-good", "leaveForGood", Access::admin,
              handle_leave_for_good)
            .about("Retire this host",
                   "Leaves, and the other members retire this host. It stays out when its daemon "
                   "restarts, until it rejoins or takes an invitation."),
        Route("POST /v1/overlays/{overlay}/rejoin", "rejoinOverlay", Access::admin, handle_rejoin)
            .about("Return to an overlay that was left",
                   "With the same identity, record and services. Answers when the overlay runs, "
                   "and changes nothing if it runs already."),
        Route("POST /v1/overlays/{overlay}/invite", "inviteToOverlay", Access::admin, handle_invite)
            .about("Make an invitation",
                   "It has the name, key and seeds of the overlay. Everybody who has it can "
                   "join: keep it secret. It is valid for as long as the key. While admission is "
                   "enforced it admits nobody: `grapevine invite` adds the ticket.")
            .takes<InviteSeeds>(Body::optional_json)
            .answers<Invitation>(),
        Route("POST /v1/join", "joinByInvitation", Access::admin, handle_join_token)
            .about("Accept an invitation",
                   "Creates the overlay of the invitation. If this daemon is already in it, adds "
                   "the seeds.")
            .on(Reach::all_overlays)
            .takes<InvitationToken>()
            .answers<control::OverlayView>()
            .fails_with({Kind::not_found, Kind::conflict, Kind::unavailable}),
    };
}

}  // namespace grapevine::api
