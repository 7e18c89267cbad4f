#pragma once

#include <cassert>
#include <sodium.h>

namespace grapevine::crypto {

/// Call it before any function of libsodium.
inline void use_sodium() {
    static const bool kIsReady = sodium_init() >= 0;
    assert(kIsReady);
}

}  // namespace grapevine::crypto
