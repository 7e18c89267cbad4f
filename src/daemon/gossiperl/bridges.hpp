#pragma once

#include <map>
#include <set>
#include <string>

namespace grapevine::daemon {

class ClientDoor;
class GossiperlPump;

/// Finds the other end of a bridge (overlay/gossiperl/bridge.hpp). Either end may be opened and
/// closed at any time, and a bridge exists while both are open.
///
/// All ends are on the first worker, and so is this object. So a message crosses within one turn,
/// and none waits for an end that is closing.
class Bridges {
public:
    /// By native overlay, the old one that it replaces. No old one is named twice.
    void set_pairs(std::map<std::string, std::string> pairs);
    /// An end is added when it works, and removed before it is destroyed.
    void add(const std::string& overlay, ClientDoor& door);
    void add(const std::string& overlay, GossiperlPump& pump);
    void remove(const ClientDoor& door);
    void remove(const GossiperlPump& pump);

    /// Null if there is no bridge.
    [[nodiscard]] GossiperlPump* old_end(const std::string& native_overlay) const;
    [[nodiscard]] ClientDoor* native_end(const std::string& old_overlay) const;

private:
    void connect();

    std::map<std::string, std::string> pairs_;
    std::map<std::string, ClientDoor*> doors_;
    std::map<std::string, GossiperlPump*> pumps_;
    std::set<std::string> connected_;  ///< Old overlays.
};

}  // namespace grapevine::daemon
