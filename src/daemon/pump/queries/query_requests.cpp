#include "daemon/pump/queries/query_requests.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <fmt/core.h>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "base/nearest.hpp"
#include "daemon/pump/event_ids.hpp"
#include "daemon/pump/queries/reachability_view.hpp"
#include "daemon/pump/queries/topology_view.hpp"
#include "daemon/pump/views.hpp"
#include "protocol/limits.hpp"
#include "protocol/traces/trace_bodies.hpp"
#include "protocol/traces/trace_report.hpp"

namespace grapevine::daemon {
namespace {

std::string_view repair_text(protocol::TraceRepair repair) {
    switch (repair) {
        case protocol::TraceRepair::none:
            return "none";
        case protocol::TraceRepair::asked:
            return "asked";
        case protocol::TraceRepair::frontier:
            return "frontier";
    }
    return "none";
}

std::string_view clock_text(protocol::TraceReport::Clock clock) {
    using Clock = protocol::TraceReport::Clock;
    switch (clock) {
        case Clock::agreed:
            return "agreed";
        case Clock::corrected:
            return "corrected";
        case Clock::unchecked:
            return "unchecked";
        case Clock::estimated:
            return "estimated";
    }
    return "unchecked";
}

control::TraceView::Member member_of(const protocol::Membership& membership, MemberId id) {
    const protocol::Member* member = membership.find(id);
    return {id_text(id), member != nullptr ? member->record->name : std::string()};
}

control::TraceView view_of(const protocol::Membership& membership,
                           const protocol::TraceReport& report) {
    control::TraceView view;
    for (const protocol::TraceReport::Node& node : report.nodes) {
        control::TraceView::Node seen;
        seen.member = member_of(membership, node.member);
        if (node.note.from != kNobody) seen.from = id_text(node.note.from);
        seen.hops = node.note.hops;
        seen.repair = repair_text(node.note.repair);
        seen.duplicates = node.note.duplicates;
        seen.learned_at_us = node.learned_us;
        seen.after_us = node.after_us;
        seen.hop_us = node.hop_us;
        seen.is_skewed = node.is_skewed;
        seen.clock = clock_text(node.clock);
        seen.skew_us = node.skew_us;
        seen.round_trip_us = node.round_trip_us;
        view.nodes.push_back(std::move(seen));
    }
    const auto list = [&](const std::vector<MemberId>& ids) {
        std::vector<control::TraceView::Member> members;
        members.reserve(ids.size());
        for (const MemberId id : ids) members.push_back(member_of(membership, id));
        return members;
    };
    view.untraced = list(report.untraced);
    view.lacking = list(report.lacking);
    view.silent = list(report.silent);
    view.duplicates = report.duplicates;
    view.repairs = report.repairs;
    return view;
}

/// For one or two members that are asked about themselves.
constexpr Duration kPairPatience = std::chrono::seconds(3);
/// For questions, answers and their repetitions, beside the examinations themselves.
constexpr Duration kMatrixPatience = std::chrono::seconds(5);

template <typename Unit>
std::int64_t count_of(Duration duration) {
    return std::chrono::duration_cast<Unit>(duration).count();
}

std::string zone_of(const wire::MemberRecord& record, std::string_view zone_label) {
    const auto label = std::ranges::find(record.labels, zone_label, &wire::Label::key);
    return label == record.labels.end() ? std::string() : label->value;
}

using Method = protocol::Aggregates::Method;
using Statistic = protocol::Aggregates::Of;

// In the order of their numbers, from 1.
constexpr std::array<std::string_view, 5> kOfNames = {"count", "mean", "sum", "max", "min"};
constexpr std::array<std::string_view, 3> kMethodNames = {"push-pull", "push-sum", "extrema"};

template <typename Enum>
Outcome<Enum> parse(std::span<const std::string_view> names, const std::string& name,
                    std::string_view field) {
    const auto found = std::ranges::find(names, name);
    if (found != names.end()) return static_cast<Enum>(found - names.begin() + 1);
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not known", name),
                  nearest_cure(name, names), field);
}

}  // namespace

QueryRequests::~QueryRequests() {
    for (auto& [number, done] : std::exchange(gathering_, {})) {
        done(refuse(Refusal::Code::unavailable, "the overlay ended before all had answered",
                    "ask again when it is running", "overlay"));
    }
    for (auto& [run, waiting] : std::exchange(estimating_, {})) {
        waiting.reply(refuse(Refusal::Code::unavailable,
                             "the overlay ended before the estimate was made",
                             "ask again when it is running", "overlay"));
    }
}

