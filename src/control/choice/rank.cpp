#include "control/choice/rank.hpp"

namespace grapevine::control {
namespace {

using Check = Evidence::Check;
using Daemon = Evidence::Daemon;
using Port = Evidence::Port;
using Report = Evidence::Report;

Rank rank_by_report(const Evidence& one) {
    if (one.report == Report::passing) return Rank::available;
    if (one.report == Report::unconfirmed) return Rank::unconfirmed;
    return one.report == Report::failing && one.wishes.fails_open ? Rank::failing_open : Rank::out;
}

/// After a break, an instance with a check is out unless that passes or its daemon is back.
bool may_be_another_program(const Evidence& one) {
    return one.has_break && one.check != Check::none && one.daemon != Daemon::answers;
}

Rank rank_while_port_accepts(const Evidence& one) {
    const bool passes = one.check == Check::passes || one.check == Check::identifies;
    if (one.check == Check::not_found || (!passes && may_be_another_program(one))) return Rank::out;
    if (one.report != Report::passing) return passes ? Rank::reopened : rank_by_report(one);
    if (one.check == Check::fails)
        return one.wishes.has_role_check ? Rank::out : Rank::failing_from_here;
    if (one.has_break && one.check != Check::identifies)
        return one.check == Check::pending ? Rank::unverified : Rank::reopened;
    const bool counts_as_available = one.daemon <= Daemon::in_grace || one.is_cut_off ||
                                     one.wishes.when_silent == WhenSilent::prefer;
    return counts_as_available ? Rank::available : Rank::reserve;
}

Rank rank_without_answer(const Evidence& one) {
    const WhenSilent wish = one.wishes.when_silent;
    // Nothing would ever show that its machine is off.
    const bool is_unknowable = one.port == Port::unasked && one.daemon == Daemon::silent &&
                               wish != WhenSilent::keep && !one.is_cut_off;
    if (is_unknowable || may_be_another_program(one)) return Rank::out;
    if (one.report != Report::passing) return rank_by_report(one);
    const bool counts_as_available =
        one.daemon == Daemon::in_grace || (wish == WhenSilent::prefer && one.port != Port::unasked);
    return counts_as_available && !one.has_break ? Rank::available : Rank::unverified;
}

}  // namespace

Rank rank_of(const Evidence& evidence) {
    const bool is_silent = evidence.daemon == Daemon::silent;
    if (evidence.report == Report::withdrawn || evidence.is_gone) return Rank::out;
    if (is_silent && evidence.wishes.when_silent == WhenSilent::drop) return Rank::out;
    if (evidence.daemon == Daemon::answers && !evidence.has_break) return rank_by_report(evidence);
    switch (evidence.port) {
        case Port::accepts:
            return rank_while_port_accepts(evidence);
        case Port::unasked:
        case Port::queued:
        case Port::pending:
            return rank_without_answer(evidence);
        case Port::silent_twice:
            if (is_silent && !evidence.is_cut_off) return Rank::out;
            [[fallthrough]];
        case Port::silent:
            // One lost packet, or a fault of this host, must not empty a list.
            return rank_by_report(evidence) == Rank::out ? Rank::out : Rank::unreachable;
        case Port::refuses:
            break;
    }
    return Rank::out;
}

bool is_reached(const Evidence& evidence) {
    return evidence.port == Port::accepts ||
           (evidence.port < Port::accepts && evidence.daemon <= Daemon::in_grace);
}

bool is_proven(const Evidence& evidence, bool has_daemon_ended) {
    if (evidence.port != Port::accepts || rank_of(evidence) > Rank::reserve) return false;
    if (evidence.check != Check::none) return evidence.check != Check::pending;
    // A standby has an open port too.
    return has_daemon_ended && !evidence.wishes.has_role_check;
}

Evidence evidence_in(const ServiceRow& row) {
    if (row.instance.is_available)
        return {.report = row.is_unconfirmed ? Report::unconfirmed : Report::passing};
    if (row.fallback == Fallback::none) return {.report = Report::withdrawn};
    const bool is_silent = row.fallback == Fallback::silent_daemon;
    const Report checked = !is_silent || row.fails_checks() ? Report::failing : Report::passing;
    return {.report = row.is_unconfirmed ? Report::unconfirmed : checked,
            .daemon = is_silent ? Daemon::silent : Daemon::answers,
            .is_gone = is_silent,
            .wishes = wishes_of(row.instance.metadata)};
}

std::string_view objection_to(const Evidence& evidence) {
    if (evidence.report == Report::withdrawn || evidence.is_gone) return {};
    if (evidence.port == Port::refuses) return "its port refuses connections";
    constexpr std::string_view kPathSilent = "its host does not answer this host";
    if (evidence.port >= Port::silent)
        return evidence.daemon == Daemon::in_doubt ? kPathSilent : "its port does not answer";
    if (evidence.check == Check::not_found) return "another program answers on its port";
    if (evidence.report == Report::unconfirmed) return "its daemon cannot confirm that it works";
    if (evidence.report == Report::failing) return "its checks fail";
    if (evidence.check == Check::fails) return "its check fails from this host";
    if (evidence.has_break && evidence.check != Check::identifies)
        return "its port was closed or silent, and another program may have it now";
    if (evidence.daemon == Daemon::in_doubt) return kPathSilent;
    return evidence.daemon == Daemon::silent ? "its daemon is silent" : "";
}

}  // namespace grapevine::control
