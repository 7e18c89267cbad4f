#include "runtime/files/foreign_files.hpp"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fmt/core.h>
#include <linux/limits.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/size.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace {

namespace fs = std::filesystem;

/// O_NONBLOCK: a FIFO must not stop us.
constexpr int kForeignFlags = O_NOFOLLOW | O_CLOEXEC | O_NOCTTY | O_NONBLOCK;

/// With errno.
std::unexpected<Refusal> cannot(std::string_view verb, const fs::path& path) {
    const int number = errno;
    const char* const cure = number == EROFS    ? "under systemd, add its folder to ReadWritePaths="
                             : number == ENOENT ? "create its folder"
                             : number == ELOOP  ? "name the file to which this link points"
                                                : "";
    return std::unexpected(
        system_refusal(fmt::format("cannot {} {}", verb, path.string()), number, cure));
}

bool write_from_start(int file, std::string_view content) {
    for (std::size_t done = 0; done < content.size();) {
        const ssize_t count = ::pwrite(file, &content[done], content.size() - done, done);
        if (count < 0 && errno != EINTR) return false;
        if (count > 0) done += count;
    }
    return true;
}

/// Only what differs: we may be allowed to write a file, and not to change its rights.
Outcome<void> set_rights(int file, const FileRights& rights, const fs::path& path) {
    struct stat status{};
    if (::fstat(file, &status) != 0) return cannot("read", path);
    const uid_t user = rights.user.value_or(status.st_uid);
    const gid_t group = rights.group.value_or(status.st_gid);
    if ((user != status.st_uid || group != status.st_gid) && ::fchown(file, user, group) != 0) {
        return cannot("set the owner of", path);
    }
    if ((status.st_mode & ALLPERMS) != rights.mode && ::fchmod(file, rights.mode) != 0) {
        return cannot("set the mode of", path);
    }
    return {};
}

Outcome<void> copy_attributes(const fs::path& model, int file) {
    std::string names(XATTR_LIST_MAX, '\0');
    const ssize_t size = ::llistxattr(model.c_str(), names.data(), names.size());
    if (size < 0 && (errno == ENOENT || errno == ENOTSUP)) return {};
    if (size < 0) return cannot("read the attributes of", model);
    std::string value(XATTR_SIZE_MAX, '\0');
    for (const char* name = names.data(); name < &names[size]; name += std::strlen(name) + 1) {
        // These are checksums of the old content.
        const std::string_view known = name;
        if (known == "security.ima" || known == "security.evm") continue;
        const ssize_t bytes = ::lgetxattr(model.c_str(), name, value.data(), value.size());
        // Not supported: a label that the mount gives to all of its files.
        if (bytes < 0 ||
            (::fsetxattr(file, name, value.data(), bytes, 0) != 0 && errno != ENOTSUP)) {
            return cannot("copy the attributes of", model);
        }
    }
    return {};
}

Outcome<void> sync_folder_of(const fs::path& path) {
    const FileDescriptor folder(
        ::open(fs::absolute(path).parent_path().c_str(), O_RDONLY | O_CLOEXEC));
    if (folder.is_open() && ::fsync(folder.value()) == 0) return {};
    return cannot("sync the folder of", path);
}

}  // namespace

Outcome<std::optional<ForeignFile>> read_foreign_file(const fs::path& path, std::size_t bytes_max) {
    const FileDescriptor file(::open(path.c_str(), O_RDONLY | kForeignFlags));
    if (!file.is_open() && errno == ENOENT) return std::nullopt;
    struct stat status{};
    if (!file.is_open() || ::fstat(file.value(), &status) != 0) return cannot("read", path);
    if (!S_ISREG(status.st_mode) || static_cast<std::uint64_t>(status.st_size) > bytes_max) {
        return refuse(
            Refusal::Code::invalid,
            fmt::format("{} is not a regular file of at most {} bytes", path.string(), bytes_max),
            "check that this is the file you meant");
    }
    std::string content(to_size(status.st_size), '\0');
    for (std::size_t done = 0; done < content.size();) {
        const ssize_t count = ::read(file.value(), &content[done], content.size() - done);
        if (count < 0 && errno != EINTR) return cannot("read", path);
        if (count == 0) content.resize(done);
        if (count > 0) done += count;
    }
    return ForeignFile{std::move(content),
                       {status.st_mode & ALLPERMS, status.st_uid, status.st_gid}};
}

Outcome<void> create_file_like(const fs::path& path, std::string_view content,
                               const FileRights& rights, const fs::path& model) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return cannot("write", path);
    const FileDescriptor file(
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | kForeignFlags, 0600));
    if (!file.is_open()) return cannot("write", path);
    const auto filled = [&]() -> Outcome<void> {
        GV_TRY_VOID(copy_attributes(model, file.value()));
        GV_TRY_VOID(set_rights(file.value(), rights, path));
        if (write_from_start(file.value(), content) && ::fsync(file.value()) == 0) return {};
        return cannot("write", path);
    }();
    if (!filled) ::unlink(path.c_str());
    return filled;
}

Outcome<void> overwrite_file(const fs::path& path, std::string_view content,
                             const FileRights& rights) {
    const FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | kForeignFlags, 0600));
    struct stat status{};
    if (!file.is_open() || ::fstat(file.value(), &status) != 0) return cannot("write", path);
    GV_TRY_VOID(set_rights(file.value(), rights, path));
    std::string padded(content);
    padded.resize(std::max<std::size_t>(content.size(), to_size(status.st_size)), '\n');
    if (write_from_start(file.value(), padded) && ::ftruncate(file.value(), content.size()) == 0 &&
        ::fsync(file.value()) == 0) {
        return {};
    }
    return cannot("write", path);
}

Outcome<void> rename_file(const fs::path& from, const fs::path& to) {
    if (::rename(from.c_str(), to.c_str()) != 0) return cannot("replace", to);
    return sync_folder_of(to);
}

Outcome<void> remove_file(const fs::path& path) {
    if (::unlink(path.c_str()) == 0) return sync_folder_of(path);
    if (errno == ENOENT) return {};
    return cannot("remove", path);
}

bool is_mount_point(const fs::path& path) {
    struct statx status{};
    return ::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, 0, &status) == 0 &&
           (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

Outcome<FileDescriptor> reserve_folder(const fs::path& path) {
    FileDescriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (folder.is_open() && ::flock(folder.value(), LOCK_EX | LOCK_NB) == 0) return folder;
    if (errno != EWOULDBLOCK) return cannot("lock", path);
    return refuse(Refusal::Code::conflict, fmt::format("another process uses {}", path.string()),
                  "stop it, or choose another folder with --state");
}

}  // namespace grapevine::runtime
