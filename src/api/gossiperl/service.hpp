#pragma once

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "api/gossiperl/api.hpp"

// What the routes of the old REST API share. For the sources of this folder.
namespace grapevine::api::gossiperl {

struct Service {
    control::Control& control;
    Api::Environment environment;
    TokenTable tokens;
    std::shared_ptr<AuditLog> audit = std::make_shared<AuditLog>(environment.audit);
};

enum class Access : std::uint8_t { rest_user, superuser, token };

struct Call;
using CallPointer = std::shared_ptr<Call>;

struct Route {
    std::string_view method;
    std::string_view word;  ///< First segment of the path.
    std::size_t segments_min;
    std::size_t segments_max;
    Access access;
    std::string_view realm;      ///< "{}" stands for the overlay.
    std::string_view lost_text;  ///< Body of the 404 of an unknown overlay.
    void (*handler)(const CallPointer&);
};

/// One request while it is being handled.
struct Call {
    std::shared_ptr<Service> service;
    const Route* route = nullptr;
    WallTime now;
    Request request;
    std::shared_ptr<Exchange> exchange;
    std::string overlay;  ///< Second segment; empty if there is none.
    std::string extra;    ///< Third segment: a property, a window.
    /// Names of all overlays of the old protocol, sorted; once `list_overlays` has answered.
    std::vector<std::string> overlays;

    [[nodiscard]] std::int64_t timestamp() const { return now.unix_ms / 1000; }

    void reply(int status, const boost::json::object& body, Headers headers = {});
    /// A text has no content type. Empty is an answer too.
    void reply(int status, std::string text, Headers headers = {});
    /// A refusal of the daemon: 404 if the overlay is gone, 503, 500, and `status` for the rest,
    /// each but the first with `prefix` and the reason.
    void refuse(const Refusal& refusal, int status, std::string_view prefix);
};

/// Gives an answer of the daemon to `then`, and a refusal to `otherwise`.
template <typename Then, typename Otherwise>
struct Answering {
    template <typename T>
    void operator()(const Outcome<T>& answer) const {
        if (!answer) return otherwise(answer.error());
        if constexpr (std::is_void_v<T>) {
            then();
        } else {
            then(*answer);
        }
    }

    Then then;
    Otherwise otherwise;
};

template <typename Then, typename Otherwise>
Answering<Then, Otherwise> answer(Then then, Otherwise otherwise) {
    return {std::move(then), std::move(otherwise)};
}

/// Puts `question` to the overlay of the call: see control::Control::on.
template <typename Question, typename Then>
void ask(const CallPointer& call, Question question, Then then) {
    call->service->control.on(call->overlay, std::move(question),
                              answer(std::move(then), [call](const Refusal& refusal) {
                                  call->refuse(refusal, 500, "");
                              }));
}

/// Fills `call->overlays`, updates the tokens, then calls `then`. `all` has the names of overlays
/// of every protocol.
void list_overlays(const CallPointer& call,
                   std::function<void(const std::vector<std::string>& all)> then);

void handle_list(const CallPointer& call);
void handle_add(const CallPointer& call);
void handle_configure(const CallPointer& call);
void handle_configure_property(const CallPointer& call);
void handle_remove(const CallPointer& call);
void handle_configuration(const CallPointer& call);
void handle_membership(const CallPointer& call);
void handle_subscriptions(const CallPointer& call);
void handle_statistics(const CallPointer& call);
void handle_digest(const CallPointer& call);
void handle_tokens(const CallPointer& call);
void handle_reconfigure(const CallPointer& call);

}  // namespace grapevine::api::gossiperl
