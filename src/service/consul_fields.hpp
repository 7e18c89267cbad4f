#pragma once

#include "base/fields.hpp"
#include "control/consul/given.hpp"
#include "control/limits.hpp"

// The encoding of what clients of Consul give, where it is the same in the map and on the disk.
namespace grapevine::service {

/// All but the tags.
void given_fields(auto& coder, Of<control::ConsulService> auto& given) {
    coder.varint("consul.warning_weight", given.warning_weight);
    coder.flag("consul.tag_override", given.is_tag_override_enabled);
    coder.list("consul.addresses", given.addresses, kServiceTagsMax, [&](auto& tagged) {
        coder.sized("consul.address_name", tagged.name, kServiceTextBytesMax);
        coder.sized("consul.address", tagged.address, kServiceValueBytesMax);
        coder.varint("consul.port", tagged.port);
    });
    coder.sized("consul.socket_path", given.socket_path, kServiceValueBytesMax);
    coder.sized("consul.region", given.region, kServiceTextBytesMax);
    coder.sized("consul.zone", given.zone, kServiceTextBytesMax);
}

/// Without its result.
void listed_fields(auto& coder, Of<control::ListedCheck> auto& check) {
    for (auto* text : {&check.id, &check.title, &check.type})
        coder.sized("check.name", *text, kCheckNameBytesMax);
    coder.sized("check.notes", check.notes, kCheckNotesBytesMax);
    coder.varint("check.interval", check.interval_ms);
    coder.varint("check.timeout", check.timeout_ms);
}

}  // namespace grapevine::service
