#include "sim/testing/map_months.hpp"

#include <array>
#include <fmt/core.h>

#include "protocol/map/map_network.hpp"

namespace grapevine::sim {
namespace {

class MapMonths {
public:
    explicit MapMonths(std::uint64_t seed)
        : net_(std::array<std::size_t, 4>{1, 2, 3, 10}[seed % 4], seed, 0.05),
          knows_(net_.size()),
          backups_(net_.size()) {
        for (std::size_t host = 1; host < net_.size(); ++host) net_.stop(host);
    }

    std::string run() {
        constexpr std::uint64_t kDays = 120;
        std::size_t replaced = 0;
        while (day() < kDays && finding_.empty()) {
            for (std::uint64_t count = below(12); count > 0; --count) write();
            live(std::chrono::hours(chance(0.1) ? 100 + below(400) : 8 + below(30)));
            // So that every host is replaced in time, beside those that chance picks.
            while (replaced < net_.size() && day() > kDays / 2 + 4 * replaced) replace(replaced++);
            for (std::uint64_t count = 1 + below(net_.size()); count > 0; --count) disturb();
        }
        for (std::size_t host = 0; host < net_.size(); ++host) {
            net_.at(host).side = 0;
            net_.start(host);
        }
        check_size();
        return finding_;
    }

private:
    /// A write of a key, or its deletion. Their place in the key's list is their order in time.
    struct Change {
        std::uint64_t at_ms = 0;
        std::uint64_t dead_from_ms = kForEver;
    };
    /// What a disk certainly has of a key. It can have more, after a short meeting.
    struct Known {
        std::size_t change = 0;
        bool is_own_deletion = false;
    };
    using Knowledge = std::map<std::string, Known>;
    struct Backup {
        std::map<std::string, Bytes> disk;
        protocol::SharedMap::Meta meta;
        Knowledge knows;
    };
    static constexpr std::uint64_t kForEver = ~std::uint64_t{0};

    std::size_t below(std::size_t bound) { return net_.random().below(bound); }
    bool chance(double share) { return net_.random().chance(share); }
    std::uint64_t now_ms() const { return net_.moment(0).unix_ms; }
    std::uint64_t day() const { return (now_ms() - protocol::kTestStartMs) / protocol::kTestDayMs; }
    void fail(std::size_t host, const std::string& what) {
        if (finding_.empty()) finding_ = fmt::format("day {}, host {}: {}", day(), host, what);
    }

    void write() {
        const std::size_t host = below(net_.size());
        if (!net_.at(host).is_up) return;
        net_.run(protocol::MapNetwork::kStep);
        const bool is_new = changes_.empty() || chance(0.4);
        const std::string key =
            fmt::format("k{}", is_new ? changes_.size() : below(changes_.size()));
        const auto held = net_.find(host, key);
        if (!is_new && !held && merging_.contains(key)) return;
        Change change{now_ms()};
        const bool is_deletion = held && (merging_.contains(key) || chance(0.7));
        if (is_deletion) {
            net_.erase(host, key);
            change.dead_from_ms = now_ms();
        } else if (is_new && chance(0.2)) {
            merging_.insert(key);
            chance(0.5) ? net_.count(host, key, 1) : net_.change_set(host, key, {"element"}, {});
        } else {
            protocol::SharedMap::PutOptions options;
            if (chance(0.2)) options.lifetime_ms = 1 + below(3 * protocol::kTestDayMs);
            if (options.lifetime_ms) change.dead_from_ms = now_ms() + *options.lifetime_ms;
            net_.put(host, key, fmt::format("{:{}}", changes_[key].size(), 1 + below(1200)),
                     options);
        }
        knows_[host][key] = {changes_[key].size(), is_deletion};
        changes_[key].push_back(change);
    }

    void replace(std::size_t host) {
        net_.replace(host);
        knows_[host].clear();
    }