void QueryRequests::ask(const std::vector<MemberId>& targets, protocol::QuestionKind kind,
                        Bytes body, Duration patience, control::Reply<Gathered> reply) {
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    const auto number = overlay_.node(now)->ask(now, targets, kind, std::move(body), patience);
    if (number) {
        gathering_.emplace(*number, std::move(reply));
        pump_.drain();
        return;
    }
    pump_.drain();
    reply(std::unexpected(number.error()));
}

void QueryRequests::on_gathered(Gathered gathered) {
    const auto found = gathering_.find(gathered.number);
    if (found == gathering_.end()) return;
    // The callback may ask another question.
    const auto reply = std::move(found->second);
    gathering_.erase(found);
    reply(std::move(gathered));
}

// -- Traces --

void QueryRequests::trace(const control::TraceEvent& wanted,
                          control::Reply<control::TraceView> reply) {
    const auto event = event_key_of(wanted.event);
    if (!event) return reply(std::unexpected(event.error()));
    const auto targets = present_members(overlay_.node().membership());
    ask(targets, protocol::QuestionKind::trace, protocol::encode_trace_question(*event),
        std::chrono::milliseconds(wanted.patience_ms),
        [this, id = wanted.event, publisher = event->stream.publisher,
         reply = std::move(reply)](const Outcome<Gathered>& gathered) {
            if (!gathered) return reply(std::unexpected(gathered.error()));
            const protocol::Node& node = overlay_.node();
            control::TraceView view =
                view_of(node.membership(),
                        protocol::report_trace(publisher, *gathered, node.clock().zero_us()));
            view.event = id;
            if (view.nodes.empty() && view.untraced.empty()) {
                return reply(refuse(
                    Refusal::Code::not_found, "no member that answered knows this event",
                    "events are remembered for the overlay's retention; check the id", "event"));
            }
            reply(std::move(view));
        });
}

// -- One pair --

control::RoundTripView QueryRequests::round_trip_view(MemberId from, MemberId to) const {
    const protocol::Node& node = overlay_.node();
    const auto name_of = [&](MemberId member) {
        const protocol::Member* known = node.membership().find(member);
        return known == nullptr ? std::string() : known->record->name;
    };
    control::RoundTripView view{from, to, name_of(from), name_of(to)};
    const auto trip = node.coordinates().between(from, to);
    if (trip.estimate) {
        view.estimated_us = count_of<std::chrono::microseconds>(*trip.estimate);
        view.error_percent = std::lround(trip.error * 100);
    }
    if (trip.measured) {
        view.measured_us = count_of<std::chrono::microseconds>(*trip.measured);
        view.measured_age_ms =
            count_of<std::chrono::milliseconds>(pump_.loop.now() - trip.measured_at);
    }
    for (const MemberId member : {from, to}) {
        if (!node.coordinates().has_place(member)) view.unknown.push_back(member);
    }
    return view;
}

void QueryRequests::round_trip(const std::string& from, const std::string& to,
                               control::Reply<control::RoundTripView> reply) {
    const MemberId self = overlay_.node().membership().self();
    const auto start =
        from.empty() ? Outcome<MemberId>(self) : find_member(overlay_.node().membership(), from);
    if (!start) return reply(std::unexpected(start.error()));
    const auto end =
        to.empty() ? Outcome<MemberId>(self) : find_member(overlay_.node().membership(), to);
    if (!end) return reply(std::unexpected(end.error()));
    if (*start == *end) {
        return reply(refuse(Refusal::Code::invalid,
                            "there is no round trip from a member to itself", "name two members",
                            from.empty() ? "to" : "from"));
    }
    const control::RoundTripView known = round_trip_view(*start, *end);
    if (known.measured_us && known.estimated_us) return reply(known);
    // Ask the two: each sends its coordinates and what it has measured to the other.
    std::vector<MemberId> targets = {*start, *end};
    std::erase(targets, self);
    // A question names one subject and the subject cannot report on itself: of two members, the
    // first reports on the second.
    Bytes question = encode(
        protocol::ReachQuestion{{}, targets.size() == 2 || *end != targets[0] ? *end : *start});
    ask(targets, protocol::QuestionKind::reachability, std::move(question), kPairPatience,
        [this, start = *start, end = *end,
         reply = std::move(reply)](const Outcome<Gathered>& gathered) {
            if (!gathered) return reply(std::unexpected(gathered.error()));
            control::RoundTripView view = round_trip_view(start, end);
            add_measured(view, start, end, *gathered);
            reply(std::move(view));
        });
}

