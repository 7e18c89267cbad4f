// Subscriptions, registrations and handlers.
#include <deque>

#include "received_batch.hpp"
#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

constexpr Duration kConfirmWaitMax(120'000);  // The daemon refuses a longer wait.
constexpr Duration kUnconfirmedWait(1'000);   // Lookups learn of a change within half of this.
constexpr Duration kAnswerGrace(2'000);       // What a busy daemon may need for an answer.
// All libraries have this value: see "Losses" in clients/conformance/README.md.
constexpr Duration kLossLineInterval(10'000);

struct SubscriptionPart : Part {
    struct Unread {
        std::string type, cursor;
        std::optional<Item> item;
        std::unique_ptr<ReceivedBatch> batch{};  // It has its own items and cursor.

        bool has_item() const { return batch ? batch->has_event() : item.has_value(); }
    };
    std::deque<Unread> unread;  // The daemon limits it. The first one always has an item.
    StringMap position;
    bool is_from_oldest = false, lacks_start = false;
    std::int64_t lost_count = 0;  // Lost events that no line has reported yet.
    Clock::time_point next_loss_line_at{};

    /// Returns the line for the log, or nothing if a thread logs it later.
    std::string count_loss(std::int64_t count) {
        const auto log_later = [this, due = Deadline{next_loss_line_at, life.get_token()}] {
            due.sleep();  // Closing ends this wait, and joins the thread.
            Lock lock(mutex);
            const std::string line = pop_loss_line();
            lock.unlock();
            session->http.report(line);
        };
        const bool is_delayed =
            lost_count > 0 || (Clock::now() < next_loss_line_at && spawn(log_later));
        lost_count += count;
        return is_delayed ? "" : pop_loss_line();
    }
    std::string pop_loss_line() {
        std::string topics;
        for (const std::string& each : Json(wanted.at("topics")).texts())
            topics += (topics.empty() ? "" : ", ") + each;
        next_loss_line_at = after(kLossLineInterval);
        return "the subscription to '" + (topics.empty() ? ">" : topics) + "' has lost " +
               std::to_string(std::exchange(lost_count, 0)) +
               " event(s), counted over all topics: "
               "the program has read too slowly, or a daemon was stopped or cut off; "
               "read faster or raise retention_bytes, and read the present state again";
    }
    void pass(std::string_view cursor) {
        while (!cursor.empty()) {
            const std::string_view entry = cursor.substr(0, cursor.find(','));
            position[std::string(entry.substr(0, entry.find(':')))] = entry;
            cursor.remove_prefix(std::min(entry.size() + 1, cursor.size()));
        }
    }
    std::string cursor() {
        if (!unread.empty() && unread.front().batch) pass(unread.front().batch->cursor());
        std::string text;
        for (const auto& each : position) text += (text.empty() ? "" : ",") + each.second;
        return text;
    }
    void pop() {
        do {
            const Unread& first = unread.front();
            if (first.type == "paused") is_due = true;
            if (first.type == "paused" || first.type == "position") position.clear();
            pass(first.batch ? first.batch->cursor() : first.cursor);
            unread.pop_front();
        } while (!unread.empty() && !unread.front().has_item());
    }
    Item take_first() {
        Unread& first = unread.front();
        Item item = first.batch ? Item(first.batch->take()) : *std::exchange(first.item, {});
        if (!first.has_item()) pop();
        return item;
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
        if (!unread.front().has_item()) pop();
        return type == "gap" ? count_loss(item["last"].number() - item["first"].number() + 1) : "";
    }
    void take_batch(Json item, std::string_view entries) override {
        unread.push_back({"batch", "", {}, std::make_unique<ReceivedBatch>(item, entries)});
        if (!unread.front().has_item()) pop();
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
            session->http.send(call, {after(Duration(wire["timeout_ms"].number()))});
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

/// Leaves out empty values: the daemon has defaults for them.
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

DrainResult read_drain_result(Json answer) {
    DrainResult result{answer["is_confirmed"].flag(), {}, {}};
    for (const Json j : answer["readers"].list()) {
        const Reader each{j["host"].text(),  j["kind"].text(),   j["who"].text(),
                          j["state"].text(), j["reason"].text(), int(j["count"].number())};
        result.readers.push_back(each);
        if (each.state != "confirmed" && each.state != "assumed") result.behind.push_back(each);
    }
    return result;
}

/// The daemon waits for the readers until `deadline`, and its answer must come by `last`.
DrainResult confirm(Requester& http, const std::string& service, const Deadline& deadline,
                    const Deadline& last) {
    for (int failures = 0;; ++failures) {
        const auto may_repeat = [&] {
            return http.sleep(deadline.at_most(pause_after(failures))) && !deadline.is_over();
        };
        const json::object body{{"drain", true}, {"wait_ms", deadline.left().count()}};
        const Call call{"POST", "services/" + escape(service) + "/confirm", json::serialize(body)};
        try {
            return read_drain_result(parse(http.once(call, last)));
        } catch (const Unavailable&) {
            http.reset();
            if (!may_repeat()) throw;
        } catch (const Refused& error) {
            if (error.status != 503 || !may_repeat()) throw;
        }
    }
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
    use<Session>(resource_).add(part, limit_);
    return {Handle(part)};
}

std::optional<Item> Subscription::next(const WaitLimit& limit) {
    auto& part = use<SubscriptionPart>(resource_);
    const Deadline deadline = deadline_of(limit, limit_);
    Lock lock(part.mutex);
    part.wait(lock, deadline, [&] { return !part.unread.empty(); });
    if (part.is_ended || part.unread.empty() || deadline.stop.stop_requested()) return {};
    std::optional<Item> item = part.take_first();
    const bool needs_more = part.unread.empty() && part.is_due;
    lock.unlock();
    if (needs_more) part.session->attach(part);
    return item;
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
    use<Session>(resource_).add(part, limit_);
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
    part.session->attach(part, part.session->deadline(limit_));
}

bool Registration::wait_for_drain(const WaitLimit& limit) const {
    auto& part = use<RegistrationPart>(resource_);
    std::unique_lock lock(part.mutex);
    part.wait(lock, deadline_of(limit, limit_), [&] { return part.is_asked_to_end; });
    part.check();
    return part.is_asked_to_end;
}

void Registration::drain_for(Duration wait) {
    if (is_closed()) return deadline_of(wait, limit_).sleep();
    auto& part = use<RegistrationPart>(resource_);
    const Deadline whole = deadline_of({}, limit_);
    if (part.session->remove(part, whole.at_most(std::max(wait, kAnswerGrace)),
                             Session::IfAway::wait)) {
        whole.at_most(wait).sleep();
    } else {
        part.session->http.report("the drain cannot be confirmed: the daemon has not answered");
    }
}

DrainResult Registration::drain(Duration timeout) {
    auto& part = use<RegistrationPart>(resource_);
    timeout = std::clamp(timeout, Duration(0), kConfirmWaitMax);
    const Deadline deadline = deadline_of(timeout, limit_);
    const Deadline last = deadline_of(timeout + kAnswerGrace, limit_);
    try {
        if (!part.session->remove(part, deadline, Session::IfAway::wait)) {
            throw Error("the daemon has not answered");
        }
        return confirm(part.session->http, Json(part.wanted.at("name")).text(), deadline, last);
    } catch (const Error& error) {
        part.session->http.report(std::string("the drain cannot be confirmed: ") + error.what());
        deadline.at_most(kUnconfirmedWait).sleep();
        return {};
    }
}

Handler Client::serve(const std::string& name, std::function<std::string(const Query&)> answer) {
    const auto part = make_part<HandlerPart>("handlers", {{"name", name}});
    part->answer = std::move(answer);
    use<Session>(resource_).add(part, limit_);
    return {Handle(part)};
}

}  // namespace grapevine
