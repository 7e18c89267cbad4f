#include "session.hpp"

namespace grapevine::detail {
namespace {
constexpr std::size_t kThreadsMax = 64;  // So many queries of one handler run at a time.
thread_local bool is_own_thread = false;
}  // namespace

Resource::~Resource() {
    for (auto& each : threads) each.first.detach();  // A callback has destroyed the handle.
}

void Resource::end(const Refused* why) {
    const std::lock_guard lock(mutex);
    if (why && !is_ended) refusal = *why;
    changed.notify_all();
    is_ended = true;
}

void Resource::check() const {
    if (refusal) throw Refused(*refusal);
    if (is_ended) throw Closed("the client, or this part of it, is closed");
}

void Resource::wait(std::unique_lock<std::mutex>& lock, const WaitLimit& limit,
                    const std::function<bool()>& is_done) {
    const auto is_over = [&] { return is_ended || is_done(); };
    changed.wait_until(lock, limit.stop, after(limit.timeout), is_over);
    if (refusal) check();
}

bool Resource::spawn(std::function<void()> work) {
    threads.remove_if([](auto& each) { return each.second && (each.first.join(), true); });
    if (threads.size() >= kThreadsMax) return false;
    decltype(threads) added(1);
    added.front().first = std::thread([self = shared_from_this(), work, &entry = added.front()] {
        is_own_thread = true;
        work();
        entry.second = true;
    });
    threads.splice(threads.end(), added);
    return true;
}

void Resource::join() {
    life.request_stop();  // Without a lock, because it runs stop callbacks of the application.
    if (is_own_thread) return;  // It would wait for itself, or two callbacks for each other.
    const std::lock_guard one_at_a_time(joining);
    decltype(threads) all;
    if (const std::lock_guard lock(mutex); !threads.empty()) all.swap(threads);
    for (auto& each : all) each.first.join();
}

void Part::close() {
    session->remove(*this);
    join();
}

void Session::close() {
    std::unique_lock changing(changing_);
    const auto parts = parts_;
    for (const auto& each : parts) erase(*each.second);
    end();
    life.request_stop();
    cut_.request_stop();
    id_.clear();
    changing.unlock();
    for (const auto& each : parts) each.second->join();
    join();
    http.reset();
}

void Session::start(const WaitLimit& limit) {
    std::unique_lock lock(mutex);
    check();
    if (threads.empty()) spawn([this] { run(); });
    wait(lock, limit, [&] { return is_ready_ || !failure_.empty(); });
    if (denial_ && !is_ended) throw Refused(*denial_);
}

void Session::ready() {
    const auto deadline = after(http.options.timeout);
    start(http.options.timeout);
    std::unique_lock lock(mutex);
    wait(lock, deadline - Clock::now(), [&] { return is_ready_; });
    check();
    if (!is_ready_) throw Unavailable(failure_.empty() ? "the daemon is silent" : failure_);
}

bool Session::add(const std::shared_ptr<Part>& part) {
    start();
    const std::lock_guard changing(changing_);
    part->session = std::static_pointer_cast<Session>(shared_from_this());
    part->name = std::to_string(++part_count_);
    {
        const std::lock_guard lock(mutex);
        check();
        parts_[part->name] = part;
    }
    put(*part);
    return !(has_waiting_parts = id_.empty());
}

void Session::attach(Part& part) {
    const std::lock_guard changing(changing_);
    put(part);
}

bool Session::remove(Part& part) {
    part.end();  // Waits end at once, even if another request is slow.
    const std::lock_guard changing(changing_);
    erase(part);
    return !id_.empty();
}

void Session::put(Part& part) {
    std::unique_lock lock(part.mutex);
    if (id_.empty()) part.is_due = false;  // The next session puts it.
    const std::string body = part.is_due && !part.is_ended ? part.body() : "";
    if (body.empty()) return;
    part.is_due = false;
    lock.unlock();
    try {
        const std::string path = "sessions/" + id_ + "/" + part.route + "/" + part.name;
        const std::string answer = http.once({"PUT", path, body});
        lock.lock();
        part.accept(answer);
    } catch (const Refused& e) {
        if (e.status == 401 || e.status == 404 || e.status == 429 || e.status >= 500)
            return drop(e);
        part.end(&e);
        const std::lock_guard session_lock(mutex);
        parts_.erase(part.name);
        throw;
    } catch (const std::exception& error) {
        if (lock) lock.unlock();
        drop(error);
    }
}

void Session::erase(Part& part) {
    part.end();
    if (const std::lock_guard lock(mutex); parts_.erase(part.name) == 0 || id_.empty()) return;
    const std::string path = "sessions/" + id_ + "/parts/" + part.name;
    const bool has_failed = part.route == "registrations" && std::uncaught_exceptions() > 0;
    try {
        try {
            http.once({"DELETE", has_failed ? path + "?failure=threw%20an%20exception" : path});
        } catch (const Refused& error) {
            if (!has_failed || error.status != 400) throw;
            http.once({"DELETE", path});  // An older daemon does not know the key.
        }
    } catch (const std::exception& error) {
        drop(error);  // That ends the part too.
    }
}

void Session::drop(const std::exception& error) {
    if (cut_.stop_requested()) return;  // The first reason counts.
    cut_.request_stop();
    const auto* refused = dynamic_cast<const Refused*>(&error);
    const int status = refused && id_.empty() ? refused->status : 0;
    id_.clear();
    const std::lock_guard lock(mutex);
    is_ready_ = false;
    failure_ = error.what();
    denial_.reset();
    if (status == 400 || status == 401 || status == 403) denial_ = *refused;
    changed.notify_all();
}

void Session::run() {
    std::string reported;
    for (int failures = 0; failures == 0 || http.sleep(pause_after(failures - 1)); ++failures) {
        std::size_t searched = 0;
        // A line without its end was cut, and will come again.
        const auto take_lines = [&](std::string& text) {
            std::size_t begin = 0, end = text.find('\n', searched);
            for (; end != std::string::npos; end = text.find('\n', begin = end + 1)) {
                const auto line = std::string_view(text).substr(begin, end - begin);
                if (line.starts_with("data: ") && take(parse(line.substr(6)))) {
                    failures = 0;
                    reported.clear();
                }
            }
            searched = text.erase(0, begin).size();
        };
        std::unique_lock changing(changing_);
        const std::stop_token cut = (cut_ = std::stop_source()).get_token();
        changing.unlock();
        try {
            http.reset();
            http.exchange({"POST", "sessions"}, cut, take_lines);
            throw Error("the connection to the daemon was lost");
        } catch (const std::exception& error) {
            const std::lock_guard again(changing_);
            drop(error);
        }
        if (!is_ended && reported != failure_) http.report(reported = failure_);
    }
}

bool Session::take(Json item) {
    const std::string type = item["type"].text();
    if (type == "session") return restore(item["id"].text());
    if (type == "ended") throw Error("the daemon has ended the stream: " + item["reason"].text());
    std::unique_lock lock(mutex);
    const auto found = parts_.find(item["subscription"].text());
    if (found == parts_.end()) return false;
    const std::shared_ptr<Part> part = found->second;
    lock.unlock();
    std::unique_lock part_lock(part->mutex);
    const std::string failure = part->is_ended ? "" : part->take(type, item);
    part_lock.unlock();
    part->changed.notify_all();
    if (!failure.empty()) http.report(failure);
    return false;
}

bool Session::restore(const std::string& id) {
    Strings refusals;
    std::unique_lock changing(changing_);
    if (!is_ended) id_ = id;
    const auto parts = parts_;
    for (const auto& [name, part] : parts) {
        if (const std::lock_guard lock(part->mutex); !part->is_ended) part->is_due = true;
        try {
            put(*part);
        } catch (const Refused& error) {
            refusals.emplace_back(error.what());
        }
    }
    const bool is_restored = !id_.empty();
    if (const std::lock_guard lock(mutex); is_restored) {
        is_ready_ = true;
        has_waiting_parts = false;
        failure_.clear();
        denial_.reset();
        changed.notify_all();
    }
    changing.unlock();
    for (const std::string& each : refusals) http.report(each);
    return is_restored;
}

}  // namespace grapevine::detail
