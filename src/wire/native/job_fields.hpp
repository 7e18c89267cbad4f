#pragma once

#include <cstdint>

#include "base/limits.hpp"
#include "wire/limits.hpp"
#include "wire/native/member_fields.hpp"

// The sections of groups of workers: FORMAT.md, section 13.
namespace grapevine::wire {

void job_range_fields(auto& coder, auto& range) {
    coder.varint("job.first", range.first, kJobSequenceMax);
    std::uint64_t further = range.last - range.first;
    coder.varint("job.further", further, kJobSequenceMax - range.first);
    coder.store(range.last, range.first + further);
    coder.require("job.first", range.first > 0);
}

void fields(auto& coder, Of<JobRow> auto& row) {
    coder.varint("job.turn", row.turn);
    if (row.turn == 0) return;
    coder.fixed("job.holder", row.holder);
    coder.require("job.holder", row.holder != kNobody);
    coder.varint("job.failures", row.failures);
    coder.flag("job.is_resting", row.is_resting);
}

void fields(auto& coder, Of<JobSpan> auto& span) {
    job_range_fields(coder, span);
    fields(coder, span.row);
    coder.require("job.further", span.row.turn == 0 || span.last - span.first < kBegunJobsMax,
                  Error::Code::over_limit);
}

void fields(auto& coder, Of<JobNote> auto& note) {
    coder.fixed("job.group", note.group);
    stream_fields(coder, note.stream, "job.stream", "job.publisher");
    job_range_fields(coder, note);
    fields(coder, note.owner);
    coder.varint("job.slots", note.slots);
    coder.varint("job.room", note.room);
    coder.varint("job.seconds_without_workers", note.seconds_without_workers);
    coder.varint("job.pages", note.pages, kJobPagesMax);
    coder.fixed("job.page", note.page);
    coder.require("job.page", note.page == 0 || note.page < note.pages);
    coder.varint("job.rows_of_receiver", note.rows_of_receiver);
    coder.flag("job.wants_reply", note.wants_reply);
    coder.flag("job.has_jobs", note.has_jobs);
    coder.flag("job.is_ready", note.is_ready);
    coder.flag("job.is_leaving", note.is_leaving);
    coder.rest_list("job.spans", note.spans, kNoCountMax, [&](auto& span) {
        fields(coder, span);
        coder.require("job.spans", span.first >= note.first && span.last <= note.last);
    });
}

void fields(auto& coder, Of<JobRequest> auto& request) {
    coder.fixed("job.group", request.group);
    stream_fields(coder, request.stream, "job.stream", "job.publisher");
    job_range_fields(coder, request);
    coder.varint("job.offset", request.offset, kEventPayloadBytesMax);
    coder.varint("job.number", request.number);
}

void fields(auto& coder, Of<JobPart> auto& part) {
    coder.fixed("job.group", part.group);
    stream_fields(coder, part.stream, "job.stream", "job.publisher");
    coder.varint("job.sequence", part.sequence, kJobSequenceMax + 1);
    coder.varint("job.skipped", part.skipped);
    coder.require("job.skipped", part.skipped < part.sequence);
    coder.sized("job.topic", part.topic, kTopicBytesMax, is_plain);
    if (part.topic.empty()) {
        coder.varint("job.request", part.request);
        coder.varint("job.first_job", part.first_job, kJobSequenceMax);
        return;
    }
    coder.require("job.sequence", part.sequence <= kJobSequenceMax, Error::Code::over_limit);
    coder.fixed("job.published_at", part.published_at.unix_ms);
    coder.varint("job.total_bytes", part.total_bytes, kEventPayloadBytesMax);
    coder.varint("job.offset", part.offset, part.total_bytes);
    coder.sized("job.bytes", part.bytes, kJobPartBytesMax);
    coder.require("job.bytes", part.offset + part.bytes.size() <= part.total_bytes);
}

void fields(auto& coder, Of<JobBacklog> auto& backlog) {
    coder.fixed("job.group", backlog.group);
    stream_fields(coder, backlog.stream, "job.stream", "job.publisher");
    coder.varint("job.jobs", backlog.jobs, kJobSequenceMax);
    coder.varint("job.bytes", backlog.bytes);
    coder.fixed("job.oldest", backlog.oldest.unix_ms);
}

void fields(auto& coder, Of<JobStored> auto& stored) {
    coder.fixed("job.group", stored.group);
    stream_fields(coder, stored.stream, "job.stream", "job.publisher");
    job_range_fields(coder, stored);
    coder.flag("job.is_request", stored.is_request);
}

void job_sequence_fields(auto& coder, auto& sequence) {
    coder.varint("job.sequence", sequence, kJobSequenceMax);
    coder.require("job.sequence", sequence > 0);
}

void fields(auto& coder, Of<JobFailure> auto& failure) {
    coder.fixed("job.group", failure.group);
    stream_fields(coder, failure.stream, "job.stream", "job.publisher");
    job_sequence_fields(coder, failure.sequence);
    coder.varint("job.failures", failure.failures);
    coder.varint("job.lost_workers", failure.lost_workers);
    coder.fixed("job.host", failure.host);
    coder.fixed("job.failed_at", failure.failed_at.unix_ms);
    coder.sized("job.error", failure.error, kJobErrorBytesMax, is_plain);
}

void named_job_fields(auto& coder, auto& message) {
    coder.fixed("job.group", message.group);
    stream_fields(coder, message.stream, "job.stream", "job.publisher");
    coder.list("job.sequences", message.sequences, kNamedJobsMax,
               [&](auto& sequence) { job_sequence_fields(coder, sequence); });
}

void fields(auto& coder, Of<JobFailureRequest> auto& request) {
    named_job_fields(coder, request);
}

void fields(auto& coder, Of<JobOverdue> auto& overdue) {
    named_job_fields(coder, overdue);
}

}  // namespace grapevine::wire
