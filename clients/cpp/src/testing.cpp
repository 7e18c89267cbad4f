#include <filesystem>
#include <grapevine/testing.hpp>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "session.hpp"

namespace grapevine {
using namespace detail;
namespace {

// Kills the daemon when its standard input ends, so that it does not outlive a test that crashes.
constexpr const char* kGuard = R"(exec 3<&0 2>"$0/log"; (read -r _ <&3; kill -9 $$) >&- 2>&- &
    echo "name = '$1'" >"$0/config.toml"; shift
    exec "$@" --state="$0" --config="$0/config.toml" --services="$0/services.d")";

struct Daemons : Resource {
    Strings states;
    std::map<std::size_t, std::pair<pid_t, int>> running;  // Each with its standard input.

    void kill(std::size_t index) {
        const std::lock_guard lock(mutex);
        if (const auto daemon = running.extract(index)) {
            shutdown(daemon.mapped().second, SHUT_RDWR);
            ::close(daemon.mapped().second);
            while (waitpid(daemon.mapped().first, nullptr, 0) < 0 && errno == EINTR) continue;
        }
    }
    void close(const Limit&) override {
        end();
        for (std::size_t index = 0; index < states.size(); ++index) {
            kill(index);
            std::error_code error;
            std::filesystem::remove_all(states[index], error);
            if (error) fprintf(stderr, "grapevine: cannot remove %s\n", states[index].c_str());
        }
    }
    /// Returns its address in the overlay.
    std::string add(Strings words) {
        std::string state = "/tmp/gvXXXXXX", path = "PATH=" + variable("PATH");  // Short: a socket.
        int input[2];
        if (!mkdtemp(state.data()) || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, input)) {
            throw std::system_error(errno, std::generic_category(), "cannot prepare a daemon");
        }
        words.insert(words.begin(),
                     {"sh", "-c", kGuard, state, "d" + std::to_string(states.size())});
        states.push_back(state);
        std::vector<char*> arguments(words.size() + 1), variables{path.data(), nullptr};
        std::ranges::transform(words, arguments.begin(), [](auto& each) { return each.data(); });
        posix_spawn_file_actions_t files;
        posix_spawn_file_actions_init(&files),
            posix_spawn_file_actions_adddup2(&files, input[0], 0);
        pid_t id = 0;
        const int error = posix_spawnp(&id, "sh", &files, {}, arguments.data(), variables.data());
        posix_spawn_file_actions_destroy(&files);
        ::close(input[0]);
        if (error != 0) {
            ::close(input[1]);
            throw std::system_error(error, std::generic_category(), "cannot start sh");
        }
        running[states.size() - 1] = {id, input[1]};
        siginfo_t ended{};
        for (const auto deadline = after(Options().timeout); Clock::now() < deadline;) {
            const auto run = read_file(state + "/run.json");
            if (run) return Json(parse(*run))["overlays"]["test"].text();
            if (waitid(P_PID, id, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid) break;
            std::this_thread::sleep_for(Duration(10));
        }
        const std::string said = read_file(state + "/log").value_or("");
        throw Error("the daemon did not start (GRAPEVINE_BINARY names it): " + said);
    }
};

}  // namespace

TestGroup::TestGroup(std::size_t size) : Handle(std::make_shared<Daemons>()) {
    char key[32];
    if (getentropy(key, sizeof key) != 0) throw std::system_error(errno, std::generic_category());
    Strings words{variable("GRAPEVINE_BINARY", "grapevine"), "agent", "--overlay=test"};
    words.insert(words.end(), {"--profile=fast", "--bind=127.0.0.1:0", "--http-bind=127.0.0.1:0"});
    std::string text = base64({key, sizeof key});
    text.pop_back();  // Keys are base64url without padding.
    std::ranges::replace(text, '+', '-');
    std::ranges::replace(text, '/', '_');
    words.push_back("--key=1:" + text);
    words.push_back("--wait-for=" + std::to_string(size));
    for (auto& daemons = use<Daemons>(resource_); daemons.states.size() < size;) {
        words.push_back("--seed=" + daemons.add(words));
    }
    for (std::size_t index = 0; index < size; ++index) client(index).request("GET", "/v1/ready");
}

std::string TestGroup::state(std::size_t index) const {
    return use<Daemons>(resource_).states.at(index);
}

void TestGroup::kill(std::size_t index) {
    use<Daemons>(resource_).kill(index);
}

}  // namespace grapevine
