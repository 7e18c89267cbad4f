#include "daemon/settings/overlay_spec.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <ranges>
#include <set>

#include "admission/documents.hpp"
#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "base/text/encoding.hpp"
#include "client/topic_pattern.hpp"
#include "control/choice/policy.hpp"
#include "crypto/key_ring.hpp"
#include "daemon/limits.hpp"
#include "daemon/pump/group_sockets.hpp"
#include "daemon/settings/address_rule.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/gossiperl_settings.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/settings/sample_rules.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::daemon {

namespace {

/// A DNS name (253) with brackets to spare, a colon and a port.
constexpr std::size_t kSeedBytesMax = 262;

bool is_upper(char c) {
    return c >= 'A' && c <= 'Z';
}

enum class Case : std::uint8_t { lower, either };

Outcome<void> check_name(std::string_view name, std::size_t bytes_max, Case letters,
                         std::string_view what, std::string_view field) {
    const std::string cure =
        fmt::format("use 1 to {} of {}0-9, '.', '_' and '-', beginning with a letter or digit",
                    bytes_max, letters == Case::lower ? "a-z, " : "A-Z, a-z, ");
    if (name.empty())
        return refuse(Refusal::Code::invalid, fmt::format("{} is empty", what), cure, field);
    if (name.size() > bytes_max) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("{} has {} characters, more than {}", what, name.size(), bytes_max), cure,
            field);
    }
    for (std::size_t index = 0; index < name.size(); ++index) {
        const char c = name[index];
        const bool is_inner = index > 0 && (c == '.' || c == '_' || c == '-');
        if (is_inner || (is_alphanumeric(c) && (letters == Case::either || !is_upper(c)))) continue;
        return refuse(Refusal::Code::invalid,
                      fmt::format("{} '{}' has a character that names may not have, at position {}",
                                  what, printable(name), index + 1),
                      cure, field);
    }
    return {};
}

Outcome<void> check_advertised(const std::string& text) {
    const AddressRule rule = GV_TRY(AddressRule::parse(text, 0));
    if (rule.kind != AddressRule::Kind::address || !rule.subnet.address.is_unspecified()) return {};
    return refuse(
        Refusal::Code::invalid,
        fmt::format("'{}' is not an address that others can reach", printable(text)),
        "write an address of this host, such as 192.0.2.7:9471 or [2001:db8::7]:9471; port 0 "
        "means the port of bind",
        "advertise");
}

Outcome<void> check_keys(const std::vector<std::string>& keys) {
    if (keys.empty()) {
        return refuse(Refusal::Code::invalid, "there is no key",
                      "make one with: grapevine keys generate", "keys");
    }
    std::set<std::uint8_t> ids;
    for (const std::string& text : keys) {
        const std::uint8_t id = text == kOpenKey ? 0 : GV_TRY(parse_key(text)).id;
        if (ids.insert(id).second) continue;
        return refuse(Refusal::Code::invalid, fmt::format("two keys have the id {}", id),
                      "give every key its own id; the open key has the id 0", "keys");
    }
    return {};
}

/// The well-known key of an overlay's name.
std::string open_key_of(const std::string& overlay) {
    const crypto::OverlayKey key = crypto::open_key(overlay);
    return format_key({key.id.value(), key.secret.bytes()});
}

Outcome<void> check_label_name(const std::string& label) {
    if (label.empty()) return {};
    return check_labels({{label, ""}});
}

Outcome<void> check_summary_path(const std::string& path) {
    if (path.empty()) return {};
    std::size_t levels = 1;  // That of hosts.
    for (const auto part : std::views::split(path, '/')) {
        const std::string label(part.begin(), part.end());
        if (label.empty() || ++levels > kSummaryLevelsMax) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("'{}' is not a path of labels", printable(path)),
                          fmt::format("write up to {} labels from the top, such as \"region/dc\"",
                                      kSummaryLevelsMax - 1),
                          "summary_path");
        }
        GV_TRY_VOID(check_label_name(label));
    }
    return {};
}

/// Empty for the 43 characters of a secret. Never repeats one of them.
std::string fault_of_secret(std::string_view secret) {
    constexpr std::size_t kCharacters = 43;
    for (const char c : secret) {
        if (is_alphanumeric(c) || c == '-' || c == '_') continue;
        if (c == ',' || c == ':') return "is followed by another key; give each by itself";
        if (c == '+' || c == '/' || c == '=') return "is base64, but must be base64url without '='";
        return "has a character that is not base64url";
    }
    if (secret.size() != kCharacters) {
        return fmt::format("is too {}: it has {} characters, not {}",
                           secret.size() < kCharacters ? "short" : "long", secret.size(),
                           kCharacters);
    }
    return from_base64url(secret) ? "" : "is damaged: its last character was changed";
}

