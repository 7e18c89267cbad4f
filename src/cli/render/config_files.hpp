#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "daemon/settings/drop_in_folder.hpp"
#include "render/config.hpp"

namespace grapevine::cli {

/// A configuration file as it was read.
struct RenderFile {
    std::string text;
    std::map<std::string, std::string> templates;  ///< The texts of its `source`s, by path.
    bool has_wrong_tags = false;                   ///< As `render::check_tags` finds them.
};

/// The configuration of a renderer, and where it comes from.
struct RenderFiles {
    render::Config config;
    std::map<std::string, RenderFile> used;  ///< By path.
    std::vector<daemon::FileProblem> problems;
};

/// Reads `file`, such as render.toml, the files render.d/*.toml beside it, and their templates. One
/// of the two may be missing. Files that other users can change are refused: they name commands.
///
/// A file with an error, in itself or in one of its templates, is among the problems. It is left
/// out, or used as `previous` has it. Of two files that conflict, one that has not changed stays.
/// A wrong tag is such an error only if the previous version of the file had none.
/// Refuses only if there is nothing to read, or if the folder cannot be read.
Outcome<RenderFiles> read_render_config(const std::filesystem::path& file,
                                        const std::map<std::string, RenderFile>& previous = {});

/// A file that was cut off while it was saved must not empty its target, nor one in UTF-16 replace
/// it.
Outcome<void> check_source(const std::string& path, std::string_view text);

/// One sentence for each command that is given by its path, and that could not be started now.
std::vector<std::string> missing_commands(const render::Config& config);

/// For `TemplateSpec::environment`.
std::optional<boost::json::object> environment_of(const render::Texts& names);

}  // namespace grapevine::cli
