#include "client/packed_change.hpp"

#include <cassert>
#include <memory>
#include <utility>

#include "base/fields.hpp"

namespace grapevine::client {
namespace {

/// For errors, which bytes that we packed ourselves cannot have.
constexpr std::string_view kField = "change";

void instance_fields(auto& coder, Of<control::ServiceInstance> auto& instance) {
    // A new member of ServiceInstance does not compile until it is listed here.
    auto& [id, name, address, port, tags, metadata, weight, status, status_age_ms, is_available,
           reason, is_unwatched, host_id, host, host_status, labels, is_own, rtt_us,
           has_own_address, policy, is_external] = instance;
    const auto text = [&](auto& value) { coder.sized(kField, value, kNoCountMax); };
    for (auto* each : {&name, &id, &address, &reason, &host_id, &host, &policy}) text(*each);
    coder.fixed(kField, status);
    bool is_known = host_status.has_value();
    auto known_status = host_status.value_or(control::MemberStatus::alive);
    coder.flag(kField, is_known);
    coder.fixed(kField, known_status);
    if (is_known) coder.store(host_status, known_status);
    coder.long_list(kField, tags, kNoCountMax, text);
    for (auto* each : {&metadata, &labels}) {
        coder.long_list(kField, *each, kNoCountMax, [&](auto& entry) {
            text(entry.first);
            text(entry.second);
        });
    }
    coder.varint(kField, port);
    coder.varint(kField, weight);
    coder.varint(kField, status_age_ms);
    for (auto* each : {&is_available, &is_unwatched, &is_own, &has_own_address, &is_external})
        coder.flag(kField, *each);
    assert(!rtt_us);  // Only answers with `near` have it.
}

void item_fields(auto& coder, Of<control::LogItem> auto& item, auto& instance) {
    instance_fields(coder, instance);
    coder.sized(kField, std::get<control::LogItem::Service>(item.what).kind, kNoCountMax);
    coder.varint(kField, item.offset);
    coder.varint(kField, item.seen_at.unix_ms);
}

}  // namespace

Bytes pack_change(const control::LogItem& item) {
    Bytes packed;
    FieldWriter writer{Writer(packed)};
    item_fields(writer, item, *std::get<control::LogItem::Service>(item.what).instance);
    packed.shrink_to_fit();
    return packed;
}

control::LogItem unpack_change(ByteView packed) {
    const auto instance = std::make_shared<control::ServiceInstance>();
    control::LogItem item{0, {}, control::LogItem::Service{"", instance}};
    FieldReader reader(packed);
    item_fields(reader, item, *instance);
    assert(reader.finish(kField));
    return item;
}

std::string_view service_of(ByteView packed) {
    return as_text(FieldReader(packed).sized_view(kField, kNoCountMax));
}

}  // namespace grapevine::client
