#include "daemon/pump/queries/named_queries.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/query_names.hpp"
#include "control/member_filter.hpp"
#include "daemon/pump/interfaces.hpp"
#include "daemon/pump/views.hpp"
#include "daemon/settings/config_fingerprint.hpp"
#include "overlay/admin/rollout.hpp"
#include "protocol/query/reachability.hpp"
#include "runtime/clock.hpp"

namespace grapevine::daemon {
namespace {

using Telling = protocol::Gather::Telling;

/// Members measure their paths again if the last result is older than this.
constexpr std::chrono::milliseconds kReachAge{5000};

bool matches(const control::MemberFilter& filter, const wire::MemberRecord& record) {
    return filter.matches(id_text(record.member), record.name,
                          [&record](std::string_view key) -> std::optional<std::string_view> {
                              const auto found =
                                  std::ranges::find(record.labels, key, &wire::Label::key);
                              if (found == record.labels.end()) return std::nullopt;
                              return found->value;
                          });
}

protocol::QueryReply::State state_of(client::QueryDesk::Verdict verdict) {
    using Verdict = client::QueryDesk::Verdict;
    using State = protocol::QueryReply::State;
    switch (verdict) {
        case Verdict::answered:
            return State::answered;
        case Verdict::not_served:
            return State::not_served;
        case Verdict::abandoned:
            return State::abandoned;
        case Verdict::busy:
            return State::busy;
    }
    return State::not_served;
}

/// Leaves half of the kernel's table of neighbours to the applications.
void limit_neighbours(overlay::Overlay& overlay, Instant now, std::uint64_t number,
                      const std::vector<MemberId>& targets) {
    const protocol::Membership& membership = std::as_const(overlay).node().membership();
    if (membership.member_count() <= kNeighboursDefault / 2) return;
    const std::vector<Subnet> networks = own_networks();
    std::vector<MemberId> neighbours;
    Endpoint last;
    for (const MemberId id : targets) {
        for (const Endpoint& address : membership.find(id)->record->addresses) {
            const auto has_it = [&](const Subnet& network) { return network.contains(address); };
            if (std::ranges::none_of(networks, has_it)) continue;
            neighbours.push_back(id);
            last = address;
        }
    }
    if (neighbours.empty()) return;
    overlay.node(now)->gather(now)->limit_neighbours(number, neighbours, neighbours_max(last) / 2);
}

}  // namespace

NamedQueries::~NamedQueries() {
    lifetime_.end();
    for (auto& [number, run] : std::exchange(queries_, {})) run.break_off();
}

void NamedQueries::query(std::uint64_t ticket, control::AskQuery wanted, control::QueryTaker take) {
    const auto filter = control::MemberFilter::parse(wanted.filters, "filter");
    if (!filter) return take(std::unexpected(filter.error()));
    const auto patience = std::clamp(std::chrono::milliseconds(wanted.patience_ms),
                                     std::chrono::milliseconds(1), protocol::kQueryPatienceMax);
    auto question = encode(protocol::Query{patience, wanted.name, std::move(wanted.payload)});
    if (!question) {
        return take(
            refuse(Refusal::Code::over_limit, "the question for the other members is too long",
                   fmt::format("use a name of at most {} bytes, and an id or payload of at most {}",
                               kQueryNameBytesMax, kQueryPayloadBytesMax)));
    }
    std::vector<MemberId> targets;
    std::vector<MemberId> excluded;
    std::ranges::sort(wanted.members);
    overlay_.node().membership().for_each([&](const protocol::Member& member) {
        const bool is_there =
            member.status == wire::Status::alive || member.status == wire::Status::suspect;
        const bool is_meant = wanted.members.empty() ||
                              std::ranges::binary_search(wanted.members, member.record->member);
        if (!is_there || !is_meant) return;
        (matches(*filter, *member.record) ? targets : excluded).push_back(member.record->member);
    });
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    const bool is_reachability = wanted.name == "reachability";
    Bytes body = is_reachability ? encode(protocol::ReachQuestion{kReachAge, kNobody})
                                 : *std::move(question);
    const auto number = overlay_.node(now)->ask(
        now, targets,
        is_reachability ? protocol::QuestionKind::reachability : protocol::QuestionKind::query,
        std::move(body), patience, Telling::as_they_come);
    if (!number) {
        pump_.drain();
        return take(std::unexpected(number.error()));
    }
    limit_neighbours(overlay_, now, *number, targets);
    queries_.emplace(*number, QueryRun(ticket, std::move(wanted.name), now, std::move(excluded),
                                       std::move(take)));
    pump_.drain();
}

void NamedQueries::end_query(std::uint64_t ticket) {
    const auto found = std::ranges::find_if(
        queries_, [ticket](const auto& entry) { return entry.second.ticket() == ticket; });
    if (found == queries_.end()) return;
    const std::uint64_t number = found->first;
    queries_.erase(found);
    const Instant now = pump_.loop.now();
    overlay_.node(now)->gather(now)->cancel(number);
    pump_.drain();
}

void NamedQueries::on_answered(const overlay::Overlay::Answered& answered) {
    const auto found = queries_.find(answered.number);
    if (found == queries_.end()) return;
    const protocol::Node& node = overlay_.node();
    found->second.answered(node.membership(), node.clock().zero_us(), answered.answer);
}

bool NamedQueries::on_gathered(const overlay::Overlay::Gathered& gathered) {
    const auto found = queries_.find(gathered.number);
    if (found == queries_.end()) return false;
    QueryRun run = std::move(found->second);
    queries_.erase(found);
    run.ended(pump_.loop.now(), overlay_.node().membership(), gathered.silent);
    return true;
}

// -- Being asked --

void NamedQueries::on_asked(overlay::Overlay::Asked asked) {
    auto query = protocol::decode_query(asked.body);
    // An invalid query gets no answer.
    if (!query) return;
    const bool is_about_services = query->name == kServiceQuery || query->name == kReadersQuery;
    if (is_built_in_query(query->name) && !is_about_services) {
        const bool is_known =
            std::ranges::find(kBuiltInQueries, query->name) != kBuiltInQueries.end();
        return reply(asked.from, asked.number,
                     is_known ? protocol::QueryReply{protocol::QueryReply::State::answered,
                                                     built_in_answer(query->name)}
                              : protocol::QueryReply{protocol::QueryReply::State::not_served, {}});
    }
    if (!deliver_) {
        return reply(asked.from, asked.number, {protocol::QueryReply::State::not_served, {}});
    }
    const protocol::Member* from = overlay_.node().membership().find(asked.from);
    deliver_({asked.from, asked.number, from != nullptr ? from->record->name : std::string(),
              std::move(query->name), std::move(query->payload), query->patience});
}

void NamedQueries::answer_query(MemberId to, std::uint64_t number,
                                client::QueryDesk::Verdict verdict, Bytes payload) {
    reply(to, number, {state_of(verdict), std::move(payload)});
}

/// Posted as a separate input, so that it does not run within the one that brought the question.
void NamedQueries::reply(MemberId to, std::uint64_t number, const protocol::QueryReply& what) {
    auto encoded = encode(what);
    if (!encoded) return reply(to, number, {protocol::QueryReply::State::abandoned, {}});
    pump_.loop.post(lifetime_.guard([this, to, number, body = *std::move(encoded)]() mutable {
        const Instant now = pump_.loop.now();
        overlay_.node(now)->gather(now)->answer(now, to, number, std::move(body));
        pump_.drain();
    }));
}

/// As JSON, for people and programs alike.
Bytes NamedQueries::built_in_answer(std::string_view name) const {
    std::string text;
    if (name == "version") {
        text = fmt::format(R"({{"version":"{}","protocol":{}}})", GRAPEVINE_VERSION,
                           overlay_.node().membership().self_record()->protocol_max);
    } else if (name == "keys") {
        std::string ids;
        const auto& ring = overlay_.admin().rotation().ring();
        for (const auto& key : ring) {
            ids += fmt::format("{}{}", ids.empty() ? "" : ",", key.id.value());
        }
        text = fmt::format(R"({{"key_ids":[{}],"used":{}}})", ids, ring.front().id.value());
    } else if (name == "clock") {
        text = fmt::format(R"({{"wall_us":{}}})", runtime::wall_microseconds());
    } else {
        text = fmt::format(R"({{"epoch":{},"fingerprint":"{}"}})",
                           overlay_.admin().rollout().running(),
                           config_fingerprint(overlay_.settings()));
    }
    const ByteView bytes = as_bytes(text);
    return {bytes.begin(), bytes.end()};
}

}  // namespace grapevine::daemon
