#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.hpp"
#include "runtime/files/file_descriptor.hpp"

// Files that belong to other programs. Their folders may belong to other users, so no function
// follows a symbolic link at the end of a path. Each change is on the disk when its call returns.
namespace grapevine::runtime {

struct FileRights {
    std::uint32_t mode = 0644;
    std::optional<std::uint32_t> user;  ///< Absent: not changed.
    std::optional<std::uint32_t> group;
};

struct ForeignFile {
    std::string content;
    FileRights rights;
};

/// Empty if there is none. Refuses what is no regular file.
Outcome<std::optional<ForeignFile>> read_foreign_file(const std::filesystem::path& path,
                                                      std::size_t bytes_max);

/// Makes a new file, in the place of one with this name. It gets the extended attributes of
/// `model`, which include ACLs and labels of SELinux. After a refusal there is no file.
Outcome<void> create_file_like(const std::filesystem::path& path, std::string_view content,
                               const FileRights& rights, const std::filesystem::path& model);

/// Keeps the inode. One write replaces all old bytes, with line feeds behind a shorter content;
/// then they are cut off. Unlike a rename this is not atomic for readers, or in a power cut.
Outcome<void> overwrite_file(const std::filesystem::path& path, std::string_view content,
                             const FileRights& rights);

Outcome<void> rename_file(const std::filesystem::path& from, const std::filesystem::path& to);
/// A missing file is no error.
Outcome<void> remove_file(const std::filesystem::path& path);

/// Needs Linux 5.8; false before.
bool is_mount_point(const std::filesystem::path& path);

/// Until the descriptor is closed. A conflict if another process has the lock.
Outcome<FileDescriptor> reserve_folder(const std::filesystem::path& path);

}  // namespace grapevine::runtime
