#include "sim/testing/job_ledger.hpp"

#include <utility>

#include "base/reader.hpp"
#include "sim/job_store.hpp"

namespace grapevine::sim {

JobLedger::JobNumber JobLedger::number_in(ByteView payload) {
    return Reader(payload).integer<std::uint64_t>("job").value();
}

void JobLedger::published(HostIndex host, JobNumber job, const protocol::EventKey& event) {
    Waiting& waiting = waiting_[host].emplace_back(Waiting{job, event});
    for (const auto& [id, group] : world_.overlay(host).node().groups().all()) {
        if (group->limit().obstacle(world_.clock(host))) continue;
        waiting.groups.push_back(names_[id] = group->terms().name);
    }
}

void JobLedger::collect() {
    for (auto& [host, jobs] : waiting_) {
        std::erase_if(jobs, [&](const Waiting& waiting) {
            if (!world_.overlay(host).node().groups().has_accepted(waiting.event)) return false;
            for (const std::string& group : waiting.groups) accepted_.emplace(group, waiting.job);
            return true;
        });
    }
}

std::vector<JobLedger::JobNumber> JobLedger::abandon(HostIndex host) {
    collect();
    std::vector<JobNumber> jobs;
    for (const Waiting& waiting : std::exchange(waiting_[host], {})) jobs.push_back(waiting.job);
    return jobs;
}

bool JobLedger::is_waiting(HostIndex host) const {
    return waiting_.contains(host) && !waiting_.at(host).empty();
}

std::set<JobLedger::Entry> JobLedger::stored(HostIndex except) const {
    std::set<Entry> all;
    for (HostIndex host = 0; host < world_.size(); ++host) {
        if (host == except) continue;
        for (const auto& [id, name] : names_) {
            for (const protocol::StoreRow& row :
                 JobStore::read(world_.disk(host), protocol::keys_of(id))) {
                const protocol::StoredRun run = run_in(row).value_or(protocol::StoredRun());
                for (const auto& job : run.jobs) all.emplace(name, number_in(job.event.payload));
            }
        }
    }
    return all;
}

}  // namespace grapevine::sim
