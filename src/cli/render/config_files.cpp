#include "cli/render/config_files.hpp"

#include <cassert>
#include <cerrno>
#include <cstdlib>
#include <fmt/core.h>
#include <list>
#include <set>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/nearest.hpp"
#include "base/query_names.hpp"
#include "base/text.hpp"
#include "base/text/encoding.hpp"
#include "cli/render/settings.hpp"
#include "client/topic_pattern.hpp"
#include "control/services.hpp"
#include "render/limits.hpp"
#include "render/model.hpp"
#include "render/serf.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/process/process.hpp"
#include "toml/parse.hpp"

namespace grapevine::cli {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;
using render::HandlerSpec;
using render::Kind;

/// Kubernetes mounts a ConfigMap like that, with the mode 0777.
bool is_mounted_read_only(const std::string& path) {
    struct statvfs mount{};
    return ::statvfs(path.c_str(), &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0;
}

Outcome<void> check_trusted(const std::string& path) {
    struct stat file{};
    if (::stat(path.c_str(), &file) == 0 && (file.st_uid == 0 || file.st_uid == ::geteuid()) &&
        ((file.st_mode & (S_IWGRP | S_IWOTH)) == 0 || is_mounted_read_only(path))) {
        return {};
    }
    return refuse(Refusal::Code::invalid, fmt::format("other users can change {}", path),
                  fmt::format("chown {0} {1} && chmod go-w {1}", ::geteuid(), path));
}

Outcome<std::string> read_trusted(const std::string& path) {
    std::string content = GV_TRY(daemon::read_drop_in_file(path, render::kSourceBytesMax));
    GV_TRY_VOID(check_trusted(path));
    return content;
}

Outcome<std::string> read_trusted_text(const std::string& path) {
    const std::string bytes = GV_TRY(read_trusted(path));
    return std::string(GV_TRY(decode_text(bytes, path)));
}

/// Whoever can write to the folder can remove its files, or link those of root into it.
Outcome<std::string> read_from_folder(const std::string& path) {
    if (auto trusted = check_trusted(fs::path(path).parent_path()); !trusted) {
        trusted.error().message = fmt::format("{} is not read: {}", path, trusted.error().message);
        return std::unexpected(trusted.error());
    }
    return read_trusted_text(path);
}

void check_service_name(Settings& from, std::string_view key, const std::string& name) {
    control::ServiceSpec service;
    service.name = name;
    if (const auto valid = control::completed(service); !valid) from.refuse(key, valid.error());
}

/// The daemon must apply all filters, because one that is applied after its choice can empty a
/// list.
render::Choice read_choice(Settings& from, const render::Selection& read) {
    if (read.subject == "*") {
        from.refuse("choose", "does not work with all services", "make one list for each service");
    }
    if (from.has("status")) {
        from.refuse("choose", "takes only available instances", "remove either choose or status");
    }
    if (from.has("numbers")) {
        from.refuse("choose", "differs between hosts, and numbers need one list on all",
                    "remove either choose or numbers");
    }
    render::Choice choice{.service = read.subject, .tags = read.tags};
    for (std::string label : from.texts("hosts")) {
        const std::string key = label.substr(0, label.find('='));
        if (key == "name" || key == "id" || key.ends_with('!') || label.contains('*')) {
            from.refuse("hosts", fmt::format("the daemon cannot choose by '{}'", label),
                        "give exact labels such as dc=fra, use tags, or remove choose");
        }
        constexpr std::string_view kPrefix = "label:";
        if (label.starts_with(kPrefix)) label.erase(0, kPrefix.size());
        choice.labels.push_back(std::move(label));
    }
    return choice;
}

render::Selection read_selection(Settings& from) {
    render::Selection read{.name = from.title()};
    if (read.name == "self") from.refuse("", "this name is taken by this host", "choose another");
    const std::string service = from.text("service");
    const std::string prefix = from.text("keys");
    const bool is_problems = from.flag("problems");
    if (from.has("service") + from.has("keys") + from.flag("members") + is_problems != 1) {
        from.refuse("", "does not say what it reads",
                    R"(give one of service = "NAME", members = true, keys = "PREFIX" and )"
                    "problems = true");
    }
    std::vector<std::string_view> statuses = {"alive", "dead", "left"};
    if (from.has("service")) {
        read.subject = service;
        if (service != "*") check_service_name(from, "service", service);
        statuses = {"gone"};
        for (const std::string_view status : control::kServiceStatuses) statuses.push_back(status);
    } else {
        read.kind = from.has("keys") ? Kind::keys : Kind::members;
        if (is_problems) read.kind = Kind::problems;
        read.subject = prefix;
        from.forbid({"tags", "group_by", "choose"}, "is only for services");
    }
    if (is_problems) from.forbid({"status", "hosts", "records", "numbers"}, "is not for problems");
    if (!is_problems) from.forbid({"due"}, "is only for problems");
    read.is_due_only = from.flag("due");
    if (read.kind == Kind::keys) {
        from.forbid({"status", "hosts", "records", "numbers"}, "is not for keys");
        if (prefix.size() > render::kKeyPrefixBytesMax) {
            from.refuse("keys", "is too long",
                        fmt::format("give at most {} bytes", render::kKeyPrefixBytesMax));
        }
    }
    read.tags = from.texts("tags");
    read.statuses = from.texts("status", statuses);
    const auto hosts = control::MemberFilter::parse(from.texts("hosts"), "hosts");
    if (!hosts) from.refuse("hosts", hosts.error());
    if (hosts) read.hosts = *hosts;
    if (from.flag("choose")) read.choice = read_choice(from, read);
    if (from.flag("fail_open")) {
        if (read.choice) {
            read.choice->fails_open = true;
        } else {
            from.refuse("fail_open", "works only for instances that the daemon chooses",
                        "add choose = true");
        }
    }
    if (read.kind != Kind::members) from.forbid({"grace"}, "is only for members");
    read.grace = from.duration("grace", {});
    read.records = from.texts("records");
    read.numbers = from.name("numbers");
    static constexpr std::string_view kGroupings[] = {"service"};
    from.choice("group_by", kGroupings);
    read.is_grouped = from.has("group_by");
    if (read.is_grouped) from.forbid({"slots"}, "does not work with group_by");
    read.slots = from.number("slots", 0);
    read.minimum = from.number("minimum", 0);
    read.maximum = from.number("maximum", read.maximum);
    if (read.maximum < read.minimum) from.refuse("maximum", "is below the minimum", "raise it");
    from.finish();
    return read;
}

render::Timing read_timing(Settings& from, render::Timing timing) {
    timing.quiet = from.duration("quiet", timing.quiet);
    timing.quiet_max = from.duration("quiet_max", std::max(timing.quiet, timing.quiet_max));
    if (timing.quiet_max < timing.quiet) from.refuse("quiet_max", "is below quiet", "raise it");
    timing.interval = from.duration("interval", timing.interval);
    timing.splay = from.duration("splay", timing.splay);
    if (from.has("quiet")) timing.urgent_quiet = timing.quiet;
    if (from.has("interval")) timing.urgent_interval = timing.interval;
    return timing;
}

render::Command read_command(Settings& from, std::string_view key) {
    render::Command command{from.texts(key), from.text("user"), from.folder()};
    command.timeout = from.duration("timeout", command.timeout);
    if (command.timeout == 0s) from.refuse("timeout", "is zero", "give a time such as \"30s\"");
    if (!from.has("user")) return command;
    if (const auto user = runtime::find_user(command.user); !user)
        from.refuse("user", user.error());
    return command;
}

render::GroupSpec read_group(Settings& from) {
    static constexpr std::string_view kActions[] = {"restart", "none", "SIGHUP", "SIGUSR1",
                                                    "SIGUSR2"};
    render::GroupSpec group{.name = from.title()};
    group.reload = read_command(from, "reload");
    group.timing = read_timing(from, {.interval = 5s});
    group.turns = from.text("turns");
    if (from.has("turns")) check_service_name(from, "turns", group.turns);
    if (!from.has("turns")) from.forbid({"turn_pause"}, "has no effect without turns");
    group.turn_pause = from.duration("turn_pause", group.turn_pause);
    const std::string_view action = kActions[from.choice("program", kActions)];
    if (from.has("program") || !from.has("reload")) group.program = action;
    group.is_announced = from.flag("announce");
    return group;
}

void read_rights(Settings& from, render::TemplateSpec& spec) {
    if (const std::string mode = from.text("mode"); from.has("mode")) {
        spec.mode = parse_number<std::uint32_t>(mode, 8);
        if (!spec.mode || *spec.mode > 0777) {
            from.refuse("mode", "is not a mode", "write it like \"0640\"");
        }
    }
    const std::string owner = from.text("owner");
    const std::size_t colon = owner.find(':');
    if (from.has("owner") && colon != 0) {
        const auto user = runtime::find_user(owner.substr(0, colon));
        if (!user) return from.refuse("owner", user.error());
        spec.user_id = user->user;
    }
    if (colon == std::string::npos) return;
    const auto group = runtime::find_group(owner.substr(colon + 1));
    if (!group) return from.refuse("owner", group.error());
    spec.group_id = *group;
}

Outcome<std::string> read_source(RenderFile& file, const std::string& path) {
    if (!file.templates.contains(path)) file.templates.emplace(path, GV_TRY(read_trusted(path)));
    GV_TRY_VOID(check_source(path, file.templates.at(path)));
    return file.templates.at(path);
}

render::TemplateSpec read_template(Settings& from, RenderFile& file) {
    render::TemplateSpec spec{.source = from.path("source")};
    Outcome<std::string> text = from.text("text");
    if (from.has("text") != spec.source.empty()) {
        from.refuse("", "needs either source or text", "give one of them");
    }
    if (!spec.source.empty()) text = read_source(file, spec.source);
    if (!text) from.refuse("source", text.error());
    auto parsed = render::Template::parse(text.value_or(""));
    if (!parsed) from.refuse(from.has("text") ? "text" : "source", parsed.error());
    if (parsed) spec.text = *std::move(parsed);
    if (spec.source.empty()) spec.source = fmt::format("template.{}.text", from.title());

    spec.target = {from.path("target"), from.flag("block") ? from.title() : "",
                   from.flag("in_place")};
    if (!fs::path(spec.target.path).has_filename() || spec.target.path == spec.source) {
        from.refuse("target", "is missing, a folder, or the source", "name the file to write");
    }
    // No default: a wrong one would let other hosts write syntax into this file.
    if (!from.has("format")) {
        from.refuse("format", "is missing", nearest_cure("", render::kFormatNames));
    }
    spec.format = static_cast<render::Format>(from.choice("format", render::kFormatNames));
    spec.check = from.texts("check");
    read_rights(from, spec);
    for (Settings& read : from.tables("read", render::kSettingEntriesMax)) {
        spec.reads.push_back(read_selection(read));
        if (!read.has("minimum")) render::choose_when_empty(spec, spec.reads.back());
        if (spec.reads.back().kind == Kind::problems) {
            read.refuse("problems", "is only for handlers", "let a handler write the file");
        }
        if (read.title() == "env" && from.has("env"))
            read.refuse("", "this name is taken by the key env", "choose another");
    }
    spec.environment = environment_of(from.texts("env"));
    return spec;
}

/// Its members, its user events and each of its queries become a handler.
std::vector<HandlerSpec> serf_handlers(Settings& from, const HandlerSpec& common,
                                       render::Texts wanted) {
    from.forbid({"read", "events", "query", "url", "at_start"}, "is not for the style serf");
    std::vector<std::string_view> known = {"user", "user:NAME", "query:NAME"};
    for (const std::string_view event : render::kSerfMemberEvents) {
        known.push_back(event);
        if (!from.has("on")) wanted.emplace_back(event);
    }
    if (!from.has("on")) wanted.emplace_back("user");
    std::vector<HandlerSpec> parts;
    const auto part = [&](const std::string& suffix) -> HandlerSpec& {
        const std::string id = fmt::format("{}.{}", common.name, suffix);
        const auto found = std::ranges::find(parts, id, &HandlerSpec::id);
        if (found != parts.end()) return *found;
        parts.push_back(common);
        parts.back().id = id;
        return parts.back();
    };
    for (const std::string& event : wanted) {
        const std::string name = event.substr(event.find(':') + 1);
        if (event == "user" || event.starts_with("user:")) {
            part("user").topics.push_back(event == "user" ? ">" : name);
        } else if (event.starts_with("query:") && !name.empty()) {
            part(event).query = name;
        } else if (std::ranges::count(render::kSerfMemberEvents, event) > 0) {
            part("members").serf_events.push_back(event);
            part("members").reads = {
                {.name = "members", .kind = Kind::members, .statuses = {"alive", "dead", "left"}}};
        } else {
            from.refuse("on", fmt::format("'{}' is not known", event), nearest_cure(event, known));
        }
    }
    return parts;
}

void check_handler(Settings& from, const HandlerSpec& spec) {
    if (const auto topics = client::TopicFilter::parse(spec.topics); !topics) {
        from.refuse(spec.is_serf ? "on" : "events", topics.error());
    }
    if (spec.query.empty() && !from.has("query")) return;
    from.forbid({"run", "events"}, "is not for queries");
    if (!spec.is_serf)
        from.forbid({"quiet", "quiet_max", "interval", "splay"}, "is not for queries");
    if (is_query_name(spec.query) && !is_built_in_query(spec.query)) return;
    from.refuse(spec.is_serf ? "on" : "query", "is not a name that a handler can answer",
                "use letters, digits and -._, and not the name of a built-in query");
}

std::vector<HandlerSpec> read_handlers(Settings& from) {
    static constexpr std::string_view kHosts[] = {"all", "one"};
    static constexpr std::string_view kStyles[] = {"json", "serf"};
    static constexpr std::string_view kOnMissed[] = {"auto", "always", "never"};
    HandlerSpec spec{.name = from.title(), .id = from.title()};
    spec.command = read_command(from, "command");
    spec.url = from.text("url");
    if (from.has("url") == from.has("command")) {
        from.refuse("", "needs either command or url", "give one of them");
    } else if (from.has("url")) {
        if (const auto url = runtime::HttpUrl::parse(spec.url); !url)
            from.refuse("url", url.error());
        from.forbid({"user"}, "is only for commands");
    }
    for (Settings& read : from.tables("read", render::kSettingEntriesMax)) {
        read.forbid({"slots", "group_by"}, "is only for templates");
        spec.reads.push_back(read_selection(read));
    }
    spec.topics = from.texts("events");
    spec.on_missed = static_cast<render::OnMissed>(from.choice("missed", kOnMissed));
    if (!from.has("events")) from.forbid({"missed"}, "is only for handlers with the key events");
    spec.query = from.text("query");
    spec.is_on_one_host = from.choice("run", kHosts) == 1;
    const auto is_chosen = [](const render::Selection& read) { return read.choice.has_value(); };
    if (spec.is_on_one_host && std::ranges::any_of(spec.reads, is_chosen)) {
        from.refuse("run", "needs the same lists on all hosts, and those with choose differ",
                    "remove either run or choose");
    }
    spec.is_run_at_start = from.flag("at_start");
    spec.is_announced = from.flag("announce");
    spec.is_serf = from.choice("style", kStyles) == 1;
    const bool is_on_lists = !from.has("events") && !from.has("query") && !spec.is_serf;
    spec.timing = read_timing(from, {.quiet = is_on_lists ? 1s : 0s});
    if (!is_on_lists) from.forbid({"at_start", "announce"}, "is only for handlers on lists");
    if (!spec.is_serf) from.forbid({"on"}, "is only for the style serf");
    if (is_on_lists && spec.reads.empty()) {
        from.refuse("", "would never run", "give read.NAME, events or query");
    }
    auto all = spec.is_serf ? serf_handlers(from, spec, from.texts("on")) : std::vector{spec};
    for (const HandlerSpec& each : all) check_handler(from, each);
    from.finish();
    return all;
}

using FilesByPath = std::map<std::string, RenderFile>;

/// Puts the tables of all files together. The field of a refusal is the path of the file at fault.
class ConfigReader {
public:
    /// `preferred`: the files that are not at fault if they conflict with another.
    ConfigReader(FilesByPath& files, const FilesByPath& previous,
                 const std::set<std::string>& preferred)
        : texts_(files), previous_(previous), preferred_(preferred) {}

    /// `is_whole`: no file is left out, so a group without a template is a mistake.
    Outcome<render::Config> read(bool is_whole) {
        for (const auto& [path, file] : texts_) GV_TRY_VOID(add_file(path, file.text));
        for (Settings& each : templates_) {
            add_template(each);
            if (failure_) return std::unexpected(*failure_);
        }
        for (std::size_t index = 0; is_whole && index < groups_.size(); ++index) {
            if (!config_.groups[index].templates.empty()) continue;
            groups_[index].refuse("", "has no template", "name it in one, or remove it");
        }
        if (failure_) return std::unexpected(*failure_);
        std::erase_if(config_.groups, [](const auto& group) { return group.templates.empty(); });
        return std::move(config_);
    }

private:
    Outcome<void> add_file(const std::string& path, const std::string& text) {
        auto root = parse_toml(text, path);
        if (!root) {
            const TomlFault& fault = root.error();
            return refuse(Refusal::Code::invalid,
                          fmt::format("{}:{}: {}", path, fault.line, fault.message), fault.cure,
                          path);
        }
        files_.push_back(*std::move(root));
        Settings file(files_.back(), failure_);
        for (Settings& group : file.tables("group", render::kTemplatesMax - groups_.size())) {
            add_group(group);
            group.finish();
            groups_.push_back(group);
        }
        for (Settings& each : file.tables("template", render::kTemplatesMax - templates_.size())) {
            templates_.push_back(each);
        }
        for (Settings& handler : file.tables("handler", render::kHandlersMax)) add_handler(handler);
        file.finish();
        if (failure_) return std::unexpected(*failure_);
        return {};
    }

    void reserve(Settings& from, std::string_view kind, const std::string& name) {
        const auto [first, is_new] = taken_.try_emplace(fmt::format("{} {}", kind, name), from);
        if (is_new) return;
        const bool is_first_wrong =
            preferred_.contains(from.file()) && !preferred_.contains(first->second.file());
        (is_first_wrong ? first->second : from)
            .refuse("", fmt::format("the {} {} occurs twice", kind, name), "change one of them");
    }

    render::GroupSpec& add_group(Settings& from) {
        reserve(from, "name", from.title());
        return config_.groups.emplace_back(read_group(from));
    }

    void add_choices(Settings& from, const render::Selections& reads) {
        for (const render::Selection& read : reads) {
            if (read.choice) choices_.insert(*read.choice);
        }
        if (choices_.size() <= render::kChoicesMax) return;
        from.refuse(
            "", "too many different lists have choose",
            fmt::format("at most {} are possible; run a second renderer", render::kChoicesMax));
    }

    void add_handler(Settings& from) {
        reserve(from, "handler", from.title());
        for (const HandlerSpec& each : read_handlers(from)) {
            add_choices(from, each.reads);
            config_.handlers.push_back(each);
        }
        if (config_.handlers.size() <= render::kHandlersMax) return;
        from.refuse("", "there are too many handlers",
                    fmt::format("at most {} are possible", render::kHandlersMax));
    }

    /// A wrong tag must not replace a definition that works, because its target would no longer
    /// follow the lists. Without such a definition the file is used: the tag may stand in a section
    /// that is never written.
    void check_tags(Settings& from, const render::TemplateSpec& spec) {
        const auto checked = render::check_tags(spec);
        if (checked) return;
        texts_.at(from.file()).has_wrong_tags = true;
        const auto before = previous_.find(from.file());
        if (before == previous_.end() || before->second.has_wrong_tags) return;
        from.refuse(from.has("text") ? "text" : "source", checked.error());
    }

    void add_template(Settings& from) {
        render::TemplateSpec spec = read_template(from, texts_.at(from.file()));
        if (!failure_) check_tags(from, spec);
        reserve(from, "template", from.title());
        reserve(from, "target", spec.target.path);
        add_choices(from, spec.reads);
        const std::string group = from.name("group");
        if (group.empty()) {
            add_group(from).templates.push_back(std::move(spec));
            return from.finish();
        }
        from.forbid({"reload", "user", "timeout", "quiet", "quiet_max", "interval", "splay",
                     "turns", "turn_pause", "program", "announce"},
                    fmt::format("belongs into [group.{}]", group));
        const auto found = std::ranges::find(groups_, group, &Settings::title);
        if (found == groups_.end()) {
            from.refuse("group", "there is no such group", fmt::format("add [group.{}]", group));
        } else {
            config_.groups[found - groups_.begin()].templates.push_back(std::move(spec));
        }
        from.finish();
    }

    FilesByPath& texts_;
    const FilesByPath& previous_;
    const std::set<std::string>& preferred_;
    std::list<toml::table> files_;
    std::vector<Settings> groups_;  ///< In the order of the first of `config_.groups`.
    std::vector<Settings> templates_;
    std::map<std::string, Settings> taken_;
    std::set<render::Choice> choices_;
    std::optional<Refusal> failure_;
    render::Config config_;
};

/// The templates, targets and arguments of commands, which may lie beside the configuration.
std::set<std::string> files_named_by(const render::Config& config) {
    std::set<std::string> paths;
    const auto add = [&](const std::string& folder, const render::Texts& arguments) {
        for (const auto& word : arguments)
            paths.insert((fs::path(folder) / word).lexically_normal());
    };
    for (const render::GroupSpec& group : config.groups) {
        add(group.reload.folder, group.reload.arguments);
        for (const render::TemplateSpec& spec : group.templates) {
            add(group.reload.folder, spec.check);
            paths.insert({spec.source, spec.target.path});
        }
    }
    for (const HandlerSpec& spec : config.handlers)
        add(spec.command.folder, spec.command.arguments);
    return paths;
}

/// Replaces each bad file with its previous version, and leaves it out if that fails too.
RenderFiles read_good_files(const std::vector<std::string>& paths, const std::string& main_file,
                            const FilesByPath& previous) {
    RenderFiles read;
    std::map<std::string, Refusal> problems;
    std::set<std::string> preferred;
    if (previous.empty()) preferred.insert(main_file);
    const auto reject = [&](const std::string& path, const Refusal& why) {
        read.used.erase(path);
        const Refusal plain{.message = why.message, .cure = why.cure};
        if (!problems.emplace(path, plain).second || !previous.contains(path)) return;
        read.used[path] = previous.at(path);
        preferred.insert(path);
    };
    for (const std::string& path : paths) {
        const auto text = path == main_file ? read_trusted_text(path) : read_from_folder(path);
        if (!text) {
            reject(path, text.error());
            continue;
        }
        read.used[path].text = *text;
        if (previous.contains(path) && previous.at(path).text == *text) preferred.insert(path);
    }
    // Each round replaces or removes one file.
    for (;;) {
        auto config = ConfigReader(read.used, previous, preferred).read(problems.empty());
        if (config) {
            read.config = *std::move(config);
            break;
        }
        assert(read.used.contains(config.error().field) && "a refusal names its file");
        reject(config.error().field, config.error());
    }
    for (auto& [path, why] : problems) {
        if (read.used.contains(path))
            why.message += " (its previous definition stays until the renderer restarts)";
        read.problems.push_back({path, std::move(why)});
    }
    return read;
}

}  // namespace

Outcome<void> check_source(const std::string& path, std::string_view text) {
    // No tag would be found behind a mark of UTF-16, so the target would be a copy of the template.
    if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
        GV_TRY_VOID(decode_text(text, path));
    if (!trim(without_byte_order_mark(text), kBlanksAndLineEnds).empty()) return {};
    return refuse(Refusal::Code::invalid, fmt::format("the template {} is empty", path),
                  "write it again; for an empty target, give text = \"\" instead of a source");
}

std::vector<std::string> missing_commands(const render::Config& config) {
    std::vector<std::string> missing;
    const auto check = [&](std::string_view kind, const std::string& name,
                           const std::string& folder, const render::Texts& arguments) {
        if (arguments.empty()) return;
        const std::string program = fs::path(arguments.front()).filename();
        const bool is_interpreted =
            (program == "sh" || program == "bash" || program == "python3") &&
            arguments.size() > 1 && !arguments[1].starts_with('-');
        // A bare name is looked up in the PATH of the renderer, which can differ from ours.
        if (!is_interpreted && !arguments.front().contains('/')) return;
        const std::string path =
            (fs::path(folder) / arguments[is_interpreted ? 1 : 0]).lexically_normal();
        struct stat file{};
        const bool is_found = ::stat(path.c_str(), &file) == 0;
        // The renderer may have more rights than we have.
        if (!is_found && errno != ENOENT && errno != ENOTDIR) return;
        if (is_found && S_ISREG(file.st_mode) && (is_interpreted || (file.st_mode & 0111U) != 0))
            return;
        missing.push_back(fmt::format("the {} '{}' runs {}, which {}", kind, name, path,
                                      is_found ? "is not executable; correct it with chmod"
                                               : "is missing; install it there"));
    };
    for (const render::GroupSpec& group : config.groups) {
        check("template", group.name, group.reload.folder, group.reload.arguments);
        for (const render::TemplateSpec& spec : group.templates)
            check("template", group.name, group.reload.folder, spec.check);
    }
    for (const HandlerSpec& spec : config.handlers)
        check("handler", spec.name, spec.command.folder, spec.command.arguments);
    missing.erase(std::ranges::unique(missing).begin(), missing.end());
    return missing;
}

std::optional<boost::json::object> environment_of(const render::Texts& names) {
    if (names.empty()) return std::nullopt;
    boost::json::object variables;
    for (const std::string& name : std::set(names.begin(), names.end())) {
        if (const char* const value = std::getenv(name.c_str())) variables[name] = value;
    }
    return variables;
}

Outcome<RenderFiles> read_render_config(const fs::path& file, const FilesByPath& previous) {
    const fs::path folder = fs::path(file).replace_extension(".d");
    daemon::DropInFolder listed = GV_TRY(daemon::list_drop_in_folder(folder));
    const bool is_folder_empty = listed.exists && listed.toml_files.empty();
    std::error_code error;
    if (fs::exists(file, error) || error) listed.toml_files.push_back(file);
    if (listed.toml_files.empty() && !listed.exists) {
        return refuse(Refusal::Code::not_found,
                      fmt::format("there is neither {} nor {}", file.string(), folder.string()),
                      "write one, or name another with --config");
    }
    RenderFiles read = read_good_files(listed.toml_files, file, previous);
    if (const auto trusted = check_trusted(folder); is_folder_empty && !trusted)
        read.problems.push_back({folder, trusted.error()});
    const std::set<std::string> named = files_named_by(read.config);
    for (const std::string& path : listed.other_files) {
        // Templates and scripts belong here too, and may have any other ending.
        if (daemon::has_configuration_ending(path) && !named.contains(path))
            read.problems.push_back(daemon::wrong_ending(path));
    }
    return read;
}

}  // namespace grapevine::cli
