#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <expected>
#include <fmt/core.h>
#include <optional>
#include <unordered_map>
#include <vector>

#include "admission/documents.hpp"
#include "crypto/boot_key.hpp"
#include "crypto/key_ring.hpp"
#include "wire/messages.hpp"

// The played hosts as members of the overlay: identities, records and passes.
namespace grapevine::crowd {

/// Ends the program on an error, because a measurement with missing hosts would be wrong.
template <typename Value, typename Problem>
Value must(std::expected<Value, Problem> result) {
    if (!result) {
        fmt::print(stderr, "crowd: {}\n", describe(result.error()));
        std::exit(EXIT_FAILURE);
    }
    return *std::move(result);
}

/// Encoded sections. Each element fills one datagram.
using Packets = std::vector<Bytes>;

inline constexpr std::uint16_t kGossipPort = 7000;
/// Hosts come in groups of three in one zone. The last can die, and the others then vote.
inline constexpr std::size_t kGroupSize = 3;

struct Setup {
    crypto::KeyRing ring;
    std::size_t host_count = 0;
    std::size_t zone_count = 0;    ///< 0: the overlay has no zones.
    std::size_t consul_count = 0;  ///< Instances of each host that are in Consul's form.
    /// With admission. It signs the one invitation of all hosts.
    std::optional<crypto::Identity> operator_key{};
};

class Host {
public:
    Host(const Setup& setup, std::size_t number);

    /// Begins a new life, with a new boot, boot key and incarnation.
    void start();
    void stop() { is_up_ = false; }
    /// Does nothing if the record is newer than that accusation.
    void refute(Incarnation accused);
    [[nodiscard]] wire::Vote vote_against(MemberId member, Incarnation incarnation) const;

    [[nodiscard]] std::size_t number() const { return number_; }
    [[nodiscard]] bool is_up() const { return is_up_; }
    [[nodiscard]] const crypto::Identity& identity() const { return identity_; }
    [[nodiscard]] const crypto::BootKey& boot_key() const { return *boot_key_; }
    [[nodiscard]] const wire::SharedRecord& record() const { return record_; }
    [[nodiscard]] crypto::Life life() const { return {record_->member, record_->boot}; }
    /// The incarnation with which this life began.
    [[nodiscard]] Incarnation started_as() const { return started_as_; }

private:
    void sign(wire::MemberRecord record);

    const Setup& setup_;
    std::size_t number_;
    crypto::Identity identity_;
    std::optional<crypto::BootKey> boot_key_;
    wire::SharedRecord record_;
    Incarnation started_as_;
    bool is_up_ = false;
};

/// All played hosts. They have the addresses from 10.64.0.1 on, 250 in each network of 24 bits.
class Hosts {
public:
    explicit Hosts(const Setup& setup);

    [[nodiscard]] Host& operator[](std::size_t number) { return all_.at(number); }
    /// Null if it is no played host.
    [[nodiscard]] Host* find(MemberId member);
    [[nodiscard]] Host* find(Endpoint address);
    /// Only with admission. The first host is the sponsor of all.
    [[nodiscard]] admission::Pass pass_of(const Host& host) const;

private:
    const Setup& setup_;
    std::vector<Host> all_;
    std::unordered_map<MemberId, std::size_t> by_member_;
    std::unordered_map<Endpoint, std::size_t> by_address_;
    std::optional<admission::SecretTicket> ticket_;
};

}  // namespace grapevine::crowd
