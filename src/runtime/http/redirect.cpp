#include "runtime/http/redirect.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <initializer_list>
#include <utility>

#include "base/text.hpp"

namespace grapevine::runtime {
namespace {

/// Without its fragment, and with no byte that a request line cannot have.
std::string location_in(const HttpResponse& answer) {
    const std::string_view given = find_header(answer.headers, "location");
    std::string location;
    for (const char letter : given.substr(0, given.find('#'))) {
        const auto byte = static_cast<unsigned char>(letter);
        location += byte > ' ' && byte <= '~' ? std::string(1, letter)
                                              : fmt::format("%{:02X}", unsigned{byte});
    }
    return location;
}

/// RFC 3986, section 5.2.4. `target` begins with '/'.
std::string without_dot_segments(std::string_view target) {
    std::string_view rest = target.substr(0, target.find('?'));
    const std::string_view query = target.substr(rest.size());
    std::string path;
    while (!rest.empty()) {
        const std::string_view segment = rest.substr(0, rest.find('/', 1));
        rest.remove_prefix(segment.size());
        if (segment == "/.." && !path.empty()) path.resize(path.rfind('/'));
        if (segment != "/." && segment != "/..") {
            path += segment;
        } else if (rest.empty()) {
            path += '/';
        }
    }
    return path.append(query);
}

/// RFC 3986, section 5.2.2, for a reference without scheme and host.
std::string target_beside(std::string_view base, const std::string& reference) {
    if (reference.empty()) return std::string(base);
    if (reference.starts_with('/')) return reference;
    std::string_view path = base.substr(0, base.find('?'));
    if (!reference.starts_with('?')) path = path.substr(0, path.rfind('/') + 1);
    return std::string(path) + reference;
}

void drop_fields(HttpHeaders& fields, std::initializer_list<std::string_view> names) {
    std::erase_if(fields, [&](const HttpHeader& field) {
        return std::ranges::count(names, to_lower(field.name)) > 0;
    });
}

bool keeps_method(unsigned status) {
    return status == 307 || status == 308;
}

}  // namespace

bool is_redirect(const HttpResponse& answer) {
    return ((answer.status >= 301 && answer.status <= 303) || keeps_method(answer.status)) &&
           !find_header(answer.headers, "location").empty();
}

Outcome<HttpProbe> redirected(HttpProbe asked, const HttpResponse& answer) {
    std::string location = location_in(answer);
    if (location.starts_with("//")) location.insert(0, asked.url.is_https ? "https:" : "http:");
    const std::size_t colon = location.find(':');
    if (colon < location.find_first_of("/?")) {
        auto url = HttpUrl::parse(to_lower(location.substr(0, colon)) + location.substr(colon));
        if (!url) {
            return refuse(Refusal::Code::unavailable,
                          fmt::format("{} redirects to what is no http or https URL",
                                      asked.url.host_and_port()));
        }
        drop_fields(asked.headers, {"host"});
        if (to_lower(url->host) != to_lower(asked.url.host)) {
            drop_fields(asked.headers, {"authorization", "proxy-authorization", "www-authenticate",
                                        "cookie", "cookie2"});
        }
        asked.url = *std::move(url);
    } else {
        asked.url.target = target_beside(asked.url.target, location);
    }
    asked.url.target = without_dot_segments(asked.url.target);
    if (!keeps_method(answer.status)) {
        if (asked.method != "HEAD") asked.method = "GET";
        asked.body.clear();
        drop_fields(asked.headers, {"content-length", "content-type", "transfer-encoding"});
    }
    asked.check_server = {};
    return asked;
}

}  // namespace grapevine::runtime
