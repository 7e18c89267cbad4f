#include "crowd/copies.hpp"

#include <algorithm>

#include "base/reader.hpp"
#include "crypto/hash.hpp"

namespace grapevine::crowd {
namespace {

/// A daemon asks for a copy during a comparison, and has one comparison at a time.
constexpr std::size_t kListenersMax = 64;

auto forwarding(runtime::PskStream& from, runtime::PskStream& to) {
    return [&from, &to](ByteView frame) {
        from.pause();
        to.write(Bytes(frame.begin(), frame.end()), [&from] { from.resume(); });
    };
}

}  // namespace

void Copies::offer(const Host& host) {
    if (std::ranges::any_of(listeners_, [&](const auto& each) { return each.first == &host; }))
        return;
    if (listeners_.size() == kListenersMax) listeners_.pop_front();
    const auto find_key = [this, &host](KeyId, std::string_view holder) {
        std::optional<runtime::PskSecret> secret;
        for (auto& [address, daemon] : transport_.daemons()) {
            if (!daemon.record || !host.is_up() || transport_.is_blocked) continue;
            const runtime::PskKey key = key_of(host, daemon, daemon.life);
            if (key.holder == holder) secret = key.secret;
        }
        return secret;
    };
    listeners_.emplace_back(
        &host, must(runtime::PskListener::listen(
                   loop_, {host.record()->addresses.front(), setup_.ring.overlay_name(), find_key},
                   [this, &host](runtime::PskStream asker) { relay(host, std::move(asker)); })));
}

/// After a failure both streams close, so the asker logs it and tries again.
void Copies::relay(const Host& host, runtime::PskStream asker) {
    Daemon& source = transport_.daemons().at(source_);
    if (!source.record) return;
    const auto relay = relays_.insert(relays_.end(), Relay{std::move(asker)});
    const auto close = [this, relay] { relays_.erase(relay); };
    const auto start = [relay, close](Outcome<runtime::PskStream> opened) {
        if (!opened) return close();
        relay->source = *std::move(opened);
        relay->asker.start({.on_frame = forwarding(relay->asker, *relay->source),
                            .on_end = [close](const Outcome<void>&) { close(); }});
        relay->source->start({.on_frame = forwarding(*relay->source, relay->asker),
                              .on_end = [relay, close](const Outcome<void>& ended) {
                                  ended ? relay->asker.finish() : close();
                              }});
    };
    relay->connector.emplace(loop_, source_, setup_.ring.overlay_name(),
                             key_of(host, source, host.life()), runtime::PskLimits{}, start);
}

/// As `Overlay::key_to_fetch` derives it: FORMAT.md, sections 11 and 12.2.
runtime::PskKey Copies::key_of(const Host& host, Daemon& daemon, const crypto::Life& asker) const {
    const crypto::OverlayKey& shared = setup_.ring.keys().front();
    Bytes info;
    Writer writer(info);
    writer.bytes(as_bytes("grapevine v1 copy"));
    writer.sized_text(setup_.ring.overlay_name());
    writer.integer(shared.id.value());
    runtime::PskKey key{shared.id};
    crypto::hkdf_sha256(shared.secret.view(), {}, info, key.secret);
    if (!setup_.operator_key) return key;
    key.holder = fmt::format("{:016x}{:016x}", asker.member.value(), asker.boot.value());
    const runtime::PskSecret salt = key.secret;
    crypto::hkdf_sha256(transport_.pair_keys(host, daemon).agreed.view(), salt,
                        as_bytes(key.holder), key.secret);
    return key;
}

}  // namespace grapevine::crowd
