#include "api/consul/key_indexes.hpp"

#include <algorithm>

#include "api/consul/limits.hpp"

namespace grapevine::api::consul {

KeyIndexes::KeyIndexes(WallTime started)
    : last_(static_cast<std::uint64_t>(std::max<std::int64_t>(started.unix_ms, 1)) * 1000),
      of_others_(last_) {}

bool KeyIndexes::change(const std::string& key) {
    changed_[key] = last_ += 2;
    if (changed_.size() <= kConsulChangedKeysMax) return true;
    change_all();
    return false;
}

void KeyIndexes::change_all() {
    changed_.clear();
    of_others_ = last_ += 2;
}

std::uint64_t KeyIndexes::of_key(const std::string& key) const {
    const auto found = changed_.find(key);
    return found == changed_.end() ? of_others_ : found->second;
}

std::uint64_t KeyIndexes::of_prefix(const std::string& prefix) const {
    if (prefix.empty()) return last_;
    std::uint64_t index = of_others_;
    for (auto each = changed_.lower_bound(prefix);
         each != changed_.end() && each->first.starts_with(prefix); ++each) {
        index = std::max(index, each->second);
    }
    return index;
}

}  // namespace grapevine::api::consul
