// What the scenarios cannot ask for: threads, callbacks, forks and limits, with a real daemon.
#include <atomic>
#include <dirent.h>
#include <filesystem>
#include <fstream>
#include <grapevine/testing.hpp>
#include <iostream>
#include <mutex>
#include <source_location>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

#include "../src/balancer.hpp"
#include "../src/outbox.hpp"
#include "../src/raw_state.hpp"

namespace {
using namespace grapevine;
using namespace std::chrono_literals;
using Place = std::source_location;

void expect(bool holds, Place place = Place::current()) {
    if (holds) return;
    std::cerr << place.file_name() << ':' << place.line() << ": this does not hold\n";
    _exit(1);
}

void until(const std::function<bool()>& holds, Place place = Place::current()) {
    for (int tries = 0; !holds(); ++tries) {
        expect(tries < 4000, place);
        std::this_thread::sleep_for(10ms);
    }
}

template <typename Expected>
bool throws(const std::function<void()>& act) try {
    act();
    return false;
} catch (const Expected&) {
    return true;
}

int count_in(const char* path) {
    DIR* folder = opendir(path);
    int count = 0;
    while (folder && readdir(folder)) ++count;
    expect(folder && closedir(folder) == 0);
    return count;
}

void close_ends_waits_and_leaves_nothing(const TestGroup& group) {
    std::jthread([] {}).join();  // A sanitizer starts a thread of its own with the first one.
    const int descriptors = count_in("/proc/self/fd"), threads = count_in("/proc/self/task");
    Client client = group.client(0);
    auto items = client.subscribe({.topics = {"none"}});
    std::stop_source stop;
    stop.request_stop();
    expect(!items.next(1ms) && !items.next(stop.get_token()) && !items.is_closed());
    std::atomic<int> running = 0;
    const auto hold = [&](const Query& query) {
        ++running;
        until([&] { return query.stop.stop_requested(); });
        --running;
        return "";
    };
    // The handler of another client keeps the query open, so only close() can end the request.
    Client other = group.client(0);
    const auto own_handler = client.serve("own", hold), other_handler = other.serve("other", hold);
    other.ask("own", "", {}, 10ms);
    std::jthread reader(
        [&] { expect(!items.next(std::chrono::hours::max()) && items.is_closed()); });
    std::jthread asker([&] { expect(throws<Closed>([&] { client.ask("other", "", {}, 30s); })); });
    until([&] { return running == 2; });
    client.close();
    expect(running == 1);
    reader.join();
    asker.join();
    other.close();
    expect(count_in("/proc/self/fd") == descriptors);
    until([&] { return count_in("/proc/self/task") <= threads; });
}

void callbacks_may_close_and_throw(const TestGroup& group) {
    Client client = group.client(0);
    const auto handler = client.serve("quit", [&](const Query&) -> std::string {
        client.close();
        throw 1;
    });
    expect(group.client(0).ask("quit", "", {}, 100ms).answers.empty());
    until([&] { return client.is_closed(); });
    Client lost({.state = group.state(0) + "/none", .on_error = [&](const std::string&) {
                     lost.close();
                     throw 1;
                 }});
    expect(throws<Closed>([&] { lost.ready(); }));
}

void a_handler_runs_64_queries_and_reports_the_next(const TestGroup& group) {
    std::atomic<int> running = 0, refused = 0;
    Client asker = group.client(0);
    Client client({.state = group.state(0), .on_error = [&](const std::string& failure) {
                       refused += failure.ends_with("too many are running");
                   }});
    const auto handler = client.serve("busy", [&](const Query& query) {
        ++running;
        while (!query.stop.stop_requested()) std::this_thread::sleep_for(50ms);
        return "";
    });
    for (int asked = 1; asked <= 65; ++asked) {
        asker.ask("busy", "", {}, 10ms);
        until([&] { return running + refused == asked; });
    }
    expect(running == 64 && refused == 1);
}

void a_fork_neither_keeps_nor_ends_a_registration(const TestGroup& group) {
    const int descriptors = count_in("/proc/self/fd");
    Client client = group.client(0);
    auto registration = client.register_service({.name = "forked"});
    const std::string state = group.state(0);
    const pid_t child = fork();
    if (child == 0) {
        expect(count_in("/proc/self/fd") == descriptors);
        expect(throws<Closed>([&] { client.members(); }));
        registration.close();
        client = Client({.state = state});
        _exit(client.members().size() == 1 ? 0 : 1);
    }
    int status = -1;
    expect(waitpid(child, &status, 0) == child && status == 0);
    expect(client.lookup("forked").wait(1, 40s));
}

void text_cannot_break_a_request(const TestGroup& group) {
    Client client = group.client(0);
    expect(throws<std::invalid_argument>([&] { client.request("GET", "members\r\nA: b"); }));
    expect(throws<std::invalid_argument>([] { Client({.token = "a\nb"}); }));
    expect(throws<std::invalid_argument>([] { Client({.url = "http://127.0.0.1:65536"}); }));
    expect(throws<Refused>([&] { client.publish("\xff", ""); }));
    expect(throws<Refused>([&] { client.publish("large", std::string(8 << 20, 'x')); }));
}

void a_raw_value_must_have_its_stated_size() {
    const std::string head = R"({"type": "value", "value_bytes": 2})";
    expect(detail::read_raw_entry(head + "\na\n").value == "a\n");
    for (const char* rest : {"", "\na", "\nabc"}) {
        expect(throws<Error>([&] { detail::read_raw_entry(head + rest); }));
    }
}

void a_key_that_came_and_went_between_two_reports_is_no_change(const TestGroup& group) {
    Client client = group.client(0);
    auto keys = client.follow("brief/");
    client.put("brief/gone", "");
    client.erase("brief/gone");
    client.put("brief/kept", "");
    until([&] { return !keys.get("brief/gone") && keys.get("brief/kept"); });
    const auto changes = keys.changes();
    expect(changes.size() == 1 && changes[0].key == "brief/kept" && keys.changes(0ms).empty());
}

/// Stops the daemon while it exists.
struct Pause {
    explicit Pause(const TestGroup& group) {
        std::string run;
        std::getline(std::ifstream(group.state(0) + "/run.json"), run, '\0');
        daemon = std::stoi(run.substr(run.find(':', run.find("\"pid\"")) + 1));
        expect(daemon > 1 && kill(daemon, SIGSTOP) == 0);
        expect(waitpid(daemon, nullptr, WUNTRACED) == daemon);
    }
    ~Pause() { kill(daemon, SIGCONT); }
    pid_t daemon = 0;
};

// A call that ignores its limit hangs, or loses the stream and reports that.
void limits_end_all_calls_to_a_stopped_daemon(const TestGroup& group,
                                              const std::function<WaitLimit()>& limit) {
    std::atomic<int> losses = 0;
    const Options options{
        .state = group.state(0), .timeout = 1h, .on_error = [&](const std::string& text) {
            losses += text.starts_with("no answer");
        }};
    Client client(options), unconnected(options), closing(options);
    auto stays = client.register_service({.name = "held", .port = 1});
    const auto drained = client.register_service({.name = "held", .port = 2});
    const auto fixed = client.register_service({.name = "held", .port = 3});
    const auto items = client.subscribe(), others = closing.subscribe();
    expect(client.lookup("held").wait(3, 40s));
    {
        const Pause pause(group);
        expect(throws<Unavailable>([&] { client.within(limit()).entries(); }));
        expect(throws<Unavailable>([&] { client.within(limit()).ask("q", "", {}, 30s); }));
        expect(throws<Unavailable>([&] { unconnected.within(limit()).members(); }));
        expect(throws<Unavailable>([&] { unconnected.within(limit()).ready(); }));
        stays.within(limit()).report(Health::passing);
        const auto unknown = client.within(limit()).lookup("unknown");
        expect(
            throws<Unavailable>([&] { unknown.call([](const Instance&) {}, {.limit = limit()}); }));
        expect(throws<Unavailable>([&] { client.within(limit()).publish("t", ""); }));
        expect(!drained.within(limit()).drain(120s).is_confirmed);
        fixed.within(limit()).drain_for(1h);
        items.within(limit()).close();
        closing.within(limit()).close();
        expect(client.lookup("held").pick().has_value());
    }
    until([&] { return client.lookup("held").instances().size() == 1; });
    expect(losses == 0 && !stays.is_closed());
}

void times_and_stop_tokens_are_limits(const TestGroup& group) {
    limits_end_all_calls_to_a_stopped_daemon(group, [] { return 10ms; });
    std::jthread canceller;
    limits_end_all_calls_to_a_stopped_daemon(group, [&] {
        std::stop_source stop;
        canceller = std::jthread([stop]() mutable {
            std::this_thread::sleep_for(10ms);
            stop.request_stop();
        });
        return stop.get_token();
    });
}

void a_client_keeps_128_destroyed_lookups(const TestGroup& group) {
    Client client = group.client(0);
    for (int each = 0; each <= 128; ++each)
        static_cast<void>(client.lookup("kept", {std::to_string(each)}));
    const Pause pause(group);
    auto closed = client.lookup("kept", {"1"}), equal = client.lookup("kept", {"1", "1"});
    closed.close();
    closed.close();
    expect(!closed.next_change() && equal.next_change(0s));
    expect(!client.within(1ms).lookup("kept", {"0"}).next_change(0s));
    client.within(0s).close();
}

void only_a_sound_saved_list_is_used() {
    namespace fs = std::filesystem;
    TestGroup group(1);
    const fs::path folder = group.state(0) + "/lists";
    const auto save = [&](const std::string& setting) {
        expect(setenv("GRAPEVINE_LISTS", setting.c_str(), 1) == 0);
        Client client = group.client(0);
        const auto registration = client.register_service({.name = "saved", .port = 1});
        expect(client.lookup("saved").wait(1, 40s));
        client.lookup("saved").close();  // Otherwise it would see the instance leave.
    };
    save("off");
    expect(!fs::exists("off"));
    save(folder);
    group.kill(0);
    const fs::path file = *fs::directory_iterator(folder);
    expect(fs::status(file).permissions() == (fs::perms::owner_read | fs::perms::owner_write));
    std::string sound;
    std::getline(std::ifstream(file), sound);
    std::atomic<int> reports = 0;
    const auto is_used = [&](const std::string& content) {
        std::ofstream(file) << content;
        const auto count = [&](const std::string& text) {
            reports += text.starts_with("cannot use saved lists");
        };
        Client client({.overlay = "test", .state = group.state(0), .on_error = count});
        return client.lookup("saved").wait(1, 0s);
    };
    const auto padded = [&](std::size_t size) {
        return sound + std::string(size - sound.size(), ' ');
    };
    expect(is_used(padded(16 << 20)) && reports == 0);
    expect(!is_used(padded((16 << 20) + 1)) && reports == 1);
    expect(!is_used(sound.substr(0, sound.size() - 1)) && reports == 2);
    expect(!is_used(R"({"instances": [{"id": 7}]})") && reports == 3);
    expect(setenv("GRAPEVINE_LISTS", "off", 1) == 0);
    expect(!is_used(sound) && reports == 3);
}

void a_failure_lasts_ten_seconds_or_until_the_instance_leaves() {
    Instance light, heavy;
    std::tie(light.id, light.weight, heavy.id, heavy.weight) = std::tuple("a", 1, "b", 1000);
    const std::map<std::string, Instance> both{{"/a", light}, {"/b", heavy}};
    const detail::Balancer::Time start;
    detail::Balancer balancer;
    const auto is_picked = [&](Duration later) {
        for (int left = 20; left > 0; --left) {
            if (balancer.pick(start + later)->id == heavy.id) return true;
        }
        return false;
    };
    balancer.update(both);
    balancer.failed(heavy, start);
    balancer.update(both);
    expect(!is_picked(9999ms) && is_picked(10s));
    balancer.update({});
    balancer.update(both);
    expect(is_picked(0s));
}

void an_outbox_is_bounded() {
    using detail::Outbox;
    for (const auto& [size, first_batch] : {std::pair(8U, 1024U), std::pair(1024U, 128U)}) {
        Outbox outbox;
        const std::string payload(size - 6, 'x');
        while (outbox.fits({"t", payload})) outbox.add({"t", payload});
        expect(outbox.added_count() == Outbox::kBytesMax / size);
        expect(outbox.take().count == first_batch);
    }
    Outbox outbox;
    for (std::uint64_t n = 0; n <= Outbox::kFailuresMax; ++n) outbox.add_failure({2 * n, 2 * n});
    const PublishFailure end = outbox.take_failures().back();
    expect(end.first == 2046 && end.last == 2048 && end.was_sent);
}

void a_limit_ends_the_waits_of_a_publisher() {
    Client client({.state = "/dev/null", .timeout = 1h, .on_error = [](const std::string&) {}});
    Publisher publisher = client.publisher();
    expect(throws<std::invalid_argument>([&] { publisher.publish(std::string(129, 't'), ""); }));
    for (int left = 2; left > 0; --left) publisher.publish("t", std::string(1 << 20, 'x'));
    expect(throws<Unavailable>([&] { publisher.within(1ms).publish("t", ""); }));
    expect(throws<Unavailable>([&] { publisher.within(1ms).flush(); }));
    client.within(1ms).close();
    expect(throws<PublishFailed>([&] { publisher.flush(); }));
}

void on_error_may_publish_during_an_outage() {
    std::mutex log_mutex;
    std::atomic<int> reports = 0;
    std::function<void(const std::string&)> log;
    Client client(
        {.state = "/dev/null", .timeout = 100ms, .on_error = [&](const std::string& text) {
             if (!throws<Closed>([&] { log(text); })) ++reports;
         }});
    Publisher publisher = client.publisher();
    log = [&](const std::string& text) {
        const std::lock_guard lock(log_mutex);
        publisher.within(40s).publish("logs", text);
    };
    for (int left = 6; left > 0; --left) log(std::string(1 << 20, 'x'));
    until([&] { return reports > 0; });
    client.close();
}

void a_blocked_on_error_gets_1024_reports_and_a_note(const TestGroup& group) {
    std::atomic<bool> is_blocked = true;
    Strings reports;
    Client client({.state = group.state(0), .on_error = [&](const std::string& text) {
                       is_blocked.wait(true);
                       reports.push_back(text);
                   }});
    Publisher publisher = client.publisher();
    for (int left = 1026; left > 0; --left) publisher.publish("wrong topic", "");
    expect(throws<PublishFailed>([&] { publisher.flush(); }));
    is_blocked = false;
    is_blocked.notify_all();
    client.close();
    expect(reports.size() == 1025 && reports.back().ends_with("dropped"));
}

}  // namespace

int main() {
    const TestGroup group(1);
    close_ends_waits_and_leaves_nothing(group);
    callbacks_may_close_and_throw(group);
    a_handler_runs_64_queries_and_reports_the_next(group);
    a_fork_neither_keeps_nor_ends_a_registration(group);
    text_cannot_break_a_request(group);
    a_raw_value_must_have_its_stated_size();
    a_key_that_came_and_went_between_two_reports_is_no_change(group);
    times_and_stop_tokens_are_limits(group);
    a_client_keeps_128_destroyed_lookups(group);
    a_failure_lasts_ten_seconds_or_until_the_instance_leaves();
    an_outbox_is_bounded();
    a_limit_ends_the_waits_of_a_publisher();
    on_error_may_publish_during_an_outage();
    a_blocked_on_error_gets_1024_reports_and_a_note(group);
    only_a_sound_saved_list_is_used();
}
