#include "api/headers.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "api/text.hpp"
#include "base/text.hpp"

namespace grapevine::api {
namespace {

/// An empty header is not a missing one: `If-Match: $TAG` without a tag must not allow every write.
std::optional<std::vector<std::string>> entity_tags(const Request& request, std::string_view name) {
    if (std::ranges::count(request.headers, name, &Headers::value_type::first) == 0) return {};
    const std::vector<std::string_view> tags = list_header(request, name);
    return std::vector<std::string>(tags.begin(), tags.end());
}

}  // namespace

std::vector<std::string_view> list_header(const Request& request, std::string_view name) {
    std::vector<std::string_view> elements;
    for (const auto& [key, value] : request.headers) {
        if (key != name) continue;
        const std::vector<std::string_view> line = split_list(value);
        elements.insert(elements.end(), line.begin(), line.end());
    }
    return elements;
}

Checked<void> check_not_compressed(const Request& request) {
    const bool is_plain =
        std::ranges::all_of(list_header(request, "content-encoding"),
                            [](std::string_view coding) { return to_lower(coding) == "identity"; });
    if (is_plain || request.body.empty()) return {};
    return std::unexpected(
        Problem{.kind = ProblemKind::unsupported_media_type,
                .detail = "the body has a Content-Encoding, and the daemon does not unpack bodies",
                .cure = "send it uncompressed; to store compressed bytes, leave the header out",
                .field = "content-encoding",
                .headers = {{"accept-encoding", "identity"}}});
}

std::string relative_reference(const Request& request, std::string_view path) {
    const std::string_view from =
        std::string_view(request.target).substr(0, request.target.find('?'));
    std::string reference;
    for (auto depth = std::ranges::count(from, '/'); depth > 1; --depth) reference += "../";
    return reference.append(path.substr(1));
}

Response options_response(std::string_view methods) {
    return {.status = 204, .headers = {{"allow", fmt::format("{}, OPTIONS", methods)}}, .body = {}};
}

Preconditions::Preconditions(const Request& request)
    : if_match_(entity_tags(request, "if-match")),
      if_none_match_(entity_tags(request, "if-none-match")) {}

std::string_view Preconditions::given() const {
    if (if_match_) return "if-match";
    return if_none_match_ ? "if-none-match" : "";
}

Preconditions::Result Preconditions::evaluate(std::optional<std::string_view> tag) const {
    // Section 8.8.3.2: If-Match compares strongly, If-None-Match weakly.
    const auto is_same = [tag](std::string_view given) {
        return tag && (given == "*" || given == *tag);
    };
    const auto is_similar = [&is_same](std::string_view given) {
        return is_same(given.starts_with("W/") ? given.substr(2) : given);
    };
    if (if_match_ && std::ranges::none_of(*if_match_, is_same)) return Result::if_match_failed;
    if (if_none_match_ && std::ranges::any_of(*if_none_match_, is_similar)) {
        return Result::if_none_match_failed;
    }
    return Result::met;
}

Checked<void> check_unconditional(const Request& request) {
    if (request.method == "GET" || request.method == "HEAD") return {};
    const std::string_view header = Preconditions(request).given();
    if (header.empty()) return {};
    return std::unexpected(
        Problem{.kind = ProblemKind::precondition_failed,
                .detail = fmt::format("{}: this route has no versions to compare", header),
                .cure = "leave the header out",
                .field = std::string(header)});
}

}  // namespace grapevine::api
