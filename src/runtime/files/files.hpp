#pragma once

#include <filesystem>
#include <memory>
#include <string_view>

#include "base/bytes.hpp"
#include "base/error.hpp"

namespace grapevine::runtime {

/// The content of a regular file. One longer than `bytes_max` is over the limit and is not read.
Outcome<Bytes> read_file(const std::filesystem::path& path, std::size_t bytes_max);

/// Replaces a file so that every reader finds either the old or the new content, also after a power
/// cut: it writes and syncs a temporary file beside it, renames that, and syncs the folder. If it
/// refuses, the old file is unchanged and the temporary one is removed. `mode` does not depend on
/// the umask; the default is for secrets. A symbolic link is replaced, not followed.
Outcome<void> write_file_atomic(const std::filesystem::path& path, ByteView content,
                                unsigned mode = 0600);

/// Puts a file, or the names in a folder, on the disk so that they survive a power cut.
Outcome<void> sync_path(const std::filesystem::path& path);

/// Creates the folder and its missing parents, only for the owner (0700). An existing folder does
/// not change. Refuses if something else has that name, or the folder cannot be written to.
Outcome<void> make_private_directory(const std::filesystem::path& path);

/// A new folder below the temporary folder of the system (TMPDIR). It is removed with its content
/// at the end of this object.
class TemporaryDirectory {
public:
    static Outcome<TemporaryDirectory> make(std::string_view prefix);

    [[nodiscard]] const std::filesystem::path& path() const { return *path_; }

private:
    struct Remove {
        void operator()(const std::filesystem::path* path) const;
    };
    explicit TemporaryDirectory(const std::filesystem::path& path)
        : path_(new std::filesystem::path(path)) {}
    std::unique_ptr<const std::filesystem::path, Remove> path_;
};

}  // namespace grapevine::runtime
