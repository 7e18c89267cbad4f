#include <filesystem>
#include <fmt/core.h>
#include <future>
#include <gtest/gtest.h>
#include <iostream>

#include "control/limits.hpp"
#include "daemon/store_gate.hpp"
#include "runtime/files/files.hpp"
#include "status/chronicle.hpp"

namespace grapevine::daemon::history_heavy_test {
namespace {

TEST(HistoryOnDisk, a_million_changes_stay_below_the_limit) {
    constexpr std::size_t kInstances = 5000;
    const auto folder = runtime::TemporaryDirectory::make("gv-history").value();
    {
        StoreGate store(runtime::Store::open(folder.path().string()).value());
        status::History history("demo", {});
        status::Chronicle chronicle(history);
        status::HostView host{.id = MemberId(1), .name = "web-1.example"};
        for (std::size_t number = 0; number < kInstances; ++number)
            host.instances.push_back({.id = fmt::format("web-{:04}", number), .service = "web"});
        std::int64_t now_ms = 1'800'000'000'000;
        for (std::size_t round = 0; round < 1'000'000 / kInstances; ++round) {
            now_ms += status::Chronicle::kCalmMs + 1;  // So that nothing is folded.
            for (status::InstanceView& each : host.instances) {
                const bool fails = round % 2 == 0;
                each.state =
                    fails ? control::InstanceState::failing : control::InstanceState::passing;
                each.reason = fails ? "HTTP 503 Service Unavailable" : "";
            }
            chronicle.compare(now_ms, host, status::Chronicle::Look::later);
            ASSERT_GE(chronicle.take_changes().size(), kInstances);
            // Most rounds are written together with others, as in a storm.
            if (round % 10 != 9) continue;
            // Not `apply`, which gives up after 3 seconds: this test runs at the lowest priority.
            std::promise<Outcome<void>> promise;
            auto result = promise.get_future();
            store.write(history.save(now_ms, false),
                        [promise = std::move(promise)](Outcome<void> outcome) mutable {
                            promise.set_value(std::move(outcome));
                        });
            const Outcome<void> written = result.get();
            ASSERT_TRUE(written) << describe(written.error());
            history.saved(true);
        }
        EXPECT_GT(history.bytes(), kHistoryBytesMax * 99 / 100);
        const status::History again("demo", store.list(status::History::bucket_of("demo")).value());
        EXPECT_EQ(again.read(now_ms, {}).entries, history.read(now_ms, {}).entries);
    }
    const std::uintmax_t bytes = std::filesystem::file_size(folder.path() / "state.db");
    std::cout << "state.db has " << bytes << " bytes\n";
    EXPECT_LT(bytes, kHistoryBytesMax);
}

}  // namespace
}  // namespace grapevine::daemon::history_heavy_test
