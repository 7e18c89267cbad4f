#pragma once

#include <cstdint>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "wire/messages.hpp"

// What two daemons with one identity tell each other. Specification: FORMAT.md, section 4.6.
namespace grapevine::wire::native {

struct Greeting {
    enum class Verdict : std::uint8_t { none = 0, sender_keeps = 1, receiver_keeps = 2 };

    std::uint64_t nonce = 0;   ///< To be echoed.
    std::uint64_t echo = 0;    ///< The receiver's nonce; 0 if the sender has none.
    std::uint64_t age_ms = 0;  ///< Since the start of the sender's life.
    Incarnation incarnation;
    Verdict verdict = Verdict::none;
    Signature signature{};

    friend bool operator==(const Greeting&, const Greeting&) = default;
};

Bytes encode_greeting(const Greeting& greeting);
/// What the signature covers.
Bytes encode_greeting_signed_part(const Greeting& greeting, Boot sender, Boot receiver);
/// Errors: truncated; malformed for a rest; unsupported for an unknown verdict.
Result<Greeting> decode_greeting(ByteView body);

}  // namespace grapevine::wire::native
