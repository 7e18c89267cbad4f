#include "wire/native/extensions.hpp"

#include <gtest/gtest.h>

#include "wire/limits.hpp"

namespace grapevine::wire::native::extensions_test {
namespace {

BootKeyBytes some_key() {
    BootKeyBytes key{};
    key.fill(0x5a);
    return key;
}

MemberRecord with(Bytes extensions) {
    MemberRecord record;
    record.extensions = std::move(extensions);
    return record;
}

Bytes joined(Bytes first, const Bytes& second) {
    first.insert(first.end(), second.begin(), second.end());
    return first;
}

TEST(Extensions, a_boot_key_is_found_before_and_behind_what_is_not_known) {
    const Bytes key = encode_boot_key(some_key());
    EXPECT_EQ(key.size(), 34U);
    EXPECT_LE(key.size(), kRecordExtensionBytesMax);
    EXPECT_EQ(boot_key_of(with(key)), some_key());
    EXPECT_EQ(boot_key_of(with(joined({9, 2, 1, 1}, key))), some_key());
    EXPECT_EQ(boot_key_of(with(joined(key, {9, 2, 1, 1}))), some_key());
}

TEST(Extensions, a_lasting_absence_fits_beside_all_other_items) {
    Bytes all = encode_boot_key({});
    append_operators_mark(all, 1);
    append_settings_mark(all, 2);
    append_absence(all, Absence::brief);
    EXPECT_EQ(absence_of(with(all)), Absence::brief);
    append_absence(all, Absence::lasting);
    EXPECT_EQ(absence_of(with(all)), Absence::lasting);
    EXPECT_LE(all.size(), kRecordExtensionBytesMax);
}

TEST(Extensions, what_cannot_be_read_announces_nothing) {
    const Bytes key = encode_boot_key(some_key());
    EXPECT_FALSE(boot_key_of(with({})));
    for (std::size_t size = 0; size < key.size(); ++size) {
        EXPECT_FALSE(boot_key_of(with(Bytes(key.begin(), key.begin() + static_cast<long>(size)))));
    }
    EXPECT_FALSE(boot_key_of(with(joined({9, 200}, key))));
    EXPECT_FALSE(boot_key_of(with({1, 3, 7, 7, 7}))) << "a key has 32 bytes";
    EXPECT_FALSE(boot_key_of(with({0xee, 0x01}))) << "of the golden record";
}

}  // namespace
}  // namespace grapevine::wire::native::extensions_test
