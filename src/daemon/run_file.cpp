#include "daemon/run_file.hpp"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::daemon {
namespace {

constexpr const char* kRunFile = "run.json";
constexpr const char* kOldRunFile = "run.old";
constexpr const char* kNewRunFile = "run.new";

/// Writes `draft`, and renames it to the run file. It does not flush: the file ends with this
/// process anyway, and the thread that answers lookups must not wait for a disk that stalls.
bool replace_by(const std::filesystem::path& draft, int flags, const std::string& text) {
    const runtime::FileDescriptor file(
        ::open(draft.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW | flags, S_IRUSR | S_IWUSR));
    return file.is_open() && ::write(file.value(), text.data(), text.size()) == std::ssize(text) &&
           ::ftruncate(file.value(), std::ssize(text)) == 0 &&
           std::rename(draft.c_str(), (draft.parent_path() / kRunFile).c_str()) == 0;
}

}  // namespace

Outcome<void> publish_run_file(const std::filesystem::path& folder, const std::string& text) {
    const std::filesystem::path old = folder / kOldRunFile;
    const std::filesystem::path fresh = folder / kNewRunFile;
    if (replace_by(fresh, O_CREAT, text)) {
        ::unlink(old.c_str());
        return {};
    }
    const int failure = errno;
    ::unlink(fresh.c_str());
    withdraw_run_file(folder);  // That of a daemon that was killed.
    if (replace_by(old, 0, text)) return {};
    return std::unexpected(
        runtime::system_refusal("cannot write " + (folder / kRunFile).string(), failure));
}

void withdraw_run_file(const std::filesystem::path& folder) {
    const std::filesystem::path file = folder / kRunFile;
    std::error_code ignored;  // A stale file is overwritten at the next start.
    if (std::filesystem::is_regular_file(file, ignored))
        std::filesystem::rename(file, folder / kOldRunFile, ignored);
}

}  // namespace grapevine::daemon
