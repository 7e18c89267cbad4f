#include "crowd/transport.hpp"

#include <utility>
#include <variant>

#include "admission/messages.hpp"
#include "base/reader.hpp"
#include "overlay/peers/handshake.hpp"
#include "runtime/os_random.hpp"
#include "wire/native/extensions.hpp"
#include "wire/size.hpp"

namespace grapevine::crowd {
namespace {

namespace native = wire::native;
using native::DatagramKind;

bool is_introduction(ByteView sections) {
    return !sections.empty() &&
           sections.front() == std::to_underlying(native::SectionType::introduction);
}

/// The records in an introduction, or else in the rumors of a packet.
std::vector<wire::SharedRecord> records_in(ByteView sections, const wire::Packet& packet) {
    std::vector<wire::SharedRecord> records;
    if (is_introduction(sections)) {
        const auto body = Reader(sections.subspan(1)).sized_bytes(kPacketBytesMax, "introduction");
        for (const admission::Message& message : must(admission::decode_messages(must(body)))) {
            if (const auto* own = std::get_if<admission::OwnRecord>(&message))
                records.push_back(must(native::DecodingIntern().intern(own->encoded)));
        }
    }
    for (const wire::Section& section : packet) {
        const auto* push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (const wire::RumorItem& item : push->items) {
            if (const auto* record = std::get_if<wire::SharedRecord>(&item))
                records.push_back(*record);
        }
    }
    return records;
}

}  // namespace

Transport::Transport(runtime::Loop& loop, const Setup& setup, Hosts& hosts, Deliver deliver)
    : loop_(loop),
      setup_(setup),
      hosts_(hosts),
      deliver_(std::move(deliver)),
      socket_(must(runtime::UdpSocket::open(
          loop, {.bind = Endpoint::v4(0, 0, 0, 0, kGossipPort), .group = {}},
          {.on_received =
               [this](std::span<const runtime::Received> batch) {
                   for (const runtime::Received& datagram : batch) receive(datagram);
               },
           // The port of a daemon is closed while it restarts.
           .on_unreachable = [](const Endpoint&, Obstacle) {}}))) {}

void Transport::say_hello(const Host& from, const Endpoint& to) {
    seal(from, {.address = to, .life = {}}, DatagramKind::hello,
         native::encode_hello({.nonce = runtime::os_random_seed()}));
}

void Transport::send(const Host& from, Daemon& to, ByteView sections,
                     const std::optional<native::Proof>& proof) {
    if (!to.record) return;
    Bytes body = native::encode_data_prefix(proof);
    Writer(body).bytes(sections);
    // A daemon sends no challenge that is longer than the datagram which caused it.
    native::pad_to(body, overlay::kStrangerDatagramBytesMin - kSealBytes);
    seal(from, to, DatagramKind::paired, body);
}

void Transport::send(const Host& from, Daemon& to, const wire::Packet& packet) {
    Bytes sections;
    for (const wire::Section& section : packet) {
        if (sections.size() + wire::encoded_size(section) + kProofBytesMax > kPacketBytesMax)
            send(from, to, std::exchange(sections, {}));
        native::append(sections, {section});
    }
    if (!sections.empty()) send(from, to, sections);
}

void Transport::receive(const runtime::Received& datagram) {
    Host* const host = hosts_.find(datagram.to);
    if (host == nullptr || is_blocked) return;
    contacts_[datagram.from].try_emplace(host->number(), loop_.now());
    if (!host->is_up()) return;
    const native::DatagramHeader header = must(native::decode_header(datagram.bytes));
    Daemon& daemon = daemons_[datagram.from];
    if (daemon.life.boot != header.boot) daemon = {datagram.from, {header.sender, header.boot}};
    daemon.heard_at = loop_.now();

    const bool is_paired = header.kind == DatagramKind::paired;
    if (is_paired && !daemon.record) return say_hello(*host, daemon.address);
    const crypto::SubKey key =
        is_paired ? pair_keys(*host, daemon).to_host
                  : setup_.ring.derive(header.key, header.sender, header.boot).value();
    const crypto::Life bound = header.kind == DatagramKind::hello ? crypto::Life{} : host->life();
    Bytes body;
    // A datagram for an earlier life of the host does not open. The daemon then says hello.
    if (!aead_.open(key, header.counter,
                    native::associated_data(datagram.bytes, bound.member, bound.boot),
                    native::sealed_body(datagram.bytes), body))
        return;
    if (header.kind == DatagramKind::hello) {
        seal(*host, daemon, DatagramKind::challenge,
             native::encode_challenge({.nonce = must(native::decode_hello(body)).nonce}));
    } else if (header.kind == DatagramKind::challenge) {
        introduce(*host, daemon, native::Proof{must(native::decode_challenge(body)).cookie});
    } else {
        receive_data(*host, daemon, body);
    }
}

void Transport::receive_data(Host& host, Daemon& daemon, ByteView body) {
    const native::DataBody data = must(native::decode_data_body(body));
    native::Decoded decoded = must(native::decode(data.sections));
    if (!daemon.record) {
        for (const wire::SharedRecord& record : records_in(data.sections, decoded.packet)) {
            if (record->boot == daemon.life.boot) daemon.record = record;
        }
    }
    if (data.proof) introduce(host, daemon, std::nullopt);
    if (daemon.record) {
        deliver_(host, daemon, decoded);
    } else if (!is_introduction(data.sections)) {
        say_hello(host, daemon.address);
    }
}

/// The daemon needs the record of the host to derive the key of the pair. If it holds the record
/// already, it accepts only the second datagram.
void Transport::introduce(const Host& host, Daemon& daemon,
                          const std::optional<native::Proof>& proof) {
    const Bytes record = native::encode({wire::RumorPush{wire::kToldOnRequest, {host.record()}}});
    Packets first{record};
    if (setup_.operator_key) {
        first = admission::encode_sections(
            native::SectionType::introduction,
            {hosts_.pass_of(host), admission::OwnRecord{native::encode_record(*host.record())}});
    }
    for (const Bytes& sections : first) {
        Bytes body = native::encode_data_prefix(proof);
        Writer(body).bytes(sections);
        seal(host, daemon, DatagramKind::data, body);
    }
    send(host, daemon, record, proof);
}

void Transport::seal(const Host& from, const Daemon& to, DatagramKind kind, ByteView body) {
    if (is_blocked) return;
    const auto [member, boot] = from.life();
    const KeyId key_id = setup_.ring.sending();
    const std::uint64_t counter = counter_.take();
    const native::HeaderBytes header = native::encode_header(
        {.kind = kind, .key = key_id, .sender = member, .boot = boot, .counter = counter});
    const crypto::SubKey key = kind == DatagramKind::paired
                                   ? pair_keys(from, daemons_.at(to.address)).to_daemon
                                   : setup_.ring.derive(key_id, member, boot).value();
    Bytes datagram(header.begin(), header.end());
    aead_.seal(key, counter, native::associated_data(header, to.life.member, to.life.boot), body,
               datagram);
    socket_.queue(
        {.to = to.address, .bytes = std::move(datagram), .from = from.record()->addresses.front()});
    socket_.flush();
}

const Daemon::PairKeys& Transport::pair_keys(const Host& host, Daemon& daemon) const {
    const auto [found, is_new] = daemon.pairs.try_emplace(host.life().boot);
    if (is_new) {
        const crypto::KeyRing& ring = setup_.ring;
        const auto agreed = host.boot_key().agree(native::boot_key_of(*daemon.record).value());
        found->second = {
            agreed.value(),
            ring.derive_pair(ring.sending(), agreed.value(), host.life(), daemon.life).value(),
            ring.derive_pair(ring.sending(), agreed.value(), daemon.life, host.life()).value()};
    }
    return found->second;
}

}  // namespace grapevine::crowd
