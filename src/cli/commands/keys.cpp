#include <algorithm>
#include <thread>

#include "admission/documents.hpp"
#include "base/text.hpp"
#include "cli/daemon_command.hpp"
#include "cli/ruling.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::cli {

namespace {

constexpr auto kLookInterval = std::chrono::milliseconds(250);

/// Only a retirement lets a stage go on. In the last stage, `keys rotate` would begin
/// another rotation.
std::string_view ways_past_the_dead(const json::value& answer) {
    if (text_at(answer, "stage") == "remove") return "grapevine retire NAME";
    return truth_at(answer, "is_driving")
               ? "grapevine retire NAME, or grapevine keys rotate --without NAME"
               : "grapevine keys rotate --without NAME";
}

/// Which members the rotation waits for, and how to continue without them.
std::string hindrances_of(const json::value& answer) {
    std::string living;
    std::string gone;
    for (const json::value& member : items_at(answer, "members")) {
        const std::string step = text_at(member, "step");
        if (step == "done" || step == "waived") continue;
        const std::string status = text_at(member, "status");
        std::string& list = status == "alive" ? living : gone;
        list += (list.empty() ? "" : ", ") + name_of(member);
        if (status == "alive") continue;
        list += fmt::format(" ({} for {})", status, format_age(number_at(member, "status_age_ms")));
    }
    std::string text;
    if (!living.empty()) text += fmt::format("waiting for {}\n", living);
    if (!gone.empty()) {
        text += fmt::format("waiting for {}: start it, or if it will not return: {}\n", gone,
                            ways_past_the_dead(answer));
    }
    return text;
}

bool waits_for_absent_member(const json::value& answer) {
    return std::ranges::any_of(items_at(answer, "members"), [](const json::value& member) {
        const std::string step = text_at(member, "step");
        return step != "done" && step != "waived" && text_at(member, "status") != "alive";
    });
}

/// Members that lack the new key, and that the rotation does not wait for.
std::string locked_out_of(const json::value& answer) {
    // The first stage adds the new key behind the one that seals.
    const bool is_sealing = text_at(answer, "stage") != "install";
    std::string names;
    for (const json::value& member : items_at(answer, "members")) {
        if (text_at(member, "step") != "waived" || text_at(member, "status") == "alive") continue;
        if (is_sealing &&
            std::ranges::count(items_at(member, "holds"), value_at(answer, "sealing")) > 0)
            continue;
        names += (names.empty() ? "" : ", ") + name_of(member);
    }
    if (names.empty()) return "";
    return fmt::format(
        "without the new key: {}; to return, a host needs a new invitation: "
        "grapevine invite\n",
        names);
}

std::string keys_page(const json::value& answer, const Paint& paint) {
    std::string page = fmt::format("key {} seals, {} open\n", number_at(answer, "sealing"),
                                   text_at(answer, "held"));
    if (number_at(answer, "epoch") == 0) return page + "there was no rotation\n";
    if (truth_at(answer, "is_complete")) {
        page += "the rotation is complete\n";
    } else {
        page += fmt::format("stage {}, driven by {} daemon\n", text_at(answer, "stage"),
                            truth_at(answer, "is_driving") ? "this" : "another");
    }
    page +=
        table_of(items_at(answer, "members"),
                 {{"NAME", "", {}, show_name},
                  {"STATUS", "/status"},
                  {"SINCE", "/status_age_ms", kRight, show_age},
                  {"HOLDS", "/holds"},
                  {"SEALS", "/uses", kRight},
                  {"STEP",
                   "/step",
                   {},
                   in_colours({{"done", Style::good}, {"waived", Style::dim}}, Style::warning)}},
                 paint);
    page += paint(Style::warning, hindrances_of(answer)) + locked_out_of(answer);
    const std::string overruled = text_at(answer, "overruled");
    if (!overruled.empty()) {
        page += fmt::format("this host was set up with key {}, which is not used any more\n",
                            overruled);
    }
    return page;
}

struct KeysGenerate : JsonCommand {
    using JsonCommand::JsonCommand;

    NumberOption id{this, "--id ID", "Its id, which must differ from those in use.", Preset{1},
                    Range{0, 255}};

    Attempt<void> run() override {
        daemon::KeyText key;
        key.id = static_cast<std::uint8_t>(*id);
        runtime::os_random(key.secret);
        return print(json::object{{"key", daemon::format_key(key)}, {"id", *id}},
                     [](const json::value& made, auto&) { return text_at(made, "key") + "\n"; });
    }
};

struct KeysRotate : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption key{this, "--key KEY", "The new key; else a random one."};
    ListOption without{this, "--without MEMBER",
                       "Do not wait for this member, by name or id. May be repeated."};
    OperatorFile operator_file{this};
    Flag is_waiting{this, "--wait", "Return when no member uses the old key any more."};
    DurationOption timeout{
        this,
        "--timeout",
        "With --wait: how long.",
        {.preset = "10m", .min = "1s", .max = "1d", .takes_plain_seconds = true}};

