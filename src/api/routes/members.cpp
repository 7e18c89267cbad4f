#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <numeric>
#include <ranges>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/json/openapi.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/streams/list_read.hpp"
#include "base/limits.hpp"
#include "base/nearest.hpp"
#include "base/size.hpp"
#include "control/member_filter.hpp"
#include "control/owners.hpp"
#include "control/status.hpp"

// The members of an overlay, and the network between them.
namespace grapevine::api {
namespace {

struct MemberEnd {
    MemberId id;
    std::string_view name;
};
void add_fields(AnswerFields& to, const MemberEnd& end) {
    to.name("MemberEnd");
    to.add("id", end.id);
    to.add("name", end.name);
}

}  // namespace

void add_member_name(AnswerFields& to, std::string_view id, std::string_view name) {
    to.name("MemberName");
    to.add("id", id);
    to.add("name", name, {"Empty if the member is not known any more."});
}

void add_fields(AnswerFields& to, const control::MemberView& member) {
    to.name("Member");
    to.add("id", member.id, {"16 hexadecimal digits."});
    to.add("name", member.name);
    to.add("status", member.status, {.one_of = control::kMemberStatusNames});
    to.add("incarnation", member.incarnation);
    to.add("addresses", member.addresses, {"Best first."});
    to.add("labels", member.labels, {.schema = "Labels"});
    to.add("status_age_ms", member.status_age_ms,
           {"How long this daemon has seen it with this status."});
    to.add("is_self", member.is_self);
    to.add_optional("role", member.role, {"With which an operator has admitted it."});
    to.add_optional("is_refused", member.is_refused,
                    {"In the news of its death: its host refuses datagrams, so only its daemon has "
                     "ended."});
    to.add_optional("may_be_restarting", member.may_be_restarting,
                    {"It has left because its daemon stopped, and not because its machine shuts "
                     "down or it leaves on purpose."});
    to.add_optional("path", member.path,
                    {.about = "How this daemon reaches it. Absent for the daemon's own member.",
                     .one_of = control::kMemberPathNames});
    to.add_optional("rtt_us", member.rtt_us, {"The round trip in microseconds, if it is known."});
    to.add_if(member.rtt_us.has_value(), "is_rtt_measured", member.is_rtt_measured,
              {"Whether rtt_us was measured; otherwise it is an estimate by coordinates."});
}

void add_fields(AnswerFields& to, const std::vector<control::MemberView>& members,
                std::size_t matched) {
    to.name("MemberList");
    to.add("members", members);
    to.add("matched", matched,
           {"The number of members that match the filters, also of those above the limit."});
}

void add_fields(AnswerFields& to, const control::ReachabilityView::Member& member) {
    to.name("ReachabilityRow",
            "+ both, < in only, > out only, ~ relayed, x none, ? unknown, . itself");
    to.add("id", member.id);
    to.add("name", member.name);
    to.add("status", member.status);
    to.add("has_answered", member.has_answered);
    to.add("paths", member.paths, {"One sign for each member, in the order of the list."});
    to.add_optional("rtt_us", member.rtt_us,
                    {"Measured, in the same order. Absent with more than 200 members."});
}

void add_fields(AnswerFields& to, const control::ReachabilityView::Trouble& trouble) {
    to.name("ReachabilityTrouble");
    to.add("kind", trouble.kind,
           {.about = "one_way: no datagram gets from `from` to `to`.",
            .one_of = {"one_way", "both_ways", "doubtful"}});
    to.add("from", MemberEnd{trouble.from, trouble.from_name});
    to.add("to", MemberEnd{trouble.to, trouble.to_name});
    to.add("text", trouble.text, {"An explanation for people."});
}

void add_fields(AnswerFields& to, const control::ReachabilityView& view) {
    to.name("Reachability");
    to.add("members", view.members);
    to.add("troubles", view.troubles);
}

void add_fields(AnswerFields& to, const control::RoundTripView& view) {
    to.name("RoundTrip");
    to.add("from", MemberEnd{view.from, view.from_name});
    to.add("to", MemberEnd{view.to, view.to_name});
    to.add_optional("estimated_us", view.estimated_us,
                    {"By coordinates, in microseconds. Absent if a coordinate is unknown."});
    to.add_optional("error_percent", view.error_percent,
                    {"The error of the estimate: 10 is good, 100 and more is a guess."});
    to.add_optional("measured_us", view.measured_us,
                    {"The median of the last three pings between the two."});
    to.add_optional("measured_age_ms", view.measured_age_ms);
    to.add("unknown", view.unknown, {"The ids of members whose coordinates are not known here."});
}

void add_fields(AnswerFields& to, const control::TopologyView::Member& member) {
    to.add("id", member.id);
    to.add("zone", member.zone);
    to.add("x_us", member.x_us, {"Null if its coordinates are not known here."});
    to.add("y_us", member.y_us);
}

void add_fields(AnswerFields& to, const control::TopologyView& view) {
    to.name("Topology");
    to.add("members", view.members);
    to.add("links", view.links, {"Pairs of indexes: the first member watches the second."});
    to.add("links_left_out", view.links_left_out);
}

namespace {

void handle_round_trip(Service& service, const CallPointer& call) {
    ask(service, call,
        [from = call->query_value("from").value_or(""), to = call->query_value("to").value_or("")](
            control::OverlayQueries& overlay, control::Reply<control::RoundTripView> reply) {
            overlay.round_trip(from, to, std::move(reply));
        });
}

void handle_reachability(Service& service, const CallPointer& call) {
    constexpr std::uint64_t kAgeDefaultMs = 5000;
    const auto age = call->query_number("age_ms");
    if (!age) return call->refuse(age.error());
    ask(service, call,
        [age_max = std::chrono::milliseconds(age->value_or(kAgeDefaultMs))](
            control::OverlayQueries& overlay, control::Reply<control::ReachabilityView> reply) {
            overlay.reachability(age_max, std::move(reply));
        });
}

void handle_topology(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::OverlayQueries& overlay) { return overlay.topology(); });
}

