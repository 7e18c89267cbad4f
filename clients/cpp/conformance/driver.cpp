// Obeys the lines of the conformance suite.
#include <boost/json.hpp>
#include <csignal>
#include <deque>
#include <grapevine/testing.hpp>
#include <iostream>
#include <set>
#include <spawn.h>
#include <unistd.h>

namespace {
namespace json = boost::json;
using namespace grapevine;

struct Line {
    json::object fields;

    json::value get(const char* key, const json::value& otherwise) const {
        return fields.contains(key) ? fields.at(key) : otherwise;
    }
    std::string text(const char* key) const { return std::string(get(key, "").as_string()); }
    int number(const char* key, int otherwise = 0) const {
        return int(get(key, otherwise).as_int64());
    }
    bool flag(const char* key) const { return get(key, false).as_bool(); }
    Duration time(const char* key, int otherwise = 0) const {
        return Duration(number(key, otherwise));
    }
    Strings texts(const char* key) const {
        Strings all;
        for (const auto list = get(key, json::array()); const auto& each : list.as_array()) {
            all.emplace_back(each.as_string());
        }
        return all;
    }
    StringMap map(const char* key) const {
        StringMap all;
        for (const auto given = get(key, json::object()); const auto& each : given.as_object()) {
            all[each.key()] = each.value().as_string();
        }
        return all;
    }
    /// An unknown word is a value outside the enumeration, which the library must refuse.
    Health status() const {
        std::uint8_t index = 0;
        for (const char* each : {"passing", "warning", "critical"}) {
            if (get("status", "passing") == each) break;
            ++index;
        }
        return Health(index);
    }
    /// From Latin-1 in UTF-8.
    std::string payload() const {
        std::string given = text("payload"), bytes, all;
        for (std::size_t at = 0; at < given.size(); ++at) {
            const unsigned char first = given[at];
            bytes += char(first < 0x80 ? first : first << 6 | (given[++at] & 0x3f));
        }
        for (int left = number("repeat", 1); left > 0; --left) all += bytes;
        return all;
    }
};

std::string latin(const std::string& bytes) {
    std::string text;
    for (const unsigned char each : bytes) {
        if (each >= 0x80) text += char(0xc0 | each >> 6);
        text += char(each < 0x80 ? each : each & 0xbf);
    }
    return text;
}

std::string joined(const Strings& texts) {
    std::string all;
    for (const auto& each : texts) all += (all.empty() ? "" : ",") + each;
    return all;
}

std::string show(const std::string& text) {
    return text;
}
std::string show(const Member& v) {
    return v.name + " " + v.status;
}
std::string show(const Answer& v) {
    return v.member + ": " + latin(v.payload);
}
std::string show(const Instance& v) {
    return v.id + "@" + v.host + ":" + std::to_string(v.port);
}
std::string show(const Reader& v) {
    return v.host + " " + v.kind + " " + std::to_string(v.count) + " " + v.state;
}
std::string show(const Entry& v) {
    return v.type == "counter" ? std::to_string(v.count) : latin(v.value) + joined(v.elements);
}
std::string show(const Item& item);
template <typename T>
std::string show(const std::optional<T>& value) {
    return value ? show(*value) : "none";
}

std::string show(const Item& item) {
    if (const auto* v = get_if<Event>(&item)) return "event " + v->topic + " " + latin(v->payload);
    if (const auto* v = get_if<Gap>(&item)) {
        return "gap " + std::to_string(v->first) + " " + std::to_string(v->last);
    }
    if (const auto* v = get_if<Missed>(&item)) return "missed " + v->reason;
    if (const auto* v = get_if<KeyChange>(&item)) return "key " + v->key + " " + show(v->entry);
    if (const auto* v = get_if<MemberChange>(&item)) {
        return "member " + v->kind + " " + v->member.name;
    }
    if (const auto* v = get_if<ServiceChange>(&item)) {
        return "service " + v->kind + " " + show(v->instance);
    }
    Strings changes;
    for (const auto& [key, to] : get<RecordChange>(item).changes) {
        changes.push_back(key + "=" + show(to));
    }
    return "record " + joined(changes);
}

template <typename T>
json::value distinct(const std::vector<T>& values) {
    std::set<std::string> texts;
    for (const T& each : values) texts.insert(show(each));
    return json::array(texts.begin(), texts.end());
}

template <typename T>
json::value in_order(const std::vector<T>& values) {
    json::array texts;
    for (const T& each : values) texts.emplace_back(show(each));
    return texts;
}

json::value on_keys(const std::string& verb, FollowedKeys& keys, const Line& l) {
    if (verb == "text") return json::string(keys.text(l.text("key"), "none"));
    if (verb == "is_stale") return keys.is_stale();
    return verb == "copy" ? in_order(keys.entries()) : in_order(keys.changes());
}

Service service_of(const Line& l) {
    Service service{l.text("name"),     l.number("port"), l.text("id"),
                    l.text("address"),  l.texts("tags"),  l.map("metadata"),
                    l.number("weight"), l.status(),       {},
                    l.number("needs"),  l.text("policy"), l.flag("external")};
    for (const auto checks = l.get("checks", json::array()); const auto& each : checks.as_array()) {
        const Line c{each.as_object()};
        service.checks.push_back({c.text("type"), c.text("target"), c.text("name"),
                                  c.text("method"), c.map("headers"), c.flag("insecure"),
                                  c.time("interval_ms"), c.time("timeout_ms"), c.time("ttl_ms"),
                                  c.time("remove_after_ms"), c.number("rise"), c.number("fall")});
    }
    return service;
}

std::string echo(const Query& query) {
    if (query.payload == "fail") throw std::runtime_error("asked to fail");
    return query.sender + " asks " + query.payload;
}

Strings numbers(const Line& l) {
    Strings all;
    const int size = l.number("size"), last = l.number("last");
    for (int number = l.number("first"); number <= last; ++number) {
        const std::string digits = std::to_string(number);
        all.push_back(std::string(size - digits.size(), '0') + digits);
    }
    return all;
}

std::string refusal_text(int status, const std::string& field) {
    return "error: refused " + std::to_string(status) + (field.empty() ? "" : " " + field);
}

json::value on_publisher(const std::string& verb, Publisher& publisher, const Line& l) try {
    const std::string topic = l.text("topic");
    if (verb == "flush") publisher.flush();
    if (verb == "send") publisher.publish(topic, l.payload());
    if (verb == "send_numbers") {
        for (const auto& each : numbers(l)) publisher.publish(topic, each);
    }
    return json::array();
} catch (const PublishFailed& error) {
    json::array all;
    for (const auto& each : error.failures) {
        std::string why = each.was_sent ? "error: unknown outcome" : "error: unavailable";
        if (each.status != 0) why = refusal_text(each.status, each.field);
        all.emplace_back(std::to_string(each.first) + "-" + std::to_string(each.last) + " " + why);
    }
    return all;
}

json::value tally(Subscription& subscription, const Line& l) {
    static_assert(std::ranges::input_range<Subscription>);
    json::array kinds;
    std::int64_t next = l.number("first");
    for (const Item& item : subscription) {
        std::string kind = get_if<Missed>(&item) ? "missed" : "", digits = std::to_string(next);
        digits.insert(0, l.number("size") - digits.size(), '0');
        if (const auto* event = get_if<Event>(&item); event && event->payload == digits) {
            kind = "event";
            ++next;
        } else if (const auto* gap = get_if<Gap>(&item); gap && gap->first == next) {
            kind = "gap";
            next = gap->last + 1;
        }
        if (kind.empty()) break;
        if (kinds.empty() || kinds.back().as_string() != kind) kinds.emplace_back(kind);
        if (next > l.number("last")) return kinds;
    }
    kinds.emplace_back("wrong at " + std::to_string(next));
    return kinds;
}

json::value call_once(const Lookup& lookup, const Line& l) {
    const Strings outcomes = l.texts("outcomes");
    Strings tried;
    const auto attempt = [&](const Instance& instance) {
        std::string outcome = outcomes[std::min(tried.size(), outcomes.size() - 1)];
        tried.push_back(show(instance));
        if (outcome == "not_sent") throw NotSent(outcome);
        if (outcome == "no_answer") throw NoAnswer(outcome);
        if (outcome == "other") throw std::runtime_error(outcome);
        return outcome;
    };
    CallOptions options{.is_idempotent = l.flag("is_idempotent")};
    if (l.number("timeout_ms")) options.limit = l.time("timeout_ms");
    std::string result;
    try {
        result = lookup.call(attempt, options);
    } catch (const NoInstance&) {
        result = "error: no instance";
    } catch (const Unavailable&) {
        result = "error: unavailable";
    } catch (const Closed&) {
        result = "error: closed";
    } catch (const std::runtime_error& error) {
        result = error.what();
    }
    return json::object{{"result", result},
                        {"attempts", tried.size()},
                        {"instances", distinct(tried).as_array().size()}};
}

json::value on_lookup(const std::string& verb, const Lookup& lookup, const Line& l) {
    if (verb == "wait") return lookup.wait(l.number("count"));
    if (verb == "is_stale") return lookup.is_stale();
    if (verb == "call") {
        for (int left = l.number("count", 1); left > 1; --left) call_once(lookup, l);
        return call_once(lookup, l);
    }
    if (verb == "failed") {
        for (const auto& each : lookup.instances()) {
            if (each.id == l.text("id")) lookup.failed(each);
        }
        return nullptr;
    }
    if (verb == "instances") return distinct(lookup.instances());
    Strings all;
    if (verb == "owners") {
        for (int key = 0; key < l.number("count"); ++key) {
            all.push_back(lookup.owner("é" + std::to_string(key)).value().id);
        }
        return json::array(all.begin(), all.end());
    }
    if (verb == "endpoints") {
        for (const auto& each : lookup.instances()) {
            all.push_back(each.id + " " + each.endpoint() + " " + each.url());
        }
        return distinct(all);
    }
    while (verb == "pick" && all.size() < 500) all.push_back(show(lookup.pick()));
    while (all.size() < 500)
        all.push_back(show(verb == "random" ? lookup.random() : lookup.nearest()));
    return distinct(all);
}

json::value on_registration(const std::string& verb, Registration& registration, const Line& l) {
    if (verb == "wait_for_drain") return registration.wait_for_drain();
    if (verb == "report") registration.report(l.status(), l.text("output"));
    if (verb == "drain") registration.drain_for(l.time("wait_ms"));
    if (verb != "drain_readers") return nullptr;
    const DrainResult result = registration.drain(l.time("timeout_ms", 30'000));
    Strings behind;
    for (const auto& each : result.behind) behind.push_back(each.host);
    return json::object{{"is_confirmed", result.is_confirmed},
                        {"readers", distinct(result.readers)},
                        {"behind", distinct(behind)}};
}

json::value on_client(const std::string& verb, Client& client, const Line& l) {
    const std::string key = l.text("key"), payload = l.payload();
    if (verb == "ready") client.ready();
    if (verb == "set_record") client.set_record(key, l.text("value"));
    if (verb == "delete_record") client.erase_record(key);
    if (verb == "delete") client.erase(key);
    if (verb == "members") return distinct(client.members());
    if (verb == "entries") return client.entries(l.text("prefix")).size();
    if (verb == "list") return in_order(client.entries(l.text("prefix")));
    if (verb == "set_size") return client.change_set(key, l.texts("add")).count;
    if (verb == "lookup_each") {
        int found = 0;
        for (int left = l.number("count"); left > 0; --left) {
            found += client.lookup(l.text("name")).pick().has_value();
        }
        return found;
    }
    if (verb == "publish_numbers") {
        std::set<std::string> ids;
        for (const auto& each : numbers(l)) ids.insert(client.publish(l.text("topic"), each));
        return ids.size();
    }
    if (verb == "record") {
        return json::value_from(client.record(l.text("member")));
    }
    if (verb == "request") {
        const auto body = l.fields.contains("body") ? json::serialize(l.fields.at("body")) : "";
        return json::parse(client.request(l.text("method"), l.text("path"), body));
    }
    if (verb == "ask") {
        const QueryResult result =
            client.ask(l.text("name"), payload, l.texts("where"), l.time("timeout_ms"));
        Strings all;
        for (const auto& each : result.answers) all.push_back(show(each));
        for (const auto& each : result.missing) all.push_back(each.first + " is missing");
        return distinct(all);
    }
    const auto ttl = l.number("ttl_ms") ? std::optional(l.time("ttl_ms")) : std::nullopt;
    std::string text;
    if (verb == "publish") text = client.publish(l.text("topic"), payload, l.texts("after"));
    if (verb == "get") text = show(client.get(key));
    if (verb == "put") text = show(client.put(key, payload, ttl));
    if (verb == "add") text = show(client.add(key, l.number("amount")));
    if (verb == "change_set")
        text = show(client.change_set(key, l.texts("add"), l.texts("remove")));
    return json::string(text);
}

pid_t spawn(Strings command) {
    std::vector<char*> words;
    for (auto& each : command) words.push_back(each.data());
    words.push_back(nullptr);
    pid_t id = 0;
    const int error = posix_spawnp(&id, words[0], nullptr, nullptr, words.data(), environ);
    return error == 0 ? id : throw std::system_error(error, std::generic_category());
}

class Driver {
public:
    json::value answer(const Line& l) try {
        return obey(l.text("do"), l);
    } catch (const Refused& error) {
        std::cerr << error.what() << '\n';
        return json::string(refusal_text(error.status, error.field));
    } catch (const Unavailable& error) {
        std::cerr << error.what() << '\n';
        return error.was_sent ? "error: unknown outcome" : "error: unavailable";
    } catch (const Closed&) {
        return "error: closed";
    } catch (const std::invalid_argument& error) {
        std::cerr << error.what() << '\n';
        return "error: invalid";
    }

private:
    json::value obey(const std::string& verb, const Line& l) {
        if (verb == "connect") {
            clients_.emplace_back(Options{l.text("overlay"), l.text("url"), l.text("token"),
                                          l.text("token_file"), l.text("state"), l.text("ca"),
                                          l.time("timeout_ms", 30'000)});
        } else if (verb == "disconnect") {
            if (!clients_.empty()) clients_.back().close();
        } else if (verb == "group_start") {
            clients_.push_back(group_.emplace(l.number("size")).client(0));
            return json::string(group_->state(0));
        } else if (verb == "group_kill") {
            group_->kill(l.number("index"));
        } else if (verb == "group_close") {
            group_.reset();
        } else if (verb == "spawn") {
            return spawn(l.texts("command"));
        } else {
            return l.text("part").empty() ? on_client(verb, clients_.back(), l) : on_part(verb, l);
        }
        return nullptr;
    }

    json::value on_part(const std::string& verb, const Line& l) {
        Client& client = clients_.back();
        auto& part = parts_[l.text("part")];
        if (verb == "subscribe") {
            part = client.subscribe({l.texts("topics"), l.flag("members"), l.flag("records"),
                                     l.texts("keys"), l.texts("services"), l.text("cursor"),
                                     l.flag("from_oldest")});
        } else if (verb == "publisher") {
            part = client.publisher();
        } else if (verb == "register") {
            part = client.register_service(service_of(l));
        } else if (verb == "lookup") {
            part = client.lookup(l.text("name"), l.texts("tags"));
        } else if (verb == "follow") {
            part = client.follow(l.text("prefix"));
        } else if (verb == "serve") {
            part = client.serve(l.text("name"), echo);
        } else if (verb == "close") {
            std::visit([](Handle& each) { each.close(); }, part.value());
        } else if (auto* subscription = get_if<Subscription>(&part.value())) {
            if (verb == "tally") return tally(*subscription, l);
            return json::string(verb == "next" ? show(subscription->next())
                                               : subscription->cursor());
        } else if (auto* publisher = get_if<Publisher>(&*part)) {
            return on_publisher(verb, *publisher, l);
        } else if (auto* keys = get_if<FollowedKeys>(&*part)) {
            return on_keys(verb, *keys, l);
        } else if (auto* lookup = get_if<Lookup>(&*part)) {
            return on_lookup(verb, *lookup, l);
        } else {
            return on_registration(verb, get<Registration>(*part), l);
        }
        return nullptr;
    }

    std::optional<TestGroup> group_;
    std::deque<Client> clients_;
    std::map<std::string, std::optional<std::variant<Subscription, Registration, Lookup, Handler,
                                                     FollowedKeys, Publisher>>>
        parts_;
};

volatile std::sig_atomic_t is_stopped = 0;

}  // namespace

// The exception is caught, because only then does it run the destructors.
int main() try {
    std::signal(SIGTERM, [](int) { is_stopped = 1; });
    Driver driver;
    for (std::string text; !is_stopped && std::getline(std::cin, text);) {
        const Line line{json::parse(text).as_object()};
        const std::string how = line.text("how");
        if (how == "return") return 0;
        if (how == "throw") throw std::runtime_error("asked to fail");
        if (how == "exit") std::exit(1);
        if (how == "signal") std::raise(SIGTERM);
        if (how.empty()) std::cout << json::serialize(driver.answer(line)) << '\n' << std::flush;
    }
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
