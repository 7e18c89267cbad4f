#include "daemon/store_gate.hpp"

#include <algorithm>
#include <atomic>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <memory>
#include <optional>
#include <semaphore>

#include "daemon/limits.hpp"
#include "runtime/files/files.hpp"
#include "runtime/threads.hpp"

namespace grapevine::daemon::store_gate_test {
namespace {

TEST(StoreGate, a_large_bucket_is_read_and_erased_whole_though_in_slices) {
    const auto folder = runtime::TemporaryDirectory::make("gv-gate").value();
    StoreGate store(runtime::Store::open(folder.path().string()).value());
    storage::Batch batch;
    // Three slices, the second of which begins behind a key that is the beginning of the next.
    for (int index = 0; index < 2500; ++index) {
        batch.writes.push_back({"large", fmt::format("{:03}{}", index / 10, index % 10), Bytes{1}});
    }
    batch.writes.push_back({"other", "kept", Bytes{2}});
    ASSERT_TRUE(store.apply(batch));
    const auto all = store.list("large").value();
    EXPECT_EQ(all.size(), 2500U);
    EXPECT_TRUE(std::ranges::is_sorted(all, std::less<>(), &storage::Entry::key));
    ASSERT_TRUE(store.erase("large"));
    EXPECT_TRUE(store.list("large").value().empty());
    EXPECT_EQ(store.list("other").value().size(), 1U);
}

/// Holds up the thread of the store until its end, as a disk that does not answer.
class Stall {
public:
    explicit Stall(StoreGate& store) {
        // Shared, because the thread may still be in `acquire` when the test has ended.
        store.write({{{"a", "b", Bytes{1}}}}, [gates = gates_](const Outcome<void>&) {
            gates->is_begun.release();
            gates->is_over.acquire();
        });
        gates_->is_begun.acquire();
    }
    void end() { gates_->is_over.release(); }

private:
    struct Gates {
        std::binary_semaphore is_begun{0};
        std::binary_semaphore is_over{0};
    };
    std::shared_ptr<Gates> gates_ = std::make_shared<Gates>();
};

TEST(StoreGate, writes_above_the_limit_are_refused_and_nobody_waits) {
    const auto folder = runtime::TemporaryDirectory::make("gv-gate").value();
    std::atomic<std::size_t> written = 0;
    std::atomic<std::size_t> refused = 0;
    std::optional<StoreGate> store(runtime::Store::open(folder.path().string()).value());
    Stall stall(*store);
    for (std::size_t count = 0; count < kStoreWritesMax + 1; ++count) {
        store->write({{{"a", "b", Bytes{1}}}},
                     [&](const Outcome<void>& outcome) { ++(outcome ? written : refused); });
    }
    EXPECT_EQ(refused, 1U);
    EXPECT_EQ(written, 0U);
    EXPECT_EQ(store->counters().waiting, kStoreWritesMax);
    EXPECT_EQ(store->counters().refused, 1U);
    stall.end();
    store.reset();
    EXPECT_EQ(written, kStoreWritesMax);
}

TEST(StoreGate, bytes_above_the_limit_are_refused) {
    bool is_refused = false;  // Before the store, whose end still answers.
    const auto folder = runtime::TemporaryDirectory::make("gv-gate").value();
    StoreGate store(runtime::Store::open(folder.path().string()).value());
    Stall stall(store);
    const storage::Batch batch{{{"a", "b", Bytes(kStoreBytesMax)}}};
    store.write(batch, [&](const Outcome<void>& outcome) { is_refused |= !outcome; });
    EXPECT_FALSE(is_refused);
    store.write({{{"a", "b", Bytes{1}}}},
                [&](const Outcome<void>& outcome) { is_refused |= !outcome; });
    EXPECT_TRUE(is_refused);
    stall.end();
}

TEST(StoreGate, short_writes_go_before_those_of_shared_maps) {
    const auto folder = runtime::TemporaryDirectory::make("gv-gate").value();
    std::string order;
    {
        StoreGate store(runtime::Store::open(folder.path().string()).value());
        Stall stall(store);
        const auto write = [&](const std::string& bucket, char name) {
            store.write({{{bucket, "k", Bytes{1}}}},
                        [&order, name](const Outcome<void>&) { order += name; });
        };
        write("state/a", 'm');
        write("overlay/a", '1');
        write("state/a", 'n');
        write("overlay/b", '2');
        stall.end();
    }
    EXPECT_EQ(order, "12mn") << "and its end waits for all";
}

TEST(StoreGate, refuses_if_the_host_has_no_room_for_its_thread) {
    const auto folder = runtime::TemporaryDirectory::make("gv-gate").value();
    StoreGate store(runtime::Store::open(folder.path().string()).value());
    {
        const runtime::ThreadShortage shortage;
        const auto written = store.apply({{{"a", "b", Bytes{1}}}});
        ASSERT_FALSE(written);
        EXPECT_NE(written.error().message.find("no room for another thread"), std::string::npos);
    }
    EXPECT_TRUE(store.apply({{{"a", "b", Bytes{1}}}}));
}

}  // namespace
}  // namespace grapevine::daemon::store_gate_test
