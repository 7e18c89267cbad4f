#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

std::string owners_table(const json::value& answer, const Paint& paint) {
    std::vector<JsonColumn> columns{{"NAME", "/name"}, {"ZONE", "/zone"}, {"ID", "/id"}};
    const json::array& owners = items_at(answer, "owners");
    // Instances of a service.
    const bool has_addresses = !owners.empty() && !text_at(owners.front(), "address").empty();
    if (has_addresses) columns.insert(columns.begin() + 1, {"ADDRESS", "/address"});
    return table_of(owners, columns, paint);
}

struct Owners : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption key{this, "key KEY", "Any text, such as the name of a partition.", kRequired};
    NumberOption count{this, "-n,--count N", "How many owners.", Preset{1}, Range{1, 64}};
    TextOption spread{this, "--spread LABEL",
                      "One owner per value of this label, as long as there are more."};

    TextOption service{this, "--service NAME", "Among the instances of this service."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        std::string path = fmt::format("/owners?key={}&n={}", percent_encoded(*key), *count);
        if (!spread->empty()) path += "&spread=" + percent_encoded(*spread);
        if (!service->empty()) path += "&service=" + percent_encoded(*service);
        const json::value answer = GV_TRY(remote.get(path));
        if (!service->empty() && items_at(answer, "owners").empty()) {
            console.err << fmt::format(
                "no instance of '{}' is available; see: grapevine service list\n",
                safe_text(*service));
        }
        return print(answer, owners_table);
    }
};

}  // namespace

void add_owners(Commands& commands) {
    commands.add<Owners>("owners", "Show which members own a key.",
                         R"(Every daemon with the same members gives the same answer.

Examples:
  grapevine owners sensor-7
  grapevine owners partition-12 --count 3 --spread dc
  grapevine owners user-7 --service cache          which instance caches it)");
}

}  // namespace grapevine::cli
