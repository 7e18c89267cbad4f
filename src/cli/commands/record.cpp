#include <algorithm>

#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

std::string record_table(const json::value& record, const Paint& paint) {
    const Show value = [](const json::value& item, const Paint&) {
        return safe_text(bytes_at(item, "value"));
    };
    return table_of(
        items_at(record, "items"),
        {{"KEY", "/key"}, {"VALUE", "", {}, value, kFlowing}, {"VERSION", "/version", kRight}},
        paint);
}

std::string path_of_record(const std::string& member) {
    return member.empty() ? "/record" : "/members/" + percent_encoded(member) + "/record";
}

struct RecordList : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption member{this, "-m,--member MEMBER", "Whose record; else our own."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        return print(GV_TRY(remote.get(path_of_record(*member))), record_table);
    }
};

/// A command about one key.
struct RecordCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption key{this, "key KEY", "The key.", kRequired};

    [[nodiscard]] std::string path() const { return "/record/" + percent_encoded(*key); }
};

struct RecordGet : RecordCommand {
    using RecordCommand::RecordCommand;

    TextOption member{this, "-m,--member MEMBER", "Whose record; else our own."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        if (member->empty()) {
            const json::value item = GV_TRY(remote.get(path()));
            return print_value(item);
        }
        const json::value record = GV_TRY(remote.get(path_of_record(*member)));
        const json::array& items = items_at(record, "items");
        const auto* const item = std::ranges::find(
            items, *key, [](const json::value& each) { return text_at(each, "key"); });
        if (item != items.end()) return print_value(*item);
        return fail(ExitCode::not_found,
                    fmt::format("the record of {} has no key '{}'", *member, *key),
                    "see: grapevine record list --member " + *member);
    }

    Attempt<void> print_value(const json::value& item) {
        return print(item, [&](const json::value& found, auto&) {
            return console.as_output(bytes_at(found, "value")) + "\n";
        });
    }
};

struct RecordSet : RecordCommand {
    using RecordCommand::RecordCommand;

    TextOption value{this, "value VALUE", "The value; - reads it from standard input.", kRequired};

    Attempt<void> run() override {
        const std::string text = GV_TRY(read_line_argument(*value, console));
        return print(GV_TRY(remote.send("PUT", path(), json::object{{"value", text}})));
    }
};

struct RecordUnset : RecordCommand {
    using RecordCommand::RecordCommand;

    Attempt<void> run() override { return remote.remove(path()); }
};

}  // namespace

void add_record(Commands& commands) {
    Commands family =
        commands.add_family("record", "Small values that each member publishes about itself.");
    family.add<RecordGet>("get", "Print the value of a key.", R"(Examples:
  grapevine record get version
  grapevine record get version --member web-3)");
    family.add<RecordSet>("set", "Set a key of our own record.", R"(Examples:
  grapevine record set version 12)");
    family.add<RecordUnset>("unset", "Remove a key of our own record.", R"(Examples:
  grapevine record unset version)");
    family.add<RecordList>("list", "Print a whole record.", R"(Examples:
  grapevine record list
  grapevine record list --member web-3 --json)");
}

}  // namespace grapevine::cli
