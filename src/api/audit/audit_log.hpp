#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "api/auth/token_book.hpp"
#include "api/http.hpp"
#include "base/time.hpp"

namespace grapevine::api {

/// Writes a line for each successful change: what, its target, who, and from where.
///
///     eraseState overlay="prod" key="web/color" by token "web" (3f9c0a51d2e47b86) from 10.0.0.7
///
/// Administration is always written. Applications can cause the other kinds at any rate, so each
/// kind has its own `kAuditLinesPerMinuteMax`. One thread. Must be owned by a shared pointer.
class AuditLog : public std::enable_shared_from_this<AuditLog> {
public:
    enum class Kind : std::uint8_t {
        key_deletion,
        deregistration,
        drain,
        dismissal,
        job_deletion,
        administration
    };
    /// May be empty. It can be called after the end of the API.
    using Sink = std::function<void(std::string_view line)>;

    explicit AuditLog(Sink sink) : sink_(std::move(sink)) {}

    /// An exchange that passes its answer to `inner`, and first writes the line if that is a
    /// success. The line also names what the header Location says was created.
    [[nodiscard]] std::shared_ptr<Exchange> watch(std::shared_ptr<Exchange> inner, Instant now,
                                                  Kind kind, std::string what, std::string who);

private:
    struct Minute {
        Instant end{};
        std::size_t lines = 0;  ///< Also those that were left out.
    };
    void write(Instant now, Kind kind, std::string_view line);

    Sink sink_;
    std::array<Minute, std::to_underlying(Kind::administration)> minutes_{};
};

/// A user's text as a JSON string, so that it can forge neither a line nor a field. After
/// `kAuditTextBytesMax` it is cut, and "..." follows.
[[nodiscard]] std::string audit_text(std::string_view text);
/// "from 10.0.0.7". Headers of proxies can be forged, so their addresses are not shown.
[[nodiscard]] std::string audit_source(const Request& request);
/// The token, which may be null; the Unix user; and the source.
[[nodiscard]] std::string audit_caller(const Request& request, const TokenEntry* token);

}  // namespace grapevine::api
