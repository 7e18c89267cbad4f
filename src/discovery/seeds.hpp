#pragma once

#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/obstacle.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"

namespace grapevine::discovery {

/// Decides which addresses to contact in order to join, and when to try again.
///
/// A member that is alone tries all known addresses, with pauses that double from kRetryFirst to
/// kRetryMax (+-25%). So an overlay whose members all start at once forms in a fraction of a
/// second, and a member whose seeds are down does not flood the network. A member with company
/// tries one seed that is not a member every kRejoinInterval. This ends a partition that lasted
/// until each side had removed the other. The addresses of names change, so a member resolves them
/// again every kResolveInterval. While it is alone, it resolves the name of a group at each turn.
///
/// Peers from before the last restart (the cache) count as seeds while the member is alone. A
/// machine (protocol/machine.hpp); the driver resolves names and sends the messages.
class Seeds {
public:
    static constexpr Duration kRetryFirst = std::chrono::milliseconds(200);
    static constexpr Duration kRetryMax = std::chrono::seconds(10);
    static constexpr Duration kRejoinInterval = std::chrono::seconds(30);
    static constexpr Duration kResolveInterval = std::chrono::seconds(60);
    /// For so long a seed of `add` is tried as if we were alone, unless it answers.
    static constexpr Duration kUrgentFor = std::chrono::seconds(10);
    /// An obstacle is forgotten after this time: the next attempt would have met it again.
    static constexpr Duration kObstacleLife = kRetryMax * 2;
    /// Endpoints contacted at once; the others follow at the next attempt.
    static constexpr std::size_t kContactsPerTurnMax = 16;

    struct Resolve {
        std::string name;  ///< "host:port"
    };
    struct Contact {
        Endpoint endpoint;
    };
    using Action = std::variant<Resolve, Contact>;

    /// Whether a living member has this address, so that it need not be contacted.
    using IsMember = std::function<bool(const Endpoint&)>;

    /// `seeds` are "host:port"; the caller has checked them. `is_self` knows our own addresses.
    Seeds(
        std::vector<std::string> seeds, std::vector<Endpoint> cached, IsMember is_member,
        std::uint64_t random_seed, IsMember is_self = [](const Endpoint&) { return false; });

    /// Adds new seeds (up to kSeedsMax in all, then new ones are ignored) and contacts them at
    /// once.
    void add(Instant now, const std::vector<std::string>& seeds);
    /// Adds seeds that a program has listed, and removes those of its last list that are not among
    /// them. A seed that was also given in another way stays.
    void replace_listed(Instant now, const std::vector<std::string>& seeds);
    /// The answer to `Resolve`; empty if there is no such name. Then the old addresses are kept.
    /// The driver does not report a lookup that failed in another way, such as by a timeout.
    void resolved(Instant now, const std::string& name, const std::vector<Endpoint>& endpoints);

    enum class Company : std::uint8_t { none, some };
    /// Whether other members are alive.
    void company(Instant now, Company company);

    /// The network of this host has changed: what failed before may work now.
    void retry(Instant now);

    /// The result of contacting a seed, unless it is an `Obstacle`.
    enum class Reaction : std::uint8_t { silent, resolving, unknown_name, other_version, answered };
    using Finding = std::variant<Reaction, Obstacle>;
    /// Ignored unless `endpoint` belongs to a seed.
    void note(Instant now, const Endpoint& endpoint, Finding finding);

    struct Report {
        std::string name;
        std::vector<Endpoint> endpoints;
        Finding finding;
        bool is_unresolved = false;  ///< The name does not exist now, so `endpoints` are older.
    };
    /// An answer counts until the seed is added again or this member is alone again.
    [[nodiscard]] std::vector<Report> reports(Instant now) const;

    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] std::vector<std::string> names() const;
    /// It had peers before the last restart.
    [[nodiscard]] bool has_cache() const { return !cached_.empty(); }

private:
    struct Seed {
        std::string name;
        bool is_numeric = false;
        bool is_listed = false;  ///< Only by `replace_listed`.
        bool is_unresolved = false;
        std::vector<Endpoint> endpoints;
        Instant next_lookup{};
        Instant urgent_until{};
        Finding finding = Reaction::resolving;
        Instant found_at{};

        [[nodiscard]] bool has_answered() const { return finding == Finding(Reaction::answered); }
    };

    void append(std::string name);
    [[nodiscard]] bool has_urgent(Instant now) const;
    void turn(Instant now);

    std::vector<Seed> seeds_;
    std::vector<Endpoint> cached_;
    IsMember is_member_;
    IsMember is_self_;
    Company company_ = Company::none;
    Random random_;
    Instant next_turn_{};
    Duration pause_ = kRetryFirst;
    std::size_t position_ = 0;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::discovery
