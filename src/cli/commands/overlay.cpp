#include <boost/json/parse.hpp>
#include <filesystem>

#include "cli/commands/dns.hpp"
#include "cli/commands/invite.hpp"
#include "cli/commands/pages.hpp"
#include "cli/config_flags.hpp"
#include "cli/daemon_command.hpp"
#include "cli/ruling.hpp"
#include "daemon/settings/common_settings.hpp"
#include "daemon/settings/config_keys.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::cli {

namespace {

std::string overlay_page(const json::value& overlay, const Paint& paint) {
    Table settings({{"SETTING"}, {"VALUE", {}, kFlowing}});
    Table counters({{"COUNTER"}, {"COUNT", kRight}});
    const auto add_fields = [](const json::value& from, Table& to) {
        if (!from.is_object()) return;
        for (const auto& [name, value] : from.get_object()) {
            if (name == "counters" || name == "seed_reports" || name == "settings") continue;
            to.add({safe_text(std::string(name)), safe_text(text_of(value))});
        }
    };
    add_fields(overlay, settings);
    for (const json::value& report : items_at(overlay, "seed_reports")) {
        settings.add({"seed", safe_text(text_at(report, "text"))});
    }
    add_fields(value_at(overlay, "counters"), counters);
    return settings.render(paint) + "\n" + counters.render(paint);
}

struct OverlayList : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    Attempt<void> run() override {
        return print(GV_TRY(remote.get("/v1/overlays")), overlays_table);
    }
};

/// A command about the overlay that is its first argument.
struct NamedOverlayCommand : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    TextOption name{this, "name NAME", "The overlay's name.", kRequired};

    [[nodiscard]] std::string path() const { return "/v1/overlays/" + percent_encoded(*name); }
    [[nodiscard]] Attempt<void> check_name() const {
        return attempt(daemon::check_overlay_name(*name), ExitCode::usage);
    }
};

struct OverlayShow : NamedOverlayCommand {
    using NamedOverlayCommand::NamedOverlayCommand;

    Attempt<void> run() override { return print(GV_TRY(remote.get(path())), overlay_page); }
};

struct OverlayRemove : NamedOverlayCommand {
    using NamedOverlayCommand::NamedOverlayCommand;

    Attempt<void> run() override {
        // Scripts of gossiperl may have created it.
        GV_TRY_VOID(attempt(daemon::check_old_overlay_name(*name), ExitCode::usage));
        return remote.remove(path());
    }
};

/// A command with a flag for each setting of an overlay.
struct OverlaySettingsCommand : NamedOverlayCommand {
    using NamedOverlayCommand::NamedOverlayCommand;

    ConfigFlags settings{this, ConfigFlags::Keys::of_overlay};

    /// The settings that were given, as the API has them.
    [[nodiscard]] Attempt<json::object> given_settings() const {
        control::OverlaySpec spec;
        for (const auto& [key_name, texts] : *settings) {
            if (texts.empty()) continue;
            const daemon::Key& key = *daemon::find_key(key_name);
            for (const std::string& text : texts)
                GV_TRY_VOID(attempt(decode_text(text, key.flag()), ExitCode::usage));
            auto value = daemon::parse_key_value(
                key, key.has_many_values() ? daemon::split_lists(texts) : texts);
            if (!value) {
                return fail(ExitCode::usage,
                            fmt::format("{}: {}", key.flag(), value.error().message),
                            value.error().cure);
            }
            control::set_value(key, spec, *std::move(value));
        }
        return json::parse(daemon::overlay_json(spec)).as_object();
    }

    Attempt<void> print_overlay(const json::value& overlay) {
        return print(overlay, [this](const json::value& made, const Paint&) {
            return fmt::format("{} is bound to {}; to let others in: grapevine invite -o {}\n",
                               safe_text(text_at(made, "name")), safe_text(text_at(made, "bind")),
                               *name);
        });
    }
};

struct OverlayChange : OverlaySettingsCommand {
    using OverlaySettingsCommand::OverlaySettingsCommand;

    Attempt<void> run() override {
        GV_TRY_VOID(check_name());
        const json::object wanted = GV_TRY(given_settings());
        if (wanted.empty()) {
            return fail(ExitCode::usage, "there is nothing to change",
                        "give a setting; see: grapevine overlay change --help");
        }
        const json::value changed = GV_TRY(remote.send("PATCH", path(), wanted));
        for (const daemon::Key& key : control::overlay_settings()) {
            if (!key.is_common || !wanted.contains(key.json_name())) continue;
            console.err << fmt::format(
                "{0} must be equal on all members; to set it for all: grapevine config propose "
                "{0}=VALUE\n",
                key.last_name());
        }
        return print_overlay(changed);
    }
};

struct OverlayCreate : OverlaySettingsCommand {
    using OverlaySettingsCommand::OverlaySettingsCommand;

    TextOption operator_file{this, "--operator-key FILE",
                             "File with the key of its operator; made if it is missing."};

