#pragma once

#include <deque>
#include <list>
#include <optional>
#include <utility>

#include "crowd/host.hpp"
#include "crowd/transport.hpp"
#include "runtime/psk/psk_stream.hpp"

namespace grapevine::crowd {

/// Serves full copies of the map in the name of played hosts, and fetches them from a real daemon.
/// It forwards frames and not bytes, because with admission each pair of hosts has its own key.
class Copies {
public:
    Copies(runtime::Loop& loop, const Setup& setup, Transport& transport, const Endpoint& source)
        : loop_(loop), setup_(setup), transport_(transport), source_(source) {}

    /// Opens the TCP port of a host that takes part in a comparison. The oldest port closes.
    void offer(const Host& host);

private:
    struct Relay {
        runtime::PskStream asker;
        std::optional<runtime::PskConnector> connector{};
        std::optional<runtime::PskStream> source{};
    };

    void relay(const Host& host, runtime::PskStream asker);
    [[nodiscard]] runtime::PskKey key_of(const Host& host, Daemon& daemon,
                                         const crypto::Life& asker) const;

    runtime::Loop& loop_;
    const Setup& setup_;
    Transport& transport_;
    Endpoint source_;
    std::deque<std::pair<const Host*, runtime::PskListener>> listeners_;
    std::list<Relay> relays_;
};

}  // namespace grapevine::crowd
