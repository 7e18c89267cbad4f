#pragma once

#include "cli/command.hpp"
#include "cli/remote.hpp"

namespace grapevine::cli {

/// A command that asks the daemon. It has the flags that say how to reach it.
struct DaemonCommand : JsonCommand {
    /// `defaults`: of those flags.
    explicit DaemonCommand(const Place& place, Connection defaults = {});

    Connection connection;
    Remote remote{connection, console};
};

/// A command about one overlay of the daemon, which has the flag --overlay too.
struct OverlayCommand : DaemonCommand {
    explicit OverlayCommand(const Place& place, Connection defaults = {});

    /// Whether it can change something in the overlay, with the options that it was given.
    [[nodiscard]] virtual bool writes() const { return true; }
    /// Fails if it writes while GRAPEVINE_NAMESPACE is set: that user means another environment.
    [[nodiscard]] Attempt<void> check_environment() const;
};

/// Prints the answer to a GET.
struct ShowCommand : OverlayCommand {
    using Page = std::string(const json::value& answer, const Paint& paint);

    ShowCommand(const Place& place, const char* shown_path, Page* shown_page)
        : OverlayCommand(place), path(shown_path), page(shown_page) {}

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override { return print(GV_TRY(remote.get(path)), page); }

    const char* path;
    Page* page;
};

}  // namespace grapevine::cli
