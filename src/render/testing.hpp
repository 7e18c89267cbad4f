#pragma once

#include <fmt/core.h>
#include <list>
#include <map>
#include <set>

#include "render/program.hpp"
#include "render/renderer.hpp"

// Hosts with renderers in virtual time. Their files are in memory, and their daemons all know the
// same at once. tests/system/test_render*.py has the real ones.
namespace grapevine::render::testing {

using namespace std::chrono_literals;

struct Stream {
    Request request;
    std::list<Item> items;
    bool has_ended = false;
};

/// What the daemons know.
struct Overlay {
    Instant now = Instant(1h);
    json::object members;
    json::object instances;
    std::int64_t index = 1;  ///< Of the instances.
    std::map<std::string, json::value> keys;
    json::object problems;
    json::array alerts;
    json::array evicted;
    std::vector<Item> events;
    std::size_t events_dropped = 0;
    std::list<std::weak_ptr<Stream>> streams;

    /// To the streams whose query begins with `filter`.
    void tell(const Item& item, std::string_view filter = "events") {
        for (const auto& weak : streams) {
            const auto stream = weak.lock();
            if (stream && stream->request.query[0].first == filter) stream->items.push_back(item);
        }
    }
    void set_member(const std::string& name, const char* status = "alive", std::string id = {}) {
        if (id.empty()) id = name;
        members[id] = json_or_null(
            fmt::format(R"({{"id":"{}","name":"{}","status":"{}","addresses":["10.0.0.1:1"]}})", id,
                        name, status));
        tell({"member", "", json::object{{"member", members[id]}}});
    }
    void set_web(const std::string& host, bool is_available = true) {
        instances[host] = json_or_null(fmt::format(
            R"({{"id":"web","name":"web","host":"{0}","host_id":"{0}","is_available":{1}}})", host,
            is_available));
        ++index;
        tell({"service", "", json::object{{"instance", instances[host]}}});
    }
    void set_problem(const std::string& id, const char* text = "it is broken") {
        problems[id] = {{"id", id}, {"text", text}};
    }
    void put(const std::string& key, const std::string& value) {
        keys[key] = {{"key", key}, {"value", value}};
        tell({"state", "", {{"key", key}, {"entry", keys[key]}}});
    }
    void erase(const std::string& key) {
        tell({"state", "", json::object{{"key", key}}});
        keys.erase(key);
    }
    void demand(bool is_urgent, const char* service = "web") {
        tell({"confirm", "", {{"service", service}, {"index", index}, {"is_urgent", is_urgent}}});
    }
    void publish(const std::string& publisher = "p") {
        const std::size_t next = events.size() + 1;
        events.push_back(
            {"event", "at:" + to_json(next), {{"publisher", publisher}, {"sequence", next}}});
        tell(events.back(), "topic");
    }
};

struct FakeJob : Job {
    FakeJob(const Instant& clock, Duration time, Outcome<std::string> end)
        : now(clock), ends_at(clock + time), outcome(std::move(end)) {}

    std::optional<Outcome<std::string>> result() override {
        if (stream ? !stream->has_ended : now < ends_at) return std::nullopt;
        return outcome;
    }
    std::optional<Item> next() override {
        if (stream->items.empty()) return std::nullopt;
        Item item = std::move(stream->items.front());
        stream->items.pop_front();
        return item;
    }

    const Instant& now;
    Instant ends_at;
    Outcome<std::string> outcome;
    std::shared_ptr<Stream> stream;
};

struct Host : System {
    [[nodiscard]] std::uint32_t new_file_mode() const override { return File().mode; }
    Host(Overlay& all, std::string own_name) : overlay(all), name(std::move(own_name)) {}

    void start_renderer() {
        renderer = Renderer::open(*this, config, {.reporter = "test"}).value();
        wakes.insert(overlay.now);
    }
    void stop_daemon() {
        failing_path = "/events";
        for (const auto& stream : streams) stream->has_ended = true;
        wakes.insert(overlay.now);
    }
    void start_daemon() {
        failing_path = "none";
        daemon_since = overlay.now;
    }
    std::string text(const std::string& path = "/a") const {
        return files.contains(path) ? files.at(path).content : "missing";
    }
    bool has_condition(std::string_view condition) const { return conditions.contains(condition); }

