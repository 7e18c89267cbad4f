#pragma once

#include "admission/documents.hpp"
#include "admission/limits.hpp"
#include "admission/messages.hpp"
#include "base/fields.hpp"
#include "base/limits.hpp"

// FORMAT.md, section 12.1. For the sources of this folder, and its fuzzer.
namespace grapevine::admission {

void role_fields(auto& coder, Of<control::Role> auto& role) {
    std::size_t bytes = 0;
    const auto text = [&](auto& each) {
        coder.sized("role.text", each, kRoleBytesMax, is_plain_name);
        bytes += each.size() + 1;
    };
    coder.sized("role.name", role.name, kRoleNameBytesMax, is_plain_name);
    coder.long_list("role.services", role.services, kRoleBytesMax, text);
    coder.long_list("role.keys", role.keys, kRoleBytesMax, text);
    coder.require("role", bytes <= kRoleBytesMax, Error::Code::over_limit);
}

void fields(auto& coder, Of<Ruling> auto& ruling) {
    using Kind = Ruling::Kind;
    coder.fixed("ruling.kind", ruling.kind);
    const Kind kind = ruling.kind;
    coder.require("ruling.kind", kind >= Kind::mode && kind <= Kind::voided,
                  Error::Code::unsupported);
    coder.varint("ruling.epoch", ruling.epoch);
    if (kind == Kind::mode) coder.varint("ruling.mode", ruling.mode, to_bits(Mode::enforce));
    if (kind == Kind::role) role_fields(coder, ruling.role);
    if (kind >= Kind::member) coder.fixed("ruling.key", ruling.key);
    if (kind == Kind::member || kind == Kind::evicted)
        coder.sized("ruling.name", ruling.name, kMemberNameBytesMax, is_plain);
    if (kind == Kind::member) {
        coder.sized("ruling.role", ruling.role.name, kRoleNameBytesMax, is_plain_name);
        bool has_ticket = ruling.ticket.has_value();
        PublicKey ticket = ruling.ticket.value_or(PublicKey());
        coder.flag("ruling.has_ticket", has_ticket);
        if (has_ticket) coder.fixed("ruling.ticket", ticket);
        if (has_ticket) coder.store(ruling.ticket, ticket);
    }
    if (kind == Kind::evicted) coder.varint("ruling.at", ruling.at_ms, INT64_MAX);
    if (kind != Kind::role && kind != Kind::member)
        coder.varint("ruling.after", ruling.after, kGrantsMax);
    coder.fixed("ruling.author", ruling.author);
    coder.fixed("ruling.signature", ruling.signature);
}

void fields(auto& coder, Of<Ticket> auto& ticket) {
    coder.fixed("ticket.key", ticket.key);
    coder.sized("ticket.role", ticket.role, kRoleNameBytesMax, is_plain_name);
    coder.sized("ticket.names", ticket.names, kMemberNameBytesMax, is_plain_name);
    coder.varint("ticket.issued", ticket.issued_ms, INT64_MAX);
    coder.varint("ticket.expires", ticket.expires_ms, INT64_MAX);
    coder.varint("ticket.uses", ticket.uses);
    coder.varint("ticket.mode_epoch", ticket.mode_epoch);
    coder.list("ticket.sponsors", ticket.sponsors, kSponsorsMax,
               [&](auto& key) { coder.fixed("ticket.sponsor", key); });
    coder.fixed("ticket.author", ticket.author);
    coder.fixed("ticket.signature", ticket.signature);
}

void fields(auto& coder, Of<SecretTicket> auto& secret) {
    fields(coder, secret.ticket);
    coder.fixed("ticket.seed", secret.seed);
}

void fields(auto& coder, Of<Claim> auto& claim) {
    fields(coder, claim.ticket);
    coder.fixed("claim.key", claim.key);
    coder.sized("claim.name", claim.name, kMemberNameBytesMax, is_plain);
    coder.fixed("claim.signature", claim.signature);
}

void fields(auto& coder, Of<Pass> auto& pass) {
    fields(coder, pass.claim);
    coder.fixed("pass.sponsor", pass.sponsor);
    coder.require("pass.sponsor", pass.sponsor < pass.claim.ticket.sponsors.size());
    coder.varint("pass.evictions", pass.evictions, kRulingsMax);
    coder.fixed("pass.signature", pass.signature);
}

void fields(auto& coder, Of<Enrolment> auto& enrolment) {
    coder.fixed("enrolment.host", enrolment.host);
    coder.varint("enrolment.since", enrolment.since_ms, INT64_MAX);
    coder.flag("enrolment.is_dispensable", enrolment.is_dispensable);
}

}  // namespace grapevine::admission
