#include "cli/daemon_command.hpp"
#include "cli/render/config_files.hpp"
#include "cli/render/driver.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/config_values.hpp"
#include "render/limits.hpp"
#include "render/model.hpp"
#include "render/program.hpp"
#include "runtime/files/files.hpp"
#include "runtime/files/foreign_files.hpp"
#include "runtime/log.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::cli {
namespace {

namespace fs = std::filesystem;

Outcome<void> print_difference(std::ostream& out, const std::string& path,
                               const std::optional<render::File>& before,
                               const render::File& after) {
    if (!before) out << fmt::format("{}: new, with mode {:04o}\n", path, after.mode);
    if (before && before->mode != after.mode) {
        out << fmt::format("{}: mode {:04o} becomes {:04o}\n", path, before->mode, after.mode);
    }
    if (before && (before->user_id != after.user_id || before->group_id != after.group_id)) {
        out << fmt::format("{}: owner becomes {}:{}\n", path, *after.user_id, *after.group_id);
    }
    out.flush();
    const Texts command = {"diff", "-u", "-L", path, "-L", path, before ? path : "/dev/null", "-"};
    auto diff =
        GV_TRY(runtime::ChildProcess::spawn({.arguments = command, .input = after.content}));
    if (diff.wait().code.value_or(2) <= 1) return {};
    return refuse(Refusal::Code::invalid, fmt::format("diff failed for {}", path),
                  "see its message above");
}

struct Render : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption words{this, "file FILE", "A template to print; with --exec, the program."};
    TextOption config{this, "-c,--config FILE",
                      "Templates and handlers; else render.toml beside the daemon's default "
                      "configuration. The folder render.d beside it is read too."};
    TextOption state{this, "--state FOLDER",
                     "For old files and positions; else the daemon's default with '-render'."};
    Flag is_check{this, "--check", "Only check the configuration and the tags; needs no daemon."};
    Flag is_dry{this, "--dry-run", "Show what would change in the files.", Excludes{"--check"}};
    Flag is_once{this, "--once", "Write the files, run their commands, and end.",
                 Excludes{"--check"}, Excludes{"--dry-run"}};
    Flag is_exec{this,
                 "--exec",
                 "Run the program behind --, and restart it when files change.",
                 Excludes{"--check"},
                 Excludes{"--dry-run"},
                 Excludes{"--once"}};
    Flag is_respawned{this, "--respawn", "With --exec: start the program again when it ends."};
    DurationOption grace{this,
                         "--grace",
                         "With --exec: the time from SIGTERM to SIGKILL.",
                         {.preset = "30s", .min = "0s"}};
    Flag is_watching{this, "-w,--watch", "With FILE or --dry-run: print again at each change."};
    ListOption services{this, "--service NAME", "With FILE: a list NAME of available instances."};
    ListOption prefixes{this, "--keys PREFIX",
                        "With FILE: a list 'keys' from the key-value store."};
    ListOption variables{this, "--env NAME", "With FILE: this environment variable, as env.NAME."};
    TextOption format{this, "--format FORMAT", "With FILE: how values are escaped; else text.",
                      Choices(render::kFormatNames.begin(), render::kFormatNames.end())};

    /// A renderer reports to the overlay, and its handlers answer queries. --check must refuse
    /// what a start would.
    [[nodiscard]] bool writes() const override { return !is_printing() && !*is_dry; }
    Attempt<void> run() override {
        GV_TRY_VOID(check_usage());
        if (is_printing()) return show({.config = GV_TRY(config_of_file())}, {});
        daemon::ConfigSources sources = daemon::sources_of_process();
        sources.environment = console.environment;
        const fs::path usual = daemon::default_config_file(sources);
        const fs::path file = daemon::absolute_path(
            config->empty() ? (usual.parent_path() / "render.toml").string() : *config, "");
        const fs::path folder = daemon::absolute_path(
            state->empty() ? daemon::default_state_folder(sources) + "-render" : *state, "");
        const RenderFiles read = GV_TRY(attempt(read_render_config(file)));
        std::vector<Refusal> problems = daemon::refusals_of(read.problems);
        // Only the files of the folder are left out. An error in the main file starts nothing.
        if (std::ranges::count(read.problems, file.string(), &daemon::FileProblem::path) > 0)
            return fail_with(problems);
        if (!*is_check) {
            const auto ran = *is_dry ? show(read, folder) : keep(read, file, folder);
            const bool is_one_run = *is_once || (*is_dry && !*is_watching);
            if (!is_one_run) return ran;
            if (ran) return fail_with(problems);
            for (const Refusal& problem : problems) console.err << describe(to_failure(problem));
            return ran;
        }
        for (const render::GroupSpec& group : read.config.groups) {
            for (const render::TemplateSpec& spec : group.templates) {
                auto checked = render::check_tags(spec);
                if (checked) continue;
                checked.error().message.insert(0, spec.source + ": ");
                problems.push_back(checked.error());
            }
        }
        // No error, because a later step of the installation may bring the script.
        for (const std::string& missing : missing_commands(read.config))
            console.err << fmt::format("warning: {}\n", safe_text(missing));
        GV_TRY_VOID(fail_with(problems));
        console.out << "the configuration is valid\n";
        return {};
    }

private:
    [[nodiscard]] bool is_printing() const { return !*is_exec && (!words->empty() || *is_json); }

