#include "cli/demo/demo_traffic.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "cli/json.hpp"

namespace grapevine::cli {

namespace {

constexpr std::chrono::milliseconds kTrafficRetryPause(50);
constexpr Duration kTrafficSilenceMax = std::chrono::seconds(35);
constexpr double kPublishTimeoutSeconds = 5;

}  // namespace

DemoTraffic::DemoTraffic(const DemoCluster& cluster, double events_per_second)
    : cluster_(cluster),
      events_per_second_(events_per_second),
      sightings_(cluster.size(), std::vector<Sighting>(cluster.size())),
      publishes_(cluster.size(), false) {}

DemoTraffic::~DemoTraffic() {
    stop();
    for (std::thread& thread : threads_) thread.join();
}

void DemoTraffic::start() {
    for (std::size_t daemon = 0; daemon < cluster_.size(); ++daemon) {
        threads_.emplace_back([this, daemon] { subscribe(daemon); });
    }
    threads_.emplace_back([this] { publish_all(); });
}

void DemoTraffic::stop() {
    {
        const std::lock_guard lock(mutex_);
        is_stopping_ = true;
    }
    wake_.notify_all();
}

void DemoTraffic::assign(std::size_t daemon, Part part) {
    const std::lock_guard lock(mutex_);
    publishes_[daemon] = part == Part::publishes;
    if (part == Part::none) {
        ledger_.detach(clock_.now(), daemon);
        sightings_[daemon].assign(cluster_.size(), {});
    } else {
        ledger_.attach(daemon);
    }
}

std::vector<std::vector<Sighting>> DemoTraffic::sightings() const {
    const std::lock_guard lock(mutex_);
    return sightings_;
}

DemoCounts DemoTraffic::counts() const {
    const std::lock_guard lock(mutex_);
    return ledger_.counts();
}

void DemoTraffic::pause(std::chrono::milliseconds duration) {
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, duration, [this] { return is_stopping_.load(); });
}

void DemoTraffic::subscribe(std::size_t daemon) {
    for (; !is_stopping_; pause(kTrafficRetryPause)) {
        const auto connection = cluster_.connection(daemon);
        if (!connection) continue;
        Remote remote(*connection, console_);
        EventLines lines;
        bool has_members = false;
        // It does not matter why the stream ends: the daemon was stopped or killed, or the story
        // fails because nothing arrives.
        (void)remote.stream("/events?topic=demo.%3E&members=1&from=now", kTrafficSilenceMax,
                            [&](std::string_view line) {
                                // All later changes arrive over the stream, so this list is
                                // complete.
                                if (!has_members) has_members = fetch_members(daemon, remote);
                                if (const auto event = lines.take(line)) take(daemon, *event);
                                return has_members && !is_stopping_;
                            });
        const std::lock_guard lock(mutex_);
        if (!is_stopping_) ledger_.detach(clock_.now(), daemon);
    }
}

bool DemoTraffic::fetch_members(std::size_t daemon, Remote& remote) {
    const auto answer = remote.get("/members");
    if (!answer) return false;
    const std::lock_guard lock(mutex_);
    for (std::size_t member = 0; member < cluster_.size(); ++member) {
        const json::array& listed = items_at(*answer, "members");
        const auto* const found =
            std::ranges::find(listed, cluster_.name(member),
                              [](const json::value& each) { return text_at(each, "name"); });
        see(daemon, member, found == listed.end() ? std::string() : text_at(*found, "status"));
    }
    return true;
}

void DemoTraffic::take(std::size_t daemon, const ServerEvent& event) {
    const Instant now = clock_.now();
    const json::value item = json_or_null(event.data);
    const std::lock_guard lock(mutex_);
    const auto see_member = [&](const json::value& member) {
        const bool is_gone = text_at(item, "kind") == "forgotten";
        for (std::size_t index = 0; index < cluster_.size(); ++index) {
            if (cluster_.name(index) != text_at(member, "name")) continue;
            see(daemon, index, is_gone ? std::string() : text_at(member, "status"));
        }
    };
    if (event.kind == "gap") {
        ledger_.gap();
    } else if (event.kind == "event") {
        const auto number = number_at(json_or_null(text_at(item, "payload")), "number");
        ledger_.deliver(now, daemon, static_cast<std::uint64_t>(number));
    } else if (event.kind == "member") {
        see_member(value_at(item, "member"));
    } else if (event.kind == "members") {
        for (const json::value& member : items_at(item, "members")) see_member(member);
    }
}

void DemoTraffic::see(std::size_t observer, std::size_t member, const std::string& status) {
    Sighting& sighting = sightings_[observer][member];
    if (sighting.status != status) sighting = {status, clock_.now()};
}

std::optional<std::size_t> DemoTraffic::next_publisher() {
    for (std::size_t step = 1; step <= publishes_.size(); ++step) {
        const std::size_t candidate = (last_publisher_ + step) % publishes_.size();
        if (!publishes_[candidate]) continue;
        last_publisher_ = candidate;
        return candidate;
    }
    return std::nullopt;
}

void DemoTraffic::publish_all() {
    const Duration period = duration_of(1 / events_per_second_);
    Instant next = clock_.now();
    while (!is_stopping_) {
        publish_one();
        // Late events are not sent in a burst.
        next = std::max(next + period, clock_.now());
        pause(std::chrono::duration_cast<std::chrono::milliseconds>(next - clock_.now()));
    }
}

void DemoTraffic::publish_one() {
    std::unique_lock lock(mutex_);
    const auto publisher = next_publisher();
    if (!publisher) return;
    const std::uint64_t number = next_number_++;
    // Before it is sent: a subscriber may have it before we have the answer.
    ledger_.publish(clock_.now(), number);
    lock.unlock();

    std::string failure = "it is not ready";
    if (auto connection = cluster_.connection(*publisher)) {
        connection->timeout_seconds = kPublishTimeoutSeconds;
        const auto receipt =
            Remote(*connection, console_)
                .send_bytes("POST", "/events?topic=demo.tick",
                            fmt::format("{{\"number\":{}}}", number), "application/octet-stream");
        if (receipt) return;
        failure = receipt.error().message;
    }
    lock.lock();
    ledger_.withdraw(
        number, fmt::format("{} did not accept an event: {}", cluster_.name(*publisher), failure));
}

}  // namespace grapevine::cli
