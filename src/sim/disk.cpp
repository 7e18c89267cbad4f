#include "sim/disk.hpp"

#include <cstdint>
#include <utility>

#include "base/size.hpp"

namespace grapevine::sim {

void Disk::write(Image& image, const storage::Write& write) {
    if (write.value) {
        image[write.bucket][write.key] = *write.value;
    } else if (write.key.empty()) {
        image.erase(write.bucket);
    } else {
        image[write.bucket].erase(write.key);
    }
}

void Disk::apply(const storage::Batch& batch) {
    for (const storage::Write& each : batch.writes) write(current_, each);
    pending_.push_back(batch);
    if (batch.durability == storage::Durability::lazy) return;
    for (const storage::Batch& earlier : pending_) {
        for (const storage::Write& each : earlier.writes) write(durable_, each);
    }
    pending_.clear();
}

std::vector<storage::Entry> Disk::read(const std::string& bucket) const {
    std::vector<storage::Entry> entries;
    const auto found = current_.find(bucket);
    if (found == current_.end()) return entries;
    entries.reserve(found->second.size());
    for (const auto& [key, value] : found->second) entries.push_back({key, value});
    return entries;
}

std::vector<storage::Entry> Disk::read(const std::string& bucket, const std::string& first,
                                       const std::string& last) const {
    std::vector<storage::Entry> entries;
    const auto found = current_.find(bucket);
    if (found == current_.end()) return entries;
    for (auto row = found->second.lower_bound(first);
         row != found->second.end() && row->first <= last; ++row)
        entries.push_back({row->first, row->second});
    return entries;
}

void Disk::write_through(const storage::Write& change) {
    write(current_, change);
    write(durable_, change);
}

void Disk::crash(Crash crash, Random& random) {
    if (crash == Crash::process) return;
    if (crash == Crash::disk_lost) return restore({});
    const bool is_torn = crash == Crash::torn && !pending_.empty();
    const std::uint64_t survivors = random.below(pending_.size() + (is_torn ? 0 : 1));
    for (std::uint64_t i = 0; i < survivors; ++i) {
        for (const storage::Write& each : pending_[to_size(i)].writes) write(durable_, each);
    }
    if (is_torn) write_part(pending_[to_size(survivors)], random);
    pending_.clear();
    current_ = durable_;
}

/// Some of its writes, the last of them with a damaged value.
void Disk::write_part(const storage::Batch& batch, Random& random) {
    const std::uint64_t written = batch.writes.empty() ? 0 : 1 + random.below(batch.writes.size());
    for (std::uint64_t i = 0; i < written; ++i) {
        storage::Write each = batch.writes[to_size(i)];
        if (i + 1 == written && each.value && !each.value->empty()) {
            if (random.chance(0.5)) {
                each.value->resize(random.below(each.value->size()));
            } else {
                const std::uint64_t bit = random.below(each.value->size() * 8);
                (*each.value)[to_size(bit / 8)] ^= static_cast<std::uint8_t>(1U << (bit % 8));
            }
        }
        write(durable_, each);
    }
}

void Disk::restore(Image image) {
    durable_ = image;
    current_ = std::move(image);
    pending_.clear();
}

}  // namespace grapevine::sim
