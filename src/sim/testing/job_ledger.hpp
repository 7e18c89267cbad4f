#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/world.hpp"

namespace grapevine::sim {

/// Knows which jobs their publishers were told to be accepted, and reads the disks to see which of
/// them are stored. It does not believe any daemon about that.
class JobLedger {
public:
    using JobNumber = std::uint64_t;
    /// A job in the group with this name.
    using Entry = std::pair<std::string, JobNumber>;

    explicit JobLedger(World& world) : world_(world) {}

    /// The first bytes of a payload are the number of its job.
    [[nodiscard]] static JobNumber number_in(ByteView payload);

    /// The publisher now waits for the groups that its daemon knows.
    void published(HostIndex host, JobNumber job, const protocol::EventKey& event);
    /// The publishers of all running hosts get their responses, if these are due.
    void collect();
    /// The daemon ends. Returns the jobs whose publishers have had no response.
    std::vector<JobNumber> abandon(HostIndex host);

    [[nodiscard]] bool is_waiting(HostIndex host) const;
    [[nodiscard]] const std::set<Entry>& accepted() const { return accepted_; }
    /// The jobs on the disks of all hosts but this one.
    [[nodiscard]] std::set<Entry> stored(HostIndex except = kNoHost) const;

private:
    struct Waiting {
        JobNumber job = 0;
        protocol::EventKey event;
        std::vector<std::string> groups{};
    };

    World& world_;
    std::map<HostIndex, std::vector<Waiting>> waiting_;
    std::set<Entry> accepted_;
    std::map<wire::GroupId, std::string> names_;
};

}  // namespace grapevine::sim
