#include "daemon/pump/map/map_requests.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/text/encoding.hpp"
#include "control/consul/flags.hpp"
#include "crypto/hash.hpp"
#include "daemon/limits.hpp"
#include "daemon/pump/map/state_load.hpp"
#include "daemon/pump/views.hpp"
#include "overlay/services.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "service/publication.hpp"

namespace grapevine::daemon {
namespace {

constexpr std::size_t kListBytesMax = std::size_t{1024} * 1024;
/// What one step reads, to stay below a millisecond.
constexpr std::size_t kReadStepKeys = 128;
constexpr std::size_t kReadStepBytes = std::size_t{32} * 1024;
constexpr std::size_t kStepCells = protocol::SharedMap::kStepCells;
/// A large set changes in many steps, and each report lists up to kStateElementsMax elements. So
/// its changes within this time are reported as one.
constexpr Duration kLargeSetPause = std::chrono::milliseconds(20);

/// Removes up to `count_max` elements from the end, and returns them.
std::vector<std::string> take_last(std::vector<std::string>& elements, std::size_t count_max) {
    std::vector<std::string> taken;
    for (; !elements.empty() && taken.size() < count_max; elements.pop_back()) {
        taken.push_back(std::move(elements.back()));
    }
    return taken;
}

control::StateEntryView view_of(protocol::StateEntry entry) {
    control::StateEntryView view;
    view.key = std::move(entry.key);
    view.type = entry.kind == protocol::CellKind::value     ? control::StateType::value
                : entry.kind == protocol::CellKind::counter ? control::StateType::counter
                                                            : control::StateType::set;
    view.version = entry.version;
    view.value = std::move(entry.value);
    view.writer = entry.writer;
    view.count = entry.count;
    view.elements = std::move(entry.elements);
    view.element_count = entry.element_count;
    view.expires_at_ms = static_cast<std::int64_t>(entry.expires_ms);
    return view;
}

/// About the bytes that it takes to read it.
std::size_t size_of(const protocol::StateEntry& entry) {
    return entry.value.size() + entry.elements.size() * sizeof(std::string);
}

Refusal no_such_key() {
    return {Refusal::Code::not_found, "no such key in the key-value store",
            "list them with: grapevine state list", "key"};
}

/// What hosts publish of their services is shown by commands of its own, and only there. Returns
/// the prefix that hides a key in a list of `listed_prefix`, or nothing.
std::string_view hiding_prefix(std::string_view key, std::string_view listed_prefix) {
    for (const std::string_view each :
         {service::kPrefix, control::kReceiptPrefix, protocol::GroupDefinitions::kPrefix}) {
        if (key.starts_with(each) && !listed_prefix.starts_with(each)) return each;
    }
    return {};
}

/// The key after which a list goes on, to leave out the rest of the folder of this entry.
std::string end_of_folder(const protocol::StateEntry& entry, const control::ListState& list) {
    constexpr std::string_view kOwnPrefix = ".grapevine/";
    const std::size_t end = entry.key.find(list.separator, list.prefix.size());
    if (end == std::string::npos || entry.kind != protocol::CellKind::value) return {};
    const std::string folder = entry.key.substr(0, end + list.separator.size());
    const bool is_like_the_others =
        folder.starts_with(kOwnPrefix) == entry.key.starts_with(kOwnPrefix);
    return is_like_the_others ? folder + '\xff' : "";
}

std::string receipt_key_of(const control::CountState& wanted) {
    const std::string both =
        fmt::format("{} {}{}", wanted.key.size(), wanted.key, wanted.request_id);
    const crypto::Digest hash = crypto::sha256(as_bytes(both));
    return std::string(control::kReceiptPrefix) + to_base64url(std::span(hash).first(18));
}

}  // namespace

void MapRequests::when_written(control::LongTasks::Done done) {
    if (rest_of_change_)
        return write_in_steps(std::exchange(rest_of_change_, nullptr), std::move(done));
    // A reply of `Writes` can be copied, because the lab's standard library has no other kind.
    pump_.writes.when_written(
        [shared = std::make_shared<control::LongTasks::Done>(std::move(done))](
            Outcome<void> written) { (*shared)(std::move(written)); });
}

Outcome<control::StateEntryView> MapRequests::state(const std::string& key,
                                                    const std::string& elements_after) {
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    const auto& node = overlay_.node();
    auto entry = node.state().find(node.moment(now), key, kStateElementsMax, elements_after);
    if (!entry) return std::unexpected(no_such_key());
    return view_of(*std::move(entry));
}

template <typename Write>
std::invoke_result_t<Write, Instant> MapRequests::write_state(Write write) {
    GV_TRY_VOID(check_store());
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    auto written = write(now);
    // If the disk write fails, the outcome is unknown: other members may have the change already.
    pump_.drain_change();
    return written;
}

Outcome<control::StateEntryView> MapRequests::put_state(const control::PutState& wanted) {
    GV_TRY_VOID(overlay_.gates().check_may_change(wanted.key));
    // In one input, so that the value and its flags leave together.
    const auto put = [&](const auto& map, protocol::Moment moment) -> Outcome<void> {
        const Stamp version = GV_TRY(
            map->put(moment, wanted.key, wanted.value, {wanted.lifetime_ms, wanted.expected}));
        if (wanted.flags == 0) return {};
        GV_TRY_VOID(map->put(moment, control::flags_key_of(wanted.key),
                             control::flags_value_of(version, wanted.flags), {}));
        return {};
    };
    GV_TRY_VOID(write_state([&](Instant now) {
        return put(overlay_.node(now)->state(now), overlay_.node().moment(now));
    }));
    return state(wanted.key, {});
}

void MapRequests::write_in_steps(WriteStep step, control::LongTasks::Done done) {
    struct Open {
        std::size_t count = 1;  ///< The task, and each step that is not on the disk.
        Outcome<void> outcome;
        control::LongTasks::Done done;
    };
    const auto open = std::make_shared<Open>();
    open->done = std::move(done);
    const auto end_one = [open](Outcome<void> outcome) {
        if (open->outcome) open->outcome = std::move(outcome);
        if (--open->count == 0) open->done(open->outcome);
    };
    pump_.long_tasks.run(
        [this, open, end_one, step = std::move(step)]() mutable {
            auto progress = write_state(std::ref(step));
            ++open->count;
            pump_.writes.when_written(end_one);
            return progress;
        },
        end_one);
}

void MapRequests::load_state(control::LoadState wanted, control::Reply<void> reply) {
    for (const control::StateEntryView& entry : wanted.entries) {
        if (const auto permitted = overlay_.gates().check_may_change(entry.key); !permitted)
            return reply(permitted);
    }
    auto flags = std::exchange(wanted.flags, {});
    if (wanted.is_dry_run) flags.clear();
    write_in_steps(
        [this, flags = std::move(flags),
         load = StateLoad(std::move(wanted))](Instant now) mutable -> Outcome<Progress> {
            const protocol::Moment moment = overlay_.node().moment(now);
            GV_TRY_VOID(load.check_some(overlay_.node().state(), moment));
            if (load.is_checked() && !load.is_done()) {
                std::size_t loaded = 0;
                const auto written =
                    overlay_.node(now)->state(now)->load(moment, load.next_writes(), loaded);
                if (!written) return std::unexpected(load.explain(written.error(), loaded));
            }
            if (!load.is_done()) return Progress::more;
            // Afterwards, because flags name the version of their value.
            for (std::size_t count = 0; count < kStepCells && !flags.empty(); ++count) {
                const auto& [key, number] = flags.back();
                if (const auto held = overlay_.node().state().find(moment, key, 0)) {
                    GV_TRY_VOID(overlay_.node(now)->state(now)->put(
                        moment, control::flags_key_of(key),
                        control::flags_value_of(held->version, number), {}));
                }
                flags.pop_back();
            }
            return flags.empty() ? Progress::done : Progress::more;
        },
        std::move(reply));
}

Outcome<void> MapRequests::erase_state(const std::string& key, std::optional<Stamp> expected) {
    GV_TRY_VOID(overlay_.gates().check_may_change(key));
    const auto held =
        overlay_.node().state().find(overlay_.node().moment(pump_.loop.now()), key, 0);
    const bool is_large = held && held->element_count > kStepCells;
    if (is_large && expected.value_or(held->version) == held->version && !rest_of_change_) {
        rest_of_change_ = [this, key, up_to = held->version,
                           start = std::string()](Instant now) mutable -> Outcome<Progress> {
            const auto next = GV_TRY(overlay_.node(now)->state(now)->shrink_set(
                overlay_.node().moment(now), key, up_to, start));
            start = next.value_or("");
            return next ? Progress::more : Progress::done;
        };
        return {};
    }
    return write_state([&](Instant now) -> Outcome<void> {
        const protocol::Moment moment = overlay_.node().moment(now);
        GV_TRY_VOID(overlay_.node(now)->state(now)->erase(moment, key, expected));
        if (const std::string flags = control::flags_key_of(key);
            overlay_.node().state().find(moment, flags, 0))
            GV_TRY_VOID(overlay_.node(now)->state(now)->erase(moment, flags, std::nullopt));
        return {};
    });
}

Outcome<control::StateEntryView> MapRequests::count_state(const control::CountState& wanted) {
    GV_TRY_VOID(overlay_.gates().check_may_change(wanted.key));
    const std::string receipt = wanted.request_id.empty() ? "" : receipt_key_of(wanted);
    const std::string change = std::to_string(wanted.change);
    const auto earlier = receipt.empty() ? std::unexpected(no_such_key()) : state(receipt, {});
    if (earlier && earlier->value != change) {
        return refuse(Refusal::Code::conflict,
                      fmt::format("a request with this id has added {}", earlier->value),
                      "give each change an id of its own", "request_id");
    }
    // In one input, so that both are in one transaction. A repetition writes the receipt again, so
    // its answer waits for the disk too.
    const auto count = [&](const auto& map, protocol::Moment moment) -> Outcome<void> {
        if (!receipt.empty()) GV_TRY(map->put(moment, receipt, change, {kReceiptLifetimeMs}));
        if (earlier) return {};
        const auto counted = map->count(moment, wanted.key, wanted.change);
        if (counted) return {};
        if (!receipt.empty()) GV_TRY(map->erase(moment, receipt, std::nullopt));
        return std::unexpected(counted.error());
    };
    GV_TRY_VOID(write_state([&](Instant now) {
        return count(overlay_.node(now)->state(now), overlay_.node().moment(now));
    }));
    return state(wanted.key, {});
}

void MapRequests::await_disk(control::Reply<void> reply) {
    if (const auto usable = check_store(); !usable) return reply(usable);
    pump_.writes.await_disk(std::move(reply));
}

void MapRequests::change_state_set(control::ChangeStateSet wanted,
                                   control::Reply<control::StateEntryView> reply) {
    if (const auto permitted = overlay_.gates().check_may_change(wanted.key); !permitted)
        return reply(std::unexpected(permitted.error()));
    // All elements are checked before the first step.
    for (auto* elements : {&wanted.added, &wanted.removed}) {
        const auto checked = protocol::check_elements(*elements);
        if (!checked) return reply(std::unexpected(checked.error()));
    }
    const auto entry = std::make_shared<protocol::StateEntry>();
    write_in_steps(
        [this, entry, rest = std::move(wanted)](Instant now) mutable -> Outcome<Progress> {
            const auto removed = take_last(rest.removed, kStepCells);
            const auto added = take_last(rest.added, kStepCells - removed.size());
            *entry = GV_TRY(overlay_.node(now)->state(now)->change_set(overlay_.node().moment(now),
                                                                       rest.key, added, removed));
            return rest.added.empty() && rest.removed.empty() ? Progress::done : Progress::more;
        },
        [entry, reply = std::move(reply)](const Outcome<void>& written) {
            if (!written) return reply(std::unexpected(written.error()));
            reply(view_of(std::move(*entry)));
        });
}

Outcome<void> MapRequests::write_services(const service::EntryWrites& entries) {
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    auto written = overlay::write_services(overlay_, now, entries);
    pump_.drain();
    // After the datagrams, but without a pause: after a crash, our own lists begin with these.
    pump_.writes.write_map();
    return written;
}

/// While writes to the disk fail, the map is read-only.
Outcome<void> MapRequests::check_store() {
    if (!pump_.writes.failure()) return {};
    // It may have room again: try a write that changes nothing.
    const auto meta = overlay_.node().state().meta();
    pump_.writes.write({{storage::save_state_meta(overlay_.settings().name, meta.salt, meta.floor)},
                        storage::Durability::lazy});
    return std::unexpected(*pump_.writes.failure());
}

control::LongTasks::Step MapRequests::map_reader(
    control::ListState wanted, std::function<bool(control::StateEntryView)> take) {
    // A short list needs its keys, and one more to know whether it is complete.
    const std::size_t first_keys = std::min(wanted.limit + 1, kReadStepKeys);
    return [this, rest = std::move(wanted), take = std::move(take), keys = first_keys]() mutable {
        const Instant now = pump_.loop.now();
        pump_.sync_wall_clock(now);
        const std::size_t step_keys = std::exchange(keys, kReadStepKeys);
        // Each key can be the first of a large folder.
        const std::size_t page_keys = rest.separator.empty() ? step_keys : 1;
        std::size_t bytes = 0;
        for (std::size_t read = 0; read < step_keys && bytes < kReadStepBytes; read += page_keys) {
            auto page = overlay_.node().state().list(overlay_.node().moment(now), rest.prefix,
                                                     rest.after, page_keys, kReadStepBytes);
            rest.after = std::move(page.next);
            for (protocol::StateEntry& entry : page.entries) {
                bytes += size_of(entry);
                if (!hiding_prefix(entry.key, rest.prefix).empty()) continue;
                if (!rest.separator.empty() && !rest.after.empty())
                    rest.after = std::max(rest.after, end_of_folder(entry, rest));
                if (!take(view_of(std::move(entry)))) return Progress::done;
            }
            if (rest.after.empty()) return Progress::done;
            // Skip the other hidden keys: they continue with a letter, a digit, '-' or '_'.
            if (const auto prefix = hiding_prefix(rest.after, rest.prefix); !prefix.empty())
                rest.after = std::max(rest.after, std::string(prefix) + '~');
        }
        return Progress::more;
    };
}

control::LongTasks::Step MapRequests::keys_reader(
    std::vector<std::string> keys, std::function<bool(control::StateEntryView)> take) {
    return [this, keys = std::move(keys), take = std::move(take), next = std::size_t{0}]() mutable {
        const Instant now = pump_.loop.now();
        pump_.sync_wall_clock(now);
        const auto& node = overlay_.node();
        for (std::size_t read = 0, bytes = 0; next < keys.size(); ++next, ++read) {
            if (read == kReadStepKeys || bytes >= kReadStepBytes) return Progress::more;
            if (!hiding_prefix(keys[next], {}).empty()) continue;
            auto entry = node.state().find(node.moment(now), keys[next]);
            if (!entry) continue;
            bytes += size_of(*entry);
            if (!take(view_of(*std::move(entry)))) break;
        }
        return Progress::done;
    };
}

void MapRequests::list_state(const control::ListState& wanted,
                             control::Reply<control::StatePage> reply) {
    assert(wanted.limit > 0);
    const auto page = std::make_shared<control::StatePage>();
    auto take = [page, limit = wanted.limit,
                 bytes = std::size_t{0}](control::StateEntryView entry) mutable {
        if (page->entries.size() == limit || bytes >= kListBytesMax) {
            page->next = page->entries.back().key;
            return false;
        }
        bytes += entry.key.size() + entry.value.size();
        for (const std::string& element : entry.elements)
            bytes += sizeof(std::string) + element.size();
        page->entries.push_back(std::move(entry));
        return true;
    };
    pump_.long_tasks.run(map_reader(wanted, std::move(take)),
                         [page, reply = std::move(reply)](const Outcome<void>& read) {
                             if (!read) return reply(std::unexpected(read.error()));
                             reply(std::move(*page));
                         });
}

void MapRequests::note_reload(const overlay::Overlay::StateReloaded& reloaded) {
    using Reason = overlay::Overlay::StateReloaded::Reason;
    const std::string& name = overlay_.settings().name;
    recorder_.observe_all();
    switch (reloaded.reason) {
        case Reason::copied:
            runtime::log::info("state", "{}: took {} of the key-value store", name,
                               overlay_.node().state().copy_start() == wire::kStateBegin
                                   ? "a full copy"
                                   : "a copy of the newest part");
            return pump_.note(control::LogItem::StateReload{"copied", 0});
        case Reason::wiped:
            runtime::log::warn("state", "{}: {} cells of the key-value store were wiped", name,
                               reloaded.dropped);
            return pump_.note(control::LogItem::StateReload{"wiped", reloaded.dropped});
    }
}

runtime::PskListener* MapRequests::open_copies(const Endpoint& bound) {
    StateCopies::Hooks hooks;
    hooks.page = [this](const wire::StatePosition& start, std::size_t bytes_max) {
        return overlay_.node().state().copy_page(start, bytes_max);
    };
    hooks.take = [this](ByteView page) {
        const Instant now = pump_.loop.now();
        pump_.sync_wall_clock(now);
        const bool is_right =
            overlay_.node(now)->state(now)->take_copy(overlay_.node().moment(now), page);
        pump_.drain();
        return is_right;
    };
    hooks.ended = [this](bool is_whole) {
        const Instant now = pump_.loop.now();
        pump_.sync_wall_clock(now);
        overlay_.node(now)->state(now)->copy_ended(overlay_.node().moment(now), is_whole);
        pump_.drain();
    };
    hooks.find_key = [this](KeyId id, std::string_view holder) {
        const auto key = overlay_.key_to_serve(pump_.loop.now(), id, holder);
        return key ? std::optional(key->secret.bytes()) : std::nullopt;
    };
    return copies_.emplace(pump_.loop, overlay_.settings().name, bound, std::move(hooks))
        .listener();
}

void MapRequests::note_state(const overlay::Overlay::StateChanged& changed) {
    for (const std::string& key : changed.returned) {
        runtime::log::warn("state", "{}: the old key '{}' has arrived, and may have been deleted",
                           overlay_.settings().name, key);
    }
    for (const std::string& key : changed.keys) {
        const auto* const set = overlay_.node().state().cells().set_at(key);
        if (set == nullptr || set->element_count <= kStepCells) {
            note_entry(key);
            continue;
        }
        changed_sets_.insert(key);
        if (!changed_sets_timer_.is_armed())
            changed_sets_timer_.arm(pump_.loop.now() + kLargeSetPause);
    }
}

void MapRequests::note_entry(const std::string& key) {
    changed_sets_.erase(key);
    if (key.starts_with(control::kReceiptPrefix)) return;
    if (key.starts_with(service::kPrefix))
        return pump_.note(overlay::service_news(overlay_, pump_.loop.now(), key));
    recorder_.observe(key);
    const auto& node = overlay_.node();
    control::LogItem::State item{key, std::nullopt};
    if (auto entry = node.state().find(node.moment(pump_.loop.now()), key))
        item.entry = view_of(*std::move(entry));
    pump_.note(std::move(item));
}

/// One in each turn, in the order of keys.
void MapRequests::note_large_set() {
    const auto next = changed_sets_.upper_bound(noted_set_);
    if (next == changed_sets_.end()) {
        noted_set_.clear();
        if (!changed_sets_.empty()) changed_sets_timer_.arm(pump_.loop.now() + kLargeSetPause);
        return;
    }
    noted_set_ = *next;
    note_entry(noted_set_);
    changed_sets_timer_.arm(pump_.loop.now());
    pump_.drain();
}

void MapRequests::fetch_copy(const overlay::Overlay::CopyWanted& wanted) {
    assert(copies_ && "an overlay asks for a copy only after it has begun");
    copies_->fetch(wanted.addresses, overlay_.node().state().copy_start(),
                   [this, from = wanted.from]() -> std::optional<runtime::PskKey> {
                       const auto shown = overlay_.key_to_fetch(pump_.loop.now(), from);
                       if (!shown) return std::nullopt;
                       return runtime::PskKey{shown->key.id, shown->key.secret.bytes(),
                                              shown->holder};
                   });
}

void MapRequests::interrupt_copies() {
    if (copies_) copies_->interrupt();
}

}  // namespace grapevine::daemon
