#pragma once

#include <optional>
#include <string>

#include "api/auth/token_book.hpp"
#include "api/http.hpp"

// How requests appear among the readers of a service; see control::ServiceReaders.
namespace grapevine::api {

/// The name of the token or the user, and the client's library, as far as they are known. Nothing
/// if a person only looks, with our own command or our own page. `token` may be null.
[[nodiscard]] std::optional<std::string> reader_of(const Request& request, const TokenEntry* token);

/// The templates of the renderer that sent this request, if it is one.
[[nodiscard]] std::optional<std::string> renderer_of(const Request& request);
[[nodiscard]] std::string renderer_id_of(const Request& request);

}  // namespace grapevine::api
