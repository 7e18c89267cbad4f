#include "cli/render/driver.hpp"

#include <fmt/core.h>

#include "render/program.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::cli {

RenderDriver::RenderDriver(const Connection& connection, const Console& console,
                           const std::filesystem::path& state_folder, render::Options options,
                           std::filesystem::path config_file)
    : system_(loop_, connection, console, state_folder, [this] { wake(); }),
      options_(std::move(options)),
      config_file_(std::move(config_file)) {}

Outcome<void> RenderDriver::run(RenderFiles files) {
    if (!options_.show) {
        runtime::ignore_broken_pipes();
        loop_.on_signal({SIGTERM, SIGINT, SIGHUP, SIGCHLD}, [this](int each) { on_signal(each); });
    }
    files_ = std::move(files);
    GV_TRY_VOID(open_renderer());
    wake();
    loop_.run();
    return outcome_;
}

Outcome<void> RenderDriver::open_renderer() {
    options_.bad_files.clear();
    // A command that ends by itself reports them as its failure.
    if (!options_.is_once) {
        for (const auto& problem : files_.problems)
            options_.bad_files.emplace(std::filesystem::path(problem.path).filename(), problem.why);
    }
    renderer_ = GV_TRY(render::Renderer::open(system_, files_.config, options_));
    return {};
}

void RenderDriver::read_again() {
    is_outdated_ = true;
    auto read = read_render_config(config_file_, files_.used);
    if (read) {
        files_ = *std::move(read);
        return;
    }
    Refusal why = read.error();
    why.message = "the old configuration stays: " + why.message;
    files_.problems = {{config_file_, std::move(why)}};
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
    read_again();
}

void RenderDriver::step() {
    // Also without a daemon: at a boot, other units must not wait for the network.
    is_announced_ = is_announced_ || options_.is_once || manager_.ready();
    if (is_ending_ || is_outdated_) renderer_->wind_down();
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
    } else if (std::exchange(is_outdated_, false)) {
        if (const auto opened = open_renderer(); !opened) return fail(opened.error());
        system_.inform("the configuration was read again");
        wake();
    }
}

}  // namespace grapevine::cli
