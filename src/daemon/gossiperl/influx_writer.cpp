#include "daemon/gossiperl/influx_writer.hpp"

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <fmt/core.h>
#include <map>
#include <mutex>
#include <set>
#include <span>

#include "base/limits.hpp"
#include "daemon/limits.hpp"
#include "runtime/clock.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/log.hpp"
#include "runtime/threads.hpp"

namespace grapevine::daemon {
namespace {

constexpr std::string_view kArea = "statistics";
/// Enough for an error text of the server; other answers are short.
constexpr std::size_t kAnswerBytesMax = 64 * 1024;
/// Limits the memory for former overlays; creating a database again costs one request.
constexpr std::size_t kDatabasesMax = 1024;

enum class Fate : std::uint8_t { taken, refused, failed };

}  // namespace

struct InfluxWriter::State {
    State(InfluxSettings settings_wanted, std::string own_name, Pace pace_wanted)
        : settings(std::move(settings_wanted)),
          host_name(std::move(own_name)),
          pace(pace_wanted),
          next_log(clock.now()) {}

    void serve() {
        Duration pause = pace.batch;
        while (take_incoming(pause)) pause = send_all() ? pace.batch : next_pause();
    }

    /// Waits for points, and then `pause` for more of them. False at the end of the writer.
    bool take_incoming(Duration pause) {
        std::vector<InfluxPoint> taken;
        {
            std::unique_lock lock(mutex);
            wake.wait(lock, [this] { return is_over || counters.points_waiting > 0; });
            if (wake.wait_for(lock, pause, [this] { return is_over; })) return false;
            taken.swap(incoming);
        }
        for (InfluxPoint& point : taken) backlog[point.overlay].push_back(std::move(point));
        return true;
    }

    Duration next_pause() {
        retry = std::clamp(retry * 2, pace.retry_min, pace.retry_max);
        return std::max(retry, retry_after);
    }

    /// Sends the waiting points, overlay by overlay. Begins after the overlay that failed last, so
    /// that it does not block the others. False after a failure.
    bool send_all() {
        while (!backlog.empty()) {
            auto entry = backlog.upper_bound(last_overlay);
            if (entry == backlog.end()) entry = backlog.begin();
            last_overlay = entry->first;
            std::vector<InfluxPoint>& points = entry->second;
            const std::size_t count = std::min(points.size(), kInfluxBatchMax);
            const Fate fate = send(last_overlay, std::span(points).first(count));
            if (!note(fate, count)) return false;
            if (fate == Fate::failed) return false;
            points.erase(points.begin(), points.begin() + static_cast<std::ptrdiff_t>(count));
            if (points.empty()) backlog.erase(entry);
        }
        return true;
    }

    /// Counts and logs the result. False at the end of the writer.
    bool note(Fate fate, std::size_t count) {
        const std::scoped_lock lock(mutex);
        if (is_over) return false;
        if (fate == Fate::failed) {
            ++counters.requests_failed;
        } else {
            counters.points_waiting -= count;
            (fate == Fate::taken ? counters.points_written : counters.points_dropped_refused) +=
                count;
            retry = Duration{};
        }
        const bool is_overflowing = counters.points_dropped_full > dropped_full_said;
        if (fate == Fate::taken) trouble = influx_place(settings) + " is too slow";
        if ((fate != Fate::taken || is_overflowing) && clock.now() >= next_log) {
            next_log = clock.now() + pace.log;
            dropped_full_said = counters.points_dropped_full;
            // Under the lock, because the log exists only until `is_over`.
            runtime::log::warn(
                kArea,
                "{}: {} points wait, {} were refused, {} were dropped because the queue was full",
                trouble, counters.points_waiting, counters.points_dropped_refused,
                counters.points_dropped_full);
        }
        return true;
    }

