#include "runtime/net/resolver.hpp"

#include <algorithm>
#include <cerrno>
#include <deque>
#include <fmt/core.h>
#include <mutex>
#include <netdb.h>

#include "base/text.hpp"
#include "runtime/limits.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/system_refusal.hpp"
#include "runtime/threads.hpp"

namespace grapevine::runtime {
namespace {

struct FreeAddresses {
    void operator()(addrinfo* list) const { ::freeaddrinfo(list); }
};

Refusal refuse_lookup(const std::string& host, int code, int error_number) {
    switch (code) {
        case EAI_NONAME:
#ifdef EAI_NODATA
        case EAI_NODATA:
#endif
            return {Refusal::Code::not_found, fmt::format("there is no host {}", host),
                    "check the spelling, or give an address", ""};
        case EAI_AGAIN:
            return {Refusal::Code::unavailable,
                    fmt::format("the name server did not answer the question for {}", host),
                    "check the network and /etc/resolv.conf, or give an address", ""};
        case EAI_SYSTEM: {
            Refusal refusal = system_refusal(fmt::format("cannot look up {}", host), error_number);
            // A missing file says nothing about the name.
            if (refusal.code == Refusal::Code::not_found) refusal.code = Refusal::Code::internal;
            return refusal;
        }
        default:
            return {Refusal::Code::internal,
                    fmt::format("cannot look up {}: {}", host, ::gai_strerror(code)), "", ""};
    }
}

Outcome<std::vector<Endpoint>> look_up(const std::string& host, std::uint16_t port) {
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_DGRAM;  // One entry per address, not one per protocol.
    addrinfo* raw = nullptr;
    const int code = ::getaddrinfo(host.c_str(), nullptr, &hints, &raw);
    if (code != 0) return std::unexpected(refuse_lookup(host, code, errno));
    const std::unique_ptr<addrinfo, FreeAddresses> list(raw);
    std::vector<Endpoint> endpoints;
    for (const addrinfo* entry = list.get(); entry != nullptr; entry = entry->ai_next) {
        auto endpoint = from_socket_address(entry->ai_addr, entry->ai_addrlen);
        if (!endpoint) continue;
        endpoint->port = port;
        if (std::ranges::find(endpoints, *endpoint) == endpoints.end()) {
            endpoints.push_back(*endpoint);
        }
    }
    if (endpoints.empty()) return std::unexpected(refuse_lookup(host, EAI_NONAME, 0));
    return endpoints;
}

/// It needs no name server, and most checks have it. So it does not wait behind other names, and
/// has one more thread.
bool asks_for_localhost(std::string_view host_and_port) {
    return host_and_port.starts_with("localhost:");
}

}  // namespace

Outcome<std::vector<Endpoint>> resolve_now(std::string_view host_and_port) {
    if (const auto numeric = Endpoint::parse(host_and_port)) return std::vector{*numeric};
    const std::size_t colon = host_and_port.rfind(':');
    const std::string_view host = host_and_port.substr(0, colon);
    const std::string_view digits =
        colon == std::string_view::npos ? std::string_view() : host_and_port.substr(colon + 1);
    const auto port = parse_number<std::uint16_t>(digits);
    if (port && host.starts_with('[') && host.ends_with(']') && host.contains('%')) {
        // getaddrinfo knows the names of interfaces in "fe80::1%eth0".
        return look_up(std::string(host.substr(1, host.size() - 2)), *port);
    }
    if (!port || host.empty() || host.find_first_of("[]: ") != std::string_view::npos) {
        return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not host:port", host_and_port),
                      "write it like db1.example:9471, 10.0.0.1:9471 or "
                      "[fd00::1]:9471");
    }
    return look_up(std::string(host), *port);
}

struct Resolver::State {
    struct Question {
        std::string name;
        Loop* loop;
        Callback callback;
    };

    void serve() {
        std::unique_lock lock(mutex);
        while (!questions.empty()) {
            if (thread_count > kResolverThreadsMax && !asks_for_localhost(questions.front().name))
                break;
            Question question = std::move(questions.front());
            questions.pop_front();
            lock.unlock();
            auto answer = resolve_now(question.name);
            lock.lock();
            // Under the lock: while the resolver exists, the loop exists.
            if (is_over) return;
            answer_on(*question.loop, std::move(question.callback), std::move(answer));
        }
        --thread_count;
    }

    static void answer_on(Loop& loop, Callback callback, Outcome<std::vector<Endpoint>> answer) {
        loop.post([callback = std::move(callback), answer = std::move(answer)]() mutable {
            callback(std::move(answer));
        });
    }

    std::mutex mutex;
    std::deque<Question> questions;
    std::uint64_t refused = 0;
    std::size_t thread_count = 0;
    bool is_over = false;
};

Resolver::Resolver() : state_(std::make_shared<State>()) {}

Resolver::Counters Resolver::counters() const {
    const std::scoped_lock lock(state_->mutex);
    return {state_->questions.size(), state_->refused};
}

void Resolver::end() {
    std::deque<State::Question> forgotten;
    {
        const std::scoped_lock lock(state_->mutex);
        state_->is_over = true;
        // Their callbacks are destroyed here, on the thread of the caller, and not on ours.
        forgotten.swap(state_->questions);
    }
}

void Resolver::resolve(std::string host_and_port, Loop& loop, Callback callback) {
    const std::scoped_lock lock(state_->mutex);
    if (state_->is_over) return;
    if (state_->questions.size() >= kResolverQueueMax) {
        ++state_->refused;
        return State::answer_on(
            loop, std::move(callback),
            refuse(Refusal::Code::over_limit,
                   fmt::format("{} names already wait for their lookup", kResolverQueueMax),
                   "try again later"));
    }
    const bool is_local = asks_for_localhost(host_and_port);
    state_->questions.insert(is_local ? state_->questions.begin() : state_->questions.end(),
                             {std::move(host_and_port), &loop, std::move(callback)});
    if (state_->thread_count >= kResolverThreadsMax + (is_local ? 1 : 0)) return;
    // Detached, because getaddrinfo cannot be interrupted and the end of the daemon must not wait.
    if (auto thread = start_thread([state = state_] { state->serve(); })) {
        thread->detach();
        ++state_->thread_count;
    } else if (state_->thread_count == 0) {
        Callback unheard = std::move(state_->questions.back().callback);
        state_->questions.pop_back();
        State::answer_on(loop, std::move(unheard), std::unexpected(thread.error()));
    }
}

}  // namespace grapevine::runtime
