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
/// The code is in the fragment of the link, which browsers do not send. The tokens are in memory
/// only: they end with the daemon, or by `end`.
///
/// Code and token are 32 random bytes each, stored as hashes. No clock: the caller passes `now`.
/// Limits: kLoginCodesMax codes, then the oldest is dropped; kLoginsMax logins, then a new one is
/// refused.
class Logins {
public:
    struct Environment {
        std::function<Bytes(std::size_t count)> random;
        std::function<std::string(std::string_view text)> hash;
    };
    struct Rights {
        std::vector<Scope> scopes;
        std::vector<std::string> overlays;  ///< As in a TokenEntry.
        /// Id of the token or login that granted them; empty for a request without a token.
        std::string giver{};
        std::vector<std::string> services{};  ///< As in a TokenEntry.
    };
    struct Login {
        std::string token;  ///< Not stored.
        TokenEntry entry;
    };

    explicit Logins(Environment environment) : environment_(std::move(environment)) {}

    /// The code: 43 letters of base64url.
    [[nodiscard]] std::string offer(Instant now, Rights rights);

    /// Refuses an unknown, used or old code. Also refuses above kLoginsMax; the code stays valid.
    [[nodiscard]] Outcome<Login> redeem(Instant now, std::string_view code);

    /// The login of this token, or null. Valid until the next `redeem`, `end` or `expire`.
    [[nodiscard]] const TokenEntry* recognise(Instant now, std::string_view token) const;

    // These three also end the links and logins that the ended logins made. Each returns the ids of
    // all logins that it ended.

    /// Returns nothing if there is no such login.
    std::vector<std::string> end(std::string_view id);
    /// For a deleted token.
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
    struct Kept {
        TokenEntry entry;
        std::string giver;
        Instant until{};
        [[nodiscard]] const std::string& id() const { return entry.id; }
    };
    std::vector<std::string> drop(const std::function<bool(const Kept&)>& is_over);

    Environment environment_;
    std::vector<Code> codes_;   ///< Oldest first.
    std::vector<Kept> logins_;  ///< Oldest first: a login is before those that it made.
};

}  // namespace grapevine::api
