#include "outbox.hpp"
#include "session.hpp"

namespace grapevine {
namespace detail {
namespace {

constexpr std::size_t kTopicBytesMax = 128, kPayloadBytesMax = 1 << 20;
constexpr std::chrono::seconds kBusyTimeMax(60);  // The daemon waits 30 for a slow member.
constexpr std::size_t kReportsMax = 1024;  // At the limit, one says that further ones are dropped.
constexpr std::chrono::seconds kReportWaitMax(1);  // A flush may hold a lock that on_error needs.

std::string describe_failure(const PublishFailure& failure) {
    return "the events " + std::to_string(failure.first) + " to " + std::to_string(failure.last) +
           (failure.was_sent ? " may not have been" : " were not") + " published: " + failure.cause;
}

/// Sends an outbox in its own thread, with one request at a time. A second thread runs on_error,
/// which may publish and so wait for the first.
class EventSender : public Resource {
public:
    explicit EventSender(std::shared_ptr<Session> session) : session_(std::move(session)) {}

    void publish(const BatchEntry& entry, const Limit& limit) {
        Lock lock(mutex);
        const auto fits = [&] { return outbox_.fits(entry); };
        if (!fits()) wait(lock, deadline_of({}, limit), fits);
        check();
        if (!fits()) throw Unavailable("the publisher's buffer is still full; allow more time");
        if (threads.empty()) spawn([this] { run(); });
        if (threads.size() == 1) spawn([this] { report_failures(); });
        if (outbox_.is_empty()) changed.notify_all();
        outbox_.add(entry);
    }

    std::vector<PublishFailure> flush(const Limit& limit) {
        Lock lock(mutex);
        if (wait_for_answers(lock, limit)) return outbox_.take_failures();
        throw Unavailable("the events are still being sent; flush again", true);
    }

    void close(const Limit& limit) override {
        end();
        Lock lock(mutex);
        wait_for_answers(lock, limit);
        lock.unlock();
        join();  // What is left then fails, and is reported.
    }

private:
    bool wait_for_answers(Lock& lock, const Limit& limit) {
        if (std::this_thread::get_id() == reporter_) return false;  // on_error is the caller.
        const Deadline until = deadline_of({}, limit);
        const std::uint64_t count = outbox_.added_count();
        const auto is_done = [&] { return done_count_ >= count; };
        if (!changed.wait_until(lock, until.stop, until.at, is_done)) return false;
        reports_changed_.wait_until(lock, until.stop, until.at_most(kReportWaitMax).at,
                                    [&] { return reports_.empty(); });
        return true;
    }

    void run() {
        Lock lock(mutex);
        for (;;) {
            changed.wait(lock, [&] { return is_ended || !outbox_.is_empty(); });
            if (outbox_.is_empty()) break;
            Outbox::Batch batch = outbox_.take();
            lock.unlock();
            changed.notify_all();
            const std::uint64_t next = send(std::move(batch));
            lock.lock();
            done_count_ = next;
            changed.notify_all();
        }
        has_finished_ = true;
        reports_changed_.notify_all();
    }

    void report_failures() {
        Lock lock(mutex);
        reporter_ = std::this_thread::get_id();
        for (;;) {
            reports_changed_.wait(lock, [&] { return has_finished_ || !reports_.empty(); });
            if (reports_.empty()) break;
            const std::string report = reports_.front();
            lock.unlock();
            session_->http.report(report);
            lock.lock();
            reports_.pop_front();
            reports_changed_.notify_all();
        }
        reporter_ = {};
    }

    /// Returns the number of the first event that has no outcome yet.
    std::uint64_t send(Outbox::Batch batch) {
        const Call call{"POST", "batches", std::move(batch.entries), kRawBytes};
        const std::uint64_t next = batch.first + batch.count;
        const auto failure = post(call, batch.first, next - 1);
        if (!failure) return next;
        if (is_general(*failure)) return give_up(*failure);
        if (failure->status / 100 == 4) return send_singly(batch.first, call.body);
        fail(*failure);
        return next;
    }

