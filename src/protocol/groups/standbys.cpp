#include "protocol/groups/standbys.hpp"

#include <algorithm>

#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {

void Standbys::read_members() const {
    lasting_.clear();
    ephemeral_.clear();
    all_store_jobs_ = true;
    membership_.for_each([&](const Member& member) {
        if (!member.is_present()) return;
        if (member.record->protocol_max < wire::kStoredJobsProtocol) {
            all_store_jobs_ = false;
            return;
        }
        const std::string* const disk = records_.value(member.record->member, kDiskKey);
        if (disk == nullptr) {
            lasting_.push_back(member.record->member);
        } else if (*disk == kEphemeral) {
            ephemeral_.push_back(member.record->member);
        }
    });
    is_valid_ = true;
}

void Standbys::walk(MemberId from, const auto& visit) const {
    if (!is_valid_) read_members();
    for (const std::vector<MemberId>* const ring : {&lasting_, &ephemeral_}) {
        auto next = std::ranges::lower_bound(*ring, from);
        for (std::size_t count = 0; count < ring->size(); ++count, ++next) {
            if (next == ring->end()) next = ring->begin();
            if (!visit(*next)) return;
        }
    }
}

std::vector<MemberId> Standbys::of(MemberId publisher) const {
    std::vector<MemberId> chosen;
    walk(publisher, [&](MemberId member) {
        chosen.push_back(member);
        return chosen.size() < 2;
    });
    return chosen;
}

MemberId Standbys::first_alive() const {
    MemberId found = kNobody;
    walk(membership_.self(), [&](MemberId member) {
        if (membership_.is_peer(member) && membership_.find(member)->status == wire::Status::alive)
            found = member;
        return found == kNobody;
    });
    return found;
}

bool Standbys::all_store_jobs() const {
    if (!is_valid_) read_members();
    return all_store_jobs_;
}

bool Standbys::stores_jobs(MemberId member) const {
    return membership_.is_peer(member) &&
           membership_.find(member)->record->protocol_max >= wire::kStoredJobsProtocol;
}

}  // namespace grapevine::protocol
