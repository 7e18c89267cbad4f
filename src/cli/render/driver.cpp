#include "cli/render/driver.hpp"

#include <fmt/core.h>

#include "render/program.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::cli {

RenderDriver::RenderDriver(const Connection& connection, const Console& console,
                           const std::filesystem::path& state_folder, render::Options options,
                           ReadConfig read_again)
    : system_(loop_, connection, console, state_folder, [this] { wake(); }),
      options_(std::move(options)),
      read_again_(std::move(read_again)) {}

Outcome<void> RenderDriver::run(render::Config config) {
    if (!options_.show) {
        runtime::ignore_broken_pipes();
        loop_.on_signal({SIGTERM, SIGINT, SIGHUP, SIGCHLD}, [this](int each) { on_signal(each); });
    }
    renderer_ = GV_TRY(render::Renderer::open(system_, std::move(config), options_));
    wake();
    loop_.run();
    return outcome_;
}

void RenderDriver::wake() {
    if (is_woken_.exchange(true)) return;
    loop_.post([this] {
        is_woken_ = false;
        step();
    });
}

void RenderDriver::end(Outcome<void> outcome) {
    if (outcome_) outcome_ = std::move(outcome);
    loop_.stop();
}

void RenderDriver::on_signal(int number) {
    wake();
    if (number == SIGCHLD) return runtime::reap_orphans();
    if (number != SIGHUP) {
        if (!std::exchange(is_ending_, true)) return manager_.stopping();
        return end(refuse(Refusal::Code::invalid, "ended by a second signal",
                          "the next start repairs the files"));
    }
    auto config = read_again_();
    if (config) {
        next_config_ = *std::move(config);
    } else {
        system_.warn(fmt::format("the old configuration stays: {}", describe(config.error())));
    }
}

void RenderDriver::step() {
    // Also without a daemon: at a boot, other units must not wait for the network.
    is_announced_ = is_announced_ || options_.is_once || manager_.ready();
    if (is_ending_ || next_config_) renderer_->wind_down();
    const Instant deadline = renderer_->advance(loop_.now(), runtime::wall_now());
    timer_.arm(is_announced_ ? deadline : std::min(deadline, loop_.now() + render::back_off(1)));
    render::Program* const program = options_.program;
    is_ending_ |= program != nullptr && program->exit_code();
    if (renderer_->is_busy()) return;
    if (options_.is_once) {
        if (const auto outcome = renderer_->outcome()) return end(*outcome);
        if (is_ending_)
            return end(
                refuse(Refusal::Code::invalid, "ended before all files were done", "run it again"));
    }
    if (is_ending_) {
        if (program == nullptr || program->exit_code()) return end({});
        if (program->end()) wake();
    } else if (next_config_) {
        auto next = render::Renderer::open(system_, *std::exchange(next_config_, {}), options_);
        if (!next) return fail(next.error());
        renderer_ = *std::move(next);
        system_.inform("the configuration was read again");
        wake();
    }
}

}  // namespace grapevine::cli