    Attempt<void> run() override {
        GV_TRY_VOID(check_name());
        json::object wanted = GV_TRY(given_settings());
        wanted["name"] = *name;
        const std::string file = GV_TRY(name_operator(wanted));
        const json::value overlay = GV_TRY(remote.send("POST", "/v1/overlays", wanted));
        if (!file.empty()) {
            console.err << fmt::format(
                "the operator's key is in {}\nits owner decides for all members: new overlay keys, "
                "settings, wipes; keep it safe, and not on a host of the overlay\n",
                file);
        }
        if (text_at(wanted, "admission") == "required" && !file.empty() &&
            !wanted.contains("seeds"))
            GV_TRY_VOID(found(overlay, file));
        return print_overlay(overlay);
    }

protected:
    /// Admits the first member.
    Attempt<void> found(const json::value& overlay, const std::string& file) {
        using Action = control::AdmissionOrder::Action;
        Connection named = connection;
        named.overlay = *name;
        Remote made(named, console);
        const auto key = GV_TRY(read_operator_file(file));
        GV_TRY_VOID(rule(made, key, {Action::admit, {text_at(overlay, "id")}}, console));
        GV_TRY_VOID(rule(made, key, {Action::enforce}, console));
        return {};
    }

    /// Names an operator in the request. An overlay that exists on other hosts, or whose operators
    /// the user has named, gets none unless there is --operator-key. Returns the file of the key.
    [[nodiscard]] Attempt<std::string> name_operator(json::object& wanted) const {
        const bool is_new =
            !wanted.contains("keys") && !wanted.contains("seeds") && !wanted.contains("operators");
        std::string file = *operator_file;
        if (file.empty() && is_new) file = usual_operator_file(*name, console);
        if (file.empty()) return file;
        std::error_code ignored;
        const bool is_there = std::filesystem::exists(file, ignored);
        const auto key = is_there ? read_operator_file(file) : make_operator_file(file);
        // Without a writable home folder the overlay gets no operator.
        if (!key && !is_there && operator_file->empty()) return std::string();
        if (!key) return std::unexpected(key.error());
        wanted["operators"] = json::array{json::string(key->public_key)};
        return file;
    }
};

struct Init : OverlayCreate {
    using OverlayCreate::OverlayCreate;

    Flag has_dns{this, "--dns", "Let the programs of this host find services by name."};
    NumberOption uses{this, "--uses N", "How many hosts the invitation admits.", Preset{10},
                      Range{1, 1e9}};
    DurationOption expires{
        this, "--expires", "How long the invitation is valid.", {.preset = "1h", .min = "1s"}};

    Attempt<void> run() override {
        GV_TRY_VOID(check_name());
        auto overlay = remote.get(path());
        if (!overlay && overlay.error().code != ExitCode::not_found)
            return std::unexpected(overlay.error());
        if (!overlay) GV_TRY_VOID(check_is_first());
        const bool is_new = !overlay || is_only_settings(*overlay);
        if (is_new) {
            overlay = GV_TRY(create());
        } else if (!GV_TRY(given_settings()).empty()) {
            console.err
                << "warning: the overlay exists, so its settings stay; to change them: grapevine "
                   "overlay change, or grapevine config propose\n";
        }
        const std::string file =
            operator_file->empty() ? existing_operator_file(*name, console) : *operator_file;
        Connection named = connection;
        named.overlay = *name;
        Remote made(named, console);
        const json::value admission = GV_TRY(made.get("/admission"));
        // Also after a first attempt that was interrupted.
        if (!file.empty() && text_at(admission, "mode") == "enforce" &&
            number_at(admission, "epoch") == 0 && items_at(*overlay, "seeds").empty())
            GV_TRY_VOID(found(*overlay, file));
        if (is_new) GV_TRY_VOID(decide_common_settings(made, file));
        GV_TRY_VOID(show(made, is_new, file, text_at(admission, "mode") != "off"));
        return *has_dns ? enable_dns_too(remote, console) : Attempt<void>();
    }

private:
    /// A table without keys has made the daemon run it, and no other host has joined.
    static bool is_only_settings(const json::value& overlay) {
        return text_at(overlay, "origin") == "file" && items_at(overlay, "operators").empty() &&
               items_at(overlay, "seeds").empty() && number_at(overlay, "members_alive") == 1;
    }

    /// After a mistyped name, each new program of this host would have to name its overlay.
    Attempt<void> check_is_first() {
        const json::value all = GV_TRY(remote.get("/v1/overlays"));
        for (const json::value& each : items_at(all, "overlays")) {
            const std::string other = text_at(each, "name");
            const auto view = remote.get("/v1/overlays/" + percent_encoded(other) + "/admission");
            if (!view || text_at(*view, "mode") != "enforce") continue;
            return fail(ExitCode::failed,
                        fmt::format("this host is in the overlay {} already", safe_text(other)),
                        "give that name; for a second overlay: grapevine overlay create NAME "
                        "--admission");
        }
        return {};
    }

