#include "cli/daemon_command.hpp"
#include "cli/deciding.hpp"

namespace grapevine::cli {

namespace {

std::string wipes_page(const json::value& answer, const Paint& /*paint*/) {
    std::string page;
    for (const json::value& wipe : items_at(answer, "wipes")) {
        page += fmt::format(
            "{}: everything before {} was deleted (wipe {})\n", safe_text(text_at(wipe, "part")),
            format_wall_time(number_at(wipe, "before_ms")), number_at(wipe, "epoch"));
    }
    return page.empty() ? "nothing was wiped\n" : page;
}

struct Wipe : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption part{this, "part PART",
                    "records, events, state (the key-value store) or state:PREFIX; without it, "
                    "past wipes are listed."};
    OperatorFile operator_file{this};

    Attempt<void> run() override {
        json::array wipes;
        if (part->empty()) {
            wipes = items_at(GV_TRY(remote.get("/wipes")), "wipes");
        } else {
            wipes.push_back(GV_TRY(decide(remote, "POST", "/wipes", json::object{{"part", *part}},
                                          *operator_file, daemon::Decision::Kind::wipe, *part)));
        }
        return print(json::object{{"wipes", std::move(wipes)}}, wipes_page);
    }
};

}  // namespace

void add_wipe(Commands& commands) {
    commands.add<Wipe>("wipe", "Delete a part of the data on all members.", R"(Examples:
  grapevine wipe                               lists past wipes
  grapevine wipe records --operator-key ops.key
  grapevine wipe state:cache/ --operator-key ops.key

Everything in that part that is older than this moment is deleted on all members, also on those that
are away now, when they return. This cannot be undone.)");
}

}  // namespace grapevine::cli
