#include "runtime/http/http_local.hpp"

#include <boost/asio/io_context.hpp>
#include <cerrno>
#include <fmt/core.h>
#include <grp.h>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <vector>

#include "base/text.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/net/stale_socket.hpp"
#include "runtime/net/tcp.hpp"
#include "runtime/process/process.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace fs = std::filesystem;
using boost::asio::local::stream_protocol;
using boost::system::error_code;

namespace {

constexpr mode_t kOwnerOnly = 0600;
constexpr mode_t kOwnerAndGroup = 0660;

/// A process that can write the folder could put its own socket into the place of ours. `group` may
/// be empty.
Outcome<void> check_folder(const fs::path& folder, const std::string& group) {
    struct stat status{};
    if (::stat(folder.c_str(), &status) != 0) {
        return std::unexpected(
            system_refusal(fmt::format("no socket in {}", folder.string()), errno,
                           "create the folder, or choose another path for the socket"));
    }
    constexpr const char* kCure =
        "choose a folder that only the daemon's user can write and all can enter, such as "
        "/run/grapevine (with systemd: RuntimeDirectory=grapevine)";
    if (status.st_uid != ::geteuid() && status.st_uid != 0) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("no socket in {}: this folder belongs to the user {}",
                                  folder.string(), name_of_user(status.st_uid)),
                      fmt::format("run the daemon as that user, or {}", kCure));
    }
    if ((status.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
        return refuse(
            Refusal::Code::invalid,
            fmt::format("no socket in {}: other users can write this folder", folder.string()),
            kCure);
    }
    if (!group.empty() && (status.st_mode & (S_IXGRP | S_IXOTH)) == 0) {
        return refuse(
            Refusal::Code::invalid,
            fmt::format("no socket in {}: the group {} cannot enter it", folder.string(), group),
            kCure);
    }
    return {};
}

/// Refuses a path where a process listens, or where something other than a socket is.
Outcome<void> check_free(const fs::path& path, const stream_protocol::endpoint& address) {
    struct stat status{};
    if (::lstat(path.c_str(), &status) != 0) return {};
    if (!S_ISSOCK(status.st_mode)) {
        return refuse(Refusal::Code::conflict,
                      fmt::format("{} is in the place of the socket", path.string()),
                      "remove it, or choose another path for the socket");
    }
    if (is_stale_socket(address.path())) return {};
    return refuse(Refusal::Code::conflict,
                  fmt::format("another process listens on {}", path.string()),
                  "stop that daemon, or choose another path for the socket");
}

Outcome<gid_t> group_id(const std::string& name) {
    if (const auto number = parse_number<gid_t>(name)) return *number;
    std::vector<char> room(64 * 1024);  // Groups may have thousands of members.
    ::group entry{};
    ::group* found = nullptr;
    ::getgrnam_r(name.c_str(), &entry, room.data(), room.size(), &found);
    if (found != nullptr) return found->gr_gid;
    return refuse(Refusal::Code::not_found, fmt::format("there is no group {}", name),
                  fmt::format("create it (groupadd --system {}), or name another one", name));
}

Outcome<void> share_with(const fs::path& file, const std::string& group) {
    const gid_t id = GV_TRY(group_id(group));
    struct stat status{};
    const bool has_group = ::lstat(file.c_str(), &status) == 0 && status.st_gid == id;
    if (!has_group && ::chown(file.c_str(), static_cast<uid_t>(-1), id) != 0) {
        return std::unexpected(
            system_refusal(fmt::format("cannot give the socket to the group {}", group), errno,
                           "make the daemon's user a member of this group (with systemd: "
                           "SupplementaryGroups=)"));
    }
    if (::chmod(file.c_str(), kOwnerAndGroup) != 0) {
        return std::unexpected(system_refusal("cannot set the mode of the socket", errno));
    }
    return {};
}

/// Another name in the same folder, of the same length, because the length is limited.
fs::path beside(const fs::path& path) {
    std::string name = path.string();
    name.back() = name.back() == '~' ? '_' : '~';
    return name;
}

