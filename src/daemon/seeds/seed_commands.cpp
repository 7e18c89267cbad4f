#include "daemon/seeds/seed_commands.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/text.hpp"
#include "daemon/limits.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/process/program_run.hpp"

namespace grapevine::daemon {
namespace {

constexpr std::string_view kSeedsCommandCure =
    "run it by hand as the user of the daemon, or correct seeds_command";

SeedList::Need need_of_seeds(const HostedOverlay* entry) {
    const bool is_alone =
        entry != nullptr && std::ranges::count(entry->conditions, control::ConditionKind::alone,
                                               &control::Condition::kind) > 0;
    return is_alone ? SeedList::Need::alone : SeedList::Need::none;
}

/// The end of a program's text on one line: programs say last why they fail.
std::string last_words_of(std::string_view text) {
    text = trim(text, kBlanksAndLineEnds);
    std::string words(text.substr(text.size() - std::min(text.size(), kSeedsErrorBytesMax)));
    std::ranges::replace_if(
        words, [](char letter) { return kBlanksAndLineEnds.contains(letter); }, ' ');
    return printable(words, kSeedsErrorBytesMax);
}

Outcome<std::vector<std::string>> seeds_of_run(const Outcome<runtime::ProgramResult>& result) {
    if (!result) {
        const Refusal& refusal = result.error();
        return refuse(refusal.code, printable(refusal.message, kSeedsErrorBytesMax),
                      refusal.cure.empty() ? kSeedsCommandCure : std::string_view(refusal.cure));
    }
    const runtime::ExitStatus& status = result->status;
    Outcome<std::vector<std::string>> seeds = refuse(
        Refusal::Code::unavailable,
        status.code ? fmt::format("it ended with code {}", *status.code)
                    : fmt::format("it was ended by signal {}", status.signal_number.value_or(0)),
        kSeedsCommandCure);
    if (status.is_success()) seeds = parse_seed_list(result->output);
    // Also after code 0: a pipeline of the shell has the code of its last program.
    if (const std::string words = last_words_of(result->errors); !seeds && !words.empty())
        seeds.error().message += ": " + words;
    return seeds;
}

}  // namespace

void SeedCommands::Source::interrupt() {
    run.reset();
    is_running = false;
    list.hurry();
}

void SeedCommands::configure(const Config& config) {
    folder_ = std::filesystem::path(config.config_file).parent_path();
    std::erase_if(sources_, [&](const auto& named) {
        if (config.seeds_commands.contains(named.first)) return false;
        give(named.first, {});
        return true;
    });
    for (const auto& [overlay, arguments] : config.seeds_commands) {
        Source& source = sources_[overlay];
        source.arguments = arguments;
        source.interrupt();
    }
}

void SeedCommands::tick() {
    for (auto& [overlay, source] : sources_) {
        const HostedOverlay* const entry = running(overlay);
        if (entry == nullptr) {
            source.interrupt();
            continue;
        }
        // An overlay that was opened again has only the seeds of its settings.
        if (source.pump.owner_before(entry->pump) || entry->pump.owner_before(source.pump)) {
            source.pump = entry->pump;
            give(overlay, source.list.seeds());
        }
        if (!source.is_running && source.list.is_due(loop_.now(), need_of_seeds(entry)))
            start(overlay, source);
    }
}

const HostedOverlay* SeedCommands::running(const std::string& overlay) const {
    const auto entry = overlays_.find_running(overlay);
    return entry && (*entry)->origin != OverlayOrigin::session ? *entry : nullptr;
}

void SeedCommands::start(const std::string& overlay, Source& source) {
    // The run ends with `source`, and then does not call this.
    const auto take = [this, overlay, &source](const Outcome<runtime::ProgramResult>& result) {
        source.is_running = false;
        source.list.take(loop_.now(), need_of_seeds(running(overlay)), seeds_of_run(result));
        give(overlay, source.list.seeds());
    };
    source.is_running = true;
    source.run = runtime::run_command(loop_,
                                      {.arguments = source.arguments,
                                       .standard_error = runtime::OutputTarget::second_pipe(),
                                       .folder = folder_,
                                       .is_guarded = true},
                                      kRunMax, kSeedsOutputBytesMax + 1, take);
}

void SeedCommands::give(const std::string& overlay, const std::vector<std::string>& seeds) const {
    if (const HostedOverlay* const entry = running(overlay))
        entry->post([seeds](OverlayPump& pump) { pump.replace_listed_seeds(seeds); });
}

void SeedCommands::add_conditions(std::vector<control::Condition>& found) const {
    for (const auto& [overlay, source] : sources_) {
        const auto& failure = source.list.failure();
        if (!failure || running(overlay) == nullptr) continue;
        found.push_back(
            {control::ConditionKind::seeds_command_failing,
             {overlay},
             fmt::format("seeds_command ({}) has failed{}: {}", printable(source.arguments.front()),
                         source.list.seeds().empty() ? "" : ", so its last seeds stay",
                         failure->message),
             failure->cure + "; the daemon keeps trying"});
    }
}

}  // namespace grapevine::daemon
