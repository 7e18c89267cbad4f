#include "runtime/http/request_head.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.hpp"
#include "runtime/http/http_fields.hpp"
#include "runtime/limits.hpp"

namespace grapevine::runtime {
namespace {

constexpr unsigned kHttp11 = 11;

/// Section 6: a proxy in front must find the same end of the body as we do.
std::optional<HttpResponse> check_framing(const HttpHeaders& headers, unsigned version) {
    std::optional<std::string> codings;
    for (const HttpHeader& header : headers) {
        if (header.name != "transfer-encoding") continue;
        codings = (codings ? *codings + "," : "") + to_lower(header.value);
    }
    if (!codings) return std::nullopt;
    if (version < kHttp11) {
        return problem(400, "HTTP/1.0 has no Transfer-Encoding; send Content-Length instead");
    }
    if (*codings == "chunked") return std::nullopt;
    if (trim(std::string_view(*codings).substr(codings->rfind(',') + 1)) != "chunked") {
        return problem(400,
                       "Transfer-Encoding does not end with chunked, so the body has no known "
                       "end; send chunked, or Content-Length instead");
    }
    return problem(501, "the only supported Transfer-Encoding is chunked; send it alone");
}

/// The characters of a host and a port: RFC 3986, section 3.2.2.
bool has_only_host_characters(std::string_view host) {
    return to_lower(host).find_first_not_of(
               "abcdefghijklmnopqrstuvwxyz0123456789-._~!$&'()*+,;=%:[]") == std::string::npos;
}

/// Section 3.2.
std::optional<HttpResponse> check_host_field(const HttpHeaders& headers, unsigned version) {
    const auto count = std::ranges::count(headers, "host", &HttpHeader::name);
    if (count > 1) return problem(400, "the header Host is given more than once; give it once");
    if (count == 0 && version >= kHttp11) {
        return problem(400, "HTTP/1.1 needs the header Host; send \"Host: localhost\"");
    }
    if (has_only_host_characters(find_header(headers, "host"))) return std::nullopt;
    return problem(400, "the header Host is not a host with a port; send \"Host: localhost\"");
}

/// Removes scheme and authority from a target in absolute form, and returns the authority.
std::optional<std::string_view> take_authority(std::string_view& target) {
    for (const std::string_view scheme : {"http://", "https://"}) {
        if (to_lower(target.substr(0, scheme.size())) != scheme) continue;
        target.remove_prefix(scheme.size());
        const std::string_view authority = target.substr(0, target.find_first_of("/?"));
        target.remove_prefix(authority.size());
        return authority;
    }
    return std::nullopt;
}

}  // namespace

HttpResponse target_too_long(std::size_t target_bytes_max) {
    return problem(414, fmt::format("path and query are longer than {} bytes; ask for less at once",
                                    target_bytes_max));
}

std::expected<HttpRequest, HttpResponse> read_request_head(
    const boost::beast::http::request_header<>& head, std::size_t target_bytes_max) {
    std::string_view target = head.target();
    if (target.size() > target_bytes_max) return std::unexpected(target_too_long(target_bytes_max));
    HttpRequest request;
    request.method = std::string(head.method_string());
    request.headers = headers_of(head);
    if (auto refusal = check_framing(request.headers, head.version())) {
        return std::unexpected(*std::move(refusal));
    }
    if (auto refusal = check_host_field(request.headers, head.version())) {
        return std::unexpected(*std::move(refusal));
    }
    if (const auto authority = take_authority(target)) {
        if (authority->empty() || !has_only_host_characters(*authority)) {
            return std::unexpected(problem(
                400, "the target must name a host, without a user; or send only path and query"));
        }
        // Section 3.2.2: the target counts instead of the field.
        std::erase_if(request.headers, [](const HttpHeader& each) { return each.name == "host"; });
        request.headers.push_back({"host", std::string(*authority)});
        if (!target.starts_with('/')) request.path = "/";
    }
    const std::size_t question = target.find('?');
    request.path += target.substr(0, question);
    if (question != std::string_view::npos) request.query = target.substr(question + 1);
    return request;
}

}  // namespace grapevine::runtime
