#include <algorithm>
#include <filesystem>
#include <fmt/core.h>

#include "cli/commands/service.hpp"
#include "cli/commands/systemctl.hpp"
#include "cli/daemon_command.hpp"
#include "control/services.hpp"

// Prints the lines that make a unit of systemd a service.
namespace grapevine::cli {
namespace {

/// One word of a command line, as systemd.syntax(7) and systemd.service(5) read it.
std::string unit_word(std::string_view text) {
    const auto is_plain = [](char letter) {
        return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
               std::string_view("-_./:=,+@").contains(letter);
    };
    if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
    std::string word = "\"";
    for (const char letter : text) {
        if (letter == '$' || letter == '%') word += letter;
        if (letter == '"' || letter == '\\') word += '\\';
        word += static_cast<unsigned char>(letter) < ' ' ? fmt::format("\\x{:02x}", int{letter})
                                                         : std::string(1, letter);
    }
    return word + '"';
}

std::string unit_words(const Texts& words) {
    std::string line;
    for (const std::string& word : words) line += (line.empty() ? "" : " ") + unit_word(word);
    return line;
}

struct ServiceUnit : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption name{this, "name NAME", "Of the service: the same for all instances.", kRequired};
    ListOption program{this, "program PROGRAM",
                       "The program and its arguments, behind --. None: print a drop-in."};
    ServiceOptions options{this};
    TextOption user{this, "--user USER", "With a program: who runs it. Default: root."};
    TextOption unit{this, "--unit UNIT",
                    "For a drop-in: read this unit, so that the drain precedes its ExecStop."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const control::ServiceSpec spec = GV_TRY(checked_spec());
        if (program->empty() && !user->empty()) {
            return fail(ExitCode::usage, "a drop-in keeps the user of its unit",
                        "leave --user out, or give the program behind --");
        }
        if (!program->empty() && !unit->empty())
            return fail(ExitCode::usage, "--unit is for a drop-in",
                        "leave out --unit or the program");
        // The unit must go on working when the daemon joins a second overlay. Without a daemon, as
        // in the build of an image, it names none.
        const auto overlay = remote.overlay();
        if (!overlay && overlay.error().code == ExitCode::usage)
            return std::unexpected(overlay.error());
        overlay_ = overlay.value_or("");
        std::string text = "[Unit]\n";
        if (!program->empty()) text += fmt::format("Description={}\n", spec.name);
        text += "Wants=grapevine.service\nAfter=grapevine-started.target\n\n[Service]\n";
        if (!program->empty()) text += GV_TRY(program_lines());
        if (!overlay_.empty())
            text += fmt::format("Environment={}\n", unit_word("GRAPEVINE_OVERLAY=" + overlay_));
        if (!unit->empty()) text += "ExecStop=\n";
        text += GV_TRY(registration_lines(spec));
        if (!unit->empty()) text += GV_TRY(lines_of_its_stop());
        if (program->empty() && unit->empty())
            console.err
                << "if the unit has an ExecStop or a short TimeoutStopSec, add --unit UNIT\n";
        if (!program->empty()) text += "\n[Install]\nWantedBy=multi-user.target\n";
        console.out << text;
        return {};
    }

private:
    /// A mistake must show now, and not when the unit starts.
    [[nodiscard]] Attempt<control::ServiceSpec> checked_spec() const {
        const json::object body = GV_TRY(options.body(*name));
        control::ServiceSpec spec{*options.id, *name, *options.address, *options.port,
                                  *options.tags};
        for (const json::value& check : body.at("checks").as_array()) {
            const auto type = GV_TRY(attempt(control::parse_check_type(text_at(check, "type"))));
            spec.checks.push_back({.type = type, .target = text_at(check, "target")});
        }
        return attempt(control::completed(std::move(spec)), ExitCode::usage);
    }

