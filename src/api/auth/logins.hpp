#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "api/auth/token_book.hpp"
#include "base/error.hpp"
#include "base/time.hpp"

namespace grapevine::api {

/// Gives a token to a page in a browser, without a token in a URL and without typing one.
///
///     the owner of a token --offer--> a code for a link, valid once and for kLoginCodeLife
///     the page             --redeem-> a token with the same rights (or fewer), for kLoginLife
///
/// A page can also make links. The logins that it made end with its own login.
///
/// The code is in the fragment of the link, which browsers do not send. Codes end with the daemon.
/// Logins are stored with their end in civil time, and survive a restart if their giver still has
/// its rights: its token or login exists, or the rules for callers without a token are the same.
///
/// Code and token are 32 random bytes each, kept as hashes. The caller passes `now`.
/// Limits: kLoginCodesMax codes, then the oldest is dropped; kLoginsMax logins, then a new one is
/// refused.
class Logins {
public:
    struct Rights {
        std::vector<Scope> scopes;
        std::vector<std::string> overlays;  ///< As in a TokenEntry.
        /// Id of the token or login that granted them; empty for a request without a token.
        std::string giver{};
        WriteLimits limits{};
    };
    struct Login {
        std::string token;  ///< Not stored.
        TokenEntry entry;
    };
    struct Logout {
        std::vector<std::string> ended;
        /// After a refusal they have ended too, but a restart before the next write restores them.
        Outcome<void> stored;
    };

    /// Restores the logins in the environment of `tokens`, which must outlive this object.
    /// `local_rules`: a text that changes with the rights of callers without a token; not empty.
    Logins(const TokenBook& tokens, std::string local_rules);

    /// The code: 43 letters of base64url.
    [[nodiscard]] std::string offer(Instant now, Rights rights);

    /// Refuses an unknown, used or old code. Also refuses above kLoginsMax; the code stays valid.
    /// If the disk refuses, the login is valid until a restart: the page must show a failing disk.
    [[nodiscard]] Outcome<Login> redeem(Instant now, std::string_view code);

    /// The login of this token, or null. Valid until the next `redeem`, `end` or `expire`.
    [[nodiscard]] const TokenEntry* recognise(Instant now, std::string_view token) const;

    /// The `giver` of the first link in the chain that led to this login. Empty for other ids.
    [[nodiscard]] std::string first_giver_of(const std::string& id) const;

    // These three also end the links and logins that the ended logins made. Each returns the ids of
    // all logins that it ended.

    /// Ends nothing if there is no such login.
    [[nodiscard]] Logout end(std::string_view id);
    /// For a deleted token. Like `expire` it writes nothing: a restart comes to the same result.
    std::vector<std::string> end_of_giver(std::string_view giver);
    std::vector<std::string> expire(Instant now);

    [[nodiscard]] std::size_t code_count() const { return codes_.size(); }
    [[nodiscard]] std::size_t login_count() const { return logins_.size(); }

private:
    struct Code {
        std::string hash;
        Rights rights;
        Instant until{};
    };
    struct Kept : StoredLogin {
        Instant until{};
        [[nodiscard]] const std::string& id() const { return entry.id; }
    };
    std::vector<std::string> drop(const std::function<bool(const Kept&)>& is_over);
    [[nodiscard]] bool has_token(const std::string& id) const;
    [[nodiscard]] Outcome<void> save() const;

    const TokenBook& tokens_;
    const TokenBook::Environment& environment_;
    std::string local_rules_;
    std::vector<Code> codes_;   ///< Oldest first.
    std::vector<Kept> logins_;  ///< Oldest first: a login is before those that it made.
};

}  // namespace grapevine::api
