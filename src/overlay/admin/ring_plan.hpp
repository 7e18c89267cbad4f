#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "crypto/key_ring.hpp"

namespace grapevine::overlay {

/// The content of a rotation notice: the ring that every member must have. It is self-contained, so
/// a member that missed earlier stages does not need them.
struct RingPlan {
    enum class Stage : std::uint8_t {
        install = 1,  ///< All members hold the new key; none seals with it.
        use = 2,      ///< All members seal with it; the old keys still open.
        remove = 3,   ///< The old keys are removed.
    };
    Stage stage = Stage::install;
    KeyId target;                          ///< The new key.
    std::vector<crypto::OverlayKey> keys;  ///< The first seals.

    friend bool operator==(const RingPlan&, const RingPlan&) = default;
};

/// "install", "use", "remove".
std::string_view to_string(RingPlan::Stage stage);

/// The first stage of a rotation from `ring`, whose first key seals, to a new key.
RingPlan first_plan(std::vector<crypto::OverlayKey> ring, crypto::OverlayKey fresh);
/// The stage after that of `plan`, which is not the last.
RingPlan next_plan(const RingPlan& plan);

/// The body of a notice: FORMAT.md, section 7.2. The plan must be valid.
Bytes encode_ring_plan(const RingPlan& plan);
/// Truncated, malformed, over_limit, or unsupported for a form that we do not know.
Result<RingPlan> decode_ring_plan(ByteView body);

/// The progress of a member in a rotation, as it reports in its record of keys.
struct KeyState {
    std::uint64_t epoch = 0;
    std::uint64_t digest = 0;  ///< Of the plan: distinguishes two plans of one epoch.
    KeyId uses;
    std::vector<KeyId> holds;

    friend bool operator==(const KeyState&, const KeyState&) = default;
};

std::uint64_t digest_of_plan(ByteView body);
/// Identifies a secret without revealing it.
std::uint64_t fingerprint_of(const crypto::OverlayKey& key);

std::string to_text(const KeyState& state);
/// The text comes from another member. Errors: malformed for invalid text, over_limit for too many
/// keys.
Result<KeyState> parse_key_state(std::string_view text);

}  // namespace grapevine::overlay
