#include <algorithm>
#include <deque>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <memory>

#include "base/random.hpp"
#include "protocol/records/records_testing.hpp"
#include "wire/size.hpp"

// Which items are sent first when not everything fits: the experiment of van Renesse et al.,
// "Efficient Reconciliation and Flow Control for Anti-Entropy Protocols", LADIS 2008, section 5, at
// half its size: 64 members of 64 keys, one exchange a second and member, 50 items in one. Each
// member writes once a second, twice from 25 s to 75 s, and not at all after 120 s.
//
// `Records::pack` has the paper's scuttle-depth; two other orders are here, made of the same
// deltas. They are not charged for the frames of their deltas, ours is.
namespace grapevine::protocol::testing_records::records_paper_heavy_test {
namespace {

constexpr std::size_t kMembers = 64;
constexpr std::size_t kKeys = 64;
constexpr std::size_t kItemsPerExchange = 50;
constexpr int kDoubledFrom = 25;
constexpr int kDoubledUntil = 75;
constexpr int kStopped = 120;
constexpr int kEndMax = 180;

enum class Policy { depth, breadth, oldest };

struct Outcome {
    int peak_staleness = 0;      ///< Seconds: of the oldest write that some copy lacked.
    std::size_t peak_stale = 0;  ///< Items that one member lacked of the others, on average.
    int converged_after = kEndMax;
};

class Experiment {
public:
    Experiment(Policy policy, std::uint64_t seed) : policy_(policy), random_(seed) {
        for (std::size_t index = 0; index < kMembers; ++index) {
            members_.push_back(std::make_unique<Records>(id_of(index), Record{},
                                                         config_with_life(std::chrono::hours(24))));
        }
        written_.resize(kMembers);
    }

    Outcome run() {
        for (second_ = 0; second_ < kEndMax; ++second_) {
            write();
            exchange();
            const int staleness = peak_staleness();
            outcome_.peak_staleness = std::max(outcome_.peak_staleness, staleness);
            outcome_.peak_stale = std::max(outcome_.peak_stale, stale_items());
            if (second_ < kStopped || staleness > 0) continue;
            outcome_.converged_after = second_ - kStopped;
            break;
        }
        return outcome_;
    }

private:
    static MemberId id_of(std::size_t index) { return MemberId(index + 1); }

    void write() {
        if (second_ >= kStopped) return;
        const int count = second_ >= kDoubledFrom && second_ < kDoubledUntil ? 2 : 1;
        for (std::size_t index = 0; index < kMembers; ++index) {
            for (int write = 0; write < count; ++write) {
                const auto key = fmt::format("k{:02}", random_.below(kKeys));
                const std::string value = fmt::format("{:060}", ++writes_);
                const auto version = members_[index]->set(Instant{}, key, value);
                ASSERT_TRUE(version);
                discard_actions(*members_[index]);
                written_[index].push_back({*version, second_});
            }
        }
    }

    void exchange() {
        for (std::size_t index = 0; index < kMembers; ++index) {
            std::size_t partner = random_.below(kMembers - 1);
            if (partner >= index) ++partner;
            give(index, partner);
            give(partner, index);
        }
    }

    /// Without the invariants, which other tests check after each input: here they would take an
    /// hour.
    static void discard_actions(Records& records) {
        while (records.poll()) {
        }
    }

    std::vector<Records::Want> wants_of(std::size_t to) const {
        std::vector<Records::Want> wants;
        for (std::size_t owner = 0; owner < kMembers; ++owner) {
            const Record* held = members_[to]->find(id_of(owner));
            wants.push_back({id_of(owner), held ? held->version : Version{}, Version{}});
        }
        return wants;
    }

    void give(std::size_t from, std::size_t to) {
        const auto wants = wants_of(to);
        const auto deltas = policy_ == Policy::depth ? packed(from, wants) : ordered(from, wants);
        for (const StateDelta& delta : deltas) members_[to]->handle_delta(Instant{}, delta);
        discard_actions(*members_[to]);
    }

    std::vector<StateDelta> packed(std::size_t from, const std::vector<Records::Want>& wants) {
        return members_[from]->pack(wants, kItemsPerExchange * item_bytes(), random_.next());
    }

    /// What a further item adds to a delta.
    static std::size_t item_bytes() {
        const auto size = [](std::size_t items) {
            StateDelta delta{MemberId(1), Version(1), Version(2), Version(0), false, {}};
            const StateItem item{"k00", std::string(60, '0'), false, Version(1000)};
            delta.items.assign(items, item);
            return wire::encoded_size(wire::Section(delta));
        };
        return size(2) - size(1);
    }

