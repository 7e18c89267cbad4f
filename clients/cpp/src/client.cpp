#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

json::value call(Client& client, const char* method, const std::string& path,
                 const json::object& body = {}) {
    const auto answer = client.request(method, path, body.empty() ? "" : json::serialize(body));
    return answer.empty() ? json::value() : parse(answer);
}

/// Returns null for a missing key.
json::value call_on_key(Client& client, const char* method, const std::string& path) try {
    return call(client, method, path);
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
    const Handle old(std::exchange(resource_, std::move(other.resource_)));
    return *this;
}

void Handle::close() noexcept {
    if (resource_ && resource_->process == getpid()) resource_->close();
}

bool Handle::is_closed() const noexcept {
    return !resource_ || resource_->process != getpid() || resource_->is_ended;
}

Client::Client(Options options) : Handle(std::make_shared<Session>(std::move(options))) {}

void Client::ready() {
    use<Session>(resource_).ready();
}

std::string Client::request(const std::string& method, const std::string& path,
                            const std::string& body) {
    return use<Session>(resource_).http.send({method, path, body});
}

std::string Client::publish(const std::string& topic, std::string_view payload,
                            const Strings& after) {
    if (use<Session>(resource_).has_waiting_parts) ready();  // A subscription must get this event.
    const json::object body{
        {"topic", topic}, {"payload_base64", base64(payload)}, {"after", to_json(after)}};
    return Json(call(*this, "POST", "events", body))["id"].text();
}

QueryResult Client::ask(const std::string& name, std::string_view payload, const Strings& where,
                        Duration timeout) {
    json::object body{{"name", name}, {"payload_base64", base64(payload)}};
    body["filter"] = to_json(where);
    body["timeout_ms"] = timeout.count();
    const Call query{"POST", "queries", json::serialize(body), timeout};
    const json::value answer = parse(use<Session>(resource_).http.send(query));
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
    call_on_key(*this, "DELETE", "record/" + escape(key));
}

std::optional<Entry> Client::get(const std::string& key) {
    const json::value entry = call_on_key(*this, "GET", "state/" + escape(key));
    return entry.is_null() ? std::nullopt : std::optional(read_entry(entry));
}

Entry Client::put(const std::string& key, std::string_view value, std::optional<Duration> ttl) {
    json::object body{{"value_base64", base64(value)}};
    if (ttl) body["ttl_ms"] = ttl->count();
    return read_entry(call(*this, "PUT", "state/" + escape(key), body));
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
    call_on_key(*this, "DELETE", "state/" + escape(key));
}

std::vector<Entry> Client::entries(const std::string& prefix) {
    const std::string path = "state?limit=1000&prefix=" + escape(prefix) + "&after=";
    std::vector<Entry> all;
    for (std::string next;;) {
        const json::value page = call(*this, "GET", path + escape(next));
        for (const Json each : Json(page)["entries"].list()) all.push_back(read_entry(each));
        next = Json(page)["next"].text();
        if (next.empty()) return all;
    }
}

}  // namespace grapevine
