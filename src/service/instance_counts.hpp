#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace grapevine::service {

/// Some instances of one service and their tags, so that a list of all services needs to read no
/// instance.
class InstanceCounts {
public:
    void add(const std::vector<std::string>& tags) {
        ++instances_;
        for (const std::string& tag : tags) {
            const auto found = find(tag);
            ++(found == tags_.end() ? tags_.emplace_back(tag, 0) : *found).second;
        }
    }
    /// With the tags with which it was added.
    void remove(const std::vector<std::string>& tags) {
        --instances_;
        for (const std::string& tag : tags) {
            const auto found = find(tag);
            if (--found->second == 0) tags_.erase(found);
        }
    }

    [[nodiscard]] std::uint64_t instances() const { return instances_; }
    /// Each once, in the order in which they came.
    [[nodiscard]] std::vector<std::string> tags() const {
        std::vector<std::string> all;
        all.reserve(tags_.size());
        for (const auto& [tag, count] : tags_) all.push_back(tag);
        return all;
    }

private:
    using Tag = std::pair<std::string, std::uint64_t>;

    [[nodiscard]] std::vector<Tag>::iterator find(const std::string& tag) {
        return std::ranges::find(tags_, tag, &Tag::first);
    }

    std::uint64_t instances_ = 0;
    std::vector<Tag> tags_;
};

}  // namespace grapevine::service
