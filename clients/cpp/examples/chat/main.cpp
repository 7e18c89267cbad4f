// A chat with presence: chat NAME
#include <csignal>
#include <fcntl.h>
#include <grapevine/client.hpp>
#include <iostream>
#include <set>
#include <thread>
#include <unistd.h>

namespace {

// One write, so that the lines of two threads do not mix.
void show(const std::string& line) {
    std::cout << line + "\n" << std::flush;
}

void show_messages(std::stop_token stop, grapevine::Subscription messages) {
    while (const auto item = messages.next(stop)) {
        const auto* event = std::get_if<grapevine::Event>(&*item);
        show(event ? event->payload : "* messages may be missing");
    }
}

void show_people(std::stop_token stop, grapevine::Lookup people) {
    std::string shown;
    while (const auto instances = people.next_change(stop)) {
        std::set<std::string> ids;
        for (const auto& each : *instances) ids.insert(each.id);
        std::string names;
        for (const auto& id : ids) names += (names.empty() ? "" : ", ") + id;
        if (names != shown) show("* here: " + names);
        shown = names;
    }
}

// A signal ends the input, so that main returns. Otherwise it would count as a crash.
void end_input(int /*signal*/) {
    dup2(open("/dev/null", O_RDONLY), STDIN_FILENO);
}

}  // namespace

int main(int count, char** words) try {
    if (count != 2) throw std::invalid_argument("usage: chat NAME");
    const std::string name = words[1];
    std::signal(SIGTERM, end_input);
    std::signal(SIGINT, end_input);
    grapevine::Client client;
    const std::jthread messages(show_messages, client.subscribe({.topics = {"chat.message"}}));
    const std::jthread people(show_people, client.lookup("chat"));
    const auto presence = client.register_service({.name = "chat", .id = name});
    const std::string prefix = name + ": ";
    for (std::string line; std::getline(std::cin, line);) {
        client.publish("chat.message", prefix + line);
    }
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
