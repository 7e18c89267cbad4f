#include "session.hpp"

#include "item_parser.hpp"

namespace grapevine::detail {
namespace {
constexpr std::size_t kThreadsMax = 64;  // So many queries of one handler run at a time.
thread_local bool is_own_thread = false;
// Half of the daemon's limit. From here on, each new part replaces a shared one that nobody uses.
constexpr std::size_t kPartsKeptMax = 128;
constexpr Duration kStartTimeMax(2'000);  // A daemon that hangs delays an application so long.
}  // namespace

Deadline deadline_of(const WaitLimit& limit, const Limit& of_view) {
    const WaitLimit& outer = of_view ? *of_view : limit;
    return {after(std::min(limit.timeout, outer.timeout)),
            limit.stop.stop_possible() ? limit.stop : outer.stop};
}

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

void Resource::wait(Lock& lock, const Deadline& deadline, const std::function<bool()>& is_done) {
    const auto is_over = [&] { return is_ended || is_done(); };
    changed.wait_until(lock, deadline.stop, deadline.at, is_over);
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

void Part::close(const Limit& limit) {
    session->remove(*this, session->deadline(limit), Session::IfAway::give_up);
    join();
}

Deadline Session::deadline(const Limit& limit, Duration extra_time) const {
    if (limit && limit->timeout != WaitLimit().timeout) return deadline_of(*limit);
    return deadline_of(std::chrono::duration<double>(http.options.timeout) + extra_time, limit);
}

void Session::add_publisher(const std::shared_ptr<Resource>& publisher) {
    const Lock lock(mutex);
    check();
    std::erase_if(publishers_, [](const auto& each) { return each.expired(); });
    publishers_.push_back(publisher);
}

Limit Session::close_publishers(Limit limit) {
    const Deadline until = deadline_of({}, limit);
    Lock lock(mutex);
    const auto all = publishers_;
    lock.unlock();
    for (const auto& each : all) {
        if (const auto publisher = each.lock()) publisher->close(limit);
        if (limit && limit->timeout != WaitLimit().timeout) limit->timeout = until.left();
    }
    return limit;
}

void Session::close(const Limit& limit) {
    const Limit left = close_publishers(limit);
    end();
    std::vector<std::shared_ptr<Part>> parts;
    Lock lock(mutex);
    for (const std::uint64_t name : names()) {
        if (const auto& part = slots_.at(name).part) parts.push_back(part);
        leave(name);
    }
    await(lock, deadline(left), [&] { return slots_.empty() || stream == 0; });
    drop(Closed("the client is closed"));
    slots_.clear();
    changed.notify_all();
    lock.unlock();
    life.request_stop();
    for (const auto& each : parts) each->join();
    join();
    http.reset();
}

void Session::await(Lock& lock, const Deadline& deadline, const std::function<bool()>& is_done) {
    // The writer runs on_error, which may close the client.
    while (std::this_thread::get_id() == writer_ && !queue_.empty() && !is_done()) send_next(lock);
    changed.wait_until(lock, deadline.stop, deadline.at, is_done);
}

void Session::start(Lock& lock, const Deadline& deadline) {
    check();
    if (threads.empty()) {
        start_until_ = after(kStartTimeMax);
        spawn([this] { write(); });
    }
    if (threads.size() == 1) spawn([this] { read(); });
    const Deadline until{std::min(deadline.at, start_until_), deadline.stop};
    wait(lock, until, [&] { return stream != 0 || failures_ > 0; });
    check();
    if (denial_) throw Refused(*denial_);
}

void Session::start(const Deadline& deadline) {
    Lock lock(mutex);
    start(lock, deadline);
}

bool Session::has_all_parts() const {
    return stream != 0 && (queue_.empty() || queue_.begin()->first > ready_after_);
}

void Session::ready(const Deadline& deadline) {
    Lock lock(mutex);
    start(lock, deadline);
    // The first attempt can still be refused after `start` has stopped waiting for it.
    await(lock, deadline, [&] { return is_ended || denial_ || has_all_parts(); });
    check();
    if (denial_) throw Refused(*denial_);
    if (!has_all_parts()) throw Unavailable(failures_ > 0 ? failure_ : "the daemon is silent");
}

void Session::add(const std::shared_ptr<Part>& part, const Limit& limit) {
    const Deadline until = deadline(limit);
    Lock lock(mutex);
    start(lock, until);
    insert(lock, {part}, until);
}

std::shared_ptr<Part> Session::share(const std::string& key,
                                     const std::function<std::shared_ptr<Part>()>& make,
                                     const Deadline& deadline) {
    const auto is_equal = [&](const auto& each) { return each.second.key == key; };
    Lock lock(mutex);
    if (std::ranges::none_of(slots_, is_equal)) start(lock, deadline);
    if (const auto equal = std::ranges::find_if(slots_, is_equal); equal != slots_.end()) {
        ++equal->second.users;
        return equal->second.part;
    }
    auto part = make();
    insert(lock, {.part = part, .key = key, .users = 1}, deadline);
    return part;
}

void Session::unshare(Part& part, IfUnused what) {
    const Lock lock(mutex);
    if (!slots_.contains(part.name)) return;
    Slot& slot = slots_.at(part.name);
    slot.used_at = Clock::now();
    if (--slot.users == 0 && what == IfUnused::remove) leave(part.name);
}

void Session::insert(Lock& lock, Slot slot, const Deadline& deadline) {
    const Slot* unused = nullptr;
    for (const auto& [name, each] : slots_) {
        if (each.key.empty() || each.users > 0) continue;
        if (!unused || each.used_at < unused->used_at) unused = &each;
    }
    if (unused && slots_.size() >= kPartsKeptMax) leave(unused->part->name);
    Part& part = *slot.part;
    part.session = std::static_pointer_cast<Session>(shared_from_this());
    part.name = ++part_count_;
    slots_[part.name] = std::move(slot);
    ready_after_ = enqueue(part.name);
    if (!settle(lock, part, deadline) && !has_all_parts()) has_waiting_parts = true;
}

void Session::attach(Part& part) {
    const Lock lock(mutex);
    if (slots_.contains(part.name)) enqueue(part.name);
}

void Session::attach(Part& part, const Deadline& deadline) {
    Lock lock(mutex);
    if (slots_.contains(part.name)) settle(lock, part, deadline);
}

bool Session::settle(Lock& lock, Part& part, const Deadline& deadline) {
    const std::uint64_t ticket = enqueue(part.name), begun_in = stream;
    ++slots_.at(part.name).waiters;
    await(lock, deadline, [&] { return is_ended || !queue_.contains(ticket); });
    if (slots_.contains(part.name)) --slots_.at(part.name).waiters;
    if (const Lock part_lock(part.mutex); part.refusal) part.check();
    return stream != 0 && stream == begun_in && !queue_.contains(ticket);
}

bool Session::remove(Part& part, const Deadline& deadline, IfAway what) {
    Lock lock(mutex);
    // A destructor does not wait again for what a caller has given up.
    if (!slots_.contains(part.name) || !slots_.at(part.name).part) return part.is_deleted;
    leave(part.name);
    await(lock, deadline,
          [&] { return !slots_.contains(part.name) || (stream == 0 && what == IfAway::give_up); });
    if (slots_.contains(part.name)) abandon(part.name);
    return part.is_deleted;
}

std::vector<std::shared_ptr<Part>> Session::awaitable_copies() {
    std::vector<std::shared_ptr<Part>> copies;
    const Lock lock(mutex);
    if (const auto own = std::this_thread::get_id(); own == reader_ || own == writer_) return {};
    for (const auto& [name, slot] : slots_) {
        if (slot.part && slot.part->route == "keys") copies.push_back(slot.part);
    }
    return copies;
}

std::vector<std::uint64_t> Session::names() const {
    std::vector<std::uint64_t> all;
    all.reserve(slots_.size());
    for (const auto& each : slots_) all.push_back(each.first);
    return all;
}

std::uint64_t Session::enqueue(std::uint64_t name) {
    Slot& slot = slots_.at(name);
    if (stream != 0 && slot.ticket == 0) queue_[slot.ticket = ++ticket_count_] = name;
    changed.notify_all();
    return slot.ticket;
}

void Session::leave(std::uint64_t name) {
    Slot& slot = slots_.at(name);
    if (std::exchange(slot.is_leaving, true)) return;
    slot.key.clear();
    slot.part->end();
    enqueue(name);
    // A restarted daemon still lists an instance, which must be put before it can be deleted.
    if (slot.part->route != "registrations") return abandon(name);
    slot.has_crashed = std::uncaught_exceptions() > 0;
}

void Session::abandon(std::uint64_t name) {
    slots_.at(name).part.reset();
    if (!slots_.at(name).was_put) forget(name);
}

void Session::forget(std::uint64_t name) {
    queue_.erase(slots_.at(name).ticket);
    slots_.erase(name);
    note_progress();
}

void Session::note_progress() {
    changed.notify_all();
    if (!has_all_parts()) return;
    has_waiting_parts = false;
    failures_ = 0;
}

void Session::write() {
    Lock lock(mutex);
    writer_ = std::this_thread::get_id();
    while (changed.wait(lock, life.get_token(), [&] { return !queue_.empty(); })) send_next(lock);
}

void Session::send_next(Lock& lock) {
    const auto [ticket, name] = *queue_.begin();
    const std::uint64_t begun_in = stream;
    slots_.at(name).ticket = 0;
    std::string refused;
    try {
        if (!slots_.at(name).is_leaving || !slots_.at(name).was_put) refused = put(lock, name);
        if (stream == begun_in && slots_.contains(name) && slots_.at(name).is_leaving)
            erase(lock, name);
    } catch (const std::exception& error) {
        if (stream == begun_in) drop(error);
    }
    queue_.erase(ticket);
    note_progress();
    if (refused.empty()) return;
    lock.unlock();
    http.report(refused);
    lock.lock();
}

std::string Session::request(Lock& lock, const char* method, const std::string& path,
                             const std::string& body) {
    const Call call{method, "sessions/" + id_ + "/" + path, body};
    // A short timeout of the client must not end the stream: the instances would count as crashed.
    const Deadline until{after(kSilenceMax), cut_.get_token()};
    const std::unique_ptr<Lock, void (*)(Lock*)> relock(&lock, [](Lock* it) { it->lock(); });
    lock.unlock();
    return http.once(call, until);
}

std::string Session::put(Lock& lock, std::uint64_t name) {
    // It keeps no part alive, because a part's destructor can run code of the application.
    const auto find = [&] { return slots_.contains(name) ? slots_.at(name).part.get() : nullptr; };
    std::string body;
    if (const Lock part_lock(find()->mutex); find()->is_due) {
        body = find()->body();
        find()->is_due = body.empty();
    }
    if (body.empty()) return "";
    slots_.at(name).was_put = true;
    std::string path = find()->route + "/" + std::to_string(name);
    if (find()->route == "subscriptions") path += "?batches=1";
    try {
        const auto answer = request(lock, "PUT", path, body);
        if (Part* part = find()) {
            const Lock part_lock(part->mutex);
            part->accept(answer);
        }
        return "";
    } catch (const Refused& e) {
        const bool is_session_lost = e.status == 404 && e.field != "path";
        if (is_session_lost || e.status == 401 || e.status == 429 || e.status >= 500) throw;
        for_lookups(lock, {name}, &Part::erase_saved_list);
        if (!slots_.contains(name)) return e.what();
        if (Part* part = find()) part->end(&e);
        const bool has_caller = slots_.at(name).waiters > 0;
        forget(name);
        return has_caller ? "" : e.what();
    }
}

void Session::erase(Lock& lock, std::uint64_t name) {
    std::string path = "parts/" + std::to_string(name);
    if (slots_.at(name).has_crashed) path += "?failure=threw%20an%20exception";
    if (slots_.at(name).was_put) request(lock, "DELETE", path);
    if (!slots_.contains(name)) return;
    if (const auto& part = slots_.at(name).part) part->is_deleted = true;
    forget(name);
}

void Session::for_lookups(Lock& lock, const std::vector<std::uint64_t>& of,
                          void (Part::*action)()) {
    std::vector<std::shared_ptr<Part>> lookups;
    for (const std::uint64_t name : of) {
        const auto found = slots_.find(name);
        if (found != slots_.end() && !found->second.key.empty())
            lookups.push_back(found->second.part);
    }
    if (lookups.empty()) return;
    lock.unlock();
    for (const auto& each : lookups) (*each.*action)();
    lookups.clear();
    lock.lock();
}

void Session::drop(const std::exception& error) {
    if (!cut_.request_stop()) return;  // The first reason counts.
    const auto* refused = dynamic_cast<const Refused*>(&error);
    const int status = refused && stream == 0 ? refused->status : 0;
    is_unreachable = stream == 0 && (!refused || status == kUnknownOutcome);
    stream = 0;
    queue_.clear();
    std::erase_if(slots_, [](const auto& each) { return !each.second.part; });
    for (auto& [name, slot] : slots_) {
        slot.ticket = 0;
        slot.was_put = false;
        const Lock part_lock(slot.part->mutex);
        slot.part->is_due = true;
        slot.part->changed.notify_all();
    }
    ++failures_;
    failure_ = error.what();
    denial_.reset();
    if (status == 400 || status == 401 || status == 403) denial_ = *refused;
    changed.notify_all();
}

void Session::read() {
    std::string reported;
    for (Duration pause{}; http.sleep({after(pause)});) {
        ItemParser parser;  // An item without its end was cut, and will come again.
        const auto take_lines = [&](std::string& text) {
            parser.consume(text, std::bind_front(&Session::take, this));
        };
        Lock lock(mutex);
        if (is_ended) return;
        reader_ = std::this_thread::get_id();
        const std::stop_token cut = (cut_ = std::stop_source()).get_token();
        lock.unlock();
        try {
            http.reset();
            http.once({"POST", "sessions"}, {after(http.options.timeout), cut}, take_lines);
            throw Error("the connection to the daemon was lost");
        } catch (const std::exception& error) {
            lock.lock();
            drop(error);
        }
        pause = pause_after(failures_ - 1);
        const bool is_new = std::exchange(reported, failure_) != failure_ || failures_ == 1;
        if (denial_ && denial_->status != 400) for_lookups(lock, names(), &Part::erase_saved_list);
        if (is_unreachable && !is_ended) for_lookups(lock, names(), &Part::mark_saved_list);
        lock.unlock();
        if (is_new && !is_ended) http.report(reported);
    }
}

void Session::take(Json item, std::string_view entries) {
    const auto now = Clock::now();
    if (stream != 0 && fresh_until.exchange(now + 3 * heartbeat_) < now) ++recoveries;
    if (!item) return;
    const std::string type = item["type"].text();
    if (type == "session") return restore(item);
    if (type == "ended") throw Error("the daemon has ended the stream: " + item["reason"].text());
    Lock lock(mutex);
    const auto found = slots_.find(strtoull(item["subscription"].text().c_str(), nullptr, 10));
    if (found == slots_.end() || !found->second.part) return;
    const std::shared_ptr<Part> part = found->second.part;
    lock.unlock();
    Lock part_lock(part->mutex);
    if (part->is_ended) return;
    if (type == "batch") part->take_batch(item, entries);
    const std::string failure = type == "batch" ? "" : part->take(type, item);
    if (type == "instances" || type == "keys") part->listed_in = stream_count_;
    part_lock.unlock();
    part->changed.notify_all();
    if (type == "paused") attach(*part);
    if (!failure.empty()) http.report(failure);
}

void Session::restore(Json item) {
    heartbeat_ = std::min<Duration>(Duration(item["heartbeat_ms"].number()), kSilenceMax);
    fresh_until = after(3 * heartbeat_);
    const Lock lock(mutex);
    check();
    if (stream != 0 || cut_.stop_requested()) throw Error("the stream has a second session");
    id_ = item["id"].text();
    stream = ++stream_count_;
    is_unreachable = false;
    denial_.reset();
    for (const std::uint64_t name : names()) ready_after_ = enqueue(name);
    note_progress();
}

}  // namespace grapevine::detail