LocalPeer peer_of(int socket) {
    ::ucred peer{};
    socklen_t size = sizeof peer;
    if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
        return {0, static_cast<uid_t>(-1), static_cast<gid_t>(-1)};
    }
    return {peer.pid, peer.uid, peer.gid};
}

}  // namespace

Outcome<stream_protocol::endpoint> to_local(const fs::path& path) {
    const std::string text = path.string();
    if (!text.empty() && text.size() <= kSocketPathBytesMax) return stream_protocol::endpoint(text);
    return refuse(Refusal::Code::over_limit,
                  fmt::format("the path of the socket has {} bytes: \"{}\"", text.size(), text),
                  fmt::format("choose one of 1 to {} bytes", kSocketPathBytesMax));
}

LocalListener::LocalListener(Loop& loop, Accepted on_accepted)
    : loop_(loop),
      on_accepted_(std::move(on_accepted)),
      acceptor_(loop.context()),
      retry_(loop, [this] { accept(); }) {}

Outcome<std::shared_ptr<LocalListener>> LocalListener::listen(Loop& loop, const HttpSocket& socket,
                                                              Accepted on_accepted) {
    std::shared_ptr<LocalListener> listener(new LocalListener(loop, std::move(on_accepted)));
    GV_TRY_VOID(listener->open(socket));
    listener->accept();
    return listener;
}

Outcome<void> LocalListener::open(const HttpSocket& socket) {
    const auto address = GV_TRY(to_local(socket.path));
    GV_TRY_VOID(check_folder(socket.path.parent_path(), socket.group));
    GV_TRY_VOID(check_free(socket.path, address));
    const fs::path early = beside(socket.path);
    const auto early_address = GV_TRY(to_local(early));
    const auto refuse = [&socket] {
        return std::unexpected(
            system_refusal(fmt::format("cannot listen on {}", socket.path.string()), errno));
    };

    FileDescriptor opened(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    // The file gets the mode of the descriptor, less the umask (unix(7)).
    if (!opened.is_open() || ::fchmod(opened.value(), kOwnerOnly) != 0) return refuse();
    ::unlink(early.c_str());
    if (::bind(opened.value(), early_address.data(),
               static_cast<socklen_t>(early_address.size())) != 0) {
        return refuse();
    }
    Outcome<void> done;
    if (!socket.group.empty()) done = share_with(early, socket.group);
    if (done &&
        (::listen(opened.value(), kListenBacklog) != 0 || ::lstat(early.c_str(), &file_) != 0 ||
         ::rename(early.c_str(), socket.path.c_str()) != 0)) {
        done = refuse();
    }
    if (!done) {
        ::unlink(early.c_str());
        return done;
    }
    path_ = socket.path;
    acceptor_.assign(stream_protocol(), opened.release());
    return {};
}

void LocalListener::accept() {
    if (!is_open()) return;
    acceptor_.async_accept([self = shared_from_this()](error_code failure, Socket socket) {
        if (!failure) self->deliver(std::move(socket));
        if (!self->is_open()) return;
        if (failure) return self->retry_.arm(self->loop_.now() + kAcceptPause);
        self->accept();
    });
}

void LocalListener::deliver(Socket socket) {
    const LocalPeer peer = peer_of(socket.native_handle());
    if (is_delivering_) on_accepted_(std::move(socket), peer);
}

void LocalListener::accept_rest_and_close() {
    if (!is_open()) return;
    ::shutdown(acceptor_.native_handle(), SHUT_RD);  // The kernel refuses further connections.
    accept_backlog(acceptor_, [this](Socket socket) { deliver(std::move(socket)); });
    close();
    is_delivering_ = true;  // Asio may have accepted a connection whose completion has not run yet.
}

void LocalListener::close() {
    is_delivering_ = false;
    if (!is_open()) return;
    struct stat now{};
    const bool is_ours = ::lstat(path_.c_str(), &now) == 0 && now.st_dev == file_.st_dev &&
                         now.st_ino == file_.st_ino;
    if (is_ours) ::unlink(path_.c_str());
    error_code ignored;
    acceptor_.close(ignored);
    retry_.cancel();
}

}  // namespace grapevine::runtime
