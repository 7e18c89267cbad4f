#include "sim/lab/wiretap.hpp"

#include <algorithm>
#include <variant>

#include "base/overloaded.hpp"
#include "wire/native/codec.hpp"
#include "wire/native/header.hpp"

namespace grapevine::sim::lab {

Wiretap::Wiretap(World& world, Film& film) : world_(&world), film_(&film), boots_(world.size()) {
    world.network().on_datagram(
        [this](HostIndex from, HostIndex to, ByteView datagram) { hear(from, to, datagram); });
}

void Wiretap::hear(HostIndex from, HostIndex to, ByteView datagram) {
    const std::int64_t at_ms = world_->now().time_since_epoch() / std::chrono::milliseconds(1);
    std::vector<Statement> statements = read(from, to, datagram);
    if (statements.empty()) statements.push_back({"other"});
    for (const Statement& statement : statements) {
        film_->tell(Message{at_ms, statement.kind, from, to, world_->host_of(statement.about)});
    }
}

std::optional<crypto::SubKey> Wiretap::key_of(HostIndex from, HostIndex to,
                                              const wire::native::DatagramHeader& header) {
    const overlay::Settings& settings = world_->overlay(from).settings();
    const crypto::KeyRing ring = overlay::make_ring(settings, settings.keys);
    if (header.kind != wire::native::DatagramKind::paired)
        return ring.derive(header.key, header.sender, header.boot);
    const auto [agreed, is_new] = agreed_.try_emplace({header.boot, boots_[to]});
    if (is_new)
        agreed->second = *world_->boot_key_of(from).agree(world_->boot_key_of(to).public_half());
    return ring.derive_pair(header.key, agreed->second, {header.sender, header.boot},
                            {world_->member_of(to), boots_[to]});
}

/// Nothing for a datagram to an earlier life of the receiver, which cannot open it either.
std::vector<Wiretap::Statement> Wiretap::read(HostIndex from, HostIndex to, ByteView datagram) {
    namespace native = wire::native;
    const auto header = native::decode_header(datagram);
    if (!header) return {};
    boots_[from] = header->boot;
    if (header->kind == native::DatagramKind::hello) return {{"hello"}};
    if (header->kind == native::DatagramKind::challenge) return {{"challenge"}};

    const auto key = key_of(from, to, *header);
    const auto associated = native::associated_data(datagram, world_->member_of(to), boots_[to]);
    Bytes plain;
    if (!key ||
        !aead_.open(*key, header->counter, associated, native::sealed_body(datagram), plain))
        return {};
    native::DecodingIntern records;
    const auto body = native::decode_body(plain, records);
    if (!body) return {};
    std::vector<Statement> statements;
    for (const wire::Section& section : body->sections.packet) read(section, statements);
    return statements;
}

void Wiretap::read(const wire::Section& section, std::vector<Statement>& statements) {
    const auto add = [&statements](const Statement& statement) {
        if (std::ranges::find(statements, statement) == statements.end())
            statements.push_back(statement);
    };
    const auto add_rumor = Overloaded{
        [&](const wire::SharedRecord& record) { add({"alive", record->member}); },
        [&](const wire::Accusation& news) {
            add({news.status == wire::Status::dead ? "dead" : "suspect", news.member});
        },
        [](const auto& /*records of keys, and notices*/) {},
    };
    std::visit(Overloaded{
                   [&](const wire::Ping&) { add({"ping"}); },
                   [&](const wire::Ack&) { add({"ack"}); },
                   [&](const wire::PingReq& ask) { add({"check", ask.target}); },
                   [&](const wire::BurstRequest& ask) { add({"check", ask.target}); },
                   [&](const wire::BurstVerdict& verdict) {
                       add({verdict.is_alive ? "answers" : "silent", verdict.target});
                   },
                   [&](const wire::RumorPush& push) {
                       for (const wire::RumorItem& item : push.items) std::visit(add_rumor, item);
                   },
                   [&](const wire::RumorFeedback&) { add({"feedback"}); },
                   [&](const wire::SyncDigest&) { add({"compare"}); },
                   [&](const wire::SyncEntries&) { add({"compare"}); },
                   [&](const wire::SyncPull&) { add({"compare"}); },
                   [&](const wire::EventFragment& event) {
                       // Nothing but services writes to the shared map here.
                       if (event.stream.channel == wire::kStateChannel)
                           add({"service", event.stream.publisher});
                   },
                   [](const auto& /*what no story is about*/) {},
               },
               section);
}

}  // namespace grapevine::sim::lab
