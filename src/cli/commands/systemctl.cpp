#include "cli/commands/systemctl.hpp"

#include <ranges>
#include <utility>

#include "base/text.hpp"
#include "runtime/process/program_run.hpp"

namespace grapevine::cli {

Attempt<std::string> ask_systemctl(std::vector<std::string> arguments,
                                   const std::string& user_folder) {
    constexpr std::size_t kOutputBytesMax = std::size_t{1024} * 1024;
    arguments.insert(arguments.begin(), "systemctl");
    if (!user_folder.empty()) {
        arguments.insert(arguments.begin() + 1, "--user");
        arguments.insert(arguments.begin(), {"env", "XDG_RUNTIME_DIR=" + user_folder});
    }
    runtime::Loop loop;
    Outcome<runtime::ProgramResult> ended;
    const auto running =
        runtime::run_program(loop, arguments, std::chrono::seconds(10), kOutputBytesMax,
                             [&](Outcome<runtime::ProgramResult> result) {
                                 ended = std::move(result);
                                 loop.stop();
                             });
    loop.run();
    runtime::ProgramResult result = GV_TRY(attempt(std::move(ended)));
    if (result.status.code == 0) return std::move(result.output);
    return fail(ExitCode::failed, "systemctl: " + std::string(trim(result.output, " \n")),
                "name a unit that 'systemctl cat' shows");
}

std::vector<std::string> unit_values(std::string_view text, std::string_view key) {
    std::vector<std::string> values;
    std::string joined;
    for (const auto part : std::views::split(text, '\n')) {
        const std::string_view piece = trim(std::string_view(part.begin(), part.end()), " \t\r");
        if (piece.starts_with('#') || piece.starts_with(';')) continue;
        joined += piece;
        if (joined.ends_with('\\')) {
            joined.back() = ' ';
            continue;
        }
        const std::string whole = std::exchange(joined, {});
        const std::string_view line = whole;
        const std::size_t sign = line.find('=');
        if (sign == std::string_view::npos || trim(line.substr(0, sign), " \t") != key) continue;
        if (values.emplace_back(trim(line.substr(sign + 1), " \t")).empty()) values.clear();
    }
    return values;
}

}  // namespace grapevine::cli