    std::uint64_t send_singly(std::uint64_t number, std::string_view entries) {
        for (; !entries.empty(); ++number) {
            const auto [topic, payload] = BatchEntry::take(entries);
            const auto failure = post(publish_call(topic, payload), number, number);
            if (failure && is_general(*failure)) return give_up(*failure);
            if (failure) fail(*failure);
        }
        return number;
    }

    std::optional<PublishFailure> post(const Call& call, std::uint64_t first, std::uint64_t last) {
        const Clock::time_point busy_until = after(kBusyTimeMax);
        for (int failures = 0;; ++failures) {
            deadline_ = session_->deadline(WaitLimit(life.get_token()));
            try {
                // An earlier subscription must get these events.
                if (session_->has_waiting_parts) session_->ready(deadline_);
                session_->http.send(call, deadline_, IfBusy::fail);
                return {};
            } catch (const Refused& error) {
                const auto again = after(std::max(pause_after(failures), error.retry_after));
                if (error.status != 429 || again > busy_until) {
                    return {{first, last, error.what(), false, error.status, error.field}};
                }
                session_->http.sleep({again, deadline_.stop});
            } catch (const Unavailable& error) {
                return {{first, last, error.what(), error.was_sent}};
            } catch (const std::exception& error) {
                return {{first, last, error.what(), true}};
            }
        }
    }

    /// Whether each later request would wait as long, and fail in the same way.
    bool is_general(const PublishFailure& failure) const {
        if (failure.status == 0) return !failure.was_sent || deadline_.is_over();
        return failure.status == 401 || failure.status == 429 || failure.status == 503;
    }

    /// Fails all later events too, and returns as `send` does.
    std::uint64_t give_up(const PublishFailure& failure) {
        Lock lock(mutex);
        while (!outbox_.is_empty()) outbox_.take();
        const std::uint64_t next = outbox_.added_count();
        lock.unlock();
        fail(failure);
        if (failure.last + 1 < next) {
            fail({failure.last + 1, next - 1, failure.cause, false, failure.status, failure.field});
        }
        return next;
    }

    void fail(const PublishFailure& failure) {
        const Lock lock(mutex);
        outbox_.add_failure(failure);
        if (reports_.size() > kReportsMax) return;
        reports_.push_back(reports_.size() < kReportsMax
                               ? describe_failure(failure)
                               : "on_error is too slow, so reports are dropped");
        reports_changed_.notify_all();
    }

    const std::shared_ptr<Session> session_;
    Outbox outbox_;
    std::uint64_t done_count_ = 0;
    bool has_finished_ = false;        // The sending thread has ended.
    std::deque<std::string> reports_;  // A report stays here until on_error has returned.
    std::condition_variable_any reports_changed_;
    std::thread::id reporter_;
    Deadline deadline_{};  // Of the last request. Only the sending thread uses it.
};

}  // namespace
}  // namespace detail
using namespace detail;

Publisher Client::publisher() {
    auto& session = use<Session>(resource_);
    const auto sender = std::make_shared<EventSender>(std::static_pointer_cast<Session>(resource_));
    session.add_publisher(sender);
    return {Handle(sender)};
}

void Publisher::publish(std::string_view topic, std::string_view payload) {
    if (topic.size() > kTopicBytesMax) {
        throw std::invalid_argument("the topic has more than 128 bytes; shorten it");
    }
    if (payload.size() > kPayloadBytesMax) {
        throw std::invalid_argument("the payload has more than 1 MiB; split it");
    }
    use<EventSender>(resource_).publish({topic, payload}, limit_);
}

void Publisher::flush() {
    std::vector<PublishFailure> failures = use<EventSender>(resource_).flush(limit_);
    if (failures.empty()) return;
    const std::string first = describe_failure(failures.front());
    throw PublishFailed(first, std::move(failures));
}

}  // namespace grapevine
