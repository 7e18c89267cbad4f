#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "base/random.hpp"

namespace grapevine::client {

/// The text of a version 4 UUID (RFC 9562, section 5.4), lower case with dashes, 36 characters: the
/// usual form of envelope ids in the old protocol. Version and variant replace six of the 128 bits.
std::string uuid_text(std::array<std::uint8_t, 16> bits);

/// The same for random bits.
std::string uuid_text(Random& random);

}  // namespace grapevine::client
