#pragma once

#include <condition_variable>
#include <grapevine/client.hpp>
#include <list>
#include <thread>
#include <unistd.h>

#include "requester.hpp"
#include "wire.hpp"

namespace grapevine::detail {

/// What a handle owns. The mutex guards what changes, also in derived types.
struct Resource : std::enable_shared_from_this<Resource> {
    virtual ~Resource();
    virtual void close() = 0;
    void end(const Refused* why = nullptr);
    void check() const;  ///< Throws why it has ended, if it has. Needs the mutex.
    /// Also returns when it is closed, and throws when it is refused.
    void wait(std::unique_lock<std::mutex>& lock, const WaitLimit& limit,
              const std::function<bool()>& is_done);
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
    void close() override;
    virtual std::string body() { return json::serialize(wanted); }  ///< Empty: do not put it now.
    virtual void accept(const std::string& /*answer*/) {}
    /// Returns a failure for the log, or nothing.
    virtual std::string take(const std::string& type, Json item) = 0;

    std::shared_ptr<Session> session;
    std::string route, name;
    json::object wanted;
    bool is_due = true;  ///< The daemon lacks its present state.
};

/// The one stream of a client. It is opened again after each failure, with all its parts.
struct Session : Resource {
    explicit Session(Options options) : http(std::move(options), life.get_token()) {}
    void close() override;
    void start(const WaitLimit& limit = {});  ///< Waits for the first attempt to open the stream.
    void ready();
    bool add(const std::shared_ptr<Part>& part);  ///< True if there is a stream.
    bool remove(Part& part);                      ///< True if there is a stream.
    void attach(Part& part);  ///< Puts it if it is due. Throws a refusal, which ends the part.

    Requester http;
    std::atomic<bool> has_waiting_parts = false;  ///< Added while the daemon was away.

private:
    void put(Part& part);  ///< These three need changing_.
    void erase(Part& part);
    void drop(const std::exception& error);
    void run();
    bool take(Json item);  ///< These two are true if the session has become ready.
    bool restore(const std::string& id);

    std::mutex changing_;  ///< Keeps the requests about parts in order. Taken before any mutex.
    std::string id_;       ///< Empty while there is no stream. Guarded by changing_, as these are:
    std::uint64_t part_count_ = 0;
    std::stop_source cut_;
    std::map<std::string, std::shared_ptr<Part>> parts_;  ///< Changed with both locks.
    bool is_ready_ = false;
    std::string failure_;
    std::optional<Refused> denial_;  ///< Set if the last attempt got 400, 401 or 403.
};

}  // namespace grapevine::detail
