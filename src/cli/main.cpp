#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/console.hpp"
#include "cli/run.hpp"
#include "daemon/settings/invitation.hpp"
#include "runtime/crash_report.hpp"

namespace {

/// Every user of the host can read the arguments of a process, as `ps` does.
void hide_secrets(std::span<char*> arguments) {
    const auto takes_secret = [](std::string_view flag) {
        return flag == "--join" || flag == "--key" || flag == "--token" || flag == "--ticket" ||
               flag == "--client-key";
    };
    std::string_view previous;
    for (char* const argument : arguments) {
        const std::string_view text = argument;
        const std::size_t equals = text.find('=');
        if (equals != std::string_view::npos && takes_secret(text.substr(0, equals))) {
            std::fill(argument + equals + 1, argument + text.size(), '*');
        } else if (takes_secret(previous) || grapevine::daemon::looks_like_invitation(text)) {
            std::fill_n(argument, text.size(), '*');
        }
        previous = text;
    }
}

}  // namespace

int main(int argument_count, char** arguments) {
    grapevine::runtime::report_crashes();
    const std::vector<std::string> given(arguments + 1, arguments + argument_count);
    hide_secrets({arguments + 1, given.size()});
    auto console = grapevine::cli::console_of_process();
    return grapevine::cli::run(given, console);
}
