#include "daemon/services/saved_services.hpp"

#include <chrono>
#include <unistd.h>
#include <utility>

#include "base/json.hpp"
#include "runtime/process/process_watch.hpp"

namespace grapevine::daemon {
namespace {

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

}  // namespace

service::ServiceStore service_store_of(const std::string& overlay, Instant now) {
    // This clock counts from the boot, so it is the same in all processes.
    const Duration uptime = std::chrono::steady_clock::now().time_since_epoch();
    return {overlay,
            {.boot = runtime::identify_process(::getpid()).boot,
             .uptime = uptime - now.time_since_epoch()}};
}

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
    registration.has_old_row = true;
    if (value_at(row, "pid").is_number()) {
        registration.process = {.pid = number_at(row, "pid"),
                                .started = old_number(row, "started"),
                                .boot = string_at(row, "boot")};
    }
    const bool is_drained = value_at(row, "maintenance").is_string() &&
                            string_at(row, "maintenance") != control::kStoppingReason;
    if (is_drained) instance.drain = service::Drain{.reason = string_at(row, "maintenance")};
    return instance;
}

Outcome<service::StoredServices> load_services(StoreGate& store,
                                               const service::ServiceStore& layout,
                                               service::Moment moment) {
    service::ServiceStore::Buckets buckets;
    buckets.instances = GV_TRY(store.list(layout.instances_bucket()));
    buckets.hosts = GV_TRY(store.list(layout.hosts_bucket()));
    buckets.drain = GV_TRY(store.list(layout.drain_bucket()));
    buckets.readers = GV_TRY(store.list(layout.readers_bucket()));
    std::vector<std::string> damaged;
    for (const storage::Entry& entry : GV_TRY(store.list(layout.old_bucket()))) {
        if (auto instance = parse_old_service(entry, layout.base().boot)) {
            buckets.old.emplace(entry.key, *std::move(instance));
        } else {
            damaged.push_back(entry.key);
        }
    }
    service::StoredServices stored = layout.load(moment, std::move(buckets));
    stored.damaged.insert(stored.damaged.end(), damaged.begin(), damaged.end());
    return stored;
}

Outcome<void> erase_services(StoreGate& store, const std::string& overlay) {
    const service::ServiceStore layout(overlay, {});
    for (const std::string& bucket :
         {layout.readers_bucket(), layout.drain_bucket(), layout.old_bucket(),
          layout.hosts_bucket(), layout.instances_bucket()}) {
        GV_TRY_VOID(store.erase(bucket));
    }
    return {};
}

}  // namespace grapevine::daemon
