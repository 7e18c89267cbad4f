#include "crowd/responder.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <utility>
#include <variant>

#include "base/overloaded.hpp"
#include "base/query_names.hpp"
#include "base/reader.hpp"
#include "protocol/query/kinds.hpp"
#include "protocol/query/query.hpp"
#include "service/inquiry.hpp"

namespace grapevine::crowd {
namespace {

namespace native = wire::native;

/// How often a daemon gets a summary to compare with its own. Nothing special in this value.
constexpr Duration kPingPause = std::chrono::milliseconds(500);

template <typename Section, typename... Kinds>
concept AnyOf = (std::same_as<Section, Kinds> || ...);

/// Each host has one reader, a library that confirms at once. It serves no other query.
wire::AnswerPart answer_query(const wire::Question& question) {
    const protocol::Query query = must(protocol::decode_query(question.body));
    protocol::QueryReply reply{protocol::QueryReply::State::not_served, {}};
    if (query.name == kReadersQuery) {
        const bool is_listing = must(service::decode_inquiry(query.payload)).purpose ==
                                control::ReaderQuestion::Purpose::list;
        const control::ReaderView reader{
            .kind = control::ReaderKind::session,
            .state = is_listing ? control::ReaderState::reading : control::ReaderState::confirmed};
        reply = {.payload = must(service::encode(std::vector{reader}))};
    }
    return {.number = question.number, .body = must(protocol::encode(reply))};
}

void append_section(Bytes& sections, native::SectionType type, ByteView body) {
    if (body.empty()) return;
    sections.push_back(std::to_underlying(type));
    Writer(sections).sized_bytes(body);
}

}  // namespace

void Responder::receive(Host& host, Daemon& daemon, native::Decoded& decoded) {
    Turn turn{host, daemon};
    const Overloaded handle{
        [&]<AnyOf<wire::Ping, wire::RumorPush, wire::EventFragment> Section>(Section& section) {
            take(turn, section);
        },
        [&](wire::Ack& ack) { daemon.acknowledged = std::max(daemon.acknowledged, ack.sequence); },
        [&](wire::PingReq& request) {
            turn.replies.push_back(is_up(request.target)
                                       ? wire::Section(wire::Ack{request.sequence})
                                       : wire::Section(wire::Nack{request.sequence}));
        },
        [&](wire::BurstRequest& request) {
            wire::BurstVerdict verdict{
                request.sequence, request.target, request.incarnation, is_up(request.target), {}};
            if (!verdict.is_alive)
                verdict.vote = host.vote_against(request.target, request.incarnation);
            turn.replies.emplace_back(verdict);
        },
        [&](wire::Question& question) {
            if (question.kind == std::to_underlying(protocol::QuestionKind::query))
                turn.replies.emplace_back(answer_query(question));
        },
        [&](wire::StateHello& hello) {
            copies_.offer(host);
            turn.onward.emplace_back(hello);
        },
        [&]<AnyOf<wire::SyncDigest, wire::SyncEntries, wire::SyncPull, wire::StateDelta,
                  wire::StateRanges, wire::StateWant, wire::StateCells, wire::NoticeDigest>
                Section>(Section& section) { turn.onward.emplace_back(std::move(section)); },
        [](auto& /*needs no answer, or belongs to a feature that is not played*/) {},
    };
    for (wire::Section& section : decoded.packet) std::visit(handle, section);
    transport_.send(host, daemon, turn.replies);

    Bytes of_admission;
    append_section(of_admission, native::SectionType::admission, decoded.admission);
    append_section(of_admission, native::SectionType::host_register, decoded.host_register);
    for (auto& [address, other] : transport_.daemons()) {
        if (address == daemon.address) continue;
        if (!of_admission.empty()) transport_.send(host, other, of_admission);
        transport_.send(host, other, turn.onward);
    }
}

void Responder::take(Turn& turn, const wire::Ping& ping) {
    turn.replies.emplace_back(wire::Ack{ping.sequence});
    turn.daemon.summary = ping.summary;
    Instant& next_ping = progress_[turn.daemon.life.member].next_ping;
    if (turn.daemon.heard_at < next_ping) return;
    next_ping = turn.daemon.heard_at + kPingPause;
    wire::Summary summary = ping.summary;
    for (const auto& [address, other] : transport_.daemons()) {
        if (address != turn.daemon.address) summary = other.summary;
    }
    turn.replies.emplace_back(wire::Ping{ProbeSequence(), summary});
}

void Responder::take(Turn& turn, const wire::RumorPush& push) {
    if (push.number != wire::kToldDirectly && push.number != wire::kToldOnRequest)
        turn.replies.emplace_back(wire::RumorFeedback{push.number, ~std::uint64_t{0}});
    turn.onward.emplace_back(wire::RumorPush{wire::kToldOnRequest, push.items});
    for (const wire::RumorItem& item : push.items) {
        if (const auto* accusation = std::get_if<wire::Accusation>(&item))
            hear_accusation(*accusation);
    }
}

/// The first host that gets a daemon's own event passes it on. The hosts know all other events.
void Responder::take(Turn& turn, const wire::EventFragment& fragment) {
    if (fragment.stream.publisher != turn.daemon.life.member) {
        turn.replies.emplace_back(wire::EventLink{.stream = fragment.stream, .is_eager = false});
        return;
    }
    auto& last = progress_[fragment.stream.publisher].last_fragment;
    const std::tuple position(fragment.stream.epoch, fragment.sequence, fragment.index);
    if (fragment.stream.channel != wire::kStateChannel || position <= last) return;
    last = position;
    turn.onward.emplace_back(fragment);
}

/// Whichever host hears it, the accused one refutes at once.
void Responder::hear_accusation(const wire::Accusation& accusation) {
    Host* const accused = hosts_.find(accusation.member);
    if (accused != nullptr && (!accused->is_up() || accusation.incarnation < accused->started_as()))
        return;
    if (accusation.status == wire::Status::dead) false_deaths_.insert(accusation.member);
    if (accused == nullptr) return;
    accused->refute(accusation.incarnation);
    for (auto& [address, daemon] : transport_.daemons())
        transport_.send(*accused, daemon,
                        wire::Packet{wire::RumorPush{wire::kToldDirectly, {accused->record()}}});
}

/// A member that is not played is a real daemon, which counts as running.
bool Responder::is_up(MemberId member) const {
    const Host* const host = hosts_.find(member);
    return host == nullptr || host->is_up();
}

}  // namespace grapevine::crowd
