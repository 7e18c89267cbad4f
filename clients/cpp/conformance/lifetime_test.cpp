// What the scenarios cannot ask for: threads, callbacks, forks and limits, with a real daemon.
#include <atomic>
#include <dirent.h>
#include <grapevine/testing.hpp>
#include <iostream>
#include <source_location>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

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

}  // namespace

int main() {
    const TestGroup group(1);
    close_ends_waits_and_leaves_nothing(group);
    callbacks_may_close_and_throw(group);
    a_handler_runs_64_queries_and_reports_the_next(group);
    a_fork_neither_keeps_nor_ends_a_registration(group);
    text_cannot_break_a_request(group);
}
