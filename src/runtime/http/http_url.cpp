#include "runtime/http/http_url.hpp"

#include <boost/url/encode.hpp>
#include <boost/url/grammar/alpha_chars.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <boost/url/url.hpp>
#include <fmt/core.h>
#include <utility>

#include "base/text.hpp"
#include "base/text/percent.hpp"

namespace grapevine::runtime {
namespace {

namespace urls = boost::urls;

/// Encodes each byte that is no delimiter, also `%`, and drops the fragment. So Boost.URL accepts
/// what curl accepts, and its decoded parts are the bytes as they were written.
std::string shielded(std::string_view url) {
    const auto keeping_delimiters = [](std::string_view part) {
        return urls::encode(part, urls::unreserved_chars + urls::grammar::lut_chars(":/?"));
    };
    url = url.substr(0, url.find('#'));
    const std::size_t slashes = url.find("//");
    if (slashes == std::string_view::npos) return keeping_delimiters(url);
    std::string text = keeping_delimiters(url.substr(0, slashes + 2));
    url.remove_prefix(slashes + 2);
    // Only the last `@` before the path is a delimiter, and no colon between brackets is one.
    const auto authority = [&url] { return url.substr(0, url.find_first_of("/?")); };
    if (const std::size_t at = authority().rfind('@'); at != std::string_view::npos) {
        text += percent_encoded(url.substr(0, at)) + '@';
        url.remove_prefix(at + 1);
    }
    const std::size_t bracketed = url.starts_with('[') ? authority().find(']') + 1 : 0;
    const std::string_view host = url.substr(0, url.find_first_of(":/?", bracketed));
    // Digits and dots too: Boost 1.81 would end the host 10.0.0.1.nip.io behind its address.
    return text + urls::encode(host, urls::grammar::alpha_chars) +
           keeping_delimiters(url.substr(host.size()));
}

/// The result refers to `text`.
std::optional<urls::url_view> view_of_shielded(std::string_view text) {
    // A scheme without a server is of no use, and "a:?" fails an assertion of Boost 1.81.
    const std::size_t colon = text.find(':');
    if (colon < text.find_first_of("/?") && !text.substr(colon).starts_with("://"))
        return std::nullopt;
    const auto url = urls::parse_uri_reference(text);
    if (!url) return std::nullopt;
    // Boost 1.81 takes the x of http://web:x for a path.
    const std::string_view path = url->encoded_path();
    if (url->has_authority() && !path.empty() && !path.starts_with('/')) return std::nullopt;
    return *url;
}

std::optional<HttpUrl> parts_of_shielded(std::string_view text) {
    const auto view = view_of_shielded(text);
    if (!view) return std::nullopt;
    const urls::url_view& url = *view;
    HttpUrl parts{
        .is_https = url.scheme_id() == urls::scheme::https,
        .host = url.host(),
        .target = (url.encoded_path().empty() ? "/" : "") + url.encoded_target().decode()};
    if (!parts.is_https && url.scheme_id() != urls::scheme::http) return std::nullopt;
    if (parts.host.starts_with('[')) {
        if (parts.host.find(']') != parts.host.size() - 1) return std::nullopt;
        parts.host = parts.host.substr(1, parts.host.size() - 2);
    }
    const std::string_view usual_port = parts.is_https ? "443" : "80";
    const auto port =
        parse_number<std::uint16_t>(url.port().empty() ? usual_port : std::string_view(url.port()));
    if (!port || parts.host.empty()) return std::nullopt;
    parts.port = *port;
    if (const std::string user = url.userinfo(); !user.empty())
        parts.credentials = percent_decoded(user) + (user.contains(':') ? "" : ":");
    return parts;
}

}  // namespace

std::string HttpUrl::host_and_port() const {
    return host.contains(':') ? fmt::format("[{}]:{}", host, port)
                              : fmt::format("{}:{}", host, port);
}

Outcome<HttpUrl> HttpUrl::parse(std::string_view url) {
    // Callers tell the schemes apart by the start of the text, so capitals must not pass.
    const bool is_plain_url = (url.starts_with("http:") || url.starts_with("https:")) &&
                              url.find_first_of(" \r\n\t") == std::string_view::npos;
    if (auto parts = is_plain_url ? parts_of_shielded(shielded(url)) : std::nullopt)
        return *std::move(parts);
    if (url.find_first_of("@?") != std::string_view::npos) {
        return refuse(Refusal::Code::invalid, "this is not an http or https URL",
                      "write it like http://127.0.0.1:9470/v1, and percent-encode blanks and "
                      "the characters / ? # of a password");
    }
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not an http or https URL", url),
                  "write it like http://127.0.0.1:9470/v1");
}

std::optional<ResolvedUrl> resolve_url(const HttpUrl& base, std::string_view reference) {
    std::string printable;
    for (const char letter : reference) {
        const std::string_view byte(&letter, 1);
        printable += letter > ' ' && letter <= '~' ? std::string(byte) : percent_encoded(byte);
    }
    const std::string from =
        shielded((base.is_https ? "https://base" : "http://base") + base.target);
    const std::string to = shielded(printable);
    const auto parsed_from = view_of_shielded(from);
    const auto parsed_to = view_of_shielded(to);
    urls::url whole;
    if (!parsed_from || !parsed_to || !urls::resolve(*parsed_from, *parsed_to, whole))
        return std::nullopt;
    // Read anew, because Boost 1.81 miscounts the decoded bytes of a path that it has shortened.
    const auto parts = parts_of_shielded(whole.buffer());
    if (!parts) return std::nullopt;
    ResolvedUrl resolved{parsed_to->has_authority() ? *parts : base, parsed_to->has_authority()};
    std::string& target = resolved.url.target = parts->target;
    // Boost.URL keeps a ".." above the root (erratum 4547 of the RFC). curl and Go drop it.
    while (target.starts_with("/../")) target.erase(0, 3);
    if (target == "/.." || target.starts_with("/..?")) target.erase(1, 2);
    return resolved;
}

}  // namespace grapevine::runtime
