#include "cli/demo/demo_caller.hpp"

#include <algorithm>
#include <deque>
#include <fmt/core.h>
#include <future>
#include <optional>
#include <ranges>

#include "base/reader.hpp"
#include "base/text.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/net/udp_socket.hpp"

namespace grapevine::cli {
namespace {

using Ports = std::vector<std::uint16_t>;

/// For DNS, for the connection, and for the page. So at most 150 requests are under way.
constexpr Duration kCallTimeout = std::chrono::seconds(1);

/// RFC 1035, section 4.1. Each question has its own socket, so all can have the id 0.
Bytes srv_question() {
    Bytes question = {0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0};
    Writer writer(question);
    for (const auto label : std::views::split(kDemoServiceName, '.')) {
        writer.sized_text(std::string_view(label.begin(), label.end()));
    }
    writer.sized_text("");
    writer.integer<std::uint16_t>(33);  // SRV
    writer.integer<std::uint16_t>(1);   // IN
    return question;
}

/// The daemon repeats the question, and names each record by a pointer to it.
Result<Ports> read_srv_ports(ByteView answer, std::size_t question_bytes) {
    Reader reader(answer);
    GV_TRY(reader.bytes(6, "id, flags and questions"));
    const auto count = GV_TRY(reader.integer<std::uint16_t>("answers"));
    GV_TRY(reader.bytes(question_bytes - reader.position(), "question"));
    Ports ports;
    while (ports.size() < count) {
        GV_TRY(reader.bytes(10, "name, type, class and ttl"));
        const auto size = GV_TRY(reader.integer<std::uint16_t>("size"));
        Reader record(GV_TRY(reader.bytes(size, "record")));
        GV_TRY(record.bytes(4, "priority and weight"));
        ports.push_back(GV_TRY(record.integer<std::uint16_t>("port")));
    }
    return ports;
}

/// Nothing without a readable answer.
std::optional<Ports> look_up_ports(const Endpoint& dns) {
    const Bytes question = srv_question();
    std::optional<Ports> ports;
    runtime::Loop loop;
    const auto take = [&](std::span<const runtime::Received> answers) {
        if (auto read = read_srv_ports(answers.front().bytes, question.size())) ports = *read;
        loop.stop();
    };
    runtime::UdpOptions options;
    options.bind = Endpoint::v4(127, 0, 0, 1, 0);
    auto socket = runtime::UdpSocket::open(loop, options,
                                           {take, [&](const Endpoint&, Obstacle) { loop.stop(); }});
    if (!socket) return std::nullopt;
    socket->queue({dns, question});
    socket->flush();
    loop.run_for(kCallTimeout);
    return ports;
}

}  // namespace

DemoCaller::DemoCaller(const Endpoint& dns, runtime::SteadyClock clock)
    : dns_(dns),
      clock_(clock),
      thread_([this](const std::stop_token& stop) { call_until(stop); }) {}

CallerState DemoCaller::state() const {
    const std::scoped_lock lock(mutex_);
    return state_;
}

void DemoCaller::call_until(const std::stop_token& stop) {
    constexpr Duration kPeriod = Duration(std::chrono::seconds(1)) / kDemoRequestsPerSecond;
    std::deque<std::future<bool>> calls;
    for (Instant next = clock_.now(); !stop.stop_requested();) {
        std::this_thread::sleep_for(next - clock_.now());
        // Late requests are not sent in a burst.
        next = std::max(next + kPeriod, clock_.now());
        // Without a free thread the call is deferred, and `get` makes it.
        calls.push_back(std::async([this] { return call_once(); }));
        std::uint64_t ended = 0;
        std::uint64_t failed = 0;
        while (!calls.empty() &&
               calls.front().wait_for(Duration::zero()) != std::future_status::timeout) {
            ++ended;
            if (!calls.front().get()) ++failed;
            calls.pop_front();
        }
        const std::scoped_lock lock(mutex_);
        ++state_.begun;
        state_.ended += ended;
        state_.failed += failed;
    }
}

bool DemoCaller::call_once() {
    const auto ports = look_up_ports(dns_);
    if (!ports) return false;
    {
        const std::scoped_lock lock(mutex_);
        state_.listed = *ports;
        state_.listed_at = clock_.now();
    }
    if (ports->empty()) return false;
    const auto page = runtime::HttpClient({.timeout = kCallTimeout})
                          .request("GET", fmt::format("http://127.0.0.1:{}/", ports->front()));
    if (!page || page->status != 200) return false;
    const std::scoped_lock lock(mutex_);
    state_.pages[ports->front()] = trim(page->body, kBlanksAndLineEnds);
    return true;
}

}  // namespace grapevine::cli
