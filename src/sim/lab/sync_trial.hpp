#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "protocol/ranges/range_sync.hpp"
#include "protocol/ranges/range_tree.hpp"
#include "sim/lab/linked_trial.hpp"

namespace grapevine::sim::lab {

/// Entries in flight to a member that lacks them.
using SyncEntries = std::vector<protocol::RangeTree::Item>;
using SyncLoad = std::variant<wire::StateRanges, wire::StateWant, SyncEntries>;

/// Members that have nearly the same entries and find the differences by comparing fingerprints of
/// ranges: protocol::RangeExchange and protocol::answer. Each member starts one exchange per
/// interval with a random partner. It requests the entries that it lacks, and sends those that the
/// partner lacks. There are no rumors, so an entry spreads only in this way.
///
/// A question without an answer is repeated after a quarter of the interval. An exchange that is
/// not finished at the next interval ends; the next one continues its work. The run has ended when
/// no running member lacks an entry.
class SyncTrial final : public LinkedTrial<SyncLoad> {
public:
    explicit SyncTrial(const Settings& settings);

    [[nodiscard]] bool has_ended() const override { return different_ == 0; }
    [[nodiscard]] std::vector<Point> points(Moment now) const override;
    [[nodiscard]] std::vector<Point> summary() const override;

protected:
    void added(HostIndex member) override;
    void born(HostIndex member) override;
    void killed(HostIndex member) override;
    void wake(HostIndex member) override;
    void arrive(HostIndex from, HostIndex to, SyncLoad& load) override;

private:
    struct Member {
        protocol::RangeTree tree;
        std::optional<protocol::RangeExchange> exchange;
        HostIndex partner = kNoHost;
        std::uint32_t exchanges = 0;
        Moment next_exchange{};
        std::uint64_t lacking = 0;
    };
    [[nodiscard]] protocol::RangeTree::Item draw_entry();
    void hold(HostIndex member, const protocol::RangeTree::Item& entry);
    void ask_on(HostIndex member);
    void give(HostIndex from, HostIndex to, const SyncEntries& entries);
    void answer(HostIndex from, HostIndex to, const wire::StateRanges& request);
    void show(HostIndex member);

    std::vector<Member> members_;
    /// All entries that ever existed; the handle of an entry is its index.
    std::vector<protocol::RangeTree::Item> entries_;
    std::size_t common_ = 0;  ///< Of these, the entries that all members start with.
    std::uint64_t different_ = 0;
    std::uint64_t copies_ = 0;
    std::uint64_t needless_ = 0;
};

}  // namespace grapevine::sim::lab
