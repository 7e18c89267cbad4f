#include <set>

#include "balancer.hpp"
#include "saved_list.hpp"
#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

constexpr std::chrono::seconds kListWait(1);  // Then a lookup takes the saved list.
constexpr std::chrono::seconds kRestartWait(4);

/// All lookups of a process share one wait for a daemon that may be restarting.
Clock::time_point end_of_restart_wait(Clock::time_point begun) {
    static std::atomic<Clock::time_point> earliest = Clock::time_point::max();
    Clock::time_point known = earliest;
    while (begun < known && !earliest.compare_exchange_weak(known, begun)) {
    }
    return std::min(known, begun) + kRestartWait;
}

struct LookupPart : Part {
    std::map<std::string, Instance> available;  // By HOST_ID/ID; also those that this host avoids.
    /// The part of the scores of `owner` that does not depend on the key: one seed for each unit of
    /// weight. The first `owner` after a change makes them.
    std::vector<std::pair<std::uint64_t, const Instance*>> seeds;
    Balancer balancer;
    std::uint64_t version = 0;
    std::optional<std::pair<std::uint64_t, std::uint64_t>> reported_outage;
    std::optional<SavedList> saved;
    Clock::time_point load_at = after(kListWait);
    bool may_load = true;  // It has had no list, and has not looked for the saved one.
    bool is_held = false;  // Nobody has followed the saved list, so `load_at` was postponed.
    Clock::time_point hold_limit;  // It leaves the caller half of its time.

    std::string take(const std::string& type, Json item) override {
        if (type != "instances") return "";
        may_load = false;
        apply(item);
        return try_saving([&] { saved->save(item); });
    }
    void erase_saved_list() override {
        Lock lock(mutex);
        may_load = false;
        report(lock, try_saving([&] { saved->erase(); }));
    }
    void mark_saved_list() override {
        Lock lock(mutex);
        if (listed_in != 0) report(lock, try_saving([&] { saved->mark_followed(); }));
    }
    bool is_load_due() const {
        return may_load && ((session->is_unreachable && !is_held) || Clock::now() >= load_at);
    }
    /// Takes the saved list, if the daemon has had its chance.
    void load_if_due(Lock& lock) {
        if (is_ended || !is_load_due()) return;
        report(lock, try_saving([&] {
                   if (is_held || !saved->is_unfollowed()) return;
                   is_held = true;
                   const Clock::time_point marked = Clock::now() - saved->time_waited();
                   const auto end = end_of_restart_wait(std::min(load_at - kListWait, marked));
                   load_at = std::min(hold_limit, end);
                   if (load_at == end && Clock::now() < end) saved->mark_waited();
               }));
        if (!is_load_due()) return;
        may_load = false;
        changed.notify_all();
        report(lock, try_saving([&] {
                   if (const json::value item = saved->load(); !item.is_null()) apply(item);
               }));
    }
    /// Like `wait`, but it takes the saved list meanwhile.
    void wait_or_load(Lock& lock, const Deadline& deadline, const std::function<bool()>& is_done) {
        while (may_load) {
            const bool was_held = is_held;
            wait(lock, {std::min(deadline.at, load_at), deadline.stop},
                 [&] { return !may_load || is_load_due() || is_done(); });
            load_if_due(lock);
            if (is_held == was_held) break;
        }
        wait(lock, deadline, is_done);
    }
    /// Returns the client's first failure of a saved list, or nothing.
    std::string try_saving(const std::function<void()>& work) const try {
        work();
        return "";
    } catch (const std::exception& error) {
        if (session->has_reported_saving.exchange(true)) return "";
        return std::string("cannot use saved lists: ") + error.what();
    }
    void report(Lock& lock, const std::string& failure) const {
        if (failure.empty()) return;
        lock.unlock();
        session->http.report(failure);
        lock.lock();
    }
    void apply(Json item) {
        seeds.clear();
        if (item["is_whole"].flag()) available.clear();
        for (const std::string& key : item["removed"].texts()) available.erase(key);
        for (const Json each : item["changed"].list()) {
            const Instance instance = read_instance(each);
            available[key_of(instance)] = instance;
        }
        balancer.update(available);
        ++version;
    }
    std::string service() const { return "'" + Json(wanted.at("name")).text() + "'"; }
    bool is_stale(Clock::time_point now = Clock::now()) const {
        return is_ended || listed_in == 0 || listed_in != session->stream ||
               now > session->fresh_until.load();
    }
    /// Takes the mutex, and warns of a stale list.
    Lock use_list() {
        Lock lock(mutex);
        const auto now = Clock::now();
        if (now >= saved->touch_at) {  // This also holds while there is no list.
            load_if_due(lock);
            report(lock, try_saving([&] { saved->touch(); }));
        }
        // The list cannot become fresh again without a change of one of these numbers.
        const std::pair outage(listed_in, session->recoveries.load());
        if (is_stale(now) && std::exchange(reported_outage, outage) != outage) {
            report(lock, "the list of " + service() + " is stale: no daemon updates it");
        }
        return lock;
    }
};

