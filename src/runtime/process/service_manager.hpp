#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/error.hpp"
#include "base/time.hpp"
#include "runtime/files/file_descriptor.hpp"

namespace grapevine::runtime {

/// Reports our state to systemd (Type=notify): sd_notify(3) without libsystemd.
///
/// One datagram per message to the socket in NOTIFY_SOCKET. Without that variable every call does
/// nothing. A message that cannot be sent is lost; `ready` says so.
class ServiceManager {
public:
    /// From NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID. Removes them from the environment, so
    /// that children do not send messages in our name.
    static ServiceManager from_environment();

    /// Sends to the socket with this path. '@' at the start means the abstract namespace. Empty:
    /// sends nothing.
    explicit ServiceManager(std::string_view address,
                            std::optional<Duration> watchdog = std::nullopt);

    [[nodiscard]] bool is_listening() const { return socket_.is_open(); }

    /// False: the socket of the service manager is full, as at a busy boot; try again.
    [[nodiscard]] bool ready() { return send("READY=1"); }
    /// Includes the time stamp that Type=notify-reload needs. `ready` ends the reload.
    void reloading();
    void stopping() { send("STOPPING=1"); }
    /// Sets the line in `systemctl status`.
    void status(std::string_view text);

    /// Reports to the service manager that we run. Call it at least every `watchdog_interval`, on
    /// the loop that must not hang.
    void watchdog() { send("WATCHDOG=1"); }
    /// Half of the time that the service manager allows, as it recommends; empty if it has no
    /// watchdog.
    [[nodiscard]] std::optional<Duration> watchdog_interval() const;

    /// See SocketStore. False as for `ready`.
    [[nodiscard]] bool store_descriptor(std::string_view name, int descriptor);
    [[nodiscard]] bool remove_descriptor(std::string_view name);

private:
    /// False: there is no room now.
    bool send(std::string_view message, std::optional<int> descriptor = std::nullopt);

    FileDescriptor socket_;
    std::string address_;
    std::optional<Duration> watchdog_;
};

}  // namespace grapevine::runtime
