// The rules of the sections of groups (FORMAT.md, section 13).

#include <gtest/gtest.h>

#include "wire/limits.hpp"
#include "wire/messages.hpp"
#include "wire/rules.hpp"

namespace grapevine::wire::refusals_jobs_test {
namespace {

constexpr StreamId kStream{MemberId(7), Epoch(3)};

std::string_view broken_field(const Section& section) {
    const auto checked = check(section);
    return checked ? "" : checked.error().field;
}

JobNote note_with(JobSpan span) {
    return {.stream = kStream, .first = 2, .last = 9000, .spans = {span}};
}

TEST(JobRefusals, spans_lie_between_the_first_and_the_last_job) {
    EXPECT_EQ(broken_field(note_with({2, 9000})), "");
    EXPECT_EQ(broken_field(note_with({1, 5})), "job.spans");
    EXPECT_EQ(broken_field(note_with({5, 9001})), "job.spans");
    EXPECT_EQ(broken_field(note_with({5, 4})), "job.further");
}

TEST(JobRefusals, a_span_has_a_limited_number_of_rows_and_their_holder) {
    const JobRow row{1, MemberId(8)};
    EXPECT_EQ(broken_field(note_with({2, 1 + kBegunJobsMax, row})), "");
    EXPECT_EQ(broken_field(note_with({2, 2 + kBegunJobsMax, row})), "job.further");
    EXPECT_EQ(broken_field(note_with({2, 2, {1, kNobody}})), "job.holder");
}

TEST(JobRefusals, pages_are_limited) {
    JobNote note{.stream = kStream, .page = kJobPagesMax - 1, .pages = kJobPagesMax};
    EXPECT_EQ(broken_field(note), "");
    ++note.page;
    EXPECT_EQ(broken_field(note), "job.page");
    ++note.pages;
    EXPECT_EQ(broken_field(note), "job.pages");
}

TEST(JobRefusals, sequences_are_limited) {
    EXPECT_EQ(broken_field(JobRequest{{}, kStream, 1, kJobSequenceMax}), "");
    EXPECT_EQ(broken_field(JobRequest{{}, kStream, 1, kJobSequenceMax + 1}), "job.further");
    EXPECT_EQ(broken_field(JobRequest{{}, kStream, 0, 1}), "job.first");
    EXPECT_EQ(broken_field(JobPart{{}, kStream, 5, 4}), "");
    EXPECT_EQ(broken_field(JobPart{{}, kStream, 5, 5}), "job.skipped");
    EXPECT_EQ(broken_field(JobBacklog{{}, kStream, kJobSequenceMax}), "");
    EXPECT_EQ(broken_field(JobBacklog{{}, kStream, kJobSequenceMax + 1}), "job.jobs");
    EXPECT_EQ(broken_field(JobStored{{}, kStream, 1, kJobSequenceMax + 1}), "job.further");
}

TEST(JobRefusals, errors_and_lists_of_jobs_are_limited) {
    JobFailure failure{.stream = kStream, .error = std::string(kJobErrorBytesMax, 'x')};
    EXPECT_EQ(broken_field(failure), "");
    failure.error += 'x';
    EXPECT_EQ(broken_field(failure), "job.error");
    JobOverdue overdue{{}, kStream, std::vector<std::uint64_t>(kNamedJobsMax, kJobSequenceMax)};
    EXPECT_EQ(broken_field(overdue), "");
    overdue.sequences.push_back(1);
    EXPECT_EQ(broken_field(overdue), "job.sequences");
    EXPECT_EQ(broken_field(JobFailureRequest{{}, kStream, {0}}), "job.sequence");
}

TEST(JobRefusals, a_part_lies_within_its_job) {
    JobPart part{.stream = kStream, .topic = "t", .total_bytes = 1000, .offset = 100};
    part.bytes.resize(kJobPartBytesMax);
    EXPECT_EQ(broken_field(part), "");
    ++part.offset;
    EXPECT_EQ(broken_field(part), "job.bytes");
    part.offset = 0;
    part.bytes.push_back(0);
    EXPECT_EQ(broken_field(part), "job.bytes");
}

}  // namespace
}  // namespace grapevine::wire::refusals_jobs_test
