#include "runtime/process/killed_programs.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fmt/core.h>
#include <fstream>
#include <unistd.h>
#include <utility>

#include "base/text.hpp"
#include "runtime/limits.hpp"
#include "runtime/threads.hpp"

namespace grapevine::runtime {
namespace {

/// A zombie does not count: in a container without an init, nobody ever reaps it.
bool lives_in_group(pid_t pid, pid_t group) {
    if (pid <= 0 || ::getpgid(pid) != group) return false;
    // Not `stat`, whose reader can wait for a process that hangs in exec.
    std::ifstream status(fmt::format("/proc/{}/status", pid));
    for (std::string line; std::getline(status, line);) {
        if (line.starts_with("State:")) return !line.contains("zombie");
    }
    return false;
}

/// Returns a living process of the group. Returns 0 if it has none, or if /proc cannot be read.
pid_t find_survivor(pid_t group) {
    std::error_code failure;
    for (std::filesystem::directory_iterator at("/proc", failure), end; !failure && at != end;
         at.increment(failure)) {
        const pid_t pid = parse_number<pid_t>(at->path().filename().string()).value_or(0);
        if (lives_in_group(pid, group)) return pid;
    }
    return 0;
}

}  // namespace

bool KilledPrograms::Program::has_ended() {
    if (!child.wait_for(Duration::zero())) return false;
    const pid_t group = child.pid();
    if (::kill(-group, 0) != 0) return true;
    if (!lives_in_group(survivor, group)) survivor = find_survivor(group);
    return survivor == 0;
}

KilledPrograms& KilledPrograms::of_process() {
    static KilledPrograms& instance = *new KilledPrograms(kKilledProgramsMax);
    return instance;
}

KilledPrograms::~KilledPrograms() {
    const std::scoped_lock lock(mutex_);
    is_ending_ = true;
    changed_.notify_one();
}

void KilledPrograms::keep(std::vector<std::string> arguments, ChildProcess child) {
    const pid_t pid = child.pid();
    Program program{std::move(arguments), std::move(child), pid};
    if (program.has_ended()) return;
    const std::scoped_lock lock(mutex_);
    programs_.push_back(std::move(program));
    changed_.notify_one();
    if (thread_.joinable()) return;
    // If the host has no room for a thread, `check_start` does its work.
    if (auto thread = start_thread([this] { serve(); })) thread_ = std::move(*thread);
}

Outcome<void> KilledPrograms::check_start(const std::vector<std::string>& arguments) {
    const std::scoped_lock lock(mutex_);
    if (!thread_.joinable()) reap_ended();
    const auto same = std::ranges::find(programs_, arguments, &Program::arguments);
    if (same == programs_.end() && programs_.size() < count_max_) return {};
    const std::string what = same == programs_.end()
                                 ? fmt::format("{} other programs", programs_.size())
                                 : fmt::format("process {} of its last run", same->survivor);
    return refuse(Refusal::Code::unavailable,
                  fmt::format("it was not started: {} cannot be killed, as on a dead mount", what),
                  "repair the mount or the disk that does not answer");
}

void KilledPrograms::reap_ended() {
    programs_.remove_if([](Program& program) { return program.has_ended(); });
}

void KilledPrograms::serve() {
    // Nearly all end at once, and the others can stay for days.
    constexpr Duration kFirstPause = std::chrono::milliseconds(1);
    constexpr Duration kLongestPause = std::chrono::seconds(1);
    std::unique_lock lock(mutex_);
    for (Duration pause = kFirstPause; !is_ending_; reap_ended()) {
        const std::size_t count = programs_.size();
        if (count == 0) {
            changed_.wait(lock);
        } else {
            changed_.wait_for(lock, pause);
        }
        pause = programs_.size() > count ? kFirstPause : std::min(2 * pause, kLongestPause);
    }
}

}  // namespace grapevine::runtime
