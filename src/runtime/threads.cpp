#include "runtime/threads.hpp"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fmt/core.h>
#include <system_error>
#include <utility>

#include "runtime/crash_report.hpp"

namespace grapevine::runtime {
namespace {

Refusal no_room(const std::error_code& reason) {
    return {Refusal::Code::unavailable,
            fmt::format("this host has no room for another thread: {}", reason.message()),
            "raise the limit of tasks (TasksMax of the service, or ulimit -u), or free memory", ""};
}

}  // namespace

Outcome<std::jthread> start_thread(std::move_only_function<void()> task) {
    if (ThreadShortage::exists()) {
        return std::unexpected(no_room(std::make_error_code(std::errc(EAGAIN))));
    }
    try {
        return std::jthread([task = std::move(task)]() mutable {
            const CrashStack stack;
            task();
        });
    } catch (const std::system_error& failure) {
        return std::unexpected(no_room(failure.code()));
    }
}

std::jthread start_needed_thread(std::move_only_function<void()> task) {
    auto thread = start_thread(std::move(task));
    if (thread) return std::move(*thread);
    std::fprintf(stderr, "error: %s\n  cure: %s\n", thread.error().message.c_str(),
                 thread.error().cure.c_str());
    std::_Exit(1);
}

}  // namespace grapevine::runtime
