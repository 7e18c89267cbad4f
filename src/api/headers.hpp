#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/http.hpp"
#include "api/problem.hpp"

// Header fields of RFC 9110 that mean the same on many routes.
namespace grapevine::api {

/// The elements of a list, from all lines with this name (section 5.3). They point into `request`.
[[nodiscard]] std::vector<std::string_view> list_header(const Request& request,
                                                        std::string_view name);

/// Refuses a compressed body (section 8.4), which would otherwise be taken for the content itself.
[[nodiscard]] Checked<void> check_not_compressed(const Request& request);

/// `path` of this daemon as a reference from the target of `request`. It also leads there if a
/// proxy serves the daemon below a path: "/ui/" is "../ui/" for a request of "/v1/info".
[[nodiscard]] std::string relative_reference(const Request& request, std::string_view path);

/// The answer to OPTIONS (section 9.3.7). `methods`: the others that the target takes.
[[nodiscard]] Response options_response(std::string_view methods);

/// If-Match and If-None-Match of a request (section 13). Our own tags must not contain a comma.
class Preconditions {
public:
    enum class Result : std::uint8_t {
        met,
        if_match_failed,
        if_none_match_failed,  ///< For GET and HEAD this is 304.
    };

    explicit Preconditions(const Request& request);

    /// The name of one of the two headers that the request has; empty if it has none.
    [[nodiscard]] std::string_view given() const;

    /// `tag`: the present one, with its quotes; nothing if the resource does not exist.
    [[nodiscard]] Result evaluate(std::optional<std::string_view> tag) const;

private:
    std::optional<std::vector<std::string>> if_match_;
    std::optional<std::vector<std::string>> if_none_match_;
};

/// For a resource without tags: refuses a write that has a precondition, and so never ignores one.
[[nodiscard]] Checked<void> check_unconditional(const Request& request);

}  // namespace grapevine::api
