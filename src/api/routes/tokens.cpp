#include <fmt/core.h>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/limits.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "base/nearest.hpp"
#include "base/page_limits.hpp"

// Tokens, and the logins of pages.
namespace grapevine::api {
namespace {

using Kind = ProblemKind;

constexpr std::string_view kScopes[] = {"read", "publish", "admin"};

std::vector<std::string_view> names_of(const std::vector<Scope>& scopes) {
    std::vector<std::string_view> names;
    for (const Scope scope : scopes) names.push_back(to_string(scope));
    return names;
}

std::int64_t seconds_of(Duration duration) {
    return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

struct LoginWish {
    std::optional<std::vector<std::string>> scopes;
};
void add_fields(BodyFields& from, LoginWish& body) {
    from.name("LoginWish");
    from.add_optional("scopes", body.scopes,
                      {.about = "What the page may do. Default: all that the caller may do.",
                       .one_of = kScopes,
                       .min = 1,
                       .max = std::size(kScopes)});
}

struct LoginCode {
    std::string code;
};
void add_fields(BodyFields& from, LoginCode& body) {
    from.name("LoginCode");
    from.add("code", body.code, {"The code in the link."});
}

}  // namespace

void add_fields(BodyFields& from, TokenBody& body) {
    std::vector<std::string> scopes;
    from.name("TokenSpec");
    from.add("scopes", scopes, {.one_of = kScopes, .min = 1, .max = std::size(kScopes)});
    for (const std::string& scope : scopes) {
        from.set(body.scopes.emplace_back(), decode_scope(scope, "scopes"));
    }
    from.add_optional("overlays", body.overlays,
                      {.about = "Names of overlays, or \"*\" alone for all (the default).",
                       .min = 1,
                       .max = kOverlaysMax,
                       .is_max_unstated = true});
    from.add_optional("services", body.limits.services,
                      {.about = "It may register, remove and drain services with these names. A "
                                "star stands for any letters. A token with one of services, keys "
                                "and topics may write only what they name.",
                       .min = 1,
                       .max = kTokenServicesMax});
    from.add_optional("keys", body.limits.keys,
                      {.about = "It may change keys that begin with one of these, in the key-value "
                                "store and in this host's record and summary values. \"*\": all.",
                       .min = 1,
                       .max = kTokenKeysMax});
    from.add_optional("topics", body.limits.topics,
                      {.about = "It may publish topics, and ask and serve queries, that match one "
                                "of these patterns. \">\": all.",
                       .min = 1,
                       .max = kTokenTopicsMax});
    from.add_optional("name", body.name, {.about = "For people.", .max = kTokenNameBytesMax});
}

Outcome<Scope> decode_scope(std::string_view name, std::string_view field) {
    for (const Scope scope : {Scope::read, Scope::publish, Scope::admin}) {
        if (name == to_string(scope)) return scope;
    }
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid scope", name),
                  nearest_cure(name, kScopes), field);
}

void add_fields(AnswerFields& to, const TokenEntry& entry) {
    to.name("Token");
    to.add("id", entry.id);
    to.add("name", entry.name);
    to.add("scopes", names_of(entry.scopes));
    to.add("overlays", entry.overlays);
    to.add_optional("services", entry.limits.services,
                    {"The services that it may change. Absent: no limit. Empty: none."});
    to.add_optional("keys", entry.limits.keys,
                    {"Prefixes of the keys that it may change. Absent: no limit. Empty: none."});
    to.add_optional("topics", entry.limits.topics,
                    {"The topics and queries that it may use. Absent: no limit. Empty: none."});
    to.add_optional("record_keys", entry.limits.record_keys,
                    {"As keys, for this host's record and summary values."});
    to.add("created_at_ms", entry.created_at.unix_ms);
}

void add_fields(AnswerFields& to, const TokenEntry& entry, const std::string& token) {
    to.name("NewToken");
    add_fields(to, entry);
    to.add("token", token, {"Only this answer contains it."});
}

void add_fields(AnswerFields& to, const std::vector<TokenEntry>& entries) {
    to.name("TokenList");
    to.add("tokens", entries);
}

void add_fields(AnswerFields& to, const LoginOffer& offer) {
    to.name("LoginOffer");
    to.add("code", offer.code);
    to.add("path", "/ui/#login=" + offer.code, {"To open in a browser, on this daemon."});
    to.add("expires_in_s", seconds_of(kLoginCodeLife));
}

void add_fields(AnswerFields& to, const Logins::Login& login) {
    to.name("Login");
    to.add("token", login.token);
    to.add("scopes", names_of(login.entry.scopes));
    to.add("overlays", login.entry.overlays);
    to.add("expires_in_s", seconds_of(kLoginLife));
}

namespace {

/// The caller's own rights, or the part of them that the body asks for.
Outcome<Logins::Rights> rights_of(const Call& call) {
    Logins::Rights rights{{Scope::read, Scope::publish, Scope::admin}, {"*"}};
    if (call.caller.token) {
        rights = {call.caller.token->scopes, call.caller.token->overlays, call.caller.token->id,
                  call.caller.token->limits};
    }
    if (call.request.body.empty()) return rights;
    const LoginWish wanted = GV_TRY(decode<LoginWish>(call.request.body));
    if (!wanted.scopes) return rights;
    if (wanted.scopes->empty()) {
        return refuse(Refusal::Code::invalid, "no scope is given",
                      "give some of read, publish, admin", "scopes");
    }
    rights.scopes.clear();
    for (const std::string& name : *wanted.scopes) {
        rights.scopes.push_back(GV_TRY(decode_scope(name, "scopes")));
        if (call.caller.may_on_any(rights.scopes.back())) continue;
        return refuse(Refusal::Code::forbidden, "a login cannot have a scope that its maker lacks",
                      "leave it out, or use a token that has it", "scopes");
    }
    return rights;
}

void handle_offer_login(Service& service, const CallPointer& call) {
    auto rights = rights_of(*call);
    if (!rights) return call->refuse(rights.error());
    call->reply(encode(LoginOffer{service.logins().offer(call->now, std::move(*rights))}));
}

void handle_redeem_login(Service& service, const CallPointer& call) {
    const auto body = decode<LoginCode>(call->request.body);
    if (!body) return call->refuse(body.error());
    const auto login = service.logins().redeem(call->now, body->code);
    if (!login) return call->refuse(login.error());
    call->reply(encode(*login));
}

void handle_end_login(Service& service, const CallPointer& call) {
    const std::string id = call->caller.token_id();
    const auto [ended, stored] = service.logins().end(id);
    if (ended.empty()) {
        return call->refuse(Refusal{Refusal::Code::conflict,
                                    "the caller has not logged in by a link",
                                    "tokens are deleted with DELETE /v1/tokens/{id}", ""});
    }
    for (const std::string& login : ended) service.end_streams_of_token(login);
    if (!stored) {
        return call->refuse(Refusal{
            Refusal::Code::unavailable,
            "the login has ended, but a restart of the daemon may restore it: " +
                stored.error().message,
            "repair the disk; then delete the token that made the link, or log in once more", ""});
    }
    call->reply({});
}

void handle_list_tokens(Service& service, const CallPointer& call) {
    call->reply(encode(service.tokens().entries()));
}

void handle_create_token(Service& service, const CallPointer& call) {
    auto body = decode<TokenBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    const auto created = service.tokens().create(std::move(body->name), std::move(body->scopes),
                                                 std::move(body->overlays), body->limits);
    if (!created) return call->refuse(created.error());
    call->reply(encode(created->entry, created->token),
                {{"location", "/v1/tokens/" + created->entry.id}});
}

void handle_delete_token(Service& service, const CallPointer& call) {
    const std::string& id = call->path_value("id");
    const auto erased = service.tokens().erase(id);
    if (!erased) return call->refuse(erased.error());
    service.end_uses_of_token(id);
    call->reply({});
}

}  // namespace

Routes token_routes() {
    return {
        Route("GET /v1/tokens", "listTokens", Access::admin, handle_list_tokens)
            .about("List tokens", "Without the tokens themselves, which the daemon does not keep.")
            .on(Reach::all_overlays)
            .answers<std::vector<TokenEntry>>(),
        Route("POST /v1/tokens", "createToken", Access::admin, handle_create_token)
            .about("Create a token", "Only this answer shows the token.")
            .on(Reach::all_overlays)
            .takes<TokenBody>()
            .answers<TokenEntry, std::string>(201)
            .fails_with({Kind::not_found, Kind::conflict, Kind::unavailable}),
        Route("DELETE /v1/tokens/{id}", "deleteToken", Access::admin, handle_delete_token)
            .about("Delete a token", "It is not valid any more. Streams that use it end.")
            .on(Reach::all_overlays)
            .fails_with({Kind::not_found, Kind::conflict, Kind::unavailable}),
    };
}

Routes login_routes() {
    return {
        Route("POST /v1/logins", "offerLogin", Access::read, handle_offer_login)
            .about("Make a link that logs a page in",
                   "Its code is valid once, for five minutes. It gives the rights of the caller, "
                   "or some of them.")
            .on(Reach::any_overlay)
            .takes<LoginWish>(Body::optional_json)
            .answers<LoginOffer>(201),
        Route("POST /v1/logins/redeem", "redeemLogin", Access::open, handle_redeem_login)
            .about("Exchange the code of a link for a token",
                   "The token is valid for twelve hours, also after a restart of the daemon.")
            .takes<LoginCode>()
            .answers<Logins::Login>()
            .fails_with({Kind::not_found}),
        Route("DELETE /v1/logins", "endLogin", Access::read, handle_end_login)
            .about("Log out", "The token of the page is not valid any more. Its streams end.")
            .on(Reach::any_overlay)
            .fails_with({Kind::conflict, Kind::unavailable}),
    };
}

}  // namespace grapevine::api
