#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "service/publication.hpp"

namespace grapevine::service {

/// The living hosts by the services that are read there. During an outage each service asks for
/// its readers several times a second, which must not take a pass over all hosts.
class ReadingHosts {
public:
    struct Turn {
        std::int64_t place = 0;  ///< Of this host, from 0.
        std::int64_t count = 1;
    };

    /// `marks`: see PublishedStatuses::reads. None for a host that is not there.
    void set(MemberId host, const std::vector<std::uint32_t>& marks) {
        const auto known = marks_.find(host);
        if (known == marks_.end() ? marks.empty() : known->second == marks) return;
        for (const std::uint32_t mark : distinct(std::exchange(marks_[host], marks))) {
            std::vector<MemberId>& hosts = by_mark_.at(mark);
            hosts.erase(std::ranges::lower_bound(hosts, host));
            if (hosts.empty()) by_mark_.erase(mark);
        }
        for (const std::uint32_t mark : distinct(marks)) {
            std::vector<MemberId>& hosts = by_mark_[mark];
            hosts.insert(std::ranges::lower_bound(hosts, host), host);
        }
        if (marks.empty()) marks_.erase(host);
    }

    /// Among the hosts that read this service, and `self`.
    [[nodiscard]] Turn turn_of(MemberId self, std::string_view name) const {
        Turn turn;
        add_hosts(read_mark(name), self, turn);
        if (read_mark(name) != read_mark("*")) add_hosts(read_mark("*"), self, turn);
        return turn;
    }

private:
    /// A host that reads all services counts once.
    [[nodiscard]] static std::vector<std::uint32_t> distinct(std::vector<std::uint32_t> marks) {
        if (std::ranges::count(marks, read_mark("*")) > 0) return {read_mark("*")};
        std::ranges::sort(marks);
        marks.erase(std::ranges::unique(marks).begin(), marks.end());
        return marks;
    }
    void add_hosts(std::uint32_t mark, MemberId self, Turn& turn) const {
        const auto found = by_mark_.find(mark);
        if (found == by_mark_.end()) return;
        const std::vector<MemberId>& hosts = found->second;
        const auto own = std::ranges::equal_range(hosts, self);
        turn.place += own.begin() - hosts.begin();
        turn.count += std::ssize(hosts) - std::ssize(own);
    }

    std::map<MemberId, std::vector<std::uint32_t>> marks_;
    std::map<std::uint32_t, std::vector<MemberId>> by_mark_;  ///< Each is sorted.
};

}  // namespace grapevine::service
