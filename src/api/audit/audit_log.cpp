#include "api/audit/audit_log.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/core.h>

#include "api/auth/access.hpp"
#include "api/limits.hpp"
#include "api/text.hpp"

namespace grapevine::api {
namespace {

class AuditedExchange final : public Exchange {
public:
    AuditedExchange(std::shared_ptr<Exchange> inner, std::function<void(const Headers&)> on_success)
        : inner_(std::move(inner)), on_success_(std::move(on_success)) {}

    void reply(Response response) override {
        if (response.status / 100 == 2) on_success_(response.headers);
        inner_->reply(std::move(response));
    }
    std::shared_ptr<StreamSink> start_stream(Response head) override {
        on_success_(head.headers);
        return inner_->start_stream(std::move(head));
    }
    std::shared_ptr<SocketSink> accept_websocket(std::string_view subprotocol) override {
        return inner_->accept_websocket(subprotocol);
    }

private:
    std::shared_ptr<Exchange> inner_;
    std::function<void(const Headers&)> on_success_;
};

std::string created_field(const Headers& headers) {
    for (const auto& [name, value] : headers) {
        if (name == "location") return " created=" + audit_text(value.substr(value.rfind('/') + 1));
    }
    return {};
}

}  // namespace

std::shared_ptr<Exchange> AuditLog::watch(std::shared_ptr<Exchange> inner, Instant now, Kind kind,
                                          std::string what, std::string who) {
    if (!sink_) return inner;
    auto on_success = [self = shared_from_this(), now, kind, what = std::move(what),
                       who = std::move(who)](const Headers& headers) {
        self->write(now, kind, fmt::format("{}{} by {}", what, created_field(headers), who));
    };
    return std::make_shared<AuditedExchange>(std::move(inner), std::move(on_success));
}

void AuditLog::write(Instant now, Kind kind, std::string_view line) {
    if (kind == Kind::administration) return sink_(line);
    static constexpr std::array kSubjects = {"deletions of keys", "deregistrations", "drains",
                                             "dismissals", "deletions of jobs"};
    const std::string_view name = kSubjects.at(std::to_underlying(kind));
    Minute& minute = minutes_.at(std::to_underlying(kind));
    if (now >= minute.end) {
        if (minute.lines > kAuditLinesPerMinuteMax) {
            sink_(fmt::format("{} that were not logged: {}", name,
                              minute.lines - kAuditLinesPerMinuteMax));
        }
        minute = {.end = now + std::chrono::minutes(1)};
    }
    if (minute.lines < kAuditLinesPerMinuteMax) sink_(line);
    if (minute.lines == kAuditLinesPerMinuteMax)
        sink_(fmt::format("too many {}; they are only counted for up to a minute", name));
    ++minute.lines;
}

std::string audit_text(std::string_view text) {
    const std::string shown = to_utf8(text.substr(0, kAuditTextBytesMax));
    return boost::json::serialize(boost::json::string_view(shown)) +
           (text.size() > kAuditTextBytesMax ? "..." : "");
}

std::string audit_source(const Request& request) {
    return fmt::format("from {}{}",
                       request.peer_address.empty() ? "the socket" : request.peer_address,
                       is_forwarded(request) ? " (a proxy)" : "");
}

std::string audit_caller(const Request& request, const TokenEntry* token) {
    std::string who;
    // Users of the socket have an entry without a hash.
    if (token != nullptr && !token->hash.empty())
        who = fmt::format("token {} ({}) ", audit_text(token->name), token->id);
    if (request.local_peer) who += fmt::format("user {} ", request.local_peer->uid);
    return (who.empty() ? "anonymous " : who) + audit_source(request);
}

}  // namespace grapevine::api
