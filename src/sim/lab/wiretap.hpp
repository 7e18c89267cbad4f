#pragma once

#include <string_view>
#include <vector>

#include "crypto/aead.hpp"
#include "sim/lab/frame.hpp"
#include "sim/world.hpp"

namespace grapevine::sim::lab {

/// Opens each datagram of a world with the key of the overlay, and tells the film what it says. It
/// changes nothing in the run.
class Wiretap {
public:
    /// Members without boot keys use no keys of pairs, which only the two could open.
    static void prepare(WorldConfig& config);

    /// `world` was prepared. Both outlive the wiretap.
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

    void hear(HostIndex from, HostIndex to, ByteView datagram);
    [[nodiscard]] std::vector<Statement> read(HostIndex from, HostIndex to, ByteView datagram);
    static void read(const wire::Section& section, std::vector<Statement>& statements);

    World* world_;
    Film* film_;
    crypto::Aead aead_;
    std::vector<Boot> boots_;  ///< By host: that of its last datagram.
};

}  // namespace grapevine::sim::lab
