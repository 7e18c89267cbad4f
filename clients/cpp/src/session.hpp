#pragma once

#include <condition_variable>
#include <grapevine/client.hpp>
#include <list>
#include <thread>
#include <unistd.h>

#include "requester.hpp"
#include "wire.hpp"

namespace grapevine::detail {

using Lock = std::unique_lock<std::mutex>;
using Limit = std::optional<WaitLimit>;

/// For a wait that the client's timeout does not bound. The view fills in what `limit` lacks.
Deadline deadline_of(const WaitLimit& limit, const Limit& of_view = {});

/// What a handle owns. The mutex guards what changes, also in derived types.
struct Resource : std::enable_shared_from_this<Resource> {
    virtual ~Resource();
    virtual void close(const Limit& limit) = 0;
    virtual void release() { close({}); }  ///< Its handle is destroyed.
    virtual bool is_closed() const { return is_ended; }
    void end(const Refused* why = nullptr);
    void check() const;  ///< Throws why it has ended, if it has. Needs the mutex.
    /// Also returns when it is closed, and throws when it is refused.
    void wait(Lock& lock, const Deadline& deadline, const std::function<bool()>& is_done);
    bool spawn(std::function<void()> work);  ///< False if too many threads run. Needs the mutex.
    void join();                             ///< Asks its threads to stop, and waits for them.

    const pid_t process = getpid();
    std::mutex mutex, joining;
    std::condition_variable_any changed;
    std::atomic<bool> is_ended = false;
    std::stop_source life;
    std::optional<Refused> refusal;
    std::list<std::pair<std::thread, std::atomic<bool>>> threads;  ///< True: it has finished.
};

/// The child of a fork lacks our threads, and a lock may be held for ever, so it touches nothing.
template <typename T>
T& use(const std::shared_ptr<Resource>& resource) {
    if (resource && resource->process == getpid()) return static_cast<T&>(*resource);
    throw Closed("this object was moved, or belongs to the parent of a fork; make a new one");
}

struct Session;

/// What a session carries. `body`, `accept` and `take` run with the mutex.
struct Part : Resource {
    void close(const Limit& limit) override;
    virtual std::string body() { return json::serialize(wanted); }  ///< Empty: do not put it now.
    virtual void accept(const std::string& /*answer*/) {}
    /// Returns a failure for the log, or nothing.
    virtual std::string take(const std::string& type, Json item) = 0;
    virtual void take_batch(Json /*item*/, std::string_view /*entries*/) {}
    virtual void erase_saved_list() {}  ///< After a refusal. It runs without any mutex.
    virtual void mark_saved_list() {}   ///< While the daemon is away. It runs without any mutex.

    std::shared_ptr<Session> session;
    std::string route;
    std::uint64_t name = 0;
    json::object wanted;
    bool is_due = true;       ///< The daemon lacks its present state.
    bool is_deleted = false;  ///< The daemon has confirmed that. Guarded by the session's mutex.
    std::uint64_t listed_in = 0;  ///< The last stream that has brought it its instances or keys.
};

/// The one stream of a client. It is opened again after each failure, with all its parts.
///
/// One thread reads it, and another sends the requests about parts. Callers only wait for these, so
/// they can give up without harm. The mutex is taken before that of a part, and never held for I/O.
struct Session : Resource {
    explicit Session(Options options) : http(std::move(options), life.get_token()) {}
    /// Without a time in `limit`: the client's timeout, and what the daemon may take on purpose.
    Deadline deadline(const Limit& limit, Duration extra_time = {}) const;
    void close(const Limit& limit) override;
    void ready(const Deadline& deadline);
    void add(const std::shared_ptr<Part>& part, const Limit& limit);
    void add_publisher(const std::shared_ptr<Resource>& publisher);  ///< `close` closes it first.
    void start(const Deadline& deadline);  ///< Waits as `add` does, and throws a denial.
    /// Returns the part with this key, or adds that of `make`. `unshare` must follow.
    std::shared_ptr<Part> share(const std::string& key,
                                const std::function<std::shared_ptr<Part>()>& make,
                                const Deadline& deadline);
    enum class IfUnused : std::uint8_t { keep, remove };
    void unshare(Part& part, IfUnused what);
    void attach(Part& part);  ///< Puts it in the background, if it is due.
    void attach(Part& part, const Deadline& deadline);  ///< Waits, and throws a refusal.
    enum class IfAway : std::uint8_t { give_up, wait };
    /// For a registration, it is true if the daemon has deleted it.
    bool remove(Part& part, const Deadline& deadline, IfAway what);
    /// The followed keys for which the caller may wait: none in the threads of the session.
    std::vector<std::shared_ptr<Part>> awaitable_copies();

