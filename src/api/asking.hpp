#pragma once

#include <memory>
#include <type_traits>
#include <utility>
#include <variant>

#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/service.hpp"
#include "control/remit.hpp"

// Passes the request of a route to the daemon, and the answer back.
namespace grapevine::api {

/// An operator has to sign before anything changes: a problem with `draft` and `to_sign`.
[[nodiscard]] Problem unsigned_problem(const control::ToSign& to_sign);

/// Takes the answer to a question and replies to `call`: with a problem if it was refused or an
/// operator has to sign first, else by `then(const Call&, T&)`.
template <typename Then>
struct Answering {
    template <typename T>
    void operator()(Outcome<T> answer) const {
        if (!answer) return call->refuse(answer.error());
        if constexpr (std::is_void_v<T>) {
            then(*call);
        } else {
            give(*answer);
        }
    }
    /// The change is made, and is not on the disk.
    void doubt(const Refusal& why) const { call->refuse(doubt_problem(why, repetition)); }
    template <typename T>
    void give(T& answer) const {
        then(*call, answer);
    }
    template <typename T>
    void give(control::Decided<T>& answer) const {
        const auto* const to_sign = std::get_if<control::ToSign>(&answer);
        if (to_sign != nullptr) return call->refuse(unsigned_problem(*to_sign));
        then(*call, std::get<T>(answer));
    }

    CallPointer call;
    Then then;
    Repetition repetition = Repetition::harmless;
};

/// The answer as JSON, or no content if it has none.
struct AsJson {
    void operator()(const Call& call) const { call.reply({}); }
    template <typename T>
    void operator()(const Call& call, const T& answer) const {
        call.reply(encode(answer));
    }
};

template <typename Then = AsJson>
Answering<Then> answer(CallPointer call, Then then = {}) {
    return {std::move(call), std::move(then)};
}

[[nodiscard]] Refusal no_overlay(const std::string& name);
/// The caller, as one who registers a service.
[[nodiscard]] control::Registrar registrar_of(const Call& call);
/// What the caller may remove or silence in the overlay of the path.
[[nodiscard]] control::Remit remit_of(Service& service, const Call& call);
/// The caller, as one who keeps a stream open.
[[nodiscard]] control::ClientProgram program_of(const Call& call);
/// The caller, as one who reads services; see reading.hpp.
[[nodiscard]] std::optional<std::string> reader_of(const Call& call);

/// The services of the overlay that the path names; null if it has replied with a refusal.
[[nodiscard]] std::shared_ptr<control::Services> services_of(Service& service, const Call& call);

/// Puts `question` to the overlay that the path names: see control::Control::on.
template <typename Question, typename Then = AsJson>
void ask(Service& service, const CallPointer& call, Question question, Then then = {}) {
    service.control().on(call->path_value("overlay"), std::move(question),
                         answer(call, std::move(then)));
}

/// Reads the body of the call, and puts `question(admin, body)`.
template <typename Body, typename On>
void ask_with_body(Service& service, const CallPointer& call, On question) {
    auto body = decode<Body>(call->request.body);
    if (!body) return call->refuse(body.error());
    ask(service, call, [question, body = *std::move(body)](control::OverlayAdmin& admin) {
        return question(admin, body);
    });
}

}  // namespace grapevine::api
