#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "protocol/groups/job_stream.hpp"
#include "protocol/groups/stored_jobs.hpp"
#include "wire/messages.hpp"

// The rows of the job store, which is an ordered map of one overlay. Numbers in keys are
// hexadecimal with a fixed width, so that a range of keys is a range of sequences:
//
//     GROUP                  the definition
//     GROUP/STREAM           the state of a stream, as in a note
//     GROUP/STREAM/FIRST     the jobs from this sequence on; events between them are finished
//     GROUP/STREAM:SEQUENCE  the last failure of a parked job
//
// Each value begins with a checksum over key and content, and the number of its format.
namespace grapevine::protocol {

struct StoreRow {
    std::string key;
    Bytes value;
};
/// Both keys belong to the range.
struct KeyRange {
    std::string first;
    std::string last;
};

struct StoredDefinition {
    std::string text;  ///< As in the shared map.
    WallTime defined_at{};
    bool is_established = false;
    friend bool operator==(const StoredDefinition&, const StoredDefinition&) = default;
};
struct StoredState {
    JobStream::Range known{};
    wire::JobRow owner{};
    std::vector<wire::JobSpan> spans{};
};
/// Consecutive events, of which the last is a job. `event` points into the caller's memory.
struct StoredRun {
    struct Job {
        std::uint64_t sequence = 0;
        WallTime published_at{};
        BatchEntry event{};
    };
    std::uint64_t first = 0;
    std::vector<Job> jobs{};

    [[nodiscard]] StoredJobs::Extent extent() const;
};

[[nodiscard]] KeyRange keys_of(wire::GroupId group);
[[nodiscard]] KeyRange keys_of_state(wire::GroupId group, const wire::StreamId& stream);
[[nodiscard]] KeyRange keys_of(wire::GroupId group, const wire::StreamId& stream,
                               JobStream::Range sequences);
[[nodiscard]] KeyRange keys_of_failures(wire::GroupId group, const wire::StreamId& stream,
                                        JobStream::Range sequences = {0, UINT64_MAX});

[[nodiscard]] StoreRow row_of(const wire::JobFailure& failure);
[[nodiscard]] StoreRow row_of(wire::GroupId group, const StoredDefinition& definition);
[[nodiscard]] StoreRow row_of(wire::GroupId group, const wire::StreamId& stream,
                              const StoredState& state);
[[nodiscard]] StoreRow row_of(wire::GroupId group, const wire::StreamId& stream,
                              const StoredRun& run);
/// The run points into `row`. Returns nothing if the row is damaged, or of another kind.
[[nodiscard]] std::optional<StoredRun> run_in(const StoreRow& row);

/// What the job store has, without the payloads. It needs about 100 bytes for each 64 KiB of jobs.
struct JobImage {
    struct Stream {
        std::optional<StoredState> state;
        StoredJobs jobs;
        std::vector<wire::JobFailure> failures;
    };
    struct Group {
        std::optional<StoredDefinition> definition;
        std::map<wire::StreamId, Stream> streams;

        [[nodiscard]] bool has_jobs() const;
    };

    /// Call this for each row, in the order of the keys.
    void add(const StoreRow& row);

    std::map<wire::GroupId, Group> groups;
    std::vector<std::string> damaged_keys;
};

}  // namespace grapevine::protocol
