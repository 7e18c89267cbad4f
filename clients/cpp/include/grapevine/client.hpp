/// The client of the Grapevine gossip daemon. Threads can share all of its objects.
#pragma once

#include <grapevine/values.hpp>
#include <iterator>
#include <memory>

namespace grapevine {
namespace detail {
struct Resource;
}

/// Ends a wait early: a duration, a std::stop_token, or both. By default there is no limit.
struct WaitLimit {
    WaitLimit(std::stop_token token = {}) : stop(std::move(token)) {}
    template <typename Rep, typename Period>
    WaitLimit(std::chrono::duration<Rep, Period> time, std::stop_token token = {})
        : timeout(time), stop(std::move(token)) {}

    std::chrono::duration<double> timeout = Duration::max();
    std::stop_token stop;
};

struct CallOptions {
    bool is_idempotent = false;  ///< The request may be repeated after NoAnswer.
    WaitLimit limit{};  ///< No attempt begins after it. The default is the client's timeout.
};

/// Owns a client or a part of one, and closes it when it is destroyed or replaced.
///
/// `within(limit)` returns a view of the same object. Each call on the view has that limit instead
/// of the client's timeout. Destroying a view closes nothing.
class Handle {
public:
    explicit Handle(std::shared_ptr<detail::Resource> owned) : resource_(std::move(owned)) {}
    Handle(Handle&&) noexcept = default;
    Handle& operator=(Handle&& other) noexcept;
    ~Handle();
    /// Ends the waits of other threads. Waits for running callbacks, unless a callback calls it.
    void close() noexcept;
    bool is_closed() const noexcept;

protected:
    Handle view(const WaitLimit& limit) const;

    std::shared_ptr<detail::Resource> resource_;
    std::optional<WaitLimit> limit_;  ///< Only a view has one.
};

/// An input range of items, which ends when it is closed.
struct [[nodiscard]] Subscription : Handle {
    /// Takes an item only when it is looked at, so the cursor never passes an unseen one.
    struct Iterator {
        using value_type = Item;
        using difference_type = std::ptrdiff_t;
        Item& operator*() const { return fetch().value(); }
        bool operator==(std::default_sentinel_t) const { return !fetch(); }
        Iterator& operator++() { return fetch().reset(), *this; }
        void operator++(int) { ++*this; }
        std::optional<Item>& fetch() const { return item ? item : item = source->next(); }

        Subscription* source = nullptr;
        mutable std::optional<Item> item{};
    };

