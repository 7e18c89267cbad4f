#include "daemon/settings/service_files.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <cassert>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <sstream>
#include <sys/stat.h>
#include <toml++/toml.h>
#include <unistd.h>

#include "api/consul/registration.hpp"
#include "api/json/decode.hpp"
#include "base/json.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "base/text/encoding.hpp"
#include "control/limits.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "service/publication.hpp"
#include "toml/parse.hpp"

namespace grapevine::daemon {
namespace {

namespace json = boost::json;

constexpr std::size_t kFileBytesMax = std::size_t{1024} * 1024;

std::unexpected<Refusal> refuse_file(std::string_view path, const std::string& field,
                                     const std::string& message, std::string cure) {
    return refuse(Refusal::Code::invalid,
                  fmt::format("{}: {}{}{}", path, field, field.empty() ? "" : ": ", message),
                  std::move(cure));
}

Outcome<void> check_not_misspelt_overlays(std::string_view key, std::string_view path) {
    constexpr std::string_view kKnown[] = {"overlays"};
    if (key == kKnown[0] || !nearest_name(key, kKnown)) return {};
    return refuse_file(path, printable(key), "unknown key", nearest_cure(key, kKnown));
}

std::unexpected<Refusal> refuse_no_overlays(std::string_view path) {
    return refuse_file(path, "overlays", "is empty",
                       "name an overlay; to publish the file nowhere, add .disabled to its name");
}

/// The overlays that the file names; the key goes, because the rest is a service as in the API.
Outcome<std::vector<std::string>> take_overlays(toml::table& root, std::string_view path) {
    for (const auto& [key, unused] : root)
        GV_TRY_VOID(check_not_misspelt_overlays(key.str(), path));
    std::vector<std::string> overlays;
    const auto* const named = root.get("overlays");
    if (named == nullptr) return overlays;
    const auto* const list = named->as_array();
    const bool is_right = list != nullptr && std::ranges::all_of(*list, [](const auto& each) {
                              return each.is_string();
                          });
    if (!is_right) {
        return refuse_file(path, "overlays", "is not a list of names",
                           "write overlays = [\"prod\"]");
    }
    if (list->empty()) return refuse_no_overlays(path);
    for (const toml::node& name : *list) overlays.push_back(*name.value<std::string>());
    root.erase("overlays");
    return overlays;
}

/// Turns `interval = "10s"` into `interval_ms = 10000`, as the API has it.
Outcome<void> convert_duration(toml::table& check, const std::string& key) {
    const auto text = check[key].value_exact<std::string>();
    if (!text) {
        return refuse(Refusal::Code::invalid, "is not a duration",
                      fmt::format("write it with a unit, in quotes: {} = \"10s\"", key));
    }
    if (check.contains(key + "_ms")) {
        return refuse(Refusal::Code::invalid, fmt::format("{}_ms is given too", key),
                      "keep one of them");
    }
    const std::int64_t milliseconds = GV_TRY(parse_duration_ms(*text));
    if (milliseconds == 0 && key != "remove_after")
        return refuse(Refusal::Code::invalid, "is zero", "leave it out for the default");
    check.erase(key);
    check.insert(key + "_ms", milliseconds);
    return {};
}

/// Returns the fields that it has made, such as "checks[0].interval_ms".
Outcome<std::set<std::string>> convert_durations(toml::table& root, std::string_view path) {
    std::set<std::string> made;
    toml::array* const checks = root["checks"].as_array();
    for (std::size_t index = 0; checks != nullptr && index < checks->size(); ++index) {
        toml::table* const check = (*checks)[index].as_table();
        for (const char* const key : {"interval", "timeout", "ttl", "remove_after"}) {
            if (check == nullptr || !check->contains(key)) continue;
            const std::string field = fmt::format("checks[{}].{}", index, key);
            if (const auto done = convert_duration(*check, key); !done)
                return refuse_file(path, field, done.error().message, done.error().cure);
            made.insert(field + "_ms");
        }
    }
    return made;
}

bool has_check(const ServiceFile& file, control::CheckType type) {
    return std::ranges::any_of(file.specs, [&](const control::ServiceSpec& spec) {
        return std::ranges::count(spec.checks, type, &control::ServiceCheck::type) > 0;
    });
}

bool has_ending(std::string_view path, std::string_view ending) {
    return to_lower(path).ends_with(ending);
}

/// As service::LocalServices counts them.
std::size_t published_bytes(const control::ServiceSpec& spec) {
    const auto published = service::encode(service::publication_of(spec, 0));
    return published ? published->size() : service::kEntryContentBytes;
}

std::size_t published_bytes(const ServiceFile& file) {
    std::size_t bytes = 0;
    for (const control::ServiceSpec& spec : file.specs) bytes += published_bytes(spec);
    return bytes;
}

/// Root or the daemon's user, and nobody else, can change the file.
bool is_safe(const std::string& path) {
    struct stat file{};
    if (::stat(path.c_str(), &file) != 0) return false;
    const bool is_ours = file.st_uid == 0 || file.st_uid == ::geteuid();
    return is_ours && (file.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

Outcome<ServiceFile> read_one(const std::string& path) {
    const std::string bytes = GV_TRY(read_drop_in_file(path, kFileBytesMax));
    const std::string_view text = GV_TRY(decode_text(bytes, path));
    ServiceFile file = GV_TRY(parse_service_file(text, path));
    if (!has_check(file, control::CheckType::script) || is_safe(path)) return file;
    return refuse_file(path, "checks",
                       "other users can change this file, so its program is not run",
                       fmt::format("chown root {} && chmod go-w {}", path, path));
}

bool is_used_by_check(const std::vector<ServiceFile>& files, const std::string& path) {
    for (const ServiceFile& file : files) {
        for (const control::ServiceSpec& spec : file.specs) {
            for (const control::ServiceCheck& check : spec.checks) {
                if (std::ranges::count(check.command, path) > 0) return true;
            }
        }
    }
    return false;
}

/// Definitions that do not conflict, and fit the limits of each overlay together.
class FittingFiles {
public:
    /// In place of the definition that this path has. A refusal changes nothing.
    Outcome<void> put(const ServiceFile& file) {
        for (const control::ServiceSpec& spec : file.specs) {
            const auto owner = paths_by_id_.find(spec.id);
            if (owner == paths_by_id_.end() || owner->second == file.path) continue;
            return refuse_file(file.path, "id",
                               fmt::format("{} defines '{}' already", owner->second, spec.id),
                               "give one of them an id of its own");
        }
        const auto before = files_.extract(file.path);
        if (before) remove(before.mapped());
        auto room = room_for(file);
        if (room || before) add(room ? file : before.mapped());
        return room;
    }
    /// All or none. Two files that have exchanged their ids fit only if both change at once.
    bool put_all(const std::vector<const ServiceFile*>& files) {
        std::map<std::string, ServiceFile> wanted = files_;
        for (const ServiceFile* const file : files) wanted[file->path] = *file;
        FittingFiles next;
        for (const auto& [path, file] : wanted) {
            if (!next.put(file)) return false;
        }
        *this = std::move(next);
        return true;
    }
    [[nodiscard]] const std::map<std::string, ServiceFile>& by_path() const { return files_; }

private:
    struct Load {
        std::size_t count = 0;
        std::size_t bytes = 0;
    };

    [[nodiscard]] Outcome<void> room_for(const ServiceFile& file) {
        Load fullest;
        for (const Load* const each : loads_of(file)) {
            const Load& load = *each;
            fullest = {std::max(fullest.count, load.count), std::max(fullest.bytes, load.bytes)};
        }
        const bool has_place = fullest.count + file.specs.size() <= kServicesMax;
        const std::size_t bytes = fullest.bytes + published_bytes(file);
        if (has_place && bytes <= kServicesBytesMax) return {};
        return refuse_file(
            file.path, "",
            has_place ? fmt::format("with it, the services of this host have more than {} bytes",
                                    kServicesBytesMax)
                      : fmt::format("other files define {} services already, and {} is the most",
                                    fullest.count, kServicesMax),
            has_place ? "remove files that are no longer needed, or shorten tags and metadata"
                      : "remove files that are no longer needed");
    }
    std::set<Load*> loads_of(const ServiceFile& file) {
        if (file.overlays.empty()) return {&waiting_};
        std::set<Load*> loads;
        for (const std::string& overlay : file.overlays) loads.insert(&loads_[overlay]);
        return loads;
    }
    void add(const ServiceFile& file) {
        files_[file.path] = file;
        for (const control::ServiceSpec& spec : file.specs) paths_by_id_[spec.id] = file.path;
        const std::size_t bytes = published_bytes(file);
        for (Load* const load : loads_of(file))
            *load = {load->count + file.specs.size(), load->bytes + bytes};
    }
    void remove(const ServiceFile& file) {
        for (const control::ServiceSpec& spec : file.specs) paths_by_id_.erase(spec.id);
        const std::size_t bytes = published_bytes(file);
        for (Load* const load : loads_of(file))
            *load = {load->count - file.specs.size(), load->bytes - bytes};
    }

    std::map<std::string, ServiceFile> files_;
    std::map<std::string, std::string> paths_by_id_;
    Load waiting_;                       ///< Of the files that have no overlay yet.
    std::map<std::string, Load> loads_;  ///< Of the files that name this overlay.
};

Outcome<void> check_overlays(const ServiceFile& file, const std::set<std::string>& overlays) {
    if (file.overlays.empty() && !overlays.empty()) {
        return refuse_file(file.path, "overlays",
                           "is missing, and this daemon cannot know which overlay is meant",
                           fmt::format("write {} at the top of the file, with one or more of: {}",
                                       has_ending(file.path, ".json") ? R"("overlays": ["NAME"])"
                                                                      : R"(overlays = ["NAME"])",
                                       fmt::join(overlays, ", ")));
    }
    for (const std::string& name : file.overlays) {
        if (overlays.contains(name)) continue;
        const std::string known = overlays.empty()
                                      ? "it has none yet"
                                      : fmt::format("it has {}", fmt::join(overlays, ", "));
        return refuse_file(file.path, "overlays",
                           fmt::format("this daemon has no overlay '{}'", name),
                           fmt::format("correct the name, or create or join it; {}", known));
    }
    return {};
}

/// The definitions of `previous` whose file is still there, or may be.
FittingFiles still_there(const ServiceFiles& read, const std::vector<ServiceFile>& previous) {
    std::set<std::string> paths;
    for (const ServiceFile& file : read.files) paths.insert(file.path);
    for (const FileProblem& problem : read.problems) paths.insert(problem.path);
    FittingFiles kept;
    for (const ServiceFile& file : previous) {
        if (!paths.contains(file.path) && read.is_listed) continue;
        [[maybe_unused]] const auto put = kept.put(file);
        assert(put && "they have fitted before");
    }
    return kept;
}

/// A program such as "./check.sh" that is not there stays relative to the daemon's folder.
void find_beside(const std::filesystem::path& file, std::vector<std::string>& command) {
    if (command.empty() || !command.front().contains('/')) return;
    const auto beside = (file.parent_path() / command.front()).lexically_normal();
    std::error_code unreadable;
    if (beside.is_absolute() && !command.front().starts_with('/') &&
        std::filesystem::exists(beside, unreadable))
        command.front() = beside;
}

Outcome<ServiceFile> parse_toml_file(std::string_view text, std::string_view path) {
    auto parsed = parse_toml(text, path);
    if (!parsed) {
        const TomlFault& fault = parsed.error();
        return refuse_file(path, fmt::format("line {}", fault.line), fault.message, fault.cure);
    }
    toml::table& root = *parsed;
    ServiceFile file{std::string(path), GV_TRY(take_overlays(root, path)), {}};
    const std::set<std::string> converted = GV_TRY(convert_durations(root, path));
    std::ostringstream as_json;
    as_json << toml::json_formatter(root);
    auto decoded = api::decode<control::ServiceSpec>(as_json.str());
    if (decoded) decoded = control::completed(*std::move(decoded));
    if (!decoded) {
        Refusal& refusal = decoded.error();
        if (converted.contains(refusal.field)) {
            refusal.field.erase(refusal.field.rfind("_ms"));
            if (refusal.message.ends_with("out of range")) refusal.cure += " milliseconds";
        }
        // For a misspelt duration, name the key that takes the same kind of value.
        const bool is_guess =
            refusal.cure.starts_with("did you mean") && refusal.cure.ends_with("_ms?");
        if (is_guess && !refusal.field.ends_with("ms"))
            refusal.cure.erase(refusal.cure.size() - 4, 3);
        const bool lists_top_keys = refusal.message == "unknown key" &&
                                    root.contains(refusal.field) &&
                                    refusal.cure.starts_with("known are");
        if (lists_top_keys) refusal.cure += ", overlays";
        return refuse_file(path, refusal.field, refusal.message, refusal.cure);
    }
    file.specs.push_back(*std::move(decoded));
    return file;
}

std::optional<std::ptrdiff_t> line_of_json_error(std::string_view text) {
    std::error_code error;
    const std::size_t taken = json::parser().write(text, error);
    if (!error) return std::nullopt;
    return std::ranges::count(text.substr(0, taken), '\n') + 1;
}

/// The overlays that the file names; the key goes, because Consul's format lacks it.
Outcome<std::vector<std::string>> take_overlays(json::object& root, std::string_view path) {
    for (const auto& [key, unused] : root) GV_TRY_VOID(check_not_misspelt_overlays(key, path));
    if (!root.contains("overlays")) return {};
    const json::array* const list = root.at("overlays").if_array();
    if (list == nullptr || !std::ranges::all_of(*list, &json::value::is_string)) {
        return refuse_file(path, "overlays", "is not a list of names",
                           R"(write "overlays": ["prod"])");
    }
    if (list->empty()) return refuse_no_overlays(path);
    std::vector<std::string> overlays;
    for (const json::value& name : *list) overlays.emplace_back(name.get_string());
    root.erase("overlays");
    return overlays;
}

Outcome<ServiceFile> parse_consul_file(std::string_view text, std::string_view path) {
    text = without_byte_order_mark(text);
    if (const auto line = line_of_json_error(text))
        return refuse_file(
            path, fmt::format("line {}", *line), "is not valid JSON",
            "look for a missing or extra comma, quote or bracket; JSON has no comments");
    ServiceFile file{std::string(path), {}, {}};
    std::string definitions(text);
    if (json::value root = json_or_null(text); root.is_object()) {
        file.overlays = GV_TRY(take_overlays(root.get_object(), path));
        if (!file.overlays.empty()) definitions = json::serialize(root);
    }
    auto specs = api::consul::read_definitions(definitions);
    if (!specs)
        return refuse_file(path, specs.error().field, specs.error().message, specs.error().cure);
    for (const control::ServiceSpec& given : *specs) {
        auto spec = control::completed(given);
        if (!spec) {
            const Refusal& refusal = spec.error();
            return refuse_file(path, fmt::format("'{}': {}", printable(given.id), refusal.field),
                               refusal.message, refusal.cure);
        }
        if (std::ranges::count(file.specs, spec->id, &control::ServiceSpec::id) > 0) {
            return refuse_file(path, "id", fmt::format("'{}' is defined twice", spec->id),
                               "give each an id of its own");
        }
        file.specs.push_back(*std::move(spec));
    }
    return file;
}

/// For a file that is refused, and whose refusal is reported. Nothing: they cannot be read.
std::optional<std::vector<std::string>> overlays_named_in(const std::string& path) {
    const std::string bytes = read_drop_in_file(path, kFileBytesMax).value_or("");
    if (bytes.empty()) return std::nullopt;
    const auto take = [&](auto& root) -> std::optional<std::vector<std::string>> {
        const auto named = take_overlays(root, path);
        if (!named) return std::nullopt;
        return *named;
    };
    const std::string_view text = without_byte_order_mark(bytes);
    if (has_ending(path, ".json")) {
        json::value root = json_or_null(text);
        return root.is_object() ? take(root.get_object()) : std::nullopt;
    }
    auto root = parse_toml(text, path);
    return root ? take(*root) : std::nullopt;
}

/// Those of `overlays` that a file is meant for, or that its definition in use is for.
std::vector<std::string> overlays_concerned(const std::string& path, const ServiceFiles& read,
                                            const std::vector<ServiceFile>& used,
                                            const std::set<std::string>& overlays,
                                            const std::optional<std::string>& first) {
    std::set<std::string> meant;
    const auto add = [&](const std::vector<std::string>& named) {
        meant.insert(named.begin(), named.end());
        if (named.empty() && first) meant.insert(*first);
    };
    for (const std::vector<ServiceFile>* const files : {&read.files, &used}) {
        const auto file = std::ranges::find(*files, path, &ServiceFile::path);
        if (file != files->end()) add(file->overlays);
    }
    if (read.named_by_bad_files.contains(path)) add(read.named_by_bad_files.at(path));
    std::erase_if(meant, [&](const std::string& name) { return !overlays.contains(name); });
    return {meant.begin(), meant.end()};
}

FileProblem unread_file(const std::string& path) {
    if (!has_ending(path, ".hcl")) return wrong_ending(path);
    return {path,
            {.message = fmt::format("{} is not read, because it is in HCL", path),
             .cure = fmt::format("move it out of this folder and run 'consul services register {}' "
                                 "against consul.bind, or write it in JSON",
                                 std::filesystem::path(path).filename().string())}};
}

}  // namespace

bool ServiceFile::is_for(const std::string& overlay) const {
    return std::ranges::count(overlays, overlay) > 0;
}

Outcome<ServiceFile> parse_service_file(std::string_view text, std::string_view path) {
    ServiceFile file = GV_TRY(has_ending(path, ".json") ? parse_consul_file(text, path)
                                                        : parse_toml_file(text, path));
    if (has_check(file, control::CheckType::process)) {
        return refuse_file(path, "checks", "a file cannot name the process of a service",
                           "use another check, or 'grapevine service run'");
    }
    for (control::ServiceSpec& spec : file.specs) {
        for (control::ServiceCheck& check : spec.checks) find_beside(path, check.command);
        if (const std::size_t bytes = published_bytes(spec); bytes > kServiceBytesMax) {
            return refuse_file(
                path, "", fmt::format("the service '{}' has {} bytes", spec.id, bytes),
                fmt::format("it may have {}: shorten its tags and metadata", kServiceBytesMax));
        }
    }
    return file;
}

ServiceFiles read_service_files(const std::string& folder) {
    const auto listed = list_drop_in_folder(folder);
    if (!listed) return {.problems = {{folder, listed.error()}}, .is_listed = false};
    ServiceFiles read;
    const auto add = [&](const std::string& path) {
        if (auto file = read_one(path)) {
            read.files.push_back(*std::move(file));
        } else {
            read.problems.push_back({path, file.error()});
            if (const auto named = overlays_named_in(path)) read.named_by_bad_files[path] = *named;
        }
    };
    // These first, so that a file of Consul that was left beside its successor does not take the
    // id.
    std::ranges::for_each(listed->toml_files, add);
    for (const std::string& path : listed->other_files) {
        if (has_ending(path, ".json")) {
            add(path);
        } else {
            read.problems.push_back(unread_file(path));
        }
    }
    std::erase_if(read.problems, [&](const FileProblem& problem) {
        return !problem.path.ends_with(".toml") && is_used_by_check(read.files, problem.path);
    });
    std::ranges::sort(read.problems, {}, &FileProblem::path);
    return read;
}

ServiceFiles select_service_files(const ServiceFiles& read, const std::set<std::string>& overlays,
                                  const std::optional<std::string>& first,
                                  const std::vector<ServiceFile>& previous) {
    std::vector<ServiceFile> files = read.files;
    for (ServiceFile& file : files) {
        if (file.overlays.empty() && first && overlays.contains(*first)) file.overlays = {*first};
    }
    std::map<std::string, Refusal> problems;
    for (const FileProblem& problem : read.problems) problems[problem.path] = problem.why;
    FittingFiles fitting = still_there(read, previous);
    std::vector<const ServiceFile*> waiting;
    for (const ServiceFile& file : files) {
        const auto known = check_overlays(file, overlays);
        if (!known) problems[file.path] = known.error();
        if (known || !fitting.by_path().contains(file.path)) waiting.push_back(&file);
    }
    if (fitting.put_all(waiting)) waiting.clear();
    // A file may need the id or the room that a later one gives up.
    while (std::erase_if(waiting, [&](const auto* file) { return bool(fitting.put(*file)); }) > 0) {
    }
    for (const ServiceFile* const file : waiting) problems[file->path] = fitting.put(*file).error();

    ServiceFiles selected{.is_listed = read.is_listed};
    for (const auto& [path, file] : fitting.by_path()) selected.files.push_back(file);
    for (auto& [path, why] : problems) {
        const auto used = fitting.by_path().find(path);
        if (used != fitting.by_path().end() && std::ranges::count(files, used->second) == 0)
            why.message += " (its previous definition stays)";
        selected.problems.push_back(
            {path, std::move(why),
             overlays_concerned(path, read, selected.files, overlays, first)});
    }
    return selected;
}

}  // namespace grapevine::daemon