/// What one of several equal lookups owns. The mutex of the part guards it.
struct LookupShare : Resource {
    std::shared_ptr<LookupPart> part;
    std::uint64_t seen_version = 0;

    void close(const Limit&) override { leave(Session::IfUnused::remove); }
    // A handler that looks up for each request must find the list while the daemon is away.
    void release() override { leave(Session::IfUnused::keep); }
    bool is_closed() const override { return is_ended || part->is_ended; }

    void leave(Session::IfUnused what) {
        if (const Lock lock(part->mutex); is_ended.exchange(true)) return;
        part->changed.notify_all();
        part->session->unshare(*part, what);
    }
    /// Also returns at the deadline. Throws if it is closed.
    bool await(const Deadline& deadline, const std::function<bool()>& is_done) const {
        Lock lock(part->mutex);
        part->wait_or_load(lock, deadline, [&] { return is_ended || is_done(); });
        part->check();
        check();
        return is_done();
    }
};

/// One step of splitmix64.
std::uint64_t scatter(std::uint64_t value) {
    value += 0x9e3779b97f4a7c15;
    value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9;
    value = (value ^ value >> 27) * 0x94d049bb133111eb;
    return value ^ value >> 31;
}

std::uint64_t hash_of(const std::string& text) {
    std::uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
    for (const unsigned char each : text) hash = (hash ^ each) * 0x100000001b3;
    return scatter(hash);
}

}  // namespace

Lookup Client::lookup(const std::string& name, const Strings& tags) {
    auto& session = use<Session>(resource_);
    const Deadline deadline = session.deadline(limit_);
    const std::set<std::string> sorted(tags.begin(), tags.end());
    const json::object wanted{{"name", name}, {"tags", json::array(sorted.begin(), sorted.end())}};
    const std::string key = json::serialize(wanted);
    const auto make = [&, load_at = after(kListWait)] {
        auto part = make_part<LookupPart>("lookups", wanted);
        part->session = std::static_pointer_cast<Session>(resource_);
        part->saved.emplace(session.http.options, key);
        part->load_at = load_at;
        part->hold_limit = after(deadline.left() / 2);
        return part;
    };
    const auto share = std::make_shared<LookupShare>();
    try {
        share->part = std::static_pointer_cast<LookupPart>(
            session.share(key, make, deadline.at_most(kListWait)));
    } catch (const Refused&) {
        make()->erase_saved_list();  // After a denial of the stream, no part would do that.
        throw;
    }
    Lookup made{Handle(share)};
    const auto has_list = [&] { return share->part->version > 0; };
    if (share->await({Clock::now()}, has_list)) return made;
    session.start(deadline);
    const auto is_held = [&] { return share->part->may_load && share->part->is_held; };
    share->await(deadline, [&] { return has_list() || (session.stream == 0 && !is_held()); });
    return made;
}

