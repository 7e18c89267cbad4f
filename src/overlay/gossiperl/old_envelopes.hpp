#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "crypto/gossiperl/cipher.hpp"
#include "wire/gossiperl/messages.hpp"

namespace grapevine::overlay {

/// Seals and opens datagrams of the old protocol. Combines its cipher and its codec, generates IVs
/// (unpredictable, and never used twice), and counts each kind of refusal.
///
/// A datagram that opens proves nothing about its sender: see crypto/gossiperl/cipher.hpp.
class OldEnvelopes {
public:
    /// Random, and new at every start: all IVs come from it.
    using Secret = std::array<std::uint8_t, 32>;

    struct Counters {
        std::uint64_t datagrams_received = 0;
        std::uint64_t bytes_received = 0;
        std::uint64_t datagrams_sent = 0;
        std::uint64_t bytes_sent = 0;
        std::uint64_t dropped_size = 0;  ///< An impossible length.
        std::uint64_t dropped_undecodable =
            0;                       ///< Another key, or no message; this cannot be distinguished.
        std::uint64_t oversize = 0;  ///< Our letters that do not fit a datagram.
    };

    OldEnvelopes(std::string_view symmetric_key, const Secret& secret);

    /// The letter in a datagram. An error is counted and changes nothing else.
    Result<wire::gossiperl::Letter> open(ByteView datagram);

    /// The datagram of a letter. It is longer than `kOldDatagramBytesMax` if the letter is too long
    /// for UDP: counted as `oversize` and not as sent, and the sender must check that.
    [[nodiscard]] Bytes seal(const wire::gossiperl::Letter& letter);

    /// Opens and seals with this key from now on. The old protocol cannot use two keys at once.
    void set_key(std::string_view symmetric_key) {
        cipher_ = crypto::gossiperl::Cipher(symmetric_key);
    }

    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    crypto::gossiperl::Cipher::Iv next_iv();

    crypto::gossiperl::Cipher cipher_;
    Secret secret_;
    std::uint64_t sealed_ = 0;
    Counters counters_;
};

}  // namespace grapevine::overlay
