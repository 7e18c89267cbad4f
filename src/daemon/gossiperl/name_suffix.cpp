#include "daemon/gossiperl/name_suffix.hpp"

#include <array>
#include <vector>

#include "base/bytes.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

constexpr const char* kNameSuffixBucket = "name-suffix";

}  // namespace

Outcome<void> make_name_suffix(runtime::Store& store) {
    Bytes suffix(4);
    runtime::os_random(suffix);
    const std::array writes = {runtime::StoreWrite{kNameSuffixBucket, "suffix", suffix}};
    // The first token is flushed after it.
    return store.apply(writes, runtime::Durability::lazy);
}

Outcome<std::string> read_name_suffix(StoreGate& store) {
    const std::vector<storage::Entry> entries = GV_TRY(store.list(kNameSuffixBucket));
    return entries.empty() ? std::string() : "-" + to_hex(entries.front().value);
}

}  // namespace grapevine::daemon
