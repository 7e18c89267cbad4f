#include "raw_state.hpp"
#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

json::value call(Client& client, const char* method, const std::string& path,
                 const json::object& body = {}) {
    const auto answer = client.request(method, path, body.empty() ? "" : json::serialize(body));
    return answer.empty() ? json::value() : parse(answer);
}

/// A missing key is no failure.
void erase_key(Client& client, const std::string& path) try {
    client.request("DELETE", path);
} catch (const Refused& error) {
    if (error.status != 404 || error.field != "key") throw;
}

/// Reads the further pages of a set, which can be deleted or replaced meanwhile.
std::optional<Entry> whole(Session& session, Entry page, const Deadline& deadline) try {
    if (page.type != "set" || page.count <= std::ssize(page.elements)) return page;
    const std::string path = "state/" + escape(page.key) + "?raw=1&elements_after=";
    Strings all;
    while (!page.elements.empty()) {
        all.insert(all.end(), page.elements.begin(), page.elements.end());
        page = read_raw_entry(session.http.send({"GET", path + escape(all.back())}, deadline));
    }
    if (page.type != "set") return page;
    page.count = std::ssize(all);
    page.elements = std::move(all);
    return page;
} catch (const Refused& error) {
    if (error.status != 404 || error.field != "key") throw;
    return {};
}

}  // namespace

std::string Instance::endpoint() const {
    const bool is_ipv6 = address.find(':') != std::string::npos;
    if (port == 0) return address;
    return (is_ipv6 ? "[" + address + "]:" : address + ":") + std::to_string(port);
}

std::string Instance::url() const {
    std::string text = endpoint();
    if (port == 0 && text.find(':') != std::string::npos) text = "[" + text + "]";
    if (const auto zone = text.find('%'); zone != std::string::npos) text.insert(zone + 1, "25");
    return "http://" + text;
}

Handle& Handle::operator=(Handle&& other) noexcept {
    Handle old(std::move(other));
    resource_.swap(old.resource_);
    limit_.swap(old.limit_);
    return *this;
}

Handle::~Handle() {
    if (resource_ && resource_->process == getpid() && !limit_) resource_->release();
}

Handle Handle::view(const WaitLimit& limit) const {
    Handle made(resource_);
    made.limit_ = limit;
    return made;
}

void Handle::close() noexcept {
    if (resource_ && resource_->process == getpid()) resource_->close(limit_);
}

bool Handle::is_closed() const noexcept {
    return !resource_ || resource_->process != getpid() || resource_->is_closed();
}

Client::Client(Options options) : Handle(std::make_shared<Session>(std::move(options))) {}

void Client::ready() {
    auto& session = use<Session>(resource_);
    session.ready(session.deadline(limit_));
}

std::string Client::request(const std::string& method, const std::string& path,
                            const std::string& body) {
    auto& session = use<Session>(resource_);
    return session.http.send({method, path, body}, session.deadline(limit_));
}

std::string Client::publish(const std::string& topic, std::string_view payload,
                            const Strings& after) {
    auto& session = use<Session>(resource_);
    const Deadline deadline = session.deadline(limit_);
    if (session.has_waiting_parts) session.ready(deadline);  // A subscription must get this event.
    const auto answer = session.http.send(publish_call(topic, payload, after), deadline);
    return Json(parse(answer))["id"].text();
}

QueryResult Client::ask(const std::string& name, std::string_view payload, const Strings& where,
                        Duration timeout) {
    json::object body{{"name", name}, {"payload_base64", base64(payload)}};
    body["filter"] = to_json(where);
    body["timeout_ms"] = timeout.count();
    const Call query{"POST", "queries", json::serialize(body)};
    auto& session = use<Session>(resource_);
    const json::value answer = parse(session.http.send(query, session.deadline(limit_, timeout)));
    QueryResult result;
    for (const Json each : Json(answer)["answers"].list()) {
        result.answers.push_back({each["member"]["name"].text(), each.bytes("payload")});
    }
    for (const Json each : Json(answer)["missing"].list()) {
        result.missing[each["name"].text()] = each["reason"].text();
    }
    return result;
}

std::vector<Member> Client::members() {
    const json::value answer = call(*this, "GET", "members");
    std::vector<Member> all;
    for (const Json each : Json(answer)["members"].list()) all.push_back(read_member(each));
    return all;
}

StringMap Client::record(const std::string& member) {
    const std::string path = member.empty() ? "record" : "members/" + escape(member) + "/record";
    const json::value answer = call(*this, "GET", path);
    StringMap all;
    for (const Json j : Json(answer)["items"].list()) all[j["key"].text()] = j.bytes("value");
    return all;
}

void Client::set_record(const std::string& key, const std::string& value) {
    call(*this, "PUT", "record/" + escape(key), {{"value", value}});
}

void Client::erase_record(const std::string& key) {
    erase_key(*this, "record/" + escape(key));
}

std::optional<Entry> Client::get(const std::string& key) try {
    auto& session = use<Session>(resource_);
    const Deadline deadline = session.deadline(limit_);
    const Call read{"GET", "state/" + escape(key) + "?raw=1"};
    return whole(session, read_raw_entry(session.http.send(read, deadline)), deadline);
} catch (const Refused& error) {
    if (error.status != 404 || error.field != "key") throw;
    return {};
}

Entry Client::put(const std::string& key, std::string_view value, std::optional<Duration> ttl) {
    Call write{"PUT", "state/" + escape(key) + "?with_value=0", std::string(value), kRawBytes};
    if (ttl) write.path += "&ttl_ms=" + std::to_string(ttl->count());
    auto& session = use<Session>(resource_);
    const Deadline deadline = session.deadline(limit_);
    Entry entry = read_entry(parse(session.http.send(write, deadline)));
    entry.value = std::move(write.body);
    wait_for_copies(session, entry, deadline);
    return entry;
}

Entry Client::add(const std::string& key, std::int64_t amount) {
    const std::uint64_t size = amount < 0 ? 0 - std::uint64_t(amount) : amount;
    const json::object body{{amount < 0 ? "subtract" : "add", size}};
    return read_entry(call(*this, "PUT", "state/" + escape(key), body));
}

Entry Client::change_set(const std::string& key, const Strings& add, const Strings& remove) {
    const json::object body{{"elements_add", to_json(add)}, {"elements_remove", to_json(remove)}};
    return read_entry(call(*this, "PUT", "state/" + escape(key), body));
}

void Client::erase(const std::string& key) {
    erase_key(*this, "state/" + escape(key));
}

std::vector<Entry> Client::entries(const std::string& prefix) {
    const std::string path = "state?raw=1&limit=1000&prefix=" + escape(prefix) + "&after=";
    auto& session = use<Session>(resource_);
    const Deadline deadline = session.deadline(limit_);
    std::vector<Entry> all;
    for (std::string next;;) {
        StatePage page = read_raw_page(session.http.send({"GET", path + escape(next)}, deadline));
        for (Entry& each : page.entries) {
            if (auto entry = whole(session, std::move(each), deadline))
                all.push_back(*std::move(entry));
        }
        next = std::move(page.next);
        if (next.empty()) return all;
    }
}

}  // namespace grapevine