    Fate send(const std::string& overlay, std::span<const InfluxPoint> batch) {
        const InfluxRequest creation = influx_creation(settings, overlay);
        const InfluxRequest points = influx_write(settings, host_name, batch);
        if (creation.url.empty()) return post(points);
        if (databases.contains(overlay)) {
            if (const Fate fate = post(points); fate != Fate::refused) return fate;
            // The database may have been dropped. Not all versions say so with 404.
            databases.erase(overlay);
        }
        // A refusal can mean that the database exists (409), or that this user may only write: the
        // answer to the points decides.
        if (post(creation) == Fate::failed) return Fate::failed;
        if (databases.size() >= kDatabasesMax) databases.clear();
        databases.insert(overlay);
        return post(points);
    }

    Fate post(const InfluxRequest& request) {
        runtime::HttpClientOptions options;
        options.timeout = settings.timeout;
        options.body_bytes_max = kAnswerBytesMax;
        options.cure_when_absent = "is InfluxDB running there?";
        runtime::HttpHeaders headers;
        if (!request.authorization.empty()) {
            headers.push_back({"authorization", request.authorization});
        }
        const auto answer = runtime::HttpClient(std::move(options))
                                .request("POST", request.url, headers, request.body);
        retry_after = answer
                          ? influx_retry_after(runtime::find_header(answer->headers, "retry-after"),
                                               runtime::wall_now())
                          : Duration{};
        if (!answer) {
            // The error text would contain the URL, and so the password.
            const bool is_url = answer.error().code == Refusal::Code::invalid;
            trouble = is_url ? fmt::format("{} is not a host and port", influx_place(settings))
                             : describe(answer.error());
            return Fate::failed;
        }
        if (answer->status / 100 == 2) return Fate::taken;
        trouble = fmt::format("{} answered {}", influx_place(settings), answer->status);
        // The server accepts the same points later.
        constexpr unsigned kTooMany = 429;
        return answer->status >= 500 || answer->status == kTooMany ? Fate::failed : Fate::refused;
    }

    const InfluxSettings settings;
    const std::string host_name;
    const Pace pace;
    const runtime::SteadyClock clock;

    std::mutex mutex;
    std::condition_variable wake;
    std::vector<InfluxPoint> incoming;
    Counters counters;  ///< What waits: incoming and backlog together.
    bool is_over = false;
    bool has_thread = false;

    // Of the writer's thread alone.
    std::map<std::string, std::vector<InfluxPoint>> backlog;  ///< By overlay, oldest first.
    std::string last_overlay;
    Instant next_log;
    std::uint64_t dropped_full_said = 0;
    Duration retry{};
    Duration retry_after{};  ///< The pause that the last answer asked for.
    std::string trouble;     ///< The last problem, for the log; never a URL with its password.
    std::set<std::string> databases;  ///< Those that exist, by overlay.
};

InfluxWriter::InfluxWriter(InfluxSettings settings, std::string host_name)
    : InfluxWriter(std::move(settings), std::move(host_name), Pace{}) {}

InfluxWriter::InfluxWriter(InfluxSettings settings, std::string host_name, Pace pace)
    : state_(std::make_shared<State>(std::move(settings), std::move(host_name), pace)) {}

InfluxWriter::~InfluxWriter() {
    {
        const std::scoped_lock lock(state_->mutex);
        state_->is_over = true;
    }
    state_->wake.notify_all();
}

void InfluxWriter::write(const std::string& overlay, std::vector<control::gossiperl::Series> series,
                         WallTime at) {
    const std::scoped_lock lock(state_->mutex);
    for (auto& one : series) {
        if (state_->counters.points_waiting >= kInfluxQueueMax) {
            ++state_->counters.points_dropped_full;
            continue;
        }
        state_->incoming.push_back({overlay, std::move(one), at});
        ++state_->counters.points_waiting;
    }
    state_->wake.notify_one();
    if (state_->has_thread) return;
    // Detached, because a DNS lookup cannot be interrupted and the daemon's end must not wait. If
    // this host has no room for a thread, the next points try again.
    auto thread = runtime::start_thread([state = state_] { state->serve(); });
    if (!thread) return;
    thread->detach();
    state_->has_thread = true;
}

InfluxWriter::Counters InfluxWriter::counters() const {
    const std::scoped_lock lock(state_->mutex);
    return state_->counters;
}

}  // namespace grapevine::daemon