void QueryRequests::add_measured(control::RoundTripView& view, MemberId start, MemberId end,
                                 const Gathered& gathered) {
    for (const auto& told : gathered.answers) {
        const auto answer = protocol::decode_reach_answer(told.body);
        const MemberId other = told.member == start ? end : start;
        if (!answer || view.measured_us) continue;
        const auto row =
            std::ranges::find(answer->rows, other, &protocol::ReachAnswer::Row::member);
        if (row == answer->rows.end() || !row->round_trip) continue;
        view.measured_us =
            count_of<std::chrono::microseconds>(*row->round_trip * protocol::kReachStep);
        view.measured_age_ms = row->age.count();
    }
}

// -- The picture --

Outcome<control::TopologyView> QueryRequests::topology() const {
    const protocol::Node& node = overlay_.node();
    std::vector<Placed> members;
    node.membership().for_each([&](const protocol::Member& member) {
        const bool is_in =
            member.status == wire::Status::alive || member.status == wire::Status::suspect;
        if (!is_in) return;
        const MemberId id = member.record->member;
        members.push_back({id, zone_of(*member.record, node.config().zone_label),
                           node.coordinates().place_of(id)});
    });
    const bool has_rings = node.config().detector == protocol::DetectorKind::rings;
    return topology_of(std::move(members), has_rings ? node.config().ring_count : 0,
                       node.zones().is_on());
}

// -- All pairs --

void QueryRequests::reachability(std::chrono::milliseconds age_max,
                                 control::Reply<control::ReachabilityView> reply) {
    // Requests that come while one is being answered get the same answer.
    reach_waiting_.push_back(std::move(reply));
    if (reach_waiting_.size() > 1) return;
    const auto targets = present_members(overlay_.node().membership());
    if (targets.size() > kReachMatrixMax) {
        return finish_reachability(
            refuse(Refusal::Code::over_limit,
                   fmt::format("a matrix of {} members is too large", targets.size()),
                   fmt::format("up to {} it is made; `grapevine members` shows the paths from "
                               "here in any overlay",
                               kReachMatrixMax),
                   "overlay"));
    }
    const protocol::ReachQuestion question{age_max, kNobody};
    const Duration patience = overlay_.node().paths().examination_time() + kMatrixPatience;
    ask(targets, protocol::QuestionKind::reachability, encode(question), patience,
        [this](const Outcome<Gathered>& gathered) {
            if (!gathered) return finish_reachability(std::unexpected(gathered.error()));
            finish_reachability(reachability_view(*gathered, overlay_.node().membership()));
        });
}

void QueryRequests::finish_reachability(const Outcome<control::ReachabilityView>& outcome) {
    for (const auto& reply : std::exchange(reach_waiting_, {})) reply(outcome);
}

// -- Estimates --

void QueryRequests::estimate(const control::Estimate& wanted,
                             control::Reply<control::EstimateView> reply) {
    const auto of = parse<Statistic>(kOfNames, wanted.of, "of");
    if (!of) return reply(std::unexpected(of.error()));
    const bool is_extreme = *of == Statistic::max || *of == Statistic::min;
    const std::string fitting(is_extreme ? "extrema" : "push-pull");
    const std::string name = wanted.method.empty() ? fitting : wanted.method;
    const auto method = parse<Method>(kMethodNames, name, "method");
    if (!method) return reply(std::unexpected(method.error()));
    const Instant now = pump_.loop.now();
    const auto run = overlay_.node(now)->aggregates(now)->begin(now, *method, *of, wanted.key);
    if (!run) {
        pump_.drain();
        return reply(std::unexpected(run.error()));
    }
    control::EstimateView view;
    view.of = wanted.of;
    view.key = wanted.key;
    view.method = name;
    estimating_.emplace(*run, Estimating{std::move(view), now, std::move(reply)});
    pump_.drain();
}

void QueryRequests::on_estimated(const overlay::Overlay::Estimated& told) {
    const auto found = estimating_.find(told.run);
    if (found == estimating_.end()) return;
    Estimating waiting = std::move(found->second);
    estimating_.erase(found);
    if (told.refusal) return waiting.reply(std::unexpected(*told.refusal));
    waiting.view.value = told.value;
    waiting.view.error = told.error;
    waiting.view.rounds = told.rounds;
    waiting.view.contributors = told.contributors;
    waiting.view.took_us =
        std::chrono::duration_cast<std::chrono::microseconds>(pump_.loop.now() - waiting.begun)
            .count();
    waiting.reply(std::move(waiting.view));
}

}  // namespace grapevine::daemon
