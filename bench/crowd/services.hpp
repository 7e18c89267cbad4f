#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "crowd/host.hpp"
#include "protocol/map/clock.hpp"
#include "service/publication.hpp"

namespace grapevine::crowd {

/// The instances of one played host. Each change returns the event with its writes to the map.
///
/// A host has ten instances: one of `everywhere`, which it also reads, and nine of services with
/// about 20 instances, named `app-N`. On every hundredth host the last one fails, with a note.
class Services {
public:
    Services(const Setup& setup, const Host& host) : setup_(setup), host_(host) {}

    [[nodiscard]] Packets register_all();
    [[nodiscard]] Packets register_one(const std::string& name);
    /// The instance of `everywhere` fails, or passes again.
    [[nodiscard]] Packets flip();
    /// After a restart of its host.
    [[nodiscard]] Packets repeat_statuses();

    [[nodiscard]] std::size_t available_count() const;

private:
    void add(const std::string& name, service::EntryWrites& writes);
    void fail(const std::string& id, std::uint32_t number, service::EntryWrites& writes);
    void describe_host(service::EntryWrites& writes) const;
    /// Adds the statuses.
    [[nodiscard]] Packets publish(service::EntryWrites writes);

    const Setup& setup_;
    const Host& host_;
    service::Entries instances_;
    std::vector<std::uint32_t> failing_;  ///< The numbers of instances, sorted.
    protocol::HybridClock clock_;
    Epoch epoch_;
    EventSequence sequence_;
};

}  // namespace grapevine::crowd
