#include "daemon/run_file.hpp"

#include <cstdio>
#include <fcntl.h>
#include <unistd.h>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/files/files.hpp"

namespace grapevine::daemon {
namespace {

constexpr const char* kRunFile = "run.json";
constexpr const char* kOldRunFile = "run.old";

bool overwrite(const std::filesystem::path& path, const std::string& text) {
    const runtime::FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW));
    return file.is_open() && ::write(file.value(), text.data(), text.size()) == std::ssize(text) &&
           ::ftruncate(file.value(), std::ssize(text)) == 0;
}

}  // namespace

Outcome<void> publish_run_file(const std::filesystem::path& folder, const std::string& text) {
    const std::filesystem::path old = folder / kOldRunFile;
    auto written = runtime::write_file_atomic(folder / kRunFile, as_bytes(text));
    if (written) {
        ::unlink(old.c_str());
        return {};
    }
    withdraw_run_file(folder);  // That of a daemon that was killed.
    if (overwrite(old, text) && std::rename(old.c_str(), (folder / kRunFile).c_str()) == 0)
        return {};
    return written;
}

void withdraw_run_file(const std::filesystem::path& folder) {
    const std::filesystem::path file = folder / kRunFile;
    std::error_code ignored;  // A stale file is overwritten at the next start.
    if (std::filesystem::is_regular_file(file, ignored))
        std::filesystem::rename(file, folder / kOldRunFile, ignored);
}

}  // namespace grapevine::daemon
