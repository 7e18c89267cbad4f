#include "sim/job_store.hpp"

#include <algorithm>
#include <utility>

#include "base/size.hpp"
#include "sim/dice.hpp"

namespace grapevine::sim {
namespace {

constexpr const char* kJobBucket = "jobs";
/// The flush of a fast disk.
constexpr Duration kJobStoreDelay = std::chrono::microseconds(200);

}  // namespace

protocol::JobImage JobStore::load(const Disk& disk) {
    protocol::JobImage image;
    for (const protocol::StoreRow& row : read(disk, {"", "~"})) image.add(row);
    return image;
}

std::vector<protocol::StoreRow> JobStore::read(const Disk& disk, const protocol::KeyRange& keys) {
    std::vector<protocol::StoreRow> rows;
    for (storage::Entry& row : disk.read(kJobBucket, keys.first, keys.last))
        rows.push_back({std::move(row.key), std::move(row.value)});
    return rows;
}

void JobStore::perform(Request request) {
    requests_.push_back(std::move(request));
    if (requests_.size() == 1) begin_next();
}

void JobStore::begin_next() {
    const Duration delay = between(world_.random(), {}, world_.disk_faults(host_).delay_max);
    world_.at(world_.now() + kJobStoreDelay + delay, lifetime_.guard([this] { finish(); }));
}

void JobStore::finish() {
    const Request request = std::move(requests_.front());
    requests_.pop_front();
    if (!requests_.empty()) begin_next();
    if (const auto* const wanted = std::get_if<protocol::ReadJobs>(&request)) {
        const std::vector<protocol::StoreRow> rows = read(world_.disk(host_), wanted->keys);
        world_.command(host_, "jobs read", [&](overlay::Overlay& overlay, Instant now) {
            overlay.node(now)->groups(now)->loaded(now, *wanted, rows);
            return true;
        });
        return;
    }
    const auto& commit = std::get<protocol::CommitJobs>(request);
    Outcome<protocol::DiskSpace> outcome =
        refuse(Refusal::Code::unavailable, "the disk is full", "free some space");
    if (!world_.disk_faults(host_).is_full || commit.is_empty()) {
        write(commit);
        outcome = space();
    }
    world_.command(host_, "jobs committed", [&](overlay::Overlay& overlay, Instant now) {
        overlay.node(now)->groups(now)->committed(now, outcome);
        return true;
    });
}

void JobStore::write(const protocol::CommitJobs& commit) {
    Disk& disk = world_.disk(host_);
    for (const protocol::KeyRange& keys : commit.erased) {
        for (storage::Entry& row : disk.read(kJobBucket, keys.first, keys.last))
            disk.write_through({kJobBucket, std::move(row.key), std::nullopt});
    }
    for (const protocol::StoreRow& row : commit.written)
        disk.write_through({kJobBucket, row.key, row.value});
}

protocol::DiskSpace JobStore::space() const {
    const std::uint64_t size = world_.disk_faults(host_).size_bytes;
    if (size == UINT64_MAX) return {};
    std::uint64_t used = 0;
    for (const storage::Entry& row : world_.disk(host_).read(kJobBucket)) used += row.value.size();
    return {size - std::min(size, used), size};
}

void JobStore::crash(Crash crash) {
    auto* const commit =
        requests_.empty() ? nullptr : std::get_if<protocol::CommitJobs>(&requests_.front());
    Random& random = world_.random();
    if (commit == nullptr || world_.disk_faults(host_).is_full || random.chance(0.5)) return;
    if (random.chance(0.3)) commit->written.clear();  // The erasures come first.
    if (crash == Crash::torn) {
        // A log keeps the old value of a row, so only new rows can be torn.
        std::erase_if(commit->written, [&](const protocol::StoreRow& row) {
            return random.chance(0.3) ||
                   !world_.disk(host_).read(kJobBucket, row.key, row.key).empty();
        });
        if (!commit->written.empty()) {
            Bytes& torn = commit->written.back().value;
            torn.resize(to_size(random.below(torn.size())));
        }
    }
    write(*commit);
}

}  // namespace grapevine::sim
