#include "daemon/host/overlay_layers.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>

#include "base/limits.hpp"
#include "control/limits.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {
namespace {

using control::OverlaySpec;
using control::Setting;

/// Adds those with new keys, as far as the limits allow.
void add_weaker_labels(control::Labels& labels, const control::Labels& weaker) {
    for (const auto& label : weaker) {
        labels.push_back(label);
        if (!check_labels(labels)) labels.pop_back();
    }
    std::ranges::sort(labels);
}

void add_weaker_seeds(std::vector<std::string>& seeds, const std::vector<std::string>& weaker) {
    for (const std::string& seed : weaker) {
        if (seeds.size() < kSeedsMax && std::ranges::count(seeds, seed) == 0) seeds.push_back(seed);
    }
}

OverlaySpec added_to(const OverlaySpec& stored, const OverlaySpec& table) {
    OverlaySpec spec = control::merged(stored, table);
    spec.cipher = stored.cipher;
    std::vector<std::string> seeds = seeds_in(table.seeds.value_or(std::vector<std::string>()));
    add_weaker_seeds(seeds, stored.seeds.value_or(std::vector<std::string>()));
    spec.seeds = std::move(seeds);
    control::Labels labels = table.labels.value_or(control::Labels());
    add_weaker_labels(labels, stored.labels.value_or(control::Labels()));
    spec.labels = std::move(labels);
    return spec;
}

bool is_summed(const Setting& setting) {
    return setting.name == "overlay.seeds" || setting.name == "overlay.labels";
}

/// The entries of a list that `part` does not have.
control::SettingValue without(control::SettingValue whole,
                              const std::optional<control::SettingValue>& part) {
    const auto subtract = [&]<typename List>(List* list) {
        const List* const other = part ? std::get_if<List>(&*part) : nullptr;
        if (list == nullptr || other == nullptr) return;
        std::erase_if(*list,
                      [&](const auto& each) { return std::ranges::count(*other, each) > 0; });
    };
    subtract(std::get_if<std::vector<std::string>>(&whole));
    subtract(std::get_if<control::Labels>(&whole));
    return whole;
}

/// The command of a sample can contain a password.
bool is_secret(const Setting& setting) {
    constexpr std::array<std::string_view, 4> kSecrets = {"keys", "ticket", "client_key",
                                                          "samples"};
    return std::ranges::count(kSecrets, setting.last_name()) > 0;
}

}  // namespace

void OverlayLayers::configure(const Config& config, const std::string& overlay) {
    host_name = config.name;
    host_labels = config.labels;
    const auto listed = std::ranges::find(config.overlays, overlay, &OverlaySpec::name);
    table.reset();
    if (listed != config.overlays.end()) table = *listed;
    fallback_bind = table ? table->bind : std::nullopt;
    if (config.additions.contains(overlay)) table = config.additions.at(overlay);
}

bool OverlayLayers::uses_stored() const {
    return stored && !(table && (table->keys || is_gossiperl(*table)));
}

OverlaySpec& OverlayLayers::base() {
    std::optional<OverlaySpec>& layer = uses_stored() ? stored : table;
    return layer ? *layer : layer.emplace();
}

OverlaySpec OverlayLayers::spec() const {
    OverlaySpec spec = table.value_or(OverlaySpec());
    if (stored && uses_stored()) spec = table ? added_to(*stored, *table) : *stored;
    if (is_gossiperl(spec)) return completed(std::move(spec), host_name);
    if (!spec.keys) spec.keys = own_keys;
    if (!spec.bind) spec.bind = fallback_bind;
    control::Labels labels = spec.labels.value_or(control::Labels());
    add_weaker_labels(labels, host_labels);
    spec.labels = std::move(labels);
    return completed(with_common_settings(std::move(spec), decided), host_name);
}

std::vector<control::SettingView> OverlayLayers::sources() const {
    const OverlaySpec used = spec();
    if (is_gossiperl(used)) return {};
    OverlaySpec usual = completed({}, host_name);
    if (!stored && table && !table->bind) usual.bind = used.bind;
    std::vector<control::SettingView> views;
    for (const Setting& setting : control::overlay_settings()) {
        const std::string name(setting.last_name());
        const auto value = control::value_of(setting, used);
        const auto add = [&](const control::SettingValue& given, const char* source) {
            views.push_back({name, is_secret(setting) ? "" : value_text(setting, given), source});
        };
        const auto in_table = table ? control::value_of(setting, *table) : std::nullopt;
        const auto in_store =
            stored && uses_stored() ? control::value_of(setting, *stored) : std::nullopt;
        if (decided.contains(name)) {
            add(value.value_or(std::string(setting.default_words)), "overlay");
        } else if (!value || value == control::value_of(setting, usual)) {
            continue;
        } else if (is_summed(setting)) {
            if (in_store && in_store != control::value_of(setting, usual)) add(*in_store, "stored");
            const control::SettingValue rest = without(*value, in_store);
            if (rest != control::value_of(setting, usual)) add(rest, "configuration");
        } else {
            add(*value, in_table && (in_table == value || !in_store) ? "configuration" : "stored");
        }
    }
    return views;
}

Outcome<void> OverlayLayers::check() const {
    if (!stored || !table || !uses_stored() || !table->cipher || table->cipher == stored->cipher)
        return {};
    return refuse(Refusal::Code::conflict,
                  fmt::format("the overlay uses the cipher {}, and with another one no member "
                              "could read this host",
                              stored->cipher.value_or("")),
                  "remove 'cipher' from the configuration", "cipher");
}

Outcome<void> OverlayLayers::check_change(const OverlaySpec& change) const {
    for (const Setting& setting : control::overlay_settings()) {
        if (!control::value_of(setting, change) || is_summed(setting)) continue;
        const std::string name(setting.last_name());
        if (decided.contains(name)) {
            return refuse(Refusal::Code::conflict,
                          fmt::format("an operator has set {} for all members", name),
                          fmt::format("change it for all: grapevine config propose {}=VALUE", name),
                          setting.json_name());
        }
        if (table && control::value_of(setting, *table)) {
            return refuse(Refusal::Code::conflict,
                          fmt::format("the configuration of the daemon sets {}", name),
                          "change it there, and run: grapevine reload", setting.json_name());
        }
    }
    return {};
}

}  // namespace grapevine::daemon
