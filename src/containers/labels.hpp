#pragma once

#include <string>
#include <vector>

#include "base/error.hpp"
#include "containers/container.hpp"
#include "control/services.hpp"

// Makes instances of the labels of a container; docs/reference/containers.md has the rules.
namespace grapevine::containers {

/// The key of the metadata that names the engine's socket. It marks an instance as ours.
inline constexpr const char* kEngineKey = "container_engine";
/// The one that has the short id of the container.
inline constexpr const char* kContainerKey = "container";

/// All instances of the container, or none: the refusal has the label as its `field`. Its code is
/// `not_found` if the container does not ask to be listed, which is no error. So is a label
/// that names another overlay than `overlay`; if that is empty, as yet unknown, any will do.
///
/// No label chooses an id, an address or a program. Ids are `CONTAINER:PORT`, addresses come from
/// the engine, and a check connects to the address and port of its instance.
[[nodiscard]] Outcome<std::vector<control::ServiceSpec>> instances_of(const Container& container,
                                                                      const std::string& engine,
                                                                      const std::string& overlay);

}  // namespace grapevine::containers
