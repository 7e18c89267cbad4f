#include "protocol/groups/job_rows.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/checksum.hpp"
#include "base/fields.hpp"
#include "base/text.hpp"
#include "wire/native/job_fields.hpp"

namespace grapevine::protocol {
namespace {

constexpr std::uint8_t kJobRowFormat = 1;
constexpr std::size_t kChecksumBytes = sizeof(std::uint64_t);
constexpr std::size_t kGroupKeyBytes = 8;
constexpr std::size_t kStreamKeyBytes = kGroupKeyBytes + 1 + 16 + 8;
constexpr std::size_t kRunKeyBytes = kStreamKeyBytes + 1 + 16;

std::string key_of_group(wire::GroupId group) {
    return fmt::format("{:08x}", group.value());
}

std::string key_of_stream(wire::GroupId group, const wire::StreamId& stream) {
    return fmt::format("{:08x}/{:016x}{:08x}", group.value(), stream.publisher.value(),
                       stream.epoch.value());
}

std::string key_of_run(wire::GroupId group, const wire::StreamId& stream, std::uint64_t first) {
    return fmt::format("{}/{:016x}", key_of_stream(group, stream), first);
}

std::string key_of_failure(wire::GroupId group, const wire::StreamId& stream,
                           std::uint64_t sequence) {
    return fmt::format("{}:{:016x}", key_of_stream(group, stream), sequence);
}

/// The checksum has shown that the key is one of ours.
template <typename Number>
Number number_in_key(std::string_view key, std::size_t offset) {
    return parse_number<Number>(key.substr(offset, 2 * sizeof(Number)), 16).value_or(0);
}

std::uint64_t checksum_of_row(const StoreRow& row) {
    return fnv1a(ByteView(row.value).subspan(kChecksumBytes), fnv1a(as_bytes(row.key)));
}

/// `write` appends the content.
StoreRow make_store_row(std::string key, const auto& write) {
    StoreRow row{std::move(key), Bytes(kChecksumBytes + 1, kJobRowFormat)};
    write(row.value);
    ByteFiller(row.value).integer(checksum_of_row(row));
    return row;
}

std::optional<ByteView> content_of_row(const StoreRow& row) {
    if (row.value.size() <= kChecksumBytes || row.value[kChecksumBytes] != kJobRowFormat ||
        Reader(row.value).integer<std::uint64_t>("checksum") != checksum_of_row(row))
        return std::nullopt;
    return ByteView(row.value).subspan(kChecksumBytes + 1);
}

void stored_fields(auto& coder, Of<StoredDefinition> auto& definition) {
    coder.sized("group.text", definition.text, kNoCountMax);
    coder.fixed("group.defined_at", definition.defined_at.unix_ms);
    coder.flag("group.is_established", definition.is_established);
}

void stored_fields(auto& coder, Of<StoredState> auto& state) {
    wire::job_range_fields(coder, state.known);
    fields(coder, state.owner);
    coder.rest_list("job.spans", state.spans, kNoCountMax,
                    [&](auto& span) { fields(coder, span); });
}

void stored_fields(auto& coder, Of<wire::JobFailure> auto& failure) {
    fields(coder, failure);
}

StoreRow row_with_fields(std::string key, const auto& value) {
    return make_store_row(std::move(key), [&](Bytes& out) {
        FieldOutput<Writer> writer{Writer(out)};
        stored_fields(writer, value);
    });
}

template <typename Value>
std::optional<Value> fields_in(const StoreRow& row) {
    const auto content = content_of_row(row);
    if (!content) return std::nullopt;
    Value value;
    FieldReader reader(*content);
    stored_fields(reader, value);
    if (!reader.finish("row")) return std::nullopt;
    return value;
}

Result<StoredRun::Job> read_stored_job(Reader& reader, std::uint64_t first) {
    const std::uint64_t offset = GV_TRY(reader.varint("job.offset"));
    const std::uint64_t date = GV_TRY(reader.varint("job.published_at"));
    return StoredRun::Job{first + offset, WallTime{static_cast<std::int64_t>(date)},
                          GV_TRY(read_batch_entry(reader))};
}

}  // namespace

StoredJobs::Extent StoredRun::extent() const {
    StoredJobs::Extent extent{.range = {first, jobs.back().sequence},
                              .jobs = jobs.size(),
                              .oldest = jobs.front().published_at,
                              .newest = jobs.front().published_at};
    for (const Job& job : jobs) {
        extent.bytes += JobStream::cost_of(job.event);
        extent.newest = std::max(extent.newest, job.published_at);
    }
    return extent;
}

KeyRange keys_of(wire::GroupId group) {
    return {key_of_group(group), key_of_group(group) + "/~"};
}

KeyRange keys_of_state(wire::GroupId group, const wire::StreamId& stream) {
    return {key_of_stream(group, stream), key_of_stream(group, stream)};
}

KeyRange keys_of(wire::GroupId group, const wire::StreamId& stream, JobStream::Range sequences) {
    return {key_of_run(group, stream, sequences.first), key_of_run(group, stream, sequences.last)};
}

KeyRange keys_of_failures(wire::GroupId group, const wire::StreamId& stream,
                          JobStream::Range sequences) {
    return {key_of_failure(group, stream, sequences.first),
            key_of_failure(group, stream, sequences.last)};
}

StoreRow row_of(const wire::JobFailure& failure) {
    return row_with_fields(key_of_failure(failure.group, failure.stream, failure.sequence),
                           failure);
}

StoreRow row_of(wire::GroupId group, const StoredDefinition& definition) {
    return row_with_fields(key_of_group(group), definition);
}

StoreRow row_of(wire::GroupId group, const wire::StreamId& stream, const StoredState& state) {
    return row_with_fields(key_of_stream(group, stream), state);
}

StoreRow row_of(wire::GroupId group, const wire::StreamId& stream, const StoredRun& run) {
    return make_store_row(key_of_run(group, stream, run.first), [&](Bytes& out) {
        for (const StoredRun::Job& job : run.jobs) {
            Writer writer(out);
            writer.varint(job.sequence - run.first);
            writer.varint(static_cast<std::uint64_t>(job.published_at.unix_ms));
            append_batch_entry(out, job.event);
        }
    });
}

std::optional<StoredRun> run_in(const StoreRow& row) {
    const auto content = content_of_row(row);
    if (!content || content->empty() || row.key.size() != kRunKeyBytes) return std::nullopt;
    StoredRun run{.first = number_in_key<std::uint64_t>(row.key, kStreamKeyBytes + 1)};
    for (Reader reader(*content); !reader.at_end();) {
        const auto job = read_stored_job(reader, run.first);
        if (!job) return std::nullopt;
        run.jobs.push_back(*job);
    }
    return run;
}

bool JobImage::Group::has_jobs() const {
    return std::ranges::any_of(streams,
                               [](const auto& each) { return !each.second.jobs.is_empty(); });
}

void JobImage::add(const StoreRow& row) {
    const auto group = [&]() -> Group& {
        return groups[wire::GroupId(number_in_key<std::uint32_t>(row.key, 0))];
    };
    const auto stream = [&]() -> Stream& {
        return group().streams[{MemberId(number_in_key<std::uint64_t>(row.key, kGroupKeyBytes + 1)),
                                Epoch(number_in_key<std::uint32_t>(row.key, kStreamKeyBytes - 8))}];
    };
    if (row.key.size() == kGroupKeyBytes) {
        if (auto definition = fields_in<StoredDefinition>(row)) {
            group().definition = std::move(definition);
            return;
        }
    } else if (row.key.size() == kStreamKeyBytes) {
        if (auto state = fields_in<StoredState>(row)) {
            stream().state = std::move(state);
            return;
        }
    } else if (row.key.size() == kRunKeyBytes && row.key[kStreamKeyBytes] == ':') {
        if (auto failure = fields_in<wire::JobFailure>(row)) {
            stream().failures.push_back(*std::move(failure));
            return;
        }
    } else if (const auto run = run_in(row)) {
        stream().jobs.add(run->extent());
        return;
    }
    damaged_keys.push_back(row.key);
}

}  // namespace grapevine::protocol
