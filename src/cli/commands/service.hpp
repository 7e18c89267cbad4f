#pragma once

#include <string>

#include "cli/command.hpp"
#include "cli/remote.hpp"

namespace grapevine::cli {

/// The options that describe an instance and its checks.
struct ServiceOptions {
    explicit ServiceOptions(Command* command);

    /// The body of the request that registers it.
    [[nodiscard]] Attempt<json::object> body(const std::string& name) const;

    /// The options that give this again, without those that have their default.
    [[nodiscard]] Texts arguments() const;

    TextOption id;
    TextOption address;
    NumberOption port;
    ListOption tags;
    ListOption metadata;
    NumberOption weight;
    NumberOption needs;
    TextOption policy;
    Flag is_external;
    Flag fails_open;
    TextOption when_silent;
    Flag is_optional;
    TextOption role_check;
    ListOption http;
    Flag has_tcp;
    Flag has_grpc;
    TextOption grpc_service;
    Flag has_grpc_tls;
    DurationOption ttl;
    DurationOption interval;
    DurationOption timeout;
    NumberOption rise;
    NumberOption fall;
};

/// "/services/ID"
std::string service_path(const std::string& id);

/// Changes to the daemon's Unix socket if this user may, because the daemon knows the user there.
Attempt<void> prefer_socket(Remote& remote);
/// A daemon that takes longer for an answer must not hold up the start or stop of a program.
inline constexpr double kAwakeSeconds = 2;
/// Fails after that time if the daemon hangs. A request would wait longer, and the daemon would
/// still carry it out when it wakes up.
Attempt<void> check_awake(Connection connection, const Console& console);
/// The flag that asks for that check.
struct IfAwake : Flag {
    explicit IfAwake(Command* command)
        : Flag(command, "--if-awake", "Send nothing to a daemon that does not answer within 2s.") {}
};
/// A unit that was printed again names another id than the one that its running program has.
struct OrUnit : TextOption {
    explicit OrUnit(Command* command)
        : TextOption(command, "--unit UNIT",
                     "If no instance has the id: the one with this unit's main process.") {}
};
/// `id`, unless that option finds another instance.
Attempt<std::string> id_in_unit(Remote& remote, const Console& console, const std::string& id,
                                const std::string& unit);
/// Registers an instance that lives as long as a process or a connection. The answer has its id.
Attempt<json::value> register_program(Remote& remote, const std::string& id, json::object body);
/// Registers such an instance whenever the daemon lacks it, until the process `pid` has ended.
/// The check of that process is the last in `body`. `unit`: ours in systemd, or empty. With a unit,
/// `pid` may be 0 for the main process that it is about to get.
Attempt<void> keep_registered(const Connection& connection, const Console& console,
                              json::object body, std::int64_t pid, const std::string& unit);

/// `grapevine service list` and `show`.
void add_service_lists(Commands& family);
/// `grapevine service drain`, `restore`, `stop` and `readers`.
void add_service_drain(Commands& family);
/// `grapevine service unit`.
void add_service_unit(Commands& family);
/// `grapevine service run`.
void add_service_run(Commands& family);
/// `grapevine service import`.
void add_service_import(Commands& family);
/// The services that have available instances on this host, and on no other.
Attempt<Texts> services_only_here(Remote& remote);
/// Drains all instances of this host in one overlay, and waits for their readers.
Attempt<void> drain_host(const Connection& named, const Console& console, std::int64_t wait_ms);

}  // namespace grapevine::cli