/// The seeds in `texts`, without "udp://". A text that has none stays, for the check.
std::vector<std::string> split_seeds(const std::vector<std::string>& texts) {
    constexpr std::string_view kSeparators = ",; \t\r\n";
    constexpr std::string_view kScheme = "udp://";
    std::vector<std::string> seeds;
    for (const std::string& text : texts) {
        std::string_view rest = trim(text, kSeparators);
        // The parts of an invitation must not reach a name server.
        if (rest.empty() || looks_like_invitation(text)) {
            seeds.push_back(text);
            continue;
        }
        while (!rest.empty()) {
            std::string_view seed = rest.substr(0, rest.find_first_of(kSeparators));
            rest = trim(rest.substr(seed.size()), kSeparators);
            if (to_lower(seed).starts_with(kScheme)) seed = trim(seed.substr(kScheme.size()), "/");
            seeds.emplace_back(seed);
        }
    }
    return seeds;
}

}  // namespace

std::string printable(std::string_view text, std::size_t bytes_max) {
    std::string result;
    for (const char c : text.substr(0, bytes_max)) {
        const auto byte = static_cast<unsigned char>(c);
        if (byte < 0x20 || byte >= 0x7f) {
            result += fmt::format("\\x{:02x}", byte);
        } else {
            result += c;
        }
    }
    if (text.size() > bytes_max) result += "...";
    return result;
}

Outcome<std::array<std::uint8_t, 32>> parse_operator(std::string_view text) {
    const auto bytes = from_base64url(text);
    std::array<std::uint8_t, 32> key{};
    if (!bytes || bytes->size() != key.size()) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' is not an operator's public key", printable(text)),
                      "write the 43 characters that `grapevine operator new` has printed",
                      "operators");
    }
    std::ranges::copy(*bytes, key.begin());
    return key;
}

Outcome<KeyText> parse_key(std::string_view text) {
    const std::string cure =
        "write ID:SECRET as `grapevine keys generate` prints it: a number from 0 to 255, a colon "
        "and 43 characters";
    if (text.find_first_of(kBlanksAndLineEnds) != std::string_view::npos) {
        return refuse(Refusal::Code::invalid, "a key has a blank or a line end",
                      "remove it; a key is ID:SECRET, as `grapevine keys generate` prints it",
                      "keys");
    }
    if (text.find_first_of("\"'") != std::string_view::npos)
        return refuse(Refusal::Code::invalid, "a key contains a quote", cure, "keys");
    const std::size_t colon = text.find(':');
    if (colon == std::string_view::npos && text.ends_with('=')) {
        return refuse(Refusal::Code::invalid,
                      "a key is base64 without an id, as for Consul or Serf",
                      "make a new one with: grapevine keys generate", "keys");
    }
    if (colon == std::string_view::npos)
        return refuse(Refusal::Code::invalid, "a key has no colon", cure, "keys");
    const auto id = parse_integer(text.substr(0, colon), 0, 255);
    if (!id || colon > 3)
        return refuse(Refusal::Code::invalid, "a key's id is not a number from 0 to 255", cure,
                      "keys");
    const std::string_view secret = text.substr(colon + 1);
    if (const std::string fault = fault_of_secret(secret); !fault.empty()) {
        return refuse(Refusal::Code::invalid, fmt::format("the secret of key {} {}", *id, fault),
                      cure, "keys");
    }
    KeyText key{static_cast<std::uint8_t>(*id), {}};
    const Bytes bytes = from_base64url(secret).value();
    std::ranges::copy(bytes, key.secret.begin());
    return key;
}

std::string format_key(const KeyText& key) {
    return fmt::format("{}:{}", key.id, to_base64url(key.secret));
}

Outcome<void> check_overlay_name(std::string_view name) {
    return check_name(name, kOverlayNameBytesMax, Case::lower, "the overlay's name", "name");
}

Outcome<void> check_old_overlay_name(std::string_view name) {
    const bool is_text = is_plain_name(name) && utf8_prefix_bytes(name) == name.size();
    if (is_text && name.size() <= kOldOverlayNameBytesMax) return {};
    return refuse(Refusal::Code::invalid,
                  fmt::format("'{}' cannot be the name of an overlay", printable(name)),
                  fmt::format("use 1 to {} bytes of UTF-8 without control characters",
                              kOldOverlayNameBytesMax),
                  "name");
}

Outcome<void> check_member_name(std::string_view name) {
    return check_name(name, kMemberNameBytesMax, Case::either, "the member's name", "member_name");
}

