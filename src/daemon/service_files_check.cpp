#include "daemon/service_files_check.hpp"

#include <algorithm>
#include <cassert>
#include <cerrno>
#include <filesystem>
#include <fmt/core.h>
#include <functional>
#include <grp.h>
#include <pwd.h>
#include <set>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/host/default_overlay.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/host/lockout.hpp"
#include "daemon/host/overlay_layers.hpp"
#include "daemon/named_files.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "daemon/settings/service_files.hpp"
#include "runtime/files/files.hpp"
#include "runtime/process/process.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::daemon {
namespace {

namespace fs = std::filesystem;

/// Reads a copy of the store: a running daemon has locked it, and opening it may write to it.
template <typename T>
Outcome<T> read_store(const fs::path& state_folder,
                      const std::function<Outcome<T>(StoreGate&)>& read) {
    const auto copy = GV_TRY(runtime::TemporaryDirectory::make("gv-check-"));
    for (const char* const name : {"state.db", "state.db-wal"}) {
        std::error_code error;
        fs::copy_file(state_folder / name, copy.path() / name, error);
        if (!error || error == std::errc::no_such_file_or_directory) continue;
        return std::unexpected(runtime::system_refusal(
            fmt::format("cannot copy {}", (state_folder / name).string()), error.value()));
    }
    StoreGate store(GV_TRY(runtime::Store::open(copy.path())));
    return read(store);
}

/// Adds the stored overlays to `overlays`, and returns the choice that a start would make.
Outcome<FirstOverlay> add_stored_overlays(const fs::path& state_folder,
                                          std::set<std::string>& overlays) {
    return read_store<FirstOverlay>(state_folder, [&](StoreGate& store) -> Outcome<FirstOverlay> {
        std::vector<std::string> damaged;  // A start leaves them out too.
        for (const control::OverlaySpec& spec : GV_TRY(Definitions(store).load(damaged)))
            overlays.insert(spec.name);
        return GV_TRY(FirstOverlay::load(store)).with(overlays);
    });
}

/// A table with the keys of another overlay takes the host out of the one that it has joined.
void warn_of_hidden_keys(const OverlayLayers& layers, ServiceFilesCheck& check) {
    if (!layers.stored || layers.uses_stored()) return;
    const auto used = layers.spec().keys.value_or(std::vector<std::string>());
    const auto hidden = layers.stored->keys.value_or(std::vector<std::string>());
    if (std::ranges::find_first_of(used, hidden) != used.end()) return;
    check.warnings.push_back(fmt::format(
        "overlay '{}' has other keys than the one that this host has created or joined, and "
        "replaces it; to add settings to that one, remove 'keys'",
        layers.stored->name));
}

void check_layers(const Config& config, const OverlayLayers& layers, StoreGate& store,
                  ServiceFilesCheck& check) {
    const control::OverlaySpec spec = layers.spec();
    warn_of_hidden_keys(layers, check);
    const auto refused = config.refused_without_ring.find(spec.name);
    if (refused != config.refused_without_ring.end() &&
        !Definitions(store).has_keys(spec.name).value_or(false))
        return check.obstacles.push_back(refused->second);
    for (Outcome<void> each :
         {layers.check(), check_keeps_key(store, spec), check_stays_admitted(store, spec)}) {
        if (each) continue;
        each.error().message.insert(0, fmt::format("overlay '{}': ", spec.name));
        // The daemon may get its name from a flag or a variable that this check was not given.
        const bool is_guessed = each.error().field == "member_name" &&
                                spec.member_name == sources_of_process().host_name;
        if (is_guessed) {
            check.warnings.push_back(describe(each.error()));
        } else {
            check.obstacles.push_back(each.error());
        }
    }
}

void add_lockouts(const Config& config, ServiceFilesCheck& check) {
    std::error_code error;
    if (config.overlays.empty() ||
        (!fs::exists(fs::path(config.state_folder) / "state.db", error) && !error))
        return;
    const auto read = read_store<void>(config.state_folder, [&](StoreGate& store) -> Outcome<void> {
        std::vector<std::string> damaged;  // A start leaves them out too.
        const auto stored = GV_TRY(Definitions(store).load(damaged));
        for (const control::OverlaySpec& spec : config.overlays) {
            OverlayLayers layers;
            layers.configure(config, spec.name);
            const auto found = std::ranges::find(stored, spec.name, &control::OverlaySpec::name);
            if (found != stored.end()) layers.stored = *found;
            check_layers(config, layers, store, check);
        }
        return {};
    });
    if (!read) {
        check.warnings.push_back("it is not checked whether this host stays a member: " +
                                 describe(read.error()));
        for (const auto& [overlay, refusal] : config.refused_without_ring)
            check.warnings.push_back(refusal.message + ", unless the state folder has its keys");
    }
}

/// Root's rights would hide that the daemon cannot read a file.
Outcome<void> run_as_daemon(const Config& config, const std::function<void()>& read) {
    struct stat state{};
    if (::geteuid() != 0 || ::stat(config.state_folder.c_str(), &state) != 0 || state.st_uid == 0) {
        read();
        return {};
    }
    runtime::Account account{.user = state.st_uid, .group = state.st_gid};
    if (const passwd* const entry = ::getpwuid(state.st_uid))
        account = GV_TRY(runtime::find_user(entry->pw_name));
    const gid_t own_group = ::getegid();
    std::vector<gid_t> own_groups(::getgroups(0, nullptr));
    own_groups.resize(::getgroups(static_cast<int>(own_groups.size()), own_groups.data()));
    const auto refusal = [&] {
        return std::unexpected(
            runtime::system_refusal(fmt::format("cannot act as user {}", account.user), errno));
    };
    if (::setgroups(account.groups.size(), account.groups.data()) != 0) return refusal();
    const bool is_changed = ::setegid(account.group) == 0 && ::seteuid(account.user) == 0;
    Outcome<void> result;
    if (is_changed) {
        read();
    } else {
        result = refusal();
    }
    [[maybe_unused]] const bool is_back = ::seteuid(0) == 0 && ::setegid(own_group) == 0 &&
                                          ::setgroups(own_groups.size(), own_groups.data()) == 0;
    assert(is_back && "the real user is still root");
    return result;
}

}  // namespace