    Outcome<void> count_write() {
        if (writes_left == 0) return refuse(Refusal::Code::invalid, "the disk fails", "");
        --writes_left;
        return {};
    }
    Outcome<std::optional<File>> read(const std::string& path) override {
        return files.contains(path) ? std::optional(files[path]) : std::nullopt;
    }
    Outcome<std::string> stage(const std::string& path, const File& file) override {
        GV_TRY_VOID(overwrite(path + ".new", file));
        return path + ".new";
    }
    Outcome<void> rename(const std::string& staged, const std::string& path) override {
        if (is_mount_point(path))
            return refuse(Refusal::Code::invalid, "Device or resource busy", "");
        GV_TRY_VOID(overwrite(path, files.at(staged)));
        files.erase(staged);
        return {};
    }
    Outcome<void> overwrite(const std::string& path, const File& file) override {
        GV_TRY_VOID(count_write());
        files[path] = file;
        return {};
    }
    Outcome<void> remove(const std::string& path) override {
        GV_TRY_VOID(count_write());
        files.erase(path);
        return {};
    }
    bool is_mount_point(const std::string& path) override { return path == mount_point; }
    Outcome<json::object> load() override { return json_or_null(to_json(saved)).as_object(); }
    Outcome<void> save(const std::string& key, const json::value& value) override {
        GV_TRY_VOID(count_write());
        saved[key] = value;
        if (value.is_null()) saved.erase(key);
        return {};
    }

    std::unique_ptr<FakeJob> job(Duration time, Outcome<std::string> outcome) {
        wakes.insert(overlay.now + time);
        return std::make_unique<FakeJob>(overlay.now, time, std::move(outcome));
    }
    std::unique_ptr<Job> run(const Command& command) override {
        runs.push_back({command, overlay.now, text(), json_or_null(command.input)});
        if (succeeds(command)) return job(command_time, output);
        return job(command_time, refuse(Refusal::Code::invalid, failure, ""));
    }
    std::unique_ptr<Job> post(const std::string&, const Command& command) override {
        return run(command);
    }
    Outcome<std::unique_ptr<Process>> start(const Texts&) override {
        return refuse(Refusal::Code::invalid, "none", "");
    }

    std::unique_ptr<Job> choose() {
        ++choices_asked;
        if (is_choice_failing) return job(1ms, refuse(Refusal::Code::invalid, "no answer", ""));
        json::array used;
        json::array missing;
        for (const auto& [key, instance] : overlay.instances) {
            const bool is_used =
                value_at(instance, "is_available") == true && !avoided.contains(std::string(key));
            (is_used ? used : missing).emplace_back(instance).as_object()["status"] = "passing";
        }
        return job(choice_time,
                   to_json({{"index", overlay.index}, {"instances", used}, {"missing", missing}}));
    }
    json::object answer(const Request& request) {
        json::array list;
        if (request.path == "/members") {
            for (const auto& member : overlay.members) {
                json::object& row = list.emplace_back(member.value()).as_object();
                row["is_self"] = member.key() == name;
                row["status_age_ms"] = (overlay.now - daemon_since) / 1ms;
            }
            return {{"members", list}};
        }
        if (request.path == "/services") {
            for (const auto& instance : overlay.instances) list.push_back(instance.value());
            return {{"services", json_or_null(R"([{"name":"web"}])")}, {"instances", list}};
        }
        if (request.path == "/status") {
            for (const auto& problem : overlay.problems) {
                // It differs between hosts, and between answers.
                list.emplace_back(problem.value()).as_object()["reason"] =
                    fmt::format("{} {}", name, overlay.now.time_since_epoch().count());
            }
            return {
                {"index", 1}, {"problems", list}, {"alerts", own_alerts.value_or(overlay.alerts)}};
        }
        if (request.path == "/admission") return {{"hosts", overlay.evicted}};
        if (request.path == "/applied") confirmed.push_back(request.body);
        if (request.path == "/conditions") conditions = to_json(request.body);
        if (request.path == "/events") announced.push_back(string_at(request.body, "payload"));
        if (request.path != "/state") return {{"state", "running"}};
        if (request.method == "PUT") overlay.put(request.name, string_at(request.body, "value"));
        if (request.method == "DELETE") overlay.erase(request.name);
        if (request.method != "GET") return {};
        for (const auto& [key, entry] : overlay.keys) {
            if (key.starts_with(request.query[0].second)) list.push_back(entry);
        }
        return {{"entries", list}};
    }
    std::unique_ptr<Job> ask(const Request& request) override {
        if (request.path == failing_path)
            return job(1ms, refuse(Refusal::Code::invalid, "no answer", ""));
        const bool is_agreed = !request.query.empty() && request.query[0].first == "want";
        if (request.path == "/services" && !request.name.empty() && !is_agreed) return choose();
        return job(1ms, to_json(answer(request)));
    }
    std::unique_ptr<Job> follow(const Request& request) override {
        auto made = job(1ms, refuse(Refusal::Code::invalid, "the stream has ended", ""));
        made->stream = std::make_shared<Stream>(request);
        made->stream->has_ended = request.path == failing_path;
        if (made->stream->has_ended) return made;
        const auto& [key, cursor] = request.query.back();
        std::size_t next = key == "cursor" ? std::stoul(cursor.substr(3)) : overlay.events.size();
        std::list<Item>& items = made->stream->items;
        items.push_back({"", "at:" + to_json(next), json::object{{"names_all_streams", true}}});
        if (next < overlay.events_dropped) {
            next = overlay.events_dropped;
            items.push_back({"missed", "at:" + to_json(next)});
        }
        items.insert(items.end(), overlay.events.begin() + next, overlay.events.end());
        streams.push_back(made->stream);
        overlay.streams.push_back(made->stream);
        return made;
    }
    std::unique_ptr<Job> subscribe(const json::value& wanted) override {
        Request request{"GET", "/events", "", {{"topic", ">"}}};
        if (const std::string cursor = string_at(wanted, "cursor"); !cursor.empty())
            request.query.emplace_back("cursor", cursor);
        return follow(request);
    }
    void inform(const std::string& line) override { log += line + '\n'; }
    void warn(const std::string& line) override { inform(line); }

