#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.hpp"

// URLs of http and https (RFC 3986), read by Boost.URL.
//
// Deviation: like curl, this accepts bytes that the RFC forbids, such as `|`, `{`, a lone `%` or an
// `@` in a password, and the zone of an IPv6 address. Path and query keep their bytes.
namespace grapevine::runtime {

/// The parts of an http or https URL. The default port is that of the scheme, the default path "/".
struct HttpUrl {
    bool is_https = false;
    std::string host;  ///< IPv6 without its brackets.
    std::uint16_t port = 0;
    std::string target;  ///< Path and query, without the fragment.
    /// "user:password", percent-decoded, for Basic authentication. Empty: the URL has none.
    std::string credentials{};

    /// The form for `resolve_now`: IPv6 in brackets.
    [[nodiscard]] std::string host_and_port() const;
    /// Refuses blanks and line ends. The refusal does not quote a URL that can have a secret.
    static Outcome<HttpUrl> parse(std::string_view url);
};

struct ResolvedUrl {
    HttpUrl url;
    bool names_server = false;  ///< Else the server and the credentials are those of the base.
};

/// Resolves a reference, such as a `Location` (RFC 3986, section 5.2). Its bytes that a request
/// line cannot have are percent-encoded. Nothing if the result is no http or https URL.
[[nodiscard]] std::optional<ResolvedUrl> resolve_url(const HttpUrl& base,
                                                     std::string_view reference);

}  // namespace grapevine::runtime
