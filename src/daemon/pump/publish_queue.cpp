#include "daemon/pump/publish_queue.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "daemon/limits.hpp"

namespace grapevine::daemon {
namespace {

std::size_t bytes_of(const control::Publication& wanted) {
    const auto* const event = std::get_if<control::Publish>(&wanted);
    return event != nullptr ? event->payload.size()
                            : std::get<control::PublishBatch>(wanted).entries.size();
}

Refusal refusal_of(const std::optional<control::PressureView>& pressure, std::size_t waiting,
                   std::uint32_t retry_seconds) {
    const std::string again = fmt::format("try again in {} s, or publish less", retry_seconds);
    if (!pressure) {
        return {Refusal::Code::busy,
                fmt::format("the network of this host takes no more: {} events wait", waiting),
                again, "", retry_seconds};
    }
    const std::string& name =
        pressure->member_name.empty() ? control::id_text(pressure->member) : pressure->member_name;
    return {Refusal::Code::busy,
            fmt::format("member '{}' gets {} events a second and is {} behind; we publish {} a "
                        "second for it, and {} wait",
                        name, pressure->rate, pressure->backlog, pressure->limit, waiting),
            again, "", retry_seconds};
}

}  // namespace

PublishQueue::PublishQueue(runtime::Loop& loop, Hooks hooks, Duration timeout)
    : loop_(loop), hooks_(std::move(hooks)), timeout_(timeout), timer_(loop, [this] { serve(); }) {}

PublishQueue::~PublishQueue() {
    for (const Waiting& waiting : waiting_) {
        waiting.done(refuse(Refusal::Code::unavailable, "the overlay ended before it was published",
                            "publish it again when the daemon is back"));
    }
}

void PublishQueue::publish(control::Publication wanted, Done done) {
    const Instant now = loop_.now();
    const Instant ready_at = hooks_.ready_at(now);
    if (waiting_.empty() && ready_at <= now) {
        done(hooks_.publish(std::move(wanted)));
        return;
    }
    hooks_.held_up();
    if (auto refusal = check_room(now, bytes_of(wanted))) {
        ++counters_.refused;
        done(std::unexpected(std::move(*refusal)));
        return;
    }
    ++counters_.delayed;
    bytes_ += bytes_of(wanted);
    waiting_.push_back({std::move(wanted), std::move(done), now + timeout_});
    if (!timer_.is_armed()) timer_.arm(ready_at);
}

std::optional<Refusal> PublishQueue::check_room(Instant now, std::size_t bytes) const {
    const auto pressure = hooks_.pressure(now);
    const double rate = pressure ? std::max<double>(pressure->limit, 1) : 0;
    const double seconds = pressure ? static_cast<double>(waiting_.size() + 1) / rate : 0;
    const bool is_full =
        waiting_.size() >= kPublishesWaitingMax ||
        bytes > kPublishBytesWaitingMax - std::min(bytes_, kPublishBytesWaitingMax);
    const bool is_too_long = seconds > std::chrono::duration<double>(kWaitMax).count();
    if (!is_full && !is_too_long) return std::nullopt;
    return refusal_of(pressure, waiting_.size(), static_cast<std::uint32_t>(seconds) + 1);
}

void PublishQueue::serve() {
    const Instant now = loop_.now();
    while (!waiting_.empty()) {
        const Instant ready_at = hooks_.ready_at(now);
        if (ready_at > now && now < waiting_.front().until) {
            hooks_.held_up();
            timer_.arm(ready_at);
            return;
        }
        Waiting next = std::move(waiting_.front());
        waiting_.pop_front();
        bytes_ -= bytes_of(next.wanted);
        if (ready_at > now) {
            ++counters_.refused;
            next.done(std::unexpected(refusal_of(hooks_.pressure(now), waiting_.size() + 1, 1)));
            continue;
        }
        next.done(hooks_.publish(std::move(next.wanted)));
    }
}

}  // namespace grapevine::daemon
