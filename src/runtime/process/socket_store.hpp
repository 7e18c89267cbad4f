#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/process/service_manager.hpp"

namespace grapevine::runtime {

/// Keeps sockets open from one process of a unit to the next, in systemd's store of descriptors:
/// sd_notify(3), FDSTORE. What arrives in between waits in the kernel. systemd closes the sockets
/// when the unit stops for good, and holds at most FileDescriptorStoreMax= of them.
///
/// Without a service manager nothing is kept.
class SocketStore {
public:
    /// Takes the sockets of the previous process from LISTEN_FDNAMES, and removes the variables
    /// LISTEN_* from the environment. `manager` must outlive it.
    explicit SocketStore(ServiceManager& manager);

    /// The inherited socket of this type, such as SOCK_DGRAM, and address; or none.
    FileDescriptor take(int type, const Endpoint& address);
    /// Lets the manager hold exactly these, and closes the inherited ones that were not taken. If
    /// the manager has no room for a message, the next call sends it.
    void keep_only(std::span<const int> sockets);

private:
    ServiceManager& manager_;
    std::vector<FileDescriptor> inherited_;
    std::set<std::string> held_;  ///< The names that the manager has.
};

}  // namespace grapevine::runtime
