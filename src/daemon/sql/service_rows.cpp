#include "daemon/sql/service_rows.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "control/check_secrets.hpp"

namespace grapevine::daemon {

void add_service_rows(Instant now, keeper::Keeper& services, sql::TableSet tables,
                      sql::Snapshot& rows) {
    if (tables.has(sql::Table::services)) {
        services.registry().catalogue().visit(now, [&](const control::ServiceInstance& instance) {
            rows.services.push_back({instance.name, instance.id, instance.host_id, instance.address,
                                     static_cast<std::int64_t>(instance.port),
                                     std::string(to_string(instance.status)), instance.is_available,
                                     instance.status_age_ms,
                                     static_cast<std::int64_t>(instance.weight),
                                     fmt::format("{}", fmt::join(instance.tags, ","))});
        });
    }
    if (tables.has(sql::Table::history)) {
        for (control::HistoryEntry& entry : services.status().history({}).entries) {
            rows.history.push_back({entry.at_ms, kind_of(entry.event), to_string(entry.event),
                                    to_string(entry.severity), std::move(entry.host),
                                    std::move(entry.zone), std::move(entry.service),
                                    std::move(entry.name), std::move(entry.text),
                                    std::move(entry.reason), static_cast<std::int64_t>(entry.count),
                                    entry.last_at_ms});
        }
    }
    if (!tables.has(sql::Table::checks)) return;
    for (control::OwnService& own : services.list_own()) {
        own = control::without_secrets(std::move(own));
        for (const control::CheckView& view : own.checks) {
            rows.checks.push_back({own.spec.id, view.check.name,
                                   std::string(to_string(view.check.type)),
                                   std::string(to_string(view.status)), view.output, view.age_ms});
        }
    }
}

}  // namespace grapevine::daemon