    /// Only for a reason that the real driver has too, so that a forgotten deadline shows.
    bool step() {
        std::erase_if(streams, [](const auto& stream) { return stream.use_count() == 1; });
        const auto unread = [&] {
            std::size_t count = 0;
            for (const auto& stream : streams)
                count += stream.use_count() > 1 ? stream->items.size() : 0;
            return count;
        };
        const bool is_woken =
            std::erase_if(wakes, [&](Instant at) { return at <= overlay.now; }) > 0;
        if (!renderer || (!is_woken && deadline > overlay.now && unread() <= left_unread))
            return false;
        deadline = renderer->advance(overlay.now, {overlay.now.time_since_epoch() / 1ms});
        left_unread = unread();
        return true;
    }

    struct Run {
        Command command;
        Instant at;
        std::string text;  ///< Of /a.
        json::value input;
    };

    Overlay& overlay;
    std::string name;
    Config config;
    std::map<std::string, File> files;
    json::object saved;
    std::vector<Run> runs;
    std::string conditions;
    Texts announced;
    json::array confirmed;
    std::string output;  ///< Of each command.
    std::string failure = "it failed";
    std::string log;
    std::function<bool(const Command&)> succeeds = [](const Command&) { return true; };
    Duration command_time = 10ms;
    std::size_t writes_left = SIZE_MAX;
    std::string mount_point;
    std::string failing_path = "none";
    std::optional<json::array> own_alerts;  ///< In place of those of the overlay.
    std::set<std::string> avoided;  ///< The hosts of the instances that its daemon does not choose.
    Duration choice_time = 1ms;
    bool is_choice_failing = false;
    std::size_t choices_asked = 0;
    Instant daemon_since{};
    std::vector<std::shared_ptr<Stream>> streams;
    std::set<Instant> wakes;
    std::size_t left_unread = 0;
    Instant deadline = kNever;
    std::unique_ptr<Renderer> renderer;
};

/// A host has an instance of "web", and a template that writes the hosts of all to /a.
struct World : Overlay {
    std::list<Host> hosts;
    Host& host = add_host("a");

    static TemplateSpec make_template(const std::string& path,
                                      std::string_view text = "{{#web}}{{host}}{{/web}}",
                                      Selection read = {
                                          .name = "web", .subject = "web", .minimum = 1}) {
        return {
            .text = Template::parse(text).value(), .reads = {std::move(read)}, .target = {path}};
    }
    Host& add_host(const std::string& name) {
        set_member(name);
        set_web(name);
        Host& added = hosts.emplace_back(*this, name);
        added.config.groups = {
            {.name = "g", .templates = {make_template("/a")}, .reload = {{"reload"}}}};
        return added;
    }
    GroupSpec& group() { return host.config.groups.front(); }
    TemplateSpec& file() { return group().templates.front(); }
    /// Instead of the template.
    HandlerSpec& handler() {
        host.config.groups.clear();
        if (host.config.handlers.empty()) {
            host.config.handlers = {{"h", "h", {{.name = "web", .subject = "web"}}}};
        }
        return host.config.handlers.front();
    }

    /// All with the configuration of the first. Forgets the commands of the start.
    void start() {
        for (Host& each : hosts) {
            each.config = host.config;
            each.start_renderer();
        }
        run(1min);
        for (Host& each : hosts) each.runs.clear();
    }
    void run(Duration duration) {
        for (const Instant end = now + duration; now < end;) {
            Instant next = end;
            for (Host& each : hosts) {
                if (each.step()) next = now;
                if (each.renderer) next = std::min(next, each.deadline);
                if (!each.wakes.empty()) next = std::min(next, *each.wakes.begin());
            }
            now = std::max(now, next);
        }
    }
};

}  // namespace grapevine::render::testing
