#include "daemon/host/definitions.hpp"

#include <algorithm>
#include <utility>

#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "daemon/settings/address_rule.hpp"
#include "daemon/settings/common_settings.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "daemon/settings/protocol_settings.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

const std::string kOverlaysBucket = "overlays";
const std::string kKeysBucket = "overlay-keys";
/// A bucket apart from the definitions.
const std::string kAdmissionBucket = "overlay-admission";

const std::string kRetiredBucket = "overlay-retired";

storage::Batch one(const std::string& bucket, const std::string& key, std::optional<Bytes> value) {
    return {{{bucket, key, std::move(value)}}, storage::Durability::flush};
}

Bytes to_bytes(std::string_view text) {
    const ByteView view = as_bytes(text);
    return {view.begin(), view.end()};
}

/// Another version may have stored a seed that this one refuses. The overlay must still start.
void drop_invalid_seeds(control::OverlaySpec& spec) {
    if (!spec.seeds) return;
    spec.seeds = seeds_in(*spec.seeds);
    std::erase_if(*spec.seeds, [&spec](const std::string& seed) {
        const auto checked = check_seed(seed);
        if (!checked) {
            runtime::log::warn("store",
                               "overlay '{}' ignores a stored seed: {}; replace it with: "
                               "grapevine overlay change {} --seed HOST:PORT",
                               spec.name, checked.error().message, spec.name);
        }
        return !checked;
    });
    if (spec.seeds->size() > kSeedsMax) spec.seeds->resize(kSeedsMax);
}

storage::Batch batch_defining(const control::OverlaySpec& spec) {
    control::OverlaySpec kept = spec;
    kept.protocol.reset();  // Only native ones are stored, always without this field.
    control::OverlaySpec added;
    added.name = spec.name;
    std::swap(added.admission, kept.admission);
    std::swap(added.ticket, kept.ticket);
    storage::Batch batch = one(kOverlaysBucket, spec.name, to_bytes(api::encode(kept)));
    batch.writes.push_back({kAdmissionBucket, spec.name, std::nullopt});
    if (added.admission || added.ticket) batch.writes.back().value = to_bytes(api::encode(added));
    return batch;
}

storage::Batch batch_withdrawing(const std::string& overlay) {
    storage::Batch batch = one(kOverlaysBucket, overlay, std::nullopt);
    batch.writes.push_back({kAdmissionBucket, overlay, std::nullopt});
    return batch;
}

}  // namespace

Outcome<std::vector<control::OverlaySpec>> Definitions::load(std::vector<std::string>& damaged) {
    std::vector<control::OverlaySpec> specs;
    const auto additions = GV_TRY(store_.list(kAdmissionBucket));
    for (const storage::Entry& entry : GV_TRY(store_.list(kOverlaysBucket))) {
        auto spec = api::decode_overlay_spec(as_text(entry.value), api::OverlayName::required);
        if (const auto more = std::ranges::find(additions, entry.key, &storage::Entry::key);
            spec && more != additions.end()) {
            const auto added =
                api::decode_overlay_spec(as_text(more->value), api::OverlayName::required);
            spec = added ? control::merged(*spec, *added) : added;
        }
        if (spec) drop_invalid_seeds(*spec);
        if (spec && check_overlay_spec(*spec).empty() && spec->keys) {
            specs.push_back(std::move(*spec));
        } else {
            damaged.push_back(entry.key);
        }
    }
    return specs;
}

Outcome<void> Definitions::save(const control::OverlaySpec& spec) {
    return store_.apply(batch_defining(spec));
}

void Definitions::restore(const std::string& overlay,
                          const std::optional<control::OverlaySpec>& former) {
    store_.write(former ? batch_defining(*former) : batch_withdrawing(overlay),
                 [overlay](const Outcome<void>& written) {
                     if (written) return;
                     runtime::log::warn(
                         "store", "overlay '{}': its former settings were not written again: {}",
                         overlay, describe(written.error()));
                 });
}

Outcome<void> Definitions::withdraw(const std::string& overlay) {
    return store_.apply(batch_withdrawing(overlay));
}

Outcome<void> Definitions::erase(const std::string& overlay) {
    storage::Batch batch = batch_withdrawing(overlay);
    batch.writes.push_back({kKeysBucket, overlay, std::nullopt});
    batch.writes.push_back({kRetiredBucket, overlay, std::nullopt});
    return store_.apply(batch);
}

