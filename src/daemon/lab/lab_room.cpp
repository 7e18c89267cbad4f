#include "daemon/lab/lab_room.hpp"

#include <fmt/core.h>
#include <sys/resource.h>
#include <thread>
#include <utility>

#include "control/limits.hpp"
#include "daemon/host/entrance.hpp"
#include "daemon/limits.hpp"
#include "runtime/threads.hpp"
#include "sim/lab/player.hpp"
#include "sim/lab/text.hpp"

namespace grapevine::daemon {
namespace {

/// On a shared processor an overlay then gets ten times as much time.
constexpr int kNiceness = 10;

/// A run and its thread. Its end waits for what is simulated at that moment.
struct Run {
    Run(const runtime::SteadyClock& clock, control::LabTaker taker)
        : loop(clock), take(std::move(taker)), timer(loop, [this] { advance(); }) {}
    ~Run() { end(); }

    Outcome<void> start() {
        thread = GV_TRY(runtime::start_thread([this] {
            // On Linux this concerns only the calling thread. After a failure the run has the
            // normal priority.
            (void)::setpriority(PRIO_PROCESS, 0, kNiceness);
            loop.run();
        }));
        return {};
    }
    void end() { loop.stop(); }

    void obey(const control::LabCommand& command) {
        player.obey(loop.now(), command);
        drain();
    }
    void advance() {
        player.advance(loop.now());
        drain();
    }
    void drain() {
        while (auto message = player.poll()) take(*std::move(message));
        timer.arm(player.deadline());
    }

    runtime::Loop loop;
    control::LabTaker take;  ///< Called on the thread of the run.
    runtime::Timer timer;
    sim::lab::Player player;
    Entrance entrance{kLabCommandsWaitingMax};
    std::jthread thread;
};

}  // namespace

class LabRoom::Desk final : public control::LabDesk {
public:
    Desk(LabRoom& room, control::LabTaker take)
        : room_(room),
          take_(std::make_shared<control::LabTaker>(std::move(take))),
          run_(std::make_unique<Run>(
              room.home_.clock(), [&home = room.home_, take = take_](control::LabMessage message) {
                  home.post([take, message = std::move(message)] {
                      if (*take) (*take)(message);
                  });
              })) {
        ++room_.open_count_;
    }
    ~Desk() override {
        *take_ = nullptr;
        --room_.open_count_;
        run_->end();
        // Not here if possible: the API must not wait for a simulation.
        if (room_.ending_.start()) room_.ending_.post([run = std::move(run_)] {});
    }

    Outcome<void> start() { return run_->start(); }

    void submit(control::LabCommand command) override {
        if (!run_->entrance.enter()) {
            ++room_.refused_;
            return refuse();
        }
        run_->loop.post([run = run_.get(), command = std::move(command)] {
            run->entrance.leave();
            run->obey(command);
        });
    }
    void ready() override {
        run_->loop.post([run = run_.get()] { run->player.ready(); });
    }

private:
    void refuse() {
        room_.home_.post([take = take_] {
            if (!*take) return;
            (*take)(std::unexpected(
                Refusal{Refusal::Code::busy,
                        fmt::format("{} commands wait for this run", kLabCommandsWaitingMax),
                        "wait for their results", "", 1}));
        });
    }

    LabRoom& room_;
    std::shared_ptr<control::LabTaker> take_;
    std::unique_ptr<Run> run_;
};

LabRoom::LabRoom(runtime::Loop& home) : home_(home), ending_(home.clock()) {}

std::string LabRoom::catalogue() const {
    return sim::lab::catalogue_json();
}

Outcome<std::unique_ptr<control::LabDesk>> LabRoom::open(control::LabTaker take) {
    if (open_count_ >= kLabRunsMax) {
        return std::unexpected(Refusal{Refusal::Code::busy,
                                       fmt::format("{} runs of the lab are watched", kLabRunsMax),
                                       "close one of their pages", "", 5});
    }
    auto desk = std::make_unique<Desk>(*this, std::move(take));
    GV_TRY_VOID(desk->start());
    return desk;
}

}  // namespace grapevine::daemon
