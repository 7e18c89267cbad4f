#include "runtime/http/redirect.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <initializer_list>
#include <utility>

#include "base/text.hpp"

namespace grapevine::runtime {
namespace {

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
    auto next = resolve_url(asked.url, find_header(answer.headers, "location"));
    if (!next) {
        return refuse(
            Refusal::Code::unavailable,
            fmt::format("{} redirects to what is no http or https URL", asked.url.host_and_port()));
    }
    if (next->names_server) drop_fields(asked.headers, {"host"});
    if (to_lower(next->url.host) != to_lower(asked.url.host)) {
        drop_fields(asked.headers, {"authorization", "proxy-authorization", "www-authenticate",
                                    "cookie", "cookie2"});
    }
    asked.url = std::move(next->url);
    if (!keeps_method(answer.status)) {
        if (asked.method != "HEAD") asked.method = "GET";
        asked.body.clear();
        drop_fields(asked.headers, {"content-length", "content-type", "transfer-encoding"});
    }
    asked.check_server = {};
    return asked;
}

}  // namespace grapevine::runtime
