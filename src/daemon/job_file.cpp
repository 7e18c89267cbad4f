#include "daemon/job_file.hpp"

#include <fmt/core.h>
#include <future>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

#include "daemon/store_gate.hpp"
#include "runtime/clock.hpp"
#include "runtime/files/files.hpp"
#include "runtime/files/store.hpp"
#include "runtime/loop.hpp"
#include "runtime/system_refusal.hpp"
#include "runtime/threads.hpp"

namespace grapevine::daemon {
namespace {

constexpr const char* kJobsBucket = "j";
/// Rows that `load` holds at once. One has at most a little over 1 MiB.
constexpr std::size_t kLoadedRows = 32;
/// Asking costs as much as a small commit, and the reserve is far larger than what is written in
/// this time.
constexpr Duration kSpaceLifetime = std::chrono::milliseconds(10);

}  // namespace

struct JobFile::State : std::enable_shared_from_this<State> {
    explicit State(std::filesystem::path path) : folder(std::move(path)) {}

    /// Detached, because a disk that does not answer cannot be interrupted.
    Outcome<void> start() {
        const std::scoped_lock lock(starting);
        if (ended.valid()) return {};
        std::promise<void> ending;
        std::future<void> future = ending.get_future();
        GV_TRY(runtime::start_thread([self = shared_from_this(),
                                      ending = std::move(ending)]() mutable {
            self->loop.run();
            self->store.reset();
            ending.set_value();
        })).detach();
        ended = std::move(future);
        return {};
    }

    template <typename T>
    void post(std::move_only_function<Outcome<T>()> work, Done<T> done) {
        if (const auto started = start(); !started) return done(std::unexpected(started.error()));
        loop.post([this, work = std::move(work), done = std::move(done)]() mutable {
            std::unique_lock lock(using_store);
            Outcome<T> outcome = work();
            lock.unlock();
            done(std::move(outcome));
        });
    }

    Outcome<void> open() {
        if (store) return {};
        auto opened = runtime::Store::open(folder, runtime::Store::Kind::jobs);
        if (!opened) {
            if (opened.error().code == Refusal::Code::internal) {
                opened.error().cure = fmt::format(
                    "move {} away, and restart the daemon; it then fetches the jobs that other "
                    "hosts have",
                    folder.string());
            }
            return std::unexpected(opened.error());
        }
        GV_TRY_VOID(runtime::sync_path(folder.parent_path()));
        GV_TRY_VOID(runtime::sync_path(folder.parent_path().parent_path()));
        store = *std::move(opened);
        return {};
    }

    Outcome<protocol::DiskSpace> commit(protocol::CommitJobs commit) {
        if (load_failure) return std::unexpected(*load_failure);
        if (!commit.written.empty()) GV_TRY_VOID(open());
        if (!store) return measure();
        std::vector<runtime::StoreWrite> writes;
        writes.reserve(commit.written.size());
        for (const protocol::KeyRange& keys : commit.erased)
            GV_TRY_VOID(store->erase(kJobsBucket, keys.first, keys.last));
        for (protocol::StoreRow& row : commit.written)
            writes.push_back({kJobsBucket, std::move(row.key), std::move(row.value)});
        if (!commit.is_empty()) GV_TRY_VOID(store->apply(writes, runtime::Durability::flush));
        if (commit.is_scrubbed) {
            GV_TRY_VOID(store->scrub());
        } else if (!commit.erased.empty() || commit.written.empty()) {
            GV_TRY_VOID(store->shrink());
        }
        return measure();
    }

    Outcome<protocol::DiskSpace> measure() {
        if (clock.now() < measured_at + kSpaceLifetime) return space;
        std::error_code error;
        // Without a store, the state folder exists.
        const auto found =
            std::filesystem::space(store ? folder : folder.parent_path().parent_path(), error);
        if (error) {
            return std::unexpected(runtime::system_refusal(
                fmt::format("cannot find the free space for {}", folder.string()), error.value()));
        }
        const std::uint64_t unused = store ? GV_TRY(store->unused_bytes()) : 0;
        // Some file systems report no size.
        if (found.capacity > 0) space = {found.available + unused, found.capacity};
        measured_at = clock.now();
        return space;
    }

    Outcome<std::vector<protocol::StoreRow>> read(const protocol::KeyRange& keys,
                                                  std::size_t count_max) const {
        std::vector<protocol::StoreRow> rows;
        if (!store) return rows;
        for (runtime::StoreEntry& entry :
             GV_TRY(store->list(kJobsBucket, keys.first, count_max, keys.last)))
            rows.push_back({std::move(entry.key), std::move(entry.value)});
        return rows;
    }

    Outcome<protocol::JobImage> load() {
        protocol::JobImage image;
        store.reset();
        std::error_code error;
        if (!std::filesystem::exists(folder, error) && !error) return image;
        GV_TRY_VOID(open());
        for (protocol::KeyRange keys{"", "~"};;) {
            const std::vector<protocol::StoreRow> rows = GV_TRY(read(keys, kLoadedRows));
            if (rows.empty()) return image;
            for (const protocol::StoreRow& row : rows) image.add(row);
            keys.first = rows.back().key + ' ';
        }
    }

    const std::filesystem::path folder;
    const runtime::SteadyClock clock;
    runtime::Loop loop{clock};
    std::mutex starting;
    std::future<void> ended;  ///< Valid when the thread has started.
    std::mutex using_store;   ///< Guards all that follows.
    std::optional<runtime::Store> store;
    std::optional<Refusal> load_failure;
    protocol::DiskSpace space;
    Instant measured_at = Instant::min();
};

JobFile::JobFile(std::filesystem::path folder)
    : state_(std::make_shared<State>(std::move(folder))) {}

JobFile::~JobFile() {
    if (!state_->ended.valid()) return;
    state_->loop.post([&loop = state_->loop] { loop.stop(); });
    std::ignore = state_->ended.wait_for(StoreGate::kPatience);
}

void JobFile::commit(protocol::CommitJobs commit, Done<protocol::DiskSpace> done) {
    state_->post<protocol::DiskSpace>(
        [&state = *state_, commit = std::move(commit)]() mutable {
            return state.commit(std::move(commit));
        },
        std::move(done));
}

void JobFile::read(protocol::KeyRange keys, Done<std::vector<protocol::StoreRow>> done) {
    state_->post<std::vector<protocol::StoreRow>>(
        [&state = *state_, keys = std::move(keys)] { return state.read(keys, INT32_MAX); },
        std::move(done));
}

Outcome<protocol::JobImage> JobFile::load() {
    const std::scoped_lock lock(state_->using_store);
    auto image = state_->load();
    state_->load_failure = image ? std::nullopt : std::optional(image.error());
    return image;
}

Outcome<void> JobFile::remove() {
    const std::scoped_lock lock(state_->using_store);
    state_->store.reset();
    std::error_code error;
    std::filesystem::remove_all(state_->folder, error);
    if (!error) return {};
    return std::unexpected(runtime::system_refusal(
        fmt::format("cannot delete {}", state_->folder.string()), error.value()));
}

}  // namespace grapevine::daemon
