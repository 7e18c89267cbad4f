#include "daemon/migration.hpp"

#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fields.hpp"
#include "base/json.hpp"
#include "crypto/identity.hpp"
#include "daemon/services/saved_services.hpp"
#include "runtime/clock.hpp"
#include "status/key_history.hpp"
#include "storage/checked.hpp"
#include "storage/overlay_image.hpp"

namespace grapevine::daemon {
namespace {

constexpr std::string_view kOldServicesPrefix = "services/";
/// 0.2.0 stored a stop as a drain with this reason.
constexpr std::string_view kOldStoppingReason = "it is being stopped";
/// 0.8.0 named there the overlays that have a history of keys.
constexpr const char* kOldHistoryIndex = "key-histories";

Outcome<std::vector<storage::Entry>> rows_of(const runtime::Store& store,
                                             const std::string& bucket) {
    std::vector<storage::Entry> rows;
    for (runtime::StoreEntry& row : GV_TRY(store.list(bucket)))
        rows.push_back({.key = std::move(row.key), .value = std::move(row.value)});
    return rows;
}

// -- Services --

// The keys below are those of 0.2.0. They do not follow the API.

std::uint64_t old_number(const boost::json::value& object, std::string_view key) {
    return static_cast<std::uint64_t>(number_at(object, key));
}

std::vector<std::string> old_texts(const boost::json::value& object, std::string_view key) {
    std::vector<std::string> texts;
    for (const boost::json::value& item : items_at(object, key)) {
        if (item.is_string()) texts.emplace_back(item.get_string());
    }
    return texts;
}

control::Labels old_labels(const boost::json::value& object, std::string_view key) {
    control::Labels labels;
    for (const auto& [name, value] : table_at(object, key)) {
        if (value.is_string()) labels.emplace_back(name, value.get_string());
    }
    return labels;
}

Outcome<control::ServiceSpec> old_spec(const boost::json::value& object) {
    control::ServiceSpec spec{.id = string_at(object, "id"),
                              .name = string_at(object, "name"),
                              .address = string_at(object, "address"),
                              .port = old_number(object, "port"),
                              .tags = old_texts(object, "tags"),
                              .metadata = old_labels(object, "metadata"),
                              .weight = old_number(object, "weight")};
    for (const boost::json::value& check : items_at(object, "checks")) {
        const control::CheckType type = GV_TRY(control::parse_check_type(string_at(check, "type")));
        spec.checks.push_back({.type = type,
                               .name = string_at(check, "name"),
                               .target = string_at(check, "target"),
                               .method = string_at(check, "method"),
                               .headers = old_labels(check, "headers"),
                               .is_certificate_ignored = truth_at(check, "insecure"),
                               .command = old_texts(check, "command"),
                               .interval_ms = old_number(check, "interval_ms"),
                               .timeout_ms = old_number(check, "timeout_ms"),
                               .ttl_ms = old_number(check, "ttl_ms"),
                               .rise = old_number(check, "rise"),
                               .fall = old_number(check, "fall"),
                               .remove_after_ms = old_number(check, "remove_after_ms")});
    }
    return control::completed_as_stored(std::move(spec));
}

/// Releases from 0.3.0 to 0.8.0 kept a row of 0.2.0 beside their own while it was true, and 0.2.0
/// may have run since. So that row decides about registration and drain.
Outcome<void> migrate_services(const runtime::Store& store, const std::string& overlay,
                               storage::Batch& batch) {
    const service::Moment moment{.now = {}, .wall = runtime::wall_now()};
    const service::ServiceStore layout = service_store_of(overlay, moment.now);
    const std::string old_bucket = std::string(kOldServicesPrefix) + overlay;
    std::map<std::string, service::StoredInstance> newer;
    for (const storage::Entry& row : GV_TRY(rows_of(store, layout.instances_bucket()))) {
        if (auto instance = layout.read(moment, row)) newer.emplace(row.key, *std::move(instance));
    }
    for (storage::Entry& row : GV_TRY(rows_of(store, old_bucket))) {
        auto instance = parse_old_service(row, layout.base().boot);
        auto found = newer.extract(row.key);
        if (!instance && !found) {
            // It has no checksum there, so the daemon reports it as damaged.
            batch.writes.push_back({layout.instances_bucket(), row.key, std::move(row.value)});
            continue;
        }
        if (found) {
            service::StoredInstance& ours = found.mapped();
            if (ours.registration) ours.registration->has_old_row = false;
            if (!instance) {
                instance = std::move(ours);
            } else if (ours.registration == instance->registration) {
                instance->checks = std::move(ours.checks);
            }
        }
        layout.save(moment, row.key, *instance, batch);
    }
    for (const auto& [id, instance] : newer) {
        const bool is_deregistered = instance.registration && instance.registration->has_old_row;
        if (is_deregistered) layout.save(moment, id, {}, batch);
    }
    batch.writes.push_back({old_bucket, "", std::nullopt});
    return {};
}

// -- The history of keys --

/// Returns the versions in a row of 0.8.0 in today's format, unless another member has recorded it.
std::optional<Bytes> without_recorder(const storage::Entry& row, MemberId self) {
    constexpr std::uint8_t kOldFormat = 1;
    constexpr std::size_t kOldHeadBytes = 1 + sizeof(std::uint64_t);
    const ByteView value = storage::checked_value(row).value_or(ByteView());
    FieldReader reader(value);
    MemberId recorder;
    reader.constant("key_history.format", kOldFormat);
    reader.fixed("key_history.recorder", recorder);
    if (reader.error() || recorder != self) return std::nullopt;
    Bytes converted(value.begin() + kOldHeadBytes - 1, value.end());
    converted.front() = status::KeyHistory::kFormat;
    return converted;
}

/// 0.7.0 leaves the history when it removes an overlay. Those values must not return, so only the
/// rows of the overlay's present identity are kept.
Outcome<void> migrate_key_history(const runtime::Store& store, const std::string& overlay,
                                  storage::Batch& batch) {
    const storage::OverlayImage image =
        storage::load_overlay(GV_TRY(rows_of(store, storage::bucket_of(overlay))));
    const std::string bucket = status::KeyHistory::bucket_of(overlay);
    batch.writes.push_back({bucket, "", std::nullopt});
    if (!image.has_identity) return {};
    const MemberId self = crypto::Identity::from_seed(image.identity_seed).member();
    for (const storage::Entry& row : GV_TRY(rows_of(store, bucket))) {
        if (const auto converted = without_recorder(row, self))
            batch.writes.push_back(storage::checked_write(bucket, row.key, *converted));
    }
    return {};
}

/// Returns the rest of the name of each bucket that begins with `prefix`.
std::set<std::string> overlays_in(const std::vector<std::string>& buckets,
                                  std::string_view prefix) {
    std::set<std::string> overlays;
    for (const std::string& bucket : buckets) {
        if (bucket.starts_with(prefix)) overlays.insert(bucket.substr(prefix.size()));
    }
    return overlays;
}

}  // namespace

std::optional<service::StoredInstance> parse_old_service(const storage::Entry& entry,
                                                         const std::string& boot) {
    const boost::json::value row = json_or_null(as_text(entry.value));
    auto spec = old_spec(value_at(row, "spec"));
    const auto status = control::parse_service_status(string_at(row, "status"));
    if (!spec || spec->id != entry.key || !status) return std::nullopt;
    service::StoredInstance instance;
    // It has one status for all checks, which is not valid after a reboot of the machine.
    if (string_at(row, "boot") == boot && *status <= service::Status::starting) {
        for (const control::ServiceCheck& check : spec->checks)
            instance.checks.push_back({.name = check.name, .status = *status});
    }
    service::Registration& registration = instance.registration.emplace();
    registration.spec = *std::move(spec);
    registration.number = static_cast<std::uint32_t>(number_at(row, "number"));
    if (value_at(row, "pid").is_number()) {
        registration.process = {.pid = number_at(row, "pid"),
                                .started = old_number(row, "started"),
                                .boot = string_at(row, "boot")};
    }
    const bool is_drained = value_at(row, "maintenance").is_string() &&
                            string_at(row, "maintenance") != kOldStoppingReason;
    if (is_drained) instance.drain = service::Drain{.reason = string_at(row, "maintenance")};
    return instance;
}

Outcome<void> migrate(runtime::Store& store) {
    if (store.is_current()) return {};
    // Schema 3 changes no row. It keeps 0.9.0 from starting without the stored jobs.
    if (store.schema() == 2) return store.migrate({});
    const std::vector<std::string> buckets = GV_TRY(store.buckets());
    storage::Batch batch;
    std::set<std::string> serving = overlays_in(buckets, kOldServicesPrefix);
    serving.merge(overlays_in(buckets, service::ServiceStore("", {}).instances_bucket()));
    for (const std::string& overlay : serving) GV_TRY_VOID(migrate_services(store, overlay, batch));
    for (const std::string& overlay : overlays_in(buckets, status::KeyHistory::bucket_of("")))
        GV_TRY_VOID(migrate_key_history(store, overlay, batch));
    batch.writes.push_back({kOldHistoryIndex, "", std::nullopt});

    std::vector<runtime::StoreWrite> writes;
    writes.reserve(batch.writes.size());
    for (storage::Write& write : batch.writes)
        writes.push_back({std::move(write.bucket), std::move(write.key), std::move(write.value)});
    return store.migrate(writes);
}

}  // namespace grapevine::daemon