ServiceFilesCheck check_service_files(const Config& config) {
    ServiceFilesCheck check;
    ServiceFiles read;
    const auto read_all = [&] {
        read = read_service_files(config.services_folder);
        check.obstacles = check_named_files(config);
    };
    if (const auto done = run_as_daemon(config, read_all); !done) {
        check.warnings.push_back("it is not checked whether the daemon may read its files: " +
                                 done.error().message);
        read_all();
    }
    add_lockouts(config, check);
    std::set<std::string> overlays;
    for (const control::OverlaySpec& spec : config.overlays) {
        if (!is_gossiperl(spec)) overlays.insert(spec.name);
    }
    if (const auto invitation = parse_invitation(config.join_token.value_or("")))
        overlays.insert(invitation->overlay);
    std::set<std::string> unknown;
    for (const ServiceFile& file : read.files) {
        for (const std::string& name : file.overlays) {
            if (!overlays.contains(name)) unknown.insert(name);
        }
    }
    const auto names_none = [](const ServiceFile& file) { return file.overlays.empty(); };
    std::optional<std::string> first;
    if (!unknown.empty() || std::ranges::any_of(read.files, names_none)) {
        if (const auto stored = add_stored_overlays(config.state_folder, overlays)) {
            first = stored->of_files();
        } else {
            check.warnings.push_back("the overlays of service files are not checked: " +
                                     describe(stored.error()));
            overlays.merge(unknown);
            // Any overlay will do to check the rest of the files.
            if (!overlays.empty()) first = *overlays.begin();
        }
    }
    check.problems = select_service_files(read, overlays, first, {}).problems;
    return check;
}

}  // namespace grapevine::daemon