    [[nodiscard]] Attempt<std::string> program_lines() const {
        Texts command = *program;
        // Systemd searches other folders than our PATH.
        command.front() = GV_TRY(find_program(command.front(), console)).string();
        std::string lines = fmt::format("Type=exec\nExecStart={}\n", unit_words(command));
        std::error_code error;
        // These two settings take neither quotes nor escapes.
        const std::string folder = std::filesystem::current_path(error).string();
        const auto is_literal = [](const std::string& text) {
            return text.find_first_of("%\\\n\r") == std::string::npos;
        };
        if (error || !is_literal(folder) || !is_literal(*user)) {
            return fail(ExitCode::usage, "systemd cannot be given this folder or user",
                        "use names without '%', '\\' and line breaks");
        }
        lines += fmt::format("WorkingDirectory=-{}\n", folder);
        if (!user->empty()) lines += fmt::format("User={}\n", *user);
        return lines + "Restart=on-failure\n";
    }

    /// A drop-in can only append to ExecStop, so it repeats those of the unit after the drain.
    [[nodiscard]] Attempt<std::string> lines_of_its_stop() const {
        const std::string files = GV_TRY(ask_systemctl({"cat", "--", *unit}));
        std::string lines;
        for (const std::string& command : unit_values(files, "ExecStop")) {
            // Not that of an earlier drop-in of ours.
            if (!command.contains("grapevine service stop ")) lines += "ExecStop=" + command + "\n";
        }
        // A minute or more is shown as "1min 30s", "1h" or "infinity".
        const std::string time =
            GV_TRY(ask_systemctl({"show", "--value", "-pTimeoutStopUSec", "--", *unit}));
        if (time == "1min\n" || (time.ends_with("s\n") && !time.contains(' ')))
            lines += "# The drain can take 30 seconds.\nTimeoutStopSec=1min\n";
        return lines;
    }

    [[nodiscard]] Attempt<std::string> registration_lines(const control::ServiceSpec& spec) const {
        std::error_code error;
        const std::string self = std::filesystem::read_symlink("/proc/self/exe", error).string();
        if (error) {
            return fail(ExitCode::failed,
                        "cannot find the path of this program: " + error.message(), "mount /proc");
        }
        const auto command = [&](const char* verb, const std::string& subject, const Texts& more) {
            Texts words{self, "service", verb, subject, "--if-awake"};
            words.insert(words.end(), more.begin(), more.end());
            if (!overlay_.empty()) words.insert(words.end(), {"--overlay", overlay_});
            return unit_words(words);
        };
        // With its port, it does not mean another version that runs beside it.
        const std::string suffix = spec.port == 0 ? "" : fmt::format("-{}", spec.port);
        const std::string own = spec.id.ends_with(suffix) ? spec.id : spec.id + suffix;
        return fmt::format(
            "# These commands run as root, also if the unit has User=. None of them can fail it.\n"
            "# The first stays in the background, and registers again what the daemon lacks.\n"
            "# A program that forks may not have written its PIDFile yet.\n"
            "ExecStartPost=-+/bin/sh -c '[ -z \"$$MAINPID\" ] || \"$$@\" --pid $$MAINPID; "
            "\"$$@\" --keep --unit \"$$0\" $${{MAINPID:+--pid $$MAINPID}} &' %n {}\n"
            "# The program gets its signal when the readers of the service have let go.\n"
            "ExecStop=-+{} --unit %n\n"
            "# After a failure the instance stays visible, as critical.\n"
            "ExecStopPost=-+/bin/sh -c 'test \"$$SERVICE_RESULT\" != success || exec \"$$@\"' - "
            "{} --unit %n\n",
            command("register", *name, options.arguments()), command("stop", own, {}),
            command("deregister", own, {}));
    }

    std::string overlay_;
};

}  // namespace

void add_service_unit(Commands& family) {
    family.add<ServiceUnit>("unit", "Print a unit of systemd that is a service, or a drop-in.",
                            R"(Examples:
  grapevine service unit web --port 8080 --http / --user www-data -- python3 -m http.server 8080
  grapevine service unit proxy --port 80 --tcp --unit nginx

Save a unit as /etc/systemd/system/NAME.service, and a drop-in for an existing unit as
/etc/systemd/system/UNIT.service.d/grapevine.conf. Then run 'systemctl daemon-reload'. The instance
is listed while the main process runs and its checks pass. 'systemctl stop' and 'restart' first wait
until its readers have let go. A program runs in the present folder.)");
}

}  // namespace grapevine::cli
