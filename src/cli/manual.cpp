#include "cli/manual.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <fmt/core.h>

#include "cli/help.hpp"

namespace grapevine::cli {

namespace {

/// Without these escapes roff prints typographic dashes and quotes, which no shell accepts.
std::string roff(std::string_view text) {
    std::string out;
    for (const char letter : text) {
        if (letter == '.' && (out.empty() || out.back() == '\n')) out += "\\&";
        switch (letter) {
            case '\\':
                out += "\\e";
                break;
            case '-':
                out += "\\-";
                break;
            case '\'':
                out += "\\(aq";
                break;
            case '`':
                out += "\\(ga";
                break;
            case '~':
                out += "\\(ti";
                break;
            default:
                out += letter;
        }
    }
    return out;
}

std::string page_name(const CLI::App& app) {
    std::string name = path_of(app);
    std::ranges::replace(name, ' ', '-');
    return name;
}

std::string synopsis_in_roff(const CLI::App& app) {
    return fmt::format("\\fB{}\\fR {}\n", roff(path_of(app)), roff(usage_of(app)));
}

std::string options_in_roff(const CLI::App& app) {
    std::string text;
    for (const CLI::Option* option : app.get_options()) {
        text += fmt::format(".TP\n\\fB{}\\fR\n{}\n", roff(label_of(*option)),
                            roff(explanation_of(*option)));
    }
    if (!app.get_footer().empty()) text += ".PP\n.nf\n" + roff(app.get_footer()) + "\n.fi\n";
    return text;
}

std::string commands_in_roff(const CLI::App& app) {
    std::string text;
    for (const CLI::App* command : app.get_subcommands({})) {
        const std::string about = roff(command->get_description());
        if (app.get_parent() == nullptr) {
            // cmake/install_generated.cmake finds the pages to install by these lines.
            text += fmt::format(".TP\n.BR {} (1)\n{}\n", page_name(*command), about);
        } else {
            text += fmt::format(".SS {}\n{}.PP\n{}\n{}{}", roff(path_of(*command)),
                                synopsis_in_roff(*command), about, options_in_roff(*command),
                                commands_in_roff(*command));
        }
    }
    return text;
}

}  // namespace

std::string manual_of(const CLI::App& app, std::span<const ManualSection> sections) {
    std::string page = fmt::format(
        ".TH {0} 1 \"\" \"Grapevine {1}\"\n.nh\n.ad l\n.SH NAME\n{0} \\- {2}\n"
        ".SH SYNOPSIS\n{3}.SH OPTIONS\n{4}",
        page_name(app), GRAPEVINE_VERSION, roff(app.get_description()), synopsis_in_roff(app),
        options_in_roff(app));
    if (const std::string commands = commands_in_roff(app); !commands.empty()) {
        page += ".SH COMMANDS\n" + commands;
    }
    for (const ManualSection& section : sections) {
        page += fmt::format(".SH {}\n.nf\n{}\n.fi\n", section.title, roff(section.text));
    }
    if (app.get_parent() != nullptr) page += ".SH SEE ALSO\n.BR grapevine (1)\n";
    return page;
}

}  // namespace grapevine::cli