    Attempt<json::value> create() {
        json::object wanted = GV_TRY(given_settings());
        for (const char* const key : {"keys", "seeds", "operators", "ticket", "admission"}) {
            if (!wanted.contains(key)) continue;
            return fail(ExitCode::usage, fmt::format("init sets '{}' by itself", key),
                        "leave that flag out, or use 'grapevine overlay create'");
        }
        wanted["name"] = *name;
        wanted["admission"] = "required";
        if (GV_TRY(name_operator(wanted)).empty()) {
            return fail(ExitCode::failed, "there is no home folder for the operator's key",
                        "name a file for it with --operator-key FILE");
        }
        return remote.send("POST", "/v1/overlays", wanted);
    }

    /// So that they reach every host, also one whose invitation has lost its first part.
    Attempt<void> decide_common_settings(Remote& made, const std::string& file) const {
        json::object common;
        for (const auto& [key_name, texts] : *settings) {
            const std::string setting(daemon::find_key(key_name)->last_name());
            if (!texts.empty() && daemon::has_common_setting({{setting, ""}}))
                common[setting] = texts.back();
        }
        if (common.empty()) return {};
        GV_TRY(decide(made, "POST", "/config", {{"settings", common}}, file,
                      daemon::Decision::Kind::common));
        return {};
    }

    Attempt<void> show(Remote& made, bool is_new, const std::string& file, bool has_admission) {
        json::object answer{{"overlay", *name}, {"is_new", is_new}};
        console.err << (is_new ? fmt::format("created the overlay {}\n", *name)
                               : fmt::format("this host is in the overlay {} already\n", *name));
        if (has_admission && file.empty()) {
            console.err << "to add hosts, run 'grapevine invite' with the operator's key\n";
            return print(answer);
        }
        const json::object invitation = GV_TRY(make_invitation(
            made, console,
            {.life_ms = expires.ms(), .uses = *uses, .key_file = file, .is_repeatable = true}));
        if (has_admission) {
            answer["operator_key_file"] = file;
            console.err << fmt::format(
                "the operator's key is in {}\n"
                "back that file up: you need it to invite and evict hosts, and it is the only "
                "copy\n"
                "{}; run on each of them:\n",
                file, text_at(invitation, "terms"));
        } else {
            console.err << "warning: it has no admission, so this invitation does not expire\n";
        }
        answer["invitation"] = invitation;
        GV_TRY_VOID(print(answer, [this](const json::value& done, const Paint&) {
            return fmt::format("grapevine join {}{}\n",
                               text_at(value_at(done, "invitation"), "token"),
                               *has_dns ? " --dns" : "");
        }));
        console.out.flush();
        return {};
    }
};

}  // namespace

std::string overlays_table(const json::value& answer, const Paint& paint) {
    return table_of(items_at(answer, "overlays"),
                    {{"OVERLAY", "/name"},
                     {"MEMBER", "/member_name"},
                     {"BIND", "/bind"},
                     {"ALIVE", "/members_alive", kRight, count_in(Style::good)},
                     {"SUSPECT", "/members_suspect", kRight, count_in(Style::warning)},
                     {"DEAD", "/members_dead", kRight, count_in(Style::bad)},
                     {"LEFT", "/members_left", kRight, count_in(Style::dim)},
                     {"FROM", "/origin", {}, show_text, kFlowing}},
                    paint);
}

void add_init(Commands& commands) {
    commands.add<Init>("init", "Begin an overlay, and print the command for the other hosts.",
                       R"(Examples:
  grapevine init prod --dns
  grapevine init prod --zone-label dc --uses 50

The overlay has admission, so you can evict its hosts. If it exists already, the command only prints
an invitation: the same one while that is open, and then a new one. A host that is in another
such overlay is refused.)");
}

void add_overlay(Commands& commands) {
    Commands family = commands.add_family("overlay", "The overlays of this daemon.");
    family.add<OverlayList>("list", "List the overlays.", R"(Examples:
  grapevine overlay list)");
    family.add<OverlayShow>("show", "Show one overlay with its counters.", R"(Examples:
  grapevine overlay show demo)");
    family.add<OverlayCreate>("create", "Create an overlay and store it.", R"(Examples:
  grapevine overlay create demo --bind 0.0.0.0:9471
  grapevine overlay create demo --admission        hosts can be evicted, and invitations expire
  grapevine overlay create demo --profile fast --seed web-1:9471 --key 1:SECRET)");
    family.add<OverlayChange>("change", "Change the given settings only.", R"(Examples:
  grapevine overlay change demo --label rack=r2
  grapevine overlay change demo --key 2:NEW --key 1:OLD    rotate: the first key sends)");
    family.add<OverlayRemove>("remove", "Leave an overlay and delete it here.", R"(Examples:
  grapevine overlay remove demo)");
}

}  // namespace grapevine::cli