void Lookup::try_instances(const std::function<void(const Instance&)>& attempt,
                           const CallOptions& options) const {
    const auto& share = use<LookupShare>(resource_);
    auto& part = *share.part;
    const Deadline deadline = part.session->deadline(options.limit);
    const bool has_list = share.await(deadline, [&] { return part.version > 0; });
    if (has_list && deadline.is_over()) {
        throw Unavailable("the call of " + part.service() + " was cancelled, or its time is over");
    }
    Lock lock = part.use_list();
    Balancer::Attempts attempts;
    auto picked = part.balancer.first(attempts, Clock::now());
    if (!has_list || (!picked && part.is_stale())) {
        throw Unavailable("no current list of " + part.service() + "; check that the daemon runs");
    }
    if (!picked) throw NoInstance(part.service() + " has no instance; see 'grapevine status'");
    const auto note_failure = [&] {
        lock.lock();
        if (!deadline.stop.stop_requested()) part.balancer.failed(*picked, Clock::now());
    };
    for (;;) {
        try {
            lock.unlock();
            attempt(*picked);
            lock.lock();
            return part.balancer.succeeded(*picked);
        } catch (const NotSent&) {
            note_failure();
            if (deadline.is_over()) throw;
            picked = part.balancer.next(attempts, Clock::now());
            if (!picked) throw;
        } catch (const NoAnswer&) {
            note_failure();
            if (deadline.is_over() || !options.is_idempotent) throw;
            picked = part.balancer.repeat(attempts, Clock::now());
            if (!picked) throw;
        }
    }
}

void Lookup::failed(const Instance& instance) const {
    auto& part = *use<LookupShare>(resource_).part;
    const Lock lock(part.mutex);
    part.balancer.failed(instance, Clock::now());
}

bool Lookup::is_stale() const {
    auto& part = *use<LookupShare>(resource_).part;
    const Lock lock(part.mutex);
    return resource_->is_ended || part.is_stale();
}

std::vector<Instance> Lookup::instances() const {
    auto& part = *use<LookupShare>(resource_).part;
    const Lock lock = part.use_list();
    return part.balancer.instances();
}

std::optional<Instance> Lookup::pick() const {
    auto& part = *use<LookupShare>(resource_).part;
    const Lock lock = part.use_list();
    return part.balancer.pick(Clock::now());
}

std::optional<Instance> Lookup::random() const {
    auto& part = *use<LookupShare>(resource_).part;
    const Lock lock = part.use_list();
    return part.balancer.random();
}

std::optional<Instance> Lookup::nearest() const {
    auto& part = *use<LookupShare>(resource_).part;
    const Lock lock = part.use_list();
    return part.balancer.nearest();
}

std::optional<Instance> Lookup::owner(const std::string& key) const {
    auto& part = *use<LookupShare>(resource_).part;
    const Lock lock = part.use_list();
    if (part.seeds.empty()) {
        for (const auto& [name, each] : part.available) {
            for (std::uint64_t own = hash_of(name), n = 0; std::cmp_less(n, each.weight); ++n)
                part.seeds.emplace_back(scatter(own + n), &each);
        }
    }
    const Instance* owner = nullptr;
    std::uint64_t wanted = hash_of(key), best = 0;
    for (const auto& [seed, instance] : part.seeds) {
        const std::uint64_t score = scatter(wanted ^ seed);
        if (score >= best) owner = instance;
        best = std::max(best, score);
    }
    return owner ? std::optional(*owner) : std::nullopt;
}

bool Lookup::wait(std::size_t count, const WaitLimit& limit) const {
    const auto& share = use<LookupShare>(resource_);
    return share.await(deadline_of(limit), [&] { return share.part->balancer.size() >= count; });
}

std::optional<std::vector<Instance>> Lookup::next_change(const WaitLimit& limit) {
    auto& share = use<LookupShare>(resource_);
    auto& part = *share.part;
    const auto is_new = [&] { return part.version != share.seen_version; };
    Lock lock(part.mutex);
    part.wait_or_load(lock, deadline_of(limit), [&] { return share.is_ended || is_new(); });
    if (share.is_closed() || !is_new()) return {};
    share.seen_version = part.version;
    return part.balancer.instances();
}

}  // namespace grapevine