Outcome<std::string> Definitions::own_key(const std::string& overlay) {
    for (const storage::Entry& entry : GV_TRY(store_.list(kKeysBucket))) {
        if (entry.key == overlay && parse_key(as_text(entry.value))) {
            return std::string(as_text(entry.value));
        }
    }
    std::string key = fresh_key();
    GV_TRY_VOID(store_.apply(one(kKeysBucket, overlay, to_bytes(key))));
    return key;
}

Outcome<bool> Definitions::has_ring(const std::string& overlay) {
    return has_rotated_ring(
        storage::load_overlay(GV_TRY(store_.list(storage::bucket_of(overlay)))));
}

Outcome<bool> Definitions::has_own_key(const std::string& overlay) {
    return std::ranges::count(GV_TRY(store_.list(kKeysBucket)), overlay, &storage::Entry::key) > 0;
}

Outcome<bool> Definitions::has_keys(const std::string& overlay) {
    std::vector<std::string> damaged;
    const auto stored = GV_TRY(load(damaged));
    if (std::ranges::count(stored, overlay, &control::OverlaySpec::name) > 0) return true;
    return has_ring(overlay);
}

Outcome<std::set<std::string>> Definitions::retired() {
    std::set<std::string> names;
    for (const storage::Entry& entry : GV_TRY(store_.list(kRetiredBucket))) names.insert(entry.key);
    return names;
}

Outcome<void> Definitions::set_retired(const std::string& overlay, bool is_retired) {
    return store_.apply(
        one(kRetiredBucket, overlay, is_retired ? std::optional(Bytes{1}) : std::nullopt));
}

bool has_rotated_ring(const storage::OverlayImage& image) {
    return std::ranges::any_of(image.notices, [](const wire::Notice& notice) {
        return protocol::is_kind(notice, wire::NoticeKind::rotation) && notice.name.empty() &&
               overlay::decode_ring_plan(notice.body).has_value();
    });
}

std::string overlay_json(const control::OverlaySpec& spec) {
    return api::encode(spec);
}

control::OverlaySpec completed(control::OverlaySpec spec, const std::string& host_name) {
    set_defaults(spec, host_name);
    expand_open_key(spec);
    return spec;
}

overlay::Settings settings_of(const control::OverlaySpec& spec) {
    const auto each = [](const auto& texts, auto read) {
        if (!texts) return;
        for (const std::string& text : *texts) read(text);
    };
    overlay::Settings settings;
    settings.name = spec.name;
    settings.cipher = crypto::parse_cipher(*spec.cipher).value();
    each(spec.keys, [&](const std::string& text) {
        const KeyText key = parse_key(text).value();
        settings.keys.push_back({KeyId(key.id), crypto::Secret<32>(key.secret)});
    });
    each(spec.operators, [&](const std::string& text) {
        settings.operators.push_back(parse_operator(text).value());
    });
    settings.is_admission_required = spec.admission == "required";
    if (spec.ticket) settings.ticket = admission::parse_ticket(*spec.ticket).value();
    settings.protocol = protocol_of(spec);
    settings.common = describe_common_settings(spec);
    settings.member_name = *spec.member_name;
    for (const auto& [key, value] : *spec.labels) settings.labels.push_back({key, value});
    std::ranges::sort(settings.labels);
    settings.seeds = *spec.seeds;
    settings.subscriber_topics = spec.subscriber_topics.value_or(std::vector<std::string>{});
    return settings;
}

std::uint16_t client_port_of(const control::OverlaySpec& spec) {
    constexpr std::uint32_t kDistance = 1000;
    if (spec.client_port) return static_cast<std::uint16_t>(*spec.client_port);
    const std::uint32_t port = AddressRule::parse(*spec.bind, kDefaultOverlayPort)->port;
    return port == 0 || port + kDistance > 65'535 ? 0
                                                  : static_cast<std::uint16_t>(port + kDistance);
}

overlay::Start start_of(storage::OverlayImage image, storage::StateImage state) {
    overlay::Start start;
    start.image = std::move(image);
    start.state = std::move(state);
    runtime::os_random(start.fresh_identity);
    start.boot = Boot(runtime::os_random_seed());
    runtime::os_random(start.cookie_secret);
    runtime::os_random(start.boot_key);
    start.seed = runtime::os_random_seed();
    start.started = WallTime{runtime::wall_microseconds() / 1000};
    return start;
}

std::string fresh_key() {
    KeyText key;
    key.id = 1;
    runtime::os_random(key.secret);
    return format_key(key);
}

}  // namespace grapevine::daemon