    Iterator begin() { return {this}; }
    std::default_sentinel_t end() const { return {}; }
    /// Returns nothing at the limit, or when it is closed.
    std::optional<Item> next(const WaitLimit& limit = {});
    /// The position after the last item that you have taken. Store it to continue there.
    std::string cursor() const;
    Subscription within(const WaitLimit& limit) const { return {view(limit)}; }
};

/// Publishes many events in order, from a buffer of 1 MiB. Closing it sends the rest. The client's
/// timeout bounds each of its requests; only `within` bounds a whole call.
struct [[nodiscard]] Publisher : Handle {
    /// Appends the event to the buffer, and waits while that is full.
    void publish(std::string_view topic, std::string_view payload);
    /// Waits for all earlier events, and throws PublishFailed. It also works after `close`.
    void flush();
    Publisher within(const WaitLimit& limit) const { return {view(limit)}; }
};

/// A listed instance. If it is closed while an exception unwinds the stack, it counts as crashed.
struct [[nodiscard]] Registration : Handle {
    void report(Health status, const std::string& output = "");
    /// True when an operator asks the instance to end, or deregisters it; false at the limit.
    bool wait_for_drain(const WaitLimit& limit = {}) const;
    /// Leaves all lists, then waits until the readers have the new list. The timeout, at most
    /// two minutes, also bounds the wait for a daemon that is away.
    DrainResult drain(Duration timeout = std::chrono::seconds(30));
    /// Leaves all lists, then waits for a fixed time.
    void drain_for(Duration wait);
    Registration within(const WaitLimit& limit) const { return {view(limit)}; }
};

/// A copy of the chosen instances of a service. Pickers return nothing if it is empty.
/// Equal lookups share the copy. Without `close()`, the client keeps it current for the next one.
struct [[nodiscard]] Lookup : Handle {
    /// Gives a picked instance to `attempt`, and returns its result. Tries another instance after
    /// NotSent, and after NoAnswer if the call is idempotent. Throws the last exception, or
    /// NoInstance, or Unavailable if it is unknown whether there are instances.
    template <std::invocable<const Instance&> Attempt>
    auto call(Attempt&& attempt, const CallOptions& options = {}) const {
        using Result = std::decay_t<std::invoke_result_t<Attempt&, const Instance&>>;
        if constexpr (std::is_void_v<Result>) {
            try_instances(std::ref(attempt), options);
        } else {
            std::optional<Result> result;
            try_instances([&](const Instance& to) { result.emplace(attempt(to)); }, options);
            return std::move(*result);
        }
    }
    /// Picks by weight, without those that have failed in the last 10 seconds, unless all have.
    std::optional<Instance> pick() const;
    void failed(const Instance& instance) const;
    /// True while the daemon does not keep the copy current.
    bool is_stale() const;
    std::vector<Instance> instances() const;
    std::optional<Instance> random() const;
    std::optional<Instance> nearest() const;
    /// Picks the same as `grapevine owners KEY --service NAME`, in every language.
    std::optional<Instance> owner(const std::string& key) const;
    /// True when it has this many instances; false at the limit.
    bool wait(std::size_t count = 1, const WaitLimit& limit = {}) const;
    /// The first list, then each newer one. Returns nothing at the limit, or when it is closed.
    std::optional<std::vector<Instance>> next_change(const WaitLimit& limit = {});

private:
    void try_instances(const std::function<void(const Instance&)>& attempt,
                       const CallOptions& options) const;
};

/// A copy of the keys below a prefix. Reads use whole keys, and do not wait.
struct [[nodiscard]] FollowedKeys : Handle {
    /// Throws std::invalid_argument for a key outside the prefix.
    std::optional<Entry> get(const std::string& key) const;
    /// The value, or `fallback` if the key has none.
    std::string text(const std::string& key, const std::string& fallback = "") const;
    std::vector<Entry> entries() const;  ///< Sorted by key.
    /// True while the daemon does not keep the copy current.
    bool is_stale() const;
    /// Waits for keys that differ from the last call; at first all do. Empty at the limit, or when
    /// it is closed.
    std::vector<KeyChange> changes(const WaitLimit& limit = {});
};

struct [[nodiscard]] Handler : Handle {
    Handler within(const WaitLimit& limit) const { return {view(limit)}; }
};

/// Uses one overlay of the daemon of this host. Closing it closes all that it has returned.
struct Client : Handle {
    /// Throws std::invalid_argument for wrong options. The daemon need not run yet.
    explicit Client(Options options = {});
    Client within(const WaitLimit& limit) const { return {*this, limit}; }
    /// Waits until the daemon has all registrations and subscriptions of this client.
    void ready();
    /// Calls any route, with JSON text both ways. A path without a leading / is below the overlay.
    std::string request(const std::string& method, const std::string& path,
                        const std::string& body = "");
    /// Returns the id of the event. Subscribers get the events with the ids in `after` first.
    std::string publish(const std::string& topic, std::string_view payload,
                        const Strings& after = {});
    /// For many events, this is much faster than `publish`.
    Publisher publisher();
    Subscription subscribe(const Filter& filter = {});
    Registration register_service(const Service& service);
    Lookup lookup(const std::string& name, const Strings& tags = {});
    /// Runs `answer` for each query in a new thread, for up to 64 queries at a time.
    Handler serve(const std::string& name, std::function<std::string(const Query&)> answer);
    /// Asks the members that match all of `where`, such as "dc=fra".
    QueryResult ask(const std::string& name, std::string_view payload = "",
                    const Strings& where = {}, Duration timeout = std::chrono::seconds(2));

    std::vector<Member> members();
    /// The record of the member with this name or id; by default, of this member.
    StringMap record(const std::string& member = "");
    void set_record(const std::string& key, const std::string& value);
    void erase_record(const std::string& key);

    std::optional<Entry> get(const std::string& key);
    Entry put(const std::string& key, std::string_view value, std::optional<Duration> ttl = {});
    Entry add(const std::string& key, std::int64_t amount);
    Entry change_set(const std::string& key, const Strings& add, const Strings& remove = {});
    void erase(const std::string& key);
    std::vector<Entry> entries(const std::string& prefix = "");
    /// Waits for the present keys that begin with `prefix`, and keeps a copy of them current.
    FollowedKeys follow(const std::string& prefix);

private:
    Client(const Client& viewed, const WaitLimit& limit) : Handle(viewed.view(limit)) {}
};

}  // namespace grapevine
