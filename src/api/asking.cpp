#include "api/asking.hpp"

#include <fmt/core.h>

#include "api/reading.hpp"

namespace grapevine::api {

Problem unsigned_problem(const control::ToSign& to_sign) {
    Problem problem;
    problem.kind = ProblemKind::forbidden;
    problem.field = "signatures";
    problem.detail = "signatures: the operator has not signed this yet";
    problem.cure =
        "sign what to_sign holds, and send the request again with draft, and the signature behind "
        "those that it had";
    problem.members = {{"draft", to_sign.draft}, {"to_sign", to_sign.bytes}};
    return problem;
}

Refusal no_overlay(const std::string& name) {
    return {Refusal::Code::not_found, fmt::format("there is no overlay \"{}\"", name),
            "GET /v1/overlays lists them", "overlay"};
}

control::Registrar registrar_of(const Call& call) {
    control::Registrar by;
    by.is_admin = call.caller.may(Scope::admin, call.path_value("overlay"));
    const auto& peer = call.request.local_peer;
    if (peer && peer->pid > 0) by.process = peer->pid;
    if (peer) by.applicant.user = peer->uid;
    by.address = sender_address(call.request);
    by.applicant.token = call.caller.token_id();
    by.names = call.caller.limits().services;
    return by;
}

control::Remit remit_of(Service& service, const Call& call) {
    // An overlay without services has no admission, or does not run.
    const auto services = service.control().services(call.path_value("overlay"));
    return {registrar_of(call).names, services ? (*services)->own_role() : control::OwnRole()};
}

std::optional<std::string> reader_of(const Call& call) {
    return reader_of(call.request, call.caller.token ? &*call.caller.token : nullptr);
}

}  // namespace grapevine::api
