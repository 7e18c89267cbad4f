#pragma once

#include <set>

#include "service/host_record.hpp"

namespace grapevine::service {

/// What the disk has of the hosts of a catalogue, and which of them must be written again.
class SavedHosts {
public:
    explicit SavedHosts(const std::map<MemberId, StoredHost>& stored);

    /// How an instance stood before the daemon started. Null after `forget_standings`.
    [[nodiscard]] const Standing* standing_of(MemberId host, std::uint32_t number) const;
    void forget_standings() { standings_.clear(); }

    void note_change(MemberId host) { unsaved_.insert(host); }
    [[nodiscard]] bool has_unsaved() const { return !unsaved_.empty(); }
    /// See Catalogue::take_unsaved.
    [[nodiscard]] std::map<MemberId, std::optional<StoredHost>> take_unsaved(
        const HostRecords& hosts, std::size_t hosts_max);

private:
    std::map<std::pair<MemberId, std::uint32_t>, Standing> standings_;
    std::set<MemberId> saved_;
    std::set<MemberId> unsaved_;
};

}  // namespace grapevine::service