constexpr std::array<std::string_view, 2> kOrders = {"name", "rtt"};

/// Which members of the list are wanted: every given filter must hold.
struct MemberFilter {
    std::vector<std::string> statuses;  ///< Any of these; all if none.
    control::MemberFilter labels;
    std::size_t limit = 0;
    bool is_by_rtt = false;

    [[nodiscard]] bool passes(const control::MemberView& member) const {
        if (!statuses.empty() &&
            std::ranges::find(statuses, to_string(member.status)) == statuses.end()) {
            return false;
        }
        return labels.matches(member.labels);
    }
};

Outcome<MemberFilter> parse_member_filter(const Call& call) {
    MemberFilter filter;
    filter.statuses = call.query_values("status");
    for (const std::string& status : filter.statuses) {
        if (std::ranges::find(control::kMemberStatusNames, status) !=
            control::kMemberStatusNames.end())
            continue;
        return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid status", status),
                      nearest_cure(status, control::kMemberStatusNames), "status");
    }
    filter.labels =
        GV_TRY(control::MemberFilter::parse_labels(call.query_values("label"), "label"));
    if (const auto sort = call.query_value("sort")) {
        if (std::ranges::find(kOrders, *sort) == kOrders.end()) {
            return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a valid order", *sort),
                          nearest_cure(*sort, kOrders), "sort");
        }
        filter.is_by_rtt = *sort == "rtt";
    }
    filter.limit = to_size(GV_TRY(call.query_number("limit")).value_or(kMembersMax));
    return filter;
}

/// The places of the members, because to move the members themselves would take milliseconds.
std::vector<std::size_t> order_of(const std::vector<control::MemberView>& members,
                                  const MemberFilter& filter) {
    std::vector<std::size_t> order(members.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    std::ranges::sort(order, {}, [&](std::size_t at) {
        const control::MemberView& member = members[at];
        const std::int64_t rtt_us = member.is_self ? -1 : member.rtt_us.value_or(INT64_MAX);
        return std::tuple(filter.is_by_rtt ? rtt_us : 0, std::string_view(member.name), member.id);
    });
    return order;
}

void handle_list_members(Service& service, const CallPointer& call) {
    auto filter = parse_member_filter(*call);
    if (!filter) return call->refuse(filter.error());
    using Members = std::vector<control::MemberView>;
    ask(service, call, control::kListMembers,
        [filter = *std::move(filter), call, weak = service.weak_from_this()](const Call&,
                                                                             Members& members) {
            const auto api = weak.lock();
            if (!api) return call->refuse(control::overlay_ended());
            std::erase_if(
                members, [&](const control::MemberView& member) { return !filter.passes(member); });
            const std::size_t matched = members.size();
            auto order = order_of(members, filter);
            api->reply_list(call, R"({"members":[)", fmt::format(R"(],"matched":{}}})", matched),
                            LongList::each_of(
                                std::min(matched, filter.limit),
                                [members = std::move(members), order = std::move(order)](
                                    std::size_t at) { return encode_entry(members[order[at]]); }));
        });
}

void handle_show_member(Service& service, const CallPointer& call) {
    ask(service, call, [member = call->path_value("member")](const control::Overlay& overlay) {
        return overlay.member(member);
    });
}

void handle_forget_member(Service& service, const CallPointer& call) {
    const std::string& overlay = call->path_value("overlay");
    const std::string& member = call->path_value("member");
    const auto services = service.control().services(overlay);
    const control::RetireRequest request{{member}, control::RetireRequest::Kind::host};
    service.control().on(
        overlay, [member](control::NativeOverlay& native) { return native.forget(member); },
        [call, request, services](const Outcome<void>& forgot) {
            // A host that died before this daemon started is no member, but is still expected.
            const bool is_gone = forgot || forgot.error().code == Refusal::Code::not_found;
            if (!is_gone || !services || request.patterns.front().contains('*'))
                return answer(call)(forgot);
            (*services)->status().retire(
                request, [call, forgot](const Outcome<control::RetiredView>& retired) {
                    if (retired) return call->reply({});
                    const Refusal::Code code = retired.error().code;
                    const bool is_unwritten =
                        code != Refusal::Code::not_found && code != Refusal::Code::conflict;
                    answer(call)(is_unwritten ? Outcome<void>(std::unexpected(retired.error()))
                                              : forgot);
                });
        });
}

}  // namespace