    void disturb() {
        const std::size_t host = below(net_.size());
        protocol::MapNetwork::Member& member = net_.at(host);
        const std::size_t fault = below(20);
        if (fault < 4) {
            write();
            net_.stop(host);
        } else if (fault < 10) {
            net_.start(host);
        } else if (fault < 16) {
            member.side = chance(0.5) ? 0 : static_cast<int>(below(3));
        } else if (fault == 16) {
            replace(host);
        } else if (fault == 17) {
            backups_[host] = {member.disk, member.meta, knows_[host]};
        } else if (fault == 18) {
            member.disk = backups_[host].disk;
            member.meta = backups_[host].meta;
            knows_[host] = backups_[host].knows;
            net_.start(host);
        } else if (!member.disk.empty()) {
            damage(host);
        }
        // Long enough to exchange raises, and often too short for the cells.
        if (chance(0.3)) net_.run(std::chrono::milliseconds(below(600)));
    }

    void damage(std::size_t host) {
        auto& disk = net_.at(host).disk;
        auto& [id, row] = *std::next(disk.begin(), static_cast<std::ptrdiff_t>(below(disk.size())));
        row.clear();
        knows_[host].erase(std::string(protocol::key_in(id)));
        net_.start(host);
    }

    /// Lets the time pass without a new fault, and checks each host against all that it reaches.
    void live(Duration duration) {
        net_.run_long(duration, std::chrono::hours(1));
        if (!net_.converge(std::chrono::minutes(2))) return fail(0, "the maps stay different");
        std::map<int, Knowledge> by_side;
        for (std::size_t host = 0; host < net_.size(); ++host) {
            reported_.merge(net_.at(host).returned);
            if (net_.at(host).is_up) learn(by_side[net_.at(host).side], knows_[host]);
        }
        for (std::size_t host = 0; host < net_.size(); ++host) {
            if (!net_.at(host).is_up) continue;
            learn(knows_[host], by_side[net_.at(host).side]);
            for (const auto& [key, known] : knows_[host]) check_key(host, key, known);
            net_.map(host).check_invariants();
        }
    }

    static void learn(Knowledge& learner, const Knowledge& other) {
        for (const auto& [key, known] : other) {
            if (learner[key].change < known.change) learner[key] = {known.change, false};
        }
    }

    void check_key(std::size_t host, const std::string& key, const Known& known) {
        const std::vector<Change>& changes = changes_[key];
        const auto entry = net_.find(host, key);
        const std::size_t shown = !entry || merging_.contains(key) ? 0 : std::stoul(entry->value);
        if (entry && shown >= known.change) return;
        const bool may_be_dead =
            std::ranges::any_of(std::span(changes).subspan(known.change),
                                [&](const Change& one) { return one.dead_from_ms <= now_ms(); });
        if (!may_be_dead) return fail(host, key + " is lost");
        if (!entry) return;
        const std::uint64_t age_days =
            (now_ms() - changes[known.change].at_ms) / protocol::kTestDayMs;
        if (known.is_own_deletion && age_days < kDormantDaysMax)
            fail(host, key + " has returned to the host that deleted it");
        if (!reported_.contains(key)) fail(host, key + " has returned without a report");
    }

    void check_size() {
        // The raises lag by the time in which no host ran, and make up a day each day.
        live(std::chrono::days(4));
        const protocol::CellMap& cells = net_.map(0).cells();
        const auto lags = [&] {
            const std::uint64_t floor_ms =
                protocol::milliseconds_of(net_.map(0).floor().collected());
            return cells.count() > 0 && floor_ms + 2 * protocol::kTestDayMs < now_ms();
        };
        while (lags() && finding_.empty() && day() < 500) live(std::chrono::days(4));
        protocol::CellMap::Size living;
        for (const auto& [key, changes] : changes_) {
            const auto entry = net_.find(0, key);
            if (!entry) continue;
            ++living.cells;
            living.bytes += entry->value.size() + kStateCellFrameMax;
        }
        if (cells.count() != living.cells || cells.bytes() > living.bytes) {
            fail(0, fmt::format("{} living keys take {} cells and {} bytes", living.cells,
                                cells.count(), cells.bytes()));
        }
        if (net_.at(0).disk.size() != cells.count() + net_.map(0).dormant().count())
            fail(0, "the disk has other rows than the memory");
    }

    protocol::MapNetwork net_;
    std::map<std::string, std::vector<Change>> changes_;
    std::set<std::string> merging_;  ///< Counters and sets. They are written once.
    std::vector<Knowledge> knows_;
    std::vector<Backup> backups_;
    std::set<std::string> reported_;
    std::string finding_;
};

}  // namespace

std::string map_months(std::uint64_t seed) {
    return MapMonths(seed).run();
}

}  // namespace grapevine::sim
