#pragma once

#include <vector>

#include "protocol/membership/membership.hpp"
#include "protocol/packer.hpp"
#include "protocol/records/records.hpp"
#include "protocol/testing.hpp"

namespace grapevine::protocol::testing {

/// What the parts of a node need around them, in member 1, which knows member 2.
struct NodeParts {
    static constexpr MemberId kSelf{1};
    static constexpr MemberId kPeer{2};

    ProtocolConfig config = profile_config(Profile::lan);
    Membership membership{record_of(kSelf, 1), config};
    Records records{kSelf, {}, config};
    Coordinates coordinates{kSelf, 1};
    Rumors rumors{config, membership,
                  [this](const RumorKey& key) { return membership.item_for(key.subject); }, 1};
    Packer packer{coordinates, rumors};

    NodeParts() { membership.handle_record({}, kNobody, record_of(kPeer, 1)); }

    std::vector<Packer::Send> flush() {
        std::vector<Packer::Send> sent;
        packer.flush({}, [&](Packer::Send&& send) { sent.push_back(std::move(send)); });
        return sent;
    }
};

}  // namespace grapevine::protocol::testing
