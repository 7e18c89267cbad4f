// Followed keys.
#include "raw_state.hpp"
#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

// All libraries have these values: see clients/conformance/README.md.
constexpr Duration kOwnWriteWaitMax(1000), kOwnWriteCheckInterval(20);

Refused refusal_of(int status, const std::string& detail, const std::string& cure,
                   const std::string& field) {
    Refused refused(cure.empty() ? detail : detail + "; " + cure);
    refused.status = status;
    refused.detail = detail;
    refused.cure = cure;
    refused.field = field;
    return refused;
}

bool is_same(const std::optional<Entry>& one, const std::optional<Entry>& other) {
    const auto contents_of = [](const Entry& entry) {
        return std::tie(entry.type, entry.version, entry.value, entry.count, entry.elements);
    };
    return one && other ? contents_of(*one) == contents_of(*other) : !one && !other;
}

struct KeysPart : Part {
    std::string prefix;
    std::map<std::string, Entry> current;
    /// The keys that differ from the last call of `changes`, each with the entry that it had then.
    std::map<std::string, std::optional<Entry>> reported;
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
        std::map<std::string, std::optional<Entry>> updates;
        if (item["is_whole"].flag()) {
            for (const auto& each : current) updates[each.first].reset();
        }
        for (const std::string& key : item["removed"].texts()) updates[key].reset();
        for (const Json each : item["changed"].list())
            updates[each["key"].text()] = read_entry(each);
        for (auto& [key, entry] : updates) set(key, std::move(entry));
        is_known = true;
        problem.reset();
        return "";
    }
    void set(const std::string& key, std::optional<Entry> entry) {
        std::optional<Entry> old;
        if (auto node = current.extract(key)) old = std::move(node.mapped());
        const auto before = reported.try_emplace(key, std::move(old)).first;
        if (is_same(before->second, entry)) reported.erase(before);
        if (entry) current.emplace(key, *std::move(entry));
    }
    std::optional<Entry> find(const std::string& key) const {
        const auto found = current.find(key);
        return found == current.end() ? std::nullopt : std::optional(found->second);
    }
    bool is_stale() const {
        return is_ended || problem || listed_in == 0 || listed_in != session->stream ||
               Clock::now() > session->fresh_until.load();
    }
    /// False if that version is still to arrive. An empty version means a deletion.
    bool wait_for_version(const std::string& key, const std::string& version,
                          const Deadline& until) {
        Lock lock(mutex);
        if (!key.starts_with(prefix)) return true;
        return changed.wait_until(lock, until.stop, until.at, [&] {
            const auto found = current.find(key);
            return is_stale() || version == (found == current.end() ? "" : found->second.version);
        });
    }
};

/// Empty for a missing key, and nothing if the request fails.
std::optional<std::string> read_version(Session& session, const std::string& key,
                                        const Deadline& until) try {
    const Call read{"GET", "state/" + escape(key) + "?raw=1"};
    return read_raw_entry(session.http.once(read, until)).version;
} catch (const Refused& error) {
    if (error.status == 404 && error.field == "key") return "";
    return {};
} catch (const Error&) {
    return {};
}

}  // namespace

void detail::wait_for_copies(Session& session, const Entry& write, const Deadline& deadline) {
    const Deadline until = deadline.at_most(kOwnWriteWaitMax);
    std::string version = write.version;
    for (const auto& part : session.awaitable_copies()) {
        auto& copy = static_cast<KeysPart&>(*part);
        while (!copy.wait_for_version(write.key, version, until.at_most(kOwnWriteCheckInterval))) {
            if (until.is_over()) return;
            // Versions have no order, and the copy may have skipped this one.
            const auto present = read_version(session, write.key, until);
            if (!present) return;  // The write has succeeded, so a failed read ends only this wait.
            version = *present;
        }
    }
}

FollowedKeys Client::follow(const std::string& prefix) {
    auto& session = use<Session>(resource_);
    const Deadline deadline = session.deadline(limit_);
    const auto part = make_part<KeysPart>("keys", {{"prefix", prefix}});
    part->prefix = prefix;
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
}

std::optional<Entry> FollowedKeys::get(const std::string& key) const {
    auto& part = use<KeysPart>(resource_);
    if (!key.starts_with(part.prefix)) {
        throw std::invalid_argument("the key '" + key + "' is outside the followed prefix '" +
                                    part.prefix + "'; give the whole key, such as '" + part.prefix +
                                    key + "'");
    }
    const Lock lock(part.mutex);
    return part.find(key);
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
    return part.is_stale();
}

std::vector<KeyChange> FollowedKeys::changes(const WaitLimit& limit) {
    auto& part = use<KeysPart>(resource_);
    Lock lock(part.mutex);
    part.wait(lock, deadline_of(limit), [&] { return !part.reported.empty(); });
    std::vector<KeyChange> found;
    if (part.is_ended) return found;
    for (const auto& each : part.reported) found.push_back({each.first, part.find(each.first)});
    part.reported.clear();
    return found;
}

}  // namespace grapevine
