#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/http.hpp"

// Access to the old REST API: one user, one superuser, and the holders of an overlay's token.
namespace grapevine::api::gossiperl {

/// A name and a password, as in HTTP's Basic scheme (RFC 7617).
struct Login {
    std::string username;
    std::string password;
};

/// The two logins of settings.json; an absent one admits no request.
struct Credentials {
    std::optional<Login> rest_user;  ///< Lists overlays and creates them.
    std::optional<Login> superuser;  ///< Sees all tokens, and can reload settings.json.
};

/// How long it takes depends on `given`, and not on where the two begin to differ.
[[nodiscard]] bool equal_in_constant_time(std::string_view given, std::string_view expected);

/// The login of the request. Nothing if it has none, or several, or one that is not "Basic"
/// (case-sensitive, as in the original), a blank, and standard base64 of "name:password".
[[nodiscard]] std::optional<Login> basic_login(const Request& request);

/// Whether the request comes from `expected`.
[[nodiscard]] bool is_login(const Request& request, const Login& expected);

/// Whether the request has the rights of the overlay's token. The token is in the header
/// x-session-token. Only without that header a login counts: its name is the overlay's and its
/// password is the token. An empty token never matches.
[[nodiscard]] bool is_holder(const Request& request, std::string_view overlay,
                             std::string_view token);

}  // namespace grapevine::api::gossiperl
