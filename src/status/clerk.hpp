#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "status/tallies.hpp"

namespace grapevine::status {

/// Keeps the entries of service/expectations.hpp true, as far as no person has to.
///
/// Every host derives what they should be. A host writes at once what concerns itself. For the rest
/// it waits a second for each living host with a lower id, so that usually one host writes, and no
/// host is needed. Times are those of the overlay, in milliseconds.
class Clerk {
public:
    /// After this absence a host retires by itself.
    static constexpr std::int64_t kEphemeralMs = 300'000;
    static constexpr std::int64_t kPermanentMs = 30 * 86'400'000LL;
    /// The name of a service that has ended is kept this long.
    static constexpr std::int64_t kReadLifeMs = 360'000;
    static constexpr std::int64_t kLostLifeMs = 86'400'000;
    /// Whatever ends an expectation waits this much longer, because the view may be out of date.
    static constexpr std::int64_t kDoubtMs = 15'000;

    /// These had an instance before this daemon restarted. If one has lost it since, its readers
    /// here would otherwise look like those of a mistyped name.
    void recall(std::vector<std::string> services) { recalled_ = std::move(services); }
    /// Returns what this host writes now. It is written again while it does not show.
    [[nodiscard]] service::EntryWrites follow(const Overview& overview,
                                              const control::StatusView& view);
    /// A check on this host has removed an instance of this service.
    void note_expiry(const std::string& service) { expired_.push_back(service); }

    /// The services that have no available instance, and are expected or had one some minutes ago.
    /// Optional ones are left out.
    [[nodiscard]] std::vector<std::string> absent() const;
    [[nodiscard]] bool is_waiting() const { return !waiting_.empty(); }

private:
    enum class WriteDelay : std::uint8_t { none, turn, late_turn };
    struct Wish {
        std::optional<Bytes> content;
        WriteDelay delay = WriteDelay::turn;
    };
    using Wishes = std::map<service::EntryName, Wish>;
    /// What the instances of one service say.
    struct Evidence {
        control::ServiceTally tally{};
        std::uint32_t needs = 0;
        std::int64_t needs_ms = 0;       ///< The newest registration with that number.
        std::int64_t registered_ms = 0;  ///< The newest of all.
        bool is_ours = false;
        bool is_lost = false;
        bool is_optional = false;
    };
    struct Known {
        std::int64_t listed_ms = 0;
        bool has_served = false;
        bool is_absent = false;
        bool is_optional = false;
    };

    void note_services(std::int64_t now_ms, const control::StatusView& view);
    [[nodiscard]] std::map<std::string, Evidence> collect(const Overview& overview,
                                                          const control::StatusView& view);
    static void wish_for_hosts(const Overview& overview, bool has_company, Wishes& wishes);
    /// Returns how long the change of `expected` waits.
    [[nodiscard]] static WriteDelay correct(service::ExpectedService& expected,
                                            const Evidence& evidence, std::int64_t now_ms);
    [[nodiscard]] service::EntryWrites take_due(const Overview& overview, Wishes wishes);

    std::map<std::string, Known> known_;
    std::vector<std::string> expired_;
    std::vector<std::string> recalled_;
    std::map<service::EntryName, std::int64_t> waiting_;  ///< Since when.
};

}  // namespace grapevine::status
