#include <boost/json/serialize.hpp>

#include "cli/daemon_command.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::cli {

namespace {

/// xdg-open ends sooner, unless it had to start the browser itself.
constexpr Duration kOpenMax = std::chrono::seconds(5);

/// False if there is no desktop, or it could not open the link.
bool open_in_browser(const std::string& link, const Console& console) {
    const bool has_desktop =
        !console.variable("DISPLAY").empty() || !console.variable("WAYLAND_DISPLAY").empty();
    if (!has_desktop) return false;
    auto opener =
        runtime::ChildProcess::spawn({.arguments = {"xdg-open", link},
                                      .standard_output = runtime::OutputTarget::discard(),
                                      .standard_error = runtime::OutputTarget::discard()});
    if (!opener) return false;
    const auto ended = opener->wait_for(kOpenMax);
    return ended && ended->is_success();
}

/// Opens a page of the daemon.
struct Ui : DaemonCommand {
    /// `route`: of the page, such as "/lab"; empty: its start.
    Ui(const Place& place, std::string route) : DaemonCommand(place), route_(std::move(route)) {}

    Flag is_read_only{this, "--read-only", "The page can change nothing."};
    Flag is_printed_only{this, "--print", "Print the link, and start no browser."};

    Attempt<void> run() override {
        json::object wanted;
        if (*is_read_only) wanted["scopes"] = json::array{"read"};
        const json::value offer = GV_TRY(remote.send("POST", "/v1/logins", wanted));
        const std::string link =
            remote.origin() + text_at(offer, "path") + (route_.empty() ? "" : "&to=" + route_);
        const std::int64_t seconds = number_at(offer, "expires_in_s");
        if (*is_json) {
            console.out << json::serialize(json::object{{"link", link}, {"expires_in_s", seconds}})
                        << "\n";
            return {};
        }
        const bool is_shown =
            !*is_printed_only && console.is_out_terminal && open_in_browser(link, console);
        console.out << link << "\n";
        console.err << (is_shown ? "opened in the browser; if you do not see it, use the link\n"
                                 : "open this link in a browser on this host\n")
                    << fmt::format("it works once, for {} minutes\n", seconds / 60);
        return {};
    }

private:
    std::string route_;
};

}  // namespace

void add_ui(Commands& commands) {
    commands.add<Ui>("ui", "Open the dashboard of the daemon in a browser.", R"(Examples:
  grapevine ui                                     opens the page, or prints its link
  grapevine ui --read-only                         for a screen on the wall

The dashboard of another host, from a laptop:
  ssh -L 9470:127.0.0.1:9470 web-3                 log in with a tunnel, and stay logged in
  sudo grapevine ui --print                        on web-3; open the link on the laptop)",
                     "");
}

// lab_run.cpp and lab_detectors.cpp
void add_lab_run(Commands& lab);
void add_lab_detectors(Commands& lab);

void add_lab(Commands& commands) {
    Commands lab =
        commands.add<Ui>("lab", "Open the gossip simulator in a browser, or run an experiment.",
                         R"(Examples:
  grapevine lab                                    opens the lab in a browser
  grapevine lab --print                            prints its link
  grapevine lab run 'experiment=rumor&members=1000&k=2'
  grapevine lab detectors

The daemon serves the page. With a packaged daemon, experiments run in the browser; with a build
without WebAssembly, they run in the daemon. The two subcommands need no daemon.)",
                         "/lab");
    add_lab_run(lab);
    add_lab_detectors(lab);
}

}  // namespace grapevine::cli