    Requester http;
    std::atomic<bool> has_waiting_parts = false;   ///< Added while the daemon was away.
    std::atomic<std::uint64_t> stream = 0;         ///< The number of the present stream, or 0.
    std::atomic<Clock::time_point> fresh_until{};  ///< Three heartbeats after its last line.
    std::atomic<std::uint64_t> recoveries = 0;     ///< How often a line has come later than that.
    std::atomic<bool> is_unreachable = false;  ///< The last attempt has failed without a refusal.
    std::atomic<bool> has_reported_saving = false;  ///< A failure of saved lists is logged once.

private:
    struct Slot {
        std::shared_ptr<Part> part;  ///< Null if only its deletion is left.
        std::uint64_t ticket = 0;    ///< Its place in the queue, until its request begins.
        bool was_put = false;        ///< In the present stream.
        bool is_leaving = false, has_crashed = false;
        int waiters = 0;    ///< Callers that would get a refusal.
        std::string key{};  ///< Only of a shared part, as the next two are.
        std::size_t users = 0;
        Clock::time_point used_at{};
    };

    // These need the mutex.
    void await(Lock& lock, const Deadline& deadline, const std::function<bool()>& is_done);
    void start(Lock& lock, const Deadline& deadline);  ///< Waits for the first attempt to connect.
    void insert(Lock& lock, Slot slot, const Deadline& deadline);
    bool settle(Lock& lock, Part& part, const Deadline& deadline);  ///< True if it was put.
    bool has_all_parts() const;
    std::vector<std::uint64_t> names() const;
    std::uint64_t enqueue(std::uint64_t name);
    void leave(std::uint64_t name);
    void abandon(std::uint64_t name);  ///< It is never put again.
    void forget(std::uint64_t name);
    void note_progress();
    void send_next(Lock& lock);
    std::string request(Lock& lock, const char* method, const std::string& path,
                        const std::string& body = "");
    std::string put(Lock& lock,
                    std::uint64_t name);  ///< Returns a refusal for the log, or nothing.
    void erase(Lock& lock, std::uint64_t name);
    void for_lookups(Lock& lock, const std::vector<std::uint64_t>& of, void (Part::*action)());
    void drop(const std::exception& error);

    Limit close_publishers(Limit limit);  ///< Returns what is left of the limit.
    void write();
    void read();
    void take(Json item, std::string_view entries);
    void restore(Json item);

    std::string id_;
    std::vector<std::weak_ptr<Resource>> publishers_;
    std::uint64_t part_count_ = 0, ticket_count_ = 0;
    std::map<std::uint64_t, Slot> slots_;
    std::map<std::uint64_t, std::uint64_t> queue_;  ///< Names by ticket, until they are answered.
    std::uint64_t ready_after_ = 0;  ///< The last ticket that adds or restores a part.
    Clock::time_point start_until_;  ///< Nobody waits longer for the first attempt to connect.
    std::stop_source cut_;
    std::thread::id writer_, reader_;
    int failures_ = 0;  ///< Since the daemon last had all parts.
    std::string failure_;
    std::optional<Refused> denial_;   ///< Set if the last attempt got 400, 401 or 403.
    std::uint64_t stream_count_ = 0;  ///< Only the reading thread uses these two.
    Duration heartbeat_{};
};

/// Waits up to a second until the current followed keys have this write or a newer one.
void wait_for_copies(Session& session, const Entry& write, const Deadline& deadline);

template <typename T>
std::shared_ptr<T> make_part(const char* route, json::object wanted) {
    auto part = std::make_shared<T>();
    part->route = route;
    part->wanted = std::move(wanted);
    return part;
}

}  // namespace grapevine::detail
