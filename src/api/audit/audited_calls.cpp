#include "api/audit/audited_calls.hpp"

#include <array>
#include <fmt/core.h>
#include <ranges>

#include "api/auth/removals.hpp"
#include "base/json.hpp"
#include "base/text/encoding.hpp"
#include "control/limits.hpp"

namespace grapevine::api {
namespace {

/// No other field of a body is logged, because it could hold a secret.
constexpr std::array kAuditedFields = {"name",   "names",  "kind",    "part", "without",
                                       "scopes", "action", "targets", "role", "problem"};

std::optional<AuditLog::Kind> audit_kind_of(const Route& route) {
    if (route.method == "GET") return std::nullopt;
    if (route.access == Access::admin) return AuditLog::Kind::administration;
    return removal_of(route.operation).audit;
}

std::string audited_fields_of(std::string_view text) {
    const boost::json::value body = json_or_null(without_byte_order_mark(text));
    std::string fields;
    for (const char* const name : kAuditedFields) {
        std::string value = string_at(body, name);
        for (const boost::json::value& item : items_at(body, name)) {
            if (!value.empty()) value += ',';
            if (item.is_string()) value += std::string_view(item.get_string());
        }
        if (!value.empty()) fields += fmt::format(" {}={}", name, audit_text(value));
    }
    if (truth_at(body, "dry_run")) fields += " dry_run";
    return fields;
}

std::string audited_rulings_of(const Service& service, std::string_view text) {
    const boost::json::value body = json_or_null(without_byte_order_mark(text));
    std::string fields;
    for (const boost::json::value& ruling :
         items_at(body, "rulings") | std::views::take(kRulingsPerRequestMax)) {
        if (ruling.is_string())
            fields +=
                " ruling=" + audit_text(service.options().describe_ruling(ruling.get_string()));
    }
    return fields;
}

void audit_call(Service& service, Call& call, AuditLog::Kind kind, std::string what) {
    std::string who = audit_caller(call.request, call.caller.token ? &*call.caller.token : nullptr);
    // All logins are named "page", and no list shows their ids.
    const std::string giver = service.logins().first_giver_of(call.caller.token_id());
    if (!giver.empty()) who += ", logged in by " + giver;
    call.exchange =
        service.audit().watch(call.exchange, call.now, kind, std::move(what), std::move(who));
}

}  // namespace

void audit_by_route(Service& service, Call& call) {
    const auto kind = audit_kind_of(*call.route);
    if (!kind) return;
    std::string what(call.route->operation);
    for (const auto& [name, value] : call.path)
        what += fmt::format(" {}={}", name, audit_text(value));
    if (kind == AuditLog::Kind::administration || kind == AuditLog::Kind::dismissal)
        what += audited_fields_of(call.request.body);
    if (removal_of(call.route->operation).what == Removes::by_ruling)
        what += audited_rulings_of(service, call.request.body);
    audit_call(service, call, *kind, std::move(what));
}

void audit_deregistration(Service& service, Call& call, std::string_view instance) {
    audit_call(service, call, AuditLog::Kind::deregistration,
               fmt::format("eraseService overlay={} service={}",
                           audit_text(call.path_value("overlay")), audit_text(instance)));
}

}  // namespace grapevine::api
