#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "service/notes.hpp"
#include "service/stored.hpp"

namespace grapevine::service {

/// The ids that an instance can answer to. One is its own; both are, unless it is a program.
struct ProgramIds {
    std::string shared;     ///< ID, which programs on several ports have in common.
    std::string with_port;  ///< ID-PORT.

    [[nodiscard]] bool contains(const std::string& id) const {
        return id == shared || id == with_port;
    }
};
[[nodiscard]] ProgramIds program_ids_of(const Registration& registration);

/// What operators have taken out of the lists on this host, and which instances that covers.
///
/// A drain belongs to an id, so it outlives its instance; the empty id is the whole host. It ends
/// at `restore`, and not at its announced end. Of ids without an instance, kServicesMax keep their
/// drain: the oldest makes room.
///
/// Two programs that live on different ports and want one id get ID and ID-PORT. Each answers to
/// ID, and to ID with its own port, and a drain of either covers it. An id belongs to one service,
/// and no instance of another service answers to it.
class Drains {
public:
    /// The ids whose drain must be stored again.
    using Changed = std::set<std::string>;

    explicit Drains(const StoredServices& stored);

    /// Replaces an instance with the same id.
    void add_instance(const Registration& registration);
    [[nodiscard]] Changed remove_instance(const std::string& id);
    /// Begins the drain of an id, or replaces it.
    void drain(WallTime now, const std::string& id, const control::Maintenance& wanted);
    /// Also ends the drains of ID-PORT. Refused for ID-PORT while ID is drained.
    [[nodiscard]] Outcome<Changed> restore(const std::string& id);

    /// The drain of exactly this id, which is not empty; null if it has none.
    [[nodiscard]] const Drain* find(const std::string& id) const;
    [[nodiscard]] const std::optional<Drain>& of_host() const { return of_host_; }
    /// The drain that covers an instance, apart from that of the host; null if none does.
    [[nodiscard]] const Drain* of_instance(const std::string& id) const;
    /// The drained ID-PORT of programs that have shared this id and have ended.
    [[nodiscard]] std::set<std::string> ended_parts_of(const std::string& id) const;
    /// The instances that answer to this id; the one that has it is first.
    [[nodiscard]] std::vector<std::string> ids_of(const std::string& id) const;
    /// The drains with an end, in the civil time of this host.
    [[nodiscard]] std::vector<MaintenanceWindow> windows() const;

private:
    struct Target {
        std::string service;
        ProgramIds ids;
        std::uint32_t number = 0;
        bool is_host_check = false;
    };

    /// The service that an id belongs to: that of the instance that has it, else the one that was
    /// drained by it, else the one with that name, else that of the first program that can answer.
    [[nodiscard]] std::string_view service_of(const std::string& id) const;
    [[nodiscard]] bool answers_to(const Target& instance, const std::string& id) const;

    std::map<std::string, Target> instances_;
    std::map<std::string, Drain> by_id_;
    std::optional<Drain> of_host_;
};

}  // namespace grapevine::service
