#include "cli/reader_wait.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <mutex>
#include <thread>

#include "cli/commands/service.hpp"
#include "cli/json.hpp"
#include "cli/views/text.hpp"
#include "control/limits.hpp"
#include "runtime/clock.hpp"
#include "runtime/http/http_client.hpp"

namespace grapevine::cli {
namespace {

/// Names the readers that take longer than a drain usually does.
void explain_wait(const std::vector<AwaitedList>& lists, const Console& console,
                  const std::stop_token& stop) {
    constexpr std::chrono::milliseconds kUsual(3000);
    runtime::interrupt_requests_at(stop);
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, stop, kUsual, [] { return false; });
    for (const AwaitedList& one : lists) {
        if (stop.stop_requested()) return;
        // If this fails, so does the request that decides.
        const auto answer =
            await_readers(one.connection, console, one.name, one.purpose, kUsual.count(), stop);
        if (!answer || value_at(*answer, "is_confirmed") == true) continue;
        const std::string readers = fmt::to_string(fmt::join(unconfirmed_readers(*answer), "; "));
        console.err << fmt::format("waiting for {}\n", safe_text(readers)) << std::flush;
        return;
    }
}

}  // namespace

Attempt<json::value> over_a_restart(Instant end, const std::stop_token& stop,
                                    const std::function<Attempt<json::value>()>& request) {
    // A daemon that is restarted is back within seconds.
    constexpr Duration kRestartMax = std::chrono::seconds(10);
    const runtime::SteadyClock clock;
    for (;;) {
        auto answer = request();
        const bool is_away = !answer && (answer.error().code == ExitCode::unreachable ||
                                         answer.error().problem.ends_with(":unavailable"));
        end = std::min(end, clock.now() + kRestartMax);
        if (!is_away || stop.stop_requested() || clock.now() >= end) return answer;
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
}

std::vector<std::string> unconfirmed_readers(const json::value& answer) {
    std::vector<std::string> names;
    for (const json::value& reader : items_at(answer, "readers")) {
        const std::string state = text_at(reader, "state");
        if (state != "behind" && state != "refused") continue;
        const std::string who = text_at(reader, "who");
        names.push_back(fmt::format("{}{} on {} ({})", text_at(reader, "kind"),
                                    who.empty() ? "" : " " + who, text_at(reader, "host"),
                                    text_at(reader, "reason")));
    }
    return names;
}

Attempt<json::value> await_readers(Connection connection, const Console& console,
                                   const std::string& name, const ReaderWait& purpose,
                                   std::int64_t wait_ms, const std::stop_token& stop) {
    constexpr auto kRoundMs = static_cast<std::int64_t>(kReaderWaitMsMax);
    connection.timeout_seconds += static_cast<double>(std::min(wait_ms, kRoundMs)) / 1000;
    Remote remote(connection, console);
    const auto is_behind = [](const json::value& each) {
        return text_at(each, "state") == "behind";
    };
    const runtime::SteadyClock clock;
    const Instant end = clock.now() + std::chrono::milliseconds(wait_ms);
    for (;;) {
        std::int64_t left_ms = 0;
        auto answer = over_a_restart(end, stop, [&] {
            left_ms = (end - clock.now()) / std::chrono::milliseconds(1);
            json::object body{{"drain", purpose.is_drain},
                              {"wait_ms", std::clamp<std::int64_t>(left_ms, 1, kRoundMs)}};
            if (!purpose.evicted.empty()) body["evicted"] = purpose.evicted;
            return remote.send("POST", service_path(name) + "/confirm", body);
        });
        if (!answer || left_ms <= kRoundMs ||
            std::ranges::none_of(items_at(*answer, "readers"), is_behind))
            return answer;
    }
}

Attempt<void> check_confirmed(const Attempt<json::value>& tried, const Console& console) {
    if (!tried) return std::unexpected(tried.error());
    const json::value& answer = *tried;
    for (const json::value& reader : items_at(answer, "readers")) {
        if (text_at(reader, "kind") != "daemon" || text_at(reader, "state") != "assumed") continue;
        console.err << fmt::format("warning: {} has not confirmed the list of '{}': {}\n",
                                   safe_text(text_at(reader, "host")),
                                   safe_text(text_at(answer, "name")),
                                   safe_text(text_at(reader, "reason")));
    }
    if (value_at(answer, "is_confirmed") == true) return {};
    return fail(ExitCode::timed_out,
                fmt::format("not all readers of '{}' have its present list: {}",
                            text_at(answer, "name"), fmt::join(unconfirmed_readers(answer), "; ")),
                "see 'grapevine info' on their hosts, or wait longer with --timeout; "
                "if a template keeps its minimum, start another instance; "
                "if such a host is off, run 'grapevine retire HOST'");
}

bool has_no_usable_instance(Connection connection, const Console& console,
                            const std::string& name) {
    connection.timeout_seconds = std::min(connection.timeout_seconds, kAwakeSeconds);
    Remote remote(connection, console);
    const auto is_empty = [&](const std::string& query) {
        const auto answer = remote.get(service_path(name) + query);
        return answer && items_at(*answer, "instances").empty();
    };
    // The agreed list has the instances that only this host avoids, and reading it starts no
    // probes. A template can fail open although its service does not.
    return is_empty("?policy=none&limit=1") && is_empty("?policy=all&fail_open=1&limit=1");
}

void await_all_readers(std::vector<AwaitedList>& lists, const Console& console,
                       std::int64_t wait_ms, Progress progress) {
    constexpr std::size_t kAtOnce = 16;  // Half of the queries that a daemon has open.
    const runtime::SteadyClock clock;
    const Instant end = clock.now() + std::chrono::milliseconds(wait_ms);
    // The last ones get the time that is needed to ask at all.
    const Duration least =
        std::min<Duration>(std::chrono::seconds(5), std::chrono::milliseconds(wait_ms));
    std::atomic<std::size_t> next = 0;
    std::atomic<bool> has_failed = false;
    const auto work = [&] {
        for (std::size_t at = next++; at < lists.size(); at = next++) {
            AwaitedList& one = lists[at];
            const Duration left = end - clock.now();
            // One reader of all services that hangs would cost that time for each of them.
            if (left < least && has_failed && !one.purpose.evicted.empty()) continue;
            one.answer = await_readers(one.connection, console, one.name, one.purpose,
                                       std::max(left, least) / std::chrono::milliseconds(1));
            if (!one.answer || value_at(*one.answer, "is_confirmed") != true) has_failed = true;
        }
    };
    const std::jthread explaining([&](const std::stop_token& stop) {
        if (progress == Progress::shown) explain_wait(lists, console, stop);
    });
    std::vector<std::jthread> threads(std::min(lists.size(), kAtOnce));
    for (std::jthread& thread : threads) thread = std::jthread(work);
}

}  // namespace grapevine::cli
