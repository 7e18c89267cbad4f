#include "cli/commands/pages.hpp"
#include "cli/daemon_command.hpp"

namespace grapevine::cli {
namespace {

struct DeclareCommand : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption topic{this, "topic TOPIC",
                     "The events that are jobs; * stands for one word, > for all following ones.",
                     kRequired};
    TextOption group{this, "group GROUP", "The name that its workers will use.", kRequired,
                     NotEmpty{}};
    Flag from_now{this, "--from-now", "A new group takes no event that was published before."};

    Attempt<void> run() override {
        const json::object wanted{{"topic", *topic}, {"from_now", *from_now}};
        return print(GV_TRY(remote.send("PUT", "/groups/" + percent_encoded(*group), wanted)),
                     [](const json::value& declared, const Paint&) {
                         return fmt::format("the group {} keeps the jobs of {}; waiting: {}\n",
                                            text_at(declared, "name"), text_at(declared, "topic"),
                                            number_at(declared, "waiting"));
                     });
    }
};

}  // namespace

void add_declare(Commands& commands) {
    commands.add<DeclareCommand>("declare", "Make a group keep its jobs before any worker has run.",
                                 R"(Examples:
  grapevine declare order.created mailers
  grapevine declare 'order.*' auditors --from-now

An event is stored only if a group takes it. Declaring a group again changes nothing. A declared
group pages when its jobs wait without a worker, and refuses publishers when it is full.)");
}

}  // namespace grapevine::cli