    [[nodiscard]] Attempt<void> check_usage() const {
        const auto wrong = [](const char* message, const char* cure) {
            return fail(ExitCode::usage, message, cure);
        };
        if (*is_exec ? words->empty() : *is_respawned) {
            return wrong("no program is named", "write --exec -- PROGRAM ARGUMENT ...");
        }
        if (!is_printing()) {
            const bool has_lists =
                !services->empty() || !prefixes->empty() || !format->empty() || !variables->empty();
            if (!has_lists && !*is_json && (!*is_watching || *is_dry)) return {};
            return wrong("--service, --keys, --env, --format, --json and --watch are for printing",
                         "name a template: grapevine render FILE");
        }
        if (words->size() + *is_json > 1 || prefixes->size() > 1) {
            return wrong("too much to print", "give one FILE or --json, and --keys at most once");
        }
        if (*is_check || *is_dry || *is_once || !config->empty() || !state->empty()) {
            return wrong("FILE and --json print without a configuration",
                         "leave them out; name a configuration with --config FILE");
        }
        return {};
    }

    [[nodiscard]] Attempt<render::Config> config_of_file() const {
        render::TemplateSpec spec;
        std::string text = "{{{.}}}";
        if (!*is_json) {
            spec.source = words->front();
            text = GV_TRY(read_whole(spec.source, render::kSourceBytesMax, console));
        }
        GV_TRY_VOID(attempt(check_source(spec.source, text)));
        spec.text = GV_TRY(attempt(render::Template::parse(text)));
        spec.environment = environment_of(*variables);
        if (!format->empty()) {
            spec.format =
                static_cast<render::Format>(daemon::index_of(render::kFormatNames, *format));
        }
        spec.reads.push_back({"members", render::Kind::members});
        for (const auto& prefix : *prefixes)
            spec.reads.push_back({"keys", render::Kind::keys, prefix});
        for (const std::string& service : *services) {
            std::string name = service;
            std::ranges::replace(name, '.', '_');
            spec.reads.push_back({name, render::Kind::service, service});
        }
        render::Config made;
        made.groups.push_back({.name = "file"});
        made.groups.back().templates.push_back(std::move(spec));
        return made;
    }

    Attempt<void> show(RenderFiles read, const fs::path& folder) {
        using runtime::log::Level;
        GV_TRY_VOID(remote.get(""));
        // The result names only the first group that fails.
        const bool has_more = *is_watching || read.config.groups.size() > 1;
        runtime::log::configure(has_more ? Level::warn : Level::off, runtime::log::Format::text);
        std::optional<RenderDriver> driver;
        const auto print_file = [&](const auto& target, const auto& before, const auto& after) {
            if (*is_dry) {
                const auto printed = print_difference(console.out, target.path, before, after);
                if (!printed) driver->fail(printed.error());
            } else {
                console.out << (*is_json ? pretty(json_or_null(after.content))
                                         : console.as_output(after.content));
            }
            if (console.out.flush()) return;
            driver->fail({.message = "cannot write the output", .cure = "check where it goes"});
        };
        const auto warn = [&](const Refusal& why) {
            console.err << fmt::format("warning: {}\n", safe_text(describe(why)));
        };
        const render::Options options{
            .is_once = !*is_watching, .show = print_file, .show_omission = warn};
        driver.emplace(connection, console, folder, options, fs::path());
        return attempt(driver->run(std::move(read)), ExitCode::failed);
    }

    Attempt<void> keep(RenderFiles read, const fs::path& file, const fs::path& folder) {
        const std::chrono::milliseconds patience(grace.ms());
        if (*is_once) GV_TRY_VOID(remote.get(""));
        GV_TRY_VOID(attempt(runtime::make_private_directory(folder)));
        const runtime::FileDescriptor lock = GV_TRY(attempt(runtime::reserve_folder(folder)));
        render::Program program({*words, patience, *is_respawned});
        render::Options options{.is_once = *is_once, .program = *is_exec ? &program : nullptr};
        if (!*is_once)
            options.reporter = fmt::format("render-{:x}", render::hash_of(folder.string()));
        RenderDriver driver(connection, console, folder, options, file);
        const auto outcome = driver.run(std::move(read));
        runtime::log::flush();
        exit_code = program.exit_code().value_or(0);
        return attempt(outcome, ExitCode::failed);
    }
};

}  // namespace

void add_render(Commands& commands) {
    commands.add<Render>("render", "Keep configuration files up to date, and run handlers.",
                         R"(Examples:
  grapevine render upstream.mustache --service web
  grapevine render --json --service web
  grapevine render --config render.toml --dry-run
  grapevine render --config render.toml
  grapevine render --config app.toml --state app-state --exec -- ./server app.conf

FILE is printed once; it sees 'self', 'members' and the lists of --service and --keys. --json prints
these instead. Otherwise it runs until SIGTERM, and reads its configuration again on SIGHUP.)");
}

}  // namespace grapevine::cli
