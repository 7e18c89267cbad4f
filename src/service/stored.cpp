#include "service/stored.hpp"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>
#include <utility>

#include "base/fields.hpp"
#include "base/text.hpp"
#include "base/text/shorten.hpp"
#include "service/consul_fields.hpp"
#include "storage/checked.hpp"

namespace grapevine::service {
namespace {

constexpr std::uint8_t kStoredFormat = 1;
/// `load` begins a drain at its reason, so the other keys must sort after this one.
constexpr const char* kReasonKey = "host";
constexpr const char* kSinceKey = "since";
constexpr const char* kServicesKey = "services";
constexpr const char* kUntilKey = "until";
/// Above every age that matters, and so far below the range of instants that no sum overflows.
constexpr Duration kAgeMax = std::chrono::days(20 * 365);

/// When a value was written.
struct Written {
    std::string boot;
    Duration uptime{};
    WallTime wall;
};

/// Writes or reads the instants of one value, as their distance from the time of writing.
struct Instants {
    void field(auto& coder, Of<Instant> auto& instant) const {
        bool is_set = instant != kNever;
        // Before the flag is read: a reader's `instant` is still kNever, too far to subtract from.
        Duration distance =
            is_set ? std::clamp(instant - written_at, -kAgeMax, kAgeMax) : Duration();
        coder.flag("stored.has_time", is_set);
        if (is_set) coder.fixed("stored.time", distance);
        coder.store(instant,
                    is_set ? written_at + std::clamp(distance, -kAgeMax, kAgeMax) : kNever);
    }
    Instant written_at{};  ///< In the time of this run.
};

void text_field(auto& coder, auto& text) {
    coder.sized("stored.text", text, kNoCountMax);
}

void texts_field(auto& coder, auto& texts) {
    coder.long_list("stored.texts", texts, kNoCountMax,
                    [&](auto& text) { text_field(coder, text); });
}

void labels_field(auto& coder, auto& labels) {
    coder.long_list("stored.labels", labels, kNoCountMax, [&](auto& label) {
        text_field(coder, label.first);
        text_field(coder, label.second);
    });
}

void status_field(auto& coder, Of<Status> auto& status) {
    coder.fixed("stored.status", status);
    coder.require("stored.status", status <= Status::maintenance);
}

template <typename Optional>
void optional_field(auto& coder, Optional& optional, const auto& each) {
    bool is_set = optional.has_value();
    coder.flag("stored.is_set", is_set);
    if (is_set && !optional) coder.store(optional, typename Optional::value_type{});
    if (optional) each(*optional);
}

void written_fields(auto& coder, Of<Written> auto& written) {
    coder.constant("stored.format", kStoredFormat);
    text_field(coder, written.boot);
    coder.varint("stored.uptime", written.uptime, to_bits(kAgeMax));
    coder.fixed("stored.wall", written.wall.unix_ms);
}

void numbers_fields(auto& coder, Of<control::ServiceCheck> auto& check) {
    for (auto* number : {&check.interval_ms, &check.timeout_ms, &check.ttl_ms, &check.rise,
                         &check.fall, &check.remove_after_ms}) {
        coder.varint("check.number", *number);
    }
}

void check_fields(auto& coder, Of<control::ServiceCheck> auto& check) {
    std::string type_name(to_string(check.type));
    text_field(coder, type_name);
    const auto type = control::parse_check_type(type_name);
    coder.require("check.type", type.has_value());
    if (type) coder.store(check.type, *type);
    for (auto* text : {&check.name, &check.target, &check.method}) text_field(coder, *text);
    labels_field(coder, check.headers);
    coder.flag("check.insecure", check.is_certificate_ignored);
    texts_field(coder, check.command);
    // This place holds only numbers within the native ranges. Those that only Consul's rules allow
    // follow at the end of the row.
    control::ServiceCheck nearest = check.consul ? control::within_native_ranges(check) : check;
    numbers_fields(coder, nearest);
    coder.store(check, std::move(nearest));
}

void registration_fields(auto& coder, Of<Registration> auto& registration) {
    auto& spec = registration.spec;
    for (auto* text : {&spec.id, &spec.name, &spec.address}) text_field(coder, *text);
    coder.varint("service.port", spec.port);
    texts_field(coder, spec.tags);
    labels_field(coder, spec.metadata);
    coder.varint("service.weight", spec.weight);
    coder.long_list("service.checks", spec.checks, kServiceChecksMax,
                    [&](auto& check) { check_fields(coder, check); });
    coder.varint("service.number", registration.number);
    coder.flag("service.is_file", registration.is_file);
    coder.flag("service.has_old_row", registration.has_old_row);
    optional_field(coder, registration.process, [&](auto& process) {
        coder.varint("process.pid", process.pid);
        coder.varint("process.started", process.started);
        text_field(coder, process.boot);
    });
}

bool has_tls_or_consul(const control::ServiceSpec& spec) {
    return spec.consul || std::ranges::any_of(spec.checks, [](const auto& check) {
               return check.is_tls || check.consul;
           });
}

void tls_and_consul_fields(auto& coder, Of<control::ServiceSpec> auto& spec) {
    coder.flag("service.is_host_check", spec.is_host_check);
    coder.require("service.checks", !spec.is_host_check || spec.checks.size() == 1);
    optional_field(coder, spec.consul, [&](auto& given) {
        texts_field(coder, given.tags);
        given_fields(coder, given);
    });
    for (auto& check : spec.checks) {
        coder.flag("check.is_tls", check.is_tls);
        numbers_fields(coder, check);
        optional_field(coder, check.consul, [&](auto& given) {
            for (auto* text :
                 {&given.title, &given.notes, &given.body, &given.server_name, &given.first_status})
                text_field(coder, *text);
            coder.flag("check.follows_redirects", given.follows_redirects);
            coder.varint("check.failures_before_warning", given.failures_before_warning);
            coder.varint("check.output_bytes_max", given.output_bytes_max);
        });
    }
}

/// The format marks a stop only by its output, so a crash with the same words gets a full stop.
void output_fields(auto& coder, Of<Health::Memory> auto& check) {
    std::string output = check.output;
    const auto means_stop = [&] { return check.is_ended && output == Health::kStoppedOutput; };
    if (means_stop() && !check.has_stopped) output += '.';
    text_field(coder, output);
    coder.flag("check.is_ended", check.is_ended);
    coder.store(check.has_stopped, means_stop());
    coder.store(check.output, std::move(output));
}

void stored_fields(auto& coder, const Instants& instants, Of<StoredInstance> auto& instance) {
    optional_field(coder, instance.registration,
                   [&](auto& registration) { registration_fields(coder, registration); });
    optional_field(coder, instance.drain, [&](auto& drain) {
        text_field(coder, drain.reason);
        coder.fixed("drain.at", drain.at.unix_ms);
    });
    coder.long_list("service.results", instance.checks, kServiceChecksMax, [&](auto& check) {
        text_field(coder, check.name);
        status_field(coder, check.status);
        output_fields(coder, check);
        for (auto* instant : {&check.result_at, &check.expires_at, &check.remove_at})
            instants.field(coder, *instant);
    });
    const bool has_end = instance.drain && instance.drain->until != WallTime();
    const auto end_field = [&] {
        if (instance.drain && coder.has_rest(has_end))
            coder.fixed("drain.until", instance.drain->until.unix_ms);
    };
    if (!instance.registration) {
        if (!instance.drain || !coder.has_rest(!instance.drain->service.empty() || has_end)) return;
        text_field(coder, instance.drain->service);
        if (!coder.has_rest(!instance.drain->part_of.empty() || has_end)) return;
        text_field(coder, instance.drain->part_of);
        return end_field();
    }
    auto& by = instance.registration->by;
    auto& spec = instance.registration->spec;
    const bool is_slow = std::ranges::any_of(instance.checks, &Health::Memory::has_timed_out);
    const bool has_last_parts = is_slow || has_end;
    const bool has_wishes = spec.needs != 0 || !spec.policy.empty() || spec.is_external ||
                            has_tls_or_consul(spec) || has_last_parts;
    if (!coder.has_rest(by != control::Applicant() || instance.is_stopping || has_wishes)) return;
    optional_field(coder, by.user, [&](auto& user) { coder.varint("service.user", user); });
    text_field(coder, by.token);
    coder.flag("service.is_stopping", instance.is_stopping);
    if (!coder.has_rest(has_wishes)) return;
    coder.varint("service.needs", spec.needs);
    text_field(coder, spec.policy);
    coder.flag("service.is_external", spec.is_external);
    if (!coder.has_rest(has_tls_or_consul(spec) || has_last_parts)) return;
    tls_and_consul_fields(coder, spec);
    if (!coder.has_rest(has_last_parts)) return;
    for (auto& check : instance.checks) coder.flag("check.has_timed_out", check.has_timed_out);
    end_field();
}

void stored_fields(auto& coder, const Instants& instants, Of<StoredHost> auto& host) {
    // Without a description the row is not loaded, and other members describe the host again.
    Bytes description = encode(host.description).value_or(Bytes());
    text_field(coder, description);
    const auto decoded = decode_host(description);
    coder.require("host.description", decoded.has_value());
    if (decoded) coder.store(host.description, *decoded);
    optional_field(coder, host.status, [&](auto& status) {
        coder.fixed("host.status", status);
        coder.require("host.status", status <= control::MemberStatus::left);
    });
    instants.field(coder, host.since);
    coder.require("host.since", host.since != kNever);
    coder.long_list("host.instances", host.instances, kNoCountMax, [&](auto& instance) {
        coder.varint("instance.number", instance.first);
        status_field(coder, instance.second.status);
        instants.field(coder, instance.second.since);
    });
    const bool has_findings = host.was_found_off || !host.breaks.empty();
    if (!coder.has_rest(host.detour || has_findings)) return;
    optional_field(coder, host.detour, [&](auto& address) {
        coder.fixed("host.address", address.ip);
        coder.fixed("host.port", address.port);
    });
    if (!coder.has_rest(has_findings)) return;
    coder.flag("host.was_found_off", host.was_found_off);
    coder.long_list("host.breaks", host.breaks, kNoCountMax,
                    [&](auto& number) { coder.varint("instance.number", number); });
}

void stored_fields(auto& coder, const Instants& instants, Of<StoredReaders> auto& readers) {
    coder.long_list("readers", readers.holders, kPassingReadersMax, [&](auto& reader) {
        text_field(coder, reader.name);
        coder.fixed("reader.kind", reader.kind);
        coder.require("reader.kind", reader.kind <= control::ReaderKind::daemon);
        coder.sized("reader.who", reader.who, kServiceTextBytesMax);
        coder.varint("reader.count", reader.count);
    });
    if (!coder.has_rest(true)) return;
    labels_field(coder, readers.renderers);
    coder.long_list("overdue", readers.overdue, kReadersNamedMax, [&](auto& renderer) {
        text_field(coder, renderer.who);
        instants.field(coder, renderer.until);
        coder.long_list("overdue.evictions", renderer.evictions, kInquiriesMax, [&](auto& one) {
            coder.fixed("overdue.host", one.host);
            text_field(coder, one.service);
        });
    });
    if (!coder.has_rest(!readers.rendered.empty())) return;
    coder.long_list("rendered", readers.rendered, kRenderedListsMax, [&](auto& list) {
        text_field(coder, list.renderer);
        coder.sized("rendered.service", list.service, kServiceNameBytesMax);
        coder.sized("rendered.who", list.who, kServiceTextBytesMax);
        coder.long_list("rendered.marks", list.marks, kRenderedInstancesMax,
                        [&](auto& mark) { coder.fixed("rendered.mark", mark); });
    });
}

storage::Write stored_write(const TimeBase& base, Moment moment, std::string bucket,
                            std::string key, const auto& value) {
    Bytes bytes;
    FieldWriter writer{Writer(bytes)};
    const Written written{base.boot, base.uptime + moment.now.time_since_epoch(), moment.wall};
    written_fields(writer, written);
    stored_fields(writer, Instants{moment.now}, value);
    return storage::checked_write(std::move(bucket), std::move(key), bytes);
}

/// Returns whether the machine has been running since the value was written.
Result<bool> read_stored(const TimeBase& base, Moment moment, const storage::Entry& entry,
                         auto& value) {
    FieldReader reader(GV_TRY(storage::checked_value(entry)));
    Written written;
    written_fields(reader, written);
    const bool is_same_boot = written.boot == base.boot;
    constexpr std::int64_t kAgeMaxMs = kAgeMax / std::chrono::milliseconds(1);
    const std::int64_t wall_ms =
        std::clamp(written.wall.unix_ms, moment.wall.unix_ms - kAgeMaxMs, moment.wall.unix_ms);
    const Instant written_at =
        is_same_boot ? Instant(written.uptime - base.uptime)
                     : moment.now - std::chrono::milliseconds(moment.wall.unix_ms - wall_ms);
    stored_fields(reader, Instants{std::min(written_at, moment.now)}, value);
    if (reader.error()) return std::unexpected(*reader.error());
    return is_same_boot;
}

/// Migrated rows can have reasons of any length, and can be too many.
void hold_to_limits(StoredServices& stored) {
    if (stored.host_drain) shorten(stored.host_drain->reason, kDrainReasonBytesMax);
    std::size_t count = 0;
    for (auto& [id, instance] : stored.instances) {
        if (instance.drain) shorten(instance.drain->reason, kDrainReasonBytesMax);
        if (!instance.registration) continue;
        const Registration& registration = *instance.registration;
        const bool is_sound = registration.spec.id == id &&
                              encode(publication_of(registration.spec, UINT32_MAX)).has_value();
        if (is_sound && ++count <= kServicesMax) continue;
        (is_sound ? stored.surplus : stored.damaged).push_back(id);
        instance.registration.reset();
    }
}

}  // namespace

bool Registration::is_program() const {
    return std::ranges::any_of(spec.checks, [](const control::ServiceCheck& check) {
        return check.type == control::CheckType::process ||
               check.type == control::CheckType::connection;
    });
}

bool Registration::needs_disk() const {
    return !is_file && !is_repeated &&
           std::ranges::count(spec.checks, control::CheckType::connection,
                              &control::ServiceCheck::type) == 0;
}

void ServiceStore::save(Moment moment, const std::string& id, const StoredInstance& instance,
                        storage::Batch& batch) const {
    if (instance.registration || instance.drain) {
        batch.writes.push_back(stored_write(base_, moment, instances_bucket(), id, instance));
    } else {
        batch.writes.push_back({instances_bucket(), id, std::nullopt});
    }
}

void ServiceStore::save(Moment moment, MemberId id, const std::optional<StoredHost>& host,
                        storage::Batch& batch) const {
    std::string key = control::id_text(id);
    if (key.empty()) return;  // An empty key would erase the bucket.
    batch.writes.push_back(host ? stored_write(base_, moment, hosts_bucket(), std::move(key), *host)
                                : storage::Write{hosts_bucket(), std::move(key), std::nullopt});
}

void ServiceStore::save(const std::optional<Drain>& host_drain, storage::Batch& batch) const {
    const auto write = [&](const char* key, const std::string& text) {
        batch.writes.push_back({drain_bucket(), key, Bytes(text.begin(), text.end())});
    };
    if (!host_drain) return batch.writes.push_back({drain_bucket(), "", std::nullopt});
    write(kReasonKey, host_drain->reason);
    write(kSinceKey, std::to_string(host_drain->at.unix_ms));
    write(kUntilKey, std::to_string(host_drain->until.unix_ms));
    write(kServicesKey, fmt::format("{}", fmt::join(host_drain->services, "\n")));
}

void ServiceStore::save(Moment moment, const StoredReaders& readers, storage::Batch& batch) const {
    batch.writes.push_back(stored_write(base_, moment, readers_bucket(), "all", readers));
}

std::optional<StoredInstance> ServiceStore::read(Moment moment, const storage::Entry& entry) const {
    StoredInstance instance;
    const auto is_same_boot = read_stored(base_, moment, entry, instance);
    const auto& registration = instance.registration;
    if (!is_same_boot || (registration && !control::completed_as_stored(registration->spec)))
        return std::nullopt;
    if (*is_same_boot) return instance;
    if (registration && registration->spec.checks.empty()) {
        // The result of a listener ends with the boot, but the listener is still expected.
        for (Health::Memory& check : instance.checks) check = {.name = check.name};
    } else {
        std::erase_if(instance.checks, [](const auto& check) { return !check.is_ended; });
    }
    return instance;
}

StoredServices ServiceStore::load(Moment moment, const Buckets& buckets) const {
    StoredServices stored;
    for (const storage::Entry& entry : buckets.instances) {
        if (auto instance = read(moment, entry)) {
            stored.instances.emplace(entry.key, *std::move(instance));
        } else {
            stored.damaged.push_back(entry.key);
        }
    }
    for (const storage::Entry& entry : buckets.hosts) {
        StoredHost host;
        const auto id = parse_number<std::uint64_t>(entry.key, 16);
        if (id && read_stored(base_, moment, entry, host))
            stored.hosts.emplace(MemberId(*id), std::move(host));
    }
    for (const storage::Entry& entry : buckets.drain) {
        const std::string_view text = as_text(entry.value);
        if (entry.key == kReasonKey) stored.host_drain = Drain{std::string(text)};
        if (!stored.host_drain) continue;
        const WallTime time{parse_number<std::int64_t>(text).value_or(0)};
        if (entry.key == kSinceKey) stored.host_drain->at = time;
        if (entry.key == kUntilKey) stored.host_drain->until = time;
        if (entry.key != kServicesKey) continue;
        for (const auto name : std::views::split(text, '\n')) {
            if (name.size() <= kServiceNameBytesMax)
                stored.host_drain->services.emplace_back(name.begin(), name.end());
        }
    }
    for (const storage::Entry& entry : buckets.readers) {
        // If the row is damaged, readers still get ReaderBook::kReturnTime.
        const auto is_same_boot = read_stored(base_, moment, entry, stored.readers);
        if (!is_same_boot) stored.readers = {};
        std::erase_if(stored.readers.holders, [&](const StoredReader& reader) {
            return !*is_same_boot && reader.kind != control::ReaderKind::renderer;
        });
    }
    hold_to_limits(stored);
    return stored;
}

}  // namespace grapevine::service
