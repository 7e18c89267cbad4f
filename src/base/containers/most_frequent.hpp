#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <type_traits>
#include <utility>
#include <vector>

namespace grapevine {

/// Shortens `items` to `size_max`. The source with the most items loses its last one, again and
/// again, so that it cannot displace the others. Keeps the order.
template <typename Item, typename SourceOf>
void trim_most_frequent(std::vector<Item>& items, std::size_t size_max, SourceOf source_of) {
    if (items.size() <= size_max) return;
    std::map<std::decay_t<std::invoke_result_t<SourceOf, const Item&>>, std::size_t> counts;
    // For each item: how many of its source stand before it, and its index.
    std::vector<std::pair<std::size_t, std::size_t>> ranks;
    ranks.reserve(items.size());
    for (const Item& item : items)
        ranks.emplace_back(counts[std::invoke(source_of, item)]++, ranks.size());
    std::ranges::sort(ranks);
    ranks.resize(size_max);
    std::ranges::sort(ranks, {}, [](const auto& rank) { return rank.second; });
    std::vector<Item> kept;
    kept.reserve(size_max);
    for (const auto& [rank, index] : ranks) kept.push_back(std::move(items[index]));
    items = std::move(kept);
}

}  // namespace grapevine
