#include "overlay/peers/record_cache.hpp"

#include <memory>
#include <utility>

#include "crypto/identity.hpp"

namespace grapevine::overlay {
namespace {

Result<wire::SharedRecord> decode_and_verify(ByteView bytes) {
    const auto parts = GV_TRY(wire::native::split_record(bytes));
    wire::MemberRecord record = GV_TRY(wire::native::decode_record(bytes));
    if (crypto::member_id_of(record.public_key) != record.member) {
        return std::unexpected(Error{Error::Code::malformed, "record.member"});
    }
    if (!crypto::verify(record.public_key, parts.signed_part, parts.signature)) {
        return std::unexpected(Error{Error::Code::unauthenticated, "record.signature"});
    }
    return std::make_shared<const wire::MemberRecord>(std::move(record));
}

}  // namespace

Result<wire::SharedRecord> RecordCache::intern(ByteView encoded_record) {
    std::string key(as_text(encoded_record));
    if (const wire::SharedRecord* known = records_.find(key)) return *known;
    ++verification_count_;
    auto record = decode_and_verify(encoded_record);
    if (!record) {
        ++refused_count_;
        return record;
    }
    return records_.put(std::move(key), *std::move(record));
}

}  // namespace grapevine::overlay