std::string with_seed_port(std::string seed) {
    constexpr std::size_t kLabelBytesMax = 63;
    const auto is_label = [](const auto& label) {
        return std::ranges::size(label) <= kLabelBytesMax;
    };
    // A part of an invitation is no name, and must not reach a name server.
    if (seed.empty() || looks_like_invitation(seed) ||
        !std::ranges::all_of(std::views::split(seed, '.'), is_label)) {
        return seed;
    }
    if (!seed.contains(':') || seed.ends_with(']'))
        return fmt::format("{}:{}", seed, kDefaultOverlayPort);
    const auto in_brackets = [](const std::string& address) {
        return fmt::format("[{}]:{}", address, kDefaultOverlayPort);
    };
    // fd00::7:9471 is an address, but more likely one with a port whose brackets were forgotten.
    const std::size_t colon = seed.rfind(':');
    const bool may_have_port = parse_integer(seed.substr(colon + 1), 1024, 65'535) &&
                               check_seed(in_brackets(seed.substr(0, colon)));
    return !may_have_port && check_seed(in_brackets(seed)) ? in_brackets(seed) : seed;
}

std::vector<std::string> seeds_in(const std::vector<std::string>& texts) {
    std::vector<std::string> seeds = split_seeds(texts);
    std::ranges::transform(seeds, seeds.begin(), with_seed_port);
    return seeds;
}

Outcome<void> check_seed(std::string_view seed) {
    const std::size_t colon = std::min(seed.rfind(':'), seed.size());
    const std::string_view host = seed.substr(0, colon);
    const auto has_only = [host](auto is_legal) { return std::ranges::all_of(host, is_legal); };
    const bool is_address = host.starts_with('[') ||
                            has_only([](char c) { return (c >= '0' && c <= '9') || c == '.'; });
    const bool is_name =
        has_only([](char c) { return is_alphanumeric(c) || c == '.' || c == '-' || c == '_'; });
    std::string_view problem;
    if (looks_like_invitation(seed)) {
        return refuse(
            Refusal::Code::invalid, "an invitation is given in place of a seed",
            "use it with: grapevine agent --join INVITATION, or grapevine join INVITATION",
            "seeds");
    }
    if (seed.empty()) {
        problem = "is empty: look for an extra comma, or a variable without a value";
    } else if (seed.contains("://")) {
        problem = "is a URL, but a seed is the UDP address of an overlay";
    } else if (seed.size() > kSeedBytesMax) {
        problem = "is longer than any host name";
    } else if (colon == seed.size() || !parse_integer(seed.substr(colon + 1), 1, 65'535)) {
        problem = "has no port from 1 to 65535";
    } else if (is_address && !Endpoint::parse(seed) && !has_named_scope(host)) {
        problem = "is not an IP address with a port";
    } else if (!is_address && !is_name) {
        problem = host.find(':') != std::string_view::npos ? "is an IPv6 address without brackets"
                                                           : "is not a host name with a port";
    } else {
        return {};
    }
    return refuse(Refusal::Code::invalid, fmt::format("'{}' {}", printable(seed), problem),
                  "write HOST:PORT, such as host-1.example:9471 or [2001:db8::7]:9471", "seeds");
}

Outcome<void> check_labels(const control::Labels& labels) {
    if (labels.size() > kLabelsMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} labels, more than {}", labels.size(), kLabelsMax),
                      "keep larger things in the member's record", "labels");
    }
    std::size_t bytes = 0;
    std::set<std::string_view> keys;
    for (const auto& [key, value] : labels) {
        GV_TRY_VOID(check_name(key, kLabelKeyBytesMax, Case::either, "the label's key", "labels"));
        if (!keys.insert(key).second) {
            return refuse(Refusal::Code::invalid, fmt::format("the label '{}' is given twice", key),
                          "keep one", "labels");
        }
        if (value.size() > kLabelValueBytesMax) {
            return refuse(Refusal::Code::over_limit,
                          fmt::format("the value of label '{}' has {} bytes, more than {}", key,
                                      value.size(), kLabelValueBytesMax),
                          "keep larger things in the member's record", "labels");
        }
        if (std::ranges::any_of(value, [](char c) { return c >= 0 && (c < 0x20 || c == 0x7f); })) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("the value of label '{}' has a control character", key),
                          "use printable text", "labels");
        }
        bytes += key.size() + value.size();
    }
    if (bytes > kLabelsBytesMax) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("the labels have {} bytes in all, more than {}", bytes, kLabelsBytesMax),
            "keep larger things in the member's record", "labels");
    }
    return {};
}

bool is_gossiperl(const control::OverlaySpec& spec) {
    return spec.protocol == "gossiperl";
}

void expand_open_key(control::OverlaySpec& spec) {
    if (spec.keys) std::ranges::replace(*spec.keys, kOpenKey, open_key_of(spec.name));
}

bool is_open(const control::OverlaySpec& spec) {
    return spec.keys && std::ranges::find(*spec.keys, open_key_of(spec.name)) != spec.keys->end();
}

