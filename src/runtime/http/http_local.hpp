#pragma once

#include <boost/asio/local/stream_protocol.hpp>
#include <filesystem>
#include <functional>
#include <memory>
#include <sys/stat.h>

#include "base/error.hpp"
#include "runtime/http/http_server.hpp"
#include "runtime/loop.hpp"

// Unix sockets of the HTTP server and its client. For the sources of this folder only.
namespace grapevine::runtime {

/// Refuses an empty path, and one that is too long for the kernel.
Outcome<boost::asio::local::stream_protocol::endpoint> to_local(const std::filesystem::path& path);

/// Accepts connections over a Unix socket until `close`, which also removes its file. The caller
/// keeps the pointer.
class LocalListener : public std::enable_shared_from_this<LocalListener> {
public:
    using Socket = boost::asio::local::stream_protocol::socket;
    using Accepted = std::move_only_function<void(Socket, const LocalPeer&)>;

    /// The file appears under its path with its final owner, group and mode, when the socket
    /// already listens. It replaces one that a process left behind. See
    /// `HttpServer::listen_locally` for what is refused; then nothing has changed.
    static Outcome<std::shared_ptr<LocalListener>> listen(Loop& loop, const HttpSocket& socket,
                                                          Accepted on_accepted);

    /// Stops listening, but `on_accepted` still gets the connections that clients have made. Call
    /// `close` before that callback becomes invalid.
    void accept_rest_and_close();
    void close();
    [[nodiscard]] bool is_open() const { return acceptor_.is_open(); }

private:
    LocalListener(Loop& loop, Accepted on_accepted);
    Outcome<void> open(const HttpSocket& socket);
    void accept();
    void deliver(Socket socket);

    Loop& loop_;
    Accepted on_accepted_;
    boost::asio::local::stream_protocol::acceptor acceptor_;
    Timer retry_;
    bool is_delivering_ = true;
    std::filesystem::path path_;
    struct stat file_{};  ///< Of our socket: another daemon may have replaced it.
};

}  // namespace grapevine::runtime
