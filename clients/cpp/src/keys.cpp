// Followed keys.
#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

Refused refusal_of(int status, const std::string& detail, const std::string& cure,
                   const std::string& field) {
    Refused refused(cure.empty() ? detail : detail + "; " + cure);
    refused.status = status;
    refused.detail = detail;
    refused.cure = cure;
    refused.field = field;
    return refused;
}

auto contents_of(const Entry& entry) {
    return std::tie(entry.type, entry.version, entry.value, entry.count, entry.elements);
}

struct KeysPart : Part {
    std::map<std::string, Entry> current, reported;
    bool is_known = false;
    std::optional<Refused> problem;  // Why the daemon does not keep them current.

    std::string take(const std::string& type, Json item) override {
        if (type == "stale") {
            const Json why = item["problem"];
            problem = refusal_of(int(why["status"].number()), why["detail"].text(),
                                 why["cure"].text(), why["field"].text());
            return is_known ? std::string("followed keys are stale: ") + problem->what() : "";
        }
        if (type != "keys") return "";
        if (item["is_whole"].flag()) current.clear();
        for (const std::string& key : item["removed"].texts()) current.erase(key);
        for (const Json each : item["changed"].list())
            current[each["key"].text()] = read_entry(each);
        is_known = true;
        problem.reset();
        return "";
    }
    std::vector<KeyChange> differences() const {
        std::vector<KeyChange> found;
        for (const auto& [key, entry] : reported) {
            if (!current.contains(key)) found.push_back({key, {}});
        }
        for (const auto& [key, entry] : current) {
            const auto old = reported.find(key);
            if (old == reported.end() || contents_of(old->second) != contents_of(entry))
                found.push_back({key, entry});
        }
        std::ranges::sort(found, {}, &KeyChange::key);
        return found;
    }
};

}  // namespace

FollowedKeys Client::follow(const std::string& prefix) try {
    auto& session = use<Session>(resource_);
    const Deadline deadline = session.deadline(limit_);
    const auto part = make_part<KeysPart>("keys", {{"prefix", prefix}});
    session.add(part, limit_);
    Lock lock(part->mutex);
    part->wait(lock, deadline,
               [&] { return part->is_known || (part->problem && part->problem->status != 503); });
    part->check();
    const bool is_known = part->is_known;
    const auto problem = part->problem;
    lock.unlock();
    if (is_known) return {Handle(part)};
    part->close(WaitLimit(Duration(0)));
    if (problem) throw Refused(*problem);
    throw Unavailable("no keys have arrived; check that the daemon runs");
} catch (const Refused& error) {
    if (error.field != "path") throw;
    throw refusal_of(404, "the daemon is too old to follow keys", "upgrade and restart it", "path");
}

std::optional<Entry> FollowedKeys::get(const std::string& key) const {
    auto& part = use<KeysPart>(resource_);
    const Lock lock(part.mutex);
    const auto found = part.current.find(key);
    return found == part.current.end() ? std::nullopt : std::optional(found->second);
}

std::string FollowedKeys::text(const std::string& key, const std::string& fallback) const {
    const auto entry = get(key);
    return entry && entry->type == "value" ? entry->value : fallback;
}

std::vector<Entry> FollowedKeys::entries() const {
    auto& part = use<KeysPart>(resource_);
    const Lock lock(part.mutex);
    std::vector<Entry> all;
    all.reserve(part.current.size());
    for (const auto& [key, entry] : part.current) all.push_back(entry);
    return all;
}

bool FollowedKeys::is_stale() const {
    auto& part = use<KeysPart>(resource_);
    const Lock lock(part.mutex);
    return part.is_ended || part.problem || part.listed_in == 0 ||
           part.listed_in != part.session->stream ||
           Clock::now() > part.session->fresh_until.load();
}

std::vector<KeyChange> FollowedKeys::changes(const WaitLimit& limit) {
    auto& part = use<KeysPart>(resource_);
    Lock lock(part.mutex);
    std::vector<KeyChange> found;
    part.wait(lock, deadline_of(limit), [&] { return !(found = part.differences()).empty(); });
    for (const auto& [key, entry] : found) {
        part.reported.erase(key);
        if (entry) part.reported.emplace(key, *entry);
    }
    return found;
}

}  // namespace grapevine
