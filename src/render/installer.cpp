#include "render/installer.hpp"

#include <cassert>
#include <fmt/core.h>

#include "base/bytes.hpp"
#include "render/formats/block.hpp"
#include "render/mutant.hpp"
#include "render/program.hpp"

namespace grapevine::render {
namespace {

constexpr std::string_view kFileWord = "{file}";

bool names_the_file(const Texts& check) {
    return std::ranges::any_of(check, [](const auto& word) { return word.contains(kFileWord); });
}

Texts with_file(Texts check, const std::string& path) {
    for (std::string& word : check) {
        for (std::size_t at = word.find(kFileWord); at != std::string::npos;
             at = word.find(kFileWord, at + path.size())) {
            word.replace(at, kFileWord.size(), path);
        }
    }
    return check;
}

json::object journal_entry(const Replacement& replacement) {
    const Target& target = replacement.spec->target;
    json::object entry{
        {"path", target.path}, {"block", target.block}, {"in_place", target.is_in_place}};
    if (const auto& old = replacement.before) {
        entry["content_base64"] = to_base64(as_bytes(old->content));
        entry["mode"] = old->mode;
        entry["user"] = old->user_id.value_or(0);
        entry["group"] = old->group_id.value_or(0);
    }
    return entry;
}

}  // namespace

Outcome<void> Installer::keep_journal(json::value journal) {
    if (journal == journal_) return {};
    if (!GV_NAIVE(skip_journal)) {
        GV_TRY_VOID(context_.system.save(std::string(kJournalPrefix) + spec_.name, journal));
    }
    journal_ = std::move(journal);
    return {};
}

Outcome<void> Installer::move_into_place(const Target& target, const std::string& staged,
                                         const File& file) {
    System& system = context_.system;
    const bool is_in_place = target.is_in_place || system.is_mount_point(target.path);
    if (!is_in_place || GV_NAIVE(always_rename)) return system.rename(staged, target.path);
    system.inform(fmt::format("{} is written in place, because {}", target.path,
                              target.is_in_place ? "in_place is set" : "it is a mount point"));
    GV_TRY_VOID(system.overwrite(target.path, file));
    return system.remove(staged);
}

Outcome<void> Installer::restore_file(const json::value& entry) {
    System& system = context_.system;
    const Target target{string_at(entry, "path"), string_at(entry, "block"),
                        value_at(entry, "in_place") == true};
    if (value_at(entry, "mode").is_null()) return system.remove(target.path);
    const auto number = [&](auto key) { return static_cast<std::uint32_t>(number_at(entry, key)); };
    File old{bytes_at(entry, "content"), number("mode"), number("user"), number("group")};
    const std::optional<File> present = GV_TRY(system.read(target.path));
    if (present && !target.block.empty()) {
        // Others may have changed their lines meanwhile. If a marker is torn, all of it returns.
        old.content =
            with_block_of(present->content, target.block, old.content).value_or(old.content);
    }
    if (present == old) return {};
    const std::string staged = GV_TRY(system.stage(target.path, old));
    GV_TRY_VOID(move_into_place(target, staged, old));
    system.inform(fmt::format("{}: restored {}", spec_.name, target.path));
    return {};
}

Outcome<void> Installer::restore() {
    if (journal_.is_null()) return {};
    Outcome<void> all;
    for (const json::value& entry : items_at(journal_, "files")) {
        if (auto one = restore_file(entry); !one) all = std::move(one);
    }
    return all ? keep_journal(json::object()) : all;
}

void Installer::begin(std::vector<Replacement> replacements) {
    assert(!is_busy() && items_at(journal_, "files").empty());
    replacements_ = std::move(replacements);
    was_reload_owed_ = owes_reload();
    failure_.reset();
    stage_ = Stage::begun;
}

Outcome<void> Installer::stage_files() {
    stage_ = Stage::staged;
    for (const Replacement& each : replacements_) {
        const std::string& path = each.spec->target.path;
        staged_.push_back(GV_TRY(context_.system.stage(path, each.after)));
        if (!names_the_file(each.spec->check)) continue;
        commands_.push_back(
            with_file(each.spec->check, GV_NAIVE(check_the_old_file) ? path : staged_.back()));
    }
    return {};
}

/// Then nothing can be left half done, and the three syncs of a journal are saved.
bool Installer::is_one_rename() const {
    const TemplateSpec& only = spec_.templates.front();
    return spec_.templates.size() == 1 && only.check.empty() && spec_.reload.arguments.empty() &&
           context_.options.program == nullptr && !only.target.is_in_place &&
           !context_.system.is_mount_point(only.target.path);
}

Outcome<void> Installer::swap_files() {
    if (!is_one_rename()) {
        json::array files;
        for (const Replacement& each : replacements_) files.push_back(journal_entry(each));
        GV_TRY_VOID(keep_journal(json::object{{"files", std::move(files)}}));
    }
    stage_ = Stage::swapped;
    for (std::size_t index = 0; index < replacements_.size(); ++index) {
        const Replacement& each = replacements_[index];
        GV_TRY_VOID(move_into_place(each.spec->target, staged_[index], each.after));
        if (GV_NAIVE(reload_for_each_file)) commands_.push_back(spec_.reload.arguments);
    }
    staged_.clear();
    for (const TemplateSpec& each : spec_.templates) {
        if (each.check.empty() || names_the_file(each.check)) continue;
        commands_.remove(each.check);
        commands_.push_back(each.check);
    }
    return {};
}

void Installer::begin_reload() {
    stage_ = Stage::reloading;
    if (!spec_.reload.arguments.empty()) commands_.push_back(spec_.reload.arguments);
}

Outcome<void> Installer::next_stage() {
    if (stage_ == Stage::begun) return stage_files();
    if (stage_ == Stage::staged) return swap_files();
    if (stage_ == Stage::swapped) {
        begin_reload();
    } else if (stage_ == Stage::reloading) {
        stage_ = Stage::notifying;
        if (context_.options.program) context_.options.program->notify(spec_.program);
    } else {
        GV_TRY_VOID(keep_journal({}));
        stage_ = Stage::idle;
    }
    return {};
}

void Installer::fail(const Refusal& why) {
    const Stage failed = std::exchange(stage_, Stage::idle);
    commands_.clear();
    if (failure_) {
        failure_->message += "; it fails with the old files too";
        return;
    }
    failure_ = why;
    const auto succeeds = [&](const Outcome<void>& step) {
        if (!step) failure_->message += fmt::format("; then: {}", step.error().message);
        return step.has_value();
    };
    for (const auto& path : std::exchange(staged_, {})) succeeds(context_.system.remove(path));
    if (failed == Stage::staged || GV_NAIVE(skip_rollback) || !succeeds(restore())) return;
    if (failed == Stage::swapped) {
        if (!was_reload_owed_) succeeds(keep_journal({}));
    } else if (!replacements_.empty()) {
        begin_reload();
    }
}

std::optional<Outcome<void>> Installer::advance() {
    const Program* const program = spec_.program == "restart" ? context_.options.program : nullptr;
    while (is_busy()) {
        Outcome<void> step;
        if (job_) {
            const auto result = job_->result();
            if (!result) return std::nullopt;
            job_.reset();
            if (!*result) step = std::unexpected(result->error());
        } else if (!commands_.empty()) {
            Command command = spec_.reload;
            command.arguments = std::move(commands_.front());
            commands_.pop_front();
            if (GV_NAIVE(ignore_user)) command.user.clear();
            job_ = context_.system.run(command);
        } else if (stage_ == Stage::notifying && program != nullptr) {
            if (!program->restarted()) return std::nullopt;
            step = *program->restarted() ? next_stage() : *program->restarted();
        } else {
            step = next_stage();
        }
        if (!step) fail(step.error());
    }
    replacements_.clear();
    if (failure_) return std::unexpected(*failure_);
    return Outcome<void>();
}

}  // namespace grapevine::render
