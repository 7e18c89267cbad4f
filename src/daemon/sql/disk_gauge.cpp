#include "daemon/sql/disk_gauge.hpp"

#include <chrono>
#include <fmt/core.h>

#include "runtime/threads.hpp"

namespace grapevine::daemon {

Outcome<double> DiskGauge::free_bytes(const std::string& path, Duration time_max,
                                      const std::atomic<bool>& is_cancelled) {
    constexpr Duration kCancelPoll = std::chrono::milliseconds(20);
    std::erase_if(hanging_, [](const auto& each) {
        return each.second.wait_for(Duration::zero()) == std::future_status::ready;
    });
    if (!hanging_.contains(path)) {
        std::packaged_task<Outcome<double>()> call(std::bind_front(measure_, path));
        std::future<Outcome<double>> result = call.get_future();
        GV_TRY(runtime::start_thread(std::move(call))).detach();
        for (Duration waited{}; waited < time_max && !is_cancelled; waited += kCancelPoll) {
            if (result.wait_for(kCancelPoll) == std::future_status::ready) return result.get();
        }
        hanging_.emplace(path, std::move(result));
    }
    return refuse(Refusal::Code::unavailable,
                  fmt::format("the file system of {} does not answer", path),
                  "repair or unmount it, or leave this sample out");
}

}  // namespace grapevine::daemon
