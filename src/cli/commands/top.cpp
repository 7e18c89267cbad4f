#include <boost/json/serialize.hpp>
#include <thread>

#include "cli/daemon_command.hpp"
#include "cli/limits.hpp"
#include "cli/status/report.hpp"
#include "cli/views/top_view.hpp"
#include "runtime/clock.hpp"

namespace grapevine::cli {

namespace {

constexpr int kStandardOutput = 1;

/// Asks the daemon a few short questions for each picture.
struct Top : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    DurationOption interval{
        this,
        "--interval",
        "Time from one picture to the next.",
        {.preset = "1s", .min = "200ms", .max = "1m", .takes_plain_seconds = true}};
    NumberOption count{this, "-n,--count N", "End after so many pictures; 0: until Ctrl-C."};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        for (std::uint64_t shown = 0; console.out; ++shown) {
            if (*count > 0 && shown == *count) break;
            if (shown > 0) std::this_thread::sleep_for(*interval);
            GV_TRY_VOID(fetch());
            show();
        }
        return {};
    }

private:
    Attempt<void> fetch() {
        const json::value overlay = GV_TRY(remote.get(""));
        const json::value members = GV_TRY(remote.get("/members"));
        GV_TRY_VOID(fetch_news());
        view_.update(clock_.now(), overlay, members);
        view_.set_report(GV_TRY(report_on_overlay(remote, overlay)));
        return {};
    }

    Attempt<void> fetch_news() {
        for (std::size_t page = 0; page < kTopPagesMax; ++page) {
            std::string path = "/events?members=1&events=0";
            add_query(path, cursor_.empty() ? "from" : "cursor", cursor_.empty() ? "now" : cursor_);
            const json::value news = GV_TRY(remote.get(path));
            cursor_ = text_at(news, "next");
            view_.add_news(news);
            if (items_at(news, "items").empty()) break;
        }
        return {};
    }

    void show() {
        if (*is_json) {
            console.out << json_line(json::serialize(view_.to_json())) << std::flush;
        } else if (console.is_out_terminal) {
            in_place_.show(console.out,
                           view_.render(console.out_paint(), terminal_rows(kStandardOutput)));
        } else {
            console.out << view_.render(console.out_paint(), 0) << "\n" << std::flush;
        }
    }

    runtime::SteadyClock clock_;
    TopView view_;
    InPlace in_place_;
    std::string cursor_;
};

}  // namespace

void add_top(Commands& commands) {
    commands.add<Top>("top", "Watch an overlay in the terminal.", R"(Examples:
  grapevine top
  grapevine top --overlay prod --interval 5
  grapevine top --count 2 --json | tail -n 1 | jq .rates_per_second

Ctrl-C ends it.)");
}

}  // namespace grapevine::cli