namespace {

void handle_owners(Service& service, const CallPointer& call) {
    const auto key = call->query_value("key");
    if (!key) return call->refuse(missing("key", "\"sensor-7\"").error());
    const auto count = call->query_number("n");
    if (!count) return call->refuse(count.error());
    const control::OwnersQuestion question{*key, to_size(count->value_or(1)),
                                           call->query_value("spread").value_or("")};
    if (const auto name = call->query_value("service")) {
        return read_lists(service, call, [call, question, name](const control::Services& services) {
            answer(call)(control::checked_owners_of(question, services.find(*name).instances()));
        });
    }
    ask(service, call, control::kListMembers,
        [call, question](const Call& /*asked*/, const std::vector<control::MemberView>& members) {
            answer(call)(control::checked_owners_of(question, members));
        });
}

}  // namespace

void add_fields(AnswerFields& to, const control::OwnersView::Owner& owner) {
    to.add("id", owner.id);
    to.add("name", owner.name);
    to.add_optional("zone", owner.zone, {"Its value of the label `spread`."});
    to.add_optional("address", owner.address, {"With `service`: where the instance is."});
}

void add_fields(AnswerFields& to, const control::OwnersView& view) {
    to.name("Owners");
    to.add("key", view.key);
    to.add("owners", view.owners, {"The first is the main one."});
    to.add("fingerprint", view.fingerprint,
           {"Of the members that were considered. Where it is equal, every key has equal owners."});
}

Routes member_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/owners", "getOwners", handle_owners)
            .about("Which members own a key",
                   "Every daemon with the same members gives the same answer, and a member that "
                   "comes or goes moves its own keys only. The label `weight` gives a "
                   "member that many times more keys. Refused while the members of `wait_for` "
                   "are missing.")
            .on_both_protocols()
            .key("key", "Any text, such as the name of a partition.")
            .number("n", 1, control::kOwnersMax, "How many owners. Default: 1.")
            .key("service",
                 "Instances of this service own the key instead of members: those that are "
                 "available, by their weights.")
            .key("spread", "A label, such as dc: one owner per value, as long as there are more.")
            .answers<control::OwnersView>()
            .fails_with({ProblemKind::over_limit}),
        Route("GET /v1/overlays/{overlay}/members", "listMembers", handle_list_members)
            .about("List members", "The members as this daemon sees them now.")
            .on_both_protocols()
            .keys("status", "Only members with this status: alive, suspect, dead or left.")
            .keys("label",
                  "Only members with this label, as key=value or key!=value; * stands for any "
                  "text. All must match.")
            .number("limit", 1, kMembersMax, "The maximum length of the list.")
            .key("sort", "name (the default), or rtt: nearest first, unknown ones last.")
            .answers<std::vector<control::MemberView>, std::size_t>(),
        Route("GET /v1/overlays/{overlay}/members/{member}", "getMember", handle_show_member)
            .about("Show a member", "One member, by its id or a unique name.")
            .answers<control::MemberView>(),
        Route("DELETE /v1/overlays/{overlay}/members/{member}", "forgetMember", Access::admin,
              handle_forget_member)
            .about("Forget a member", "Removes a dead or left member from the view."),
        Route("GET /v1/overlays/{overlay}/rtt", "getRoundTrip", handle_round_trip)
            .about("The round trip between two members",
                   "An estimate by coordinates, with its error; and the measured time, if this "
                   "daemon knows one.")
            .key("from", "A member, by its id or a unique name. Default: this daemon.")
            .key("to", "The other member. Default: this daemon.")
            .answers<control::RoundTripView>(),
        Route("GET /v1/overlays/{overlay}/reachability", "getReachability", handle_reachability)
            .about("Which member reaches which",
                   "Asks every living member, which takes some seconds, and lists the broken "
                   "connections. Dead members are listed without an answer. For overlays of up to "
                   "1000 members.")
            .number("age_ms", 0, 3'600'000,
                    "Members measure again what is older than this. Default: 5000.")
            .answers<control::ReachabilityView>(),
        Route("GET /v1/overlays/{overlay}/topology", "getTopology", handle_topology)
            .about("Where members are, and which member watches which",
                   "Positions are network coordinates in two dimensions. Links are those of the "
                   "fixed observers of the rings, as this daemon sees them.")
            .answers<control::TopologyView>(),
    };
}

}  // namespace grapevine::api