std::string open_warning(const std::string& overlay) {
    return fmt::format(
        "overlay '{}' is open: its key is made from its name, so everyone on the network can join, "
        "read and publish; to prevent this, give the same --key on every host (grapevine keys "
        "generate makes one)",
        overlay);
}

bool has_multicast(const control::OverlaySpec& spec) {
    return !is_gossiperl(spec) && spec.multicast && *spec.multicast != "off";
}

Refusal no_key_for_multicast() {
    return {Refusal::Code::invalid, "multicast needs a key that all hosts have",
            "give the same --key on every host (grapevine keys generate makes one), or --key open "
            "to admit everyone on this network",
            "keys"};
}

void set_defaults(control::OverlaySpec& spec, const std::string& host_name) {
    constexpr std::array<std::string_view, 3> kOfNative = {"overlay.multicast", "overlay.profile",
                                                           "overlay.cipher"};
    for (const control::Setting& setting : control::overlay_settings()) {
        if (setting.default_text.empty() || control::value_of(setting, spec)) continue;
        const bool is_of_native = std::ranges::find(kOfNative, setting.name) != kOfNative.end();
        if (is_gossiperl(spec) && is_of_native) continue;
        const auto value = parse_key_value(setting, {std::string(setting.default_text)});
        assert(value && "a default of the table must be legal");
        control::set_value(setting, spec, *value);
    }
    if (!spec.member_name) spec.member_name = host_name;
    if (!spec.seeds) spec.seeds.emplace();
    spec.seeds = is_gossiperl(spec) ? split_seeds(*spec.seeds) : seeds_in(*spec.seeds);
    if (!spec.labels) spec.labels.emplace();
}

std::vector<Refusal> check_overlay_spec(control::OverlaySpec spec) {
    if (spec.seeds && !is_gossiperl(spec)) spec.seeds = seeds_in(*spec.seeds);
    std::vector<Refusal> refusals;
    const auto note = [&refusals](const auto& outcome, std::string_view field) {
        if (outcome) return;
        refusals.push_back(outcome.error());
        refusals.back().field = field;
    };
    const auto check = [&note](const auto& value, std::string_view field, auto rule) {
        if (value) note(rule(*value), field);
    };
    const auto check_each = [&note](const auto& values, std::string_view field, auto rule) {
        if (!values) return;
        for (const std::string& value : *values) note(rule(value), field);
    };
    note(is_gossiperl(spec) ? check_old_overlay_name(spec.name) : check_overlay_name(spec.name),
         "name");
    for (const control::Setting& setting : control::overlay_settings()) {
        if (const auto value = control::value_of(setting, spec)) {
            note(check_key_value(setting, *value), setting.json_name());
        }
    }
    check_each(spec.subscriber_topics, "subscriber_topics", client::TopicPattern::parse);
    check(spec.samples, "samples", parse_samples);
    if (is_gossiperl(spec)) {
        const auto found = check_gossiperl_spec(spec);
        refusals.insert(refusals.end(), found.begin(), found.end());
        return refusals;
    }
    if (spec.gossiperl) {
        refusals.push_back({Refusal::Code::invalid,
                            "there are settings of the gossiperl protocol, but not the protocol",
                            "set protocol = \"gossiperl\", or leave them out", "protocol"});
    }
    check_each(spec.advertise, "advertise", check_advertised);
    check_each(spec.seeds, "seeds", check_seed);
    check(spec.keys, "keys", check_keys);
    check_each(spec.operators, "operators", parse_operator);
    check(spec.ticket, "ticket", admission::parse_ticket);
    check(spec.multicast, "multicast", [&spec](const std::string& multicast) {
        const auto bind =
            AddressRule::parse(spec.bind.value_or(std::string(kDefaultOverlayBind)), 0);
        return parse_groups(multicast, bind ? bind->subnet.address : Endpoint{});
    });
    check(spec.heartbeat_subnet_label, "heartbeat_subnet_label", check_label_name);
    check(spec.zone_label, "zone_label", check_label_name);
    check(spec.service_policy, "service_policy",
          [](const std::string& text) { return control::Policy::parse(text, ""); });
    check(spec.summary_path, "summary_path", check_summary_path);
    check(spec.member_name, "member_name", check_member_name);
    return refusals;
}

Outcome<void> check_has_operator(const control::OverlaySpec& spec) {
    const bool needs_one = spec.admission == "required" || spec.ticket;
    if (!needs_one || (spec.operators && !spec.operators->empty())) return {};
    return refuse(Refusal::Code::invalid, "admission needs an operator, and the overlay names none",
                  "make one with 'grapevine operator new', and set 'operators'", "operators");
}

}  // namespace grapevine::daemon
