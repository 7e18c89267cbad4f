#pragma once

#include <string>

namespace grapevine::testing {

/// The absolute path of a file of the repository, such as "docs/README.md". Only checkout.cpp is
/// compiled with the folder's name, so ccache serves all tests of another clone.
[[nodiscard]] std::string checkout_path(const std::string& relative);

}  // namespace grapevine::testing
