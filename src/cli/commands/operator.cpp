#include <algorithm>
#include <filesystem>

#include "cli/daemon_command.hpp"
#include "cli/ruling.hpp"

namespace grapevine::cli {

namespace {

std::string show_public_key(const json::value& key, const Paint& /*paint*/) {
    return text_at(key, "public_key") + "\n";
}

struct OperatorNew : JsonCommand {
    using JsonCommand::JsonCommand;

    TextOption file{this, "--out FILE", "The file to write.", kRequired};

    Attempt<void> run() override {
        std::error_code ignored;
        if (std::filesystem::exists(*file, ignored)) {
            return fail(ExitCode::failed, fmt::format("{} exists already", *file),
                        "name another file: an overwritten key is lost");
        }
        const auto key = GV_TRY(make_operator_file(*file));
        return print(json::object{{"public_key", key.public_key}}, show_public_key);
    }
};

struct OperatorShow : JsonCommand {
    using JsonCommand::JsonCommand;

    TextOption file{this, "file FILE", "What `operator new` has written.", kRequired};

    Attempt<void> run() override {
        const auto key = GV_TRY(read_operator_file(*file));
        return print(json::object{{"public_key", key.public_key}}, show_public_key);
    }
};

std::string decisions_page(const json::value& answer, const Paint& paint) {
    const json::array& decisions = items_at(answer, "decisions");
    if (decisions.empty()) return "this daemon holds no decision\n";
    std::string page = table_of(
        decisions,
        {{"KIND", "/kind"}, {"NAME", "/name"}, {"EPOCH", "/epoch", kRight}, {"SIGNER", "/signer"}},
        paint);
    const auto unadopted = std::ranges::count_if(
        decisions, [](const json::value& each) { return truth_at(each, "needs_adoption"); });
    if (unadopted == 0) return page;
    return page +
           paint(
               Style::warning,
               fmt::format("no present operator has signed {} of these: grapevine operator adopt\n",
                           unadopted));
}

struct OperatorAdopt : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption file{this, "--operator-key FILE", "File with the key of the operator.", kRequired};

    Attempt<void> run() override {
        const auto key = GV_TRY(read_operator_file(*file));
        const json::value held = GV_TRY(remote.get("/decisions"));
        json::value answer = held;
        for (const json::value& decision : items_at(held, "decisions")) {
            const std::string kind = text_at(decision, "kind");
            const std::string name = text_at(decision, "name");
            const auto known = control::parse_decision_kind(kind);
            if (!known) {
                return fail(ExitCode::failed,
                            fmt::format("this program cannot sign a decision of the kind '{}'",
                                        safe_text(kind)),
                            "use the program of the daemon's release");
            }
            answer =
                GV_TRY(decide(remote, "POST", "/decisions/adopt",
                              json::object{{"kind", kind}, {"name", name}}, *file, *known, name));
        }
        const Ruled adopted =
            GV_TRY(rule(remote, key, {control::AdmissionOrder::Action::adopt}, console));
        for (const json::value& each : adopted.sentences)
            console.err << fmt::format("adopted: {}\n", safe_text(text_of(each)));
        for (const json::value& decision : items_at(answer, "decisions")) {
            if (text_at(decision, "signer") == key.public_key) continue;
            console.err << fmt::format(
                "warning: the {} '{}' keeps its signer, who is still an operator; adopt again when "
                "that has changed\n",
                safe_text(text_at(decision, "kind")), safe_text(text_at(decision, "name")));
        }
        return print(answer, decisions_page);
    }
};

}  // namespace

void add_operator(Commands& commands) {
    Commands family =
        commands.add_family("operator", "Keys of operators, who decide for whole overlays.");
    family.add<OperatorNew>("new", "Make a key, and print the public key.", R"(Examples:
  grapevine operator new --out ops.key         the file is secret; the printed key is public)");
    family.add<OperatorShow>("show", "Print the public key of a key.", R"(Examples:
  grapevine operator show ops.key)");
    family.add<ShowCommand>("decisions", "List what was decided, and who signed it.", R"(Examples:
  grapevine operator decisions)",
                            "/decisions", decisions_page);
    family.add<OperatorAdopt>("adopt", "Sign all decisions again, as a new operator.", R"(Examples:
  grapevine operator adopt --operator-key ops.key

Members keep obeying earlier rotations, wipes, settings and summaries when the operators change.
New members accept them only after this command. It signs what `grapevine operator decisions` lists,
and the rulings of `grapevine admission`.
An unfinished rotation goes on, and settings that are still on trial are returned.)");
}

}  // namespace grapevine::cli
