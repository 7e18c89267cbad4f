// Subscriptions, registrations, lookups and handlers.
#include <deque>
#include <random>

#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

constexpr Duration kConfirmWaitMax(120'000);  // The daemon refuses a longer wait.
constexpr Duration kUnconfirmedWait(1'000);   // Lookups learn of a change within half of this.

struct SubscriptionPart : Part {
    struct Unread {
        std::string type, cursor;
        std::optional<Item> item;
    };
    std::deque<Unread> unread;  // The daemon limits it. The first one always has an item.
    StringMap position;
    bool is_from_oldest = false, lacks_start = false;

    void pass(std::string_view cursor) {
        while (!cursor.empty()) {
            const std::string_view entry = cursor.substr(0, cursor.find(','));
            position[std::string(entry.substr(0, entry.find(':')))] = entry;
            cursor.remove_prefix(std::min(entry.size() + 1, cursor.size()));
        }
    }
    std::string cursor() const {
        std::string text;
        for (const auto& each : position) text += (text.empty() ? "" : ",") + each.second;
        return text;
    }
    void pop() {
        do {
            const Unread& first = unread.front();
            if (first.type == "paused") is_due = true;
            if (first.type == "paused" || first.type == "position") position.clear();
            pass(first.cursor);
            unread.pop_front();
        } while (!unread.empty() && !unread.front().item);
    }
    std::string body() override {
        if (!unread.empty()) return "";
        json::object all = wanted;
        lacks_start = position.empty();
        if (!lacks_start) all["cursor"] = cursor();
        if (lacks_start && is_from_oldest) all["from"] = "oldest";
        return json::serialize(all);
    }
    void accept(const std::string& answer) override {
        if (!lacks_start) return;
        const std::string newer = cursor();  // Items can be taken before the answer arrives.
        pass(Json(parse(answer))["cursor"].text() + (newer.empty() ? "" : "," + newer));
    }
    std::string take(const std::string& type, Json item) override {
        unread.push_back({type, item["cursor"].text(), read_item(type, item)});
        if (!unread.front().item) pop();
        return "";
    }
};

struct RegistrationPart : Part {
    bool is_asked_to_end = false, is_removed = false;

    std::string body() override { return is_removed ? "" : Part::body(); }
    std::string take(const std::string& type, Json) override {
        is_removed |= type == "removed";
        is_asked_to_end |= is_removed || type == "drain";
        return "";
    }
};

struct LookupPart : Part {
    std::map<std::string, Instance> available;  // By HOST_ID/ID; also those that this host avoids.
    std::vector<Instance> chosen;
    bool is_new = false;

    std::string take(const std::string& type, Json item) override {
        if (type != "instances") return "";
        if (item["is_whole"].flag()) available.clear();
        for (const std::string& key : item["removed"].texts()) available.erase(key);
        for (const Json each : item["changed"].list()) {
            available[each["host_id"].text() + "/" + each["id"].text()] = read_instance(each);
        }
        chosen.clear();
        is_new = true;
        for (const auto& [key, each] : available) {
            if (!each.is_avoided) chosen.push_back(each);
        }
        return "";
    }
    /// Picks by weight among those with the least distance.
    std::optional<Instance> pick(std::int64_t (*distance)(const Instance&)) {
        thread_local std::mt19937_64 dice{std::random_device{}()};
        const std::lock_guard lock(mutex);
        const Instance* picked = nullptr;
        std::uint64_t sum = 0;
        for (const Instance& each : chosen) {
            if (each.weight <= 0 || (picked && distance(each) > distance(*picked))) continue;
            if (picked && distance(each) < distance(*picked)) sum = 0;
            sum += each.weight;
            if (dice() % sum < std::uint64_t(each.weight)) picked = &each;
        }
        return picked ? std::optional(*picked) : std::nullopt;
    }
};

struct HandlerPart : Part {
    std::function<std::string(const Query&)> answer;

    std::string failure(const std::string& why) const {
        return "no answer to the query '" + Json(wanted.at("name")).text() + "': " + why;
    }
    void reply(Json wire) try {
        const Query query{wire["from"]["name"].text(), wire.bytes("payload"), life.get_token()};
        const json::object body{{"payload_base64", base64(answer(query))}};
        const Call call{"POST", "queries/" + wire["id"].text() + "/answer", json::serialize(body)};
        try {
            session->http.send(call, Duration(wire["timeout_ms"].number()));
        } catch (const Refused& error) {
            if (error.status != 404) throw;  // Another application was faster, or nobody waits.
        }
    } catch (const std::exception& error) {
        session->http.report(failure(error.what()));
    } catch (...) {
        session->http.report(failure("the handler has thrown"));
    }
    std::string take(const std::string& type, Json item) override {
        if (type != "query" || !item["query"]) return "";
        const bool runs = spawn([this, query = *item["query"].value] { reply(query); });
        return runs ? "" : failure("too many are running");
    }
};

template <typename T>
std::shared_ptr<T> make_part(const char* route, json::object wanted) {
    auto part = std::make_shared<T>();
    part->route = route;
    part->wanted = std::move(wanted);
    return part;
}

/// Leaves out empty values: the daemon has defaults for them, or is too old to know the keys.
json::object only_given(const json::object& all) {
    const json::array empty{"", 0, false, json::array(), json::object()};
    json::object given;
    for (const auto& each : all) {
        if (std::ranges::count(empty, each.value()) == 0) given.insert(each);
    }
    return given;
}

const char* name_of(Health status) {
    if (status == Health::critical) return "critical";
    if (status == Health::warning) return "warning";
    if (status == Health::passing) return "passing";
    throw std::invalid_argument("this is no health; report passing, warning or critical");
}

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

Subscription Client::subscribe(const Filter& f) {
    const bool has_others = f.members || f.records || !f.keys.empty() || !f.services.empty();
    json::object body{{"members", f.members}, {"records", f.records}, {"state", to_json(f.keys)}};
    body["topics"] = to_json(f.topics);
    body["services"] = to_json(f.services);
    body["events"] = !f.topics.empty() || !has_others;
    const auto part = make_part<SubscriptionPart>("subscriptions", body);
    part->is_from_oldest = f.from_oldest;
    part->pass(f.cursor);
    use<Session>(resource_).add(part);
    return {Handle(part)};
}

std::optional<Item> Subscription::next(const WaitLimit& limit) {
    auto& part = use<SubscriptionPart>(resource_);
    for (const auto deadline = after(limit.timeout);; part.session->attach(part)) {
        std::unique_lock lock(part.mutex);
        const auto has_work = [&] { return !part.unread.empty() || part.is_due; };
        part.wait(lock, {deadline - Clock::now(), limit.stop}, has_work);
        if (part.is_ended || !has_work() || limit.stop.stop_requested()) return {};
        if (part.unread.empty()) continue;
        std::optional<Item> item = std::move(part.unread.front().item);
        part.pop();
        return item;
    }
}

std::string Subscription::cursor() const {
    auto& part = use<SubscriptionPart>(resource_);
    const std::lock_guard lock(part.mutex);
    return part.cursor();
}

Registration Client::register_service(const Service& s) {
    json::array checks;
    for (const Check& c : s.checks) {
        json::object check{{"type", c.type}, {"target", c.target}, {"method", c.method}};
        check.insert({{"name", c.name}, {"headers", to_json(c.headers)}, {"insecure", c.insecure}});
        check.insert({{"interval_ms", c.interval.count()}, {"timeout_ms", c.timeout.count()}});
        check.insert({{"ttl_ms", c.ttl.count()}, {"remove_after_ms", c.remove_after.count()}});
        check.insert({{"rise", c.rise}, {"fall", c.fall}});
        checks.emplace_back(only_given(check));
    }
    json::object body{{"name", s.name}, {"port", s.port}, {"id", s.id}, {"address", s.address}};
    body.insert({{"tags", to_json(s.tags)}, {"metadata", to_json(s.metadata)}, {"checks", checks}});
    body.insert({{"weight", s.weight}, {"status", name_of(s.status)}, {"needs", s.needs}});
    body.insert({{"policy", s.policy}, {"external", s.external}});
    const auto part = make_part<RegistrationPart>("registrations", only_given(body));
    use<Session>(resource_).add(part);
    return {Handle(part)};
}

void Registration::report(Health status, const std::string& output) {
    auto& part = use<RegistrationPart>(resource_);
    std::unique_lock lock(part.mutex);
    part.check();
    part.wanted["status"] = name_of(status);
    part.wanted["output"] = output;
    part.is_due = true;
    lock.unlock();
    part.session->attach(part);
}

bool Registration::wait_for_drain(const WaitLimit& limit) const {
    auto& part = use<RegistrationPart>(resource_);
    std::unique_lock lock(part.mutex);
    part.wait(lock, limit, [&] { return part.is_asked_to_end; });
    part.check();
    return part.is_asked_to_end;
}

void Registration::drain_for(Duration wait) {
    close();
    std::this_thread::sleep_for(wait);
}

DrainResult Registration::drain(Duration timeout) {
    auto& part = use<RegistrationPart>(resource_);
    try {
        // Without a stream, a daemon that has restarted may still list the instance.
        if (!part.session->remove(part)) throw Error("there is no connection to the daemon");
        timeout = std::clamp(timeout, Duration(0), kConfirmWaitMax);
        const auto path = "services/" + escape(Json(part.wanted["name"]).text()) + "/confirm";
        const auto body =
            json::serialize(json::object{{"drain", true}, {"wait_ms", timeout.count()}});
        const json::value answer = parse(part.session->http.once({"POST", path, body, timeout}));
        DrainResult result{Json(answer)["is_confirmed"].flag(), {}, {}};
        for (const Json j : Json(answer)["readers"].list()) {
            const Reader each{j["host"].text(),  j["kind"].text(),   j["who"].text(),
                              j["state"].text(), j["reason"].text(), int(j["count"].number())};
            result.readers.push_back(each);
            if (each.state != "confirmed" && each.state != "assumed") result.behind.push_back(each);
        }
        return result;
    } catch (const Error& error) {
        part.session->http.report(std::string("the drain cannot be confirmed: ") + error.what());
        std::this_thread::sleep_for(kUnconfirmedWait);
        return {};
    }
}

Lookup Client::lookup(const std::string& name, const Strings& tags) {
    const auto part = make_part<LookupPart>("lookups", {{"name", name}, {"tags", to_json(tags)}});
    if (auto& session = use<Session>(resource_); session.add(part)) {
        std::unique_lock lock(part->mutex);
        part->wait(lock, session.http.options.timeout, [&] { return part->is_new; });
    }
    return {Handle(part)};
}

std::vector<Instance> Lookup::instances() const {
    auto& part = use<LookupPart>(resource_);
    const std::lock_guard lock(part.mutex);
    return part.chosen;
}

std::optional<Instance> Lookup::random() const {
    return use<LookupPart>(resource_).pick([](const Instance&) { return std::int64_t{0}; });
}

std::optional<Instance> Lookup::nearest() const {
    const auto rtt = [](const Instance& each) { return each.rtt ? each.rtt->count() : INT64_MAX; };
    return use<LookupPart>(resource_).pick(rtt);
}

std::optional<Instance> Lookup::owner(const std::string& key) const {
    auto& part = use<LookupPart>(resource_);
    const std::lock_guard lock(part.mutex);
    const Instance* owner = nullptr;
    std::uint64_t wanted = hash_of(key), best = 0;
    for (const auto& [name, each] : part.available) {
        for (std::uint64_t own = hash_of(name), n = 0; std::cmp_less(n, each.weight); ++n) {
            const std::uint64_t score = scatter(wanted ^ scatter(own + n));
            if (score >= best) owner = &each;
            best = std::max(best, score);
        }
    }
    return owner ? std::optional(*owner) : std::nullopt;
}

bool Lookup::wait(std::size_t count, const WaitLimit& limit) const {
    auto& part = use<LookupPart>(resource_);
    std::unique_lock lock(part.mutex);
    part.wait(lock, limit, [&] { return part.chosen.size() >= count; });
    part.check();
    return part.chosen.size() >= count;
}

std::optional<std::vector<Instance>> Lookup::next_change(const WaitLimit& limit) {
    auto& part = use<LookupPart>(resource_);
    std::unique_lock lock(part.mutex);
    part.wait(lock, limit, [&] { return part.is_new; });
    if (part.is_ended || !std::exchange(part.is_new, false)) return {};
    return part.chosen;
}

Handler Client::serve(const std::string& name, std::function<std::string(const Query&)> answer) {
    const auto part = make_part<HandlerPart>("handlers", {{"name", name}});
    part->answer = std::move(answer);
    use<Session>(resource_).add(part);
    return {Handle(part)};
}

}  // namespace grapevine