    Attempt<void> run() override {
        json::object wanted;
        if (!key->empty()) {
            if (key->contains(':')) GV_TRY_VOID(attempt(daemon::parse_key(*key)));
            wanted["key"] = key->substr(key->find(':') + 1);
        }
        if (!without->empty()) wanted["without"] = json::array(without->begin(), without->end());
        std::string file = *operator_file;
        if (file.empty()) file = existing_operator_file(GV_TRY(remote.overlay()), console);
        Texts outdated;
        if (!file.empty()) outdated = GV_TRY(invitations_without_new_key());
        constexpr std::string_view kPath = "/keys/rotate";
        json::value answer = file.empty() ? GV_TRY(remote.send("POST", kPath, wanted))
                                          : GV_TRY(decide(remote, "POST", kPath, wanted, file,
                                                          daemon::Decision::Kind::rotation));
        if (!outdated.empty()) GV_TRY_VOID(withdraw(outdated, file));
        if (has_configured_key()) {
            console.err << fmt::format(
                "warning: this daemon has its key from its configuration, such as a file or a "
                "Secret, and a new host that gets the old key from there cannot join; {}\n",
                key->empty() ? "give new hosts an invitation, or rotate again with --key and put "
                               "that key there"
                             : "put the new key there");
        }
        if (*is_waiting) answer = GV_TRY(wait_for_end());
        return print(answer, keys_page);
    }

private:
    /// False if the daemon does not answer: the rotation has begun, and that must not look failed.
    bool has_configured_key() {
        const auto overlay = remote.get("");
        return overlay && std::ranges::any_of(items_at(*overlay, "settings"), [](const auto& each) {
                   return text_at(each, "name") == "keys" &&
                          text_at(each, "source") == "configuration";
               });
    }

    /// The ids of the open invitations. None if the command continues a rotation, because an
    /// invitation that was made during that rotation has its key.
    Attempt<Texts> invitations_without_new_key() {
        Texts ids;
        const json::value keys = GV_TRY(remote.get("/keys"));
        if (number_at(keys, "epoch") > 0 && text_at(keys, "stage") != "remove") return ids;
        const json::value view = GV_TRY(remote.get("/admission"));
        for (const json::value& each : items_at(view, "invitations")) {
            if (truth_at(each, "is_open")) ids.push_back(text_at(each, "id"));
        }
        return ids;
    }

    Attempt<void> withdraw(const Texts& ids, const std::string& file) {
        const daemon::OperatorKey signer = GV_TRY(read_operator_file(file));
        Texts shown;
        for (const std::string& id : ids) {
            const auto ruled =
                rule(remote, signer, {control::AdmissionOrder::Action::withdraw, {id}}, console);
            if (!ruled) {
                return fail(ruled.error().code,
                            "the rotation has begun, but invitations with the old key are still "
                            "listed as open: " +
                                ruled.error().message,
                            "repair that, and run: grapevine admission withdraw ID");
            }
            shown.push_back(safe_text(id.substr(0, admission::kShortInvitationIdBytes)));
        }
        console.err << fmt::format(
            "these invitations lack the new key, and are withdrawn: {}; for a new one: grapevine "
            "invite\n",
            control::some_of(shown));
        return {};
    }

    Attempt<json::value> wait_for_end() {
        const runtime::SteadyClock clock;
        const Instant end = clock.now() + *timeout;
        for (bool has_named = false;;) {
            json::value answer = GV_TRY(remote.get("/keys"));
            if (truth_at(answer, "is_complete")) return answer;
            if (waits_for_absent_member(answer) && !std::exchange(has_named, true))
                console.err << hindrances_of(answer) << std::flush;
            if (clock.now() >= end) {
                std::string hindrances(trim(hindrances_of(answer), "\n"));
                if (const std::size_t end = hindrances.find('\n'); end != std::string::npos)
                    hindrances.replace(end, 1, "; ");
                return fail(ExitCode::timed_out,
                            fmt::format("the rotation is at stage {} after {:.0f} s; {}",
                                        text_at(answer, "stage"), seconds_of(*timeout), hindrances),
                            "it continues without this command: grapevine keys status");
            }
            std::this_thread::sleep_for(kLookInterval);
        }
    }
};

}  // namespace

void add_keys(Commands& commands) {
    Commands family = commands.add_family("keys", "Overlay keys.");
    family.add<KeysGenerate>("generate", "Print a new random key.", R"(Examples:
  grapevine keys generate
  grapevine keys generate --id 2)");
    family.add<ShowCommand>("status", "Show which member has which key.", R"(Examples:
  grapevine keys status

STEP is what a member has confirmed of the stage: done, behind (an earlier one) or silent. A
rotation also waits for dead and stopped members, unless they are waived by
`keys rotate --without NAME`. It does not wait for a stopped member that is ephemeral or
retired.)",
                            "/keys", keys_page);
    family.add<KeysRotate>("rotate", "Give all members a new key, without an interruption.",
                           R"(Examples:
  grapevine keys rotate --wait
  grapevine keys rotate --key 2:SECRET         to this key, not to a random one
  grapevine keys rotate --without old-box      do not wait for a member that will not return
  grapevine keys rotate --operator-key ops.key

This daemon drives the rotation. If it is lost, run the command on another one, which continues.
With admission, the command withdraws the open invitations, because they lack the new key.)");
}

}  // namespace grapevine::cli
