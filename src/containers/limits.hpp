#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine::containers {

/// Running containers of one engine, with or without labels. A bridge of Linux has 1,024 ports.
/// At the limit: further ones are not looked at, and that is a condition.
inline constexpr std::size_t kContainersMax = 4096;
/// Ended containers that are searched for crashes after each connection to the engine.
/// At the limit: older ones are not looked at.
inline constexpr std::size_t kEndedContainersMax = 512;
/// Services with a crashed container that the engine has removed.
/// At the limit: the oldest crash is forgotten.
inline constexpr std::size_t kRemovedCrashesMax = 64;
/// Drains whose container is remembered.
/// At the limit: the oldest is forgotten, and only its time tells whether it is a container's own.
inline constexpr std::size_t kContainerDrainsMax = 1024;
/// Instances of one container, one for each listed port.
/// At the limit: the container is not listed.
inline constexpr std::size_t kContainerInstancesMax = 16;
/// Questions about single containers that the engine has to answer at one time.
/// At the limit: the others wait.
inline constexpr std::size_t kInspectionsMax = 4;
/// Bytes of an answer of the engine, and of one event. A container has about 2 kB in the list.
/// At the limit: the request fails, and that is a condition.
inline constexpr std::size_t kEngineAnswerBytesMax = std::size_t{32} * 1024 * 1024;

}  // namespace grapevine::containers