    /// The other orders: a cut at any number of items per owner keeps the invariant too.
    std::vector<StateDelta> ordered(std::size_t from, const std::vector<Records::Want>& wants) {
        std::vector<StateDelta> pending;
        for (const Records::Want& want : wants) {
            auto delta = members_[from]->delta(want.member, want.from, want.collected, 1U << 20U);
            if (delta && !delta->items.empty()) pending.push_back(std::move(*delta));
        }
        random_.shuffle(std::span(pending));
        std::vector<std::size_t> taken(pending.size());
        if (policy_ == Policy::breadth) {
            take_in_turn(pending, taken);
        } else {
            take_oldest(pending, taken);
        }
        std::vector<StateDelta> deltas;
        for (std::size_t index = 0; index < pending.size(); ++index) {
            if (taken[index] == 0) continue;
            const bool is_cut = taken[index] < pending[index].items.size();
            pending[index].items.resize(taken[index]);
            if (is_cut) pending[index].to = pending[index].items.back().version;
            deltas.push_back(std::move(pending[index]));
        }
        return deltas;
    }

    static void take_in_turn(const std::vector<StateDelta>& pending,
                             std::vector<std::size_t>& taken) {
        std::size_t left = kItemsPerExchange;
        for (std::size_t round = 0; left > 0; ++round) {
            bool is_over = true;
            for (std::size_t index = 0; index < pending.size() && left > 0; ++index) {
                if (pending[index].items.size() <= round) continue;
                ++taken[index];
                --left;
                is_over = false;
            }
            if (is_over) return;
        }
    }

    /// The oldest items of all; of one owner these are those with the lowest versions.
    void take_oldest(const std::vector<StateDelta>& pending, std::vector<std::size_t>& taken) {
        std::vector<std::pair<int, std::size_t>> items;
        for (std::size_t index = 0; index < pending.size(); ++index) {
            for (const StateItem& item : pending[index].items) {
                items.emplace_back(time_of(pending[index].member, item.version), index);
            }
        }
        std::ranges::stable_sort(items, {}, &std::pair<int, std::size_t>::first);
        if (items.size() > kItemsPerExchange) items.resize(kItemsPerExchange);
        for (const auto& [time, index] : items) ++taken[index];
    }

    int time_of(MemberId owner, Version version) const {
        const auto& writes = written_[owner.value() - 1];
        return std::ranges::lower_bound(writes, version, {}, &Write::version)->second;
    }

    int peak_staleness() const {
        int peak = 0;
        for (std::size_t to = 0; to < kMembers; ++to) {
            for (std::size_t owner = 0; owner < kMembers; ++owner) {
                const Record* held = members_[to]->find(id_of(owner));
                const Version version = held ? held->version : Version{};
                const auto& writes = written_[owner];
                const auto lacking = std::ranges::upper_bound(writes, version, {}, &Write::version);
                if (lacking != writes.end()) peak = std::max(peak, second_ - lacking->second + 1);
            }
        }
        return peak;
    }

    std::size_t stale_items() const {
        std::size_t count = 0;
        for (std::size_t owner = 0; owner < kMembers; ++owner) {
            const Record* own = members_[owner]->find(id_of(owner));
            for (std::size_t to = 0; to < kMembers; ++to) {
                const Record* held = members_[to]->find(id_of(owner));
                const Version version = held ? held->version : Version{};
                for (const auto& [key, item] : own->items) count += item.version > version;
            }
        }
        return count / kMembers;
    }

    struct Write {
        Version version;
        int second = 0;
    };

    Policy policy_;
    Random random_;
    std::vector<std::unique_ptr<Records>> members_;
    std::vector<std::vector<Write>> written_;  ///< By owner, in the order of versions.
    std::uint64_t writes_ = 0;
    int second_ = 0;
    Outcome outcome_;
};

// We do not reproduce the ages of the paper (depth 25 s, oldest first 44 s): sending the oldest
// items first gives the youngest worst copy here. But it pays with more stale items than any other,
// and takes twice as long as ours to come to rest.
TEST(RecordsPaper, depth_first_leaves_less_stale_under_overload_than_the_other_orders) {
    const Outcome depth = Experiment(Policy::depth, 1).run();
    const Outcome breadth = Experiment(Policy::breadth, 1).run();
    const Outcome oldest = Experiment(Policy::oldest, 1).run();
    const auto tell = [](std::string_view name, const Outcome& outcome) {
        fmt::print("{}: {} stale items, the oldest {} s, at rest after {} s\n", name,
                   outcome.peak_stale, outcome.peak_staleness, outcome.converged_after);
    };
    tell("depth", depth);
    tell("breadth", breadth);
    tell("oldest", oldest);
    EXPECT_LT(depth.peak_stale, breadth.peak_stale);
    EXPECT_LT(depth.peak_stale, oldest.peak_stale);
    EXPECT_LT(depth.peak_staleness, breadth.peak_staleness);
    EXPECT_LE(depth.converged_after, 6);
    EXPECT_LE(depth.converged_after, oldest.converged_after);
    EXPECT_LE(depth.converged_after, breadth.converged_after);
    // It was an overload.
    EXPECT_GE(depth.peak_staleness, 20);
}

}  // namespace
}  // namespace grapevine::protocol::testing_records::records_paper_heavy_test
