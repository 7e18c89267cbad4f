#pragma once

#include <span>
#include <string>
#include <string_view>

namespace CLI {
class App;
}

namespace grapevine::cli {

/// Text that a manual page shows line by line, as it is.
struct ManualSection {
    std::string_view title;
    std::string_view text;
};

/// The help texts as a page for man(1), in roff. The page of a command includes the commands behind
/// it; that of the program refers to their pages.
std::string manual_of(const CLI::App& app, std::span<const ManualSection> sections);

}  // namespace grapevine::cli
