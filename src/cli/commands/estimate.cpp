#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

std::string estimate_page(const json::value& answer, const Paint& /*paint*/) {
    return fmt::format("{:.6g}  (give or take {:.2g}%, {} rounds of {})\n",
                       real_at(answer, "value"), real_at(answer, "expected_error") * 100,
                       number_at(answer, "rounds"), safe_text(text_at(answer, "method")));
}

struct Estimate : OverlayCommand {
    explicit Estimate(const Place& place) : OverlayCommand(place, {.timeout_seconds = 60}) {}

    TextOption what{this, "what WHAT",
                    "count, or with a key of the members' records count:KEY, mean:KEY, "
                    "sum:KEY, max:KEY, min:KEY.",
                    Preset{"count"}};
    TextOption method{this, "--method METHOD",
                      "push-pull, push-sum or extrema; else the method that fits."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        const std::size_t colon = what->find(':');
        std::string path = "/estimate";
        add_query(path, "of", what->substr(0, colon));
        if (colon != std::string::npos) add_query(path, "key", what->substr(colon + 1));
        if (!method->empty()) add_query(path, "method", *method);
        const json::value answer = GV_TRY(remote.get(path));
        if (!*is_json && value_at(answer, "value").is_null()) {
            return fail(ExitCode::not_found, "no member has a number under this key",
                        "set one: grapevine record set KEY NUMBER");
        }
        return print(answer, estimate_page);
    }
};

}  // namespace

void add_estimate(Commands& commands) {
    commands.add<Estimate>("estimate", "Estimate a value over all members, by gossip.",
                           R"(Examples:
  grapevine estimate                                  how many members are there?
  grapevine estimate mean:load                        of the values set with `record set load`
  grapevine estimate count --method extrema           a simpler method, with an error of 6%)");
}

}  // namespace grapevine::cli
