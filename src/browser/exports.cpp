#include <boost/throw_exception.hpp>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <fmt/core.h>
#include <limits>
#include <string>

#include "api/streams/lab_messages.hpp"
#include "sim/lab/player.hpp"
#include "sim/lab/text.hpp"

// The lab in a browser: the functions of lab.wasm, which web/src/wasm/machine.ts calls. An instance
// of the module plays one run. Times are milliseconds of the caller's clock.
namespace grapevine::browser {

/// Passes a text to the caller, who copies it.
[[clang::import_module("lab"), clang::import_name("emit")]]
void emit_text(const char* text, std::size_t size);

namespace {

using Milliseconds = std::chrono::duration<double, std::milli>;

sim::lab::Player player;
std::string request;

void emit(const std::string& text) {
    emit_text(text.data(), text.size());
}

Instant instant_of(double now_ms) {
    return Instant(std::chrono::duration_cast<Duration>(Milliseconds(now_ms)));
}

void drain() {
    while (const auto message = player.poll()) emit(api::encode_lab_message(*message));
}

}  // namespace

/// Emits what GET /v1/lab answers.
[[clang::export_name("catalogue")]] void catalogue() {
    emit(sim::lab::catalogue_json());
}

/// Where the caller writes the next request.
[[clang::export_name("reserve")]] char* reserve(std::size_t size) {
    request.resize(size);
    return request.data();
}

/// Executes the request that was written.
[[clang::export_name("obey")]] void obey(double now_ms) {
    const auto command = api::decode_lab_message(request);
    if (!command) return emit(api::encode_lab_message(std::unexpected(command.error())));
    player.obey(instant_of(now_ms), *command);
    drain();
}

[[clang::export_name("ready")]] void ready() {
    player.ready();
}

[[clang::export_name("advance")]] void advance(double now_ms) {
    player.advance(instant_of(now_ms));
    drain();
}

/// Infinite while the run is paused.
[[clang::export_name("deadline")]] double deadline() {
    if (player.deadline() == kNever) return std::numeric_limits<double>::infinity();
    return Milliseconds(player.deadline().time_since_epoch()).count();
}

}  // namespace grapevine::browser

// Without exceptions, Boost calls these where it would throw. That is a bug of ours, like a failed
// assert.
namespace boost {

void throw_exception(const std::exception& exception) {
    std::fputs(exception.what(), stderr);
    std::abort();
}

void throw_exception(const std::exception& exception, const source_location&) {
    throw_exception(exception);
}

}  // namespace boost
