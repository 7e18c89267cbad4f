#pragma once

#include <grapevine/client.hpp>

namespace grapevine {

/// Throw-away daemons d0, d1, ... on loopback, which know each other in the overlay "test".
struct [[nodiscard]] TestGroup : Handle {
    /// Runs GRAPEVINE_BINARY, or grapevine on the path. The daemons never outlive this process.
    explicit TestGroup(std::size_t size);
    std::string state(std::size_t index) const;
    Client client(std::size_t index) const {
        return Client({.overlay = "test", .state = state(index)});
    }
    void kill(std::size_t index);  ///< Ends one daemon as a crash would.
};

}  // namespace grapevine
