#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "crypto/aead.hpp"
#include "sim/lab/frame.hpp"
#include "sim/world.hpp"
#include "wire/native/header.hpp"

namespace grapevine::sim::lab {

/// Opens each datagram of a world with the keys of its members, and tells the film what it says. It
/// changes nothing in the run.
class Wiretap {
public:
    /// Both outlive the wiretap.
    Wiretap(World& world, Film& film);
    Wiretap(const Wiretap&) = delete;
    Wiretap& operator=(const Wiretap&) = delete;
    Wiretap(Wiretap&&) = delete;
    Wiretap& operator=(Wiretap&&) = delete;
    ~Wiretap() = default;

private:
    struct Statement {
        std::string_view kind;
        MemberId about = kNobody;
        friend bool operator==(const Statement&, const Statement&) = default;
    };

    [[nodiscard]] std::optional<crypto::SubKey> key_of(HostIndex from, HostIndex to,
                                                       const wire::native::DatagramHeader& header);
    void hear(HostIndex from, HostIndex to, ByteView datagram);
    [[nodiscard]] std::vector<Statement> read(HostIndex from, HostIndex to, ByteView datagram);
    static void read(const wire::Section& section, std::vector<Statement>& statements);

    World* world_;
    Film* film_;
    crypto::Aead aead_;
    std::vector<Boot> boots_;  ///< By host: that of its last datagram.
    /// The secrets of pairs, by the boots of sender and receiver.
    std::map<std::pair<Boot, Boot>, crypto::Secret<32>> agreed_;
};

}  // namespace grapevine::sim::lab
