#include "daemon/host/default_overlay.hpp"

#include <fmt/core.h>

#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

constexpr const char* kChoiceBucket = "default-overlay";
constexpr const char* kChoiceKey = "name";
constexpr const char* kFilesKey = "files";
constexpr std::string_view kAddedPrefix = "added/";

void log_choice_failure(const Refusal& refusal) {
    runtime::log::error(
        "store", "the default overlay for DNS, Consul's API and service files is not kept: {}",
        describe(refusal));
}

storage::Batch batch_of_choice(const FirstOverlay& first) {
    storage::Batch batch;
    const auto put = [&](std::string key) {
        batch.writes.push_back(
            {kChoiceBucket, std::move(key), Bytes(first.name.begin(), first.name.end())});
    };
    batch.writes.push_back({kChoiceBucket, "", std::nullopt});
    put(kChoiceKey);
    if (first.has_files) put(kFilesKey);
    for (const std::string& name : first.added) put(std::string(kAddedPrefix) + name);
    return batch;
}

}  // namespace

Outcome<FirstOverlay> FirstOverlay::load(StoreGate& store) {
    FirstOverlay first;
    for (const storage::Entry& row : GV_TRY(store.list(kChoiceBucket))) {
        if (row.key == kChoiceKey) first.name = as_text(row.value);
        if (row.key == kFilesKey) first.has_files = true;
        if (row.key.starts_with(kAddedPrefix))
            first.added.insert(row.key.substr(kAddedPrefix.size()));
    }
    return first;
}

FirstOverlay FirstOverlay::with(const std::set<std::string>& overlays) const {
    if (overlays.size() == 1 && !added.contains(*overlays.begin()))
        return {.name = *overlays.begin(), .added = {}, .has_files = true};
    if (name.empty()) return {};
    FirstOverlay next{.name = name, .added = overlays, .has_files = has_files};
    next.added.erase(name);
    return next;
}

std::optional<std::string> FirstOverlay::of_files() const {
    if (!has_files) return std::nullopt;
    return name;
}

DefaultOverlay::DefaultOverlay(StoreGate& store, const OverlayTable& overlays)
    : store_(store), overlays_(overlays) {
    if (auto stored = FirstOverlay::load(store)) {
        first_ = *std::move(stored);
    } else {
        log_choice_failure(stored.error());
    }
}

void DefaultOverlay::follow(const std::set<std::string>& overlays) {
    FirstOverlay next = first_.with(overlays);
    if (next == first_) return;
    first_ = std::move(next);
    // The definition of a second overlay is flushed, and this write with it.
    store_.write(batch_of_choice(first_), [](const Outcome<void>& written) {
        if (!written) log_choice_failure(written.error());
    });
}

Outcome<std::string> DefaultOverlay::name(std::string_view table) const {
    if (overlays_.contains(first_.name)) return first_.name;
    if (overlays_.size() == 1 && !first_.added.contains(overlays_.begin()->first))
        return overlays_.begin()->first;
    if (overlays_.size() == 0) {
        return refuse(Refusal::Code::unavailable, "no overlay is running",
                      "wait until the daemon has started, or join an overlay");
    }
    if (!first_.name.empty()) {
        return refuse(
            Refusal::Code::unavailable,
            fmt::format("this daemon no longer has its first overlay, '{}'", first_.name),
            fmt::format("join it again, or name another in {}.overlay and restart the daemon",
                        table));
    }
    return refuse(Refusal::Code::unavailable, "this daemon has several overlays",
                  fmt::format("name one in {}.overlay, and restart the daemon", table));
}

}  // namespace grapevine::daemon
