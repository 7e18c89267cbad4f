#include "daemon/agent.hpp"

#include "cli/config_flags.hpp"
#include "daemon/service_files_check.hpp"
#include "daemon/settings/config_keys.hpp"

namespace grapevine::cli {

namespace {

struct Agent : Command {
    using Command::Command;

    Option<std::optional<std::string>> config_file{
        this, "--config FILE", std::string(daemon::find_key("config")->description)};
    Flag is_check{this, "--check",
                  "Check the configuration and the files it names; start nothing."};
    ConfigFlags flags{this, ConfigFlags::Keys::all};

    Attempt<void> run() override {
        daemon::ConfigSources sources = daemon::sources_of_process();
        sources.environment = console.environment;
        for (const auto& [key, texts] : *flags) {
            for (const std::string& text : texts) sources.flags.emplace_back(key, text);
        }
        sources.config_file = *config_file;
        // The daemon lists them again when it starts, and logs a failure then.
        if (auto listed = runtime::list_interfaces()) sources.interfaces = *std::move(listed);
        const auto config = daemon::load_config(sources);
        if (!config) return fail_with(config.error());
        if (!*is_check) {
            exit_code = daemon::run_agent(*config);
            return {};
        }
        daemon::ServiceFilesCheck files = daemon::check_service_files(*config);
        // A running daemon writes those of the configuration to its log.
        files.warnings.insert(files.warnings.begin(), config->warnings.begin(),
                              config->warnings.end());
        for (const std::string& warning : files.warnings) {
            console.err << fmt::format("warning: {}\n", safe_text(warning));
        }
        console.out << daemon::describe_config(*config) << std::flush;
        for (const daemon::FileProblem& problem : files.problems)
            files.obstacles.push_back(problem.why);
        return fail_with(files.obstacles);
    }
};

}  // namespace

void add_agent(Commands& commands) {
    commands.add<Agent>("agent", "Run the daemon.", R"(Examples:
  grapevine agent --check                          check the configuration
  grapevine agent --overlay demo --bind 0.0.0.0:9471
                                                   a new overlay; its key is made and stored
  grapevine agent --join gv2.ABCD...               enter the overlay of an invitation
  grapevine agent --config ./grapevine.toml --log-level debug

On SIGTERM the daemon leaves its overlays and ends. On SIGHUP it reads the configuration again;
`grapevine reload` does the same, and says whether it worked.)");
}

}  // namespace grapevine::cli
