#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/auth/write_limits.hpp"
#include "api/limits.hpp"
#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/time.hpp"

namespace grapevine::api {

/// What a token may do. `admin` implies the other two; `publish` does not imply `read`.
enum class Scope : std::uint8_t {
    read,     ///< Look, and follow streams.
    publish,  ///< Publish events, and set this member's record.
    admin,    ///< Change overlays, members, invitations and tokens.
};

std::string_view to_string(Scope scope);

/// A stored token. Only its hash is stored, never the token itself.
struct TokenEntry {
    std::string id;    ///< 16 hexadecimal digits, independent of the token.
    std::string hash;  ///< Of the whole token text, as `TokenBook::Environment::hash` gives it.
    std::string name;  ///< For people.
    std::vector<Scope> scopes;
    std::vector<std::string> overlays;  ///< Names, or the single "*" for all.
    WallTime created_at;
    WriteLimits limits{};

    [[nodiscard]] bool has_scope(Scope scope) const;
    [[nodiscard]] bool reaches(std::string_view overlay) const;
    [[nodiscard]] bool reaches_all() const;

    friend bool operator==(const TokenEntry&, const TokenEntry&) = default;
};

/// The login of a page, as it is stored. See `Logins`.
struct StoredLogin {
    TokenEntry entry;
    std::string giver;
    /// If the giver had no token: the settings that gave it its rights. Otherwise empty.
    std::string local_rules;
    WallTime expires_at;
};

/// Makes tokens, stores their hashes, and recognises them.
///
/// A token is "gv_" and 43 letters of base64url: 32 random bytes. It is a secret of 256 bits and
/// not a password, so one SHA-256 is enough. Hashes are compared in constant time, over all
/// entries.
///
/// Deterministic: randomness, hash, clock and disk come from `Environment`. At most `kTokensMax`
/// entries; then a new one is refused.
class TokenBook {
public:
    struct Environment {
        /// Random bytes from the operating system.
        std::function<Bytes(std::size_t count)> random;
        /// SHA-256 as 64 hexadecimal digits.
        std::function<std::string(std::string_view text)> hash;
        std::function<WallTime()> wall_now;
        /// The change is on the disk when they return. After a refusal the book is unchanged.
        std::function<Outcome<void>(const TokenEntry&)> save;
        std::function<Outcome<void>(const std::string& id)> erase;
        /// For `Logins`: those of the last run, oldest first, and how to replace them all.
        std::vector<StoredLogin> logins{};
        std::function<Outcome<void>(const std::vector<StoredLogin>&)> save_logins =
            [](const std::vector<StoredLogin>&) { return Outcome<void>(); };
    };
    struct Created {
        std::string token;  ///< Not stored: it can be shown only now.
        TokenEntry entry;
    };

    /// `entries`: those that `save` got. All functions must be set.
    TokenBook(Environment environment, std::vector<TokenEntry> entries);

    /// Refuses: no scope, an empty, overlong or unprintable name, no overlay, "*" beside others,
    /// limits for an administrator or without the scope publish, `kTokensMax` entries, and what
    /// `save` and `named.completed()` refuse. The daemon makes the first one ("root": admin on "*")
    /// when the book is empty.
    [[nodiscard]] Outcome<Created> create(std::string name, std::vector<Scope> scopes,
                                          std::vector<std::string> overlays,
                                          const WriteLimits& named = {});

    /// Refuses an unknown id. Also refuses the last token that is admin on all overlays, because
    /// without one no token can be created.
    [[nodiscard]] Outcome<void> erase(const std::string& id);

    /// The id of the token that the configuration gives.
    static constexpr std::string_view kClientTokenId = "client";
    /// Also recognises this secret, which may read and publish on all overlays. It is neither
    /// stored nor listed. An empty one sets none. Returns whether another secret was valid before.
    bool set_client_token(std::string_view secret);

    /// The entry of this token, or null. Valid until the next `create` or `erase`.
    [[nodiscard]] const TokenEntry* recognise(std::string_view token) const;

    /// For `Logins`, which make and store secrets of the same kind.
    [[nodiscard]] const Environment& environment() const { return environment_; }

    /// By time of creation, then id.
    [[nodiscard]] const std::vector<TokenEntry>& entries() const { return entries_; }

private:
    Environment environment_;
    std::vector<TokenEntry> entries_;
    std::optional<TokenEntry> client_token_;
};

}  // namespace grapevine::api
