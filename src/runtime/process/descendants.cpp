#include "runtime/process/descendants.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fmt/core.h>
#include <fstream>
#include <iterator>
#include <set>
#include <sys/prctl.h>
#include <unistd.h>

namespace grapevine::runtime {
namespace {

// A process can end at any time, so a file that cannot be read counts as empty.

std::vector<pid_t> children_of_process(pid_t parent) {
    std::vector<pid_t> children;
    std::error_code error;
    for (std::filesystem::directory_iterator thread(fmt::format("/proc/{}/task", parent), error),
         end;
         !error && thread != end; thread.increment(error)) {
        std::ifstream list(thread->path() / "children");
        for (pid_t child = 0; list >> child;) children.push_back(child);
    }
    return children;
}

bool has_variables(pid_t process, const std::vector<std::string>& variables) {
    std::ifstream environment(fmt::format("/proc/{}/environ", process));
    std::size_t count = 0;
    for (std::string each; std::getline(environment, each, '\0');)
        count += static_cast<std::size_t>(std::ranges::count(variables, each));
    return count >= variables.size();
}

}  // namespace

void adopt_orphans() {
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
}

std::vector<std::string> leftovers_of(const ChildProcess& program) {
    std::vector<std::string> names;
    for (const pid_t child : children_of_process(::getpid())) {
        if (child == program.guard_pid() || ::getpgid(child) != program.pid()) continue;
        std::string status;  // "PID (NAME) STATE ..."
        std::getline(std::ifstream(fmt::format("/proc/{}/stat", child)), status, '\0');
        const std::size_t start = status.find('(') + 1;
        const std::size_t end = status.rfind(") ");
        if (end != std::string::npos && status[end + 2] != 'Z')
            names.push_back(status.substr(start, end - start));
    }
    return names;
}

void kill_with_descendants(ChildProcess& program, const std::vector<std::string>& marks) {
    // A stopped process starts no other, and reaps none, so no number here gets another meaning.
    std::set<pid_t> stopped;
    // A process that we may not stop could make the search go on for ever.
    constexpr int kSearchesMax = 4;
    std::size_t before = SIZE_MAX;
    for (int search = 0; search < kSearchesMax && before != stopped.size(); ++search) {
        before = stopped.size();
        std::vector<pid_t> found = children_of_process(::getpid());
        std::erase_if(found, [&](pid_t child) {
            return ::getpgid(child) != program.pid() && !has_variables(child, marks);
        });
        while (!found.empty()) {
            const pid_t process = found.back();
            found.pop_back();
            if (process == program.guard_pid()) continue;
            ::kill(process, SIGSTOP);
            stopped.insert(process);
            std::ranges::copy(children_of_process(process), std::back_inserter(found));
        }
    }
    for (const pid_t process : stopped) ::kill(process, SIGKILL);
    program.kill();
}

}  // namespace grapevine::runtime
