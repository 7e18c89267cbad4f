#include "daemon/services/saved_services.hpp"

#include <chrono>
#include <unistd.h>

#include "runtime/process/process_watch.hpp"

namespace grapevine::daemon {

service::ServiceStore service_store_of(const std::string& overlay, Instant now) {
    // This clock counts from the boot, so it is the same in all processes.
    const Duration uptime = std::chrono::steady_clock::now().time_since_epoch();
    return {overlay,
            {.boot = runtime::identify_process(::getpid()).boot,
             .uptime = uptime - now.time_since_epoch()}};
}

Outcome<service::StoredServices> load_services(StoreGate& store,
                                               const service::ServiceStore& layout,
                                               service::Moment moment) {
    service::ServiceStore::Buckets buckets;
    buckets.instances = GV_TRY(store.list(layout.instances_bucket()));
    buckets.hosts = GV_TRY(store.list(layout.hosts_bucket()));
    buckets.drain = GV_TRY(store.list(layout.drain_bucket()));
    buckets.readers = GV_TRY(store.list(layout.readers_bucket()));
    return layout.load(moment, buckets);
}

Outcome<void> erase_services(StoreGate& store, const std::string& overlay) {
    const service::ServiceStore layout(overlay, {});
    for (const std::string& bucket : {layout.readers_bucket(), layout.drain_bucket(),
                                      layout.hosts_bucket(), layout.instances_bucket()}) {
        GV_TRY_VOID(store.erase(bucket));
    }
    return {};
}

}  // namespace grapevine::daemon
